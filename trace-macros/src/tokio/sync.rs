//! A drop-in replacement for [`tokio::sync`], whose locks, channels and semaphores record their operations and waits in
//! the trace.
//!
//! Other items are re-exported unchanged. Create a lock or semaphore with `named` to give it a name in reports.

pub use ::tokio::sync::*;

/// Generates the doc comment that links to the item or method of the same name in `original`.
macro_rules! as_original {
    ($item:ident) => {
        concat!("As [`", stringify!($item), "`](original::", stringify!($item), ").")
    };
    ($item:ident::$method:ident) => {
        concat!(
            "As [`",
            stringify!($item),
            "::",
            stringify!($method),
            "`](original::",
            stringify!($item),
            "::",
            stringify!($method),
            ")."
        )
    };
}

mod barrier;
pub mod broadcast;
mod guards;
mod lock;
pub mod mpsc;
mod mutex;
mod notify;
mod once_cell;
pub mod oneshot;
#[cfg_attr(not(feature = "record"), path = "sync/permits_off.rs")]
mod permits;
mod relay;
mod rw_lock;
mod semaphore;
mod senders;
mod set_once;
pub mod watch;

pub use barrier::Barrier;
pub use mutex::{MappedMutexGuard, Mutex, MutexGuard, OwnedMappedMutexGuard, OwnedMutexGuard};
pub use notify::Notify;
pub use once_cell::OnceCell;
pub use rw_lock::{
    OwnedRwLockMappedWriteGuard, OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock, RwLockMappedWriteGuard,
    RwLockReadGuard, RwLockWriteGuard,
};
pub use semaphore::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};
pub use set_once::SetOnce;

/// Named future types.
pub mod futures {
    pub use super::notify::{Notified, OwnedNotified};
}
