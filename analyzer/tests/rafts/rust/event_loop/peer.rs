//! The event loop, and the state that it owns.

use std::collections::BTreeSet;
use std::sync::mpsc;
use std::time::Duration;

use futures::channel::mpsc::{unbounded, UnboundedReceiver, UnboundedSender};
use futures::channel::oneshot;
use futures::future::Fuse;
use futures::{select, FutureExt, StreamExt};
use futures_timer::Delay;

use super::errors::{Error, Result};
use super::log::Log;
use super::persister::Persister;
use super::{ApplyMsg, State};
use crate::proto::raftpb::*;

const NO_VOTE: i64 = -1;

pub(super) enum Event {
    RequestVote(RequestVoteArgs, oneshot::Sender<RequestVoteReply>),
    AppendEntries(AppendEntriesArgs, oneshot::Sender<AppendEntriesReply>),
    InstallSnapshot(InstallSnapshotArgs, oneshot::Sender<InstallSnapshotReply>),
    VoteReply(usize, RequestVoteReply),
    AppendReply(usize, AppendEntriesArgs, AppendEntriesReply),
    SnapshotReply(usize, InstallSnapshotArgs, InstallSnapshotReply),
    Start(Vec<u8>, mpsc::Sender<Result<(u64, u64)>>),
    Snapshot(u64, Vec<u8>),
    GetState(mpsc::Sender<State>),
    StateSize(mpsc::Sender<usize>),
    Kill,
}

enum Role {
    Follower,
    Candidate { voters: BTreeSet<usize> },
    Leader { next_index: Vec<u64>, match_index: Vec<u64> },
}

#[derive(Debug, Default)]
struct Saved {
    term: u64,
    vote: i64,
    log: Log,
}
labcodec::message!(Saved: term, vote, log);

pub struct Raft {
    peers: Vec<RaftClient>,
    me: usize,
    persister: Box<dyn Persister>,
    apply_ch: UnboundedSender<ApplyMsg>,
    events: UnboundedSender<Event>,
    inbox: UnboundedReceiver<Event>,
    /// The next heartbeat of a leader, or the election timeout of another peer.
    timer: Fuse<Delay>,
    term: u64,
    vote: i64,
    role: Role,
    log: Log,
    committed: u64,
    applied: u64,
}

fn election_timeout() -> Fuse<Delay> {
    Delay::new(Duration::from_millis(350 + labrpc::random_below(250))).fuse()
}

impl Raft {
    pub fn new(
        peers: Vec<RaftClient>,
        me: usize,
        persister: Box<dyn Persister>,
        apply_ch: UnboundedSender<ApplyMsg>,
    ) -> Raft {
        let data = persister.raft_state();
        let (events, inbox) = unbounded();
        let mut rf = Raft {
            peers,
            me,
            persister,
            apply_ch,
            events,
            inbox,
            timer: election_timeout(),
            term: 0,
            vote: NO_VOTE,
            role: Role::Follower,
            log: Log::default(),
            committed: 0,
            applied: 0,
        };
        if !data.is_empty() {
            let saved: Saved = labcodec::decode(&data).unwrap();
            rf.term = saved.term;
            rf.vote = saved.vote;
            rf.log = saved.log;
        }
        rf.committed = rf.log.offset;
        rf
    }

    pub(super) fn sender(&self) -> UnboundedSender<Event> {
        self.events.clone()
    }

    pub(super) async fn run(mut self) {
        loop {
            self.apply();
            select! {
                event = self.inbox.next() => match event {
                    Some(event) => self.step(event),
                    None => return,
                },
                () = &mut self.timer => match self.role {
                    Role::Leader { .. } => self.replicate(),
                    _ => self.campaign(),
                },
            }
        }
    }

    fn step(&mut self, event: Event) {
        match event {
            Event::RequestVote(args, tx) => _ = tx.send(self.on_request_vote(args)),
            Event::AppendEntries(args, tx) => _ = tx.send(self.on_append_entries(args)),
            Event::InstallSnapshot(args, tx) => _ = tx.send(self.on_install_snapshot(args)),
            Event::VoteReply(from, reply) => self.on_vote_reply(from, reply),
            Event::AppendReply(from, args, reply) => self.on_append_reply(from, args, reply),
            Event::SnapshotReply(from, args, reply) => self.on_snapshot_reply(from, args, reply),
            Event::Start(data, tx) => _ = tx.send(self.propose(data)),
            Event::Snapshot(index, data) => self.take_snapshot(index, data),
            Event::GetState(tx) => _ = tx.send(State { term: self.term, is_leader: self.is_leader() }),
            Event::StateSize(tx) => _ = tx.send(self.persister.raft_state().len()),
            Event::Kill => self.inbox.close(),
        }
    }

    fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    fn encode(&self) -> Vec<u8> {
        let mut data = Vec::new();
        labcodec::encode(&Saved { term: self.term, vote: self.vote, log: self.log.clone() }, &mut data).unwrap();
        data
    }

    fn persist(&self) {
        self.persister.save_raft_state(self.encode());
    }

    fn adopt_term(&mut self, term: u64) {
        if term <= self.term {
            return;
        }
        if self.is_leader() {
            self.timer = election_timeout();
        }
        self.term = term;
        self.vote = NO_VOTE;
        self.role = Role::Follower;
        self.persist();
    }

    /// Posts the reply of a call to the loop.
    fn forward<R: Send + 'static>(
        &self,
        call: labrpc::RpcFuture<labrpc::Result<R>>,
        event: impl FnOnce(R) -> Event + Send + 'static,
    ) {
        let events = self.sender();
        self.peers[self.me].spawn(async move {
            if let Ok(reply) = call.await {
                let _ = events.unbounded_send(event(reply));
            }
        });
    }

    fn others(&self) -> impl Iterator<Item = (usize, &RaftClient)> {
        self.peers.iter().enumerate().filter(move |(id, _)| *id != self.me)
    }

    fn campaign(&mut self) {
        self.term += 1;
        self.vote = self.me as i64;
        self.role = Role::Candidate { voters: BTreeSet::from([self.me]) };
        self.persist();
        self.timer = election_timeout();
        let args = RequestVoteArgs {
            term: self.term,
            candidate_id: self.me as u64,
            last_log_index: self.log.last_index(),
            last_log_term: self.log.last_term(),
        };
        for (id, peer) in self.others() {
            self.forward(peer.request_vote(&args), move |reply| Event::VoteReply(id, reply));
        }
    }

    fn on_request_vote(&mut self, args: RequestVoteArgs) -> RequestVoteReply {
        self.adopt_term(args.term);
        let mut reply = RequestVoteReply { term: self.term, vote_granted: false };
        let is_free = [NO_VOTE, args.candidate_id as i64].contains(&self.vote);
        let is_up_to_date = (args.last_log_term, args.last_log_index) >= (self.log.last_term(), self.log.last_index());
        if args.term == self.term && is_free && is_up_to_date {
            self.vote = args.candidate_id as i64;
            self.persist();
            self.timer = election_timeout();
            reply.vote_granted = true;
        }
        reply
    }

    fn on_vote_reply(&mut self, from: usize, reply: RequestVoteReply) {
        self.adopt_term(reply.term);
        let Role::Candidate { voters } = &mut self.role else { return };
        if reply.term == self.term && reply.vote_granted {
            voters.insert(from);
        }
        let n = self.peers.len();
        if voters.len() > n / 2 {
            self.role = Role::Leader { next_index: vec![self.log.last_index() + 1; n], match_index: vec![0; n] };
            self.replicate();
        }
    }

    fn propose(&mut self, data: Vec<u8>) -> Result<(u64, u64)> {
        if !self.is_leader() {
            return Err(Error::NotLeader);
        }
        self.log.push(LogEntry { term: self.term, data });
        self.persist();
        self.replicate();
        Ok((self.log.last_index(), self.term))
    }

    fn replicate(&mut self) {
        let Role::Leader { next_index, .. } = &self.role else { return };
        self.timer = Delay::new(Duration::from_millis(100)).fuse();
        for (id, peer) in self.others() {
            let prev = next_index[id] - 1;
            if prev < self.log.offset {
                let args = InstallSnapshotArgs {
                    term: self.term,
                    leader_id: self.me as u64,
                    last_included_index: self.log.offset,
                    last_included_term: self.log.snapshot_term,
                    data: self.persister.snapshot(),
                };
                self.forward(peer.install_snapshot(&args), move |reply| Event::SnapshotReply(id, args, reply));
            } else {
                let args = AppendEntriesArgs {
                    term: self.term,
                    leader_id: self.me as u64,
                    prev_log_index: prev,
                    prev_log_term: self.log.term(prev).unwrap(),
                    entries: self.log.after(prev).to_vec(),
                    leader_commit: self.committed,
                };
                self.forward(peer.append_entries(&args), move |reply| Event::AppendReply(id, args, reply));
            }
        }
    }

    fn on_append_entries(&mut self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.adopt_term(args.term);
        let mut reply = AppendEntriesReply { term: self.term, ..Default::default() };
        if args.term < self.term {
            return reply;
        }
        self.role = Role::Follower;
        self.timer = election_timeout();
        let prev = args.prev_log_index;
        if prev >= self.log.offset && self.log.term(prev) != Some(args.prev_log_term) {
            // Every leader has the committed entries.
            reply.conflict_index = self.committed + 1;
            return reply;
        }
        let last_new = prev + args.entries.len() as u64;
        if last_new > prev {
            self.log.merge(prev, args.entries);
            self.persist();
        }
        self.committed = self.committed.max(args.leader_commit.min(last_new));
        reply.success = true;
        reply
    }

    fn on_append_reply(&mut self, from: usize, args: AppendEntriesArgs, reply: AppendEntriesReply) {
        self.adopt_term(reply.term);
        let Role::Leader { next_index, match_index } = &mut self.role else { return };
        if args.term != self.term {
            return;
        }
        if !reply.success {
            next_index[from] = reply.conflict_index.clamp(match_index[from] + 1, next_index[from]);
            return;
        }
        match_index[from] = match_index[from].max(args.prev_log_index + args.entries.len() as u64);
        next_index[from] = match_index[from] + 1;

        let mut sorted = match_index.clone();
        sorted[self.me] = self.log.last_index();
        sorted.sort_unstable();
        let median = sorted[(sorted.len() - 1) / 2];
        if median > self.committed && self.log.term(median) == Some(self.term) {
            self.committed = median;
        }
    }

    fn take_snapshot(&mut self, index: u64, data: Vec<u8>) {
        if index > self.log.offset {
            self.log.compact(index, self.log.term(index).unwrap());
            self.persister.save_state_and_snapshot(self.encode(), data);
        }
    }

    fn on_install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.adopt_term(args.term);
        let reply = InstallSnapshotReply { term: self.term };
        if args.term < self.term {
            return reply;
        }
        self.role = Role::Follower;
        self.timer = election_timeout();
        if args.last_included_index <= self.committed {
            return reply;
        }
        self.log.compact(args.last_included_index, args.last_included_term);
        self.committed = args.last_included_index;
        self.persister.save_state_and_snapshot(self.encode(), args.data);
        reply
    }

    fn on_snapshot_reply(&mut self, from: usize, args: InstallSnapshotArgs, reply: InstallSnapshotReply) {
        self.adopt_term(reply.term);
        let Role::Leader { next_index, match_index } = &mut self.role else { return };
        if args.term == self.term && args.last_included_index > match_index[from] {
            match_index[from] = args.last_included_index;
            next_index[from] = args.last_included_index + 1;
        }
    }

    fn apply(&mut self) {
        if self.applied < self.log.offset {
            self.applied = self.log.offset;
            let (data, term) = (self.persister.snapshot(), self.log.snapshot_term);
            let _ = self.apply_ch.unbounded_send(ApplyMsg::Snapshot { data, term, index: self.applied });
        }
        for index in self.applied + 1..=self.committed {
            let data = self.log.get(index).unwrap().data.clone();
            let _ = self.apply_ch.unbounded_send(ApplyMsg::Command { data, index });
            self.applied = index;
        }
    }
}
