//! End-to-end tests of following a trace that is still being written.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use eframe::egui::Key;
use egui_kittest::kittest::Queryable;
use peerscope_viewer::app::App;
use peerscope_viewer::command::Command;

use crate::common::{Folder, Viewer};

/// Appends the events `from..to`, one per ms. Each new peer adds a group.
fn write(path: &Path, from: u32, to: u32) {
    let mut file = OpenOptions::new().create(true).append(true).open(path).expect("a file");
    let line = |at: u32| {
        // Peer 0 appears last, but its rows are sorted above all others.
        let peer = if at < 40 { 1 + at % 2 } else { at % 3 };
        let ts = at * 1_000_000;
        format!("{{\"ts\":{ts},\"peer\":{peer},\"task\":{peer},\"kind\":\"log\",\"msg\":\"line {at}\"}}\n")
    };
    if from == 0 {
        file.write_all(b"{\"peerscope\":1,\"unit\":\"ns\"}\n").expect("there is room");
    }
    file.write_all((from..to).map(line).collect::<String>().as_bytes()).expect("there is room");
}

impl Viewer {
    /// Runs frames until a run with this many events is loaded and checked.
    fn wait_for(&mut self, events: usize) {
        let is_there = |app: &App| {
            let loaded = app.loaded.as_ref().filter(|loaded| loaded.report.is_some());
            loaded.is_some_and(|loaded| loaded.events() == events) && app.is_settled()
        };
        for _ in 0..6_000 {
            self.0.step();
            if is_there(self.app()) {
                return;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        let there = self.app().loaded.as_ref().map(|loaded| (loaded.events(), loaded.report.is_some()));
        panic!("{events} events never came: {there:?}, {:?}", self.app().message());
    }
}

#[test]
fn run_is_followed_before_it_exists_until_the_user_navigates_away() {
    let folder = Folder::new();
    let path = folder.path("run.jsonl");
    let mut viewer = Viewer::empty();
    let context = viewer.0.ctx.clone();
    viewer.0.state_mut().follow(&context, vec![path.clone()], None);
    viewer.0.step();
    assert!(
        viewer.app().message().is_some_and(|message| message.contains("waiting for") && message.contains("run.jsonl"))
    );
    write(&path, 0, 20);
    viewer.wait_for(20);
    assert_eq!(viewer.app().message(), None);
    let end = |viewer: &Viewer| viewer.app().loaded.as_ref().expect("it is open").scene.span.end;
    assert!(viewer.app().state.view.contains(end(&viewer)), "all of it is visible");
    write(&path, 20, 30);
    viewer.wait_for(30);
    assert!(viewer.app().state.view.contains(end(&viewer)), "the end is still visible");
    // When zoomed in, the end keeps its position on the screen.
    viewer
        .0
        .state_mut()
        .apply(&context, &Command::Show(peerscope_viewer::timescale::Span::new(25_000_000, 30_000_000)));
    let from_end = |viewer: &Viewer| end(viewer) - viewer.app().state.view.begin;
    let before = from_end(&viewer);
    write(&path, 30, 40);
    viewer.wait_for(40);
    assert_eq!(from_end(&viewer), before);
    // After navigating back, the view stays put even when another peer appears above.
    viewer.press(Key::Home);
    viewer.0.state_mut().apply(&context, &Command::Show(peerscope_viewer::timescale::Span::new(2_000_000, 8_000_000)));
    viewer.press(Key::J);
    let (view, event) = (viewer.app().state.view, viewer.app().state.event);
    assert!(event.is_some());
    write(&path, 40, 60);
    viewer.wait_for(60);
    assert_eq!((viewer.app().state.view, viewer.app().state.event), (view, event));
    assert!(viewer.0.query_by_label("live").is_some());
    viewer.press(Key::End);
    assert!(viewer.app().state.view.contains(end(&viewer)), "the key leads to the end again");
}

#[test]
fn key_starts_following_a_run_opened_without_follow() {
    let folder = Folder::new();
    let path = folder.path("run.jsonl");
    write(&path, 0, 10);
    let mut viewer = Viewer::open(&[&path], None);
    assert!(["live", "live, following"].iter().all(|chip| viewer.0.query_by_label(chip).is_none()));
    write(&path, 10, 20);
    viewer.press(Key::End);
    viewer.wait_for(20);
    assert!(viewer.0.query_by_label("live, following").is_some());
}

#[test]
fn note_editing_is_not_interrupted_by_new_events() {
    let folder = Folder::new();
    let path = folder.path("run.jsonl");
    write(&path, 0, 10);
    let mut viewer = Viewer::open(&[&path], None);
    viewer.press(Key::End);
    viewer.wait_for(10);
    viewer.press(Key::J);
    viewer.press(Key::M);
    viewer.0.get_by_label("bookmark note").type_text("half");
    viewer.0.run_ok();
    write(&path, 10, 20);
    viewer.wait_for(20);
    viewer.0.get_by_label("bookmark note").type_text(" a note");
    viewer.0.run_ok();
    viewer.press(Key::Enter);
    viewer.settle();
    let bookmarks = viewer.app().state.bookmarks.as_ref().expect("they are read");
    assert_eq!(bookmarks.iter().map(|bookmark| bookmark.note.as_str()).collect::<Vec<_>>(), ["half a note"]);
}
