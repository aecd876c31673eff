//! A `Mutex` and an `RwLock` for a Raft peer's state. At each unlock, they record what has changed in that state.
//!
//! They are separate types from the ordinary tracked locks, so that those do not pay for the comparison.

use std::cell::RefCell;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, LockResult, PoisonError, TryLockError, TryLockResult};

use super::tracker::Tracker;
use super::view::{State, Vote};
use crate::recording::context::peer::{Peer, TermArg};
use crate::sync;

type Shared = Arc<Tracker>;

/// Whether such a lock exists. Without it, a line of any program would register the destructor of `HELD`.
static IN_USE: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The address and tracker of each state that this thread has locked.
    static HELD: RefCell<Vec<(usize, Shared)>> = const { RefCell::new(Vec::new()) };
}

/// Records that term, vote and log are now on disk. Does nothing unless `state` is in a locked [`Mutex`] or a
/// write-locked [`RwLock`].
#[track_caller]
pub fn persisted(state: &impl State) {
    let find =
        |held: &RefCell<Vec<(usize, Shared)>>| held.borrow().iter().find(|it| it.0 == state.__address()).cloned();
    if let Ok(Some((_, tracker))) = HELD.try_with(find) {
        tracker.persisted(state);
    }
}

/// Like [`persisted`], for code that sees only what it writes. Applies to the state that this thread locked last.
#[track_caller]
pub fn persisted_values(term: impl TermArg, vote: impl Vote, last_index: impl TermArg) {
    if let Ok(Some((_, tracker))) = HELD.try_with(|held| held.borrow().last().cloned())
        && let Some(shadow) = &mut *tracker.shadow()
    {
        shadow.saved = Some((term.number(), vote.candidate(), Some(last_index.number()), Location::caller()));
    }
}

/// Returns the peer that has created the lock around `state`, if this thread holds that lock.
pub(super) fn owner_of(state: &dyn State) -> Option<Peer> {
    let find = |held: &[(usize, Shared)]| held.iter().find(|it| it.0 == state.__address())?.1.peer.clone();
    HELD.try_with(|held| find(&held.borrow())).ok()?
}

/// Returns the peer that has created the lock which this thread has acquired last, of those that it holds.
pub(crate) fn owner_of_held() -> Option<Peer> {
    if !IN_USE.load(Relaxed) {
        return None;
    }
    // A signal handler may have interrupted a change of the list.
    HELD.try_with(|held| held.try_borrow().ok()?.last()?.1.peer.clone()).ok()?
}

macro_rules! state_lock {
    ($name:ident, $guard:ident, $lock:ident, $try_lock:ident) => {
        /// A tracked lock that records changes to its [`State`] at each unlock, with the line that acquired it.
        pub struct $name<T> {
            inner: sync::$name<T>,
            tracker: Shared,
        }

        impl<T: State> $name<T> {
            /// Creates the lock. You may read the disk into `state` before or after this call.
            #[track_caller]
            pub fn new(state: T) -> Self {
                IN_USE.store(true, Relaxed);
                let tracker = Shared::default();
                tracker.observe(&state);
                $name { inner: sync::$name::new(state), tracker }
            }

            /// Acquires exclusive access.
            ///
            /// # Errors
            /// If a holder panicked.
            #[track_caller]
            pub fn $lock(&self) -> LockResult<$guard<'_, T>> {
                match self.inner.$lock() {
                    Ok(inner) => Ok(self.guard(inner)),
                    Err(error) => Err(PoisonError::new(self.guard(error.into_inner()))),
                }
            }

            /// Acquires exclusive access without blocking.
            ///
            /// # Errors
            /// If the lock is held, or a holder panicked.
            #[track_caller]
            pub fn $try_lock(&self) -> TryLockResult<$guard<'_, T>> {
                match self.inner.$try_lock() {
                    Ok(inner) => Ok(self.guard(inner)),
                    Err(TryLockError::Poisoned(error)) => Err(PoisonError::new(self.guard(error.into_inner())).into()),
                    Err(TryLockError::WouldBlock) => Err(TryLockError::WouldBlock),
                }
            }

            #[track_caller]
            fn guard<'a>(&'a self, inner: sync::$guard<'a, T>) -> $guard<'a, T> {
                let caller = Location::caller();
                self.tracker.begin_change(&*inner, caller);
                let _ = HELD.try_with(|held| held.borrow_mut().push((T::__address(&inner), self.tracker.clone())));
                $guard { inner, tracker: &self.tracker, caller }
            }
        }

        impl<T: fmt::Debug> fmt::Debug for $name<T> {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(out)
            }
        }

        /// Records changes to the state when dropped.
        #[must_use = "if unused the lock will immediately unlock"]
        pub struct $guard<'a, T: State> {
            inner: sync::$guard<'a, T>,
            tracker: &'a Shared,
            caller: &'static Location<'static>,
        }

        impl<T: State> Drop for $guard<'_, T> {
            fn drop(&mut self) {
                let tracker = self.tracker;
                let _ = HELD.try_with(|held| held.borrow_mut().retain(|(_, other)| !Arc::ptr_eq(tracker, other)));
                // A panic leaves the state half updated, and a second panic in the declaration would abort.
                if !std::thread::panicking() {
                    tracker.record(&*self.inner, self.caller, false);
                }
            }
        }

        impl<T: State> Deref for $guard<'_, T> {
            type Target = T;

            fn deref(&self) -> &T {
                &self.inner
            }
        }

        impl<T: State> DerefMut for $guard<'_, T> {
            fn deref_mut(&mut self) -> &mut T {
                &mut self.inner
            }
        }

        impl<T: State + fmt::Debug> fmt::Debug for $guard<'_, T> {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(out)
            }
        }
    };
}

state_lock!(Mutex, MutexGuard, lock, try_lock);
state_lock!(RwLock, RwLockWriteGuard, write, try_write);

impl<T> RwLock<T> {
    /// As [`std::sync::RwLock::read`].
    ///
    /// # Errors
    /// If a writer panicked.
    #[track_caller]
    pub fn read(&self) -> LockResult<sync::RwLockReadGuard<'_, T>> {
        self.inner.read()
    }

    /// As [`std::sync::RwLock::try_read`].
    ///
    /// # Errors
    /// If a writer holds the lock, or panicked.
    #[track_caller]
    pub fn try_read(&self) -> TryLockResult<sync::RwLockReadGuard<'_, T>> {
        self.inner.try_read()
    }
}
