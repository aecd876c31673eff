//! Tests of the processes that a test starts.

use std::fs;

use serde_json::json;

use crate::common::Stage;
use crate::test_command::{expect, with_go, write_process, write_trace};

#[test]
fn a_child_process_counts_only_if_it_is_a_daemon_or_its_test_failed() {
    let stage = Stage::new();
    for (verdict, is_daemon, status, part) in [
        ("pass", false, 0, "a child process of a test that passed"),
        ("pass", true, 1, "two-leaders-in-term"),
        ("fail", false, 1, "two-leaders-in-term"),
    ] {
        write_trace(&stage, "parent.jsonl", &[("TestA", verdict, &[])]);
        let meta = json!({"parent": 1, "parent_test": "TestA", "daemon": is_daemon});
        write_process(&stage, "child.jsonl", meta, &[("TestHelper", "pass", &[0, 1])]);
        let script = "record parent.jsonl 1; record child.jsonl 2";
        let text = expect(&mut with_go(&stage, "test go test", script), status, &[part]);
        assert_eq!(text.contains("FAIL  TestHelper"), is_daemon, "{text}");
        let text = expect(&mut with_go(&stage, "soak -n 1 go test", script), status, &[]);
        assert!(!text.contains("subdirectories"), "{text}");
    }
    expect(&mut stage.peerscope(&["check", "cache/test-runs/1"]), 0, &[]);
}

#[test]
fn a_child_process_belongs_to_the_test_that_was_running_at_its_start() {
    let stage = Stage::new();
    write_trace(&stage, "parent.jsonl", &[("TestA", "pass", &[]), ("TestB", "fail", &[])]);
    write_process(&stage, "child.jsonl", json!({"parent": 1}), &[("TestHelper", "fail", &[])]);
    let child = fs::read_to_string(stage.path("child.jsonl")).unwrap();
    for (start, is_reported) in [(1500, false), (3500, true)] {
        fs::write(stage.path("child.jsonl"), child.replace("_start\":5", &format!("_start\":{start}"))).unwrap();
        let script = "record parent.jsonl 1; record child.jsonl 2; exit 1";
        let text = expect(&mut with_go(&stage, "test go test", script), 1, &["1 passed, 1 failed"]);
        assert_eq!(text.contains("test `TestHelper` failed"), is_reported, "{text}");
    }
}

#[test]
fn a_helper_process_that_only_exits_has_not_failed() {
    let stage = Stage::new();
    write_trace(&stage, "parent.jsonl", &[("TestA", "fail", &[])]);
    for (why, is_reported) in [("the process called os.Exit(1)", false), ("wrong sum", true)] {
        write_process(&stage, "child.jsonl", json!({"parent": 1}), &[("TestHelper", "fail", &[])]);
        let child = fs::read_to_string(stage.path("child.jsonl")).unwrap();
        fs::write(stage.path("child.jsonl"), child.replace(r#""fail""#, &format!(r#""fail","why":"{why}""#))).unwrap();
        let script = "record parent.jsonl 1; record child.jsonl 2; exit 1";
        let text = expect(&mut with_go(&stage, "test go test", script), 1, &["1 failed"]);
        assert_eq!(text.contains("test `TestHelper` failed"), is_reported, "{text}");
    }
}
