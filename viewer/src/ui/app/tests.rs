//! Tests how the application replaces the outline (a quick preview) of a long trace with the full trace, and how it
//! switches between time axes.

use eframe::egui::{Key, Modifiers};
use egui_kittest::Harness;
use egui_kittest::kittest::Queryable;
use peerscope_report::report::{self, Options};
use peerscope_trace::model::{Dense, EventId};
use peerscope_trace::testing::trace_from_jsonl;

use super::*;
use crate::control::tab::Tab;
use crate::data::comparison::Parting;
use crate::data::run::Compared;
use crate::data::words::names;
use crate::time::timescale::Span;

const TWO_LEADERS: &str = include_str!("../../../tests/app/two_leaders.jsonl");
/// The event kinds that an outline keeps. A real outline also keeps the first and last event.
const KINDS: [&str; 7] = ["peer.start", "role", "term", "test.begin", "test.phase", "fault", "process.end"];

fn run(jsonl: &str) -> Arc<Run> {
    Arc::new(Run::new(trace_from_jsonl(jsonl), Vec::new()))
}

fn outline() -> Step {
    let is_in = |line: &&str| KINDS.iter().any(|kind| line.contains(&format!("\"kind\":\"{kind}\"")));
    let run = run(&TWO_LEADERS.lines().filter(is_in).collect::<Vec<_>>().join("\n"));
    let scene = run.facts(|facts| Scene::outline(facts, &[1; 100]));
    Step::Outlined(run, Box::new(scene), 12_345_678)
}

fn whole() -> Step {
    opened(TWO_LEADERS)
}

/// A window that has received these steps of a load.
fn window(steps: impl IntoIterator<Item = Step>) -> Harness<'static, App> {
    // Threads ask for frames whenever they are done.
    let builder = Harness::builder().with_size([1400.0, 900.0]).with_max_steps(64);
    let mut harness = builder.build_ui_state(|ui, app: &mut App| app.show(ui), App::new(Settings::default()));
    harness.run();
    steps.into_iter().for_each(|step| harness.state_mut().handle_step(step));
    harness.run();
    harness
}

fn press(harness: &mut Harness<'_, App>, keys: &[Key]) {
    for key in keys {
        harness.key_press(*key);
        harness.run();
    }
}

fn apply(harness: &mut Harness<'_, App>, command: &Command) {
    let context = harness.ctx.clone();
    harness.state_mut().apply(&context, command);
    harness.run();
}

/// The selected event's timestamp, peer and kind.
fn selected(app: &App) -> Option<(u64, Option<String>, String)> {
    let trace = app.loaded.as_ref()?.run.trace();
    let event = trace.event(app.state.event?);
    Some((event.ts(), event.peer().map(|peer| trace.peers().name(peer).into_owned()), event.kind_name().to_owned()))
}

#[test]
fn outline_is_labeled_and_claims_nothing_about_missing_data() {
    let mut harness = window([outline()]);
    let events = names::grouped(12_345_678);
    harness.get_by_label(&format!(
        "Outline of {events} events: tests and peer roles; tasks, locks and messages are still loading"
    ));
    harness.get_by_label("not checked yet ▾").click();
    harness.run();
    for label in [&format!("{events} events"), "The check starts once the trace has loaded."] {
        assert!(harness.query_all_by_label_contains(label).next().is_some(), "{label}");
    }
    for label in [" tasks, ", "checking…", "o findings"] {
        assert!(
            harness.query_all_by_label_contains(label).all(|it| it.value().is_some_and(|it| it.starts_with("Outline"))),
            "{label}"
        );
    }
    press(&mut harness, &[Key::Escape]);
    apply(&mut harness, &Command::OpenTab(Tab::Calls));
    harness.get_by_label("statistics are available once the trace has loaded");
    // A role can be selected, but its neighboring events are not loaded yet.
    apply(&mut harness, &Command::Select(EventId(1)));
    press(&mut harness, &[Key::J, Key::J, Key::N]);
    assert_eq!(harness.state().state.event, Some(EventId(1)));
}

#[test]
fn loading_moves_neither_the_bar_nor_the_tabs_nor_the_peers() {
    let parts = |harness: &Harness<'_, App>| {
        let timeline = harness.state().measured.as_ref().map(|measured| measured.timeline.y_range());
        (["Help", "Share…", "Log", "Tasks", "Enlarge"].map(|label| harness.get_by_label(label).rect()), timeline)
    };
    let peers =
        |harness: &Harness<'_, App>| [0, 2].map(|n| harness.get_by_label(&format!("group peer {n}")).rect().min);
    let with_findings = report::check(run(TWO_LEADERS).trace(), &[], &Options::default());
    for report in [Report::default(), with_findings] {
        let mut harness = window([outline()]);
        let (first_parts, first_peers) = (parts(&harness), peers(&harness));
        for step in [whole(), Step::Checked(Box::new(report))] {
            harness.state_mut().handle_step(step);
            harness.run();
            assert_eq!(parts(&harness), first_parts);
            // A finding adds the lanes of its witnesses.
            if harness.state().state.finding.is_none() {
                assert_eq!(peers(&harness), first_peers);
            }
        }
    }
}

#[test]
fn full_run_replaces_its_outline_without_moving_the_view() {
    let mut harness = window([outline()]);
    apply(&mut harness, &Command::Select(EventId(1)));
    press(&mut harness, &[Key::W, Key::D]);
    let before = |harness: &Harness<'_, App>| {
        let (app, loaded) = (harness.state(), harness.state().loaded.as_ref().expect("it is open"));
        let folded: Vec<_> =
            app.state.collapsed.iter().map(|group| loaded.scene.groups[*group].label.clone()).collect();
        (app.state.view, app.state.scroll, selected(app), folded)
    };
    let there = before(&harness);
    assert!(there.2.is_some() && !there.3.is_empty(), "{there:?}");
    harness.state_mut().handle_step(whole());
    harness.run();
    assert_eq!(before(&harness), there);
    assert!(harness.query_by_label_contains("Outline of").is_none());
    // The history includes the views of the outline.
    press(&mut harness, &[Key::Backspace, Key::Backspace, Key::Backspace]);
    let (_, _, event, _) = before(&harness);
    assert!(event.is_none(), "{event:?}");
    let all = harness.state().loaded.as_ref().expect("it is open").scene.span;
    assert_eq!(harness.state().state.view, all.fit());
}

#[test]
fn requested_position_waits_for_the_full_run() {
    let run = run(TWO_LEADERS);
    let last = run.trace().len() - 1;
    let mut harness = window([]);
    harness.state_mut().at = Some(At::Event(last as u32));
    harness.state_mut().handle_step(outline());
    harness.run();
    assert_eq!((harness.state().state.event, harness.state().message()), (None, None));
    harness.state_mut().handle_step(whole());
    harness.run();
    assert_eq!(harness.state().state.event.map(Dense::index), Some(last));
}

#[test]
fn failed_load_keeps_the_outline_and_reports_the_error() {
    let mut harness = window([outline(), Step::Failed("no more memory".into())]);
    harness.get_by_label_contains("tasks, locks and messages were not loaded");
    assert_eq!(harness.state().failure(), Some("no more memory"));
    // A reload replaces the outline with the full run.
    harness.state_mut().attempt.again = true;
    harness.state_mut().handle_step(whole());
    harness.run();
    assert!(harness.query_by_label_contains("were not loaded").is_none());
}

#[test]
fn report_selects_a_finding_unless_the_user_has_navigated() {
    let finding_after = |keys: &[Key]| {
        let mut harness = window([outline()]);
        press(&mut harness, keys);
        let report = report::check(run(TWO_LEADERS).trace(), &[], &Options::default());
        harness.state_mut().handle_step(whole());
        harness.state_mut().handle_step(Step::Checked(Box::new(report)));
        harness.run();
        harness.state().state.finding
    };
    assert!(finding_after(&[]).is_some());
    assert_eq!(finding_after(&[Key::W]), None);
}

/// Two peers under a simulator, where a simulated second takes about a microsecond of real time.
const SIMULATED: &str = r#"
    {"ts":1000,"sim":1000000000,"peer":0,"task":1,"term":1,"kind":"role","role":"leader"}
    {"ts":2000,"sim":2000000000,"peer":1,"task":2,"term":1,"kind":"role","role":"leader"}
    {"ts":3000,"sim":9000000000,"peer":1,"task":2,"term":1,"kind":"log","msg":"late"}
"#;

fn opened(jsonl: &str) -> Step {
    let run = run(jsonl);
    let scene = run.facts(Scene::new);
    Step::Opened(run, Box::new(scene), Vec::new())
}

/// Runs frames until the background thread has rebuilt the scene.
fn settle(harness: &mut Harness<'_, App>) {
    while harness.state().redrawing.is_some() {
        harness.step();
        thread::yield_now();
    }
    harness.run();
}

fn axis(harness: &Harness<'_, App>) -> Axis {
    harness.state().loaded.as_ref().expect("it is open").scene.axis()
}

/// Switches to the next axis `times` times.
fn go_round(harness: &mut Harness<'_, App>, times: usize) {
    for _ in 0..times {
        press(harness, &[Key::C]);
        settle(harness);
    }
}

#[test]
fn a_simulated_run_is_shown_on_either_clock() {
    let report = report::check(run(SIMULATED).trace(), &[], &Options::default());
    let mut harness = window([opened(SIMULATED), Step::Checked(Box::new(report))]);
    let span = |harness: &Harness<'_, App>| harness.state().loaded.as_ref().expect("it is open").scene.span;
    press(&mut harness, &[Key::Num0, Key::ArrowDown, Key::ArrowDown]);
    let event = harness.state().state.event;
    let marks = |harness: &Harness<'_, App>| harness.state().loaded.as_ref().map(|it| it.scene.marks.all().len());
    let (real, marked) = (harness.state().state.view, marks(&harness));
    assert_eq!((span(&harness), real), (Span::new(1_000, 3_000), Span::new(1_000, 3_000).fit()));
    harness.get_by_label("time axis: real time").click();
    harness.run();
    settle(&mut harness);
    harness.get_by_label("time axis: simulated time");
    assert_eq!(span(&harness), Span::new(1_000_000_000, 9_000_000_000));
    assert_eq!((harness.state().state.view, marks(&harness)), (span(&harness).fit(), marked));
    assert!(event.is_some() && harness.state().state.event == event);
    go_round(&mut harness, 2);
    assert_eq!((axis(&harness), harness.state().state.view), (Axis::Real, real));
}

#[test]
fn a_run_in_virtual_time_is_not_labeled_real_time() {
    let trace = r#"{"peerscope":1,"unit":"ns","meta":{"simulated":true}}
        {"ts":1000,"peer":0,"term":1,"kind":"role","role":"leader"}"#;
    let harness = window([opened(trace)]);
    harness.get_by_label("time axis: simulated time");
    assert!(harness.query_by_label("time axis: real time").is_none());
}

#[test]
fn cycling_through_all_axes_restores_the_view() {
    let mut harness = window([whole()]);
    press(&mut harness, &[Key::ArrowDown, Key::ArrowDown, Key::W, Key::W]);
    let place = |harness: &Harness<'_, App>| (axis(harness), harness.state().state.view, harness.state().state.event);
    let there = place(&harness);
    go_round(&mut harness, 1);
    harness.get_by_label("time axis: idle time compressed");
    let time = |harness: &Harness<'_, App>| harness.state().loaded.as_ref().map(|it| (it.scene.time, it.scene.span));
    let (real, shown) = time(&harness).expect("it is open");
    assert!(shown.length() < real.length() / 2, "{shown:?} of {real:?}");
    go_round(&mut harness, 1);
    harness.get_by_label("time axis: in causal order, not to scale");
    let causal = place(&harness);
    assert_eq!(causal.2, there.2, "the selection is kept");
    go_round(&mut harness, 1);
    assert_eq!(place(&harness), there);
    // The history goes back through the axes, to the same view on each.
    press(&mut harness, &[Key::Backspace]);
    settle(&mut harness);
    assert_eq!(place(&harness), causal);
    harness.key_press_modifiers(Modifiers::SHIFT, Key::Backspace);
    harness.run();
    settle(&mut harness);
    assert_eq!(place(&harness), there);
}

#[test]
fn a_moment_means_the_same_on_each_axis() {
    for axis in [Axis::Real, Axis::Compressed, Axis::Causal] {
        let mut harness = window([]);
        harness.state_mut().show_on(axis);
        harness.state_mut().at = Some(At::Time(82_000));
        let run = run(TWO_LEADERS);
        let scene = run.facts(|facts| Scene::on(axis, facts));
        harness.state_mut().handle_step(Step::Opened(run, Box::new(scene), Vec::new()));
        harness.run();
        let app = harness.state();
        let (loaded, moment) = (app.loaded.as_ref().expect("it is open"), app.state.moment.expect("it is marked"));
        assert_eq!((app.message(), loaded.scene.moment(loaded.run.trace(), moment)), (None, 82_000), "{axis:?}");
        assert!(app.state.view.contains(moment), "{axis:?}");
    }
}

#[test]
fn unsupported_axis_is_refused() {
    for (wanted, has) in [(Axis::Simulated, TWO_LEADERS), (Axis::Compressed, SIMULATED)] {
        let mut harness = window([]);
        harness.state_mut().show_on(wanted);
        harness.state_mut().handle_step(opened(has));
        assert_eq!(harness.state().message(), Some(wanted.refusal()));
        go_round(&mut harness, 4);
        assert!(harness.state().is_settled() && axis(&harness) != wanted);
    }
}

#[test]
fn rebuilt_scene_of_one_run_is_never_shown_for_the_next() {
    let mut harness = window([whole()]);
    let context = harness.ctx.clone();
    harness.state_mut().draw_on(&context, Axis::Causal);
    harness.state_mut().handle_step(outline());
    settle(&mut harness);
    assert_eq!(axis(&harness), Axis::Real);
    assert!(harness.state().loaded.as_ref().is_some_and(Loaded::is_outline));
}

#[test]
fn retry_after_a_failed_live_reload_is_shown_without_following() {
    let mut harness = window([whole()]);
    let context = harness.ctx.clone();
    let app = harness.state_mut();
    app.attempt = Attempt { again: true, is_live: true, ..Attempt::default() };
    app.handle_step(Step::Failed("it was cut short".to_owned()));
    app.apply(&context, &Command::Reload);
    app.loading = None;
    app.handle_step(opened("{\"ts\":1,\"task\":1,\"kind\":\"log\",\"msg\":\"\"}"));
    assert_eq!(app.loaded.as_ref().map(Loaded::events), Some(1));
}

#[test]
fn choosing_the_current_axis_cancels_a_pending_switch() {
    let mut harness = window([whole()]);
    go_round(&mut harness, 2);
    let context = harness.ctx.clone();
    let app = harness.state_mut();
    app.apply(&context, &Command::Back);
    assert!(app.state.is_coming() && app.redrawing.is_some());
    // The next axis is the one that is still shown.
    app.apply(&context, &Command::NextAxis);
    assert!(!app.state.is_coming() && app.redrawing.is_none());
}

#[test]
fn axis_chosen_during_a_reload_is_applied() {
    let mut harness = window([whole()]);
    go_round(&mut harness, 1);
    // This reload was requested before the switch.
    harness.state_mut().attempt = Attempt { again: true, axis: Axis::Real, ..Attempt::default() };
    harness.state_mut().handle_step(whole());
    settle(&mut harness);
    assert_eq!((axis(&harness), harness.state().message()), (Axis::Compressed, None));
}

#[test]
fn buttons_step_through_the_differences_of_two_runs() {
    let log = |lines: [&str; 5]| {
        let line = |(ts, text)| format!("{{\"ts\":{ts},\"peer\":0,\"kind\":\"log\",\"msg\":\"{text}\"}}\n");
        Run::new(trace_from_jsonl(&String::from_iter(lines.into_iter().enumerate().map(line))), Vec::new())
    };
    let mut failing = log(["a", "x", "c", "y", "e"]);
    let passing = Box::new(log(["a", "b", "c", "d", "e"]));
    let partings = failing.facts(|ours| passing.facts(|theirs| Parting::of_runs(ours, theirs)));
    failing.compared =
        Some(Compared { passing, paths: Vec::new(), partings, caveat: String::new(), is_requested: true });
    let scene = failing.facts(Scene::new);
    let report = failing.facts(|facts| report::check_facts(facts, &Options::default()));
    let mut harness =
        window([Step::Opened(Arc::new(failing), Box::new(scene), Vec::new()), Step::Checked(Box::new(report))]);
    harness.get_by_label("The runs part at step 2 of peer 0.");
    harness.get_by_label("Next difference").click();
    harness.run();
    harness.get_by_label("2 of 2");
    harness.get_by_label("The runs part at step 4 of peer 0.");
    assert_eq!(harness.state().state.event, Some(EventId(3)));
    harness.get_by_label("Previous").click();
    harness.run();
    assert_eq!(harness.state().state.event, Some(EventId(1)));
}

#[test]
fn the_cursor_rests_before_the_teardown_while_the_run_is_checked() {
    let harness = window([opened(
        r#"
        {"ts":1000,"test":"t","task":1,"kind":"test.begin","name":"t"}
        {"ts":2000,"test":"t","peer":0,"task":2,"term":1,"kind":"role","role":"leader"}
        {"ts":3000,"test":"t","peer":1,"task":3,"term":1,"kind":"role","role":"follower"}
        {"ts":4000,"test":"t","peer":0,"task":1,"kind":"peer.stop"}
        {"ts":4001,"test":"t","peer":1,"task":3,"term":1,"kind":"commit","index":1}
        {"ts":4002,"test":"t","peer":1,"task":1,"kind":"peer.stop"}
        {"ts":4003,"test":"t","task":1,"kind":"test.end","verdict":"pass"}
        "#,
    )]);
    let app = harness.state();
    assert_eq!(app.state.cursor(app.loaded.as_ref().expect("it is open")), Some(EventId(2)));
}
