//! The source pane, driven by its labels.

use std::fs;

use egui_kittest::Harness;
use egui_kittest::kittest::Queryable as _;
use peerscope_analyzer::model::EventId;

use super::*;
use crate::input::source::Sources;
use crate::ui::panels::details::tests::{Bench, loaded};

/// The pane alone, over a temporary project.
struct Pane {
    harness: Harness<'static, Bench>,
    _project: tempfile::TempDir,
}

impl Pane {
    fn new(mut loaded: Loaded, file: &str, text: &str) -> Pane {
        let project = tempfile::tempdir().expect("a folder");
        fs::write(project.path().join(file), text).expect("a file");
        loaded.sources = Sources::new(project.path().to_owned(), loaded.run.trace());
        let frame = |ui: &mut Ui, Bench { state, loaded, commands }: &mut Bench| {
            let mut source_commands = Vec::new();
            show(ui, state, loaded, commands, &mut source_commands);
            for command in commands.drain(..) {
                state.apply(&command, Some(loaded));
                ui.ctx().request_repaint();
            }
            for command in source_commands {
                state.apply_source(command, Some(loaded));
                ui.ctx().request_repaint();
            }
        };
        let harness = Harness::builder()
            .with_size(vec2(1200.0, 300.0))
            .with_max_steps(64)
            .build_ui_state(frame, Bench::new(loaded));
        Pane { harness, _project: project }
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
