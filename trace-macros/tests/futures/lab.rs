//! Tests the adapter for `labrpc`, the simulated network of the talent-plan Raft labs. Each test scripts part of a Raft
//! election, and checks the RPCs, faults and votes in the trace.

use std::sync::Arc;

use peerscope::futures::{FutureExt, channel::oneshot, executor::block_on};
use peerscope::raft::transport::{Fields, send};
use peerscope::raft::{RwLock, Tracker, persisted_values};
use peerscope_format::vocabulary::Kind;
use serde::{Deserialize, Serialize};

use crate::common::{Trace, marked, recorded};
use crate::labrpc::{Client, Error, Handler, HandlerFactory, Network, Result, RpcFuture, ServerBuilder};

#[derive(Default)]
struct Raft {
    term: u64,
    is_leader: bool,
    vote: Option<usize>,
    matched: [u64; 3],
}
peerscope::raft_state!(Raft as r { peers: 0..3, term: r.term, role: r.is_leader, vote: r.vote, matched: r.matched });

#[derive(Debug, Serialize, Deserialize)]
struct Args {
    term: u64,
    candidate: usize,
}

#[derive(Debug, Serialize, Deserialize)]
struct Reply {
    vote_granted: bool,
}

#[derive(Clone)]
struct Node {
    me: usize,
    raft: Arc<RwLock<Raft>>,
    clients: [Client; 3],
}

impl HandlerFactory for Node {
    /// Never clears its vote.
    fn handler(&self, method: &'static str) -> Box<Handler> {
        if method == "raft.fail" {
            return Box::new(|_| Box::pin(async { Err(Error::Other) }));
        }
        let raft = self.raft.clone();
        Box::new(|bytes| {
            let args: Args = serde_json::from_slice(bytes).unwrap();
            Box::pin(async move {
                let mut raft = raft.write().unwrap();
                raft.term = args.term;
                let vote_granted = *raft.vote.get_or_insert(args.candidate) == args.candidate;
                persisted_values(raft.term, raft.vote, 0);
                Ok(serde_json::to_vec(&Reply { vote_granted }).unwrap())
            })
        })
    }
}

impl Node {
    fn start(net: &Network, me: usize) -> Self {
        let _peer = net.start_peer(me);
        let clients = [0, 1, 2].map(|to| net.create_client(format!("{me}{to}")));
        (0..3).for_each(|to| net.connect(&format!("{me}{to}"), &to.to_string()));
        let node = Node { me, raft: Arc::new(RwLock::new(Raft::default())), clients };
        let mut server = ServerBuilder::new(me.to_string());
        server.add_service("raft", Box::new(node.clone())).unwrap();
        net.add_server(server.build());
        node
    }

    fn call(&self, method: &'static str, to: usize, term: u64) -> RpcFuture<Result<Reply>> {
        self.clients[to].call(method, &Args { term, candidate: self.me }) // line: call
    }

    fn campaign(&self, to: usize, term: u64) -> RpcFuture<Result<Reply>> {
        self.raft.write().unwrap().term = term;
        self.call("raft.request_vote", to, term)
    }
}

fn link(net: &Network, server: usize, others: &[usize], enabled: bool) {
    others.iter().for_each(|other| net.enable(&format!("{server}{other}"), enabled));
    others.iter().for_each(|other| net.enable(&format!("{other}{server}"), enabled));
}

fn cluster() -> (Network, [Node; 3]) {
    let net = Network::new();
    let nodes = [0, 1, 2].map(|me| Node::start(&net, me));
    (0..3).for_each(|me| link(&net, me, &[0, 1, 2], true));
    (net, nodes)
}

fn lines(trace: &Trace, kind: Kind) -> Vec<String> {
    trace.events().iter().filter(|event| event.kind() == kind).map(|event| event.says()).collect()
}

fn rpcs(trace: &Trace, kind: Kind) -> Vec<u64> {
    trace.events().iter().filter(|event| event.kind() == kind).map(|event| event.field("rpc").unwrap()).collect()
}

#[test]
fn a_late_request_waits_before_its_handler_and_a_late_reply_after_it() {
    recorded(|| {
        let (_net, [node, voter, _]) = cluster();
        let (sender, seen) = std::sync::mpsc::channel();
        node.clients[1].set_delays(move |_, is_reply| {
            sender.send((is_reply, voter.raft.read().unwrap().vote)).unwrap();
            Box::new([std::time::Duration::from_millis(1)].into_iter())
        });
        assert!(block_on(node.campaign(1, 1)).unwrap().vote_granted);
        assert_eq!(Vec::from_iter(seen.try_iter()), [(false, None), (true, Some(0))]);
    });
}

#[test]
fn a_request_sent_under_the_lock_has_the_new_term_and_arrives_after_the_unlock() {
    let trace = recorded(|| {
        let (_net, [node, ..]) = cluster();
        let mut raft = node.raft.write().unwrap();
        (raft.term, raft.vote) = (1, Some(0));
        let mut reply = node.call("raft.request_vote", 1, 1);
        assert!((&mut reply).now_or_never().is_none());
        drop(raft);
        assert!(block_on(reply).unwrap().vote_granted);
    });
    let order = [Kind::RpcSend, Kind::Vote, Kind::RpcRecv, Kind::Vote, Kind::Persist, Kind::RpcReply, Kind::RpcReturn];
    let kinds: Vec<_> = trace.events().iter().map(|event| event.kind()).filter(|kind| order.contains(kind)).collect();
    assert_eq!(kinds, order);
    let (send, id) = (trace.the(Kind::RpcSend), rpcs(&trace, Kind::RpcRecv)[0]);
    assert_eq!(send.says(), format!("rpc.send rpc={id} method=RequestVote to=1 msg_term=1"));
    assert_eq!((send.term, send.src()), (Some(1), &*marked(file!(), "call")));
    assert_eq!(lines(&trace, Kind::RpcReply), [format!("rpc.reply rpc={id} granted=true")]);
    assert_eq!(trace.the(Kind::RpcReply).context.peer, Some(1_u64.into()));
    assert_eq!(trace.the(Kind::TestEnd).field("verdict"), Some("pass"));
}

#[test]
fn faults_follow_from_links_and_a_panic_fails_the_test() {
    let trace = recorded(|| {
        let test = || {
            let (net, [node, ..]) = cluster();
            link(&net, 0, &[1, 2], false);
            assert_eq!(block_on(node.campaign(1, 1)).unwrap_err(), Error::Timeout);
            link(&net, 0, &[1, 2], true);
            link(&net, 0, &[0, 1, 2], false);
            net.delete_server("0");
            Node::start(&net, 0);
            link(&net, 0, &[0, 1, 2], true);
            net.set_reliable(false);
            panic!("no leader");
        };
        assert!(std::panic::catch_unwind(test).is_err());
    });
    let faults = lines(&trace, Kind::Fault)[3..].join(" ").replace("fault what=", "").replace(" peers=", "");
    let expected =
        "partition[0] connect[0,1,2] heal[0,1,2] disconnect[0] crash[0] restart[0] disconnect[0] connect[0] drop[]";
    assert_eq!(faults.replace(", ", ","), expected);
    assert_eq!(trace.the(Kind::RpcReturn).field("outcome"), Some("dropped"));
    assert_eq!(trace.the(Kind::TestEnd).field("verdict"), Some("fail"));
}

#[test]
fn a_stale_vote_is_followed_through_a_channel() {
    let trace = recorded(|| {
        let (_net, [node, ..]) = cluster();
        let (reply, (sender, receiver)) = (node.campaign(1, 1), oneshot::channel());
        node.raft.write().unwrap().term = 2;
        node.clients[1].worker.spawn_ok(async { sender.send(reply.await.unwrap()).unwrap() });
        let reply = block_on(receiver).unwrap();
        node.raft.write().unwrap().is_leader = reply.vote_granted;
    });
    assert_eq!(rpcs(&trace, Kind::ReplyUsed), rpcs(&trace, Kind::RpcSend));
    assert_eq!(trace.the(Kind::ReplyUsed).term, Some(2));
}

#[test]
fn only_the_reply_that_explains_a_change_is_used() {
    let trace = recorded(|| {
        let (_net, [node, ..]) = cluster();
        let (stale, current) = (node.campaign(1, 1), node.campaign(2, 2));
        block_on(current).and(block_on(stale)).unwrap();
        node.raft.write().unwrap().is_leader = true;
        for follower in [2, 1] {
            block_on(node.call("raft.append_entries", 1, 2)).unwrap();
            node.raft.write().unwrap().matched[follower] = 1;
        }
        node.raft.write().unwrap().matched[1] = 2;
    });
    let sent = rpcs(&trace, Kind::RpcSend);
    assert_eq!(rpcs(&trace, Kind::ReplyUsed), [sent[1], sent[3]]);
}

#[test]
fn a_kept_vote_counts_only_if_its_candidate_runs_again() {
    let trace = recorded(|| {
        let (_net, nodes) = cluster();
        for (candidate, term) in [(0, 1), (2, 2), (0, 3)] {
            block_on(nodes[candidate].campaign(1, term)).unwrap();
        }
    });
    let terms: Vec<_> =
        trace.events().iter().filter(|event| event.kind() == Kind::Vote).map(|vote| vote.term).collect();
    assert_eq!(terms, [Some(1), Some(3)]);
}

#[test]
fn a_handler_that_returns_an_error_has_replied() {
    let trace = recorded(|| {
        let (_net, [node, ..]) = cluster();
        assert_eq!(block_on(node.call("raft.fail", 1, 1)).unwrap_err(), Error::Other);
    });
    assert_eq!(trace.the(Kind::RpcReply).field("outcome"), Some("error"));
}

#[test]
fn entries_that_a_request_overwrites_are_recorded_even_after_the_reply() {
    struct Follower(Vec<u64>, Option<u64>);
    peerscope::raft_state!(Follower as r { term: 2, vote: r.1.as_ref(), log: r.0 => |e| (*e, ()) });
    let trace = recorded(|| {
        let (net, here) = (Network::new(), std::panic::Location::caller());
        let _peer = net.start_peer(0);
        let tracker = Tracker::new();
        tracker.observe(&Follower(vec![1; 4], None));
        let args = Fields::from_debug(&format_args!("A {{ term: 2, pre_log_index: 1, entries: [E, E] }}"));
        let (_call, request) = send("AppendEntries", 0.into(), args, here);
        request.received(here);
        tracker.observe(&Follower(vec![1; 4], None));
        request.replied(Fields::from_debug(&format_args!("R {{ accept: true }}")), here);
        tracker.observe(&Follower(vec![1, 2, 2, 1], None));
    });
    assert_eq!(trace.the(Kind::RpcReply).field("success"), Some(true));
    let appends = lines(&trace, Kind::LogAppend);
    assert!(appends.len() == 2 && appends[1].starts_with("log.append first=2"), "{appends:?}");
    assert!(lines(&trace, Kind::LogTruncate).is_empty());
}
