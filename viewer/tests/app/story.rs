//! The first screen: the story of a failure, and the causes of a search.

use std::fs;
use std::path::Path;

use eframe::egui::{Pos2, Rect, Shape};
use egui_kittest::kittest::{NodeT, Queryable};

use super::common::{Folder, TWO_LEADERS, Viewer};

/// Returns the rows of the story on the screen, with their words.
fn steps(viewer: &Viewer) -> Vec<(Rect, String)> {
    let all = viewer.0.query_all_by_role(eframe::egui::accesskit::Role::Row);
    let labelled = all.filter_map(|row| Some((row.rect(), row.accesskit_node().label()?)));
    labelled.filter(|(_, label)| label.starts_with("step ")).collect()
}

/// Returns each text that is painted in `area`. None may be clipped.
fn texts(viewer: &Viewer, area: Rect, name: &str) -> Vec<(Rect, String)> {
    let mut all = Vec::new();
    for clipped in &viewer.0.output().shapes {
        if let Shape::Text(text) = &clipped.shape
            && area.contains(text.pos)
        {
            let rect = text.visual_bounding_rect();
            assert!(clipped.clip_rect.contains_rect(rect), "{name}: `{}` is clipped", text.galley.text());
            all.push((rect, text.galley.text().to_owned()));
        }
    }
    all
}

#[test]
fn the_enlarged_story_of_each_sample_has_all_steps_and_no_overlapping_labels() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/tests/reports");
    let files = folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let traces = Vec::from_iter(files.filter(|path| path.extension().is_some_and(|it| it == "jsonl")));
    assert!(traces.len() > 25);
    for size in [[1440.0, 900.0], [1280.0, 720.0]] {
        let mut viewer = Viewer::of_size(size);
        viewer.0.state_mut().state.is_enlarged = true;
        for trace in &traces {
            let name = format!("{} at {size:?}", trace.display());
            viewer.load(&[trace], None);
            viewer.tab("Story");
            let steps = steps(&viewer);
            let area = steps.iter().map(|step| step.0).reduce(Rect::union).expect(&name);
            assert!(Rect::from_min_size(Pos2::ZERO, size.into()).contains_rect(area), "{name}");
            let texts = texts(&viewer, area, &name);
            for (row, label) in &steps {
                let (_, words) = label.split_once(": ").unwrap();
                let is_shown = texts.iter().any(|(rect, text)| row.contains_rect(*rect) && text.starts_with(words));
                assert!(is_shown, "{name}: {label}");
            }
            for (index, (rect, text)) in texts.iter().enumerate() {
                let overlapping = texts[..index].iter().find(|other| other.0.intersects(*rect));
                assert_eq!(overlapping, None, "{name}: {text}");
            }
        }
    }
}

#[test]
fn the_selected_step_is_in_view_on_the_timeline() {
    let folder = Folder::new();
    let mut viewer = Viewer::open(&[&folder.file("lab.jsonl", TWO_LEADERS)], None);
    let before = steps(&viewer);
    viewer.0.get_by_label(&before[0].1).click();
    viewer.0.run_ok();
    let selected = viewer.app().state.event.expect("the click selects");
    let time = viewer.app().loaded.as_ref().unwrap().run.trace().event(selected).ts() as i64;
    assert!(viewer.app().state.view.contains(time));
    viewer.tab("Log");
    viewer.tab("Story");
    assert_eq!((steps(&viewer).len(), viewer.app().state.event), (before.len(), Some(selected)));
}

#[test]
fn a_search_opens_on_its_worst_cause_and_a_click_opens_another() {
    let folder = Folder::new();
    let failure = r#"{"peerscope":1,"unit":"ns"}
{"ts":1,"task":1,"kind":"test.begin","name":"TestMail"}
{"ts":2,"task":1,"kind":"test.end","name":"TestMail","verdict":"fail","why":"no mail"}
"#;
    for (run, trace) in [("7", TWO_LEADERS), ("3", failure)] {
        fs::create_dir(folder.path(run)).unwrap();
        folder.file(&format!("{run}/run.jsonl"), trace);
    }
    let index = r#"{"peerscope_search":1,"total":"2 flaky","causes":[
        {"headline":"the worst","tests":["TestVotes"],"folder":"7"},
        {"headline":"the other","tests":["TestMail"],"folder":"3"}]}"#;
    folder.file("causes.json", index);
    let mut viewer = Viewer::open(&[&folder.path("")], None);
    let shows_mail = |viewer: &Viewer| steps(viewer).iter().any(|step| step.1.contains("no mail"));
    assert!(!steps(&viewer).is_empty() && !shows_mail(&viewer));
    viewer.click("Cause 1 of 2");
    viewer.0.get_by_label_contains("2. the other").click();
    viewer.0.step();
    viewer.settle();
    assert!(shows_mail(&viewer) && viewer.shows("Cause 2 of 2"));
}
