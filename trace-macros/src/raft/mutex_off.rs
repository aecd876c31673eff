//! The stub of the locks that record changes to a Raft peer's state, for builds without the `record` feature. It
//! re-exports the locks of `std`, and its functions record nothing.

pub use std::sync::{Mutex, MutexGuard, RwLock, RwLockWriteGuard};

use crate::recording::context::peer::TermArg;

/// Does nothing.
#[inline(always)]
pub fn persisted_values(_term: impl TermArg, _vote: impl super::view::Vote, _last_index: impl TermArg) {}

/// Does nothing.
#[inline(always)]
pub fn persisted(_state: &impl super::view::State) {}

/// Returns `None`, because these locks do not know their peers.
pub(super) fn owner_of(_: &dyn super::State) -> Option<crate::recording::context::peer::Peer> {
    None
}

/// The same.
pub(crate) fn owner_of_held() -> Option<crate::recording::context::peer::Peer> {
    None
}
