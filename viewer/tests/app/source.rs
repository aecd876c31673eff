//! The source pane in the whole window. Tests run in the package's folder, so its own files serve as sources.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use eframe::egui::{Key, Modifiers};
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
    assert!(!shows(&viewer, "Source: gone.rs:2") && viewer.app().state.strip.1 > strip.1 + 250.0);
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
    assert!(shows(&viewer, "Source: shop_test.go:10"));
    viewer.press(Key::F7);
    assert!(shows(&viewer, "Source: shop.go:35"));
    viewer.press_with(Modifiers::ALT, Key::K);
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
fn the_line_of_each_witness_is_visible_in_the_story_and_on_the_timeline() {
    // Neighboring events are in a long and in a short file.
    let places = ["src/ui/app.rs:300", "src/main.rs:5", "src/args.rs:250", "src/ui.rs:3", "src/ui/app.rs:20"];
    let (header, events) = TWO_LEADERS.split_once('\n').expect("a header");
    let located = events.lines().zip(places.iter().cycle()).map(|(event, src)| {
        let own =
            event.split_once(r#","src":""#).and_then(|(start, rest)| Some(start.to_owned() + rest.split_once('"')?.1));
        own.as_deref().unwrap_or(event).replacen('{', &format!(r#"{{"src":"{src}","#), 1) + "\n"
    });
    let mut viewer = Viewer::laptop(&format!("{header}\n{}", String::from_iter(located)));
    for key in [Key::Period, Key::Period, Key::Period, Key::Y, Key::Comma, Key::Y, Key::Comma] {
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
        viewer.click(&format!(": code{row}()"));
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
    assert!(shows(&viewer, "Source: shop.go:24"));
    viewer.press(Key::F8);
    assert!(shows(&viewer, "Source: shop.go:28"));
}

#[test]
fn a_click_on_a_line_stays_in_the_story_and_in_the_log() {
    let (_folder, mut of_statement) = replay_with_story(|_| vec![("src/main.rs:5".to_owned(), 0)]);
    of_statement.click(": code0()");
    let mut of_event = Viewer::laptop(&TWO_LEADERS.replace("raft.rs:", "src/args.rs:"));
    of_event.press(Key::Period);
    let mut in_log = Viewer::laptop(TRACE);
    in_log.tab("Log");
    in_log.click("peer 0: hello");
    for (mut viewer, row) in [(of_statement, ": code0()"), (of_event, "step 1: "), (in_log, "peer 0: hello")] {
        let title = viewer.0.get_by_label_contains("Source: ").value().expect("a title");
        let (file, line) = title.rsplit_once(':').expect("a line");
        let above = line.parse::<usize>().expect("a number") - 1;
        viewer.0.get_by_label(&format!("line {above}")).click();
        viewer.0.run_ok();
        viewer.settle();
        assert!(shows(&viewer, &format!("{file}:{above}")), "{row}");
        assert_eq!(viewer.shows("Close list"), row == ": code0()", "only the replay has executions");
        assert!(viewer.shows(row) && !viewer.shows("Filter lanes"), "{row}");
    }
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
