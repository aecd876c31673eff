//! End-to-end tests of the file that "Share…" writes.

use std::fs;

use eframe::egui::{Key, Modifiers};

use super::common::{Folder, TWO_LEADERS, Viewer};

#[test]
fn two_clicks_write_the_report_with_the_screen_and_the_bookmarks() {
    let folder = Folder::new();
    let mut viewer = Viewer::open(&[&folder.file("lab.jsonl", TWO_LEADERS)], None);
    viewer.press(Key::ArrowDown);
    viewer.press(Key::M);
    viewer.field().type_text("why <b>here</b>?");
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    viewer.click("Share…");
    viewer.button("Save");

    let page = fs::read_to_string(folder.path("lab.html")).expect("it was written");
    let options = roxmltree::ParsingOptions { allow_dtd: true, ..Default::default() };
    let page = roxmltree::Document::parse_with_options(&page, options).expect("it is well-formed");
    let texts = Vec::from_iter(page.descendants().filter_map(|node| node.text()));
    assert!(texts.iter().any(|text| text.contains("two-leaders-in-term")), "{texts:?}");
    assert!(texts.contains(&" why <b>here</b>?"), "{texts:?}");

    let picture = page.descendants().find_map(|node| node.attribute("src")).expect("it has a picture");
    assert!(picture.starts_with("data:image/svg+xml") && picture.contains(">peer 0<"));
    assert!(!picture.contains("Cancel"), "the dialog is no part of it");
}

#[test]
fn no_other_kind_of_file_is_overwritten() {
    let folder = Folder::new();
    let other = folder.file("other.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::open(&[&folder.file("lab.jsonl", TWO_LEADERS)], None);
    viewer.click("Share…");
    viewer.press_with(Modifiers::COMMAND, Key::A);
    viewer.field().type_text(other.to_str().expect("the path is UTF-8"));
    viewer.0.run_ok();
    viewer.button("Save");
    assert!(viewer.app().failure().is_some_and(|why| why.contains("FILE.html")), "{:?}", viewer.app().message());
    assert_eq!(fs::read_to_string(other).expect("it is there"), TWO_LEADERS);
}
