//! The source pane in the whole window. Tests run in the package's folder, so its own files serve as sources.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use eframe::egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;

use super::common::{Folder, Viewer};

const TRACE: &str = r#"{"peerscope":1,"unit":"ns"}
{"ts":1,"test":"TestVote","task":1,"kind":"test.begin"}
{"ts":2,"test":"TestVote","peer":0,"task":1,"kind":"log","msg":"hello","src":"tests/app/source.rs:2"}
{"ts":3,"test":"TestVote","peer":0,"task":1,"kind":"log","msg":"bye","src":"gone.rs:2"}
"#;
const NEARBY_LINE: &str = "use std::fs::{self, File};";
const CHANGED: &str = "the file was modified after the run, so lines may have moved";

fn shows(viewer: &Viewer, label: &str) -> bool {
    viewer.0.query_all_by_label(label).next().is_some()
}

fn select_hello(viewer: &mut Viewer) {
    viewer.press(Key::Num0);
    viewer.press(Key::J);
    viewer.press(Key::J);
    assert!(shows(viewer, "Source: tests/app/source.rs:2"));
}

#[test]
fn the_pane_keeps_its_size_until_it_is_closed() {
    let folder = Folder::new();
    let mut viewer = Viewer::open(&[&folder.file("run.jsonl", TRACE)], None);
    assert!(viewer.0.query_by_label_contains("Source: ").is_none(), "an empty pane takes no space");
    select_hello(&mut viewer);
    let strip = viewer.app().state.strip;
    assert!(shows(&viewer, NEARBY_LINE) && !shows(&viewer, CHANGED));
    viewer.press(Key::Num3);
    assert!(shows(&viewer, NEARBY_LINE), "it shares its row with the events");
    viewer.press(Key::Num3);
    viewer.press(Key::J);
    assert!(shows(&viewer, "Source: gone.rs:2"));
    assert_eq!(viewer.app().state.strip, strip);
    viewer.press(Key::Num8);
    assert!(!shows(&viewer, "Source: gone.rs:2") && viewer.app().state.strip.1 > strip.1 + 300.0);
    viewer.load(&[&folder.path("run.jsonl")], None);
    assert!(viewer.0.query_by_label_contains("Source: ").is_none(), "it stays closed for the next run");
}

#[test]
fn a_file_that_is_newer_than_the_trace_has_a_warning() {
    let folder = Folder::new();
    let trace = folder.file("run.jsonl", TRACE);
    let file = File::options().write(true).open(&trace).expect("it was written");
    file.set_modified(UNIX_EPOCH + Duration::from_secs(86_400)).expect("its time can be set");
    let mut viewer = Viewer::open(&[&trace], None);
    select_hello(&mut viewer);
    assert!(shows(&viewer, NEARBY_LINE) && shows(&viewer, CHANGED));
}

#[test]
fn a_run_leads_to_its_detailed_replay_where_keys_step() {
    let folder = Folder::new();
    fs::create_dir(folder.path("values")).expect("a folder");
    for name in ["shop.jsonl", "values.records", "values.statements", "values.types"] {
        let recorded =
            fs::read(format!("../analyzer/report/tests/replay/values/{name}")).expect("the analyzer's sample");
        folder.file(&format!("values/{name}"), recorded);
    }
    let mut viewer = Viewer::open(&[&folder.file("run.jsonl", TRACE)], None);
    viewer.press(Key::F8);
    assert_eq!(viewer.app().message(), Some("stepping needs the trace of a detailed replay"));
    select_hello(&mut viewer);
    viewer.0.get_by_label("Show values").click();
    viewer.0.run_ok();
    viewer.settle();
    assert!(shows(&viewer, "Source: shop_test.go:10"));
    viewer.press(Key::F7);
    assert!(shows(&viewer, "Source: shop.go:35"));
    viewer.press_with(Modifiers::ALT, Key::K);
    assert!(shows(&viewer, "Source: shop.go:34"));
    viewer.press(Key::F8);
    assert!(shows(&viewer, "Source: shop.go:35"));
}
