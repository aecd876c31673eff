//! Small traces that show which findings damage, an overflow or a guess removes, and which stay.

use crate::common::{Folder, json, peerscope, peerscope_in};

const HEADER: &str = r#"{"peerscope":1,"unit":"ns"}"#;
const TORN: &str = r#""peer":0,"kind":"app"#;

fn apply(index: u32) -> String {
    format!(r#""peer":0,"term":1,"kind":"apply","index":{index}"#)
}

/// Shows that entry 2 is a command, which every peer must apply.
const APPLIED_ELSEWHERE: &str = r#""peer":1,"term":1,"kind":"apply","index":2"#;

/// Shows that no snapshot has replaced entry 2.
const STORED: &str = r#""peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1},{"term":1}]"#;

/// The severities and detectors of the findings in a report.
fn findings(report: &str) -> Vec<String> {
    let text = |finding: &serde_json::Value, key: &str| finding[key].as_str().expect(key).to_owned();
    let findings = json(report)["findings"].as_array().expect("a list").clone();
    findings.iter().map(|it| format!("{} {}", text(it, "severity"), text(it, "detector"))).collect()
}

/// Asserts the findings of the events with these `fields`, before and after a conversion to each format.
#[track_caller]
fn assert_findings(header: &str, fields: &[&str], expected: &[&str]) {
    let fields = fields.iter().chain(&[r#""kind":"process.end","how":"exit 0""#]);
    let lines: String = (1..).zip(fields).map(|(ts, fields)| format!("{{\"ts\":{ts},{fields}}}\n")).collect();
    let folder = Folder::new();
    let paths = [folder.file("a.jsonl", format!("{header}\n{lines}")), folder.path("b.pscope"), folder.path("c.jsonl")];
    for pair in paths.windows(2) {
        assert_eq!(peerscope(&["convert", &pair[0], &pair[1]]).status, 0);
    }
    for path in &paths {
        assert_eq!(findings(&peerscope(&["check", "--format", "json", path]).out), expected, "{path}");
    }
}

#[test]
fn a_torn_line_excuses_only_what_it_can_hide() {
    let gap = ["error apply-gap"];
    assert_findings(HEADER, &[APPLIED_ELSEWHERE, STORED, &apply(1), &apply(3)], &gap);
    assert_findings(HEADER, &[APPLIED_ELSEWHERE, STORED, &apply(1), TORN, &apply(3)], &[]);
    assert_findings(HEADER, &[TORN, APPLIED_ELSEWHERE, TORN, STORED, &apply(1), &apply(3), TORN], &gap);
    let leads = |peer: u32| format!(r#""peer":{peer},"term":1,"kind":"role","role":"leader""#);
    assert_findings(HEADER, &[&leads(0), TORN, &leads(1)], &["error two-leaders-in-term"]);
}

#[test]
fn an_unreadable_field_excuses_only_what_it_can_hide() {
    let unreadable = r#""peer":[0],"term":1,"kind":"apply","index":2"#;
    assert_findings(HEADER, &[APPLIED_ELSEWHERE, STORED, &apply(1), unreadable, &apply(3)], &[]);
    let of_other_peer = r#""peer":2,"term":1,"kind":"apply","index":"two""#;
    assert_findings(HEADER, &[APPLIED_ELSEWHERE, STORED, &apply(1), &apply(3), of_other_peer], &["error apply-gap"]);
}

#[test]
fn an_overflow_may_hide_the_commit_of_a_step() {
    let commit = r#""peer":0,"term":1,"kind":"commit","index":1"#;
    let role = r#""peer":0,"term":2,"kind":"role","role":"follower""#;
    assert_findings(HEADER, &[commit, &apply(1), &apply(2), role], &["error uncommitted-entry-applied"]);
    let full = r#"{"peerscope":1,"unit":"ns","meta":{"lost_events":7}}"#;
    assert_findings(full, &[commit, &apply(1), &apply(2), role], &[]);
    let at_limit = r#""peer":0,"kind":"lost","why":"too many events""#;
    assert_findings(HEADER, &[commit, &apply(1), &apply(2), at_limit], &[]);
}

const RULES: &str = r"
[[rule]]
pattern = 'S(?<peer>\d+) leads T(?<term>\d+)'
kind = 'role'
role = 'leader'
[[rule]]
pattern = 'S(?<peer>\d+) commits (?<index>\d+)'
kind = 'commit'
[[rule]]
pattern = 'S(?<peer>\d+) starts'
kind = 'peer.start'
";

fn findings_of_log(lines: &[&str]) -> Vec<String> {
    let folder = Folder::new();
    folder.file("peerscope.toml", RULES);
    folder.file("run.log", lines.join("\n") + "\n");
    findings(&peerscope_in(folder.0.path(), &["check", "--format", "json", "run.log"]).out)
}

#[test]
fn a_term_that_may_be_a_requests_gives_no_error() {
    let after_election = |line: &str| {
        let won = "level=INFO msg=won node=1 role=leader term=5";
        findings_of_log(&[won, &format!("level=INFO node=1 {line}")])
    };
    assert_eq!(after_election("msg=\"got RequestVote\" role=leader term=3"), ["warning term-regression"]);
    assert_eq!(after_election("msg=\"got RequestVote\" role=leader current_term=3"), ["error term-regression"]);
    assert_eq!(after_election("msg=won term=3 role=leader term=4"), ["warning term-regression"]);
    assert!(after_election("msg=won term=3 role=leader term=6").is_empty());
    assert_eq!(after_election("msg=\"became follower\" role=follower term=3"), ["error term-regression"]);
}

#[test]
fn lines_that_may_be_of_different_tests_give_no_error() {
    let leaders = ["S0 leads T1", "S1 leads T1"];
    let (error, warning) = (["error two-leaders-in-term"], ["warning two-leaders-in-term"]);
    let paused = ["=== RUN   TestA", "=== PAUSE TestA", "=== RUN   TestB", "=== PAUSE TestB", "=== CONT  TestA"];
    assert_eq!(findings_of_log(&[&paused[..], &leaders].concat()), error);
    assert_eq!(findings_of_log(&[&paused[..], &["=== CONT  TestB"], &leaders].concat()), warning);
    assert_eq!(findings_of_log(&[&leaders[..], &["PASS", "ok  \tlab\t0.1s"]].concat()), warning);

    let record = |action: &str, test: &str, output: &str| {
        format!(r#"{{"Action":"{action}","Package":"lab","Test":"{test}","Output":"{output}\n"}}"#)
    };
    let mut records = Vec::from_iter(["TestA", "TestB"].map(|test| record("run", test, "")));
    records.extend(["TestA", "TestB"].map(|test| record("cont", test, "")));
    records.extend(leaders.map(|line| record("output", "TestB", line)));
    records.extend(["TestA", "TestB"].map(|test| record("pass", test, "")));
    assert_eq!(findings_of_log(&Vec::from_iter(records.iter().map(String::as_str))), warning);
}

#[test]
fn an_index_that_a_restart_may_have_reset_gives_no_error() {
    assert_eq!(findings_of_log(&["S0 commits 5", "S0 commits 1"]), ["warning commit-regression"]);
    assert_eq!(findings_of_log(&["S0 starts", "S0 commits 5", "S0 commits 1"]), ["error commit-regression"]);
}
