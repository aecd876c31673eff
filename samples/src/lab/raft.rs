//! One Raft peer, following Figure 2 of the extended Raft paper: its state, startup, shutdown and persistence.
//!
//! Leader election is in the submodule `election`, log replication is in `replication`, and log compaction is in
//! `snapshot`.
//!
//! One mutex protects all of a peer's state. It is never held during an RPC, because every other thread of the peer
//! would then have to wait for a remote peer. The state may therefore have changed by the time a reply arrives, so a
//! reply is used only if the peer still has the role and the term in which it sent the request.

mod election;
mod replication;
mod snapshot;

use super::applied::StateMachine;
use super::config::{Config, Timers};
use super::log::Log;
use super::mistake::Mistake;
use super::network::{Client, Service};
use super::persister::{Durable, Persister};
use super::plain::Plain;
use super::random::Random;
use super::rpc::{AppendEntriesArgs, AppendEntriesReply, Entry, InstallSnapshotArgs, InstallSnapshotReply, Snapshot};
use super::rpc::{RequestVoteArgs, RequestVoteReply};
use peerscope::sync::Mutex;
use peerscope::thread;
use peerscope::{LogEntry, Peer, event, log_append, log_truncate, persist, restored};
use std::sync::Arc;
use std::time::Instant;

/// A peer's role in its current term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It listens to a leader.
    Follower,
    /// It wants to become the leader.
    Candidate,
    /// It decides what goes into the log.
    Leader,
}

/// One peer. Threads share it by an `Arc`.
pub struct Raft {
    me: usize,
    client: Client,
    config: Config,
    state: Mutex<State>,
    /// The votes received in this peer's latest election, including its own. As in Go, the field is next to the lock
    /// that protects it, and not inside it.
    votes: Plain<usize>,
}

/// The mutable state of a peer, protected by its one lock.
struct State {
    peer: Peer,
    me: usize,
    role: Role,
    current_term: u64,
    voted_for: Option<usize>,
    /// The snapshot that replaces the start of the log.
    snapshot: Snapshot,
    log: Log,
    commit_index: u64,
    last_applied: u64,
    /// For a leader, the index of the next entry to send to each peer.
    next_index: Vec<u64>,
    /// For a leader, the highest index that is known to be replicated on each peer.
    match_index: Vec<u64>,
    /// When the timer fires. A leader then sends heartbeats, and any other peer starts an election.
    timer: Instant,
    killed: bool,
    threads: Vec<thread::JoinHandle<()>>,
    config: Config,
    random: Random,
    persister: Arc<Persister>,
    state_machine: Box<dyn StateMachine>,
}

impl Raft {
    /// Starts a peer from the state on its disk. The seed determines its election timeouts.
    pub fn make(
        client: Client,
        peers: usize,
        config: Config,
        seed: u64,
        persister: Arc<Persister>,
        mut state_machine: Box<dyn StateMachine>,
    ) -> Arc<Raft> {
        let me = client.peer();
        let Durable { current_term, voted_for, snapshot, entries } = persister.load();
        let peer = Peer::builder(me).members(0..peers).start();
        let _in = peer.enter();
        restored!(peer, current_term, voted_for, (snapshot.last_index, snapshot.last_term), entries.iter().map(traced));
        if snapshot.last_index > 0 {
            state_machine.restore(snapshot.last_index, &snapshot.state);
        }
        let mut state = State {
            peer,
            me,
            role: Role::Follower,
            current_term,
            voted_for,
            log: Log::new(snapshot.last_index, snapshot.last_term, entries),
            commit_index: snapshot.last_index,
            last_applied: snapshot.last_index,
            snapshot,
            next_index: vec![1; peers],
            match_index: vec![0; peers],
            timer: Instant::now(),
            killed: false,
            threads: Vec::new(),
            config: config.clone(),
            random: Random::new(seed),
            persister,
            state_machine,
        };
        state.reset_election_timer();
        let raft = Arc::new(Raft { me, client, config, state: Mutex::new(state), votes: Plain::named("votes", 0) });
        if raft.config.timers == Timers::Automatic {
            raft.spawn(&mut raft.state.lock().unwrap(), format!("ticker {me}"), Raft::tick_until_killed);
        }
        raft
    }

    /// Asks the peer to replicate a command. Only a leader accepts it, and returns the index that the command will have
    /// if it is ever committed, and the current term.
    pub fn start(self: &Arc<Self>, command: &str) -> Option<(u64, u64)> {
        let mut state = self.state.lock().unwrap();
        if state.killed || state.role != Role::Leader {
            return None;
        }
        let entry = Entry { term: state.current_term, command: command.to_owned() };
        state.append(vec![entry]);
        state.persist();
        self.replicate(&mut state);
        Some((state.log.last_index(), state.current_term))
    }

    /// The current term, and whether this peer believes that it is the leader.
    pub fn get_state(&self) -> (u64, bool) {
        let state = self.state.lock().unwrap();
        (state.current_term, state.role == Role::Leader)
    }

    /// Returns when the timer will fire, unless it is reset.
    pub fn timer(&self) -> Instant {
        self.state.lock().unwrap().timer
    }

    /// Tells the peer's threads to end.
    pub fn kill(&self) {
        self.state.lock().unwrap().killed = true;
    }

    /// Waits until all threads of the peer have ended. A ticker ends only when the peer is killed.
    pub fn join(&self) {
        loop {
            let threads = std::mem::take(&mut self.state.lock().unwrap().threads);
            if threads.is_empty() {
                return;
            }
            for thread in threads {
                thread.join().unwrap();
            }
        }
    }

    /// Fires the timer now. As with the ticker, the resulting work runs on its own thread.
    pub fn fire_timer(self: &Arc<Self>) {
        let mut state = self.state.lock().unwrap();
        self.spawn(&mut state, format!("timer {}", self.me), Raft::act_on_timer);
    }

    /// Spawns a thread for this peer, and keeps its handle for [`Raft::join`]. The handles of finished threads are
    /// dropped.
    #[track_caller]
    fn spawn(self: &Arc<Self>, state: &mut State, name: String, work: impl FnOnce(&Arc<Raft>) + Send + 'static) {
        let _in = state.peer.enter();
        let raft = Arc::clone(self);
        let thread = thread::Builder::new().name(name).spawn(move || work(&raft)).unwrap();
        state.threads.retain(|thread| !thread.is_finished());
        state.threads.push(thread);
    }

    fn tick_until_killed(self: &Arc<Self>) {
        loop {
            thread::sleep(self.config.tick);
            let state = self.state.lock().unwrap();
            if state.killed {
                return;
            }
            let is_due = Instant::now() >= state.timer;
            drop(state);
            if is_due {
                self.act_on_timer();
            }
        }
    }

    /// A leader sends heartbeats, and any other peer starts an election.
    fn act_on_timer(self: &Arc<Self>) {
        let mut state = self.state.lock().unwrap();
        if state.role == Role::Leader {
            self.replicate(&mut state);
        } else {
            drop(state);
            self.attempt_election();
        }
    }
}

impl Service for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.answer_candidate(args)
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.answer_leader(args)
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.answer_leader_with_snapshot(args)
    }
}

impl State {
    fn append(&mut self, entries: Vec<Entry>) {
        log_append!(self.peer, self.log.last_index() + 1, entries.iter().map(traced));
        self.log.append(entries);
    }

    fn truncate(&mut self, from: u64) {
        self.log.truncate(from);
        log_truncate!(self.peer, from);
    }

    /// Persists the term, the vote and the log. This must happen before any request or reply reveals them.
    fn persist(&mut self) {
        self.persister.save(Durable {
            current_term: self.current_term,
            voted_for: self.voted_for,
            snapshot: self.snapshot.clone(),
            entries: self.log.from(self.log.start() + 1),
        });
        persist!(self.peer, self.current_term, self.voted_for, self.log.last_index());
    }

    /// The timeout is random, so that the peers do not all start an election at once.
    fn reset_election_timer(&mut self) {
        let wait = self.random.duration(self.config.election.clone());
        self.timer = Instant::now() + wait;
        event!(self.peer, TimerSet, timer = self.me, name = "election", after = wait.as_nanos() as u64);
    }

    fn others(&self) -> impl Iterator<Item = usize> + use<> {
        let me = self.me;
        (0..self.match_index.len()).filter(move |peer| *peer != me)
    }

    fn majority(&self) -> usize {
        self.match_index.len() / 2 + 1
    }
}

fn traced(entry: &Entry) -> LogEntry<&str> {
    LogEntry { term: entry.term, digest: &entry.command }
}
