//! Tests what `peerscope check` says about plain logs with no settings, and that commands take a folder of them.

use std::path::Path;

use serde_json::{Value, json};

use crate::common::{Folder, Run, peerscope};

/// Runs a command on a folder with one log for each node. A line is its second, a space, and its text.
fn run(command: &str, nodes: &[&[&str]]) -> Run {
    let folder = Folder::new();
    let mut files = Vec::new();
    for (lines, node) in nodes.iter().zip(1..) {
        let text = String::from_iter(lines.iter().map(|line| format!("2026/03/02 10:00:{line}\n")));
        files.push(folder.file(&format!("node{node}.log"), &text));
    }
    let folder = Path::new(&files[0]).parent().and_then(Path::to_str).expect("the folder");
    peerscope(&Vec::from_iter(command.split(' ').chain([folder])))
}

fn logs_of(nodes: &[&[&str]]) -> Value {
    let report: Value = serde_json::from_str(&run("check --format json", nodes).out).expect("JSON");
    report["logs"].clone()
}

#[test]
fn two_peers_that_say_they_lead_one_term_are_a_warning() {
    let check = run("check", &[&["03 became leader at term 3"], &["05 won the election in term 3"]]);
    assert_eq!(check.status, 0);
    assert!(check.out.contains("warning [two-leaders-in-term/1]"), "{}", check.out);
    assert!(check.out.contains("peers 1 and 2 both say that they lead term 3"), "{}", check.out);
}

#[test]
fn claims_of_other_terms_runs_or_peers_are_no_finding() {
    let first = ["03 became leader at term 3"];
    for second in [
        &["05 became leader at term 4"][..],
        &["50 became leader at term 3"],
        &["04 became candidate at term 4", "05 became candidate at term 1", "06 became leader at term 3"],
        &["03 term 3 timeout, starting an election", "04 asks for votes in term 4", "05 became leader"],
        &["04 node 1 became leader at term 3"],
        &["04 got a heartbeat of term 3", "05 became leader"],
    ] {
        let out = run("check", &[&first, second]).out;
        assert!(out.starts_with("no findings"), "{second:?}: {out}");
    }
}

#[test]
fn a_silent_leader_counts_until_the_next_election() {
    let one = ["00 starting an election for term 1", "01 became leader"];
    let two = ["10 became candidate at term 2", "14 became leader at term 2", "20 sends a heartbeat"];
    let logs = logs_of(&[&one, &two]);
    let leaders = logs["leaders"].as_array().expect("a list").iter().map(|it| json!([it["term"], it["peer"]]));
    assert_eq!(Vec::from_iter(leaders), [json!([1, "1"]), json!([2, "2"])]);
    assert_eq!(logs["without_leader"], json!({"total_ns": 5_000_000_000_u64, "observed_ns": 20_000_000_000_u64}));
    let out = run("check", &[&one, &two]).out;
    assert!(out.contains("term 2: peer 2 from 10:00:14.000") && out.contains("no leader for 5 s of 20 s"), "{out}");
}

#[test]
fn the_time_without_a_leader_is_as_precise_as_the_lines_of_the_roles() {
    let one = ["01 became leader at term 1", "10.215 sends a heartbeat"];
    for (elected, expected) in [("14", "no leader for 4 s of"), ("14.500", "no leader for 4.285 s of")] {
        let out =
            run("check", &[&one, &["10 became candidate at term 2", &format!("{elected} became leader at term 2")]])
                .out;
        assert!(out.contains(expected), "{out}");
    }
}

#[test]
fn a_gap_does_not_deny_what_a_log_may_say_in_other_words() {
    let one = [
        "01 [INFO]  raft: entering candidate state: node=\"Node at a:1 [Candidate]\" term=2",
        "01 [DEBUG] raft: voting for self: term=2",
    ];
    let two = [
        "02 [INFO]  raft: election won: term=3 tally=2",
        "02 [INFO]  raft: entering leader state: leader=\"Node at b:1 [Leader]\"",
    ];
    let out = run("check --verbose", &[&one, &two]).out;
    assert!(out.contains("peer a:1 has no recognized line that shows `vote`"), "{out}");
    assert!(!out.contains("never record"), "{out}");
}

#[test]
fn a_candidate_that_joins_the_leader_does_not_end_its_time() {
    let one = ["00 became leader at term 1"];
    let two = ["01 became candidate at term 1", "02 became follower at term 1", "20 appends an entry"];
    assert_eq!(logs_of(&[&one, &two])["without_leader"]["total_ns"], 0);
}

#[test]
fn error_lines_are_grouped_without_their_values_and_stack_traces() {
    let one = ["01 ERROR [io-1] cannot reach 10.0.0.2 tries=3\n\tat Net.dial(Net.java:8)", "02 ERROR disk is full"];
    let two = ["03 ERROR [main] cannot reach 10.0.0.1 why=refused", "04 WARN cannot reach 10.0.0.1"];
    let errors = logs_of(&[&one, &two])["errors"].clone();
    let groups = errors.as_array().expect("a list").iter().map(|it| json!([it["count"], it["peers"]]));
    assert_eq!(Vec::from_iter(groups), [json!([2, ["1", "2"]]), json!([1, ["1"]])]);
    assert!(
        run("check", &[&one, &two]).out.contains("3 lines of level error:\n  2x by peers 1 and 2: [io-1] cannot reach")
    );
}

#[test]
fn a_fatal_line_fails_the_check_and_a_dump_reports_its_panic_once() {
    let fatal = run("check", &[&["01 FATAL cannot open the log"]]);
    assert_eq!(fatal.status, 1);
    assert!(fatal.out.contains("peer 1 logs a fatal error: cannot open the log"), "{}", fatal.out);

    let dump = "01 PANIC no entry\npanic: no entry\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:5 +0x28";
    let out = run("check", &[&[dump, "09 starts again"]]).out;
    assert!(out.starts_with("1 error; first: task-panicked"), "{out}");
}

#[test]
fn other_commands_take_the_folder_too() {
    let nodes: [&[&str]; 2] = [&["02 second in term 2"], &["01 first in term 1"]];
    let lines = run("log", &nodes).out;
    assert!(lines.find("first") < lines.find("second") && lines.contains("first"), "{lines}");
    assert_eq!(run("log --where term:2", &nodes).out.lines().count(), 2);
    for command in ["info", "stats", "export --table events", "check --each"] {
        assert_eq!(run(command, &nodes).status, 0, "{command}");
    }
}
