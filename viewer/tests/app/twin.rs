//! The directory of a flaky failure in the whole window: its cause, and the passing twin beside the failing run.

use std::fs;

use egui_kittest::kittest::Queryable;
use peerscope_trace::model::EventId;

use super::common::{Folder, Viewer};

const HEADLINE: &str = "flaky, pause: the goroutine is 3 ms late";

/// The runs part at event 100, which is a pause in the failing one.
fn flaky() -> Folder {
    let folder = Folder::new();
    fs::create_dir(folder.path("passing")).expect("a folder");
    let pause = r#""kind":"fault","what":"pause","rule":0"#;
    for (name, own, verdict) in [("", pause, "fail"), ("passing/", r#""kind":"log","msg":"on time""#, "pass")] {
        let (step, end) = (r#""kind":"log","msg":"step""#, format!(r#""kind":"test.end","verdict":"{verdict}""#));
        let events = [step; 100].into_iter().chain([own]).chain([step; 100]).chain([&*end]).enumerate();
        let lines: String =
            events.map(|(us, event)| format!("{{\"ts\":{},\"task\":1,{event}}}\n", us * 1000)).collect();
        folder.file(&format!("{name}run.jsonl"), format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{lines}"));
    }
    folder.file("cause.json", r#"{"version":1,"kind":"pause","text":"the goroutine is 3 ms late","remedy":"Wait."}"#);
    folder
}

fn shows(viewer: &Viewer, label: &str) -> bool {
    viewer.0.query_all_by_label_contains(label).next().is_some()
}

#[test]
fn both_runs_open_where_they_part_and_a_click_selects() {
    let folder = flaky();
    let mut viewer = Viewer::open(&[&folder.path("")], None);
    assert!(shows(&viewer, HEADLINE) && shows(&viewer, "Fix: Wait."));
    let (state, report) = (&viewer.app().state, viewer.app().loaded.as_ref().and_then(|it| it.report.as_ref()));
    assert!(report.is_some_and(|it| it.findings.iter().all(|finding| !finding.fix.contains("cause unknown"))));
    assert_eq!(state.event, Some(EventId(100)));
    assert!(state.view.contains(100_000) && !state.view.contains(50_000), "{:?}", state.view);
    viewer.tab("Comparison");
    let [failing, passing] = ["failing #100 pause", "passing #100 on time"].map(|it| viewer.0.get_by_label(it).rect());
    assert!(failing.top() == passing.top() && failing.left() < passing.left());
    viewer.0.get_by_label("failing #99 step").click();
    viewer.0.run_ok();
    assert_eq!(viewer.app().state.event, Some(EventId(99)));
    assert!(shows(&viewer, "failing #99"), "the selection does not bring another tab to the front");
}

#[test]
fn the_timeline_keeps_its_height_on_a_laptop() {
    let folder = flaky();
    let mut viewer = Viewer::of_size([1280.0, 720.0]);
    viewer.load(&[&folder.path("")], None);
    viewer.tab("Timeline");
    assert!(viewer.app().state.strip.1 > 480.0, "{:?}", viewer.app().state.strip);
}

#[test]
fn a_damaged_twin_or_cause_is_a_note() {
    let folder = flaky();
    for (file, has_cause) in [("passing/run.jsonl", true), ("cause.json", false)] {
        folder.file(file, "");
        let mut viewer = Viewer::open(&[&folder.path("")], None);
        let (message, name) = (viewer.app().message(), file.split('/').next().expect("a name"));
        assert!(message.is_some_and(|it| it.contains(name)) && viewer.app().failure().is_none(), "{message:?}");
        viewer.press(eframe::egui::Key::Y);
        assert_eq!((shows(&viewer, HEADLINE), shows(&viewer, "Comparison")), (has_cause, false));
    }
}

#[test]
fn the_banner_leads_with_the_headline_of_the_search() {
    let (search, run) = (Folder::new(), flaky());
    fs::create_dir(search.path("1")).expect("a folder");
    for name in ["run.jsonl", "cause.json"] {
        fs::copy(run.path(name), search.path("1").join(name)).expect("a copy");
    }
    let cause = r#"{"headline":"flaky: double-vote at a.go:3","tests":["T"],"folder":"1"}"#;
    search.file("causes.json", format!(r#"{{"peerscope_search":1,"total":"1 flaky","causes":[{cause}]}}"#));
    let viewer = Viewer::open(&[&search.path("1")], None);
    let [finding, pause] = ["flaky: double-vote", "Trigger: the goroutine"].map(|it| viewer.painted(it).expect(it));
    assert!(finding.top() < pause.top() && !shows(&viewer, HEADLINE));
}
