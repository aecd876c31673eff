//! The stub of the locks that record changes to a Raft peer's state, for builds without the `record` feature. It
//! re-exports the locks of `std`, and its functions record nothing.

pub use std::sync::{Mutex, MutexGuard, RwLock, RwLockWriteGuard};

use crate::recording::context::peer::TermArg;

/// Calls `run`.
#[inline(always)]
pub fn while_restoring<R>(run: impl FnOnce() -> R) -> R {
    run()
}

/// Does nothing.
#[inline(always)]
pub fn persisted_values(_term: impl TermArg, _vote: impl super::view::Vote, _last_index: impl TermArg) {}

/// Does nothing.
#[inline(always)]
pub fn persisted(_state: &impl super::view::State) {}
