//! A drop-in replacement for [`parking_lot`] that records waits, acquisitions and releases. The raw
//! locks do the recording; the guards are those of `lock_api`.
//!
//! # Differences from `parking_lot`
//! - Locks are distinct types that dereference to those of `lock_api`: write `lock.read()`, not `RwLock::read(&lock)`.
//!   Functions that return a guard's lock return the `lock_api` type; `into` converts it.
//! - The features `arc_lock` and `send_guard` are not supported.
//! - `bump` is a fair unlock followed by a lock.
//! - Up to 32 simultaneous read locks per thread are recorded; further ones are counted as lost. A thread's read locks
//!   on one lock are recorded as released newest first, whichever guard is dropped.
//! - [`MutexGuard::unlocked`] and similar methods reacquire the lock at the source line of the original acquisition.
//! - Nested acquisitions of a [`ReentrantMutex`] are not recorded.
//!
//! ```
//! use peerscope::parking_lot::{RwLock, RwLockUpgradableReadGuard};   // instead of parking_lot::{...}
//!
//! let members = RwLock::new(vec![1, 2]);
//! let seen = members.upgradable_read();
//! if !seen.contains(&3) {
//!     RwLockUpgradableReadGuard::upgrade(seen).push(3);
//! }
//! assert_eq!(members.read().len(), 3);
//! ```

mod condvar;
mod locks;
mod once;
mod raw_mutex;
mod raw_rw_lock;
mod tracked;

pub use ::parking_lot::{OnceState, RawThreadId, WaitTimeoutResult, lock_api};

pub use condvar::Condvar;
pub use locks::{
    FairMutex, Mutex, ReentrantMutex, RwLock, const_fair_mutex, const_mutex, const_reentrant_mutex, const_rwlock,
};
pub use once::Once;
pub use raw_mutex::{RawFairMutex, RawMutex, TrackedMutex};
pub use raw_rw_lock::RawRwLock;

/// As [`parking_lot::MutexGuard`].
pub type MutexGuard<'a, T> = lock_api::MutexGuard<'a, RawMutex, T>;
/// As [`parking_lot::MappedMutexGuard`].
pub type MappedMutexGuard<'a, T> = lock_api::MappedMutexGuard<'a, RawMutex, T>;
/// As [`parking_lot::FairMutexGuard`].
pub type FairMutexGuard<'a, T> = lock_api::MutexGuard<'a, RawFairMutex, T>;
/// As [`parking_lot::MappedFairMutexGuard`].
pub type MappedFairMutexGuard<'a, T> = lock_api::MappedMutexGuard<'a, RawFairMutex, T>;
/// As [`parking_lot::ReentrantMutexGuard`].
pub type ReentrantMutexGuard<'a, T> = lock_api::ReentrantMutexGuard<'a, RawMutex, RawThreadId, T>;
/// As [`parking_lot::MappedReentrantMutexGuard`].
pub type MappedReentrantMutexGuard<'a, T> = lock_api::MappedReentrantMutexGuard<'a, RawMutex, RawThreadId, T>;
/// As [`parking_lot::RwLockReadGuard`].
pub type RwLockReadGuard<'a, T> = lock_api::RwLockReadGuard<'a, RawRwLock, T>;
/// As [`parking_lot::MappedRwLockReadGuard`].
pub type MappedRwLockReadGuard<'a, T> = lock_api::MappedRwLockReadGuard<'a, RawRwLock, T>;
/// As [`parking_lot::RwLockWriteGuard`].
pub type RwLockWriteGuard<'a, T> = lock_api::RwLockWriteGuard<'a, RawRwLock, T>;
/// As [`parking_lot::MappedRwLockWriteGuard`].
pub type MappedRwLockWriteGuard<'a, T> = lock_api::MappedRwLockWriteGuard<'a, RawRwLock, T>;
/// As [`parking_lot::RwLockUpgradableReadGuard`].
pub type RwLockUpgradableReadGuard<'a, T> = lock_api::RwLockUpgradableReadGuard<'a, RawRwLock, T>;
