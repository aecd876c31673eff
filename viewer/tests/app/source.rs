//! The source pane in the whole window. Tests run in the package's folder, so its own files serve as sources.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use eframe::egui::Key;
use egui_kittest::kittest::Queryable;
use peerscope_replay::values::Replay;
use peerscope_report::report::provenance::StepId;
use peerscope_trace::model::EventId;

use super::common::{Folder, TWO_LEADERS, Viewer};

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
    viewer.tab("Log");
    viewer.click("peer 0: hello");
    viewer.tab("Source");
    assert!(shows(viewer, "Source: tests/app/source.rs:2"));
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
            fs::read(format!("../analyzer/replay/tests/replay/values/{name}")).expect("the analyzer's sample");
        folder.file(&format!("values/{name}"), recorded);
    }
    let mut viewer = Viewer::open(&[&folder.file("run.jsonl", TRACE)], None);
    viewer.press(Key::F8);
    assert_eq!(viewer.app().message(), Some("stepping needs the trace of a detailed replay"));
    select_hello(&mut viewer);
    viewer.0.get_by_label("Show values").click();
    viewer.0.run_ok();
    viewer.settle();
    viewer.tab("Source");
    assert!(shows(&viewer, "Source: shop_test.go:10"));
    viewer.press(Key::F7);
    assert!(shows(&viewer, "Source: shop.go:35"));
    viewer.press(Key::F7);
    assert!(shows(&viewer, "Source: shop.go:34"));
    viewer.press(Key::F8);
    assert!(shows(&viewer, "Source: shop.go:35"));
}

/// Whether the source pane is at `src`, and the number of that line is painted in full.
fn shows_line(viewer: &Viewer, src: &str) -> bool {
    let (_, line) = src.split_once(':').expect("file:line");
    let label = format!("line {line}");
    let Some(row) = viewer.0.query_by_label(&label) else { return false };
    let is_painted = viewer.0.output().shapes.iter().any(|clipped| match &clipped.shape {
        eframe::egui::Shape::Text(text) if text.galley.text() == line => {
            let rect = text.visual_bounding_rect();
            row.rect().intersects(rect) && clipped.clip_rect.contains_rect(rect)
        }
        _ => false,
    });
    shows(viewer, &format!("Source: {src}")) && is_painted
}

#[test]
fn the_line_of_each_event_is_visible() {
    // Neighboring events are in a long and in a short file.
    let places = ["src/ui/app.rs:300", "src/main.rs:5", "src/args.rs:250", "src/ui.rs:3", "src/ui/app.rs:20"];
    let (header, events) = TWO_LEADERS.split_once('\n').expect("a header");
    let located = events.lines().zip(places.iter().cycle()).map(|(event, src)| {
        let own =
            event.split_once(r#","src":""#).and_then(|(start, rest)| Some(start.to_owned() + rest.split_once('"')?.1));
        own.as_deref().unwrap_or(event).replacen('{', &format!(r#"{{"src":"{src}","#), 1) + "\n"
    });
    let mut viewer = Viewer::laptop(&format!("{header}\n{}", String::from_iter(located)));
    viewer.tab("Source");
    for key in [Key::J, Key::J, Key::J, Key::K, Key::K] {
        viewer.press(key);
        let loaded = viewer.app().loaded.as_ref().expect("it is open");
        let src = loaded.run.trace().event(viewer.app().state.event.expect("a witness")).src().expect("a place");
        assert!(shows_line(&viewer, src), "{src} after {key:?}");
    }
}

/// The sample replay, with these rows in its story of values. Each follows event 19.
fn replay_with_story(rows: impl FnOnce(&Replay) -> Vec<(String, u32)>) -> (Folder, Viewer) {
    let folder = Folder::new();
    for name in ["shop.jsonl", "values.records", "values.statements", "values.types"] {
        fs::copy(format!("../analyzer/replay/tests/replay/values/{name}"), folder.path(name)).expect("a copy");
    }
    let rows = rows(&Replay::open(&folder.path("")).expect("a replay")).into_iter().enumerate();
    let rows = Vec::from_iter(rows.map(|(row, (src, step))| {
        let words = format!(r#""code":"code{row}()","facts":"n = {row}""#);
        format!(r#"{{"event":19,"event_ts":8046,"src":"{src}","step":{step},{words}}}"#)
    }));
    folder.file("values.story", format!("[{}]", rows.join(",")));
    let mut viewer = Viewer::of_size([1280.0, 720.0]);
    viewer.load(&[&folder.path("shop.jsonl")], None);
    (folder, viewer)
}

#[test]
fn a_click_on_a_statement_selects_it_and_shows_its_line() {
    let places = ["src/ui/app.rs:300", "src/main.rs:5"];
    let (_folder, mut viewer) = replay_with_story(|_| places.map(|src| (src.to_owned(), 0)).into());
    for (row, src) in places.into_iter().enumerate() {
        viewer.tab("Story");
        viewer.click(&format!(": code{row}()"));
        viewer.tab("Source");
        assert!(shows_line(&viewer, src), "{src}");
        assert!(shows(&viewer, &format!("n = {row}")) && !viewer.shows("#20 · "), "the details are the statement's");
        assert_eq!(viewer.app().state.event, Some(EventId(19)), "the other panels are at its task's last event");
    }
    viewer.press(Key::Backspace);
    assert!(shows_line(&viewer, places[0]));
}

#[test]
fn keys_step_on_from_a_statement_of_the_story() {
    let (_folder, mut viewer) = replay_with_story(|replay| {
        let is_wanted = |id: &u32| replay.step(StepId(*id)).src == "shop.go:24" && replay.step(StepId(*id)).ts >= 8046;
        vec![("shop.go:24".to_owned(), (0..10_000).find(is_wanted).expect("the second sale"))]
    });
    viewer.click(": code0()");
    viewer.tab("Source");
    assert!(shows(&viewer, "Source: shop.go:24"));
    viewer.press(Key::F8);
    assert!(shows(&viewer, "Source: shop.go:28"));
}

#[test]
fn the_source_is_painted_in_colors() {
    let mut viewer = Viewer::laptop(TRACE);
    select_hello(&mut viewer);
    let line = viewer.0.output().shapes.iter().find_map(|clipped| match &clipped.shape {
        eframe::egui::Shape::Text(text) if text.galley.text() == NEARBY_LINE => Some(&text.galley.job),
        _ => None,
    });
    let colors = line.expect("it is painted").sections.iter().map(|section| section.format.color);
    assert_eq!(std::collections::HashSet::<_>::from_iter(colors).len(), 3, "keywords, a type and the rest");
}
