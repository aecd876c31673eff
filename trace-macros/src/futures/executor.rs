//! A drop-in replacement for [`futures::executor`]. [`ThreadPool`] and [`block_on`] record the polls and waits of their
//! futures in the trace. Other items are re-exported unchanged.

use std::io;

use ::futures::executor as original;
pub use ::futures::executor::*;
use ::futures::task::{FutureObj, Spawn, SpawnError};

use crate::recording::context::task::become_worker;
use crate::task::{on_this_thread, unnamed};

/// Runs a future to completion. Its waits are recorded as those of the calling thread.
#[track_caller]
pub fn block_on<F: Future>(future: F) -> F::Output {
    original::block_on(on_this_thread(future))
}

/// As [`futures::executor::ThreadPool`]. Each task inherits the peer and test of the code that spawns it.
#[derive(Clone, Debug)]
pub struct ThreadPool(original::ThreadPool);

impl ThreadPool {
    /// Creates a pool with one thread per processor.
    pub fn new() -> io::Result<Self> {
        Self::builder().create()
    }

    /// Returns the default configuration.
    pub fn builder() -> ThreadPoolBuilder {
        ThreadPoolBuilder::new()
    }

    /// Spawns a task.
    #[track_caller]
    pub fn spawn_ok<F: Future<Output = ()> + Send + 'static>(&self, future: F) {
        self.0.spawn_ok(on_worker(unnamed(future)));
    }

    /// Spawns a boxed task.
    #[track_caller]
    pub fn spawn_obj_ok(&self, future: FutureObj<'static, ()>) {
        self.spawn_ok(future);
    }
}

/// Marks each thread that polls `future` as a worker, which is idle rather than hung when it has no task.
pub(crate) fn on_worker<F: Future + Unpin>(mut future: F) -> impl Future<Output = F::Output> {
    thread_local!(static MARKED: () = become_worker());
    std::future::poll_fn(move |context| MARKED.with(|()| std::pin::Pin::new(&mut future).poll(context)))
}

impl From<original::ThreadPool> for ThreadPool {
    fn from(pool: original::ThreadPool) -> Self {
        ThreadPool(pool)
    }
}

impl From<ThreadPool> for original::ThreadPool {
    fn from(pool: ThreadPool) -> Self {
        pool.0
    }
}

impl Spawn for ThreadPool {
    #[track_caller]
    fn spawn_obj(&self, future: FutureObj<'static, ()>) -> Result<(), SpawnError> {
        self.spawn_ok(future);
        Ok(())
    }
}

/// As [`futures::executor::ThreadPoolBuilder`].
#[derive(Debug)]
pub struct ThreadPoolBuilder(original::ThreadPoolBuilder);

crate::forward::default!(ThreadPoolBuilder);

impl ThreadPoolBuilder {
    /// Returns the default configuration.
    pub fn new() -> Self {
        let mut builder = ThreadPoolBuilder(original::ThreadPoolBuilder::new());
        builder.after_start(|_| ());
        builder
    }

    /// Sets the number of threads.
    pub fn pool_size(&mut self, size: usize) -> &mut Self {
        self.0.pool_size(size);
        self
    }

    /// Sets the stack size of each thread, in bytes.
    pub fn stack_size(&mut self, size: usize) -> &mut Self {
        self.0.stack_size(size);
        self
    }

    /// Sets the prefix of the threads' names.
    pub fn name_prefix<S: Into<String>>(&mut self, prefix: S) -> &mut Self {
        self.0.name_prefix(prefix);
        self
    }

    /// Runs `hook` on each thread when it starts.
    pub fn after_start<F: Fn(usize) + Send + Sync + 'static>(&mut self, hook: F) -> &mut Self {
        self.0.after_start(move |index| {
            become_worker();
            hook(index);
        });
        self
    }

    /// Runs `hook` on each thread before it exits.
    pub fn before_stop<F: Fn(usize) + Send + Sync + 'static>(&mut self, hook: F) -> &mut Self {
        self.0.before_stop(hook);
        self
    }

    /// Starts the threads.
    pub fn create(&mut self) -> io::Result<ThreadPool> {
        self.0.create().map(ThreadPool)
    }
}
