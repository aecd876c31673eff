//! Generates a benchmark trace of a correct Raft cluster that resembles a recorded Go lab.
//!
//! It has a task for each request and each handler, a lock for each peer, heartbeats, bursts of traffic between sleeps,
//! and frequent elections. In each term, one peer is disconnected and falls behind.

use peerscope_format::shape::Encoding;
use peerscope_format::value::Value;
use peerscope_format::varint::put_u64;
use peerscope_format::wire::Image;

use super::{Lab, PEERS};

const TICKS_PER_TERM: u64 = 20;
const TICK_NS: u64 = 50_000_000;

/// A peer and one of its tasks.
type Task = (u64, u64);

/// A trace of about `events` events of five peers under faults, with short tasks, locks, logs and heartbeats.
pub fn cluster(events: u64) -> Image {
    let mut cluster = Cluster { lab: Lab::empty(), terms: Vec::new(), peers: Default::default(), requests: 0 };
    let members = Value::List((0..PEERS).map(Value::U64).collect());
    for peer in 0..PEERS {
        cluster.emit(ticker(peer), "peer.start", &[], &[("how", "fresh".into()), ("members", members.clone())]);
    }
    let mut tick = 0;
    while cluster.lab.count < events {
        let term = 1 + tick / TICKS_PER_TERM;
        let (leader, isolated) = (term % PEERS, (term - 1) % PEERS);
        if tick % TICKS_PER_TERM == 0 {
            cluster.elect(term, leader, isolated);
        }
        cluster.tick(leader, isolated, tick % 2 == 0);
        tick += 1;
    }
    cluster.emit(ticker(0), "process.end", &[], &[("how", "exit 0".into())]);
    cluster.lab.builder.finish()
}

fn ticker(peer: u64) -> Task {
    (peer, 1 + peer)
}

#[derive(Clone, Copy, Default)]
struct Peer {
    term: u64,
    last: u64,
    commit: u64,
}

struct Cluster {
    lab: Lab,
    /// The term of each entry in the leader's log.
    terms: Vec<u64>,
    peers: [Peer; PEERS as usize],
    requests: u64,
}

impl Cluster {
    fn emit(&mut self, (peer, task): Task, kind: &str, numbers: &[(&str, u64)], constants: &[(&str, Value)]) {
        self.lab.term = self.peers[peer as usize].term;
        self.lab.mixed(peer, task, kind, numbers, constants);
    }

    fn locked(&mut self, (peer, task): Task, work: impl FnOnce(&mut Self)) {
        self.lab.term = self.peers[peer as usize].term;
        self.lab.lock(peer, task, "lock.acquire");
        work(self);
        self.lab.lock(peer, task, "lock.release");
    }

    fn elect(&mut self, term: u64, leader: u64, isolated: u64) {
        for (what, peer) in [("connect", (isolated + PEERS - 1) % PEERS), ("disconnect", isolated)] {
            let fault = [("what", what.into()), ("peers", Value::List(vec![Value::U64(peer)]))];
            self.emit(ticker(leader), "fault", &[], &fault);
        }
        for peer in (leader..leader + PEERS).map(|peer| peer % PEERS).filter(|peer| *peer != isolated) {
            self.peers[peer as usize].term = term;
            let role = if peer == leader { "candidate" } else { "follower" };
            self.emit(ticker(peer), "role", &[], &[("role", role.into())]);
            self.emit(ticker(peer), "vote", &[("for", leader)], &[]);
        }
        self.emit(ticker(leader), "role", &[], &[("role", "leader".into())]);
    }

    fn tick(&mut self, leader: u64, isolated: u64, has_command: bool) {
        self.terms.extend(has_command.then_some(self.peers[leader as usize].term));
        self.locked(ticker(leader), |this| this.append(ticker(leader)));
        for follower in (0..PEERS).filter(|peer| *peer != leader) {
            self.request(leader, follower, follower != isolated);
        }
        self.locked(ticker(leader), |this| this.commit(ticker(leader), this.terms.len() as u64));
        (0..PEERS).for_each(|peer| self.emit(ticker(peer), "sleep", &[("for", TICK_NS)], &[]));
        self.lab.now += TICK_NS;
        for peer in 0..PEERS {
            self.emit(ticker(peer), "sleep.end", &[], &[]);
            self.locked(ticker(peer), |_| {});
        }
    }

    fn request(&mut self, leader: u64, follower: u64, arrives: bool) {
        self.requests += 1;
        let (caller, handler) = ((leader, 10 + 2 * self.requests), (follower, 11 + 2 * self.requests));
        let (Peer { term, last, commit }, prev) = (self.peers[leader as usize], self.peers[follower as usize].last);
        let (rpc, term, method) = (("rpc", self.requests), ("msg_term", term), [("method", "AppendEntries".into())]);
        self.emit(ticker(leader), "task.spawn", &[("child", caller.1)], &[("name", "replicate".into())]);
        self.emit(caller, "task.begin", &[], &[]);
        self.locked(caller, |_| {});
        let request =
            [rpc, term, ("to", follower), ("prev_index", prev), ("count", last - prev), ("leader_commit", commit)];
        self.emit(caller, "rpc.send", &request, &method);
        self.lab.now += TICK_NS / 50;
        if arrives {
            self.emit(handler, "task.begin", &[], &[]);
            self.emit(handler, "rpc.recv", &[rpc, term, ("from", leader)], &method);
            self.locked(handler, |this| {
                this.append(handler);
                this.commit(handler, commit);
            });
            self.emit(handler, "rpc.reply", &[rpc, term], &[("success", Value::Bool(true))]);
            self.emit(handler, "task.end", &[], &[]);
            self.emit(caller, "rpc.return", &[rpc, term], &[("outcome", "ok".into())]);
            let progress = [("of", follower), ("match", last), ("next", last + 1)];
            self.locked(caller, |this| this.emit(caller, "progress", &progress, &[]));
        } else {
            self.emit(caller, "rpc.return", &[rpc], &[("outcome", "dropped".into())]);
        }
        self.emit(caller, "task.end", &[], &[]);
    }

    /// Appends and persists the entries that the peer lacks.
    fn append(&mut self, task @ (peer, _): Task) {
        let (Peer { term, last, .. }, end) = (self.peers[peer as usize], self.terms.len() as u64);
        if last == end {
            return;
        }
        let field = |(name, number): (&str, u64)| (name.to_owned(), Value::U64(number));
        let entry = |index| Value::Map([("term", self.terms[index as usize - 1]), ("digest", index)].map(field).into());
        let mut values = Vec::new();
        put_u64(&mut values, last + 1);
        Value::List((last + 1..=end).map(entry).collect()).encode(&mut values);
        self.lab.push(peer, task.1, "log.append", &[("first", Encoding::U64), ("entries", Encoding::Any)], &values);
        self.emit(task, "persist", &[("durable_term", term), ("last_index", end)], &[]);
        self.peers[peer as usize].last = end;
    }

    fn commit(&mut self, task: Task, index: u64) {
        let before = self.peers[task.0 as usize].commit;
        if before < index {
            self.peers[task.0 as usize].commit = index;
            self.emit(task, "commit", &[("index", index)], &[]);
            (before + 1..=index)
                .for_each(|index| self.emit(task, "apply", &[("index", index), ("digest", index)], &[]));
        }
    }
}
