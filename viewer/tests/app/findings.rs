//! End-to-end tests of how findings are presented: repeated occurrences of a bug, failed tests and unconfirmed deadlock
//! cycles.

use eframe::egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;
use peerscope_viewer::args::At;

use super::common::{Folder, Viewer};

fn open(events: &str, at: Option<At>) -> Viewer {
    let trace = format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{events}\n");
    Viewer::open(&[&Folder::new().file("lab.jsonl", trace)], at)
}

fn selected(viewer: &Viewer) -> &str {
    let report = viewer.app().loaded.as_ref().and_then(|loaded| loaded.report.as_ref()).expect("a report");
    &report.findings[viewer.app().state.finding.expect("a selected finding")].id
}

fn shows(viewer: &Viewer, text: &str) -> bool {
    viewer.0.query_all_by_label_contains(text).next().is_some()
}

#[test]
fn a_bug_is_listed_once_and_every_occurrence_is_reachable() {
    let relock = |(n, file)| {
        format!(
            r#"{{"ts":{n}00,"test":"t{n}","peer":{n},"task":{n},"kind":"lock.acquire","lock":{n},"src":"{file}:1"}}
               {{"ts":{n}50,"test":"t{n}","peer":{n},"task":{n},"kind":"lock.wait","lock":{n},"src":"{file}:2"}}"#
        )
    };
    let events = [(1, "a.rs"), (2, "a.rs"), (3, "a.rs"), (4, "b.rs")].map(relock).join("\n");
    let mut viewer = open(&events, Some(At::Finding("self-deadlock/2".into())));
    assert_eq!(selected(&viewer), "self-deadlock/2");
    assert!(shows(&viewer, "2 errors") && shows(&viewer, "Other occurrences"));

    viewer.0.get_by_label("self-deadlock/3").click_accesskit();
    viewer.0.run_ok();
    assert_eq!(selected(&viewer), "self-deadlock/3");

    viewer.press(Key::N);
    assert_eq!(selected(&viewer), "self-deadlock/4", "N goes to the next bug from any occurrence");

    viewer.press_with(Modifiers::COMMAND, Key::P);
    viewer.field().type_text("self-deadlock/2");
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    assert_eq!(selected(&viewer), "self-deadlock/2");
}

#[test]
fn a_failed_test_opens_at_its_finding() {
    let events = r#"{"ts":1,"test":"t","task":1,"kind":"test.begin"}
        {"ts":2,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no leader"}"#;
    let viewer = open(events, None);
    assert_eq!(selected(&viewer), "test-failed/1");
    assert!(shows(&viewer, "failed, 1 error") && shows(&viewer, "no leader"));
}

#[test]
fn a_cycle_is_unconfirmed_if_another_task_may_release_the_lock() {
    let handoff = r#"{"ts":1,"task":1,"kind":"lock.acquire","lock":"a"}
        {"ts":2,"task":3,"kind":"lock.release","lock":"a"}"#;
    let cycle = r#"{"ts":3,"task":1,"kind":"lock.acquire","lock":"a"}
        {"ts":4,"task":2,"kind":"lock.acquire","lock":"b"}
        {"ts":5,"task":1,"kind":"lock.wait","lock":"b"}
        {"ts":6,"task":2,"kind":"lock.wait","lock":"a"}"#;
    for (events, last, certain) in [(cycle.to_owned(), 3, true), (format!("{handoff}\n{cycle}"), 5, false)] {
        let mut viewer = open(&events, Some(At::Event(last)));
        viewer.tab("Tasks");
        viewer.settle();
        assert_eq!(shows(&viewer, "deadlock cycle: 2 tasks"), certain);
        assert_eq!(shows(&viewer, "wait for each other (unconfirmed"), !certain);
    }
}

#[test]
fn a_bug_without_a_link_to_the_failure_is_not_called_its_root_cause() {
    let events = r#"{"ts":1,"test":"T","task":3,"kind":"test.begin","name":"T"}
        {"ts":2,"test":"T","task":1,"kind":"lock.acquire","lock":1,"seq":1}
        {"ts":3,"test":"T","task":2,"kind":"lock.wait","lock":1}
        {"ts":4,"test":"T","task":1,"kind":"lock.wait","lock":1}
        {"ts":5,"test":"T","task":3,"kind":"test.end","verdict":"fail","why":"got 0"}"#;
    let viewer = open(events, Some(At::Finding("self-deadlock/1".into())));
    assert!(shows(&viewer, "no link to the failure") && shows(&viewer, "led to "));
    assert!(!shows(&viewer, "root cause"));
}
