//! Records the events of wait groups, barriers and latches. The trace models all three as a *group*: a counter that
//! tasks change, and wait on until it reaches zero.
//!
//! Each change of the counter has a sequence number (`seq`). A task that finishes its wait records the last number that
//! it saw, so the analyzer knows which changes happened before it continued.

#[cfg(feature = "tokio")]
use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::vocabulary::Kind;

use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort};
use crate::tracking::seen::Seen;

/// A wait group, barrier or latch in the trace.
#[derive(Debug)]
pub(crate) struct Group {
    identity: Identity,
    /// The initial count.
    n: i64,
}

impl Group {
    /// Creates a group with this count, with the caller's line as its origin.
    #[track_caller]
    pub(crate) const fn new(name: Name, n: i64) -> Self {
        Group { identity: Identity::new(Sort::Group, name), n }
    }

    /// Creates a latch, a group with a count of 1, with `made_at` as its origin.
    #[cfg(feature = "tokio")]
    pub(crate) fn latch(name: Name, made_at: &'static Location<'static>) -> Self {
        Group { identity: Identity::made_at_line(Sort::Group, name, made_at), n: 1 }
    }

    /// Returns the group's id, and records its declaration on first use. Later events then allocate nothing.
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        self.identity.id(seen, |made, id, name| {
            static NEW: Site = Site::primitive(Kind::GroupNew, &["group", "name", "n"]);
            made.record(&NEW, &(id, name, self.n));
        })
    }

    /// Records that the count increases by `n` to `now`. `seq` is the number of this change.
    pub(crate) fn adds(&self, seen: Seen, n: i64, now: i64, seq: u64) {
        static ADD: Site = Site::primitive(Kind::GroupAdd, &["group", "n", "now", "seq"]);
        seen.record(&ADD, &(self.id(seen), n, now, seq));
    }

    /// Records that the count decreases by `n` to `now`. `seq` is the number of this change.
    pub(crate) fn done(&self, seen: Seen, n: i64, now: i64, seq: u64) {
        static ONE: Site = Site::primitive(Kind::GroupDone, &["group", "now", "seq"]);
        static SEVERAL: Site = Site::primitive(Kind::GroupDone, &["group", "n", "now", "seq"]);
        match n {
            1 => seen.record(&ONE, &(self.id(seen), now, seq)),
            n => seen.record(&SEVERAL, &(self.id(seen), n, now, seq)),
        }
    }

    /// Records that the task is about to block while the count is `now`.
    pub(crate) fn waits(&self, seen: Seen, now: i64) {
        static WAIT: Site = Site::primitive(Kind::GroupWait, &["group", "now", "thread", "alone"]);
        seen.record(&WAIT, &(self.id(seen), now, task::blocks(), task::is_alone()));
    }

    /// Records that the task continues, after change number `seq` and all earlier ones.
    pub(crate) fn passes(&self, seen: Seen, seq: u64) {
        static PASS: Site = Site::primitive(Kind::GroupPass, &["group", "seq"]);
        seen.record(&PASS, &(self.id(seen), seq));
    }

    /// Records that the task cancels its wait before the count has reached zero.
    #[cfg(feature = "tokio")]
    pub(crate) fn gives_up(&self, seen: Seen) {
        static GIVEN_UP: Site = Site::primitive(Kind::GroupPass, &["group", "outcome"]);
        seen.record(&GIVEN_UP, &(self.id(seen), "cancelled"));
    }
}

/// The recording state of a barrier, which its `n` participants can use repeatedly.
#[derive(Debug)]
pub(crate) struct Parties {
    group: Group,
    n: i64,
    /// The number of arrivals in all rounds. It is counted even while recording is off, because recording may start
    /// later.
    arrived: AtomicU64,
}

/// The round of a barrier that a task has joined, as the sequence number of the change that completes it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round(u64);

impl Parties {
    /// Creates a barrier for `n` participants, with the caller's line as its origin.
    #[track_caller]
    pub(crate) const fn new(name: Name, n: usize) -> Self {
        // As in `std`, a barrier for 0 behaves like a barrier for 1.
        let n = if n == 0 { 1 } else { n as i64 };
        Parties { group: Group::new(name, n), n, arrived: AtomicU64::new(0) }
    }

    /// Records that the task arrives. It is about to block, unless it is the last of its round, which resets the count.
    ///
    /// Call this before the original barrier, so that no task is counted in the next round before this one is complete.
    pub(crate) fn arrives(&self, seen: Option<Seen>) -> Round {
        if let Some(seen) = seen {
            // The first call is slow, so make it before counting the arrival.
            self.group.id(seen);
        }
        let (arrived, n) = (self.arrived.fetch_add(1, Ordering::Relaxed), self.n as u64);
        let (rounds, before) = (arrived / n, arrived % n);
        // Each round changes the count once for each participant, and once more for the reset.
        let begin = rounds * (n + 1);
        let round = Round(begin + n);
        let Some(seen) = seen else { return round };
        let missing = self.n - 1 - before as i64;
        self.group.done(seen, 1, missing, begin + before + 1);
        match missing {
            0 => self.group.adds(seen, self.n, self.n, begin + n + 1),
            missing => self.group.waits(seen, missing),
        }
        round
    }

    /// As [`Group::gives_up`].
    #[cfg(feature = "tokio")]
    pub(crate) fn gives_up(&self, seen: Seen) {
        self.group.gives_up(seen);
    }

    /// Records that the task continues, because its round is complete.
    pub(crate) fn passes(&self, seen: Option<Seen>, round: Round) {
        if let Some(seen) = seen {
            self.group.passes(seen, round.0);
        }
    }
}
