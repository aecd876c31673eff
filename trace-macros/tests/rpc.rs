//! Tests the events that `call!`, `handle!` and the `rpc` helpers record for calls and messages. It runs the examples for a channel and for
//! TCP, and covers each way in which a call can end.

#![cfg(all(feature = "record", unix))]

#[path = "../examples/channel.rs"]
mod channel;
// The scenarios of the other test binaries use the rest.
#[allow(dead_code, unused_imports)]
#[path = "common/mod.rs"]
mod common;
#[path = "../examples/tcp_serde.rs"]
mod tcp_serde;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use common::{Trace, marked, recorded};
use peerscope::raft::{Mutex, Tracker};
use peerscope::{Current, Peer, call, handle, raft_state, received, reply_used, rpc};
use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;

/// Formats the RPC and message events with their peer. Ids become letters in order of appearance, as in `rpc=a`, and
/// digests are left out.
fn lines(trace: &Trace) -> Vec<String> {
    let mut known: Vec<String> = Vec::new();
    let events = trace.events().into_iter();
    let events = events.filter(|event| ["rpc", "msg", "reply", "fault"].contains(&event.kind().topic()));
    events
        .map(|event| {
            let mut line = format!("{}{}", event.whose().trim_start_matches('/'), format_args!(": {}", event.says()));
            line.truncate(line.find(" digest=").unwrap_or(line.len()));
            let ids = ["rpc", "msg", "detail"].iter().filter_map(|name| event.field::<Id<'_>>(name));
            for id in ids.map(|id| id.to_string()) {
                let number = id.split(' ').next().unwrap_or_default().to_owned();
                let place = known.iter().position(|other| *other == number).unwrap_or_else(|| {
                    known.push(number.clone());
                    known.len() - 1
                });
                line = line.replace(&number, &char::from(b'a' + place as u8).to_string());
            }
            line
        })
        .collect()
}

#[test]
fn the_example_over_a_channel() {
    let trace = recorded(|| {
        channel::main();
    });
    let mut lines = lines(&trace);
    // The order of the candidates depends on scheduling. Each call has its four events and one use.
    for (kind, count) in [("rpc.send", 2), ("rpc.recv", 2), ("rpc.reply", 2), ("rpc.return", 2), ("reply.used", 2)] {
        assert_eq!(lines.iter().filter(|line| line.contains(kind)).count(), count, "{kind} in {lines:#?}");
    }
    lines.retain(|line| line.contains("rpc=a"));
    let caller = lines[0].split('.').next().expect("a peer").to_owned();
    let expected = [
        format!("{caller}.0: rpc.send rpc=a method=RequestVote to=2"),
        format!("2.0: rpc.recv rpc=a method=RequestVote from={caller}"),
        "2.0: rpc.reply rpc=a".into(),
        format!("{caller}.0: rpc.return rpc=a outcome=ok"),
        format!("{caller}.0: reply.used rpc=a purpose=count the vote inferred=true"),
    ];
    assert_eq!(lines, expected);
}

#[test]
fn the_example_over_tcp() {
    let trace = recorded(|| {
        tcp_serde::main();
    });
    assert_eq!(
        lines(&trace),
        [
            "0.0: rpc.send rpc=a method=AppendEntries to=1 msg_term=3 prev_index=7 count=1",
            "1.0: rpc.recv rpc=b method=AppendEntries from=0 msg_term=3 prev_index=7 count=1",
            "1.0: rpc.reply rpc=b msg_term=3 success=false",
            "0.0: rpc.return rpc=a outcome=ok msg_term=3 success=false",
            "0.0: rpc.send rpc=c method=AppendEntries to=1 msg_term=3 prev_index=0 count=1",
            "1.0: rpc.recv rpc=d method=AppendEntries from=0 msg_term=3 prev_index=0 count=1",
            "1.0: rpc.reply rpc=d msg_term=3 success=true",
            "0.0: rpc.return rpc=c outcome=ok msg_term=3 success=true",
        ]
    );
    let digests = Vec::from_iter(trace.of_topic("rpc").iter().map(|event| event.field::<u64>("digest")));
    for call in digests.chunks(4) {
        assert!(call[0] == call[1] && call[2] == call[3] && call[0] != call[2], "{digests:?}");
    }
}

#[test]
fn a_call_returns_once_however_it_ends() {
    let trace = recorded(|| {
        let peer = Peer::new(0);
        let call = || rpc::call(&peer, "n1", "Ping"); // line: call
        call().timed_out();
        call().dropped();
        call().failed();
        drop(call());
        let broken = catch_unwind(AssertUnwindSafe(|| {
            let _call = call();
            panic!("in the transport");
        }));
        assert!(broken.is_err());
    });
    let returns = trace.events().into_iter().filter(|event| event.kind() == Kind::RpcReturn);
    let outcomes: Vec<_> = returns.map(|event| event.field::<&str>("outcome").unwrap_or("-")).collect();
    assert_eq!(outcomes, ["timeout", "dropped", "error", "cancelled", "error"]);
    let lines = trace.of_topic("rpc");
    assert!(lines.iter().all(|event| event.src() == marked(file!(), "call")), "the line of the program, at both ends");
}

#[test]
fn messages_and_their_loss_are_recorded() {
    let trace = recorded(|| {
        let (one, two) = (Peer::new(1), Peer::new(2));
        let id = rpc::send(&one, 2, "Heartbeat");
        rpc::arrived(&two, u64::from(id), 1, "Heartbeat");
        rpc::lost(Current, rpc::send(&two, 1, "Ack"), 2, 1, "partition");
        reply_used!(two, 9, "none of ours");
    });
    assert_eq!(
        lines(&trace),
        [
            "1.0: msg.send msg=a method=Heartbeat to=2",
            "2.0: msg.recv msg=a method=Heartbeat from=1",
            "2.0: msg.send msg=b method=Ack to=1",
            ": msg.drop msg=b from=2 to=1 why=partition",
            "2.0: reply.used rpc=c purpose=none of ours",
        ]
    );
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct RequestVote {
    term: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct VoteReply {
    term: u64,
    granted: bool,
}

const ASK: RequestVote = RequestVote { term: 1 };
const YES: VoteReply = VoteReply { term: 1, granted: true };

#[derive(Debug)]
struct Elapsed;

fn fields_of(trace: &Trace, kind: Kind, field: &str) -> Vec<String> {
    let events = trace.events().into_iter().filter(|event| event.kind() == kind);
    events.map(|event| event.field::<&str>(field).unwrap_or("-").to_owned()).collect()
}

#[test]
fn a_call_has_the_outcome_of_its_expression() {
    let leaves_early = || Some(call!(1, &ASK, None::<VoteReply>?));
    let trace = recorded(|| {
        let _in = Peer::new(0).enter();
        assert_eq!(call!(1, &ASK, YES), YES);
        assert!(call!(1, &ASK, Ok::<_, Elapsed>(Ok::<_, ()>(Some(YES)))).is_ok());
        assert!(call!(1, &ASK, Err::<Result<VoteReply, ()>, _>(Elapsed)).is_err());
        assert!(call!(1, &ASK, Ok::<_, Elapsed>(Err::<VoteReply, _>("refused"))).is_ok());
        assert_eq!(call!(1, &ASK, None::<VoteReply>), None);
        assert_eq!(leaves_early(), None);
    });
    assert_eq!(fields_of(&trace, Kind::RpcReturn, "outcome"), ["ok", "ok", "timeout", "error", "error", "cancelled"]);
    assert_eq!(lines(&trace)[3], "0.0: rpc.return rpc=b outcome=ok msg_term=1 granted=true");
}

#[test]
fn a_call_that_is_awaited_ends_with_its_future() {
    fn sendable<F: Send>(future: F) -> F {
        future
    }
    let trace = recorded(|| {
        let _in = Peer::new(0).enter();
        let context = &mut Context::from_waker(Waker::noop());
        let answered = sendable(async { call!(1, &ASK, std::future::ready(YES).await) });
        assert_eq!(pin!(answered).poll(context), Poll::Ready(YES));
        let never = async { call!(1, &ASK, std::future::pending::<VoteReply>().await) };
        assert!(pin!(never).poll(context).is_pending());
    });
    assert_eq!(fields_of(&trace, Kind::RpcReturn, "outcome"), ["ok", "cancelled"]);
}

#[test]
fn a_handler_outside_any_peer_belongs_to_the_only_one() {
    let trace = recorded(|| {
        let _only = Peer::new(1);
        handle!(0, &ASK, YES);
        // The peer does not call itself, and a request without a term may be a client's.
        call!(1, &ASK, YES);
        call!(2, &"get", "x");
        let _other = Peer::new(2);
        handle!(None, &ASK, YES);
    });
    let peers = Vec::from_iter(lines(&trace).iter().map(|line| line.starts_with("1.0")));
    assert_eq!(peers, [true, true, false, false, false, false, false, false]);
}

struct State {
    term: u64,
    role: &'static str,
    next: Vec<u64>,
    matched: Vec<u64>,
}

raft_state!(State as s { peers: 0..2, term: s.term, role: s.role, next: s.next, matched: s.matched });

fn candidate(term: u64) -> State {
    State { term, role: "candidate", next: vec![1, 1], matched: vec![0, 0] }
}

#[test]
fn the_reply_to_a_call_is_used_if_it_makes_a_leader() {
    let trace = recorded(|| {
        let _in = Peer::new(0).enter();
        let state = Mutex::new(candidate(1));
        call!(1, &ASK, YES);
        drop(state.lock());
        call!(1, &ASK, YES);
        state.lock().expect("no panic").role = "leader";
    });
    let mut lines = lines(&trace);
    lines.retain(|line| line.contains("reply.used"));
    assert_eq!(lines, ["0.0: reply.used rpc=b purpose=become leader"]);
}

#[test]
fn a_stale_vote_is_used_also_after_a_lock_that_changes_nothing() {
    let trace = recorded(|| {
        let _in = Peer::new(0).enter();
        let state = Mutex::new(candidate(2));
        received!(1, &YES);
        drop(state.lock());
        state.lock().expect("no panic").role = "leader";
    });
    assert_eq!(lines(&trace)[1], "0.0: reply.used msg=a purpose=become leader");
}

#[test]
fn only_a_request_for_a_real_vote_shows_the_next_term() {
    let trace = recorded(|| {
        let _in = Peer::new(0).enter();
        let _state = Mutex::new(candidate(1));
        call!(1, br#"{"type":"pre_vote","term":2}"#, YES);
        call!(1, &RequestVote { term: 2 }, YES);
    });
    let sends = trace.events().into_iter().filter(|event| event.kind() == Kind::RpcSend);
    assert_eq!(Vec::from_iter(sends.map(|send| send.term)), [Some(1), Some(2)]);
}

#[derive(Debug)]
#[expect(dead_code, reason = "the recorder reads the fields through `Debug`")]
struct AppendReply {
    term: u64,
    success: bool,
}

#[test]
fn a_message_is_not_blamed_for_a_change_that_needs_no_reply() {
    let trace = recorded(|| {
        let _in = Peer::new(0).enter();
        let (tracker, mut state) = (Tracker::new(), candidate(2));
        tracker.observe(&state);
        // The loop counts the vote of term 2 only in the next step.
        received!(1, &VoteReply { term: 2, granted: true });
        tracker.persisted(&state);
        received!(1, &YES);
        state.role = "leader";
        tracker.persisted(&state);

        received!(1, &AppendReply { term: 1, success: true });
        state.next[1] = 5;
        tracker.persisted(&state);
        state.next[1] = 2;
        tracker.persisted(&state);
        // This reply has no `success`, but still ends the claim of the one before it.
        received!(1, &RequestVote { term: 2 });
        state.matched[1] = 3;
        tracker.persisted(&state);
        received!(1, &AppendReply { term: 2, success: true });
        tracker.observe(&state);
        state.matched[1] = 4;
        tracker.persisted(&state);
    });
    let mut lines = lines(&trace);
    lines.retain(|line| line.contains("reply.used"));
    assert_eq!(lines, ["0.0: reply.used msg=e purpose=update nextIndex or matchIndex"]);
}
