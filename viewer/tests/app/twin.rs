//! The directory of a flaky failure in the whole window: its cause, and the passing twin beside the failing run.

use std::fs;

use eframe::egui::Key;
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
    let [failing, passing] = ["Failing #100: ", "Passing #100: "].map(|it| viewer.0.get_by_label_contains(it).rect());
    assert!((failing.top() - passing.top()).abs() < 1.0 && failing.left() < passing.left());
    assert!(passing.left() > 650.0, "each run has half of the window");
    assert!(shows(&viewer, "The runs part after 100 common events.") && !shows(&viewer, "Failing #96"));
    viewer.click("Failing #99: ");
    assert_eq!(viewer.app().state.event, Some(EventId(99)));
    viewer.press(Key::ArrowUp);
    assert_eq!(viewer.app().state.event, Some(EventId(98)));
}

#[test]
fn the_pages_of_the_comparison_leave_out_no_event() {
    let folder = flaky();
    let mut viewer = Viewer::open(&[&folder.path("")], None);
    let ends = |viewer: &Viewer| {
        let rows = viewer.rows();
        let numbers = rows.iter().filter_map(|row| row.strip_prefix("Passing #")?.split_once(':')?.0.parse().ok());
        let numbers: Vec<u32> = numbers.collect();
        (numbers[0], numbers[numbers.len() - 1])
    };
    assert_eq!(ends(&viewer), (97, 156));
    let clicks = [("Later", (157, 201)), ("Where they part", (97, 156)), ("Earlier", (37, 96)), ("Earlier", (0, 36))];
    for (button, expected) in clicks {
        viewer.click(button);
        assert_eq!(ends(&viewer), expected, "{button}");
    }
}

#[test]
fn times_that_are_a_microsecond_apart_differ() {
    let folder = flaky();
    let viewer = Viewer::open(&[&folder.path("")], None);
    assert!(["0.099 ms", "0.100 ms", "0.101 ms"].iter().all(|time| viewer.painted(time).is_some()));
}

#[test]
fn a_damaged_twin_or_cause_is_a_note() {
    let folder = flaky();
    for (file, has_cause) in [("passing/run.jsonl", true), ("cause.json", false)] {
        folder.file(file, "");
        let viewer = Viewer::open(&[&folder.path("")], None);
        let (message, name) = (viewer.app().message(), file.split('/').next().expect("a name"));
        assert!(message.is_some_and(|it| it.contains(name)) && viewer.app().failure().is_none(), "{message:?}");
        assert_eq!((shows(&viewer, HEADLINE), shows(&viewer, "Failing #")), (has_cause, false));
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
