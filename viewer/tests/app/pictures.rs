//! End-to-end tests of saving a screenshot from the open window.

use std::fs;
use std::path::Path;

use eframe::egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable as _;

use super::common::{Folder, TWO_LEADERS, Viewer};

/// Requests a screenshot and types its path.
fn save_as(viewer: &mut Viewer, file: &Path) {
    viewer.press_with(Modifiers::COMMAND, Key::S);
    viewer.press_with(Modifiers::COMMAND, Key::A);
    viewer.field().type_text(file.to_str().expect("the path is UTF-8"));
    viewer.0.run_ok();
    viewer.press(Key::Enter);
}

#[test]
fn screenshot_is_saved_next_to_the_trace_or_at_the_typed_path() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::open(&[&trace], None);
    viewer.press_with(Modifiers::COMMAND, Key::S);
    assert!(viewer.0.query_by_label("Save a picture").is_some());
    viewer.press(Key::Enter);
    viewer.settle();
    assert!(
        viewer.app().message().is_some_and(|message_text| message_text.contains("lab.png")),
        "{:?}",
        viewer.app().message()
    );
    assert!(fs::read(folder.path("lab.png")).expect("it was written").starts_with(b"\x89PNG"));
    viewer.press_with(Modifiers::COMMAND, Key::S);
    viewer.press(Key::Enter);
    viewer.settle();
    assert!(folder.path("lab-2.png").exists(), "the first one stays");
    let drawing = folder.path("here.svg");
    save_as(&mut viewer, &drawing);
    viewer.settle();
    let drawing = fs::read_to_string(drawing).expect("it was written");
    assert!(
        drawing.contains(">peer 0<") && !drawing.contains(">Findings<") && !drawing.contains("Save a picture"),
        "the picture has the story, without the panels and the dialog"
    );
}

#[test]
fn screenshot_never_overwrites_a_trace() {
    let folder = Folder::new();
    let (trace, other) = (folder.file("lab.jsonl", TWO_LEADERS), folder.file("other.jsonl", TWO_LEADERS));
    let mut viewer = Viewer::open(&[&trace], None);
    for (file, name) in [(trace, "lab.jsonl"), (other, "other.jsonl")] {
        save_as(&mut viewer, &file);
        viewer.settle();
        assert!(viewer.app().failure().is_some_and(|why| why.contains(name)), "{:?}", viewer.app().message());
        assert_eq!(fs::read_to_string(&file).expect("it is there"), TWO_LEADERS);
    }
}

#[test]
fn screenshot_is_saved_even_if_the_window_closes() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::open(&[&trace], None);
    let drawing = folder.path("here.svg");
    save_as(&mut viewer, &drawing);
    drop(viewer);
    assert!(fs::read_to_string(drawing).expect("it was written").ends_with("</svg>\n"));
}
