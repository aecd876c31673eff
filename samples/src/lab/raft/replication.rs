//! Raft log replication (sections 5.3 and 5.4.2 of the Raft paper). The leader copies its entries to the followers and
//! commits those that a majority has. Each peer applies the committed entries to its state machine.

use super::super::rpc::{AppendEntriesArgs, AppendEntriesReply, Entry, InstallSnapshotArgs, Reply, Request};
use super::{Mistake, Raft, Role, State};
use peerscope::{apply, commit, event, reply_used};
use std::sync::Arc;
use std::time::Instant;

impl Raft {
    /// Sends each follower the entries that it lacks, or else a heartbeat. Each call runs on its own thread.
    pub(super) fn replicate(self: &Arc<Self>, state: &mut State) {
        state.timer = Instant::now() + self.config.heartbeat;
        for peer in state.others() {
            let (request, last_sent) = state.next_for(peer);
            self.spawn(state, format!("append {}->{peer}", self.me), move |raft| raft.send(peer, request, last_sent));
        }
    }

    /// Sends one follower its entries up to `last_sent`, and commits them once a majority has them.
    fn send(&self, peer: usize, request: Request, last_sent: u64) {
        let term = request.term();
        let (their_term, retry_from) = match self.client.call(peer, request) {
            Some(Reply::AppendEntries(reply)) => (reply.term, (!reply.success).then_some(reply.retry_from)),
            Some(Reply::InstallSnapshot(reply)) => (reply.term, None),
            _ => return,
        };
        let mut state = self.state.lock().unwrap();
        if their_term > state.current_term {
            state.become_follower(their_term);
            return;
        }
        if state.role != Role::Leader || state.current_term != term {
            return;
        }
        reply_used!(state.peer, "update matchIndex");
        if let Some(retry_from) = retry_from {
            state.next_index[peer] = retry_from.max(state.match_index[peer] + 1);
        } else {
            // the mistake: a reply acknowledges only the entries in its own request. It does not cover entries that
            // were appended since, and must not undo the effect of a later reply.
            state.match_index[peer] = match self.config.mistake {
                Mistake::MatchOfOwnLog => state.log.last_index(),
                Mistake::MatchOfLastAnswer => last_sent,
                _ => state.match_index[peer].max(last_sent),
            };
            state.next_index[peer] = state.match_index[peer] + 1;
        }
        event!(state.peer, Progress, of = peer, next = state.next_index[peer], match = state.match_index[peer]);
        state.commit_what_a_majority_has();
    }

    /// Handles AppendEntries. Accepts the leader's entries if the log contains the entry that precedes them.
    pub(super) fn answer_leader(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.state.lock().unwrap();
        if !state.listen_to_leader_of(args.term) {
            return state.answer_to_leader(false, 0);
        }
        if !state.log.has(args.prev_log_index, args.prev_log_term) {
            let retry_from = state.log.retry_from(args.prev_log_index);
            return state.answer_to_leader(false, retry_from);
        }
        let last_new = args.prev_log_index + args.entries.len() as u64;
        state.take_over(args.prev_log_index + 1, args.entries);
        // the mistake: entries after the new ones may differ from the leader's, so its commit index does not apply.
        let last_safe = match self.config.mistake {
            Mistake::CommitToEndOfLog => state.log.last_index(),
            _ => last_new,
        };
        state.commit(args.leader_commit.min(last_safe));
        state.answer_to_leader(true, 0)
    }
}

impl State {
    /// Returns whether `term` is current. If so, the peer follows its leader and resets the election timer.
    pub(super) fn listen_to_leader_of(&mut self, term: u64) -> bool {
        if term < self.current_term {
            return false;
        }
        if term > self.current_term || self.role == Role::Candidate {
            self.become_follower(term);
        }
        self.reset_election_timer();
        true
    }

    /// Writes a leader's entries from index `first` on. Entries that already match are kept, with all that follow them,
    /// because a delayed message must not truncate what a later message has added.
    fn take_over(&mut self, first: u64, mut entries: Vec<Entry>) {
        let mut known = self.log.count_known(first, &entries);
        // the mistake: the entries after the new ones are truncated, though a later message may have added them.
        if self.config.mistake == Mistake::LogCutBehindNewEntries {
            known = 0;
        }
        let new = entries.split_off(known);
        if new.is_empty() {
            return;
        }
        if first + (known as u64) <= self.log.last_index() {
            self.truncate(first + known as u64);
        }
        self.append(new);
        self.persist();
    }

    /// Advances the commit index, which never decreases, and applies the newly committed entries.
    pub(super) fn commit(&mut self, index: u64) {
        if index <= self.commit_index {
            return;
        }
        self.commit_index = index;
        commit!(self.peer, index);
        // the mistake: several entries can be committed at once, and each must be applied.
        if self.config.mistake == Mistake::OnlyNewestApplied {
            self.last_applied = index - 1;
        }
        while self.last_applied < self.commit_index {
            self.apply(self.last_applied + 1);
        }
        if self.last_applied - self.log.start() > self.config.most_applied {
            self.take_snapshot();
        }
    }

    fn apply(&mut self, index: u64) {
        let entry = self.log.get(index).unwrap();
        self.state_machine.apply(index, &entry.command);
        self.last_applied = index;
        apply!(self.peer, index, entry.term, entry.command.as_str());
    }

    /// Commits by counting replicas, but only an entry of the current term. Earlier entries commit with it (Figure 8).
    fn commit_what_a_majority_has(&mut self) {
        let mut known = self.match_index.clone();
        known[self.me] = self.log.last_index();
        known.sort_unstable_by(|one, other| other.cmp(one));
        let index = known[self.majority() - 1];
        // the mistake: a majority that has an entry of an older term may still elect a peer that lacks it.
        if self.config.mistake == Mistake::OlderTermCounted || self.log.term_of(index) == Some(self.current_term) {
            self.commit(index);
        }
    }

    /// Returns the next request for `peer`, and the last index that it covers. The request has a limited number of
    /// entries, or a snapshot if the log no longer has those entries.
    fn next_for(&self, peer: usize) -> (Request, u64) {
        let (term, next) = (self.current_term, self.next_index[peer]);
        if next <= self.log.start() {
            let snapshot = self.snapshot.clone();
            let last_sent = snapshot.last_index;
            return (Request::InstallSnapshot(InstallSnapshotArgs { term, snapshot }), last_sent);
        }
        let mut entries = self.log.from(next);
        entries.truncate(self.config.most_entries);
        let last_sent = next - 1 + entries.len() as u64;
        let args = AppendEntriesArgs {
            term,
            prev_log_index: next - 1,
            prev_log_term: self.log.term_of(next - 1).unwrap(),
            entries,
            leader_commit: self.commit_index,
        };
        (Request::AppendEntries(args), last_sent)
    }

    fn answer_to_leader(&self, success: bool, retry_from: u64) -> AppendEntriesReply {
        AppendEntriesReply { term: self.current_term, success, retry_from }
    }
}
