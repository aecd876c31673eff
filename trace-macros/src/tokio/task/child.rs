//! Records joins of a spawned tokio task. `JoinHandle` and `JoinSet` keep a [`Child`], which is the task's id in the
//! trace, for each task that they can wait for.

use peerscope_format::vocabulary::Kind;

use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// A spawned task's id in the trace. It is zero-sized without the `record` feature.
#[derive(Clone, Copy, Debug)]
pub(in crate::tokio) struct Child {
    /// The task's id, or 0 if recording was off at the spawn.
    #[cfg(feature = "record")]
    id: u64,
}

impl Child {
    /// The task that was announced as `_id`.
    pub(super) fn new(_id: u64) -> Self {
        Child {
            #[cfg(feature = "record")]
            id: _id,
        }
    }

    fn id(self) -> u64 {
        #[cfg(feature = "record")]
        return self.id;
        #[cfg(not(feature = "record"))]
        return 0;
    }

    /// Whether the task appears in the trace.
    pub(super) fn is_known(self) -> bool {
        self.id() != 0
    }

    /// Records that the current task waits for this one to end.
    pub(super) fn joins(self, seen: Seen) {
        static JOIN: Site = Site::primitive(Kind::TaskJoin, &["child"]);
        if self.is_known() {
            seen.record(&JOIN, &(self.id(),));
        }
    }

    /// Records that the current task has joined this one.
    pub(super) fn has_joined(self, seen: Seen) {
        static JOINED: Site = Site::primitive(Kind::TaskJoined, &["child"]);
        if self.is_known() {
            seen.record(&JOINED, &(self.id(),));
        }
    }
}
