//! A drop-in replacement for `tokio::sync::SetOnce`, a cell that one task sets and others can wait for. It records the
//! set and the waits in the trace.

use std::fmt;
use std::future::Future;

use ::tokio::sync::SetOnceError;

use super::super::wait::{Wait, watch};
use crate::tracking::group::Group;
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::seen::Seen;

/// As [`tokio::sync::SetOnce`](::tokio::sync::SetOnce), tracked.
///
/// It is recorded as a wait group with a count of one, which reaches zero when the value is set.
pub struct SetOnce<T> {
    latch: Group,
    inner: ::tokio::sync::SetOnce<T>,
}

impl<T> SetOnce<T> {
    /// As [`SetOnce::new`](::tokio::sync::SetOnce::new), named in the trace after the type it holds: `SetOnce<Config>`.
    #[track_caller]
    pub fn new() -> Self {
        Self::const_new()
    }

    /// As [`SetOnce::const_new`](::tokio::sync::SetOnce::const_new).
    #[track_caller]
    pub const fn const_new() -> Self {
        Self::made(::tokio::sync::SetOnce::const_new(), 1)
    }

    /// As [`SetOnce::new_with`](::tokio::sync::SetOnce::new_with).
    #[track_caller]
    pub fn new_with(value: Option<T>) -> Self {
        let missing = i64::from(value.is_none());
        Self::made(::tokio::sync::SetOnce::new_with(value), missing)
    }

    /// As [`SetOnce::const_new_with`](::tokio::sync::SetOnce::const_new_with).
    #[track_caller]
    pub const fn const_new_with(value: T) -> Self {
        Self::made(::tokio::sync::SetOnce::const_new_with(value), 0)
    }

    /// Creates a cell with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        SetOnce { latch: Group::new(Name::Given(name), 1), inner: ::tokio::sync::SetOnce::const_new() }
    }

    #[track_caller]
    const fn made(inner: ::tokio::sync::SetOnce<T>, missing: i64) -> Self {
        let name = Name::Type(|| format!("SetOnce<{}>", short_type_name::<T>()));
        SetOnce { latch: Group::new(name, missing), inner }
    }

    /// As [`SetOnce::initialized`](::tokio::sync::SetOnce::initialized).
    pub fn initialized(&self) -> bool {
        self.inner.initialized()
    }

    /// As [`SetOnce::get`](::tokio::sync::SetOnce::get), which is not tracked.
    pub fn get(&self) -> Option<&T> {
        self.inner.get()
    }

    /// As tokio's `get_mut`, which is not tracked. A call needs tokio 1.55, which added the original.
    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.inner.get_mut()
    }

    /// As [`SetOnce::set`](::tokio::sync::SetOnce::set).
    ///
    /// # Errors
    /// Returns the new value if one is already set.
    #[track_caller]
    pub fn set(&self, value: T) -> Result<(), SetOnceError<T>> {
        let seen = Seen::here();
        self.inner.set(value)?;
        // Record afterwards, because only the original knows which of two racing calls succeeds.
        if let Some(seen) = seen {
            self.latch.done(seen, 1, 0, SET);
        }
        Ok(())
    }

    /// As [`SetOnce::wait`](::tokio::sync::SetOnce::wait).
    #[track_caller]
    pub fn wait(&self) -> impl Future<Output = &T> {
        let waiting = Waiting { latch: &self.latch, waits: false };
        watch(Seen::here(), self.inner.wait(), waiting, |waiting, seen, value| {
            if let Some(seen) = seen.filter(|_| waiting.waits) {
                waiting.latch.passes(seen, SET);
            }
            value
        })
    }

    /// As [`SetOnce::into_inner`](::tokio::sync::SetOnce::into_inner).
    pub fn into_inner(self) -> Option<T> {
        self.inner.into_inner()
    }
}

/// Stands in for a method that older versions of tokio lack, so that only a program that calls it needs a newer one.
#[allow(dead_code, reason = "since tokio 1.55, the cell's own method takes precedence")]
trait BeforeTokio1_55<T>: Sized {
    // An optimized build would evaluate the constant with no call, if it were inlined or did not depend on `Self`.
    #[inline(never)]
    fn get_mut(&mut self) -> Option<&mut T> {
        const { assert!(size_of::<Self>() == 0, "`SetOnce::get_mut` needs tokio 1.55; run `cargo update -p tokio`") }
        unreachable!("no call compiles")
    }
}

impl<T> BeforeTokio1_55<T> for ::tokio::sync::SetOnce<T> {}

/// The sequence number of the latch's only change.
const SET: u64 = 1;

/// A task's wait for the value to be set.
struct Waiting<'a> {
    latch: &'a Group,
    waits: bool,
}

impl Wait for Waiting<'_> {
    fn begins(&mut self, seen: Seen) {
        self.waits = true;
        self.latch.waits(seen, 1);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.latch.gives_up(seen);
    }
}

crate::forward::default!(SetOnce<T>, for T);

impl<T> From<T> for SetOnce<T> {
    #[track_caller]
    fn from(value: T) -> Self {
        SetOnce::const_new_with(value)
    }
}

impl<T: Clone> Clone for SetOnce<T> {
    #[track_caller]
    fn clone(&self) -> Self {
        SetOnce::new_with(self.get().cloned())
    }
}

impl<T: PartialEq> PartialEq for SetOnce<T> {
    fn eq(&self, other: &Self) -> bool {
        self.inner == other.inner
    }
}

impl<T: Eq> Eq for SetOnce<T> {}

crate::forward::debug!(SetOnce<T> => inner, for T: fmt::Debug);
