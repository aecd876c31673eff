//! Tests the viewer on truncated, empty, malformed and missing files. It must show a message instead of panicking, and
//! still display whatever it can read.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use super::common::{Folder, TWO_LEADERS, TWO_LEADERS_PSCOPE, Viewer};
use eframe::egui::{DroppedFile, HoveredFile, Key};
use egui_kittest::kittest::{NodeT, Queryable};
use peerscope_trace::model::EventId;
use peerscope_viewer::args::At;

/// Presses a range of navigation keys, to check that none panics.
fn walk(viewer: &mut Viewer) {
    use Key::{A, ArrowDown, ArrowRight, Backspace, D, Enter, G, J, N, Num0, PageDown, S, W, Y};
    for key in [Num0, N, Y, Y, Y, Y, Y, Y, Enter, ArrowRight, ArrowDown, J, W, W, D, A, S, PageDown, G, G, Backspace] {
        viewer.press(key);
    }
}

#[test]
fn a_truncated_trace_is_shown_or_refused() {
    let folder = Folder::new();
    let mut opened = 0;
    let mut walked = HashSet::new();
    let step = if std::env::var_os("PEERSCOPE_TEST_THOROUGH").is_some() { 97 } else { 997 };
    for length in (0..TWO_LEADERS_PSCOPE.len()).step_by(step) {
        let torn = folder.file("torn.pscope", &TWO_LEADERS_PSCOPE[..length]);
        let mut viewer = Viewer::open(&[&torn], None);
        match &viewer.app().loaded {
            Some(loaded) => {
                opened += 1;
                let whole = loaded.run.problems().is_empty();
                let clean = viewer.0.query_all_by_label("no findings ▾").next().is_some();
                assert!(whole || !clean, "{length} bytes are not clean");
            }
            None => assert!(viewer.app().message().is_some(), "{length} bytes"),
        }
        // Most lengths load the same events with the same problems, and one walk covers them all.
        let run = viewer.app().loaded.as_ref().map(|loaded| &loaded.run);
        let problems: Vec<_> = run.iter().flat_map(|run| run.problems()).map(|problem| problem.kind.name()).collect();
        if walked.insert((run.map(|run| run.trace().len()), problems)) {
            walk(&mut viewer);
        }
    }
    assert!(opened > 0, "some truncations can be shown");
}

#[test]
fn invalid_file_shows_an_error_with_a_retry_button() {
    let folder = Folder::new();
    let files = [
        folder.file("empty.pscope", ""),
        folder.file("empty.jsonl", ""),
        folder.file("noise.pscope", [0xff_u8; 5_000]),
        folder.file("other.jsonl", "{\"hello\":1}\n"),
        folder.path("nowhere.pscope"),
    ];
    for file in &files {
        let mut viewer = Viewer::open(&[file], None);
        if viewer.app().loaded.is_none() {
            let message = viewer.app().message().expect("an error is shown").to_owned();
            assert!(!message.contains('\n'), "{message}");
            assert!(viewer.0.query_by_label("Try again").is_some(), "{message}");
            viewer.0.get_by_label("Dismiss").click();
            viewer.0.run_ok();
            assert_eq!(viewer.app().message(), None);
        }
        walk(&mut viewer);
    }
}

#[test]
fn reload_of_a_deleted_file_keeps_the_open_run() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::open(&[&trace], None);
    std::fs::remove_file(&trace).expect("it can be removed");
    viewer.press(Key::F5);
    viewer.settle();
    assert!(viewer.app().loaded.is_some());
    assert!(viewer.app().message().is_some());
    walk(&mut viewer);
}

#[test]
fn retry_goes_to_the_requested_position() {
    let folder = Folder::new();
    let trace = folder.path("late.jsonl");
    for by_key in [true, false] {
        let mut viewer = Viewer::open(&[&trace], Some(At::Event(12)));
        assert!(viewer.app().failure().is_some() && viewer.app().loaded.is_none());
        folder.file("late.jsonl", TWO_LEADERS);
        if by_key {
            viewer.press(Key::F5);
        } else {
            viewer.0.get_by_label("Try again").click();
            viewer.0.run_ok();
        }
        viewer.settle();
        assert_eq!((viewer.app().message(), viewer.app().state.event), (None, Some(EventId(12))));
        std::fs::remove_file(&trace).expect("it can be removed");
    }
}

#[test]
fn failed_open_keeps_the_open_run_and_escape_dismisses_the_error() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::open(&[&trace], Some(At::Event(12)));
    let nowhere = folder.path("nowhere.pscope");
    viewer.load(&[&nowhere], None);
    assert!(viewer.app().message().is_some_and(|message| message.contains("nowhere.pscope")));
    assert_eq!(viewer.app().state.event, Some(EventId(12)), "the open run is unchanged");
    viewer.press(Key::F5);
    viewer.settle();
    assert!(viewer.app().message().is_some_and(|message| message.contains("nowhere.pscope")), "it was tried again");
    viewer.press(Key::Escape);
    assert_eq!(viewer.app().message(), None);
    viewer.press(Key::F5);
    viewer.settle();
    assert_eq!(viewer.app().message(), None, "F5 now reloads the open run");
    assert!(viewer.app().loaded.as_ref().is_some_and(|loaded| loaded.report.is_some()));
}

#[test]
fn hostile_names_and_extreme_times_are_handled() {
    let nasty = "evil\u{202e}\u{1b}[2Jname".repeat(500);
    let nasty = nasty.replace('\u{1b}', "\\u001b");
    let jsonl = format!(
        r#"{{"peerscope":1,"unit":"ns"}}
{{"ts":0,"peer":"{nasty}","task":"{nasty}","term":18446744073709551615,"kind":"role","role":"{nasty}"}}
{{"ts":1,"peer":"{nasty}","task":"{nasty}","kind":"lock.acquire","lock":"{nasty}","seq":1}}
{{"ts":2,"peer":"{nasty}","task":"{nasty}","kind":"lock.wait","lock":"{nasty}","src":"{nasty}"}}
{{"ts":3,"peer":1,"kind":"rpc.send","rpc":"{nasty}","method":"{nasty}","to":"{nasty}"}}
{{"ts":9223372036854775807,"kind":"test.phase","name":"{nasty}"}}
{{"ts":9223372036854775808,"kind":"{nasty}","msg":"{nasty}"}}
{{"ts":18446744073709551615,"peer":1,"kind":"fault","what":"{nasty}","peers":["{nasty}"]}}
"#
    );
    let folder = Folder::new();
    let trace = folder.file("nasty.jsonl", jsonl);
    let mut viewer = Viewer::open(&[&trace], None);
    assert!(viewer.app().loaded.is_some(), "{:?}", viewer.app().message());
    walk(&mut viewer);
    for node in viewer.0.root().children_recursive() {
        let node = node.accesskit_node();
        for text in [node.label(), node.value()].into_iter().flatten() {
            let harmful = text.chars().any(|c| c == '\u{202e}' || c == '\u{1b}');
            assert!(!harmful && text.len() < 20_000, "{} bytes: {:.80}", text.len(), text);
        }
    }
}

#[derive(Debug)]
struct Dropped(std::path::PathBuf);

impl DroppedFile for Dropped {
    fn path(&self) -> &Path {
        &self.0
    }

    fn bytes(&self) -> Result<Vec<u8>, String> {
        std::fs::read(&self.0).map_err(|error| error.to_string())
    }
}

#[test]
fn dropped_files_are_opened() {
    let folder = Folder::new();
    let trace = folder.file("lab.jsonl", TWO_LEADERS);
    let mut viewer = Viewer::empty();
    viewer.0.run_ok();
    assert!(viewer.0.query_by_label("Open a trace…").is_some(), "a window without a run says how to open one");
    viewer.0.input_mut().hovered_files = vec![HoveredFile { path: Some(trace.clone()), mime: String::new() }];
    viewer.0.step();
    viewer.0.input_mut().hovered_files.clear();
    viewer.0.input_mut().dropped_files = vec![Arc::new(Dropped(trace))];
    viewer.0.step();
    viewer.settle();
    assert!(viewer.app().loaded.is_some());
    assert!(viewer.0.query_all_by_label_contains("lab.jsonl").next().is_some(), "the bar names the file");
}

#[test]
fn a_dropped_folder_of_logs_is_opened() {
    let folder = super::newcomer::folder_of_logs();
    let mut viewer = Viewer::empty();
    viewer.0.run_ok();
    viewer.0.input_mut().dropped_files = vec![Arc::new(Dropped(folder.path("logs")))];
    viewer.0.step();
    viewer.settle();
    super::newcomer::assert_has_both_logs(&viewer);
}
