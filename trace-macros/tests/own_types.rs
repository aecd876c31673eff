//! Tests the macros that take a program's own types: its messages, its newtypes for ids and terms, and its roles.

#![cfg(all(feature = "record", unix))]
#![allow(dead_code, reason = "only `Debug` reads the fields, and the other test binaries use the rest of `common`")]

#[allow(unused_imports)]
#[path = "common/mod.rs"]
mod common;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Waker};

use common::{Stage, Trace, marked, recorded};
use peerscope::raft::Tracker;
use peerscope::{
    Current, LogEntry, Peer, PeerId, commit, event, log_append, peer_id, persist, raft_state, received, restored, role,
    role_of, rpc_send, sent, start, start_async, term, vote,
};
use peerscope_format::vocabulary::Kind;

#[derive(Clone, Copy, Debug)]
struct NodeId(u32);

#[derive(Clone, Copy, Debug)]
struct Term {
    value: u64,
}

/// A term that has only `Display`.
#[derive(Clone, Copy)]
struct Shown(u64);

impl fmt::Display for Shown {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "T{}", self.0)
    }
}

/// Not one number.
#[derive(Clone, Copy, Debug)]
struct Ballot(u64, u64);

/// The events of peers, each with its term. The random id of a message is left out.
fn lines(trace: &Trace) -> Vec<String> {
    let events = trace.events().into_iter().filter(|event| !event.is_frame() || event.kind() == Kind::PeerStart);
    let line = |event: common::Event<'_>| {
        let id = event.field::<u64>("msg").map_or_else(String::new, |id| format!(" msg={id}"));
        format!("t{} {}", event.term.map_or("?".into(), |term| term.to_string()), event.says().replace(&id, ""))
    };
    events.map(line).collect()
}

fn digests(trace: &Trace) -> Vec<u64> {
    trace.of_topic("msg").iter().map(|event| event.field("digest").expect("it has a digest")).collect()
}

#[test]
fn a_message_has_its_peers_its_name_its_fields_and_the_line_of_its_macro() {
    #[derive(Debug)]
    enum Message {
        RequestVote { term: Term, last_log_index: usize },
        Vote { term: Term, vote_granted: bool },
    }
    let trace = recorded(|| {
        let other = Peer::new(1);
        let _peer = start!(NodeId(0), &[NodeId(1), NodeId(2)]);
        let request = Message::RequestVote { term: Term { value: 3 }, last_log_index: 4 };
        sent!(NodeId(1), &request); // line: sent
        received!(other, Some(NodeId(0)), &request);
        received!(None, &Message::Vote { term: Term { value: 3 }, vote_granted: true });
        sent!(other, "n2", br#"{"Ping":{"term":5}}"#);
        received!(other, None, &[0_u8, 255]);
    });
    let expected = [
        "t? peer.start how=fresh",
        "t? peer.start how=fresh members=[1, 2, 0]",
        "t? msg.send method=RequestVote to=1 msg_term=3 last_index=4",
        "t? msg.recv method=RequestVote from=0 msg_term=3 last_index=4",
        "t? msg.recv method=Vote msg_term=3 granted=true",
        "t? msg.send method=Ping to=n2 msg_term=5",
        "t? msg.recv method=message",
    ];
    assert_eq!(lines(&trace), expected);
    let messages = trace.of_topic("msg");
    assert_eq!(messages[0].src(), marked(file!(), "sent"));
    assert!(messages[0].whose().ends_with("/0.0") && messages[1].whose().ends_with("/1.0"));
}

/// Records each message in several forms, in two processes.
macro_rules! assert_digests {
    ($([$($form:expr),+]),+) => {
        let stage = Stage::new(|| { $($(sent!(1, $form);)+)+ }).traced_as("%p.pscope");
        stage.run_ok();
        stage.run_ok();
        let runs: Vec<_> = stage.files().iter().map(|file| digests(&Trace::of(file))).collect();
        assert_eq!(runs[0], runs[1]);
        let mut all = runs[0].iter();
        let groups = [$([$(stringify!($form)),+].len()),+].map(|forms| all.by_ref().take(forms).collect::<BTreeSet<_>>());
        assert!(groups.iter().all(|group| group.len() == 1), "{groups:?}");
        assert_eq!(groups.iter().collect::<BTreeSet<_>>().len(), groups.len(), "{groups:?}");
    };
}

#[test]
fn equal_messages_have_one_digest_in_any_process_and_behind_any_pointer() {
    #[derive(Debug)]
    struct State(HashMap<u32, HashSet<u32>>);
    let state = |size| State((0..size).map(|key| (key, (0..key).collect())).collect());
    assert_digests!(
        [&vec![1_u8, 2], &[1_u8, 2], &[1_u8, 2][..], [1_u8, 2], &Box::new(vec![1_u8, 2]), &&Arc::new(vec![1_u8, 2])],
        [&[2_u8, 1]],
        ["ab", &String::from("ab"), b"ab"],
        [&state(20), state(20), &Box::new(state(20)), &Arc::new(state(20)), &mut state(20)],
        [&state(21)]
    );
}

#[cfg(feature = "serde")]
#[test]
fn a_serializable_message_is_digested_as_it_is_sent() {
    #[derive(Debug, serde::Serialize)]
    struct Gossip {
        seen: HashMap<u32, HashSet<u32>>,
        order: Vec<u32>,
        #[serde(skip)]
        process: u32,
    }
    let gossip = |order: [u32; 2]| Gossip {
        seen: (0..20).map(|key| (key, (0..key).collect())).collect(),
        order: order.into(),
        process: std::process::id(),
    };
    assert_digests!([&gossip([1, 2]), &Arc::new(gossip([1, 2])), &Box::new(gossip([1, 2]))], [&gossip([2, 1])]);
}

#[cfg(feature = "serde")]
#[test]
fn a_message_with_only_serialize_has_its_name_and_fields() {
    #[derive(serde::Serialize)]
    struct Index(u64);
    #[derive(serde::Serialize)]
    #[serde(tag = "type", rename_all_fields = "camelCase")]
    enum Wire {
        Append { term: u64, prev_log_index: Index, entries: Vec<(u64, &'static str)> },
    }
    let message = Wire::Append { term: 2, prev_log_index: Index(5), entries: vec![(1, "a,b"), (2, "]")] };
    let trace = recorded(|| sent!(1, &message));
    assert_eq!(lines(&trace), ["t? msg.send method=Append to=1 msg_term=2 prev_index=5 count=2"]);
}

#[cfg(feature = "serde")]
#[test]
fn the_attributes_of_serde_keep_the_name_and_the_term_as_a_value_and_as_json() {
    use serde::Serialize;

    #[derive(Serialize)]
    struct Args {
        term: u64,
    }
    #[derive(Serialize)]
    struct Envelope<T> {
        from: u64,
        body: T,
    }
    #[derive(Serialize)]
    struct Flat<T> {
        from: u64,
        #[serde(flatten)]
        rest: T,
    }
    macro_rules! send {
        ($message:expr) => {
            sent!(1, &$message);
            sent!(1, &serde_json::to_vec(&$message).unwrap());
        };
    }
    macro_rules! send_with {
        ($($attribute:tt)*) => {{
            #[derive(Serialize)]
            #[serde($($attribute)*)]
            enum Consensus {
                AskVote { term: u64 },
                SendLog(Args),
                SendSnapshot {
                    #[serde(flatten)]
                    args: Args,
                },
            }
            send!(Consensus::AskVote { term: 2 });
            send!(Consensus::SendLog(Args { term: 2 }));
            send!(Consensus::SendSnapshot { args: Args { term: 2 } });
            send!(Envelope { from: 0, body: Consensus::AskVote { term: 2 } });
            send!(Flat { from: 0, rest: Consensus::AskVote { term: 2 } });
            send!(Flat { from: 0, rest: Consensus::SendLog(Args { term: 2 }) });
        }};
    }
    let trace = recorded(|| {
        send_with!(rename_all = "snake_case");
        send_with!(rename_all = "SCREAMING-KEBAB-CASE", rename_all_fields = "PascalCase");
        send_with!(tag = "kind");
        send_with!(tag = "type", rename_all = "camelCase");
        send_with!(tag = "type", content = "data");
        send_with!(tag = "t", content = "c", rename_all = "snake_case");
    });
    let found = lines(&trace).into_iter().map(|line| line.to_lowercase().replace(['-', '_'], ""));
    let names = ["askvote", "sendlog", "sendsnapshot", "askvote", "askvote", "sendlog"];
    let expected = names.map(|name| vec![format!("t? msg.send method={name} to=1 msgterm=2"); 2]).concat();
    assert_eq!(found.collect::<Vec<_>>(), vec![expected; 6].concat());
}

#[cfg(feature = "serde")]
#[test]
fn a_serializable_message_may_have_any_tag_or_none() {
    use serde::Serialize;

    #[derive(Serialize)]
    #[serde(tag = "what")]
    enum Internal {
        #[serde(rename = "raft.ping")]
        Ping { term: u64 },
    }
    #[derive(Serialize)]
    #[serde(tag = "what", content = "with")]
    enum Adjacent {
        Ping { term: u64 },
    }
    #[derive(Serialize)]
    #[serde(untagged)]
    enum Message {
        Vote { term: u64, vote_granted: bool },
    }
    #[derive(Serialize)]
    struct Header {
        term: u64,
    }
    #[derive(Serialize)]
    struct Heartbeat {
        leader: &'static str,
        #[serde(flatten)]
        header: Header,
    }
    let trace = recorded(|| {
        sent!(1, &Internal::Ping { term: 2 });
        sent!(1, &Adjacent::Ping { term: 2 });
        sent!(1, &Message::Vote { term: 2, vote_granted: true });
        sent!(1, &Heartbeat { leader: "n1", header: Header { term: 2 } });
    });
    let expected = [
        "t? msg.send method=raft.ping to=1 msg_term=2",
        "t? msg.send method=Ping to=1 msg_term=2",
        "t? msg.send method=RequestVoteResponse to=1 msg_term=2 granted=true",
        "t? msg.send method=Heartbeat to=1 msg_term=2",
    ];
    assert_eq!(lines(&trace), expected);
}

#[test]
fn the_macros_take_newtypes() {
    #[derive(Clone, Copy)]
    struct Converted(u64);
    impl From<Converted> for u64 {
        fn from(converted: Converted) -> u64 {
            converted.0
        }
    }
    let trace = recorded(|| {
        let peer = Peer::new(peer_id!(NodeId(0)));
        let three = Term { value: 3 };
        restored!(peer, three, Some(NodeId(1)), (three, Shown(2)), [LogEntry { term: 3, digest: 9 }]);
        role!(peer, "candidate", Shown(4));
        vote!(peer, NodeId(0));
        term!(peer, Converted(5));
        persist!(peer, &Converted(5), None::<NodeId>, three);
        rpc_send!(peer, 1, "Ask", &NodeId(2), msg_term = three);
        event!(peer, Progress, of = Some(&NodeId(2)), next = Shown(7));
        log_append!(peer, three, [LogEntry { term: 5, digest: 9 }]);
    });
    let lines = lines(&trace);
    let expected = [
        "t? peer.start",
        "t3 term",
        "t3 vote for=1",
        "t3 snapshot last_index=3 last_term=2",
        "t3 log.append first=4",
        "t4 role role=candidate",
        "t4 vote for=0",
        "t5 term",
        "t5 persist durable_term=5 last_index=3",
        "t5 rpc.send rpc=1 method=Ask to=2 msg_term=3",
        "t5 progress of=2 next=7",
        "t5 log.append first=3",
    ];
    assert_eq!(lines.len(), expected.len(), "{lines:#?}");
    assert!(lines.iter().zip(expected).all(|(line, start)| line.starts_with(start)), "{lines:#?}");
}

#[test]
fn different_ids_stay_different_and_a_conversion_comes_first() {
    #[derive(Debug)]
    enum Node {
        Server(u8),
        Client(u8),
    }
    #[derive(Debug)]
    struct Name(String);
    #[derive(Clone, Debug)]
    struct Port(u16);
    impl From<Port> for PeerId {
        fn from(port: Port) -> Self {
            format!(":{}", port.0).into()
        }
    }
    let ids = [
        peer_id!(Node::Server(1)),
        peer_id!(Node::Client(1)),
        peer_id!(Name("a".into())),
        peer_id!(Arc::new(NodeId(4))),
        peer_id!(Port(80)),
        peer_id!(&Port(80)),
        peer_id!(Shown(7)),
        peer_id!(5),
    ];
    assert_eq!(ids.map(|id| id.to_string()), ["Server(1)", "Client(1)", "a", "4", ":80", ":80", "T7", "5"]);
}

#[test]
fn a_term_that_is_not_one_number_is_unknown_and_reported() {
    /// Its two texts disagree.
    #[derive(Debug)]
    struct FromZero(u64);
    impl fmt::Display for FromZero {
        fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(out, "{}", self.0 + 1)
        }
    }
    struct Paxos(Ballot);
    raft_state!(Paxos as p { term: p.0, role: true });
    let stage = Stage::new(|| {
        let _peer = start!(0);
        term!(Current, 1);
        commit!(Current, FromZero(2));
        role!(Current, "leader", Ballot(2, 1));
        Tracker::new().observe(&Paxos(Ballot(2, 1)));
    });
    assert_eq!(stage.run_ok().stderr.matches("cannot record a term or index of the type own_types::").count(), 1);
    let trace = Trace::of(&stage.trace_file());
    let mut lines = lines(&trace);
    lines.retain(|line| !line.contains(" log "));
    assert_eq!(lines, ["t? peer.start how=fresh", "t1 term", "t1 commit", "t? role role=leader"]);
    assert_eq!(trace.count(Kind::Log), 3);
}

#[test]
fn types_are_still_inferred_from_later_uses() {
    let trace = recorded(|| {
        let peer = Peer::new(0);
        let number = 1 << 40;
        term!(peer, number);
        let _: u64 = number;
        let mut voted_for = None;
        persist!(peer, 1, voted_for, 0);
        voted_for = Some("a");
        let give = |candidate| vote!(peer, candidate);
        give(voted_for.unwrap_or_default());
    });
    assert_eq!(lines(&trace).last().unwrap(), "t1099511627776 vote for=a");
}

#[test]
fn a_generic_state_has_newtypes_and_a_role_with_data() {
    enum Role {
        Follower,
        Candidate(Vec<NodeId>),
        Leader { since: u64 },
    }
    struct Raft<C> {
        peers: Vec<NodeId>,
        term: Term,
        role: Role,
        vote: Option<NodeId>,
        log: Vec<(Term, C)>,
        next: Vec<Shown>,
    }
    raft_state!(impl<C> Raft<C> as r {
        me: r.peers[0], peers: r.peers, term: r.term, role: role_of!(r.role, Role::{Follower, Candidate, Leader}),
        vote: r.vote, log: r.log => |e| (e.0, e.1), commit: Shown(r.log.len() as u64), next: r.next,
    } where C: fmt::Debug);
    let trace = recorded(|| {
        let term = Term { value: 2 };
        let peers = vec![NodeId(7), NodeId(8)];
        let role = Role::Candidate(Vec::new());
        let mut raft = Raft { peers, term, role, vote: Some(NodeId(7)), log: Vec::new(), next: Vec::new() };
        let tracker = Tracker::new();
        tracker.observe(&raft);
        raft.role = Role::Leader { since: 1 };
        raft.log.push((term, 0.5));
        raft.next = vec![Shown(2), Shown(1)];
        tracker.observe(&raft);
    });
    let lines = lines(&trace);
    let expected = [
        "t? peer.start how=fresh members=[7, 8]",
        "t? log.append first=1 entries=[]",
        "t2 term",
        "t2 role role=candidate",
        "t2 vote for=7",
        "t2 role role=leader",
        "t2 log.append first=1 entries=[{term: 2,",
        "t2 progress of=8 next=1",
        "t2 commit index=1",
    ];
    assert_eq!(lines.len(), expected.len(), "{lines:#?}");
    assert!(lines.iter().zip(expected).all(|(line, start)| line.starts_with(start)), "{lines:#?}");
}

#[test]
fn the_indexes_of_a_leader_may_be_maps() {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    struct Key(u32);
    struct Leader {
        next: HashMap<Key, Shown>,
        matched: BTreeMap<u32, usize>,
    }
    raft_state!(Leader as l { me: 7, term: 1, role: true, next: l.next, matched: &l.matched });
    let trace = recorded(|| {
        let next = (7..=10).map(|id| (Key(id), Shown(3))).collect();
        let mut leader = Leader { next, matched: BTreeMap::new() };
        let tracker = Tracker::new();
        tracker.observe(&leader);
        leader.next.remove(&Key(8));
        leader.matched.extend([(9, 2), (11, 1)]);
        tracker.observe(&leader);
    });
    let mut lines = lines(&trace);
    lines.retain(|line| line.contains("progress"));
    let expected = ["of=8 next=3", "of=9 next=3", "of=10 next=3", "of=9 next=3 match=2", "of=11 match=1"];
    assert_eq!(lines, expected.map(|fields| format!("t1 progress {fields}")));
}

#[test]
fn the_indexes_of_a_leader_may_be_inside_its_role_or_in_a_struct_for_each_follower() {
    enum Role {
        Follower,
        Leader { next: Vec<u64> },
    }
    struct Replica {
        matched: u64,
    }
    struct Raft(Role, HashMap<String, Replica>);
    raft_state!(Raft as r {
        me: "a", peers: ["a", "b"], term: 1, role: true,
        next: match &r.0 { Role::Leader { next } => &next[..], Role::Follower => &[] },
        matched: r.1.iter().map(|(id, replica)| (id, replica.matched)).collect::<HashMap<_, _>>(),
    });
    let trace = recorded(|| {
        let replicas = HashMap::from([("b".into(), Replica { matched: 4 })]);
        Tracker::new().observe(&Raft(Role::Leader { next: vec![6, 5] }, replicas));
    });
    assert_eq!(trace.the(Kind::Progress).says(), "progress of=b next=5 match=4");
}

#[test]
fn the_indexes_of_a_leader_may_be_in_an_option() {
    struct Raft(Option<Vec<u64>>, Option<(HashMap<u64, u64>,)>);
    raft_state!(Raft as r { me: 0, term: 1, role: true, next: r.0, matched: r.1.as_ref().map(|leader| &leader.0) });
    let trace = recorded(|| {
        let tracker = Tracker::new();
        tracker.observe(&Raft(None, None));
        tracker.observe(&Raft(Some(vec![6, 5]), Some((HashMap::from([(1, 4)]),))));
    });
    assert_eq!(trace.the(Kind::Progress).says(), "progress of=1 next=5 match=4");
}

#[test]
fn a_trait_in_scope_captures_no_method_of_the_macros() {
    /// As `tracing::Instrument`, it applies to every type.
    trait Captures: Sized {
        fn instrument(self) {}
        fn enter(self) {}
        fn map(self) {}
        fn collect(self) {}
        fn choose(self) {}
        fn iter(self) {}
    }
    impl<T> Captures for T {}
    struct Raft(Vec<f64>, Vec<u64>);
    raft_state!(Raft as r { term: 1, log: r.0 => |e| (1, *e), next: r.1 });
    let trace = recorded(|| {
        drop(start!(0, [1]));
        let future = start_async!(1, [0], async { Tracker::new().observe(&Raft(vec![0.5], vec![1])) });
        assert!(pin!(future).poll(&mut Context::from_waker(Waker::noop())).is_ready());
    });
    assert!(trace.the(Kind::LogAppend).whose().ends_with("/1.0"));
}

#[test]
fn a_started_future_is_send_and_may_move_its_id_and_members() {
    fn is_send<F: Send>(future: F) -> F {
        future
    }
    let trace = recorded(|| {
        let id = String::from("a");
        let members = vec![String::from("a"), String::from("b")];
        let future = is_send(async move {
            start_async!(id, &members, async move {
                sent!(members[1], &std::future::ready(id).await);
            })
            .await;
        });
        assert!(pin!(future).poll(&mut Context::from_waker(Waker::noop())).is_ready());
    });
    assert_eq!(lines(&trace)[0], r#"t? peer.start how=fresh members=["a", "b"]"#);
    assert!(trace.the(Kind::MsgSend).whose().ends_with("/a.0"));
}
