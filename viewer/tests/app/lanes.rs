//! End-to-end tests of hiding, filtering and reordering the timeline's lanes with the mouse and the keyboard.

use super::common::{Folder, TWO_LEADERS, Viewer};
use eframe::egui::Key;
use egui_kittest::kittest::Queryable;

fn two_leaders() -> (Folder, Viewer) {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::of_size([1400.0, 1600.0]);
    viewer.load(&[&trace], None);
    viewer.press(Key::Escape);
    (folder, viewer)
}

fn shows(viewer: &Viewer, words: &str) -> bool {
    viewer.0.query_all_by_label_contains(words).next().is_some()
}

#[test]
fn a_right_click_hides_lanes_and_a_chip_brings_them_back() {
    let (_folder, mut viewer) = two_leaders();
    assert!(!shows(&viewer, "hidden"));
    viewer.0.get_by_label_contains("lane raft, peer 0").click_secondary();
    viewer.0.run_ok();
    viewer.0.get_by_label("Hide all other lanes").click();
    viewer.0.run_ok();
    assert!(shows(&viewer, "lane raft, peer 0") && !shows(&viewer, "group peer 1"));
    let hidden = viewer.app().state.layout.hidden();
    viewer.0.get_by_label(&format!("{hidden} lanes hidden")).click();
    viewer.0.run_ok();
    assert!(shows(&viewer, "group peer 1") && !shows(&viewer, "lanes hidden"));
    viewer.0.get_by_label("group peer 1").click_secondary();
    viewer.0.run_ok();
    viewer.0.get_by_label("Hide the whole group").click();
    viewer.0.run_ok();
    assert!(!shows(&viewer, "group peer 1"));
    viewer.click("lanes hidden");
    assert!(shows(&viewer, "group peer 1"));
}

#[test]
fn typing_filters_the_lanes() {
    let (_folder, mut viewer) = two_leaders();
    viewer.click("Filter lanes…");
    let field = viewer.field();
    assert!(field.is_focused(), "the field has the focus at once");
    field.type_text("task -peer");
    viewer.0.run_ok();
    assert!(!shows(&viewer, "lane raft, peer 0") && shows(&viewer, "hidden"));
    viewer.press(Key::Enter);
    assert!(shows(&viewer, "lane filter"), "the field stays visible while the filter is set");
    viewer.click("lane filter");
    viewer.press(Key::Escape);
    assert!(shows(&viewer, "lane raft, peer 0") && !shows(&viewer, "hidden"));
    assert!(!shows(&viewer, "lane filter"));
    viewer.0.get_by_label("Filter lanes…").click();
    viewer.0.run_ok();
    assert!(viewer.field().is_focused());
}

#[test]
fn the_picker_lists_verdicts_and_switches_tests() {
    let jsonl = r#"{"peerscope":1,"unit":"ns"}
{"ts":1,"test":"elect","kind":"test.begin","name":"elect"}
{"ts":2,"test":"elect","peer":0,"term":1,"kind":"role","role":"follower"}
{"ts":3,"test":"elect","kind":"test.end","verdict":"pass"}
{"ts":4,"test":"rejoin","kind":"test.begin","name":"rejoin"}
{"ts":5,"test":"rejoin","peer":1,"term":1,"kind":"role","role":"follower"}
{"ts":6,"test":"rejoin","kind":"test.end","verdict":"fail"}
"#;
    let folder = Folder::new();
    let mut viewer = Viewer::open(&[&folder.file("tests.jsonl", jsonl)], None);
    assert!(shows(&viewer, "group peer 1") && !shows(&viewer, "group peer 0"));
    viewer.0.get_by_value("rejoin: failed, 1 error").click();
    viewer.0.run_ok();
    viewer.0.get_by_label("elect: passed").click();
    viewer.0.run_ok();
    assert!(shows(&viewer, "group peer 0") && !shows(&viewer, "group peer 1"));
}
