//! A newcomer's tasks, done with the mouse and text fields alone, in a window of 1280 × 720.

use std::fs;

use eframe::egui::accesskit::Role;
use eframe::egui::{Event, Modifiers, PointerButton, Pos2, Rect, pos2};
use egui_kittest::kittest::Queryable;
use peerscope_trace::model::EventId;

use super::common::{COMMIT, Folder, TWO_LEADERS, Viewer};

/// Task 1 has the lock when the wait of task 3 begins, and task 2 for nearly all of it.
const CONTENDED: &str = r#"{"peerscope":1,"unit":"ms"}
{"ts":0,"peer":0,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
{"ts":1,"peer":0,"task":3,"kind":"lock.wait","lock":"mu"}
{"ts":2,"peer":0,"task":1,"kind":"lock.release","lock":"mu","seq":1}
{"ts":2,"peer":0,"task":2,"kind":"lock.acquire","lock":"mu","seq":2}
{"ts":50,"peer":0,"task":2,"kind":"lock.release","lock":"mu","seq":2}
{"ts":50,"peer":0,"task":3,"kind":"lock.acquire","lock":"mu","seq":3}
{"ts":51,"peer":0,"task":3,"kind":"lock.release","lock":"mu","seq":3}
{"ts":52,"kind":"process.end","how":"exit 0"}
"#;

/// Tests run in the package's folder, so this file serves as the source.
const SELF_DEADLOCK: &str = r#"{"peerscope":1,"unit":"ms"}
{"ts":1,"peer":0,"task":1,"kind":"lock.acquire","lock":"mu","seq":1,"src":"tests/app/mouse.rs:3"}
{"ts":2,"peer":0,"task":1,"kind":"lock.wait","lock":"mu","src":"tests/app/mouse.rs:3"}
{"ts":9000,"kind":"process.end","how":"exit 1"}
"#;

fn right_click_at(viewer: &mut Viewer, pos: Pos2) {
    viewer.0.hover_at(pos);
    viewer.0.step();
    for pressed in [true, false] {
        let button = PointerButton::Secondary;
        viewer.0.event(Event::PointerButton { pos, button, pressed, modifiers: Modifiers::NONE });
    }
    viewer.0.run_ok();
}

fn right_click(viewer: &mut Viewer, label: &str) {
    let area = viewer.0.get_all_by_label_contains(label).next().expect(label).rect();
    right_click_at(viewer, area.center());
}

fn type_filter(viewer: &mut Viewer, text: &str) {
    viewer.click("filter events");
    viewer.field().type_text(text);
    viewer.0.run_ok();
    viewer.settle();
}

#[test]
fn show_the_lines_of_one_peer() {
    let mut viewer = Viewer::laptop(COMMIT);
    viewer.tab("Log");
    right_click(&mut viewer, "peer 0: t1 ballot: begins 7");
    viewer.click("Show only peer 0");
    assert_eq!(viewer.rows(), ["peer 0: t1 leader", "peer 0: t1 ballot: begins 7"]);
    viewer.choose_lines("all peers");
    right_click(&mut viewer, "peer 0: t1 ballot: begins 7");
    viewer.click("Hide peer 0");
    assert!(viewer.rows().len() == 4 && !viewer.shows("begins 7"));
}

#[test]
fn filter_by_text_from_the_first_screen() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    type_filter(&mut viewer, "candidate");
    let rows = viewer.rows();
    assert!(!rows.is_empty() && rows.iter().all(|row| row.ends_with(" candidate")), "{rows:?}");
    viewer.click("clear");
    assert!(viewer.rows().len() > rows.len());
}

#[test]
fn go_from_a_finding_to_its_source_line_and_its_executions() {
    let mut viewer = Viewer::laptop(SELF_DEADLOCK);
    assert_eq!(viewer.painted("use std::fs;"), None);
    right_click(&mut viewer, "⊗ self-deadlock/1");
    viewer.click("Show the source line");
    let line = viewer.painted("use std::fs;").expect("the line can be seen");
    right_click_at(&mut viewer, line.center());
    assert!(viewer.shows("List the executions of line 3") && viewer.shows("Open in editor"));
}

#[test]
fn see_who_held_a_lock() {
    let mut viewer = Viewer::laptop(CONTENDED);
    let lane = viewer.0.get_by_label_contains("lane task 3").rect();
    right_click_at(&mut viewer, pos2(900.0, lane.center().y));
    let [longest, first] = [2, 1].map(|task| viewer.0.get_by_label_contains(&format!("holder: task {task}")).rect());
    assert!(longest.top() < first.top());
    viewer.click("Go to the holder: task 2");
    assert_eq!(viewer.app().state.event, Some(EventId(3)));
}

#[test]
fn go_from_the_statistics_to_all_of_the_longest_wait() {
    let mut lines = Vec::from_iter(CONTENDED.lines());
    lines.insert(5, r#"{"ts":10,"peer":0,"task":4,"kind":"lock.wait","lock":"mu"}"#);
    lines.insert(9, r#"{"ts":51,"peer":0,"task":4,"kind":"lock.acquire","lock":"mu","seq":4}"#);
    let mut viewer = Viewer::laptop(&(lines.join("\n") + "\n"));
    viewer.tab("Locks");
    viewer.click("Contention");
    viewer.0.get_by_label_contains("the longest 49 ms, held by task 2").scroll_to_me();
    viewer.0.run_ok();
    viewer.click("the longest 49 ms, held by task 2");
    let view = viewer.app().state.view;
    assert!(view.contains(1_000_000) && view.contains(50_000_000), "{view:?}");
}

#[test]
fn hide_a_lane_from_the_timeline() {
    let mut viewer = Viewer::laptop(CONTENDED);
    let lane = viewer.0.get_by_label_contains("lane task 3").rect();
    right_click_at(&mut viewer, pos2(1000.0, lane.center().y));
    assert!(viewer.shows("Zoom in here"));
    viewer.click("Hide the lane");
    assert!(!viewer.shows("lane task 3"));
}

#[test]
fn go_from_a_step_to_the_log_and_to_what_led_to_it() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    right_click(&mut viewer, "step 1: ");
    right_click(&mut viewer, "step 2: ");
    assert!(viewer.shows("Show in the log"), "a second right click moves the menu");
    viewer.click("Show in the log");
    let selected = viewer.app().state.event.expect("the step is selected");
    assert!(!viewer.shows("step 1: "));
    right_click(&mut viewer, "peer 1: t2 candidate");
    viewer.0.get_all_by_label("What led to this?").last().unwrap().click();
    viewer.0.run_ok();
    assert!(viewer.shows("What led to event #") && viewer.app().state.event != Some(selected));
}

#[test]
fn a_menu_in_the_corner_stays_inside_the_window() {
    let mut viewer = Viewer::laptop(TWO_LEADERS);
    viewer.tab("Log");
    let row = viewer.0.get_all_by_role(Role::Row).last().unwrap().rect();
    right_click_at(&mut viewer, pos2(row.right() - 2.0, row.top() + 2.0));
    for entry in ["Zoom to it on the timeline", "Copy as text"] {
        let window = Rect::from_min_max(Pos2::ZERO, pos2(1280.0, 720.0));
        assert!(window.contains_rect(viewer.0.get_by_label(entry).rect()), "{entry}");
    }
}

#[test]
fn save_a_picture_of_the_timeline() {
    let folder = Folder::new();
    let mut viewer = Viewer::of_size([1280.0, 720.0]);
    viewer.load(&[&folder.file("lab.jsonl", TWO_LEADERS)], None);
    viewer.0.get_by_label("File").click();
    viewer.0.run_ok();
    viewer.click("Save a picture…");
    viewer.click("Timeline");
    viewer.0.get_by_label("Save").click();
    viewer.0.run_ok();
    viewer.settle();
    let picture = std::io::Cursor::new(fs::read(folder.path("lab.png")).expect("it was written"));
    let reader = png::Decoder::new(picture).read_info().expect("it is a PNG");
    let (width, height) = reader.info().size();
    assert!((900..1000).contains(&width) && (250..390).contains(&height), "{width}x{height}");
}
