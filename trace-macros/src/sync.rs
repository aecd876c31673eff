//! A drop-in replacement for [`std::sync`] that records waits, acquisitions and releases with their source lines.
//!
//! Change your `use` lines to this module and [`thread`](crate::thread); names and signatures match `std`. Use `named`
//! instead of `new` to give an object a name in reports. `Arc`, `Weak` and `PoisonError` are re-exported unchanged.
//!
//! # Differences from `std`
//! - The types are distinct: a library that takes a `std::sync::MutexGuard` does not accept ours. They are also larger,
//!   unless the `record` feature is off.
//! - A blocking call first tries without blocking, so that it can record the wait. This may change which waiter goes
//!   first.
//! - [`Condvar`] takes guards of this [`Mutex`]. The wait to reacquire the lock is not recorded.
//! - [`RwLock`] records up to 32 simultaneous read locks per thread; further ones are counted as lost.
//! - [`mpsc`] adds one allocation per channel and 8 bytes per value.
//! - [`LazyLock`] keeps its initializer in a `std` lock until it runs.
//! - [`atomic`] is recorded only with the `atomic` feature, and matches reads to writes by value. [`Shared`] matches
//!   them exactly.
//! - `ONCE_INIT` and `thread::Builder::spawn_unchecked` are missing.
//! - `thread::JoinHandle` lacks the Windows extension traits; convert it with `From` or `into_inner`.
//!
//! Sends and waits before recording starts are counted, so later sequence numbers are correct. A lock acquired before
//! recording starts does not appear as held.

#[cfg(any(feature = "atomic", feature = "record"))]
#[cfg_attr(not(feature = "atomic"), path = "sync/atomic_off.rs")]
pub mod atomic;
mod barrier;
mod condvar;
#[cfg_attr(not(feature = "record"), path = "sync/lazy_lock_off.rs")]
mod lazy_lock;
pub mod mpsc;
mod mutex;
mod once;
mod once_lock;
mod rw_lock;
mod shared;
mod taking;
mod wait_group;

#[cfg(not(any(feature = "atomic", feature = "record")))]
pub use std::sync::atomic;
pub use std::sync::{
    Arc, BarrierWaitResult, LockResult, OnceState, PoisonError, TryLockError, TryLockResult, WaitTimeoutResult, Weak,
};

pub use barrier::Barrier;
pub use condvar::Condvar;
pub use lazy_lock::LazyLock;
pub use mutex::{Mutex, MutexGuard};
pub use once::Once;
pub use once_lock::OnceLock;
pub use rw_lock::{RwLock, RwLockReadGuard, RwLockWriteGuard};
pub use shared::Shared;
pub use wait_group::WaitGroup;
