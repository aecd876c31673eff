//! Raft log compaction (section 7 of the Raft paper). A snapshot replaces the entries that have been applied, and a
//! follower that lacks those entries installs the leader's snapshot.

use super::super::log::Log;
use super::super::rpc::{InstallSnapshotArgs, InstallSnapshotReply, Snapshot};
use super::{Mistake, Raft, State};
use peerscope::event;

impl Raft {
    /// Handles InstallSnapshot. Installs the leader's snapshot if it is ahead of this peer's state.
    pub(super) fn answer_leader_with_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.state.lock().unwrap();
        if state.listen_to_leader_of(args.term) {
            state.install_snapshot(args.snapshot);
        }
        InstallSnapshotReply { term: state.current_term }
    }
}

impl State {
    /// Replaces the applied entries with a snapshot.
    pub(super) fn take_snapshot(&mut self) {
        let last_index = self.last_applied;
        let last_term = self.log.term_of(last_index).unwrap();
        self.snapshot = Snapshot { last_index, last_term, state: self.state_machine.snapshot() };
        self.log.compact(last_index);
        event!(self.peer, Snapshot, last_index = last_index, last_term = last_term, how = "taken");
        self.persist();
    }

    fn install_snapshot(&mut self, snapshot: Snapshot) {
        let Snapshot { last_index, last_term, .. } = snapshot;
        // the mistake: a delayed snapshot would roll back what has been committed since.
        if last_index <= self.commit_index && self.config.mistake != Mistake::OldSnapshotInstalled {
            return;
        }
        if self.log.term_of(last_index) == Some(last_term) {
            // The log already has the snapshot's entries, and may have later ones that must be kept.
            self.commit(last_index);
            return;
        }
        self.state_machine.restore(last_index, &snapshot.state);
        (self.commit_index, self.last_applied) = (last_index, last_index);
        self.log = Log::new(last_index, last_term, Vec::new());
        self.snapshot = snapshot;
        event!(self.peer, Snapshot, last_index = last_index, last_term = last_term, how = "installed");
        self.persist();
    }
}
