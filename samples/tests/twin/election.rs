//! Raft leader election (sections 5.2 and 5.4.1 of the Raft paper). A candidate requests votes from the other peers,
//! and becomes the leader of its term once a majority has granted them.

use super::super::rpc::{Reply, Request, RequestVoteArgs, RequestVoteReply};
use super::{Mistake, Raft, Role, State};
use std::sync::Arc;

impl Raft {
    /// Becomes a candidate and asks all others for their votes, each on a thread of its own.
    pub(super) fn attempt_election(self: &Arc<Self>) {
        let mut state = self.state.lock().unwrap();
        if state.killed || state.role == Role::Leader {
            return;
        }
        // the mistake: the lock is ours already, so a function that takes it waits for ourselves.
        if self.config.mistake == Mistake::Relock {
            self.convert_to_candidate();
        } else {
            state.become_candidate();
        }
        self.votes.set(1);
        let args = RequestVoteArgs {
            term: state.current_term,
            candidate: self.me,
            last_log_index: state.log.last_index(),
            last_log_term: state.log.last_term(),
        };
        for peer in state.others() {
            let args = args.clone();
            self.spawn(&mut state, format!("vote {}->{peer}", self.me), move |raft| raft.ask_for_vote(peer, args));
        }
    }

    fn convert_to_candidate(&self) {
        let mut state = self.state.lock().unwrap();
        state.become_candidate();
    }

    /// Asks one peer for its vote and, with a majority of the votes, becomes the leader.
    fn ask_for_vote(self: &Arc<Self>, peer: usize, args: RequestVoteArgs) {
        let term = args.term;
        // the mistake: while we wait for an answer with the lock held, nobody can answer those that ask us.
        let lock_across_rpc = self.config.mistake == Mistake::LockAcrossRpc;
        let held = lock_across_rpc.then(|| self.state.lock().unwrap());
        let reply = self.client.call(peer, Request::RequestVote(args));
        drop(held);
        let Some(Reply::RequestVote(reply)) = reply else {
            return;
        };
        // the mistake: the votes are state as well, and the other answers come at the same time.
        let unlocked = (self.config.mistake == Mistake::VotesUnlocked).then(|| self.votes.get());
        let mut state = self.state.lock().unwrap();
        if reply.term > state.current_term {
            state.become_follower(reply.term);
            return;
        }
        // the mistake: a vote belongs to one term, but both of our role and our term may have changed meanwhile.
        let still_this_election = match self.config.mistake {
            Mistake::StaleVotes => true,
            Mistake::StaleVotesStateOnly => state.role == Role::Candidate,
            _ => state.role == Role::Candidate && state.current_term == term,
        };
        if !still_this_election || !reply.granted {
            return;
        }
        let votes = unlocked.unwrap_or_else(|| self.votes.get()) + 1;
        self.votes.set(votes);
        if votes == state.majority() {
            state.become_leader();
            self.replicate(&mut state);
        }
    }

    /// Handles RequestVote. Grants the vote if it is still free in this term and the candidate's log is up to date.
    pub(super) fn answer_candidate(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock().unwrap();
        if args.term > state.current_term {
            state.become_follower(args.term);
        }
        // the mistake: a candidate that cannot win puts off the election of those that could.
        if self.config.mistake == Mistake::TimerResetByAnyRequest {
            state.reset_election_timer();
        }
        // the mistake: whoever lacks what a majority has may be elected by that majority, and take it away.
        let is_up_to_date = self.config.mistake == Mistake::LogNotCompared
            || (args.last_log_term, args.last_log_index) >= (state.log.last_term(), state.log.last_index());
        let granted = args.term == state.current_term
            && state.voted_for.is_none_or(|peer| peer == args.candidate)
            && is_up_to_date;
        if granted {
            state.give_vote(args.candidate);
            // the mistake: a vote that is not on the disk is forgotten in a crash, and given again.
            if self.config.mistake != Mistake::VoteNotPersisted {
                state.persist();
            }
            state.reset_election_timer();
        }
        RequestVoteReply { term: state.current_term, granted }
    }
}

impl State {
    pub(super) fn become_follower(&mut self, term: u64) {
        let was_leader = self.role == Role::Leader;
        self.set_term(term);
        self.role = Role::Follower;
        self.persist();
        if was_leader {
            // The timer was set to the next heartbeat, which is far too soon for an election.
            self.reset_election_timer();
        }
    }

    fn become_candidate(&mut self) {
        self.set_term(self.current_term + 1);
        self.role = Role::Candidate;
        self.give_vote(self.me);
        self.persist();
        self.reset_election_timer();
    }

    fn become_leader(&mut self) {
        self.role = Role::Leader;
        let next = self.log.last_index() + 1;
        self.next_index.fill(next);
        self.match_index.fill(0);
        // the mistake: what leaders count anew is what they know of others, not what they have applied themselves.
        if self.config.mistake == Mistake::AppliedAnew {
            self.last_applied = 0;
        }
    }

    /// Enters a term. The vote belongs to the term: there is a new one in a new term, but never a second one.
    fn set_term(&mut self, term: u64) {
        if term > self.current_term {
            self.current_term = term;
            self.voted_for = None;
        }
    }

    fn give_vote(&mut self, candidate: usize) {
        self.voted_for = Some(candidate);
    }
}
