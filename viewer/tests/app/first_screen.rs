//! What a file opens on, in a window of 1280 × 720.

use std::path::Path;

use egui_kittest::kittest::Queryable;
use peerscope_viewer::args::At;

use super::common::{Folder, TWO_LEADERS, Viewer};

/// The output of a lab's test, in which three peers store 100 entries each.
fn lab_log(ending: &str) -> Viewer {
    let line =
        |number: usize| format!("{:06} LOG1 S{} stores entry {}\n", 10 * number + 10, number % 3, number / 3 + 1);
    let log = format!("Test: basic (3A) ...\n{}{ending}", String::from_iter((0..300).map(line)));
    let mut viewer = Viewer::of_size([1280.0, 720.0]);
    viewer.load(&[&Folder::new().file("raft.log", log)], None);
    viewer.settle();
    viewer
}

fn has_row(viewer: &Viewer, end: &str) -> bool {
    viewer.rows().iter().any(|row| row.ends_with(end))
}

#[test]
fn the_log_of_a_passing_test_opens_at_its_start_with_a_column_for_each_peer() {
    let viewer = lab_log("  ... Passed --   3.0  3  100   2000    3\nPASS\nok  \t6.5840/raft\t3.1s\n");
    assert!(has_row(&viewer, "stores entry 1") && viewer.rows().len() > 12, "{:?}", viewer.rows());
    assert!(!viewer.shows("Wait-for graph"), "a log has no tasks");
    for peer in 0..3 {
        assert!(viewer.rows().iter().any(|row| row.starts_with(&format!("peer {peer}: "))));
    }
}

#[test]
fn the_log_of_a_failed_test_opens_at_the_failure() {
    let viewer = lab_log("--- FAIL: TestBasic3A (3.00s)\n    test_test.go:40: no agreement\nFAIL\nexit status 1\n");
    assert!(has_row(&viewer, "stores entry 100") && !has_row(&viewer, "stores entry 1"), "{:?}", viewer.rows());
    assert!(viewer.shows("failed: test_test.go:40: no agreement"));
}

#[test]
fn a_proved_bug_opens_on_its_story_even_if_there_are_log_lines() {
    let line = r#"{"ts":99999999,"peer":0,"kind":"log","msg":"hello"}"#;
    let viewer = Viewer::laptop(&format!("{TWO_LEADERS}{line}\n"));
    assert!(viewer.shows("step 1: ") && !viewer.shows("peer 0: hello"));
}

#[test]
fn a_log_with_a_filter_opens_on_its_matching_lines() {
    let folder = Folder::new();
    let log = folder.file("out.log", "10:00:00 S0 votes\n10:00:01 S1 leads\n10:00:02 S0 follows\n");
    let picture = folder.path("out.svg");
    let mut viewer = std::process::Command::new(env!("CARGO_BIN_EXE_peerscope-viewer"));
    assert!(viewer.arg(log).args(["--where", "leads", "--svg"]).arg(&picture).status().unwrap().success());
    let svg = std::fs::read_to_string(picture).unwrap();
    assert!(svg.contains("S1 leads") && !svg.contains("S0 votes"));
    assert!(svg.contains(">10:00:01.000000<"), "the line has its time of day");
}

#[test]
fn the_log_and_the_failed_calls_are_at_the_cursor_of_a_failure() {
    let line =
        |ts: u32, rest: &str| format!("{{\"ts\":{ts},\"test\":\"t\",\"peer\":0,\"task\":1,\"term\":1,{rest}}}\n");
    let mut trace = String::from("{\"peerscope\":1,\"unit\":\"ms\"}\n");
    trace += &line(0, r#""kind":"test.begin","name":"t""#);
    trace += &line(1, r#""kind":"commit","index":0"#);
    for n in 1..100 {
        trace += &line(10 * n, &format!(r#""kind":"rpc.send","rpc":{n},"method":"Call{n}","to":1"#));
        trace += &line(10 * n + 1, &format!(r#""kind":"rpc.return","rpc":{n},"outcome":"dropped""#));
        trace += &line(10 * n + 2, &format!(r#""kind":"log","msg":"line {n}""#));
    }
    trace += &line(1000, r#""kind":"test.end","verdict":"fail","why":"no agreement""#);
    let mut viewer = Viewer::of_size([1280.0, 720.0]);
    viewer.load(&[&Folder::new().file("lab.jsonl", trace)], Some(At::Finding("test-failed/1".into())));
    viewer.tab("Log");
    assert!(has_row(&viewer, "line 99"), "{:?}", viewer.rows());
    viewer.tab("Calls");
    viewer.click("Failed");
    assert!(viewer.shows("Call99, ") && !viewer.shows("Call1, "), "{:?}", viewer.rows());
}

#[test]
fn a_deadlock_on_a_laptop_has_a_row_for_each_task_and_none_that_repeats_a_lock() {
    let trace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/tests/reports/raft-lock-across-rpc.buggy.jsonl");
    // The harness has a margin of 8 points, which a window does not.
    let mut viewer = Viewer::of_size([1280.0 + 16.0, 720.0 + 16.0]);
    viewer.load(&[&trace], Some(At::Finding("distributed-deadlock/1".into())));
    let rows = |name: &str| viewer.0.query_all_by_label_contains(&format!("lane {name}")).count();
    assert_eq!([rows("vote "), rows("handler "), rows("Mutex")], [2, 2, 0]);
}
