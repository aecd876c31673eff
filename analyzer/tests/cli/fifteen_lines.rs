//! Tests the guide's recipe from the macros to the report, on a small Raft whose messages have no ids. It has newtypes,
//! roles with data, and only the election.

use std::collections::VecDeque;
use std::process::Command;

use peerscope::raft::Tracker;
use peerscope::{Peer, peer_id, raft_state, received, role_of, sent, start};

use super::common::{Folder, json, peerscope};

#[derive(Clone, Copy, Debug, PartialEq)]
struct NodeId(usize);

#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
struct Term(u64);

const MEMBERS: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];

#[derive(Clone, Copy, Debug)]
enum Message {
    RequestVote { term: Term },
    Vote { term: Term, vote_granted: bool },
    Heartbeat { term: Term },
}

enum Role {
    Follower,
    Candidate { votes: usize },
    Leader,
}

/// Messages in flight, each with its sender and its receiver.
type Network = VecDeque<(NodeId, NodeId, Message)>;

struct Node {
    id: NodeId,
    term: Term,
    role: Role,
    voted_for: Option<NodeId>,
    /// The bug.
    votes_twice: bool,
    peer: Peer,
    tracker: Tracker,
}

raft_state!(Node as n { term: n.term, vote: n.voted_for, role: role_of!(n.role, Role::{Follower, Candidate, Leader}) });

impl Node {
    fn start(id: NodeId, votes_twice: bool) -> Node {
        let _peer = start!(id, MEMBERS);
        let peer = Peer::running(peer_id!(id)).expect("it has started");
        let tracker = Tracker::new();
        let node = Node { id, term: Term(0), role: Role::Follower, voted_for: None, votes_twice, peer, tracker };
        node.tracker.observe(&node);
        node
    }

    fn send(&self, to: NodeId, message: Message, network: &mut Network) {
        self.tracker.persisted(self);
        sent!(self.peer, to, &message);
        network.push_back((self.id, to, message));
    }

    fn broadcast(&self, message: Message, network: &mut Network) {
        for to in MEMBERS.into_iter().filter(|to| *to != self.id) {
            self.send(to, message, network);
        }
    }

    fn campaign(&mut self, network: &mut Network) {
        self.term.0 += 1;
        self.role = Role::Candidate { votes: 1 };
        self.voted_for = Some(self.id);
        self.broadcast(Message::RequestVote { term: self.term }, network);
    }

    fn handle(&mut self, from: NodeId, message: Message, network: &mut Network) {
        received!(self.peer, from, &message);
        let (Message::RequestVote { term } | Message::Vote { term, .. } | Message::Heartbeat { term }) = message;
        if term > self.term {
            self.term = term;
            self.role = Role::Follower;
            self.voted_for = None;
        }
        let is_current = term == self.term;
        match (message, &mut self.role) {
            (Message::RequestVote { .. }, role) => {
                let forgets = self.votes_twice && matches!(role, Role::Follower);
                let vote_granted = is_current && (self.voted_for.is_none() || forgets);
                if vote_granted {
                    self.voted_for = Some(from);
                }
                self.send(from, Message::Vote { term: self.term, vote_granted }, network);
            }
            (Message::Vote { vote_granted: true, .. }, Role::Candidate { votes }) if is_current => {
                *votes += 1;
                if *votes > MEMBERS.len() / 2 {
                    self.role = Role::Leader;
                    self.broadcast(Message::Heartbeat { term }, network);
                }
            }
            (Message::Heartbeat { .. }, Role::Candidate { .. }) if is_current => self.role = Role::Follower,
            _ => {}
        }
        self.tracker.observe(self);
    }
}

/// Peers 0 and 1 compete for term 1. Then peer 0 is killed, and peer 2 campaigns.
fn run_cluster(votes_twice: bool) {
    let mut nodes = MEMBERS.map(|id| Node::start(id, votes_twice));
    let mut network = Network::new();
    nodes[0].campaign(&mut network);
    nodes[1].campaign(&mut network);
    while let Some((from, to, message)) = network.pop_front() {
        nodes[to.0].handle(from, message, &mut network);
    }
    nodes[0].peer.stop("killed");
    nodes[2].campaign(&mut network);
    while let Some((from, to, message)) = network.pop_front() {
        if to != NodeId(0) {
            nodes[to.0].handle(from, message, &mut network);
        }
    }
}

/// Records the cluster in a child process, which runs `test` up to this call, and passes on the path of the trace.
fn with_trace(test: &str, votes_twice: bool, check: impl FnOnce(&str)) {
    const CHILD: &str = "FIFTEEN_LINES_CHILD";
    if std::env::var_os(CHILD).is_some() {
        return run_cluster(votes_twice);
    }
    let folder = Folder::new();
    let trace = folder.path("run.pscope");
    let mut child = Command::new(std::env::current_exe().expect("the test has a path"));
    child.args(["--exact", &format!("fifteen_lines::{test}")]).env(CHILD, "1").env("PEERSCOPE_TRACE", &trace);
    assert!(child.output().expect("it starts").status.success());
    check(&trace);
}

#[test]
fn a_correct_raft_shows_its_leaders_and_arrows_and_no_finding() {
    with_trace("a_correct_raft_shows_its_leaders_and_arrows_and_no_finding", false, |trace| {
        let report = peerscope(&["check", trace]);
        assert!(report.status == 0 && report.out.contains("no findings"), "{}{}", report.out, report.err);
        let checked = json(&peerscope(&["check", "--format", "json", trace]).out);
        let clean = checked["clean"].to_string();
        for detector in ["leader-without-majority", "stale-reply-acted-on", "higher-term-ignored"] {
            assert!(clean.contains(detector), "{detector}: {checked:#}");
        }

        let rows = |table| -> Vec<_> {
            peerscope(&["export", "--table", table, "--format", "jsonl", trace]).out.lines().map(json).collect()
        };
        let leaders = rows("roles").into_iter().filter(|row| row["role"] == "leader");
        let leaders: Vec<_> = leaders.map(|row| format!("{} in {}", row["peer"], row["term"])).collect();
        assert_eq!(leaders, [r#""0" in 1"#, r#""2" in 2"#]);

        let messages = rows("messages");
        let (arrived, lost): (Vec<_>, Vec<_>) = messages.iter().partition(|row| !row["recv_event"].is_null());
        let count = |method| arrived.iter().filter(|row| row["method"] == method).count();
        assert_eq!(["RequestVote", "Vote", "Heartbeat"].map(count), [5, 5, 3], "{messages:#?}");
        assert!(lost.len() == 2 && lost.iter().all(|row| row["receiver"] == "0"), "{lost:#?}");
    });
}

#[test]
fn a_second_vote_is_found() {
    with_trace("a_second_vote_is_found", true, |trace| {
        let report = peerscope(&["check", trace]).out;
        assert!(report.contains("peer 2 votes for peer 0 and for peer 1 in term 1"), "{report}");
    });
}
