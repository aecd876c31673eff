//! Tests that a new window offers the recently opened traces, and marks those that no longer exist.

use std::fs;

use super::common::{CLEAN, Folder, TWO_LEADERS, Viewer};
use eframe::egui::{Key, Modifiers};
use egui_kittest::Harness;
use egui_kittest::kittest::Queryable;
use peerscope_viewer::app::App;
use peerscope_viewer::state::Settings;

/// A new window with the settings of the one before.
fn next_window(settings: Settings) -> Viewer {
    let builder = Harness::builder().with_size([1400.0, 900.0]).with_max_steps(64);
    let mut viewer = Viewer(builder.build_ui_state(|ui, app: &mut App| app.show(ui), App::new(settings)));
    viewer.0.run_ok();
    viewer.settle();
    viewer
}

fn open(viewer: &Viewer) -> String {
    let loaded = viewer.app().loaded.as_ref().expect("something is open");
    loaded.paths[0].file_name().expect("a name").to_string_lossy().into_owned()
}

#[test]
fn next_window_offers_recent_traces_and_marks_missing_ones() {
    let folder = Folder::new();
    let (lab, clean) = (folder.file("lab.jsonl", TWO_LEADERS), folder.file("clean.jsonl", CLEAN));
    let mut viewer = Viewer::open(&[&lab], None);
    viewer.load(&[&clean], None);
    let settings = viewer.app().state.settings.clone();
    fs::remove_file(&clean).expect("it was there");

    let mut viewer = next_window(settings.clone());
    assert!(viewer.0.query_by_label_contains("clean.jsonl missing: ").is_some(), "it is marked before it is clicked");
    viewer.0.get_by_label_contains("lab.jsonl").click();
    viewer.0.run_ok();
    viewer.settle();
    assert_eq!(open(&viewer), "lab.jsonl");
    viewer.0.get_by_label("File").click();
    viewer.0.run_ok();
    viewer.0.get_by_label_contains("Open recent").click();
    viewer.0.run_ok();
    assert!(viewer.0.query_by_label_contains("clean.jsonl missing: ").is_some(), "it is also marked in the menu");

    let mut viewer = next_window(settings);
    viewer.press_with(Modifiers::COMMAND, Key::P);
    viewer.field().type_text("recent lab");
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    viewer.settle();
    assert_eq!(open(&viewer), "lab.jsonl", "by keys alone");
}
