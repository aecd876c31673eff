//! Tests the source pane through its UI, finding widgets by their accessibility labels.

use std::fs;
use std::path::Path;

use egui_kittest::Harness;
use egui_kittest::kittest::Queryable as _;
use peerscope_trace::model::EventId;

use super::*;
use crate::data::run::Run;
use crate::data::scene::Scene;
use crate::input::replay;
use crate::input::source::Sources;
use crate::ui::panels::details::tests::{Bench, loaded};

/// The pane alone, over a temporary project.
struct Pane {
    harness: Harness<'static, Bench>,
    project: tempfile::TempDir,
}

impl Pane {
    fn new(mut loaded: Loaded, file: &str, text: &str) -> Pane {
        let project = tempfile::tempdir().expect("a folder");
        fs::write(project.path().join(file), text).expect("a file");
        let written = fs::File::options().write(true).open(project.path().join(file));
        written.and_then(|it| it.set_modified(std::time::UNIX_EPOCH)).expect("a time before the trace");
        loaded.sources = Sources::new(project.path().to_owned(), loaded.run.trace());
        let frame = |ui: &mut Ui, Bench { state, loaded, commands }: &mut Bench| {
            if ui.ctx().cumulative_pass_nr() == 0 {
                // The buttons' arrows need the viewer's fonts, which apply from the next frame on.
                crate::ui::app::install_fonts(ui.ctx());
                crate::render::colors::install(ui.ctx());
                return ui.ctx().request_repaint();
            }
            show(ui, state, loaded, commands);
            for command in commands.drain(..) {
                state.apply(&command, Some(loaded));
                ui.ctx().request_repaint();
            }
        };
        let harness = Harness::builder()
            .with_size(vec2(1200.0, 300.0))
            .with_max_steps(64)
            .build_ui_state(frame, Bench::new(loaded));
        Pane { harness, project }
    }

    fn apply(&mut self, command: &Command) {
        let Bench { state, loaded, .. } = self.harness.state_mut();
        state.apply(command, Some(loaded));
        self.harness.run();
    }

    fn click(&mut self, label: &str) {
        self.harness.get_by_label(label).click();
        self.harness.run();
    }

    fn shows(&self, label: &str) -> bool {
        self.harness.query_all_by_label(label).next().is_some()
    }

    /// The top of a line that is completely visible, in points.
    fn top_of(&self, line: usize) -> f32 {
        let area = self.harness.get_by_label(&format!("line {line}")).rect();
        assert!(area.top() >= HEADING && area.bottom() <= 300.0, "line {line} is at {area:?}");
        area.top()
    }
}

/// A task locks twice, and then there are events whose lines cannot be shown.
const RELOCK: &str = r#"
    {"ts":1000,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"raft.rs:500"}
    {"ts":2000,"peer":0,"task":1,"kind":"lock.wait","lock":1,"src":"raft.rs:502"}
    {"ts":3000,"peer":0,"task":2,"kind":"log","msg":"","src":"raft.rs:1000"}
    {"ts":4000,"peer":0,"task":2,"kind":"log","msg":"","src":"raft.rs:1001"}
    {"ts":5000,"peer":0,"task":2,"kind":"log","msg":"","src":"gone.rs:1"}
    {"ts":6000,"peer":0,"task":2,"kind":"log","msg":""}
"#;

fn relock() -> Pane {
    let text: Vec<String> = (1..=1000).map(|line| format!("\tcall({line});")).collect();
    Pane::new(loaded(RELOCK, true), "raft.rs", &text.join("\n"))
}

#[test]
fn the_selected_line_is_scrolled_into_view_unless_it_is_visible() {
    let mut pane = relock();
    assert!(pane.shows("Source: select an event or a finding"));
    pane.apply(&Command::Select(EventId(0)));
    assert!(pane.shows("Source: raft.rs:500") && pane.shows("    call(500);"));
    assert!(!pane.shows("    call(1);"), "only visible lines are laid out");
    let top = pane.top_of(500);
    pane.apply(&Command::NextEvent);
    assert!(pane.shows("Source: raft.rs:502"));
    assert_eq!(pane.top_of(500), top);
    pane.apply(&Command::NextEvent);
    pane.top_of(1000);
}

#[test]
fn a_line_is_scrolled_into_view_after_a_shorter_file() {
    let mut pane = relock();
    fs::write(pane.project.path().join("gone.rs"), "short\n".repeat(30)).expect("a file");
    pane.apply(&Command::Select(EventId(4)));
    pane.top_of(1);
    pane.apply(&Command::Select(EventId(0)));
    pane.top_of(500);
}

#[test]
fn a_finding_shows_its_responsible_line_and_its_witnesses() {
    let mut pane = relock();
    pane.apply(&Command::NextFinding);
    assert!(pane.shows("Source: raft.rs:502"));
    pane.click("line 500: witness 1");
    assert_eq!(pane.harness.state().state.event, Some(EventId(0)));
}

#[test]
fn the_heading_explains_a_line_that_cannot_be_shown() {
    let mut pane = relock();
    let reasons = [
        (3, "the file has changed since the run: it has only 1 000 lines"),
        (4, "file not found under the working directory; start the viewer in the project's folder"),
        (5, "Source: the selection has no source location"),
    ];
    for (event, reason) in reasons {
        pane.apply(&Command::Select(EventId(event)));
        assert!(pane.shows(reason), "{reason}");
    }
}

/// The analyzer's recorded replay, just after `Buy` has received its second reply.
fn shop() -> Pane {
    let project = Path::new(env!("CARGO_MANIFEST_DIR")).join("../analyzer/replay/tests/replay");
    let paths = vec![project.join("values/shop.jsonl")];
    let (trace, problems) = peerscope_trace::read::read(&paths).expect("it is a trace");
    let run = Run::new(trace, problems);
    run.set_details(replay::find(run.trace()).expect("it has a log"));
    let received = run.trace().events().filter(|event| event.src() == Some("shop.go:34")).last().expect("a reply").id();
    let scene = run.facts(Scene::new);
    let text = fs::read_to_string(project.join("shop.go")).expect("its source");
    let mut pane = Pane::new(Loaded::new(paths, run.into(), scene), "shop.go", &text);
    pane.apply(&Command::Select(received));
    pane
}

#[test]
fn steps_go_back_and_forth_until_something_else_is_selected() {
    let mut pane = shop();
    let received = pane.harness.state().state.event.expect("it is selected");
    pane.click("← Step back");
    assert!(pane.shows("Source: shop.go:33"));
    assert!(pane.harness.state().state.event < Some(received), "the timeline follows");
    pane.click("Step →");
    pane.click("Step →");
    assert!(pane.shows("Source: shop.go:35") && pane.shows("answer.Status = \"\""));
    pane.apply(&Command::Select(received));
    assert!(pane.shows("Source: shop.go:34") && !pane.shows("answer.Status = \"\""));
}

#[test]
fn a_click_on_a_value_goes_to_its_writer_and_back_returns() {
    let mut pane = shop();
    pane.click("Step →");
    pane.click("answer.Status = \"\"");
    assert!(pane.shows("Source: shop.go:34"));
    pane.apply(&Command::Back);
    assert!(pane.shows("Source: shop.go:35"));
    pane.apply(&Command::Forward);
    assert!(pane.shows("Source: shop.go:34"));
}

#[test]
fn only_the_branch_that_this_call_took_has_values() {
    let mut pane = shop();
    let trace = pane.harness.state().loaded.run.trace();
    let sent = trace.events().filter(|event| event.src() == Some("shop.go:17")).last().expect("a reply").id();
    pane.apply(&Command::Select(sent));
    let reaches_return = (0..4).any(|_| {
        pane.click("Step →");
        pane.shows("Source: shop.go:28")
    });
    assert!(reaches_return);
    assert!(pane.shows("false"));
    assert!(!pane.shows("s.stock ← 1"));
    pane.harness.get_all_by_label("s.stock = 1").next().expect("the condition read it").click();
    pane.harness.run();
    assert!(pane.shows("Source: shop.go:25") && pane.shows("true") && pane.shows("s.stock ← 1"));
    assert!(pane.harness.state().state.event < Some(sent), "it was written by the first call");
}
