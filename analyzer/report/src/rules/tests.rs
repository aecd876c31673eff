//! Tests of rules: examples, and a comparison of each form with its definition.

mod naive;

use serde_json::{Value, json};

use crate::facts::Facts;
use crate::model::Trace;
use crate::read::{Problem, ProblemKind};
use crate::report::{self, Options, Report};
use crate::settings::{FILE, Settings};
use crate::testing::trace_from_jsonl;
use crate::words::story::Stories;

/// Reads a file whose rule `r` has these further lines, from line 3.
fn settings(rule: &str) -> Result<Settings, String> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(FILE), format!("[[rule]]\nname = 'r'\n{}", rule.replace("; ", "\n"))).unwrap();
    Settings::nearest(folder.path()).map_err(|error| error.to_string().split_once(FILE).unwrap().1.into())
}

/// Builds a trace from events such as `my.ask peer=0 txn=1`, which are 1 ms apart. Each peer has one task.
fn trace(events: &str) -> Trace {
    let line = |(number, event): (u64, &str)| {
        let mut words = event.split_whitespace();
        let mut line = json!({"ts": number * 1_000_000, "kind": words.next()});
        for (name, value) in words.filter_map(|word| word.split_once('=')) {
            line[name] = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
        }
        line["task"] = line.get("peer").cloned().unwrap_or(json!(99));
        format!("{line}\n")
    };
    trace_from_jsonl(&String::from_iter((0..).zip(events.split(';')).map(line)))
}

fn check(rule: &str, trace: &Trace, problems: &[Problem]) -> Report {
    let only = Options { only: vec!["r".into()], ..Options::default() };
    report::check(trace, problems, &settings(rule).unwrap().under(only).options)
}

/// `expected` is the start of the first finding, or else the end of the first gap. Events that end in `...` are truncated.
#[track_caller]
fn expect(rule: &str, events: &str, expected: &str) {
    let cut = events.ends_with("...").then(|| Problem {
        kind: ProblemKind::CutOff,
        source: None,
        offset: None,
        detail: String::new(),
    });
    let report = check(rule, &trace(events), cut.as_slice());
    match (report.findings.first(), report.gaps.first()) {
        (Some(it), _) => {
            let actual = format!("{}: {}", it.severity.name(), it.title);
            assert!(actual.starts_with(expected), "{actual}");
        }
        (None, Some(gap)) => assert!(gap.why.ends_with(expected), "{}", gap.why),
        (None, None) => assert_eq!((&report.clean[..], expected), (&["r"][..], "clean")),
    }
}

#[test]
fn same_compares_within_a_group_and_a_test() {
    let rule = "each = 'topic:my'; per = 'txn'; same = 'v'";
    expect(
        rule,
        "my.a peer=0 txn=1 v=x; my.a peer=1 txn=1 v=y",
        "error: for txn=1, peer 0 has v=x, but peer 1 has v=y",
    );
    expect(rule, "my.a txn=1 v=1; my.a txn=1 v=\"1\"; my.a txn=2 v=2", "clean");
    expect(rule, "my.a test=a txn=1 v=1; my.a test=b txn=1 v=2", "clean");
    expect(rule, "log test=a; log test=b; my.a txn=1 v=1; my.a txn=1 v=2", "no test; run one test at a time");
    expect(rule, "my.a tx=1 v=1", "have no field `txn` (fields: tx, v)");
    expect(rule, "mine.a", "which matches nothing: no event matches `topic:my`; available: mine");
}

#[test]
fn a_decrease_needs_numbers_and_a_causal_order() {
    let rule = "each = 'topic:my'; never_decreases = ['n', 'id']";
    expect(rule, "my.a n=1 id=5; my.a n=2 id=1; my.a n=2 id=0", "error: n=2 id=1 decreases to n=2 id=0");
    expect(rule, "my.a peer=0 n=2 id=0; my.a peer=1 n=1 id=0", "an order that the trace does not show");
    expect(rule, "my.a n=b id=0", "have no number in `n` (fields: id, n)");
}

#[test]
fn a_forbidden_event_need_not_occur() {
    expect("each = 'topic:my'; at_most = 0", "log", "clean");
    expect("each = 'topic:my'; at_most = 0", "my.a", "error: `topic:my` happens, but must not");
    expect("each = 'topic:my'; per = 'peer'; at_most = 1", "my.a cluster=a peer=0; my.a cluster=b peer=0", "clean");
}

#[test]
fn only_the_programs_own_lines_count_in_a_simulation() {
    for (level, violations) in [("trace", 0), ("debug", 1)] {
        let trace = trace_from_jsonl(&format!(
            r#"{{"peerscope":1,"unit":"ns","meta":{{"simulated":true}}}}
            {{"ts":1,"kind":"log","topic":"clock","level":"{level}"}}"#
        ));
        assert_eq!(check("each = 'topic:clock'; at_most = 0", &trace, &[]).findings.len(), violations);
    }
}

#[test]
fn a_missing_response_counts_only_if_none_could_still_come() {
    let rule = "each = 'kind:my.a'; per = 'txn'; followed_by = 'kind:my.b'";
    let violation = "error: for txn=1, `kind:my.a` is not followed by `kind:my.b`";
    expect(rule, "my.b txn=1; my.a txn=1; my.b txn=2", violation);
    expect(rule, "my.a txn=1 ...", "are still open where the trace is truncated");
    expect(rule, "my.a txn=1; test.end verdict=pass ...", violation);
    expect(rule, "my.a txn=1; test.end verdict=fail", "are still open when their test fails");
    expect(rule, "my.a txn=1; lost events=1", "may be followed by an event that is missing");
    expect(rule, "my.a txn=1; my.b id=1", "have no field `txn` (fields: id)");
    let rule = &format!("{rule}; within = '1ms'");
    expect(rule, "my.a txn=1; log", "still have time when the run ends");
    expect(rule, "my.a txn=1; log; log ...", violation);
    expect(rule, "my.a txn=1; log; my.b txn=1", &format!("{violation} within 1 ms, but after 2 ms"));
}

#[test]
fn an_earlier_event_must_have_been_heard_of() {
    let rule = "each = 'kind:my.b'; preceded_by = 'kind:my.a'; peers = 2";
    let start = "my.a peer=0; my.a peer=0; my.a peer=1";
    let violation = "`kind:my.b` on peer 0 is preceded by `kind:my.a` on 1 peer, and needs 2; no recorded message";
    expect(rule, &format!("{start}; msg.send peer=1 msg=1; msg.recv peer=0 msg=1; my.b peer=0"), "clean");
    expect(rule, &format!("{start}; msg.send peer=1 msg=1; my.b peer=0"), &format!("error: {violation}"));
    expect(rule, &format!("{start}; my.b peer=0"), &format!("info: {violation}"));
    expect(rule, "lost events=1; my.b peer=0", "may be preceded by an event that is missing");
    expect(&format!("{rule}; distinct = 'from'"), "my.a peer=0 from=1; my.a peer=0 from=2; my.b peer=0", "clean");
}

#[test]
fn the_story_has_the_messages_of_the_instance_that_failed() {
    let trace = trace(
        "msg.send peer=0 msg=1 method=Old; msg.recv peer=1 msg=1; my.decide peer=0 txn=1 v=a; my.decide peer=1 txn=1 v=a;
         msg.send peer=0 msg=2 method=Prepare; msg.recv peer=1 msg=2; my.ready peer=1 txn=2;
         my.decide peer=1 txn=2 v=a; my.decide peer=0 txn=2 v=b",
    );
    let report = check("each = 'kind:my.decide'; per = 'txn'; same = 'v'", &trace, &[]);
    let story = Stories::new(&Facts::new(&trace, &[])).of_finding(&report, 0, None).unwrap();
    assert_eq!(Vec::from_iter(story.steps.iter().map(|step| step.event.0)), [4, 5, 6, 7, 8]);
    assert_eq!(Vec::from_iter(story.arrows.iter().map(|arrow| &*arrow.label)), ["Prepare"]);
}

#[test]
fn a_pause_is_in_the_lane_of_its_peer() {
    let trace = trace_from_jsonl(
        r#"{"ts":1,"peer":0,"task":1,"kind":"my.a"}
        {"ts":2,"task":1,"kind":"fault","what":"pause","rule":0,"for":5}
        {"ts":7,"peer":0,"task":1,"kind":"my.a"}"#,
    );
    let report = check("each = 'topic:my'; at_most = 1", &trace, &[]);
    let story = Stories::new(&Facts::new(&trace, &[])).of_finding(&report, 0, None).unwrap();
    assert_eq!((story.steps.len(), story.headings.len()), (3, 1));
}

#[test]
fn a_violation_comes_before_the_failed_test_and_shows_its_fields() {
    let trace = trace(r#"log peer=0 msg=decided args={"v":1}; test.end verdict=fail"#);
    let report = report::check(&trace, &[], &settings("each = 'decided'; at_most = 0").unwrap().options);
    let shown = Vec::from_iter(report.groups().iter().map(|group| &report.findings[group.shown]));
    assert_eq!(shown[0].witnesses[0].text, r#"peer 0 logs "decided" (v=1)"#);
    assert_eq!((shown[1].detector, shown[1].caused_by.len()), ("test-failed", 0));
}

#[test]
fn a_bad_rule_gets_its_line_and_a_remedy() {
    for (rule, expected) in [
        ("same = 'v'", ":1: missing `each`: expected a filter"),
        ("each = 'a'", ":1: the rule requires nothing: add one of same, "),
        ("each = 'term:x'; same = 'v'", ":3: invalid term filter `term:x`: expected"),
        ("each = 'a'; followed-by = 'b'", ":4: unknown key `followed-by` in [[rule]]: did you mean `followed_by`?"),
        ("each = 'a'; same = 'v'; at_most = 1", ":5: the rule has both `same` and `at_most`"),
        ("each = 'a'; same = 'v'; within = '1s'", ":5: `within` needs `followed_by`"),
        ("each = 'a'; followed_by = 'b'; within = 5", ":5: invalid `within`: expected a time in quotes"),
        ("each = 'a'; same = []", ":4: invalid `same`: expected a field's name"),
        ("each = 'a'; at_most = -1", ":4: invalid `at_most`: expected a whole number"),
        ("each = 'a'; at_most = 1; [[rule]]; name = 'r'", ":6: invalid `name`: a detector or another"),
    ] {
        let error = settings(rule).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}
