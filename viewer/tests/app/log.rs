//! Reading the user's log lines, and the details of an event, in a window of 1280 × 720.

use eframe::egui::Key;
use peerscope_trace::model::EventId;

use super::common::{COMMIT, Folder, TWO_LEADERS, Viewer};

#[test]
fn the_log_fills_the_window_with_the_lines_of_five_peers() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.press(Key::Num9);
    assert!(!viewer.shows("Findings") && viewer.rows().len() == 5);
    let lines =
        ["begins 7", "2pc.decide txn=7 commit=true", "reset\\u{1b}[2J", "2pc.decide txn=7 commit=false", "expired"];
    for (peer, line) in lines.into_iter().enumerate() {
        let [heading, line] = [&format!("peer {peer}"), line].map(|text| viewer.painted(text).expect(text));
        assert!((heading.left() - line.left()).abs() < 3.0, "peer {peer}");
    }
    viewer.click("All events (14)");
    assert_eq!(viewer.rows().len(), 14);
    viewer.press(Key::Num9);
    assert!(viewer.shows("Findings"));
}

#[test]
fn keys_step_through_the_filtered_log_and_show_the_details() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.press(Key::Num9);
    viewer.filter("txn==7");
    viewer.press(Key::ArrowDown);
    assert!(["args.txn", "begins {txn}", "a.rs:3"].iter().all(|text| viewer.painted(text).is_some()));
    viewer.press(Key::ArrowDown);
    assert_eq!(viewer.app().state.event, Some(EventId(6)));
    viewer.filter("txn==7 peer:0");
    viewer.click("ballot (1)");
    assert!(viewer.rows().is_empty(), "a toggle does not switch to all events");
    viewer.filter("index=7");
    assert_eq!(viewer.rows(), ["peer 0: commit index=7"], "none of the user's lines matches");
}

#[test]
fn a_finding_does_not_push_the_selected_event_out_of_view() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    viewer.press(Key::Period);
    let number = format!("#{} · ", viewer.app().state.event.unwrap().0);
    assert!(viewer.painted(&number).is_some() && viewer.painted("What led to this?").is_some());
}

#[test]
fn detectors_that_do_not_apply_are_folded() {
    let mut viewer = Viewer::laptop(COMMIT);
    assert!(viewer.shows("Not applicable (") && !viewer.shows("not-linearizable"));
    viewer.press(Key::Num1);
    assert!(viewer.shows("Not applicable (") && !viewer.shows("not-linearizable"));
}

#[test]
fn a_line_of_slog_is_listed_with_its_attributes_but_a_note_of_the_runtime_is_not() {
    let mut viewer = Viewer::laptop(
        r#"{"peerscope":1,"unit":"ms","meta":{"language":"go"}}
        {"ts":1,"peer":0,"kind":"log","topic":"decide","msg":"decided {seq}","args":{"seq":3,"value":"tea"}}
        {"ts":2,"peer":0,"kind":"log","topic":"service","msg":"a note"}
        "#,
    );
    viewer.press(Key::Num9);
    assert_eq!(viewer.rows(), ["peer 0: decided 3 (value=tea)"]);
}

#[test]
fn a_run_opens_on_the_log_if_the_settings_have_it_on() {
    let folder = Folder::new();
    let events = (0..30).map(|ts| format!("{{\"ts\":{ts},\"peer\":0,\"kind\":\"timer.stop\"}}\n"));
    let run = folder.file("run.jsonl", format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", String::from_iter(events)));
    let mut viewer = Viewer::open(&[&run], None);
    assert!(!viewer.shows("One column"));
    viewer.0.state_mut().state.settings.log = true;
    viewer.load(&[&run], None);
    assert!(viewer.shows("One column"));
    viewer.tab("Timeline");
    assert!(!viewer.app().state.settings.log);
}
