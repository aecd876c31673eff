//! A drop-in replacement for `tokio::sync::OnceCell` that records which task runs the async initializer and which tasks
//! wait for it.

use std::fmt;
use std::future::Future;
use std::sync::atomic::{AtomicBool, Ordering};

use ::tokio::sync::SetError;

use super::super::wait::{Wait, watch};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::once::Initialisation;
use crate::tracking::seen::Seen;

/// As [`tokio::sync::OnceCell`](::tokio::sync::OnceCell), tracked.
///
/// Initialization is recorded as a lock that is held while the initializer runs. Other tasks wait for that lock.
pub struct OnceCell<T> {
    initialisation: Initialisation,
    inner: ::tokio::sync::OnceCell<T>,
}

impl<T> OnceCell<T> {
    /// As [`OnceCell::new`](::tokio::sync::OnceCell::new), named in the trace after the type it holds:
    /// `OnceCell<Config>`.
    #[track_caller]
    pub fn new() -> Self {
        Self::const_new()
    }

    /// As [`OnceCell::const_new`](::tokio::sync::OnceCell::const_new).
    #[track_caller]
    pub const fn const_new() -> Self {
        Self::made(::tokio::sync::OnceCell::const_new())
    }

    /// As [`OnceCell::new_with`](::tokio::sync::OnceCell::new_with).
    #[track_caller]
    pub fn new_with(value: Option<T>) -> Self {
        Self::made(::tokio::sync::OnceCell::new_with(value))
    }

    /// As [`OnceCell::const_new_with`](::tokio::sync::OnceCell::const_new_with).
    #[track_caller]
    pub const fn const_new_with(value: T) -> Self {
        Self::made(::tokio::sync::OnceCell::const_new_with(value))
    }

    /// Creates a cell with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        OnceCell {
            initialisation: Initialisation::awaited(Name::Given(name)),
            inner: ::tokio::sync::OnceCell::const_new(),
        }
    }

    #[track_caller]
    const fn made(inner: ::tokio::sync::OnceCell<T>) -> Self {
        let name = Name::Type(|| format!("OnceCell<{}>", short_type_name::<T>()));
        OnceCell { initialisation: Initialisation::awaited(name), inner }
    }

    /// As [`OnceCell::initialized`](::tokio::sync::OnceCell::initialized).
    pub fn initialized(&self) -> bool {
        self.inner.initialized()
    }

    /// As [`OnceCell::get`](::tokio::sync::OnceCell::get).
    #[track_caller]
    pub fn get(&self) -> Option<&T> {
        let value = self.inner.get();
        if value.is_some() {
            self.initialisation.passed(Seen::here());
        }
        value
    }

    /// As [`OnceCell::get_mut`](::tokio::sync::OnceCell::get_mut).
    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.inner.get_mut()
    }

    /// As [`OnceCell::set`](::tokio::sync::OnceCell::set).
    ///
    /// # Errors
    /// Returns the new value if the cell is already initialized or is being initialized.
    #[track_caller]
    pub fn set(&self, value: T) -> Result<(), SetError<T>> {
        let seen = Seen::here();
        self.inner.set(value)?;
        // Success is known only afterwards. Recording the initialization late is better than recording one that did not
        // happen.
        self.initialisation.begins(seen, "cancelled").succeeds();
        Ok(())
    }

    /// As [`OnceCell::get_or_init`](::tokio::sync::OnceCell::get_or_init).
    #[track_caller]
    pub fn get_or_init<F, Fut>(&self, init: F) -> impl Future<Output = &T>
    where
        F: FnOnce() -> Fut,
        Fut: Future<Output = T>,
    {
        let seen = Seen::here();
        let init = async || Ok::<T, std::convert::Infallible>(init().await);
        async move {
            let Ok(value) = self.get_or_try_init_as(seen, init).await;
            value
        }
    }

    /// As [`OnceCell::get_or_try_init`](::tokio::sync::OnceCell::get_or_try_init).
    #[track_caller]
    pub fn get_or_try_init<E, F, Fut>(&self, init: F) -> impl Future<Output = Result<&T, E>>
    where
        F: FnOnce() -> Fut,
        Fut: Future<Output = Result<T, E>>,
    {
        self.get_or_try_init_as(Seen::here(), init)
    }

    async fn get_or_try_init_as<E, F, Fut>(&self, seen: Option<Seen>, init: F) -> Result<&T, E>
    where
        F: FnOnce() -> Fut,
        Fut: Future<Output = Result<T, E>>,
    {
        if let Some(value) = self.inner.get() {
            self.initialisation.passed(seen);
            return Ok(value);
        }
        let is_mine = AtomicBool::new(false);
        let init = async || {
            is_mine.store(true, Ordering::Relaxed);
            let running = self.initialisation.begins(seen, "cancelled");
            let value = init().await?;
            running.succeeds();
            Ok(value)
        };
        let awaiting = Awaiting { initialisation: &self.initialisation, is_mine: &is_mine };
        watch(seen, self.inner.get_or_try_init(init), awaiting, |awaiting, seen, value| {
            if !awaiting.is_mine() {
                awaiting.initialisation.passed(seen);
            }
            value
        })
        .await
    }

    /// As [`OnceCell::into_inner`](::tokio::sync::OnceCell::into_inner).
    pub fn into_inner(self) -> Option<T> {
        self.inner.into_inner()
    }

    /// As [`OnceCell::take`](::tokio::sync::OnceCell::take).
    pub fn take(&mut self) -> Option<T> {
        self.inner.take()
    }
}

/// A task that found the cell uninitialized.
struct Awaiting<'a> {
    initialisation: &'a Initialisation,
    /// Whether this task runs the initializer itself, and so waits for no other.
    is_mine: &'a AtomicBool,
}

impl Awaiting<'_> {
    fn is_mine(&self) -> bool {
        self.is_mine.load(Ordering::Relaxed)
    }
}

impl Wait for Awaiting<'_> {
    fn begins(&mut self, seen: Seen) {
        if !self.is_mine() {
            self.initialisation.awaits(Some(seen));
        }
    }

    fn is_cancelled(&self, seen: Seen) {
        if !self.is_mine() {
            self.initialisation.is_given_up(seen);
        }
    }
}

crate::forward::default!(OnceCell<T>, for T);

impl<T> From<T> for OnceCell<T> {
    #[track_caller]
    fn from(value: T) -> Self {
        OnceCell::const_new_with(value)
    }
}

impl<T: Clone> Clone for OnceCell<T> {
    #[track_caller]
    fn clone(&self) -> Self {
        OnceCell::made(self.inner.clone())
    }
}

impl<T: PartialEq> PartialEq for OnceCell<T> {
    fn eq(&self, other: &Self) -> bool {
        self.inner == other.inner
    }
}

impl<T: Eq> Eq for OnceCell<T> {}

crate::forward::debug!(OnceCell<T> => inner, for T: fmt::Debug);
