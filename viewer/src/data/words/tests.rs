//! Tests the labels, tooltips and event descriptions that the viewer generates for small example traces.

use peerscope_detect::facts::Facts;
use peerscope_report::words::answers::Answers;
use peerscope_trace::model::{Dense, EventId, LockId, PeerId, RpcId, TaskId, Trace};
use peerscope_trace::read::{Problem, ProblemKind};
use peerscope_trace::testing::trace_from_jsonl;

use super::*;
use crate::data::lane::{Block, Lane, Look, Subject};
use crate::data::scene::{Fate, Leg, Message, fate};
use crate::time::axis::Times;

/// Task 1 of peer 0 holds `Mutex<State>` across a call to peer 1, which never replies. Task 2 waits for that lock
/// forever. Task 3 waits for `log` and acquires it.
const STUCK: &str = r#"
    {"ts":1000,"peer":0,"task":1,"term":2,"kind":"task.begin","name":"ticker"}
    {"ts":2000,"peer":0,"task":1,"term":2,"kind":"lock.new","lock":8,"name":"Mutex<State>"}
    {"ts":2500,"peer":0,"task":1,"term":2,"kind":"lock.new","lock":9,"name":"log"}
    {"ts":3000,"peer":0,"task":1,"term":2,"kind":"lock.acquire","lock":8,"seq":1,"src":"raft.rs:40"}
    {"ts":4000,"peer":0,"task":1,"term":2,"kind":"lock.acquire","lock":9,"seq":1,"src":"raft.rs:41"}
    {"ts":5000,"peer":0,"task":3,"term":2,"kind":"lock.wait","lock":9}
    {"ts":9000,"peer":0,"task":1,"term":2,"kind":"lock.release","lock":9,"seq":1,"src":"raft.rs:44"}
    {"ts":9500,"peer":0,"task":3,"term":2,"kind":"lock.acquire","lock":9,"seq":2}
    {"ts":9600,"peer":0,"task":3,"term":2,"kind":"lock.release","lock":9,"seq":2}
    {"ts":10000,"peer":0,"task":2,"term":2,"kind":"lock.wait","lock":8,"src":"raft.rs:90"}
    {"ts":20000,"peer":0,"task":1,"term":2,"kind":"rpc.send","rpc":"7","method":"RequestVote","to":1,"msg_term":2}
    {"ts":1020000,"peer":1,"task":5,"kind":"rpc.recv","rpc":"7","method":"RequestVote","from":0}
    {"ts":1030000,"peer":1,"task":5,"kind":"sleep","for":5000000}
"#;

/// Peer 0 sends a request in term 1 and receives the reply in term 2.
const STALE: &str = r#"
    {"ts":1000,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate","src":"raft.rs:7"}
    {"ts":2000,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":"7","method":"RequestVote","to":1,"msg_term":1}
    {"ts":3000,"peer":1,"task":2,"term":1,"kind":"rpc.recv","rpc":"7","method":"RequestVote","from":0}
    {"ts":4000,"peer":1,"task":2,"term":1,"kind":"vote","for":0}
    {"ts":5000,"peer":1,"task":2,"term":1,"kind":"rpc.reply","rpc":"7","granted":true}
    {"ts":6000,"peer":0,"task":3,"term":2,"kind":"role","role":"follower"}
    {"ts":9000,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":"7","granted":true}
    {"ts":9500,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":"7","purpose":"count the vote"}
"#;

fn lane(subject: Subject) -> Lane {
    Lane { subject, label: String::new(), about: String::new(), tracks: Vec::new() }
}

fn block(begin: u32, end: Option<u32>, look: Look) -> Block {
    Block::new(EventId(begin), end.map(EventId), look)
}

/// The labels of a block, one per line.
fn labels(trace: &Trace, subject: Subject, block: Block) -> String {
    block_labels(&Facts::new(trace, &[]), &lane(subject), block).join("\n")
}

fn times(trace: &Trace) -> Times<'_> {
    let end = trace.events().map(|event| event.ts()).max().unwrap_or(0);
    Times::new(trace, i64::try_from(end).unwrap_or(i64::MAX))
}

fn tooltip(trace: &Trace, subject: Subject, block: Block) -> String {
    block_tooltip(&Facts::new(trace, &[]), times(trace), &lane(subject), block).join("\n")
}

const PEER: Subject = Subject::Role(PeerId(0));

#[test]
fn role_has_labels_of_several_lengths() {
    let trace = trace_from_jsonl(STALE);
    assert_eq!(labels(&trace, PEER, block(0, Some(5), Look::Candidate)), "candidate · term 1\ncandidate t1\nC1");
    assert_eq!(
        tooltip(&trace, PEER, block(0, Some(5), Look::Candidate)),
        "peer 0 is candidate in term 1\nlasted 5 µs\nbegan: becomes candidate in term 1\n\
         ended: becomes follower in term 2\nrecorded at raft.rs:7"
    );
    assert!(tooltip(&trace, PEER, block(5, None, Look::Follower)).contains("until the trace ends"));
}

#[test]
fn wait_names_its_target_holder_and_chain() {
    let trace = trace_from_jsonl(STUCK);
    let own = Subject::Tasks(TaskId::from_index(2));
    assert_eq!(
        labels(&trace, own, block(9, None, Look::WaitsForLock)),
        "waits for Mutex<State>, held by ticker (1) of peer 0\nwaits for Mutex<State>, held by ticker (1)\n\
         waits for Mutex<State>\nwaits: Mutex<State>\nwaits"
    );
    assert_eq!(
        tooltip(&trace, own, block(9, None, Look::WaitsForLock)),
        "task 2 of peer 0 waits for Mutex<State>\n\
         never ended: still in progress when the trace ends, 1.02 ms later\n\
         held then by ticker (1) of peer 0, for 7 µs already\n\
         waits for Mutex<State>, held by ticker (1) of peer 0, which waits for the reply of peer 1 to RequestVote, \
         handled by task 5 of peer 1, which sleeps 5 ms; task 5 is waiting for a timer\n\
         started at raft.rs:90"
    );
    assert_eq!(
        labels(&trace, own, block(10, None, Look::WaitsForReply)),
        "waits for RequestVote → peer 1\nwaits for RequestVote\nwaits: RequestVote\nwaits"
    );
    assert_eq!(labels(&trace, own, block(12, None, Look::Sleeps)), "sleeps 5 ms\nsleeps");
}

#[test]
fn hold_is_labeled_by_holder_on_lock_lanes_and_by_lock_on_task_lanes() {
    let trace = trace_from_jsonl(STUCK);
    let held = block(4, Some(6), Look::HeldContended);
    let holder = "ticker (1) · task 3 waits\nticker (1) · 1 task waits\nticker (1)\nticker";
    assert_eq!(labels(&trace, Subject::Lock(LockId(1)), held), holder);
    assert_eq!(labels(&trace, Subject::Tasks(TaskId(0)), held), "log");
    // The part of a hold after another task began to wait has the same description.
    let part = block(5, Some(6), Look::HeldContended);
    assert_eq!(labels(&trace, Subject::Lock(LockId(1)), part), holder);
    let whole = "log held by ticker (1) of peer 0\nlasted 5 µs\ncontended by task 3 of peer 0\n\
                 acquired at raft.rs:41\nreleased at raft.rs:44";
    assert_eq!(tooltip(&trace, Subject::Lock(LockId(1)), held), whole);
    assert_eq!(tooltip(&trace, Subject::Lock(LockId(1)), part), whole);
    let queue = Block { depth: 2, ..block(9, None, Look::Queue) };
    assert_eq!(labels(&trace, Subject::Lock(LockId(0)), queue), "2 tasks wait\n2");
    assert!(tooltip(&trace, Subject::Lock(LockId(0)), queue).contains("until the trace ends: task 2"));
    let open = tooltip(&trace, Subject::Lock(LockId(0)), block(3, None, Look::HeldContended));
    assert!(open.contains("never ended") && open.contains("its holder waits for the reply of peer 1"), "{open}");
}

#[test]
fn locks_with_one_name_are_distinguished_by_id() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"task":1,"kind":"lock.new","lock":1,"name":"Mutex<State>"}
        {"ts":2,"peer":0,"task":1,"kind":"lock.new","lock":2,"name":"Mutex<State>"}
        {"ts":3,"peer":0,"task":1,"kind":"lock.acquire","lock":1}
        {"ts":4,"peer":0,"task":1,"kind":"lock.acquire","lock":2}
        {"ts":5,"peer":0,"task":1,"kind":"lock.wait","lock":1}
        "#,
    );
    assert_eq!(
        labels(&trace, Subject::Tasks(TaskId(0)), block(4, None, Look::WaitsForLock)),
        "waits for Mutex<State> (1), which it already holds\nwaits for Mutex<State> (1)\nwaits: Mutex<State> (1)\nwaits"
    );
}

#[test]
fn stale_reply_is_described_as_stale_everywhere() {
    let trace = trace_from_jsonl(STALE);
    let facts = Facts::new(&trace, &[]);
    let leg = Leg {
        from: EventId(4),
        to: Some(EventId(6)),
        message: Message::Rpc(RpcId(0)),
        is_reply: true,
        fate: Fate::StaleTerm,
    };
    assert_eq!(
        leg_tooltip(&facts, times(&trace), leg).join("\n"),
        "RequestVote · peer 1 → peer 0 (reply)\nsent by task 2 of peer 1\narrived after 4 µs, received by task 1 of peer 0\n\
         arrived after its caller had moved on to term 2: a stale reply\noutcome at the caller: ok\nrpc 7"
    );
    assert_eq!(leg_exit(&facts, times(&trace), leg, EventId(6)), "→ peer 0, 4 µs later");
    assert_eq!(leg_exit(&facts, times(&trace), leg, EventId(4)), "← peer 1, 4 µs earlier");
    assert_eq!(
        rpc_fate(&facts, RpcId(0)),
        "sent in term 1, but the caller was in term 2 when the reply arrived: stale, and was acted on"
    );
    let steps: Vec<_> = rpc_steps(&facts, RpcId(0)).into_iter().map(|(what, event)| (what, event.0)).collect();
    assert_eq!(steps, [("request", 1), ("handler", 2), ("reply", 4), ("return", 6), ("acted on", 7)]);
}

#[test]
fn simultaneous_holders_are_not_described_as_a_handoff() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":10000,"peer":0,"task":1,"kind":"lock.acquire","lock":"mu"}
        {"ts":20000,"peer":0,"task":2,"kind":"lock.acquire","lock":"mu"}
        {"ts":50000,"peer":0,"task":1,"kind":"lock.release","lock":"mu","src":"a.rs:9"}
        {"ts":70000,"peer":0,"task":2,"kind":"lock.release","lock":"mu","src":"a.rs:7"}
        "#,
    );
    assert_eq!(
        tooltip(&trace, Subject::Lock(LockId(0)), block(0, Some(1), Look::Held)),
        "mu held by task 1 of peer 0\nlasted 10 µs\nreleased no later than when task 2 of peer 0 acquired the lock\n\
         its release is recorded later (#2 at a.rs:9): two tasks held the lock at once"
    );
    let second = tooltip(&trace, Subject::Lock(LockId(0)), block(1, Some(3), Look::Held));
    assert_eq!(second, "mu held by task 2 of peer 0\nlasted 50 µs\nreleased at a.rs:7");
    let both = Block { depth: 2, ..block(1, Some(2), Look::HeldByTwo) };
    assert_eq!(labels(&trace, Subject::Lock(LockId(0)), both), "2 holders\n2");
    assert_eq!(
        tooltip(&trace, Subject::Lock(LockId(0)), both).lines().take(2).collect::<Vec<_>>(),
        ["mu is held by task 1 of peer 0 and task 2 of peer 0 at once", "lasted 30 µs"]
    );
}

/// A trace in which peer 0 calls peer 1, followed by the line `end`.
fn call_ending_with(end: &str) -> Trace {
    trace_from_jsonl(&format!(
        r#"
        {{"ts":1000,"peer":0,"task":1,"kind":"rpc.send","rpc":"7","method":"Ping","to":1}}
        {{"ts":2000,"peer":1,"task":2,"kind":"rpc.recv","rpc":"7","from":0}}
        {{"ts":3000,"peer":1,"task":2,"kind":"rpc.reply","rpc":"7"}}
        {end}
        "#
    ))
}

#[test]
fn reply_description_follows_the_outcome_of_the_call() {
    let reply =
        Leg { from: EventId(2), to: None, message: Message::Rpc(RpcId(0)), is_reply: true, fate: Fate::NotTaken };
    let cases = [
        ("timeout", "the caller got no reply (timeout); the handler had replied, but the reply was not received"),
        ("error", "returned an error"),
        ("ok", "reply received in time"),
    ];
    for (outcome, expected) in cases {
        let end = format!(r#"{{"ts":9000,"peer":0,"task":1,"kind":"rpc.return","rpc":"7","outcome":"{outcome}"}}"#);
        let trace = call_ending_with(&end);
        let facts = Facts::new(&trace, &[]);
        assert_eq!(rpc_fate(&facts, RpcId(0)), expected);
        let rpc = facts.rpcs().get(RpcId(0));
        let (to, was) = fate::of_reply(&trace, &rpc, Answers::new(&facts, false).fate(&rpc), EventId(2));
        let description = leg_tooltip(&facts, times(&trace), Leg { to, fate: was, ..reply }).join("\n");
        let taken = if outcome == "timeout" { "sent in time, but not received" } else { "arrived in time" };
        assert!(description.contains(taken), "{description}");
    }
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000,"peer":0,"task":1,"kind":"rpc.send","rpc":"7","method":"Ping","to":1}
        {"ts":2000,"peer":0,"task":1,"kind":"rpc.return","rpc":"7","outcome":"ok"}
        "#,
    );
    let facts = Facts::new(&trace, &[]);
    let rpc = facts.rpcs().get(RpcId(0));
    let was = fate::of_request(&rpc, Answers::new(&facts, false).fate(&rpc));
    let request = Leg { from: EventId(0), is_reply: false, fate: was, ..reply };
    let description = leg_tooltip(&facts, times(&trace), request).join("\n");
    assert!(description.contains("its receipt was not recorded, but its reply was"), "{description}");
}

#[test]
fn open_block_in_a_truncated_trace_is_unfinished_not_endless() {
    let trace = trace_from_jsonl(STUCK);
    let cut = Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: String::new() };
    let facts = Facts::new(&trace, std::slice::from_ref(&cut));
    let open = block(9, None, Look::WaitsForLock);
    let description = block_tooltip(&facts, times(&trace), &lane(Subject::Tasks(TaskId(2))), open);
    assert_eq!(description[1], "unfinished when the trace stops, 1.02 ms later; the trace is incomplete");
}

#[test]
fn a_task_and_a_lock_have_one_name_each() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"task":1,"kind":"task.begin","name":"ticker 0"}
        {"ts":2,"peer":0,"task":1,"kind":"task.spawn","child":2,"src":"src/main.rs:12"}
        {"ts":3,"peer":0,"task":2,"kind":"log","msg":""}
        {"ts":4,"peer":0,"task":3,"kind":"log","msg":""}
        {"ts":5,"peer":0,"task":"main","kind":"lock.new","lock":4,"name":"raft"}
        "#,
    );
    let tasks: Vec<_> = trace.tasks().ids().map(|task| names::task(&trace, task)).collect();
    assert_eq!(tasks, ["ticker 0 (1)", "task 2 (main.rs:12)", "task 3", "main"]);
    assert_eq!(names::full_lock(&trace, LockId(0)), "raft (4)");
    assert_eq!(names::lock(&Facts::new(&trace, &[]), LockId(0)), "raft");
}

#[test]
fn raft_and_rpc_events_have_plain_descriptions() {
    let trace = trace_from_jsonl(STALE);
    let facts = Facts::new(&trace, &[]);
    let texts: Vec<_> = (0..8).map(|event| event_text(&facts, EventId(event))).collect();
    assert_eq!(
        texts,
        [
            "becomes candidate in term 1",
            "sends a request to peer 1: RequestVote, term 1",
            "receives RequestVote from peer 0",
            "votes for peer 0 in term 1",
            "replies to RequestVote from peer 0: granted",
            "becomes follower in term 2",
            "RequestVote to peer 1 returns: ok, granted",
            "acts on the reply of peer 1: count the vote",
        ]
    );
    let point = block(3, Some(3), Look::Vote);
    assert_eq!(labels(&trace, PEER, point), "votes for peer 0 in term 1\nvote → 0");
}

#[test]
fn synchronization_events_have_plain_descriptions() {
    let cases = [
        (r#""kind":"cond.new","cond":1,"name":"ended""#, "creates ended"),
        (r#""kind":"cond.notify","cond":1,"all":true,"waiters":0"#, "notifies ended, which has no waiters"),
        (r#""kind":"cond.notify","cond":1,"all":true,"waiters":3"#, "notifies all 3 waiters on ended"),
        (r#""kind":"cond.notify","cond":1,"waiters":3"#, "notifies one of 3 waiters on ended"),
        (r#""kind":"cond.wait","cond":1,"lock":1"#, "waits for a notification on ended"),
        (r#""kind":"cond.wake","cond":1,"lock":1,"outcome":"timeout""#, "ends its wait for ended: timeout"),
        (r#""kind":"chan.new","chan":1,"name":"votes","capacity":2"#, "creates votes with capacity 2"),
        (r#""kind":"chan.send","chan":1"#, "begins to send on votes"),
        (r#""kind":"chan.sent","chan":1,"outcome":"closed""#, "fails to send on votes: closed"),
        (r#""kind":"chan.received","chan":2,"seq":1"#, "receives from channel 2"),
        (r#""kind":"group.add","group":1,"n":2,"now":3"#, "adds 2 to group 1, now 3"),
        (r#""kind":"group.done","group":1,"now":2"#, "subtracts 1 from group 1, now 2"),
        (r#""kind":"sem.acquire","sem":"slots","n":2"#, "acquires 2 permits of slots"),
        (r#""kind":"var.read","var":1,"name":"is_over","value":false,"version":0"#, "reads is_over: false"),
        (r#""kind":"var.write","var":1,"value":true,"version":1"#, "writes is_over: true"),
        (r#""kind":"once.pass","once":1"#, "finds initialization 1 done"),
        (r#""kind":"task.wake","by":7"#, "is woken by task 7"),
        (r#""kind":"persist","durable_term":34,"vote":-1"#, "persists term 34, votedFor none"),
        (r#""kind":"log.append","first":1,"entries":[]"#, "appends no entries"),
    ];
    let lines = cases.iter().enumerate().map(|(ts, (event, _))| format!("{{\"ts\":{ts},\"task\":1,{event}}}\n"));
    let trace = trace_from_jsonl(&lines.collect::<String>());
    let facts = Facts::new(&trace, &[]);
    for (event, (_, text)) in (0..).zip(cases) {
        assert_eq!(event_text(&facts, EventId(event)), text);
    }
}

#[test]
fn unnamed_objects_get_a_noun_before_their_number() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"task":1,"kind":"lock.acquire","lock":3}
        {"ts":2,"peer":0,"task":1,"kind":"lock.release","lock":3}
        {"ts":3,"peer":0,"task":1,"kind":"chan.recv","chan":4}
        {"ts":4,"peer":0,"task":2,"kind":"lock.acquire","lock":"raft"}
        "#,
    );
    let facts = Facts::new(&trace, &[]);
    assert_eq!(event_text(&facts, EventId(0)), "acquires lock 3");
    assert_eq!(event_text(&facts, EventId(3)), "acquires raft");
    let task = Subject::Tasks(TaskId(0));
    assert_eq!(labels(&trace, task, block(2, None, Look::WaitsForOther)), "waits to receive from channel 4\nwaits");
}

#[test]
fn fields_are_named_typed_and_explained() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1,"peer":0,"task":1,"term":3,"kind":"lock.new","lock":1,"name":"raft"}
        {"ts":2,"peer":0,"task":1,"term":3,"inc":1,"kind":"log","msg":"got {n}","args":{"n":5,"who":"a b"},"src":"a.rs:1"}
        {"ts":3,"peer":0,"task":1,"term":3,"kind":"lock.acquire","lock":1,"seq":4}
        {"ts":4,"peer":0,"task":1,"kind":"my.kind","anything":null}
        {"ts":5,"peer":0,"task":1,"kind":"sleep","for":1500000}
        "#,
    );
    let facts = Facts::new(&trace, &[]);
    let fields = |event| {
        let fields = event_fields(&facts, EventId(event));
        fields.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" | ")
    };
    assert_eq!(
        fields(1),
        "peer=0 | incarnation=1 | task=task 1 | term=3 | msg=got {n} | args.n=5 | args.who=a b | src=a.rs:1"
    );
    assert_eq!(event_text(&facts, EventId(1)), "got 5");
    assert_eq!(fields(2), "peer=0 | task=task 1 | term=3 | lock=raft | seq=4");
    assert_eq!(fields(3), "peer=0 | task=task 1 | anything=null");
    assert_eq!(fields(4), "peer=0 | task=task 1 | for=1500000  (1.5 ms)");
}

#[test]
fn an_event_is_related_to_its_neighbors_and_the_locks_that_it_holds() {
    let trace = trace_from_jsonl(STUCK);
    let facts = Facts::new(&trace, &[]);
    let related = |event| {
        let related = related(&facts, EventId(event));
        related.iter().map(|(what, event)| format!("{what} #{}", event.0)).collect::<Vec<_>>()
    };
    assert_eq!(related(6), ["Mutex<State>, held here #3", "previous, same task #4", "next, same task #10"]);
}

#[test]
fn text_from_the_trace_is_escaped_and_clipped() {
    let name = "x\u{1b}[31m\u{202e}".repeat(100);
    let line = json_string(&name);
    let trace = trace_from_jsonl(&format!(
        r#"
        {{"ts":1,"peer":{line},"task":{line},"kind":"lock.acquire","lock":{line},"src":{line}}}
        {{"ts":2,"peer":{line},"task":{line},"kind":"role","role":{line}}}
        {{"ts":3,"peer":{line},"task":{line},"kind":"log","msg":{line}}}
        {{"ts":4,"kind":"rpc.return"}}
        {{"ts":5,"kind":"lock.wait"}}
        {{"ts":6,"kind":"vote"}}
        {{"ts":7,"kind":"log.append","first":18446744073709551615,"entries":[{{}},{{}},{{}}]}}
        {{"ts":18446744073709551615,"peer":{line},"task":{line},"kind":"rpc.send","rpc":{line},"method":{line},"to":{line}}}
        "#
    ));
    let facts = Facts::new(&trace, &[]);
    let looks = [Look::Leader, Look::OtherRole, Look::Down, Look::Alive, Look::WaitsForLock, Look::WaitsForOther];
    let more =
        [Look::Held, Look::HeldShared, Look::Queue, Look::Phase, Look::Fault, Look::Missing, Look::Vote, Look::Line];
    let subjects =
        [PEER, Subject::Tasks(TaskId(0)), Subject::Lock(LockId(0)), Subject::Test(None), Subject::Untasked(None)];
    for event in (0..trace.len() as u32).map(EventId) {
        let mut all_text = vec![event_text(&facts, event)];
        all_text.extend(related(&facts, event).into_iter().map(|(what, _)| what));
        for (look, subject) in looks.iter().chain(&more).flat_map(|look| subjects.map(|subject| (*look, subject))) {
            for end in [None, Some(event)] {
                let block = Block { begin: event, end, look, depth: 255 };
                all_text.extend(block_labels(&facts, &lane(subject), block));
                all_text.extend(block_tooltip(&facts, times(&trace), &lane(subject), block));
            }
        }
        let fields = event_fields(&facts, event);
        for text in all_text.iter().chain(fields.iter().flat_map(|(name, value)| [name, value])) {
            assert!(!text.contains(['\u{1b}', '\u{202e}', '\n']), "{text:?}");
            assert!(text.chars().count() < 4200, "{text:?}");
        }
        assert!(all_text.iter().all(|text| text.chars().count() < 1000), "{all_text:?}");
    }
}

/// A JSON string.
fn json_string(text: &str) -> String {
    let escaped: String = text.chars().map(|character| format!("\\u{:04x}", character as u32)).collect();
    format!("\"{escaped}\"")
}

#[test]
fn a_wait_names_every_holder_with_the_longest_first() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":0,"task":"quick","kind":"lock.acquire","lock":"mu"}
        {"ts":4000,"task":"victim","kind":"lock.wait","lock":"mu"}
        {"ts":10000,"task":"quick","kind":"lock.release","lock":"mu"}
        {"ts":10000,"task":"slow","kind":"lock.acquire","lock":"mu","src":"a.rs:7"}
        {"ts":50010000,"task":"slow","kind":"lock.release","lock":"mu"}
        {"ts":50010000,"task":"victim","kind":"lock.acquire","lock":"mu"}
        "#,
    );
    let (own, wait) = (Subject::Tasks(TaskId::from_index(1)), block(1, Some(5), Look::WaitsForLock));
    let labels = labels(&trace, own, wait);
    assert!(labels.starts_with("waits for mu, held by slow for 50 ms and quick for 6 µs\n"), "{labels}");
    assert!(labels.contains("\nwaits for mu, held by slow and 1 more task\n"), "{labels}");
    let tooltip = tooltip(&trace, own, wait);
    assert!(tooltip.contains("held by slow for 50 ms, from a.rs:7\nheld by quick for 6 µs\n"), "{tooltip}");
}

#[test]
fn a_value_in_a_channel_between_peers_is_one_named_arrow() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":0,"peer":0,"task":1,"kind":"log","msg":"commit"}
        {"ts":1000,"peer":0,"task":1,"kind":"chan.sent","chan":"orders","seq":1}
        {"ts":3000,"peer":1,"task":2,"kind":"chan.received","chan":"orders","seq":1}
        "#,
    );
    let facts = Facts::new(&trace, &[]);
    let scene = crate::data::scene::Scene::new(&facts);
    assert!(scene.ties.is_empty());
    let legs = Vec::from_iter(scene.routes.iter().flat_map(|route| route.legs.iter()));
    let [leg] = legs[..] else { panic!("{legs:?}") };
    assert_eq!(leg_caption(&facts, leg).as_deref(), Some("orders"));
    assert_eq!(
        leg_tooltip(&facts, times(&trace), leg),
        ["orders · peer 0 → peer 1 (channel)", "sent by task 1 of peer 0", "received after 2 µs by task 2 of peer 1"]
    );
    assert_eq!(related(&facts, EventId(2))[0], ("its send".to_owned(), EventId(1)));
}

#[test]
fn a_task_is_named_with_its_peer_unless_it_works_for_several() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":0,"task":1,"kind":"task.begin"}
        {"ts":1,"peer":0,"task":1,"kind":"log","msg":"a"}
        {"ts":2,"peer":0,"task":2,"kind":"log","msg":"b"}
        {"ts":3,"peer":1,"task":2,"kind":"log","msg":"c"}
        "#,
    );
    let facts = Facts::new(&trace, &[]);
    let all = Vec::from_iter(trace.tasks().ids().map(|task| names::task_with_peer(&facts, task)));
    assert_eq!(all, ["task 1 of peer 0", "task 2"]);
}

#[test]
fn a_release_that_repeats_the_line_of_its_acquisition_has_no_line() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":10000,"task":1,"kind":"lock.acquire","lock":"mu","src":"a.rs:7"}
        {"ts":20000,"task":1,"kind":"lock.release","lock":"mu","src":"a.rs:7"}
        {"ts":30000,"task":1,"kind":"lock.acquire","lock":"mu","src":"a.rs:7"}
        {"ts":40000,"task":2,"kind":"lock.release","lock":"mu","src":"a.rs:7"}
        "#,
    );
    let of = |acquire| tooltip(&trace, Subject::Lock(LockId(0)), block(acquire, Some(acquire + 1), Look::Held));
    assert_eq!(of(0), "mu held by task 1\nlasted 10 µs\nacquired at a.rs:7");
    assert_eq!(of(2), "mu held by task 1\nlasted 10 µs\nacquired at a.rs:7\nreleased by task 2");
}

#[test]
fn a_call_that_was_lost_in_an_unknown_direction_blames_neither_message() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":1000,"peer":0,"task":1,"kind":"rpc.send","rpc":"7","method":"Ping","to":1}
        {"ts":2000,"peer":0,"task":1,"kind":"rpc.return","rpc":"7","outcome":"dropped"}
        "#,
    );
    let facts = Facts::new(&trace, &[]);
    let rpc = facts.rpcs().get(RpcId(0));
    let fate = fate::of_request(&rpc, Answers::new(&facts, false).fate(&rpc));
    let request = Leg { from: EventId(0), to: None, message: Message::Rpc(rpc.id), is_reply: false, fate };
    assert_eq!(leg_caption(&facts, request).as_deref(), Some("request or reply lost"));
}
