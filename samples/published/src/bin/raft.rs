//! An example of tracing TiKV's `raft` crate. Three nodes run in one thread and replicate a list of words.
//!
//! The crate leaves storage and networking to its user, and returns what to persist and send as a `Ready`. The example
//! instruments the `Ready`, the disk and the messages. The crate's own `slog` output is recorded as well.
//!
//! Some messages in a `Ready`, such as votes, must not be sent before it is persisted. With `--fault` they are, and
//! node 2 loses power between the two steps. Node 1 has its vote for term 1, but node 2 has forgotten that vote when it
//! restarts. As a result, one client's words are lost, through no fault of the crate.

use std::collections::{BTreeMap, VecDeque};
use std::mem;

use peerscope::{
    Current, LogEntry, Observed, Peer, SlogDrain, apply, event, fault, log_append, persist, restored, rpc,
};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::storage::{GetEntriesContext, MemStorage};
use raft::{Config, RawNode, Ready, StateRole, Storage as _};
use slog::{Drain, Logger};

const NODES: [u64; 3] = [1, 2, 3];

/// The messages in flight, each with its id in the trace.
type Mail = VecDeque<(rpc::Id, Message)>;

/// A running node.
struct Node {
    peer: Observed,
    disk: MemStorage,
    raft: RawNode<MemStorage>,
    words: Vec<String>,
}

impl Node {
    /// Starts a node from the state on its disk.
    fn start(id: u64, disk: &MemStorage) -> Node {
        let peer = Peer::builder(id).members(NODES).start();
        let _in = peer.enter_as_host();
        let (state, entries) = (disk.rl().hard_state().clone(), stored(disk));
        if peer.incarnation() > 0 {
            restored!(peer, state.term, Some(state.vote).filter(|vote| *vote != 0), digests(&entries));
        }
        let config = Config { id, election_tick: 10, heartbeat_tick: 1, ..Config::default() };
        let logger = Logger::root(SlogDrain.fuse(), slog::o!());
        let raft = RawNode::new(&config, disk.clone(), &logger).expect("the disk is as it was left");
        Node { peer: Observed::follower(peer, state.term), disk: disk.clone(), raft, words: Vec::new() }
    }

    /// Processes each `Ready`. Returns `false` if the node lost power between persisting and sending, in either order.
    fn work(&mut self, mail: &mut Mail, answers_first: bool, power_fails: bool) -> bool {
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            trace(&mut self.peer, &ready);
            self.send(mail, ready.take_messages());
            let mut answers = ready.take_persisted_messages();
            let promises = !answers.is_empty();
            if answers_first {
                // The mistake.
                self.send(mail, mem::take(&mut answers));
            } else {
                self.store(&ready);
            }
            if promises && power_fails {
                return false;
            }
            if answers_first {
                self.store(&ready);
            }
            self.send(mail, answers);
            self.apply(ready.take_committed_entries());

            let mut rest = self.raft.advance(ready);
            if let Some(index) = rest.commit_index() {
                self.peer.commit(index);
                self.disk.wl().mut_hard_state().set_commit(index);
            }
            self.send(mail, rest.take_messages());
            self.apply(rest.take_committed_entries());
            self.raft.advance_apply();
        }
        true
    }

    fn store(&self, ready: &Ready) {
        let mut disk = self.disk.wl();
        disk.append(ready.entries()).expect("the crate leaves no gaps");
        if let Some(state) = ready.hs() {
            disk.set_hardstate(state.clone());
        }
        let state = disk.hard_state().clone();
        drop(disk);
        if let Some(first) = ready.entries().first() {
            log_append!(self.peer, first.index, digests(ready.entries()));
        }
        persist!(
            self.peer,
            state.term,
            Some(state.vote).filter(|vote| *vote != 0),
            self.disk.last_index().expect("it is stored")
        );
    }

    fn send(&self, mail: &mut Mail, messages: Vec<Message>) {
        mail.extend(messages.into_iter().map(|message| (trace_sent(&self.peer, &message), message)));
    }

    fn apply(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            apply!(self.peer, entry.index, entry.term, text(&entry));
            // A new leader first appends an empty entry.
            self.words.extend((!entry.data.is_empty()).then(|| text(&entry).to_owned()));
        }
    }
}

/// Records the term, vote, commit index and role that a `Ready` reports.
fn trace(peer: &mut Observed, ready: &Ready) {
    if let Some(state) = ready.hs() {
        peer.term(state.term);
        if state.vote != 0 {
            peer.vote(state.vote);
        }
        peer.commit(state.commit);
    }
    if let Some(state) = ready.ss() {
        peer.role(&format!("{:?}", state.raft_state));
    }
}

/// Records that a message was sent, and whether it grants a vote or acknowledges entries.
fn trace_sent(peer: &Observed, message: &Message) -> rpc::Id {
    let id = rpc::Id::new();
    let kind = message.get_msg_type();
    let grants = (kind == MessageType::MsgRequestVoteResponse).then_some(!message.reject);
    let confirms = (kind == MessageType::MsgAppendResponse).then_some(!message.reject);
    event!(
        peer,
        MsgSend,
        msg = id,
        method = format!("{kind:?}"),
        to = message.to,
        msg_term = message.term,
        granted = grants,
        success = confirms,
        index = confirms.map(|_| message.index)
    );
    id
}

fn text(entry: &Entry) -> &str {
    str::from_utf8(&entry.data).expect("words are text")
}

fn digests(entries: &[Entry]) -> impl Iterator<Item = LogEntry<&str>> {
    entries.iter().map(|entry| LogEntry { term: entry.term, digest: text(entry) })
}

/// All entries on a disk.
fn stored(disk: &MemStorage) -> Vec<Entry> {
    let end = disk.last_index().expect("a disk in memory answers") + 1;
    let entries = (end > 1).then(|| disk.entries(1, end, None, GetEntriesContext::empty(false)));
    entries.map_or_else(Vec::new, |entries| entries.expect("they are there"))
}

/// The nodes, their disks, and the network between them.
struct Cluster {
    /// The running nodes.
    nodes: BTreeMap<u64, Node>,
    disks: BTreeMap<u64, MemStorage>,
    mail: Mail,
    /// The node that is partitioned from all others.
    cut_off: Option<u64>,
    /// The node that loses power as soon as it sends or persists a vote or an acknowledgment.
    failing: Option<u64>,
    answers_first: bool,
}

impl Cluster {
    /// Runs `act` on one node, and processes its output.
    fn act(&mut self, id: u64, act: impl FnOnce(&mut Node)) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let _in = node.peer.peer().enter_as_host();
        act(node);
        if !node.work(&mut self.mail, self.answers_first, self.failing == Some(id)) {
            fault!(Current, "crash", [id]);
            node.peer.peer().stop("crashed");
            self.nodes.remove(&id);
        }
    }

    /// As `act`, and then delivers messages until none is left.
    fn at(&mut self, id: u64, act: impl FnOnce(&mut Node)) {
        self.act(id, act);
        while let Some((letter, message)) = self.mail.pop_front() {
            let (from, to) = (message.from, message.to);
            let is_cut = self.cut_off.is_some_and(|alone| alone == from || alone == to);
            if is_cut || !self.nodes.contains_key(&to) {
                rpc::lost(Current, letter, from, to, if is_cut { "partition" } else { "down" });
                continue;
            }
            self.act(to, |node| {
                rpc::arrived(&node.peer, letter, from, &format!("{:?}", message.get_msg_type()));
                node.raft.step(message).expect("it comes from one of us");
            });
        }
    }

    /// Advances each node's clock by one heartbeat interval.
    fn tick(&mut self) {
        NODES.into_iter().for_each(|id| self.at(id, |node| _ = node.raft.tick()));
    }

    fn cut_off(&mut self, node: Option<u64>) {
        match node {
            Some(node) => fault!(Current, "partition", [node]),
            None => fault!(Current, "heal", NODES),
        }
        self.cut_off = node;
    }

    fn start(&mut self, id: u64) {
        self.nodes.insert(id, Node::start(id, &self.disks[&id]));
    }

    fn leads(&self, id: u64) -> bool {
        self.nodes[&id].raft.raft.state == StateRole::Leader
    }
}

fn main() {
    let answers_first = peerscope_published::begin("raft");
    let disk = |id| (id, MemStorage::new_with_conf_state((NODES.to_vec(), vec![])));
    let mut cluster = Cluster {
        nodes: BTreeMap::new(),
        disks: NODES.map(disk).into(),
        mail: Mail::new(),
        cut_off: None,
        failing: None,
        answers_first,
    };
    NODES.into_iter().for_each(|id| cluster.start(id));

    cluster.cut_off(Some(3));
    cluster.failing = Some(2);
    cluster.at(1, |node| node.raft.campaign().expect("it may"));
    cluster.failing = None;
    cluster.start(2);

    cluster.cut_off(Some(1));
    while !cluster.leads(3) {
        cluster.at(3, |node| node.raft.campaign().expect("it may"));
    }
    cluster.at(3, |node| node.raft.propose(Vec::new(), "right".into()).expect("it leads"));
    cluster.cut_off(None);
    // A heartbeat announces the leader to node 1, unless that node believes that it is the leader.
    cluster.tick();
    cluster.at(1, |node| node.raft.propose(Vec::new(), "left".into()).expect("it knows who leads"));
    (0..3).for_each(|_| cluster.tick());

    for (id, node) in &cluster.nodes {
        println!("node {id}: {}", node.words.join(" "));
        node.peer.peer().stop("returned");
    }
}
