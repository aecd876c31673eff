//! Tests `peerscope diff`, which compares passing and failing runs. The cause of a failure must rank first, and timing
//! noise must not count as a difference.

use std::fs;

use serde_json::{Value, json};

use super::common::{Folder, json, peerscope};

fn at(line: usize) -> Value {
    json!({"kind": "log", "msg": "step", "src": format!("a.rs:{line}")})
}

fn failure() -> Value {
    json!({"kind": "process.end", "how": "exit 1"})
}

/// Routine work whose amount and rare branch depend on the seed, followed by `rest`.
fn noisy(seed: usize, rest: &[Value]) -> Vec<Value> {
    [&[at(100 + seed % 3)][..], &vec![at(1); 10 + seed * 40], rest].concat()
}

fn write(folder: &Folder, side: &str, runs: &[Vec<Value>]) -> String {
    for (run, events) in runs.iter().enumerate() {
        let mut text = String::from("{\"peerscope\":1,\"unit\":\"ns\"}\n");
        for (index, mut event) in events.iter().cloned().enumerate() {
            event["ts"] = json!(index * side.len());
            event["task"] = json!(side);
            event["peer"] = json!(run + side.len());
            text += &format!("{event}\n");
        }
        fs::create_dir_all(folder.path(&format!("{side}/{run}"))).expect("a folder");
        folder.file(&format!("{side}/{run}/t.jsonl"), text);
    }
    folder.path(side)
}

fn diff(good: &[Vec<Value>], bad: &[Vec<Value>], options: &[&str]) -> Value {
    let folder = Folder::new();
    let (good, bad) = (write(&folder, "good", good), write(&folder, "bad", bad));
    let run = peerscope(&[&["diff", "--format", "json", &good, &bad], options].concat());
    let result = json(&run.out);
    assert_eq!(run.status, i32::from(result["differ"] == true));
    result
}

fn set(runs: usize, rest: &[Value]) -> Vec<Vec<Value>> {
    (0..runs).map(|seed| noisy(seed, rest)).collect()
}

#[test]
fn longer_runs_and_rare_branches_are_noise() {
    let runs = set(8, &[]);
    for (good, bad) in [(&runs[..1], &runs[7..]), (&runs[7..], &runs[..1]), (&runs[..4], &runs[4..])] {
        assert_eq!(diff(good, bad, &[])["differ"], false);
    }
    assert_eq!(diff(&runs[..1], &runs[7..], &["--all"])["extra"][0]["src"], "a.rs:101");
}

#[test]
fn contention_is_noise() {
    let events =
        ["lock.wait", "lock.acquire", "lock.release"].map(|kind| json!({"kind": kind, "lock": 1, "src": "a.rs:1"}));
    assert_eq!(diff(&[events[1..].to_vec()], &[events.to_vec()], &[])["differ"], false);
}

#[test]
fn the_cause_ranks_above_noise_and_consequences() {
    let result = diff(&set(5, &[at(2)]), &set(2, &[at(9), at(3), at(3), failure()]), &[]);
    assert_eq!([&result["extra"][0]["src"], &result["extra"][1]["src"]], ["a.rs:9", "a.rs:3"]);
    assert_eq!([&result["missing"][0]["src"], &result["failures"][0]["what"]], ["a.rs:2", "exit 1"]);
}

#[test]
fn without_a_failure_a_difference_needs_many_runs_a_large_count_or_no_noise() {
    for (good, bad) in [
        (set(8, &[]), set(8, &[at(9)])),
        (vec![noisy(0, &[at(9)])], vec![noisy(1, &vec![at(9); 200])]),
        (vec![vec![at(1)]], vec![vec![at(1), at(9)]]),
    ] {
        let result = diff(&good, &bad, &[]);
        assert_eq!(json!([result["differ"], result["extra"][0]["src"]]), json!([true, "a.rs:9"]));
    }
}

#[test]
fn transitions_outcomes_and_skipped_lines_are_compared() {
    let roles = |roles: [&str; 3]| roles.map(|role| json!({"kind": "role", "role": role})).to_vec();
    let progress = |next: u8| [5, next].map(|next| json!({"kind": "progress", "of": 1, "next": next})).to_vec();
    let call = |outcome: &str| {
        vec![
            json!({"kind": "rpc.send", "rpc": 1, "method": "Get"}),
            json!({"kind": "rpc.return", "rpc": 1, "outcome": outcome}),
        ]
    };
    for (good, mut bad, expected) in [
        (
            roles(["follower", "candidate", "leader"]),
            roles(["follower", "leader", "candidate"]),
            "role follower -> leader",
        ),
        (progress(6), progress(4), "progress: next decreases"),
        (call("ok"), call("timeout"), "rpc.return Get timeout"),
        (vec![at(2), at(3), at(4)], vec![at(2), at(4)], "log directly after a.rs:2, such as \"step\""),
    ] {
        bad.push(failure());
        assert_eq!(diff(&set(3, &good), &set(3, &bad), &[])["extra"][0]["what"], expected);
    }
}

#[test]
fn the_symptoms_of_one_incident_do_not_crowd_out_the_next() {
    let [send, recv] = ["msg.send", "msg.recv"].map(|kind| json!({"kind": kind, "msg": 1, "method": "Abort"}));
    let result = diff(&set(3, &[]), &set(3, &[send, recv, at(9), failure()]), &[]);
    assert_eq!([&result["extra"][0]["what"], &result["extra"][1]["src"]], ["msg.send Abort", "a.rs:9"]);
}

#[test]
fn tests_are_compared_by_name() {
    let within = |test: &str, line: usize| json!({"kind": "log", "test": test, "src": format!("a.rs:{line}")});
    let result = diff(&[vec![within("a", 1), within("b", 2)]], &[vec![within("a", 1), within("a", 2)]], &[]);
    assert_eq!([&result["extra"][0]["test"], &result["extra"][0]["src"]], ["a", "a.rs:2"]);
    assert_eq!(result["notes"], json!(["not compared: only good runs have test b"]));
    assert_eq!(diff(&[vec![within("a", 1)]], &[vec![within("b", 2)]], &[])["extra"][0]["src"], "a.rs:2");
}

#[test]
fn moved_lines_are_noticed_and_can_be_ignored() {
    let version = |shift: usize| [(1..9).map(|line| at(line * 10 + shift)).collect()];
    assert!(diff(&version(0), &version(3), &[])["notes"].to_string().contains("--ignore-lines"));
    assert_eq!(diff(&version(0), &version(3), &["--ignore-lines"])["differ"], false);
}

#[test]
fn text_fits_one_screen_and_bad_paths_are_named() {
    let folder = Folder::new();
    let events = (1..200).map(|line| json!({"kind": "x\u{1b}[2J", "src": format!("\u{1b}.rs:{line}")})).collect();
    let (good, bad) = (write(&folder, "good", &[(1..200).map(at).collect()]), write(&folder, "bad", &[events]));
    let run = peerscope(&["diff", &good, &bad]);
    assert!(run.status == 1 && run.out.lines().count() <= 24 && !run.out.contains('\u{1b}'), "{}", run.out);
    for args in [&["diff", &good][..], &["diff", &good, "absent"], &["diff", &good, &folder.file("x.jsonl", "x")]] {
        let run = peerscope(args);
        assert!(run.status == 2 && run.err.contains(args[args.len() - 1]), "{}", run.err);
    }
}
