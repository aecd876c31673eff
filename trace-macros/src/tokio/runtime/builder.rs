//! A drop-in replacement for `tokio::runtime::Builder`, which builds runtimes whose spawned tasks are recorded in the
//! trace.
//!
//! It also marks each of the runtime's threads as a worker, so that an idle one is not mistaken for a hung thread.

use std::io;
use std::ops::{Deref, DerefMut};
use std::time::Duration;

use ::tokio::runtime as original;

use super::{LocalOptions, LocalRuntime, Runtime};

/// As [`tokio::runtime::Builder`](original::Builder).
///
/// It dereferences to tokio's, for the setters of `--cfg tokio_unstable`. They return tokio's builder, so call them in a
/// statement of their own.
#[derive(Debug)]
pub struct Builder(original::Builder);

impl Deref for Builder {
    type Target = original::Builder;

    fn deref(&self) -> &original::Builder {
        &self.0
    }
}

impl DerefMut for Builder {
    fn deref_mut(&mut self) -> &mut original::Builder {
        &mut self.0
    }
}

/// Fallbacks for methods that tokio has only with features that the program may enable, but this crate does not. If
/// tokio has the real method, the calls below use it, because inherent methods take precedence over trait methods.
#[allow(dead_code, reason = "none is called if tokio has all those features")]
trait Missing: Sized {
    #[track_caller]
    fn new_multi_thread() -> Self {
        panic!("tokio is built without its feature `rt-multi-thread`")
    }

    #[track_caller]
    fn enable_io(&mut self) -> &mut Self {
        panic!("tokio is built without its feature `net`, `process` or `signal`")
    }

    #[track_caller]
    fn max_io_events_per_tick(&mut self, _: usize) -> &mut Self {
        panic!("tokio is built without its feature `net`, `process` or `signal`")
    }

    #[track_caller]
    fn max_io_events_per_busy_tick(&mut self, _: usize) -> &mut Self {
        panic!("tokio is older than 1.54, or is built without its feature `net`, `process` or `signal`")
    }

    #[track_caller]
    fn start_paused(&mut self, _: bool) -> &mut Self {
        panic!("tokio is built without its feature `test-util`")
    }
}

impl Missing for original::Builder {}

/// Defines setters that forward to tokio's methods of the same names.
macro_rules! sets {
    ($($what:ident($($value:ident: $type:ty)?);)*) => { $(
        #[doc = concat!("As tokio's `", stringify!($what), "`.")]
        #[track_caller]
        pub fn $what(&mut self, $($value: $type)?) -> &mut Self {
            self.0.$what($($value)?);
            self
        }
    )* };
}

impl Builder {
    /// As [`Builder::new_current_thread`](original::Builder::new_current_thread).
    pub fn new_current_thread() -> Self {
        Builder::of(original::Builder::new_current_thread())
    }

    fn of(mut original: original::Builder) -> Self {
        original.on_thread_start(crate::recording::context::task::become_worker);
        Builder(original)
    }

    /// As tokio's `on_thread_start`.
    pub fn on_thread_start(&mut self, run: impl Fn() + Send + Sync + 'static) -> &mut Self {
        self.0.on_thread_start(move || {
            crate::recording::context::task::become_worker();
            run();
        });
        self
    }

    /// As tokio's `new_multi_thread`.
    ///
    /// # Panics
    /// If tokio is built without its feature `rt-multi-thread`.
    #[track_caller]
    pub fn new_multi_thread() -> Self {
        Builder::of(original::Builder::new_multi_thread())
    }

    sets! {
        enable_all();
        enable_io();
        enable_time();
        worker_threads(threads: usize);
        max_blocking_threads(threads: usize);
        name(name: impl Into<String>);
        thread_name(name: impl Into<String>);
        thread_name_fn(name: impl Fn() -> String + Send + Sync + 'static);
        thread_stack_size(bytes: usize);
        thread_keep_alive(after: Duration);
        on_thread_stop(run: impl Fn() + Send + Sync + 'static);
        on_thread_park(run: impl Fn() + Send + Sync + 'static);
        on_thread_unpark(run: impl Fn() + Send + Sync + 'static);
        global_queue_interval(ticks: u32);
        event_interval(ticks: u32);
        max_io_events_per_tick(events: usize);
        max_io_events_per_busy_tick(events: usize);
        start_paused(paused: bool);
    }

    /// As [`Builder::build`](original::Builder::build).
    ///
    /// # Errors
    /// If the operating system cannot provide the runtime's resources.
    pub fn build(&mut self) -> io::Result<Runtime> {
        self.0.build().map(Runtime::from)
    }

    /// As [`Builder::build_local`](original::Builder::build_local).
    ///
    /// # Errors
    /// If the operating system cannot provide the runtime's resources.
    pub fn build_local(&mut self, options: LocalOptions) -> io::Result<LocalRuntime> {
        self.0.build_local(options).map(LocalRuntime::from)
    }
}
