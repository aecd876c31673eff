//! A Raft behind one mutex, with threads for the timers and for applying. Its log starts with a dummy entry.

#[cfg(test)]
pub mod config;
pub mod errors;
pub mod persister;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use futures::channel::mpsc::UnboundedSender;

use self::errors::{Error, Result};
use self::persister::Persister;
use crate::proto::raftpb::*;

const HEARTBEAT: Duration = Duration::from_millis(100);

pub enum ApplyMsg {
    Command { data: Vec<u8>, index: u64 },
    Snapshot { data: Vec<u8>, term: u64, index: u64 },
}

#[derive(Clone, Debug, Default)]
pub struct State {
    pub term: u64,
    pub is_leader: bool,
}

impl State {
    pub fn term(&self) -> u64 {
        self.term
    }

    pub fn is_leader(&self) -> bool {
        self.is_leader
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Debug, Default)]
struct Persistent {
    current_term: u64,
    voted_for: Option<u64>,
    /// The first entry has the index and the term of the snapshot.
    log: Vec<LogEntry>,
    last_included_index: u64,
}
labcodec::message!(Persistent: current_term, voted_for, log, last_included_index);

pub struct Raft {
    peers: Vec<RaftClient>,
    me: usize,
    persister: Box<dyn Persister>,
    apply_ch: UnboundedSender<ApplyMsg>,
    state: Persistent,
    role: Role,
    votes: usize,
    commit_index: u64,
    last_applied: u64,
    next_index: Vec<u64>,
    match_index: Vec<u64>,
    election_deadline: Instant,
    can_apply: Arc<Condvar>,
}

impl Raft {
    pub fn new(
        peers: Vec<RaftClient>,
        me: usize,
        persister: Box<dyn Persister>,
        apply_ch: UnboundedSender<ApplyMsg>,
    ) -> Raft {
        let saved = persister.raft_state();
        let mut rf = Raft {
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
            peers,
            me,
            persister,
            apply_ch,
            state: Persistent { log: vec![LogEntry::default()], ..Persistent::default() },
            role: Role::Follower,
            votes: 0,
            commit_index: 0,
            last_applied: 0,
            election_deadline: Instant::now(),
            can_apply: Arc::default(),
        };
        rf.restore(&saved);
        rf.reset_election_timer();
        rf
    }

    fn encode_state(&self) -> Vec<u8> {
        let mut data = Vec::new();
        labcodec::encode(&self.state, &mut data).unwrap();
        data
    }

    fn persist(&mut self) {
        self.persister.save_raft_state(self.encode_state());
    }

    fn restore(&mut self, data: &[u8]) {
        if data.is_empty() {
            return;
        }
        self.state = labcodec::decode(data).unwrap();
        self.commit_index = self.state.last_included_index;
    }

    fn position(&self, index: u64) -> usize {
        (index - self.state.last_included_index) as usize
    }

    fn last_index(&self) -> u64 {
        self.state.last_included_index + self.state.log.len() as u64 - 1
    }

    fn term_at(&self, index: u64) -> u64 {
        self.state.log[self.position(index)].term
    }

    fn set_term(&mut self, term: u64) {
        self.state.current_term = term;
    }

    fn set_vote(&mut self, vote: Option<u64>) {
        self.state.voted_for = vote;
        self.persist();
    }

    fn set_commit_index(&mut self, index: u64) {
        self.commit_index = index;
        self.can_apply.notify_one();
    }

    fn reset_election_timer(&mut self) {
        self.election_deadline = Instant::now() + Duration::from_millis(300 + labrpc::random_below(300));
    }

    fn check_term(&mut self, term: u64) {
        if term > self.state.current_term {
            self.role = Role::Follower;
            self.set_term(term);
            self.set_vote(None);
        }
    }

    fn become_leader(&mut self) {
        self.role = Role::Leader;
        self.next_index = vec![self.last_index() + 1; self.peers.len()];
        self.match_index = vec![0; self.peers.len()];
        println!("peer {} leads term {}", self.me, self.state.current_term);
    }

    fn handle_request_vote(&mut self, args: RequestVoteArgs) -> RequestVoteReply {
        self.check_term(args.term);
        let term = self.state.current_term;
        if args.term < term || self.state.voted_for.is_some_and(|id| id != args.candidate_id) {
            return RequestVoteReply { term, vote_granted: false };
        }
        if (args.last_log_term, args.last_log_index) < (self.term_at(self.last_index()), self.last_index()) {
            return RequestVoteReply { term, vote_granted: false };
        }
        self.set_vote(Some(args.candidate_id));
        self.reset_election_timer();
        RequestVoteReply { term, vote_granted: true }
    }

    fn handle_append_entries(&mut self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.check_term(args.term);
        let term = self.state.current_term;
        if args.term < term {
            return AppendEntriesReply { term, success: false, conflict_index: 0 };
        }
        self.role = Role::Follower;
        self.reset_election_timer();
        let (prev, base) = (args.prev_log_index, self.state.last_included_index);
        if prev > self.last_index() {
            return AppendEntriesReply { term, success: false, conflict_index: self.last_index() + 1 };
        }
        if prev >= base && self.term_at(prev) != args.prev_log_term {
            let first = (base + 1..prev).find(|index| self.term_at(*index) == self.term_at(prev));
            return AppendEntriesReply { term, success: false, conflict_index: first.unwrap_or(prev) };
        }
        let last_new = prev + args.entries.len() as u64;
        for (index, entry) in (prev + 1..).zip(args.entries).filter(|(index, _)| *index > base) {
            if index <= self.last_index() && self.term_at(index) != entry.term {
                self.state.log.truncate(self.position(index));
            }
            if index > self.last_index() {
                self.state.log.push(entry);
            }
        }
        self.persist();
        if args.leader_commit.min(last_new) > self.commit_index {
            self.set_commit_index(args.leader_commit.min(last_new));
        }
        AppendEntriesReply { term, success: true, conflict_index: 0 }
    }

    fn handle_install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.check_term(args.term);
        if args.term == self.state.current_term {
            self.role = Role::Follower;
            self.reset_election_timer();
            if args.last_included_index > self.commit_index {
                self.compact(args.last_included_index, args.last_included_term, args.data);
                self.set_commit_index(args.last_included_index);
            }
        }
        InstallSnapshotReply { term: self.state.current_term }
    }

    fn compact(&mut self, index: u64, term: u64, snapshot: Vec<u8>) {
        let mut kept = vec![LogEntry { term, data: Vec::new() }];
        if index < self.last_index() && self.term_at(index) == term {
            kept.extend_from_slice(&self.state.log[self.position(index + 1)..]);
        }
        self.state.log = kept;
        self.state.last_included_index = index;
        self.persister.save_state_and_snapshot(self.encode_state(), snapshot);
    }

    fn acknowledge(&mut self, peer: usize, index: u64) {
        self.match_index[peer] = self.match_index[peer].max(index);
        self.next_index[peer] = self.match_index[peer] + 1;
        let copies = 1 + self.match_index.iter().filter(|matched| **matched >= index).count();
        if index <= self.commit_index || copies <= self.peers.len() / 2 {
            return;
        }
        if self.term_at(index) == self.state.current_term {
            self.set_commit_index(index);
        }
    }
}

#[derive(Clone)]
pub struct Node {
    raft: Arc<Mutex<Raft>>,
    dead: Arc<AtomicBool>,
}

impl Node {
    pub fn new(raft: Raft) -> Node {
        let node = Node { raft: Arc::new(Mutex::new(raft)), dead: Arc::default() };
        let (ticker, applier) = (node.clone(), node.clone());
        thread::spawn(move || ticker.run_timers());
        thread::spawn(move || applier.run_applier());
        node
    }

    pub fn start<M: labcodec::Message>(&self, command: &M) -> Result<(u64, u64)> {
        let mut data = Vec::new();
        labcodec::encode(command, &mut data).map_err(Error::Encode)?;
        let mut rf = self.raft.lock().unwrap();
        if rf.role != Role::Leader {
            return Err(Error::NotLeader);
        }
        let term = rf.state.current_term;
        rf.state.log.push(LogEntry { term, data });
        rf.persist();
        self.broadcast(&rf);
        Ok((rf.last_index(), term))
    }

    pub fn term(&self) -> u64 {
        self.get_state().term
    }

    pub fn is_leader(&self) -> bool {
        self.get_state().is_leader
    }

    pub fn get_state(&self) -> State {
        let rf = self.raft.lock().unwrap();
        State { term: rf.state.current_term, is_leader: rf.role == Role::Leader }
    }

    pub fn state_size(&self) -> usize {
        self.raft.lock().unwrap().persister.raft_state().len()
    }

    pub fn kill(&self) {
        self.dead.store(true, Ordering::SeqCst);
        if let Ok(rf) = self.raft.lock() {
            rf.can_apply.notify_one();
        }
    }

    /// The handler has installed the snapshot, and the applier delivers it in order.
    pub fn cond_install_snapshot(&self, _last_included_term: u64, _last_included_index: u64, _snapshot: &[u8]) -> bool {
        true
    }

    pub fn snapshot(&self, index: u64, snapshot: &[u8]) {
        let mut rf = self.raft.lock().unwrap();
        if index > rf.state.last_included_index {
            let term = rf.term_at(index);
            rf.compact(index, term, snapshot.to_vec());
        }
    }

    fn run_timers(&self) {
        while !self.dead.load(Ordering::SeqCst) {
            let mut rf = self.raft.lock().unwrap();
            if rf.role == Role::Leader {
                rf.reset_election_timer();
                self.broadcast(&rf);
            } else if Instant::now() >= rf.election_deadline {
                self.start_election(&mut rf);
            }
            let left = rf.election_deadline.saturating_duration_since(Instant::now());
            drop(rf);
            thread::sleep(left.min(HEARTBEAT));
        }
    }

    fn run_applier(&self) {
        let mut rf = self.raft.lock().unwrap();
        let can_apply = rf.can_apply.clone();
        while !self.dead.load(Ordering::SeqCst) {
            if rf.last_applied < rf.state.last_included_index {
                let index = rf.state.last_included_index;
                rf.last_applied = index;
                let message = ApplyMsg::Snapshot { data: rf.persister.snapshot(), term: rf.term_at(index), index };
                let _ = rf.apply_ch.unbounded_send(message);
            } else if rf.last_applied < rf.commit_index {
                rf.last_applied += 1;
                let data = rf.state.log[rf.position(rf.last_applied)].data.clone();
                let _ = rf.apply_ch.unbounded_send(ApplyMsg::Command { data, index: rf.last_applied });
            } else {
                rf = can_apply.wait(rf).unwrap();
            }
        }
    }

    fn start_election(&self, rf: &mut Raft) {
        let term = rf.state.current_term + 1;
        rf.role = Role::Candidate;
        rf.set_term(term);
        rf.set_vote(Some(rf.me as u64));
        rf.votes = 1;
        rf.reset_election_timer();
        let args = RequestVoteArgs {
            term,
            candidate_id: rf.me as u64,
            last_log_index: rf.last_index(),
            last_log_term: rf.term_at(rf.last_index()),
        };
        for peer in (0..rf.peers.len()).filter(|peer| *peer != rf.me) {
            let (node, client, args) = (self.clone(), rf.peers[peer].clone(), args.clone());
            rf.peers[peer].spawn(async move {
                let Ok(reply) = client.request_vote(&args).await else { return };
                let mut rf = node.raft.lock().unwrap();
                rf.check_term(reply.term);
                if rf.role != Role::Candidate || rf.state.current_term != args.term || !reply.vote_granted {
                    return;
                }
                rf.votes += 1;
                if rf.votes > rf.peers.len() / 2 {
                    rf.become_leader();
                    node.broadcast(&rf);
                }
            });
        }
    }

    fn broadcast(&self, rf: &Raft) {
        for peer in (0..rf.peers.len()).filter(|peer| *peer != rf.me) {
            if rf.next_index[peer] <= rf.state.last_included_index {
                self.send_snapshot(rf, peer);
            } else {
                self.send_entries(rf, peer);
            }
        }
    }

    fn send_entries(&self, rf: &Raft, peer: usize) {
        let next = rf.next_index[peer];
        let args = AppendEntriesArgs {
            term: rf.state.current_term,
            leader_id: rf.me as u64,
            prev_log_index: next - 1,
            prev_log_term: rf.term_at(next - 1),
            entries: rf.state.log[rf.position(next)..].to_vec(),
            leader_commit: rf.commit_index,
        };
        let (raft, client) = (self.raft.clone(), rf.peers[peer].clone());
        rf.peers[peer].spawn(async move {
            let Ok(reply) = client.append_entries(&args).await else { return };
            let mut rf = raft.lock().unwrap();
            rf.check_term(reply.term);
            if rf.state.current_term != args.term {
                return;
            }
            if reply.success {
                rf.acknowledge(peer, args.prev_log_index + args.entries.len() as u64);
            } else if rf.next_index[peer] == next {
                rf.next_index[peer] = reply.conflict_index.max(rf.match_index[peer] + 1);
            }
        });
    }

    fn send_snapshot(&self, rf: &Raft, peer: usize) {
        let args = InstallSnapshotArgs {
            term: rf.state.current_term,
            leader_id: rf.me as u64,
            last_included_index: rf.state.last_included_index,
            last_included_term: rf.state.log[0].term,
            data: rf.persister.snapshot(),
        };
        let (raft, client) = (self.raft.clone(), rf.peers[peer].clone());
        rf.peers[peer].spawn(async move {
            let Ok(reply) = client.install_snapshot(&args).await else { return };
            let mut rf = raft.lock().unwrap();
            rf.check_term(reply.term);
            if rf.state.current_term == args.term {
                rf.acknowledge(peer, args.last_included_index);
            }
        });
    }
}

#[async_trait::async_trait]
impl RaftService for Node {
    async fn request_vote(&self, args: RequestVoteArgs) -> labrpc::Result<RequestVoteReply> {
        Ok(self.raft.lock().unwrap().handle_request_vote(args))
    }

    async fn append_entries(&self, args: AppendEntriesArgs) -> labrpc::Result<AppendEntriesReply> {
        Ok(self.raft.lock().unwrap().handle_append_entries(args))
    }

    async fn install_snapshot(&self, args: InstallSnapshotArgs) -> labrpc::Result<InstallSnapshotReply> {
        Ok(self.raft.lock().unwrap().handle_install_snapshot(args))
    }
}
