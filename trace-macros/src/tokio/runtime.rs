//! A drop-in replacement for [`tokio::runtime`] that tracks spawned tasks.
//!
//! Runtimes and handles dereference to tokio's, and convert with `into`. Other items are re-exported unchanged.

mod builder;

use std::future::Future;
use std::io;
use std::ops::Deref;
use std::time::Duration;

use ::tokio::runtime as original;
pub use ::tokio::runtime::*;

pub use builder::Builder;

use super::run::{Home, Main, driving};
use super::task::{JoinHandle, announced, announced_blocking};

/// As [`tokio::runtime::Handle`](original::Handle).
#[derive(Clone, Debug)]
pub struct Handle(original::Handle);

impl Handle {
    /// As [`Handle::current`](original::Handle::current).
    ///
    /// # Panics
    /// If called outside a runtime.
    #[track_caller]
    pub fn current() -> Self {
        Handle(original::Handle::current())
    }

    /// As [`Handle::try_current`](original::Handle::try_current).
    ///
    /// # Errors
    /// If called outside a runtime.
    pub fn try_current() -> Result<Self, TryCurrentError> {
        original::Handle::try_current().map(Handle)
    }

    /// As [`Handle::spawn`](original::Handle::spawn).
    #[track_caller]
    pub fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let (future, child) = announced(Box::pin(future), &Home::In(&self.0));
        JoinHandle::new(self.0.spawn(future), child)
    }

    /// As [`Handle::spawn_blocking`](original::Handle::spawn_blocking).
    #[track_caller]
    pub fn spawn_blocking<F, R>(&self, run: F) -> JoinHandle<R>
    where
        F: FnOnce() -> R + Send + 'static,
        R: Send + 'static,
    {
        let (run, child) = announced_blocking(run, Some(&self.0));
        JoinHandle::new(self.0.spawn_blocking(|| run.run()), child)
    }

    /// As [`Handle::block_on`](original::Handle::block_on). The future's events belong to the calling thread.
    ///
    /// # Panics
    /// If called from an async task, or if the future panics.
    #[track_caller]
    pub fn block_on<F: Future>(&self, future: F) -> F::Output {
        self.0.block_on(Main::new(future))
    }
}

impl Deref for Handle {
    type Target = original::Handle;

    fn deref(&self) -> &original::Handle {
        &self.0
    }
}

impl From<original::Handle> for Handle {
    fn from(handle: original::Handle) -> Self {
        Handle(handle)
    }
}

impl From<Handle> for original::Handle {
    fn from(handle: Handle) -> Self {
        handle.0
    }
}

/// Defines wrappers for tokio's two runtime types, which have the same methods.
macro_rules! runtimes {
    ($($runtime:ident)*) => { $(
        #[doc = concat!("As [`tokio::runtime::", stringify!($runtime), "`](original::", stringify!($runtime), ").")]
        #[derive(Debug)]
        pub struct $runtime {
            #[cfg(feature = "record")]
            _in_census: Option<std::sync::Arc<original::Handle>>,
            inner: original::$runtime,
            /// The tracked handle that the `handle` method returns.
            handle: Handle,
        }

        impl $runtime {
            /// Same as in the original type.
            pub fn handle(&self) -> &Handle {
                &self.handle
            }

            /// Same as in tokio; see [`Handle::spawn_blocking`].
            #[track_caller]
            pub fn spawn_blocking<F, R>(&self, run: F) -> JoinHandle<R>
            where
                F: FnOnce() -> R + Send + 'static,
                R: Send + 'static,
            {
                self.handle.spawn_blocking(run)
            }

            /// Same as in tokio; see [`Handle::block_on`].
            ///
            /// # Panics
            /// If called from an async task, or if the future panics.
            #[track_caller]
            pub fn block_on<F: Future>(&self, future: F) -> F::Output {
                let main = Main::new(future);
                driving(&self.handle, || self.inner.block_on(main))
            }

            /// Same as in the original type.
            pub fn shutdown_timeout(self, timeout: Duration) {
                self.inner.shutdown_timeout(timeout);
            }

            /// Same as in the original type.
            pub fn shutdown_background(self) {
                self.inner.shutdown_background();
            }
        }

        impl Deref for $runtime {
            type Target = original::$runtime;

            fn deref(&self) -> &original::$runtime {
                &self.inner
            }
        }

        impl From<original::$runtime> for $runtime {
            fn from(inner: original::$runtime) -> Self {
                $runtime {
                    #[cfg(feature = "record")]
                    _in_census: crate::recording::recorder::census::runtimes::watch(inner.handle()),
                    handle: Handle(inner.handle().clone()),
                    inner,
                }
            }
        }
    )* };
}
runtimes!(Runtime LocalRuntime);

impl Runtime {
    /// As `Runtime::new`.
    ///
    /// # Errors
    /// If the operating system cannot provide the runtime's resources.
    ///
    /// # Panics
    /// If tokio is built without its feature `rt-multi-thread`.
    pub fn new() -> io::Result<Self> {
        Builder::new_multi_thread().enable_all().build()
    }

    /// As [`Runtime::spawn`](original::Runtime::spawn).
    #[track_caller]
    pub fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.handle.spawn(future)
    }
}

impl LocalRuntime {
    /// As [`LocalRuntime::new`](original::LocalRuntime::new).
    ///
    /// # Errors
    /// If the operating system cannot provide the runtime's resources.
    pub fn new() -> io::Result<Self> {
        original::LocalRuntime::new().map(LocalRuntime::from)
    }

    /// As [`LocalRuntime::spawn_local`](original::LocalRuntime::spawn_local).
    #[track_caller]
    pub fn spawn_local<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + 'static,
        F::Output: 'static,
    {
        let (future, child) = announced(Box::pin(future), &Home::OnThread);
        JoinHandle::new(self.inner.spawn_local(future), child)
    }
}
