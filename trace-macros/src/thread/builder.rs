//! A drop-in replacement for `std::thread::Builder`. The threads that it spawns are recorded as tasks in the trace, and
//! inherit their parent's peer and test.

use std::io;

use super::child::Child;
use super::{JoinHandle, Scope, ScopedJoinHandle};
use crate::tracking::seen::Seen;

/// As [`std::thread::Builder`].
#[derive(Debug)]
#[must_use = "must eventually spawn the thread"]
pub struct Builder {
    inner: std::thread::Builder,
    /// Passed to the original only at the spawn, because the original has no getter for it.
    name: Option<String>,
}

impl Builder {
    /// As [`std::thread::Builder::new`].
    #[expect(clippy::new_without_default, reason = "the original has none either")]
    pub fn new() -> Self {
        Builder { inner: std::thread::Builder::new(), name: None }
    }

    /// As [`std::thread::Builder::name`]. This is also the task's name in the trace.
    pub fn name(self, name: String) -> Self {
        Builder { inner: self.inner, name: Some(name) }
    }

    /// As [`std::thread::Builder::stack_size`].
    pub fn stack_size(self, bytes: usize) -> Self {
        Builder { inner: self.inner.stack_size(bytes), name: self.name }
    }

    /// As [`std::thread::Builder::spawn`].
    ///
    /// # Errors
    /// If the operating system cannot start a thread. No task is recorded in that case.
    #[track_caller]
    pub fn spawn<F, T>(self, run: F) -> io::Result<JoinHandle<T>>
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        let (child, work) = Child::announce(Seen::here(), self.name.as_deref(), None);
        Ok(JoinHandle { inner: self.into_inner().spawn(|| work.run(run))?, child })
    }

    fn into_inner(self) -> std::thread::Builder {
        match self.name {
            Some(name) => self.inner.name(name),
            None => self.inner,
        }
    }

    /// As [`std::thread::Builder::spawn_scoped`].
    ///
    /// # Errors
    /// If the operating system cannot start a thread. No task is recorded in that case.
    #[track_caller]
    pub fn spawn_scoped<'scope, 'env, F, T>(
        self,
        scope: &'scope Scope<'scope, 'env>,
        run: F,
    ) -> io::Result<ScopedJoinHandle<'scope, T>>
    where
        F: FnOnce() -> T + Send + 'scope,
        T: Send + 'scope,
    {
        let (child, work) = Child::announce(Seen::here(), self.name.as_deref(), scope.children());
        match self.into_inner().spawn_scoped(scope.original(), || work.run(run)) {
            Ok(inner) => Ok(ScopedJoinHandle { inner, child }),
            Err(error) => {
                child.settle();
                Err(error)
            }
        }
    }
}
