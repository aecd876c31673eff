//! Tests user-defined invariants: the two-phase commit example, and the findings files that pass their violations to
//! `peerscope check`.

#[path = "../../examples/two_phase_commit/invariant.rs"]
mod example;

use peerscope_report::report::custom;
use peerscope_trace::read;
use serde_json::{Value, json};

use crate::common::{CLEAN, Folder, json, peerscope};

const GOOD: &str = "examples/two_phase_commit/good.jsonl";
const BAD: &str = "examples/two_phase_commit/bad.jsonl";

fn example_findings(folder: &Folder, trace: &str) -> String {
    let (trace, _) = read::read(&[trace.into()]).unwrap();
    let (path, invariants) = (folder.path("2pc.findings.json"), [example::commit_despite_no_vote(&trace)]);
    custom::save(path.as_ref(), &trace, &invariants).unwrap();
    assert_eq!(custom::load(path.as_ref(), &trace).unwrap(), invariants);
    path
}

fn file(folder: &Folder, name: &str, severity: &str, witnesses: Value) -> String {
    let invariant =
        json!({"name": name, "severity": severity, "violations": [{"message": "m", "witnesses": witnesses}]});
    folder.file("my.findings.json", json!({"version": 1, "invariants": [invariant]}).to_string())
}

#[test]
fn the_example_fails_only_the_bad_run() {
    let folder = Folder::new();
    let good = peerscope(&["check", GOOD, &example_findings(&folder, GOOD), "--format", "json"]);
    assert_eq!(good.status, 0, "{}", good.out);
    assert!(json(&good.out)["clean"].as_array().unwrap().contains(&json!("commit-despite-no-vote")));

    assert_eq!(peerscope(&["check", BAD]).status, 0, "no built-in detector knows this bug");
    let bad = peerscope(&["check", BAD, &example_findings(&folder, BAD)]);
    assert_eq!(bad.status, 1);
    for expected in ["commit-despite-no-vote at coordinator.rs:40", "transaction 2 commits", "votes no"] {
        assert!(bad.out.contains(expected), "{}", bad.out);
    }
    assert!(!bad.out.contains("peerscope explain"), "{}", bad.out);
}

#[test]
fn findings_of_another_run_are_rejected() {
    let folder = Folder::new();
    let findings = example_findings(&folder, BAD);
    for trace in [GOOD, &folder.file("clean.jsonl", CLEAN)] {
        let run = peerscope(&["check", trace, &findings]);
        assert!(run.status == 2 && run.err.contains("belongs to another run"), "{}", run.err);
    }
    assert_eq!(peerscope(&["check", &findings]).status, 2);
    assert_eq!(peerscope(&["check", "--each", BAD, &findings]).status, 2);
}

#[test]
fn invalid_invariants_are_rejected() {
    let folder = Folder::new();
    for (name, severity, witnesses, expected) in [
        ("a/b", "error", json!([{"event": 0}]), "expected a name"),
        ("double-vote", "error", json!([{"event": 0}]), "has this name"),
        ("mine", "fatal", json!([{"event": 0}]), "unknown variant `fatal`"),
        ("mine", "error", json!([]), "has no witness"),
        ("mine", "error", json!([{"event": 999, "ts": 1}]), "cites event 999"),
    ] {
        let run = peerscope(&["check", GOOD, &file(&folder, name, severity, witnesses)]);
        assert!(run.status == 2 && run.err.contains("my.findings.json") && run.err.contains(expected), "{}", run.err);
    }
}

#[test]
fn a_byte_order_mark_is_ignored() {
    let folder = Folder::new();
    let findings = folder.file("findings.json", "\u{feff}{\"version\":1,\"invariants\":[]}\r\n");
    assert_eq!(peerscope(&["check", GOOD, &findings]).status, 0);
}

#[test]
fn a_warning_fails_only_if_denied() {
    let folder = Folder::new();
    let findings = file(&folder, "mine", "warning", json!([{"event": 0}]));
    assert_eq!(peerscope(&["check", GOOD, &findings]).status, 0);
    assert_eq!(peerscope(&["check", GOOD, &findings, "--deny", "warning"]).status, 1);
}

#[test]
fn a_violation_explains_a_later_test_failure() {
    let folder = Folder::new();
    let failed = CLEAN.replace(r#""process.end","how":"exit 0""#, r#""test.end","name":"t","verdict":"fail""#);
    let findings = file(&folder, "mine", "error", json!([{"event": 1}]));
    let report = json(&peerscope(&["check", &folder.file("t.jsonl", failed), &findings, "--format", "json"]).out);
    assert_eq!(report["findings"][0]["witnesses"][0]["text"], "moves   5 coins");
    assert_eq!(report["findings"][1]["caused_by"], json!(["mine/1"]));
}

#[test]
fn invariants_are_selected_and_denied_by_name() {
    let folder = Folder::new();
    for (severity, option, status) in [
        ("warning", "--deny=mine", 1),
        ("error", "--only=mine", 1),
        ("error", "--only=raft", 0),
        ("error", "--skip=mine", 0),
        ("error", "--skip=yours", 2),
    ] {
        let findings = file(&folder, "mine", severity, json!([{"event": 0}]));
        assert_eq!(peerscope(&["check", GOOD, &findings, option]).status, status, "{option}");
    }
}
