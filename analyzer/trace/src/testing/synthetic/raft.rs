//! Generates a benchmark trace of a correct Raft cluster that records everything the Raft detectors use: votes, log
//! entries, and what is persisted, committed and applied.

use peerscope_format::shape::Encoding;
use peerscope_format::value::Value;
use peerscope_format::varint::put_u64;
use peerscope_format::wire::Image;

use super::{Lab, PEERS};

/// The number of entries that a leader appends before the next one is elected.
const ENTRIES_A_TERM: u64 = 1_000;

/// A trace of about `events` events: five peers that elect a leader every thousand entries, and store each of them.
pub fn raft(events: u64) -> Image {
    let mut raft = Raft { lab: Lab::empty(), last: 0, request: 0, applied: [0; PEERS as usize] };
    let members = Value::List((0..PEERS).map(Value::U64).collect());
    for peer in 0..PEERS {
        raft.emit(peer, "peer.start", &[], &[("how", "fresh".into()), ("members", members.clone())]);
        raft.role(peer, "follower");
    }
    while raft.lab.count < events {
        if raft.last.is_multiple_of(ENTRIES_A_TERM) {
            raft.elect();
        }
        raft.replicate();
    }
    raft.lab.end();
    raft.lab.builder.finish()
}

struct Raft {
    lab: Lab,
    /// The last entry, which all have.
    last: u64,
    /// The last RPC.
    request: u64,
    /// By peer: the last entry that it applied.
    applied: [u64; PEERS as usize],
}

impl Raft {
    fn emit(&mut self, peer: u64, kind: &str, numbers: &[(&str, u64)], constants: &[(&str, Value)]) {
        self.lab.mixed(peer, 1 + peer, kind, numbers, constants);
    }

    fn role(&mut self, peer: u64, role: &str) {
        self.emit(peer, "role", &[], &[("role", role.into())]);
    }

    fn leader(&self) -> u64 {
        self.lab.term % PEERS
    }

    fn elect(&mut self) {
        let before = self.leader();
        self.lab.term += 1;
        self.role(before, "follower");
        let leader = self.leader();
        self.role(leader, "candidate");
        for peer in 0..PEERS {
            self.emit(peer, "vote", &[("for", leader)], &[]);
        }
        self.role(leader, "leader");
    }

    fn append(&mut self, peer: u64) {
        let entry = |(name, number): (&str, u64)| (name.to_owned(), Value::U64(number));
        let entry = Value::Map([("term", self.lab.term), ("digest", self.last)].map(entry).into());
        let mut values = Vec::new();
        put_u64(&mut values, self.last);
        Value::List(vec![entry]).encode(&mut values);
        let fields = [("first", Encoding::U64), ("entries", Encoding::Any)];
        self.lab.push(peer, 1 + peer, "log.append", &fields, &values);
        self.emit(peer, "persist", &[("durable_term", self.lab.term), ("last_index", self.last)], &[]);
    }

    /// The leader appends an entry and replicates it to all followers.
    fn replicate(&mut self) {
        let (leader, term) = (self.leader(), self.lab.term);
        self.last += 1;
        self.append(leader);
        for follower in (0..PEERS).filter(|peer| *peer != leader) {
            self.request += 1;
            let (rpc, before) = (("rpc", self.request), self.last - 1);
            let request = [rpc, ("msg_term", term), ("prev_index", before), ("count", 1), ("leader_commit", before)];
            self.emit(leader, "rpc.send", &[&request[..], &[("to", follower)]].concat(), &[]);
            self.emit(follower, "rpc.recv", &[&request[..], &[("from", leader)]].concat(), &[]);
            self.append(follower);
            if before > 0 {
                self.commit(follower, before);
            }
            let answer = [("success", Value::Bool(true))];
            self.emit(follower, "rpc.reply", &[rpc, ("msg_term", term)], &answer);
            self.emit(leader, "rpc.return", &[rpc, ("from", follower), ("msg_term", term)], &answer);
            self.emit(leader, "reply.used", &[rpc], &[]);
            self.emit(leader, "progress", &[("of", follower), ("match", self.last)], &[]);
        }
        self.commit(leader, self.last);
    }

    fn commit(&mut self, peer: u64, index: u64) {
        let applied = self.applied[peer as usize];
        if applied < index {
            self.emit(peer, "commit", &[("index", index)], &[]);
        }
        for entry in applied + 1..=index {
            self.emit(peer, "apply", &[("index", entry), ("digest", entry)], &[]);
            self.applied[peer as usize] = entry;
        }
    }
}
