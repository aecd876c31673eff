//! A drop-in replacement for `crossbeam::thread`. Scoped threads are recorded as in [`crate::thread`].

use std::fmt;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use crossbeam_utils::thread as original;

use crate::thread::{Child, Children, Thread};
use crate::tracking::seen::{Line, Seen};

/// As [`crossbeam_utils::thread::scope`]. Threads that are still running when `run` returns are recorded as joined.
///
/// # Errors
/// Returns the panic payloads of the threads that panicked and were not joined explicitly.
#[track_caller]
pub fn scope<'env, F, R>(run: F) -> std::thread::Result<R>
where
    F: FnOnce(&Scope<'env>) -> R,
{
    let line = Line::here();
    original::scope(|inner| {
        let children = Arc::<Children>::default();
        // Like the original, wait for all threads even if `run` panics.
        let result = catch_unwind(AssertUnwindSafe(|| run(&Scope { inner, children: children.clone() })));
        children.join_all(line.seen());
        result.unwrap_or_else(|payload| resume_unwind(payload))
    })
}

/// As [`crossbeam_utils::thread::Scope`].
pub struct Scope<'env> {
    /// The original scope, which belongs to the call that borrows this wrapper.
    inner: *const original::Scope<'env>,
    children: Arc<Children>,
}

// SAFETY: the pointer is to the original scope, which is `Sync`.
unsafe impl Sync for Scope<'_> {}

impl<'env> Scope<'env> {
    /// As [`crossbeam_utils::thread::Scope::spawn`].
    #[track_caller]
    pub fn spawn<'scope, F, T>(&'scope self, run: F) -> ScopedJoinHandle<'scope, T>
    where
        F: FnOnce(&Scope<'env>) -> T + Send + 'env,
        T: Send + 'env,
    {
        self.builder().spawn(run).expect("failed to spawn scoped thread")
    }

    /// As [`crossbeam_utils::thread::Scope::builder`].
    pub fn builder<'scope>(&'scope self) -> ScopedThreadBuilder<'scope, 'env> {
        // SAFETY: the original outlives this wrapper, which is only ever borrowed during a call that has the original.
        let inner = unsafe { &*self.inner };
        ScopedThreadBuilder { inner: inner.builder(), children: &self.children, name: None }
    }
}

impl fmt::Debug for Scope<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad("Scope { .. }")
    }
}

/// As [`crossbeam_utils::thread::ScopedThreadBuilder`].
#[derive(Debug)]
pub struct ScopedThreadBuilder<'scope, 'env> {
    inner: original::ScopedThreadBuilder<'scope, 'env>,
    children: &'scope Arc<Children>,
    /// Passed to the original only at the spawn, because the original has no getter for it.
    name: Option<String>,
}

impl<'scope, 'env> ScopedThreadBuilder<'scope, 'env> {
    /// As [`crossbeam_utils::thread::ScopedThreadBuilder::name`]. This is also the task's name in the trace.
    pub fn name(self, name: String) -> Self {
        ScopedThreadBuilder { name: Some(name), ..self }
    }

    /// As [`crossbeam_utils::thread::ScopedThreadBuilder::stack_size`].
    pub fn stack_size(self, bytes: usize) -> Self {
        ScopedThreadBuilder { inner: self.inner.stack_size(bytes), ..self }
    }

    /// As [`crossbeam_utils::thread::ScopedThreadBuilder::spawn`].
    ///
    /// # Errors
    /// If the operating system cannot start a thread. No task is recorded in that case.
    #[track_caller]
    pub fn spawn<F, T>(self, run: F) -> io::Result<ScopedJoinHandle<'scope, T>>
    where
        F: FnOnce(&Scope<'env>) -> T + Send + 'env,
        T: Send + 'env,
    {
        let children = self.children.clone();
        let (child, work) = Child::announce(Seen::here(), self.name.as_deref(), Some(children.clone()));
        let original = match self.name {
            Some(name) => self.inner.name(name),
            None => self.inner,
        };
        match original.spawn(move |inner| work.run(|| run(&Scope { inner, children }))) {
            Ok(inner) => Ok(ScopedJoinHandle { inner, child }),
            Err(error) => {
                child.settle();
                Err(error)
            }
        }
    }
}

/// As [`crossbeam_utils::thread::ScopedJoinHandle`].
pub struct ScopedJoinHandle<'scope, T> {
    inner: original::ScopedJoinHandle<'scope, T>,
    child: Child,
}

impl<T> ScopedJoinHandle<'_, T> {
    /// As [`crossbeam_utils::thread::ScopedJoinHandle::join`].
    ///
    /// # Errors
    /// Returns the panic payload if the thread panicked.
    #[track_caller]
    pub fn join(self) -> std::thread::Result<T> {
        self.child.join(Seen::here(), || self.inner.join())
    }

    /// As [`crossbeam_utils::thread::ScopedJoinHandle::thread`].
    pub fn thread(&self) -> &Thread {
        Thread::of(self.inner.thread())
    }
}

crate::forward::debug!(ScopedJoinHandle<'_, T> => inner, for T);
