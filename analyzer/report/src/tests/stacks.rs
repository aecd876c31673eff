//! Tests that a blocked task gets the user's own line: from its stack in Go, and by advice in Rust.

use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::read::{Problem, ProblemKind};
use peerscope_trace::testing::trace_from_jsonl;

use crate::report::stuck::{StuckReport, WIDTH};
use crate::report::{self, FindingNote, Options, Style};

/// Task 1 blocks in a dependency under a lock, for which task 2 waits in a helper. Times are in ns.
const EVENTS: &str = r#"
    {"ts":10,"test":"t","task":1,"kind":"test.begin","name":"t"}
    {"ts":20,"test":"t","task":1,"kind":"lock.acquire","lock":"mu","src":"store.go:21"}
    {"ts":30,"test":"t","task":2,"kind":"lock.wait","lock":"mu","src":"helper.go:5"}
    {"ts":40,"test":"t","task":3,"kind":"log","msg":"tick"}"#;

fn stopped(stacks: &str) -> Trace {
    let meta = format!(r#""language":"go","stopped_at":5000000000,"stopped_why":"time-limit",{stacks}"#);
    trace_from_jsonl(&format!(r#"{{"peerscope":1,"unit":"ns","meta":{{{meta}}}}}{EVENTS}"#))
}

const STACKS: &str = concat!(
    r#""stacks_900":[{"task":1,"after":20,"lines":["store.go:24","a_test.go:9"],"blocked_in":"queue.Do"}],"#,
    r#""stacks_500":[{"task":1,"after":20,"lines":["store.go:22"]},"#,
    r#"{"task":2,"after":30,"wait_since":30,"lines":["helper.go:5","save.go:7"]}]"#,
);

fn finding(trace: &Trace, detector: &str) -> FindingNote {
    let killed = Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: String::new() };
    let findings = report::check(trace, &[killed], &Options::default()).findings;
    findings.into_iter().find(|finding| finding.detector == detector).expect(detector)
}

fn stuck(trace: &Trace, at: Option<EventId>) -> String {
    let mut out = Vec::new();
    StuckReport::new(trace, &[], at).write_text(&mut out, Style::Plain, 2 * WIDTH).expect("text");
    String::from_utf8(out).expect("UTF-8")
}

#[test]
fn a_hang_is_at_the_line_that_the_latest_stack_shows() {
    let overdue = finding(&stopped(STACKS), "overdue-wait");
    assert!(overdue.title.contains("held by task 1, which is blocked in `queue.Do` at store.go:24"), "{overdue:?}");
    assert_eq!(overdue.src(), Some("store.go:24"));
    let texts = Vec::from_iter(overdue.witnesses.iter().map(|witness| witness.text.as_str()));
    let blocked = "task 1 is blocked in `queue.Do`, called from a_test.go:9";
    assert_eq!(texts[1..], [blocked, "task 2 has waited 5 s for lock `mu`, called from save.go:7"]);
}

#[test]
fn stuck_shows_the_stacks_that_were_taken_by_its_moment() {
    let trace = stopped(STACKS);
    let text = stuck(&trace, None);
    for part in [
        "blocked by task 1, which is blocked in `queue.Do` at store.go:24\n",
        "at helper.go:5, called from save.go:7\n",
        "      is blocked in `queue.Do` at store.go:24, called from a_test.go:9\n",
    ] {
        assert!(text.contains(part), "{part}\n{text}");
    }
    let earlier = stuck(&trace, Some(EventId(2)));
    assert!(earlier.contains("blocked by task 1, which is running, or blocked in untracked code"), "{earlier}");
}

#[test]
fn a_stack_that_is_outdated_or_malformed_is_not_shown() {
    let trace = stopped(concat!(
        r#""stacks_15":[{"task":1,"after":10,"lines":["old.go:1"],"blocked_in":"os.Open"},"#,
        r#"{"task":2,"after":12,"wait_since":12,"lines":["helper.go:5","old.go:2"]}],"#,
        r#""stacks_900":[7,{"task":9,"after":20,"lines":["old.go:3"]},{"task":2,"after":30,"wait_since":30,"lines":[]}],"#,
        r#""stacks_x":"old.go:4""#,
    ));
    let shown = format!("{:?}{}", finding(&trace, "overdue-wait"), stuck(&trace, None));
    assert!(shown.contains("was last seen 5 s earlier") && !shown.contains("old.go"), "{shown}");
}

#[test]
fn a_group_that_never_finishes_shows_the_request_and_the_wait_of_its_member() {
    let trace = trace_from_jsonl(
        r#"{"peerscope":1,"unit":"ns","meta":{"tasks":"all","stopped_at":5000000000,"stopped_why":"hang"}}
        {"ts":1,"test":"t","task":1,"kind":"test.begin","name":"t"}
        {"ts":2,"test":"t","task":1,"kind":"chan.new","chan":"requests","capacity":8}
        {"ts":3,"test":"t","task":1,"kind":"group.add","group":"workers","n":1,"now":1,"src":"node.go:18"}
        {"ts":4,"test":"t","task":1,"kind":"task.spawn","child":2,"src":"node.go:19"}
        {"ts":5,"test":"t","task":2,"kind":"task.begin"}
        {"ts":6,"test":"t","task":1,"kind":"group.wait","group":"workers","src":"node.go:38"}
        {"ts":7,"test":"t","task":2,"kind":"chan.new","chan":"done","capacity":1}
        {"ts":8,"test":"t","task":2,"kind":"chan.sent","chan":"requests","seq":1,"src":"snapshot.go:8"}
        {"ts":9,"test":"t","task":2,"kind":"chan.recv","chan":"done","src":"node.go:8"}"#,
    );
    let witnesses = finding(&trace, "wait-group-never-done").witnesses;
    let lines = Vec::from_iter(witnesses.iter().filter_map(|witness| witness.src.as_deref()));
    assert_eq!(lines, ["node.go:18", "node.go:38", "snapshot.go:8", "node.go:8"]);
}

#[test]
fn a_rust_lock_with_one_line_for_all_holds_gets_the_advice_to_track_callers() {
    let fix = |earlier: &str, line: &str| {
        let trace = trace_from_jsonl(&format!(
            r#"{{"ts":1,"task":1,"kind":"lock.acquire","lock":"items","src":"{earlier}"}}
            {{"ts":2,"task":1,"kind":"lock.release","lock":"items"}}
            {{"ts":3,"task":1,"kind":"lock.acquire","lock":"items","src":"{line}"}}
            {{"ts":4,"task":1,"kind":"lock.wait","lock":"items","src":"{line}"}}"#
        ));
        finding(&trace, "self-deadlock").fix.to_string()
    };
    let advice =
        "a.rs:9 takes every hold of lock `items`; if it is in a helper, add `#[track_caller]` to see the callers";
    assert_eq!(fix("a.rs:9", "a.rs:9"), advice);
    assert_eq!(fix("a.rs:2", "a.rs:9"), "");
    assert_eq!(fix("a.go:9", "a.go:9"), "");
}
