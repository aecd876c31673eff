//! The stories of small traces.

use peerscope_trace::testing::{trace_and_problems, trace_from_jsonl};
use serde_json::json;

use super::*;
use crate::report::{self, Options, Style, duration};

/// Returns the story of the first finding of `detector`, and the text report.
fn story(events: &str, detector: &str, cause: Option<&Cause>) -> (Story, String) {
    let mut trace = trace_from_jsonl(events);
    trace.assume("language", &"go".into());
    let facts = Facts::new(&trace, &[]);
    let mut report = report::check_facts(&facts, &Options { only: vec![detector.into()], ..Options::default() });
    let stories = Stories::new(&facts);
    stories.annotate(&mut report);
    let mut text = Vec::new();
    report.write_text(&mut text, Style::Plain).unwrap();
    (stories.of_finding(&report, 0, cause).unwrap(), String::from_utf8(text).unwrap())
}

#[test]
fn reordered_requests_cross_and_idle_peers_have_no_lane() {
    let events = r#"
        {"ts":0,"peer":2,"term":1,"kind":"role","role":"follower"}
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"to":1,"method":"AppendEntries","msg_term":1,"prev_index":0,"count":0}
        {"ts":3,"peer":0,"task":2,"term":1,"kind":"rpc.send","rpc":2,"to":1,"method":"AppendEntries","msg_term":1,"prev_index":0,"count":1}
        {"ts":4,"peer":1,"task":3,"term":1,"kind":"rpc.recv","rpc":2}
        {"ts":5,"peer":1,"task":3,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":346000005,"peer":1,"task":3,"term":1,"kind":"rpc.recv","rpc":1}
        {"ts":346000006,"peer":1,"task":3,"term":1,"kind":"log","msg":"cutting the log"}
        {"ts":346000007,"peer":1,"task":3,"term":1,"kind":"log.truncate","from":1}
    "#;
    let (story, text) = story(events, "confirmed-entry-lost", None);
    assert_eq!(Vec::from_iter(story.headings.iter().map(|(name, _)| name)), ["peer 0", "peer 1"]);
    let arrows = Vec::from_iter(story.arrows.iter().map(|arrow| (arrow.from.0, arrow.to.0, &*arrow.label)));
    assert_eq!(arrows, [(1, 1, "AppendEntries t1, entry 1"), (0, 3, "AppendEntries t1, no entries")]);
    assert_eq!(story.steps[3].gap.as_deref(), Some("346 ms later"));
    assert_eq!(story.steps[4].text, "peer 1 logs \"cutting the log\"");
    assert!(text.contains("peer 0 sends AppendEntries to peer 1 (term 1, prevLogIndex 0, no entries)"), "{text}");
}

#[test]
fn an_order_has_its_pause_both_operations_and_the_passing_order() {
    let events = r#"
        {"ts":1,"test":"T","task":1,"kind":"test.begin","name":"T"}
        {"ts":2,"test":"T","task":2,"kind":"fault","what":"preempt","rank":987749,"rule":0,"src":"a.go:14"}
        {"ts":3,"test":"T","task":1,"kind":"test.end","verdict":"fail","why":"got 0"}
        {"ts":4,"test":"T","task":2,"kind":"task.end"}
    "#;
    let side = |task: u64, call: &str, before: u32| json!({"task": task, "who": "it", "call": call, "src": "a.go:1", "before_event": before, "is_in_passing_run": true});
    let cause =
        json!({"kind": "order", "text": "", "order": {"first": side(1, "Load", 2), "second": side(2, "Add", 3)}});
    let (story, _) = story(events, "test-failed", Some(&serde_json::from_value(cause).unwrap()));
    let calls =
        story.steps.iter().filter(|it| it.actor.is_some()).map(|it| (it.kind, it.text.split('`').nth(1).unwrap()));
    use StepKind::{Deciding, Passing};
    assert_eq!(Vec::from_iter(calls), [(Deciding, "Load"), (Deciding, "Add"), (Passing, "Add"), (Passing, "Load")]);
    assert_eq!(story.bars.iter().filter(|bar| bar.kind == BarKind::Pause).count(), 1);
    assert!(story.steps.iter().any(|step| step.sentence().contains("got 0")));
    assert!(!format!("{story:?}").contains("987749"));
}

#[test]
fn a_test_with_subtests_is_called_by_its_name() {
    let heading = |other: &str| {
        let events = format!(
            r#"
            {{"ts":1,"test":"T","task":1,"kind":"test.begin","name":"T"}}
            {{"ts":2,"test":"T","task":1,"kind":"task.spawn","child":2,"name":"{other}"}}
            {{"ts":3,"test":"T","task":1,"kind":"test.end","verdict":"fail","why":"got 0"}}
            "#
        );
        story(&events, "test-failed", None).0.headings.swap_remove(0).0
    };
    assert_eq!(["worker", "T/empty"].map(heading), ["the test", "T"]);
}

#[test]
fn a_history_has_a_bar_with_the_values_of_each_operation() {
    let events = r#"
        {"ts":1,"peer":0,"kind":"peer.start"}
        {"ts":2,"kind":"op.call","client":1,"model":"kv","op":"put","key":"x","args":"a"}
        {"ts":3,"kind":"op.return","client":1,"outcome":"ok"}
        {"ts":4,"kind":"op.call","client":2,"model":"kv","op":"get","key":"x"}
        {"ts":5,"kind":"op.return","client":2,"outcome":"ok","result":"b"}
        {"ts":6,"kind":"process.end","how":"exit 0"}
    "#;
    let (story, _) = story(events, "not-linearizable", None);
    assert!(story.headings.iter().all(|(name, _)| name.starts_with("client")));
    assert!(story.bars.iter().any(|bar| bar.label == "get x: b"), "{story:?}");
}

fn excerpt(events: &str, subject: Subject, page: usize) -> Excerpt {
    let trace = trace_from_jsonl(events);
    Stories::new(&Facts::new(&trace, &[])).excerpt(&Question { subject, page, has_internals: false }, &|_| true)
}

fn whole(events: &str) -> Story {
    let end = EventId(events.trim().lines().count() as u32);
    excerpt(events, Subject::Range(EventId(0)..end), 0).story.and_then(std::sync::Arc::into_inner).unwrap()
}

fn events_of(story: &Story) -> Vec<u32> {
    story.steps.iter().map(|step| step.event.0).collect()
}

#[test]
fn the_past_follows_messages_even_if_one_task_runs_all_peers() {
    let events = r#"
        {"ts":0,"peer":0,"task":1,"kind":"2pc.begin"}
        {"ts":1,"peer":0,"task":1,"kind":"msg.send","msg":1,"to":1,"method":"Prepare","txn":7}
        {"ts":2,"peer":0,"task":1,"kind":"log","msg":"after the send"}
        {"ts":3,"peer":2,"task":1,"kind":"log","msg":"elsewhere"}
        {"ts":4,"kind":"fault","what":"connect","peers":[1]}
        {"ts":5,"peer":1,"task":1,"kind":"msg.recv","msg":1,"from":0}
        {"ts":6,"peer":1,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
        {"ts":7,"peer":1,"task":1,"kind":"2pc.vote"}
        {"ts":8,"peer":1,"task":1,"kind":"log","msg":"later"}
    "#;
    let story = excerpt(events, Subject::Past(EventId(7)), 0).story.unwrap();
    assert_eq!((events_of(&story), story.arrows.len()), (vec![0, 1, 4, 5, 7], 1));
    assert_eq!(story.steps[1].sentence(), "peer 0 sends Prepare to peer 1 (txn 7)");
}

#[test]
fn pages_cover_a_range_and_each_of_many_peers_has_one_lane() {
    let line = |n: u32| format!("{}\n", json!({"ts": n, "peer": n % 5, "cluster": n % 2, "task": n, "kind": "tick"}));
    let events = String::from_iter((0..100).map(line));
    let pages = [0, 1].map(|page| excerpt(&events, Subject::Range(EventId(5)..EventId(95)), page));
    assert_eq!(pages.each_ref().map(|page| page.has_more), [true, false]);
    let stories = pages.map(|page| page.story.unwrap());
    assert!(stories.iter().flat_map(|story| events_of(story)).eq(5..95));
    assert_eq!(stories[0].headings.len(), 10);
    assert_eq!(stories[0].headings[9], ("peer 4".into(), "cluster 1".into()));
}

#[test]
fn a_peer_has_no_lane_beside_that_of_its_task() {
    let events = r#"
        {"ts":1,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
        {"ts":2,"peer":0,"kind":"fault","what":"pause","rule":0}
        {"ts":3,"peer":0,"task":1,"kind":"lock.wait","lock":1}
    "#;
    let (story, _) = story(events, "self-deadlock", None);
    assert_eq!((events_of(&story), story.headings.len()), (vec![0, 1, 2], 1));
}

#[test]
fn a_restarted_peer_does_not_have_its_earlier_role() {
    let events = r#"
        {"ts":1,"peer":0,"term":2,"task":2,"kind":"role","role":"leader"}
        {"ts":2,"peer":1,"term":1,"task":1,"kind":"role","role":"follower"}
        {"ts":3,"kind":"fault","what":"crash","peers":[1]}
        {"ts":4,"peer":1,"kind":"peer.stop","how":"killed"}
        {"ts":5,"peer":1,"inc":0,"term":8,"task":1,"kind":"role","role":"candidate"}
        {"ts":6,"kind":"fault","what":"restart","peers":[1]}
        {"ts":7,"peer":1,"inc":0,"term":9,"task":1,"kind":"role","role":"candidate"}
        {"ts":8,"peer":1,"inc":1,"task":3,"kind":"peer.start","how":"restarted"}
        {"ts":9,"peer":1,"inc":1,"term":2,"task":3,"kind":"role","role":"leader"}
    "#;
    let labels = whole(events).bars.into_iter().filter(|bar| bar.lane == 1).map(|bar| bar.label);
    assert_eq!(Vec::from_iter(labels), ["stopped", "follower t1", "leader t2"]);
    let (_, text) = story(events, "two-leaders-in-term", None);
    assert!(!text.contains("term 9"), "the killed incarnation's election is not the cause: {text}");
}

#[test]
fn a_task_that_a_client_starts_for_its_request_has_no_lane_of_its_own() {
    let events = r#"
        {"ts":1,"task":1,"kind":"op.call","client":4,"op":"get"}
        {"ts":2,"task":1,"kind":"task.spawn","child":2}
        {"ts":3,"task":2,"kind":"log","msg":"the request"}
        {"ts":4,"task":1,"kind":"op.return","client":4}
        {"ts":5,"task":1,"kind":"task.spawn","child":3}
        {"ts":6,"task":3,"kind":"log","msg":"other work"}
    "#;
    let trace = trace_from_jsonl(events);
    let owners = [2, 5].map(|id| Lanes::new(true, &[]).owner(trace.event(EventId(id))).name(&trace));
    assert_eq!(owners, ["client 4", "task 3"]);
}

#[test]
fn an_operation_lasts_until_its_own_return() {
    let events = r#"
        {"ts":1,"task":1,"kind":"op.call","client":1,"op":"lock"}
        {"ts":2,"task":1,"kind":"op.call","client":1,"op":"get"}
        {"ts":3,"task":1,"kind":"op.return","client":1,"result":"free"}
        {"ts":4,"task":1,"kind":"log","msg":"a statement"}
        {"ts":5,"task":1,"kind":"op.return","client":1,"result":"held"}
    "#;
    let (trace, mut story) = (trace_from_jsonl(events), whole(events));
    story.steps[3].actor = trace.event(EventId(3)).task();
    let bars = bars::of(&Stories::new(&Facts::new(&trace, &[])), &story.lanes, &story.steps);
    let bars = Vec::from_iter(bars.iter().map(|bar| (&*bar.label, bar.halves.clone())));
    assert_eq!(bars, [("lock: held", 1..9), ("get: free", 3..5)]);
}

/// The second send is recorded after its receive, and the first has two receivers.
const OVER_CHANNELS: &str = r#"
    {"ts":0,"peer":0,"task":1,"kind":"chan.new","chan":1,"name":"orders"}
    {"ts":1,"peer":0,"task":1,"kind":"log","msg":"commit"}
    {"ts":2,"peer":0,"task":1,"kind":"chan.sent","chan":1,"seq":1}
    {"ts":3,"peer":1,"task":2,"kind":"chan.received","chan":1,"seq":1}
    {"ts":4,"peer":2,"task":3,"kind":"chan.received","chan":1,"seq":1}
    {"ts":5,"peer":2,"task":3,"kind":"chan.received","chan":2,"seq":1}
    {"ts":6,"peer":1,"task":2,"kind":"chan.sent","chan":2,"seq":1}
    {"ts":7,"peer":2,"task":3,"kind":"invariant","name":"agreed","holds":false}
"#;

#[test]
fn values_in_channels_between_peers_are_messages() {
    let (_, text) = story(OVER_CHANNELS, "invariant-violated", None);
    assert!(text.contains("peer 1 sends a message to peer 2 on channel 2"), "{text}");
    assert!(text.contains("peer 2 receives a message from peer 1 on channel 2"), "{text}");

    let trace = trace_from_jsonl(OVER_CHANNELS);
    let facts = Facts::new(&trace, &[]);
    let question = Question { subject: Subject::Past(EventId(7)), page: 0, has_internals: false };
    let past = Stories::new(&facts).excerpt(&question, &|_| true).story.unwrap();
    assert_eq!(Vec::from_iter(past.steps.iter().map(|step| step.event.0)), [1, 2, 3, 4, 6, 5, 7]);
    assert_eq!(past.steps[1].text, "peer 0 sends a message to peer 1 and peer 2 on orders");
    assert!(past.arrows.iter().all(|arrow| arrow.kind == ArrowKind::Message));
    let arrows = Vec::from_iter(past.arrows.iter().map(|arrow| (arrow.from, arrow.to, &*arrow.label)));
    assert_eq!(arrows, [((1, 0), (2, 1), "orders"), ((1, 0), (3, 2), "orders"), ((4, 1), (5, 2), "channel 2")]);
}

#[test]
fn a_wait_lists_its_holders_with_the_longest_first() {
    let trace = trace_from_jsonl(
        r#"
        {"ts":0,"peer":0,"task":1,"kind":"lock.acquire","lock":"mu"}
        {"ts":0,"peer":0,"task":3,"kind":"lock.wait","lock":"mu"}
        {"ts":1000000,"peer":0,"task":1,"kind":"lock.release","lock":"mu"}
        {"ts":1000000,"peer":0,"task":2,"kind":"lock.acquire","lock":"mu"}
        {"ts":9000000,"peer":0,"task":2,"kind":"log","msg":"still busy"}
        "#,
    );
    let story = Story::of_short_run(&Facts::new(&trace, &[])).unwrap();
    let (long, short) = (duration::format(8_000_000), duration::format(1_000_000));
    assert_eq!(story.steps[1].fields, format!("held by task 2 of peer 0 for {long} and task 1 of peer 0 for {short}"));
}

#[test]
fn the_arrow_of_a_request_on_a_channel_starts_at_its_send() {
    let events = r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"accounts","seq":1}
        {"ts":2,"task":1,"kind":"chan.sent","chan":"ledger","seq":1}
        {"ts":3,"task":1,"kind":"chan.recv","chan":"reply"}
        {"ts":4,"task":2,"kind":"chan.received","chan":"ledger","seq":1}
        {"ts":5,"task":2,"kind":"lock.wait","lock":"accounts"}
        {"ts":2000000000,"task":3,"kind":"process.end","how":"exit 1"}
    "#;
    let (story, _) = story(events, "overdue-wait", None);
    let event = |row: usize| story.steps[row].event.0;
    let forward = story.arrows.iter().filter(|arrow| arrow.kind != ArrowKind::Blocked);
    assert_eq!(Vec::from_iter(forward.map(|arrow| (event(arrow.from.0), event(arrow.to.0)))), [(1, 3)]);
}

#[test]
fn a_peer_is_a_candidate_only_in_the_terms_for_which_it_stands() {
    let events = r#"
        {"ts":1,"peer":0,"term":0,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"term":1,"kind":"term"}
        {"ts":3,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":4,"peer":0,"term":2,"kind":"term"}
        {"ts":5,"peer":0,"term":2,"kind":"vote","for":0}
        {"ts":6,"peer":0,"term":3,"kind":"term"}
        {"ts":7,"peer":0,"term":3,"kind":"role","role":"follower"}
        {"ts":8,"peer":0,"term":3,"kind":"log","msg":"stepped down"}
    "#;
    let labels = Vec::from_iter(whole(events).bars.into_iter().map(|bar| bar.label));
    assert_eq!(labels, ["t0", "candidate t1", "candidate t2", "t3", "follower t3"]);
}

#[test]
fn lost_messages_have_arrows_and_peers_that_are_cut_off_have_lanes() {
    let events = r#"
        {"ts":0,"peer":2,"kind":"peer.start"}
        {"ts":0,"peer":3,"kind":"peer.start"}
        {"ts":0,"peer":4,"kind":"peer.start"}
        {"ts":1,"kind":"fault","what":"disconnect","peers":[2,3]}
        {"ts":2,"peer":0,"kind":"rpc.send","rpc":1,"to":2,"method":"Vote"}
        {"ts":3,"peer":0,"kind":"rpc.send","rpc":2,"to":1,"method":"Vote"}
        {"ts":4,"peer":1,"kind":"rpc.recv","rpc":2}
        {"ts":5,"peer":1,"kind":"rpc.reply","rpc":2,"granted":true}
        {"ts":6,"peer":0,"kind":"rpc.return","rpc":2,"outcome":"dropped"}
        {"ts":7,"peer":0,"kind":"rpc.return","rpc":1,"outcome":"dropped"}
    "#;
    let story = excerpt(events, Subject::Range(EventId(4)..EventId(10)), 0).story.unwrap();
    assert_eq!(Vec::from_iter(story.headings.iter().map(|(name, _)| name)), ["peer 0", "peer 1", "peer 2", "peer 3"]);
    let lost = story.arrows.iter().filter(|arrow| arrow.kind == ArrowKind::Lost);
    let lost = Vec::from_iter(lost.map(|arrow| (arrow.from.1, arrow.to.1, story.steps[arrow.from.0].sentence())));
    assert_eq!(
        lost,
        [
            (0, 2, "peer 0 sends Vote to peer 2: request lost; peer 2 was disconnected".into()),
            (1, 0, "peer 1 replies (granted): reply lost; reason not recorded".into()),
        ]
    );
}

/// Each peer is a process with the same ids. It holds its lock while it calls the next, and a third task waits too.
fn ring(peers: usize) -> Vec<String> {
    let process = |peer: usize| {
        let next = (peer + 1) % peers;
        let previous = (peer + peers - 1) % peers;
        format!(
            r#"
            {{"ts":1{peer},"peer":{peer},"task":1,"kind":"lock.acquire","lock":"mu","src":"a.rs:1"}}
            {{"ts":2{peer},"peer":{peer},"task":1,"kind":"rpc.send","rpc":{peer},"method":"Get","to":{next},"src":"a.rs:2"}}
            {{"ts":3{peer},"peer":{peer},"task":2,"kind":"rpc.recv","rpc":{previous},"src":"a.rs:3"}}
            {{"ts":4{peer},"task":2,"kind":"lock.wait","lock":"mu","src":"a.rs:4"}}
            {{"ts":5{peer},"peer":{peer},"task":3,"kind":"lock.wait","lock":"mu","src":"a.rs:5"}}
            {{"ts":99,"task":4,"kind":"process.end","how":"exit 1"}}"#
        )
    };
    (0..peers).map(process).collect()
}

#[test]
fn the_stories_of_a_deadlock_and_of_its_cause_have_every_holder() {
    for peers in 2..=4 {
        let files = ring(peers);
        let (trace, problems) = trace_and_problems(&Vec::from_iter(files.iter().map(String::as_str)));
        let facts = Facts::new(&trace, &problems);
        let report = report::check_facts(&facts, &Options::default());
        let deadlock = report.findings.iter().position(|finding| finding.is_deadlock()).unwrap();
        for index in [report.groups()[0].shown, deadlock] {
            let story = Stories::new(&facts).of_finding(&report, index, None).unwrap();
            for peer in 0..peers {
                let holder = format!("task 1 of peer {peer} acquires");
                assert!(story.steps.iter().any(|step| step.text.starts_with(&holder)), "{holder}: {story:#?}");
            }
        }
    }
}

#[test]
fn a_deadlock_across_calls_is_called_one_and_its_tasks_have_their_peers() {
    let files = ring(2);
    let (trace, problems) = trace_and_problems(&[&files[0], &files[1]]);
    let report = report::check(&trace, &problems, &Options::default());
    let mut text = Vec::new();
    report.write_text(&mut text, Style::Plain).unwrap();
    let text = String::from_utf8(text).unwrap();
    assert!(text.lines().next().unwrap().ends_with("lock-held-across-rpc at a.rs:2; it led to a deadlock"), "{text}");
    let has_peers =
        |title: &str| ["1 of peer 0", "2 of peer 0", "1 of peer 1", "2 of peer 1"].map(|it| title.contains(it));
    let cycle = report.findings.iter().find_map(|finding| finding.title.split_once("part of the cycle of"));
    assert!(text.contains("task 2 of peer 0 waits for lock") && !text.contains("task 2 waits"), "{text}");
    assert_eq!(cycle.map(|(_, tasks)| has_peers(tasks)), Some([true; 4]), "{text}");
}

#[test]
fn the_request_before_a_panic_has_its_arguments_once() {
    let events = r#"
        {"ts":1,"test":"T","peer":0,"task":1,"kind":"rpc.send","rpc":1,"to":1,"method":"AppendEntries","prev_index":45}
        {"ts":2,"test":"T","peer":1,"task":2,"kind":"rpc.recv","rpc":1,"from":0,"method":"AppendEntries","prev_index":45}
        {"ts":3,"test":"T","peer":1,"task":2,"kind":"log","topic":"panic","msg":"index out of range","src":"a.go:5"}
        {"ts":4,"test":"T","peer":1,"task":2,"kind":"task.end","how":"panic: index out of range"}
        {"ts":5,"test":"T","task":3,"kind":"test.end","verdict":"fail","why":"index out of range"}
    "#;
    let trace = trace_from_jsonl(events);
    let facts = Facts::new(&trace, &[]);
    let report = report::check_facts(&facts, &Options::default());
    let panic = report.findings.iter().position(|finding| finding.detector == "task-panicked").unwrap();
    let story = Stories::new(&facts).of_finding(&report, panic, None).unwrap();
    let request = story.steps.iter().find(|step| step.event == EventId(1)).unwrap();
    assert_eq!(request.kind, StepKind::Witness(1));
    assert_eq!(request.sentence().matches("45").count(), 1, "{}", request.sentence());
}
