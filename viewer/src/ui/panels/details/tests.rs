//! Tests the details panel through its UI, by reading and clicking its widgets as a user would.

use std::path::PathBuf;
use std::sync::Arc;

use eframe::egui::{Event, Modifiers, MouseWheelSource, MouseWheelUnit, Theme, TouchPhase, pos2, vec2};
use egui_kittest::Harness;
use egui_kittest::kittest::{NodeT as _, Queryable as _};
use peerscope_report::report::{self, Options};
use peerscope_trace::model::EventId;
use peerscope_trace::read::Problem;
use peerscope_trace::testing::trace_and_problems;

use super::show;
use crate::control::command::Command;
use crate::control::state::{Loaded, Settings, State};
use crate::data::run::Run;
use crate::data::scene::Scene;

/// Loads the trace `jsonl`, with a report if `is_checked`.
pub(crate) fn loaded(jsonl: &str, is_checked: bool) -> Loaded {
    let (trace, problems) = trace_and_problems(&[jsonl]);
    with_problems(trace, problems, is_checked)
}

fn with_problems(trace: peerscope_trace::model::Trace, problems: Vec<Problem>, is_checked: bool) -> Loaded {
    let report = is_checked.then(|| report::check(&trace, &problems, &Options::default()));
    let run = Arc::new(Run::new(trace, problems));
    let scene = run.facts(Scene::new);
    let mut loaded = Loaded::new(vec![PathBuf::from("run.jsonl")], run, scene);
    if let Some(report) = report {
        loaded.judge(report);
    }
    loaded
}

/// The state of a panel that is tested alone, and the commands that it issued.
pub(crate) struct Bench {
    pub(crate) state: State,
    pub(crate) loaded: Loaded,
    pub(crate) commands: Vec<Command>,
}

impl Bench {
    pub(crate) fn new(loaded: Loaded) -> Bench {
        let mut state = State::new(Settings::default());
        state.opened(&loaded);
        Bench { state, loaded, commands: Vec::new() }
    }

    fn harness(self, width: f32) -> Harness<'static, Bench> {
        let builder = Harness::builder().with_size(vec2(width, 2400.0)).with_theme(Theme::Light);
        builder.build_ui_state(|ui, bench: &mut Bench| show(ui, &bench.state, &bench.loaded, &mut bench.commands), self)
    }
}

/// Task 1 deadlocks on its own lock, and task 2 waits for the same lock.
const RELOCK: &str = r#"
    {"ts":1000,"peer":0,"task":1,"kind":"lock.new","lock":1,"name":"raft"}
    {"ts":10000,"peer":0,"task":1,"kind":"lock.acquire","lock":1,"seq":1,"src":"src/raft.rs:40"}
    {"ts":15000,"peer":0,"task":2,"kind":"lock.wait","lock":1,"src":"src/raft.rs:90"}
    {"ts":20000,"peer":0,"task":1,"kind":"lock.wait","lock":1,"src":"src/raft.rs:77"}
"#;

fn bench(event: Option<u32>, finding: Option<usize>) -> Bench {
    let mut bench = Bench::new(loaded(RELOCK, true));
    bench.state.event = event.map(EventId);
    bench.state.finding = finding;
    bench
}

#[test]
fn a_line_of_an_answer_moves_the_cursor() {
    let mut harness = bench(Some(2), None).harness(500.0);
    harness.get_by_label("task 2 of peer 0 still waits for lock raft when the trace ends");
    harness.get_by_label("src/raft.rs:90");
    harness.get_by_label_contains("raft.rs:77: waits for lock raft, which it already holds").click();
    harness.run();
    assert_eq!(harness.state().commands, [Command::CursorTo(EventId(3))]);
}

#[test]
fn event_lists_the_findings_that_cite_it() {
    let mut harness = bench(Some(3), None).harness(320.0);
    harness.get_by_label("self-deadlock/1").click();
    harness.run();
    let finding = |id: &str| {
        let report = harness.state().loaded.report.as_ref().expect("the run has a report");
        report.findings.iter().position(|finding| finding.id == id).expect("it is found")
    };
    assert_eq!(harness.state().commands, [Command::SelectFinding(finding("self-deadlock/1"))]);
}

#[test]
fn finding_shows_its_witnesses_and_effects() {
    let mut harness = bench(None, Some(0)).harness(320.0);
    harness.get_by_label("task 1 of peer 0 waits for lock raft, which it already holds");
    harness.get_by_label("1 task 1 of peer 0 acquires lock raft #1");
    assert!(harness.query_by_label("Suggested fix").is_none(), "the run shows no premise for any advice");
    harness.get_by_label("2 task 1 of peer 0 tries to acquire lock raft again and is blocked forever #3").click();
    harness.run();
    harness.get_by_label("stuck-task/1").click();
    harness.run();
    assert_eq!(harness.state().commands, [Command::Select(EventId(3)), Command::SelectFinding(1)]);
}

#[test]
fn selecting_another_event_scrolls_to_the_top() {
    let mut bench = Bench::new(loaded(RELOCK, true));
    bench.state.event = Some(EventId(2));
    let builder = Harness::builder().with_size(vec2(320.0, 120.0));
    let mut harness = builder
        .build_ui_state(|ui, bench: &mut Bench| show(ui, &bench.state, &bench.loaded, &mut bench.commands), bench);
    let top = |harness: &Harness<'_, Bench>, label: &str| harness.get_by_label_contains(label).rect().top();
    let above = top(&harness, "task 2 of peer 0 still waits");
    harness.hover_at(pos2(100.0, 60.0));
    harness.event(Event::MouseWheel {
        unit: MouseWheelUnit::Point,
        delta: vec2(0.0, -60.0),
        modifiers: Modifiers::NONE,
        phase: TouchPhase::Move,
        source: MouseWheelSource::Wheel,
    });
    harness.run_steps(30);
    assert!(top(&harness, "task 2 of peer 0 still waits") < above - 20.0);
    harness.state_mut().state.event = Some(EventId(3));
    harness.state_mut().state.touched = true;
    harness.run_steps(3);
    assert_eq!(top(&harness, "task 1 of peer 0 still waits"), above);
}

#[test]
fn nothing_is_wider_than_a_narrow_panel() {
    let long = "long ".repeat(200);
    let trace = format!(
        r#"
        {{"ts":1,"peer":0,"task":1,"kind":"log","msg":"{long}{{a}}","args":{{"a":"{}"}},"src":"{}.rs:1"}}
        "#,
        "wide".repeat(500),
        "path/".repeat(100),
    );
    let mut wide = Bench::new(loaded(&trace, true));
    wide.state.event = Some(EventId(0));
    let benches =
        [wide, bench(Some(2), None), bench(Some(3), Some(0)), bench(None, Some(1)), Bench::new(loaded(RELOCK, true))];
    for (number, bench) in benches.into_iter().enumerate() {
        let harness = bench.harness(300.0);
        for node in harness.root().children_recursive() {
            if node.accesskit_node().label().is_some() {
                assert!(
                    node.rect().right() <= 300.5,
                    "{number}: {:?} {:?}",
                    node.accesskit_node().label(),
                    node.rect()
                );
            }
        }
    }
}

#[test]
fn a_period_without_a_leader_has_an_answer_of_its_own() {
    let jsonl = r#"
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2,"peer":1,"term":1,"kind":"role","role":"follower"}
        {"ts":10,"kind":"fault","what":"disconnect","peers":[0]}
        {"ts":50,"kind":"fault","what":"connect","peers":[0]}
    "#;
    let mut bench = Bench::new(loaded(jsonl, false));
    bench.state.event = Some(EventId(2));
    bench.state.lane = bench.loaded.scene.lanes.iter().position(|lane| lane.subject == super::Subject::Leaders);
    bench.harness(500.0).get_by_label("For 40 ns, no known leader could reach a majority");
}
