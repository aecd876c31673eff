//! What all tracked wait groups, barriers and latches have in common: who they are, and their events.
//!
//! Their changes are numbered (`seq`), and who passes names the last that it saw: so it is known whom it follows.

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
    /// Its count when it is made.
    n: i64,
}

impl Group {
    /// A group that the caller makes, with this count.
    #[track_caller]
    pub(crate) const fn new(name: Name, n: i64) -> Self {
        Group { identity: Identity::new(Sort::Group, name), n }
    }

    /// A latch, which one change opens, that was made at this line.
    #[cfg(feature = "tokio")]
    pub(crate) fn latch(name: Name, made_at: &'static Location<'static>) -> Self {
        Group { identity: Identity::made_at_line(Sort::Group, name, made_at), n: 1 }
    }

    /// Announces it, if nobody has yet: what follows then allocates nothing.
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        self.identity.id(seen, |made, id, name| {
            static NEW: Site = Site::primitive(Kind::GroupNew, &["group", "name", "n"]);
            made.record(&NEW, &(id, name, self.n));
        })
    }

    /// The count rises by `n` to `now`, which is its change number `seq`.
    pub(crate) fn adds(&self, seen: Seen, n: i64, now: i64, seq: u64) {
        static ADD: Site = Site::primitive(Kind::GroupAdd, &["group", "n", "now", "seq"]);
        seen.record(&ADD, &(self.id(seen), n, now, seq));
    }

    /// The count falls by `n` to `now`, which is its change number `seq`.
    pub(crate) fn done(&self, seen: Seen, n: i64, now: i64, seq: u64) {
        static ONE: Site = Site::primitive(Kind::GroupDone, &["group", "now", "seq"]);
        static SEVERAL: Site = Site::primitive(Kind::GroupDone, &["group", "n", "now", "seq"]);
        match n {
            1 => seen.record(&ONE, &(self.id(seen), now, seq)),
            n => seen.record(&SEVERAL, &(self.id(seen), n, now, seq)),
        }
    }

    /// The task is about to block, the count being `now`.
    pub(crate) fn waits(&self, seen: Seen, now: i64) {
        static WAIT: Site = Site::primitive(Kind::GroupWait, &["group", "now", "thread", "alone"]);
        seen.record(&WAIT, &(self.id(seen), now, task::blocks(), task::is_alone()));
    }

    /// The task goes on, after the change number `seq` and all before it.
    pub(crate) fn passes(&self, seen: Seen, seq: u64) {
        static PASS: Site = Site::primitive(Kind::GroupPass, &["group", "seq"]);
        seen.record(&PASS, &(self.id(seen), seq));
    }

    /// The task goes on before the others have done their part: it is no longer interested.
    #[cfg(feature = "tokio")]
    pub(crate) fn gives_up(&self, seen: Seen) {
        static GIVEN_UP: Site = Site::primitive(Kind::GroupPass, &["group", "outcome"]);
        seen.record(&GIVEN_UP, &(self.id(seen), "cancelled"));
    }
}

/// The parties of a barrier, which come together again and again.
#[derive(Debug)]
pub(crate) struct Parties {
    group: Group,
    n: i64,
    /// Arrivals so far, of all rounds; counted even while nothing is recorded, for a recorder that starts later.
    arrived: AtomicU64,
}

/// A round of a barrier in which a task has come: the number of the change that completes it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round(u64);

impl Parties {
    /// A barrier of `n` parties that the caller makes.
    #[track_caller]
    pub(crate) const fn new(name: Name, n: usize) -> Self {
        // As `std` has it, a barrier of none is one of one.
        let n = if n == 0 { 1 } else { n as i64 };
        Parties { group: Group::new(name, n), n, arrived: AtomicU64::new(0) }
    }

    /// The task has come, and is about to block unless it is the last of its round, with which the barrier counts from
    /// the start again. To be said before the original is told: so nobody is of the next round before all of this one have come.
    pub(crate) fn arrives(&self, seen: Option<Seen>) -> Round {
        if let Some(seen) = seen {
            // Takes its time, once; so it comes before the count.
            self.group.id(seen);
        }
        let (arrived, n) = (self.arrived.fetch_add(1, Ordering::Relaxed), self.n as u64);
        let (rounds, before) = (arrived / n, arrived % n);
        // Each round changes the count once for each party, and once more when it begins anew.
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

    /// The task goes on, since its round is complete.
    pub(crate) fn passes(&self, seen: Option<Seen>, round: Round) {
        if let Some(seen) = seen {
            self.group.passes(seen, round.0);
        }
    }
}
