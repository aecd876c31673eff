//! Tests how failed tests are explained. A finding counts as the cause of a failure only if it lies on the path of
//! events that led to it.

use peerscope_trace::testing::trace_from_jsonl;

use crate::report::{self, Options, Report, Style};

const GO: &str = r#"{"peerscope":1,"unit":"ns","meta":{"language":"go"}}"#;

/// Peer 2 votes twice in term 1, which only peer 0 wins.
const DOUBLE_VOTE: &str = r#"
    {"ts":1,"test":"t","task":1,"kind":"test.begin","name":"t"}
    {"ts":2,"test":"t","peer":2,"term":1,"kind":"vote","for":0,"src":"raft.go:10"}
    {"ts":3,"test":"t","peer":2,"term":1,"kind":"vote","for":1,"src":"raft.go:10"}
    {"ts":4,"test":"t","peer":0,"term":1,"kind":"role","role":"leader","src":"raft.go:20"}"#;

fn check(events: &str, why: &str, only: &[&str]) -> Report {
    let trace = trace_from_jsonl(&format!(
        r#"{GO}{DOUBLE_VOTE}
        {events}
        {{"ts":5000000000,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"{why}","src":"config.go:9"}}
        {{"ts":5000000009,"kind":"process.end","how":"exit 1"}}"#
    ));
    let only = only.iter().chain(&["double-vote", "test-failed"]).map(|name| (*name).to_owned()).collect();
    report::check(&trace, &[], &Options { only, ..Options::default() })
}

/// The detectors in reading order; `>` marks a consequence and `-` an unrelated finding.
fn outline(report: &Report) -> String {
    let mark = |group: &report::Group| if group.is_unrelated { "-" } else { ">".get(..group.depth.min(1)).unwrap() };
    let names: Vec<_> =
        report.groups().iter().map(|it| format!("{}{}", mark(it), report.findings[it.shown].detector)).collect();
    names.join(" ")
}

fn text(report: &Report) -> String {
    let mut out = Vec::new();
    report.write_text(&mut out, Style::Plain).unwrap();
    String::from_utf8(out).unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn an_earlier_error_off_the_path_leaves_the_cause_unknown() {
    let report = check(
        r#"{"ts":5,"test":"t","peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":6,"test":"t","peer":0,"task":2,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":2,"count":0}
        {"ts":7,"test":"t","peer":2,"task":3,"kind":"rpc.recv","rpc":1,"method":"AppendEntries","from":0,"count":0}"#,
        "one(1) failed to reach agreement",
        &[],
    );
    assert_eq!(outline(&report), "-double-vote test-failed");
    assert_eq!(report.findings[0].detector, "test-failed");
    let text = text(&report);
    for part in [
        "first: double-vote at raft.go:10; with no proven link to it: test-failed at config.go:9",
        "cause unknown; entry 1 was not stored on peers 1 and 2",
        "count=0",
        "with no proven link to the above: error [test-failed/1]",
        "2 votes for peer 1 in term 1",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn the_headline_names_an_error_that_is_no_proven_cause() {
    let events = r#"{"ts":5,"test":"t","peer":0,"task":2,"kind":"log","service":"take","msg":"take","args":{"index":5,"digest":"a"}}
        {"ts":6,"test":"t","peer":0,"task":2,"kind":"log","service":"write","msg":"write","args":{"field":"KV.data","key":"k","value":"x"}}
        {"ts":7,"test":"t","peer":0,"task":2,"kind":"log","service":"write","msg":"write","args":{"field":"KV.seq","key":1,"value":1}}
        {"ts":8,"test":"t","peer":0,"task":2,"kind":"log","service":"encode","msg":"encode","args":{"sizes":{"kv.data":1},"bytes":30}}
        {"ts":9,"test":"t","peer":1,"task":3,"kind":"log","service":"install","msg":"install","args":{"index":5}}
        {"ts":10,"test":"t","peer":1,"task":3,"kind":"log","service":"decode","msg":"decode","args":{"target":"kv.data","fields":"KV.data"}}"#;
    let report = check(events, "one(1) failed to reach agreement", &["state-not-restored"]);
    assert_eq!(outline(&report), "-double-vote test-failed -state-not-restored");
    let text = text(&report);
    assert!(
        text.contains("; first: double-vote") && !text.contains("root cause") && !text.contains("which led to"),
        "{text}"
    );
    assert!(text.find("[test-failed/1]") < text.find("no proven link to the failure"), "{text}");
}

#[test]
fn the_same_error_is_the_cause_of_two_leaders_in_its_term_only() {
    let second = r#"{"ts":5,"test":"t","peer":1,"term":1,"kind":"role","role":"leader"}"#;
    let outline = |why| outline(&check(second, why, &["two-leaders-in-term"]));
    assert_eq!(outline("term 1 has 2 (>1) leaders"), "double-vote >two-leaders-in-term >test-failed");
    assert_eq!(outline("term 7 has 2 (>1) leaders"), "-double-vote -two-leaders-in-term test-failed");
}

#[test]
fn divergence_is_explained_only_at_the_index_that_the_test_names() {
    let applies = r#"{"ts":5,"test":"t","peer":0,"term":2,"kind":"apply","index":1,"digest":"a"}
        {"ts":6,"test":"t","peer":1,"term":2,"kind":"apply","index":1,"digest":"b"}"#;
    let outline = |why| outline(&check(applies, why, &["apply-divergence"]));
    assert_eq!(outline("commit index=1 server=1 b != server=0 a"), "apply-divergence >test-failed -double-vote");
    assert!(outline("commit index=9 server=1 b != server=0 a").contains(" test-failed -"));
}

#[test]
fn a_panic_leads_with_its_request_and_callers_and_without_the_lock_that_it_left() {
    let report = check(
        r#"{"ts":5,"test":"t","peer":1,"kind":"snapshot","last_index":9,"last_term":1,"how":"taken"}
        {"ts":6,"test":"t","peer":1,"task":3,"kind":"rpc.recv","rpc":1,"method":"AppendEntries","from":0,"prev_index":8}
        {"ts":7,"test":"t","peer":1,"task":3,"kind":"lock.acquire","lock":"mu"}
        {"ts":8,"test":"t","peer":1,"task":4,"kind":"lock.wait","lock":"mu"}
        {"ts":9,"test":"t","peer":1,"task":3,"kind":"log","topic":"panic","msg":"index out of range [-1]","src":"log.go:5"}
        {"ts":10,"test":"t","peer":1,"task":3,"kind":"log","topic":"stack","msg":"called from AppendEntries","src":"raft.go:70"}
        {"ts":11,"test":"t","peer":1,"task":3,"kind":"task.end","how":"panic: index out of range [-1]"}"#,
        "one(1) failed to reach agreement",
        &["task-panicked", "lock-never-released", "stuck-task"],
    );
    assert_eq!(outline(&report), "task-panicked >test-failed -double-vote");
    let text = text(&report);
    for part in ["prev_index=8", "raft.go:70", "snapshot index 9"] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn a_task_that_outlives_its_peer_does_not_explain_a_wrong_value() {
    let sleep =
        |ts| format!("{{\"ts\":{ts},\"test\":\"t\",\"peer\":1,\"task\":2,\"kind\":\"sleep\",\"src\":\"raft.go:3\"}}\n");
    let stop = r#"{"ts":6,"test":"t","peer":1,"task":1,"kind":"peer.stop","how":"killed"}"#;
    let events = format!("{}{stop}\n{}", sleep(5), (7..20).map(sleep).collect::<String>());
    let report = check(&events, "duplicate element x in Append result", &["task-outlives-kill"]);
    assert_eq!(outline(&report), "-double-vote test-failed -task-outlives-kill");
}

#[test]
fn an_entry_that_is_under_way_when_the_run_is_stopped_is_no_hint() {
    let text = |appended: u64| {
        let events = format!(
            r#"{{"ts":{appended},"test":"t","peer":0,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
            {{"ts":3000000000,"test":"t","task":1,"kind":"op.call","client":1,"op":"get"}}
            {{"ts":4999999990,"test":"t","task":1,"kind":"rpc.send","rpc":1,"method":"Get","to":0}}
            {{"ts":4999999999,"test":"t","task":1,"kind":"rpc.return","rpc":1,"method":"Get","outcome":"ok","Err":"none"}}"#
        );
        text(&check(&events, "test timed out", &[]))
    };
    let (stalled, flowing) = (text(5), text(4_999_000_000));
    assert!(stalled.contains("entry 1 was not stored on"), "{stalled}");
    assert!(!flowing.contains("entry 1") && flowing.contains("Get has not returned after 2 s"), "{flowing}");
    assert!(flowing.contains("Err="), "{flowing}");
}

#[test]
fn a_cluster_without_a_majority_is_no_hint() {
    let events = r#"{"ts":5,"test":"t","peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":6,"test":"t","kind":"fault","what":"disconnect","peers":[1,2]}"#;
    assert_eq!(&*check(events, "one(1) failed to reach agreement", &[]).findings[0].fix, "cause unknown");
}

#[test]
fn a_wrong_get_state_explains_two_leaders() {
    let returns = |peer: u32, term: u32| {
        let events = format!(
            r#"{{"ts":5,"test":"t","peer":{peer},"term":2,"kind":"role","role":"follower"}}
            {{"ts":4999999999,"test":"t","peer":{peer},"task":1,"term":2,"kind":"log","returned_term":{term},"returned_leader":true}}"#
        );
        check(&events, "term 2 has 2 (>1) leaders", &["invalid-step"])
    };
    assert_eq!(outline(&returns(0, 2)), "invalid-step >test-failed -double-vote");
    assert!(text(&returns(0, 2)).contains("GetState of peer 0 returns (2, true), but peer 0 is a follower in term 2"));
    assert_eq!(outline(&returns(0, 1)), "-double-vote test-failed", "it did lead term 1");
}

#[test]
fn a_wrong_request_is_no_proven_cause_of_an_exit_over_its_reply() {
    let events = r#"{"ts":5,"test":"t","peer":3,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":5,"test":"t","peer":3,"term":2,"kind":"role","role":"leader"}
        {"ts":5,"test":"t","peer":3,"term":2,"kind":"log.append","first":1,"entries":[{"term":2}]}
        {"ts":6,"test":"t","peer":1,"task":3,"term":2,"kind":"peer.start","how":"fresh"}
        {"ts":7,"test":"t","peer":3,"task":2,"term":2,"kind":"rpc.send","rpc":1,"to":1,"prev_index":0,"count":2}
        {"ts":8,"test":"t","peer":1,"task":3,"term":2,"kind":"rpc.recv","rpc":1}
        {"ts":9,"test":"t","peer":1,"task":3,"term":2,"kind":"log.append","first":1,"entries":[{"term":0},{"term":2}]}
        {"ts":10,"test":"t","peer":1,"task":3,"term":2,"kind":"rpc.reply","rpc":1,"success":true}
        {"ts":11,"test":"t","peer":3,"task":2,"term":2,"kind":"rpc.return","rpc":1,"outcome":"ok"}
        {"ts":12,"test":"t","peer":3,"task":2,"kind":"log","topic":"panic","msg":"bad ack","status":1}
        {"ts":13,"test":"t","peer":3,"task":2,"kind":"task.end","how":"panic: bad ack"}"#;
    let report = check(events, "", &["task-panicked", "invalid-step"]);
    assert_eq!(outline(&report), "-invalid-step task-panicked >test-failed -double-vote");
    assert!(text(&report).contains("sends entries up to index 2, but its own log ends at index 1"));
}

#[test]
fn a_wrong_step_whose_reply_ends_in_a_panic_comes_before_that_panic() {
    let outline = |rpc: u32| {
        let events = format!(
            r#"{{"ts":5,"test":"t","peer":1,"task":3,"term":0,"kind":"peer.start","how":"fresh"}}
            {{"ts":6,"test":"t","peer":0,"task":2,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1}}
            {{"ts":7,"test":"t","peer":1,"task":3,"kind":"rpc.recv","rpc":1}}
            {{"ts":8,"test":"t","peer":1,"task":3,"term":1,"kind":"log.append","first":1,"entries":[{{"term":1}}]}}
            {{"ts":9,"test":"t","peer":1,"task":3,"term":1,"kind":"commit","index":4}}
            {{"ts":10,"test":"t","peer":1,"task":3,"kind":"rpc.reply","rpc":1,"success":true}}
            {{"ts":11,"test":"t","peer":0,"task":2,"kind":"rpc.return","rpc":{rpc},"outcome":"ok"}}
            {{"ts":12,"test":"t","peer":0,"task":2,"kind":"log","topic":"panic","msg":"index out of range [4]"}}
            {{"ts":13,"test":"t","peer":0,"task":2,"kind":"task.end","how":"panic: index out of range [4]"}}"#
        );
        outline(&check(&events, "", &["task-panicked", "commit-beyond-log"]))
    };
    assert_eq!(outline(1), "-commit-beyond-log task-panicked >test-failed -double-vote");
    assert_eq!(outline(2), "task-panicked >test-failed -double-vote -commit-beyond-log");
}

#[test]
fn a_lock_that_a_failed_assertion_keeps_the_test_from_releasing_is_no_finding() {
    let detectors = |src: &str| {
        let trace = trace_from_jsonl(&format!(
            r#"{GO}
            {{"ts":1,"test":"t","task":1,"kind":"test.begin","name":"t"}}
            {{"ts":2,"test":"t","task":1,"kind":"lock.acquire","lock":"m","src":"{src}"}}
            {{"ts":3,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"not equal","src":"a_test.go:9"}}
            {{"ts":4,"test":"t","task":1,"kind":"task.end","how":"ok"}}
            {{"ts":5,"test":"t","task":2,"kind":"lock.wait","lock":"m","src":"a.go:20"}}
            {{"ts":6,"kind":"process.end","how":"exit 1"}}"#
        ));
        Vec::from_iter(report::check(&trace, &[], &Options::default()).findings.iter().map(|it| it.detector))
    };
    assert_eq!(detectors("a_test.go:8"), ["test-failed"]);
    assert!(detectors("a.go:8").contains(&"lock-never-released"));
}

#[test]
fn a_hang_in_the_cleanup_of_a_failed_test_is_not_its_cause() {
    let trace = trace_from_jsonl(&format!(
        r#"{GO}
        {{"ts":1,"test":"t","task":1,"kind":"test.begin","name":"t"}}
        {{"ts":2,"test":"t","task":2,"kind":"lock.acquire","lock":"m","src":"a.go:8"}}
        {{"ts":3,"test":"t","task":2,"kind":"task.end","how":"ok"}}
        {{"ts":4,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"timed out","src":"a_test.go:9"}}
        {{"ts":5,"test":"t","task":1,"kind":"lock.wait","lock":"m","src":"a.go:20"}}
        {{"ts":6,"kind":"process.end","how":"exit 1"}}"#
    ));
    let report = report::check(&trace, &[], &Options::default());
    assert!(report.findings.len() > 1 && report.findings[0].detector == "test-failed", "{}", outline(&report));
    assert!(report.findings[0].caused_by.is_empty());
}

#[test]
fn a_panic_in_a_rust_lab_explains_a_lack_of_progress_if_its_peer_stops() {
    let is_cause = |later: &str, why: &str| {
        let trace = trace_from_jsonl(&format!(
            r#"{{"peerscope":1,"unit":"ns","meta":{{"language":"rust","lab":true}}}}
            {{"ts":1,"test":"t","task":1,"kind":"test.begin","name":"t"}}
            {{"ts":2,"test":"t","peer":1,"task":2,"kind":"log","topic":"panic","msg":"overflow","src":"mod.rs:5"}}
            {{"ts":3,"test":"t","peer":1,"task":2,"kind":"task.end","how":"panic: overflow"}}
            {later}
            {{"ts":9,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"{why}","src":"config.rs:9"}}"#
        ));
        let only = ["task-panicked", "test-failed"].map(String::from).into();
        outline(&report::check(&trace, &[], &Options { only, ..Options::default() })) == "task-panicked >test-failed"
    };
    let commit = r#"{"ts":4,"test":"t","peer":1,"task":3,"term":1,"kind":"commit","index":1}"#;
    assert!(is_cause("", "one(1) failed to reach agreement"));
    assert!(!is_cause(commit, "one(1) failed to reach agreement"));
    assert!(!is_cause("", "commit index=1 server=1 b != server=0 a"));
}

#[test]
fn the_first_line_says_that_a_failure_is_of_another_test_than_the_finding() {
    let report_with_votes_in = |tests: &[&str]| {
        let mut events = String::new();
        for (test, term) in tests.iter().zip(1..) {
            let vote =
                format!(r#""ts":{term},"test":"{test}","peer":2,"term":{term},"kind":"vote","src":"raft.go:10""#);
            events += &format!("{{{vote},\"for\":0}}\n{{{vote},\"for\":1}}\n");
        }
        events += r#"{"ts":9,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no","src":"a_test.go:9"}"#;
        text(&report::check(&trace_from_jsonl(&events), &[], &Options::default()))
    };
    for (tests, relation) in [(["a", "b"], "in another test"), (["a", "t"], "with no proven link to it")] {
        let text = report_with_votes_in(&tests);
        assert!(text.contains(&format!("first: double-vote at raft.go:10; {relation}: test-failed at")), "{text}");
    }
}

#[test]
fn a_rule_of_another_test_leads_but_one_that_is_broken_after_the_failure_does_not() {
    let outline = |voters_test: &str| {
        let trace = trace_from_jsonl(&format!(
            r#"{{"ts":1,"test":"t","task":1,"kind":"test.begin","name":"t"}}
            {{"ts":2,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no","src":"a_test.go:9"}}
            {{"ts":3,"test":"{voters_test}","peer":2,"term":1,"kind":"vote","for":0,"src":"raft.go:10"}}
            {{"ts":4,"test":"{voters_test}","peer":2,"term":1,"kind":"vote","for":1,"src":"raft.go:10"}}"#
        ));
        outline(&report::check(&trace, &[], &Options::default()))
    };
    assert_eq!(outline("other"), "double-vote test-failed");
    assert_eq!(outline("t"), "test-failed -double-vote");
}
