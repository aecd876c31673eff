//! The stub of the code that records spawned threads, for builds without the `record` feature.
//!
//! No spawn or join is recorded. A new thread still inherits its parent's peer and test, because events that are
//! forwarded to `tracing` name the peer.

use std::sync::Arc;

use super::children::Children;
use crate::recording::context::scope::{self, Scope};
use crate::tracking::seen::Seen;

/// A zero-sized stub.
#[derive(Debug)]
pub(super) struct Child;

impl Child {
    pub(super) const UNSEEN: Child = Child;

    pub(super) fn announce(_: Option<Seen>, _: Option<&str>, _: Option<Arc<Children>>) -> (Child, Work) {
        (Child, Work { inherited: scope::current() })
    }

    pub(super) fn settle(&self) {}

    #[inline]
    pub(super) fn join<T>(self, _: Option<Seen>, join: impl FnOnce() -> T) -> T {
        join()
    }
}

/// The scope that a new thread inherits.
pub(super) struct Work {
    inherited: Option<Arc<Scope>>,
}

impl Work {
    pub(super) fn run<T>(self, run: impl FnOnce() -> T) -> T {
        let _in = self.inherited.map(scope::enter);
        run()
    }
}

pub(super) fn joins(seen: Seen, _: u64) {
    match *seen.recorder {}
}

pub(super) fn joined(seen: Seen, _: u64) {
    match *seen.recorder {}
}
