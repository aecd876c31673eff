//! End-to-end tests of bookmarks: adding them with the keyboard, saving them to a file, and loading them in another
//! window.

use std::fs;
use std::path::PathBuf;

use super::common::{Folder, TWO_LEADERS, Viewer};
use eframe::egui::{Event, Key, Modifiers};
use egui_kittest::kittest::Queryable;
use peerscope_trace::model::EventId;
use peerscope_viewer::args::At;
use peerscope_viewer::command::Command;

fn open(folder: &Folder) -> Viewer {
    Viewer::open(&[&folder.file("lab.jsonl", TWO_LEADERS)], Some(At::Event(5)))
}

fn marks(folder: &Folder) -> PathBuf {
    folder.path("lab.jsonl.marks.toml")
}

fn shows(viewer: &Viewer, words: &str) -> bool {
    viewer.0.query_all_by_label_contains(words).next().is_some()
}

/// Sets a bookmark on what is selected, with this note.
fn bookmark(viewer: &mut Viewer, note: &str) {
    viewer.press(Key::M);
    viewer.0.get_by_label("bookmark note").type_text(note);
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    viewer.settle();
}

#[test]
fn a_bookmark_outlives_the_window() {
    let folder = Folder::new();
    let mut viewer = open(&folder);
    bookmark(&mut viewer, "the old vote");
    assert!(shows(&viewer, "bookmark: the old vote") && !shows(&viewer, "bookmark note"));
    let kept = fs::read_to_string(marks(&folder)).expect("it is kept beside the trace");
    assert!(kept.contains("note = \"the old vote\"") && kept.contains("vote for=0"), "{kept}");
    drop(viewer);

    let mut again = open(&folder);
    again.press(Key::Num0);
    again.press_with(Modifiers::SHIFT, Key::M);
    assert_eq!(again.app().state.event, Some(EventId(5)));
    again.press_with(Modifiers::COMMAND, Key::P);
    again.field().type_text("old vote");
    again.0.run_ok();
    assert!(shows(&again, "the old vote, bookmark"), "the command palette finds it");
    again.press(Key::Escape);
    // Open the note editor again, and delete the bookmark.
    again.press(Key::M);
    again.0.get_by_label("Delete").click();
    again.0.run_ok();
    again.settle();
    assert!(!shows(&again, "bookmark: ") && !marks(&folder).exists(), "without a bookmark there is no file");
}

#[test]
fn escape_removes_a_new_bookmark_but_keeps_an_existing_one() {
    let folder = Folder::new();
    let mut viewer = open(&folder);
    viewer.press(Key::M);
    viewer.press(Key::Escape);
    assert!(!shows(&viewer, "bookmark: ") && viewer.app().state.event.is_some(), "and nothing else happened");
    bookmark(&mut viewer, "stays");
    viewer.press(Key::M);
    viewer.press(Key::Escape);
    assert!(shows(&viewer, "bookmark: stays") && !shows(&viewer, "bookmark note"));
}

#[test]
fn reload_finds_the_event_or_reports_that_it_is_gone() {
    let folder = Folder::new();
    let mut viewer = open(&folder);
    bookmark(&mut viewer, "here");
    let first = r#"{"ts":5,"peer":2,"task":21,"kind":"log","msg":"new"}"#;
    let (head, rest) = TWO_LEADERS.split_once('\n').expect("it has a head");
    folder.file("lab.jsonl", format!("{head}\n{first}\n{rest}"));
    viewer.press(Key::F5);
    viewer.settle();
    let at = |viewer: &Viewer| viewer.app().state.bookmarks.as_ref().expect("they are read")[0].event;
    assert_eq!(at(&viewer), Some(EventId(6)));
    folder.file("lab.jsonl", TWO_LEADERS.replace("\"ts\":31000", "\"ts\":31000,\"other\":1"));
    viewer.press(Key::F5);
    viewer.settle();
    assert_eq!(at(&viewer), None);
    assert!(viewer.app().message().is_some_and(|why| why.contains("the trace has changed")));
}

#[test]
fn malformed_file_is_reported_and_left_unchanged() {
    let folder = Folder::new();
    fs::write(marks(&folder), "[[bookmark]]\nat = \"soon\"\n").expect("written");
    let mut viewer = open(&folder);
    let why = viewer.app().failure().expect("an error is shown").to_owned();
    assert!(why.contains("lab.jsonl.marks.toml: line 1: ") && why.contains("will not be saved"), "{why}");
    assert!(why.ends_with("correct the file or move it away, then press F5"), "{why}");
    bookmark(&mut viewer, "for now");
    assert!(shows(&viewer, "bookmark: for now"));
    assert_eq!(fs::read_to_string(marks(&folder)).expect("it is there"), "[[bookmark]]\nat = \"soon\"\n");
    // After fixing the file and reloading, both bookmarks are kept.
    fs::write(marks(&folder), "[[bookmark]]\nat = 900000\nnote = \"by hand\"\n").expect("written");
    viewer.press(Key::F5);
    viewer.settle();
    let kept = fs::read_to_string(marks(&folder)).expect("it is there");
    assert!(kept.contains("for now") && kept.contains("by hand"), "{kept}");
    assert_eq!(viewer.app().failure(), None);
}

#[test]
fn unsaved_bookmarks_last_as_long_as_the_window() {
    let folder = Folder::new();
    let mut viewer = open(&folder);
    // A folder with that name makes the write fail, even for root.
    fs::create_dir(marks(&folder)).expect("a folder");
    bookmark(&mut viewer, "for now");
    assert!(viewer.app().failure().is_some_and(|why| why.contains("will not be saved")));
    assert!(shows(&viewer, "bookmark: for now"));
    viewer.press(Key::F5);
    viewer.settle();
    assert!(shows(&viewer, "bookmark: for now"), "the bookmark survives a reload");
}

#[test]
fn bookmarks_stored_by_the_first_release_find_their_events() {
    let folder = Folder::new();
    folder.file("lab.jsonl.marks.toml", include_str!("../stored/0.1.0.marks.toml"));
    let viewer = open(&folder);
    let bookmarks = viewer.app().state.bookmarks.as_ref().expect("the bookmarks are loaded");
    let loaded: Vec<_> = bookmarks.iter().map(|bookmark| (bookmark.event, &*bookmark.note)).collect();
    assert_eq!(loaded, [(Some(EventId(5)), "the \"old\" vote")]);
}

fn focus(viewer: &mut Viewer) {
    viewer.0.event(Event::WindowFocused(true));
    viewer.settle();
}

fn notes(viewer: &Viewer) -> Vec<&str> {
    viewer.app().state.bookmarks.iter().flat_map(|all| all.iter()).map(|bookmark| &*bookmark.note).collect()
}

#[test]
fn two_windows_keep_each_others_bookmarks_and_deletions() {
    let folder = Folder::new();
    let (mut one, mut other) = (open(&folder), open(&folder));
    bookmark(&mut one, "one");
    other.press(Key::J);
    bookmark(&mut other, "other");
    focus(&mut one);
    assert_eq!([notes(&one), notes(&other)], [["one", "other"]; 2]);
    one.press(Key::M);
    one.0.get_by_label("Delete").click();
    one.0.run_ok();
    one.settle();
    other.press(Key::J);
    bookmark(&mut other, "third");
    assert_eq!(notes(&open(&folder)), ["other", "third"]);
}

#[test]
fn a_half_typed_note_survives_changes_by_another_window() {
    let folder = Folder::new();
    let (mut one, mut other) = (open(&folder), open(&folder));
    one.press(Key::M);
    one.0.get_by_label("bookmark note").type_text("draft");
    one.settle();
    for (event, note) in [(4, "earlier"), (5, "same event")] {
        let context = other.0.ctx.clone();
        other.0.state_mut().apply(&context, &Command::Select(EventId(event)));
        bookmark(&mut other, note);
        focus(&mut one);
    }
    one.press(Key::Enter);
    one.settle();
    assert_eq!(notes(&one), ["earlier", "same event", "draft"]);
}
