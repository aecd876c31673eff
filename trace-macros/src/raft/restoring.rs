//! Tells the reading of a Raft's disk from its first step, for a state that is still blank when it is first seen.
//!
//! Many programs put a blank state into its lock, and read the disk afterwards. Raft changes a follower's term, vote
//! and log only when it handles a message. So whatever a follower gains before it handles one comes from its disk.

use std::panic::Location;
use std::sync::Arc;

use super::view::View;
use crate::recording::context::peer::{Peer, latest};
use crate::recording::context::task;
use crate::recording::recorder::is_recording;

/// What has happened to the state since it was last seen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Change {
    Nothing,
    /// The peer has read some of it from disk.
    Read,
    /// The peer has begun to run, with the state that was last seen.
    Step,
    /// The peer has read its disk and begun to run, so the state in between was never seen.
    ReadAndStep,
}

/// The time from the creation of a blank state to the peer's first step.
#[derive(Debug)]
pub(super) struct Restoring {
    /// The line that has created the state.
    pub(super) created_at: &'static Location<'static>,
    blank: Saved,
    latest: Saved,
    /// The task that has read the latest part.
    reader: Option<u64>,
}

/// The parts of a state that are on disk.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Saved {
    term: u64,
    has_vote: bool,
    snapshot_index: u64,
    log_length: u64,
}

impl Saved {
    fn of(view: &View<'_>) -> Self {
        Saved {
            term: view.term,
            has_vote: matches!(view.vote, Some(Some(_))),
            snapshot_index: view.base(),
            log_length: view.last() - view.base(),
        }
    }

    fn is_blank(self) -> bool {
        // Some programs start with term 1 on an empty disk.
        self.term <= 1 && !self.has_vote && self.has_no_entries()
    }

    fn has_no_entries(self) -> bool {
        self.snapshot_index == 0 && self.log_length == 0
    }

    fn parts(self) -> [u64; 4] {
        [self.term, self.has_vote.into(), self.snapshot_index, self.log_length]
    }
}

impl Restoring {
    /// Returns `None` if the state needs no waiting, because it has its content already.
    pub(super) fn begin(view: &View<'_>, created_at: &'static Location<'static>) -> Option<Self> {
        let blank = Saved::of(view);
        // A run that only prints does not notice messages, and checks no restart.
        let must_wait = is_recording() && blank.is_blank() && view.is_passive();
        must_wait.then_some(Restoring { created_at, blank, latest: blank, reader: None })
    }

    pub(super) fn has_read(&self) -> bool {
        self.latest != self.blank
    }

    /// The term before the change that is being looked at, unless that was a [`Change::Read`].
    pub(super) fn term(&self) -> u64 {
        self.latest.term
    }

    pub(super) fn classify(&mut self, peer: &Peer, view: &View<'_>, persisted: bool) -> Change {
        let now = Saved::of(view);
        if peer.scope().handles_messages() {
            return Change::Step;
        }
        if !view.is_passive() {
            let is_beyond_one_election = now.term > self.latest.term.saturating_add(1);
            return if is_beyond_one_election { Change::ReadAndStep } else { Change::Step };
        }
        if now == self.latest {
            return if persisted { Change::Step } else { Change::Nothing };
        }
        let may_have_a_disk = peer.incarnation() > 0 || self.may_restart_a_process(peer, now, persisted);
        let task = Some(task::current_id());
        // A program may replay its log with a critical section for each record.
        let may_replay = task == self.reader && !persisted;
        if !may_have_a_disk || (self.changes_a_part_again(now) && !may_replay) {
            return Change::Step;
        }
        self.latest = now;
        self.reader = task;
        Change::Read
    }

    /// A new process does not know whether it restarts a peer. Its program may also record no messages, or show no
    /// candidates. So a change that looks like a first step is taken for one.
    fn may_restart_a_process(&self, peer: &Peer, now: Saved, persisted: bool) -> bool {
        let is_first_election = now.term == self.blank.term + 1 && now.has_no_entries();
        !persisted && !is_first_election && is_alone_in_process(peer)
    }

    /// This ends the waiting for a follower whose messages are not recorded.
    fn changes_a_part_again(&self, now: Saved) -> bool {
        let [blank, latest, now] = [self.blank, self.latest, now].map(Saved::parts);
        (0..blank.len()).any(|part| latest[part] != blank[part] && now[part] != latest[part])
    }
}

/// A process with several peers of one cluster is a test, and its restarts have a higher incarnation.
fn is_alone_in_process(peer: &Peer) -> bool {
    let own = peer.scope();
    let running: Vec<Arc<_>> = latest().values().filter_map(|(_, scope)| scope.upgrade()).collect();
    !running.iter().any(|other| other.test == own.test && other.cluster == own.cluster && other.peer != own.peer)
}
