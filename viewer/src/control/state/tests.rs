//! Tests how sequences of keyboard and mouse commands change the view and the selection.

mod arranging;
mod bookmarking;
mod filtering;
mod first_view;
mod folding;
mod marking;
mod navigation;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use peerscope_report::report::{self, Options};
use peerscope_trace::model::EventId;
use peerscope_trace::testing::trace_from_jsonl;
use proptest::prelude::*;

use super::{Effect, Loaded, Settings, State, Theme, told};
use crate::control::command::{self, Command};
use crate::data::lane::Subject;
use crate::data::run::Run;
use crate::data::scene::Scene;
use crate::render::layout::RowOf;
use crate::time::timescale::Span;

/// A trace with two leaders in term 2, because a stale vote was counted, and a task that waits for its own lock.
pub(crate) const TWO_LEADERS: &str = include_str!("../../../tests/app/two_leaders.jsonl");

pub(crate) fn loaded(jsonl: &str) -> Loaded {
    let run = Arc::new(Run::new(trace_from_jsonl(jsonl), Vec::new()));
    let scene = run.facts(Scene::new);
    let report = report::check(run.trace(), run.problems(), &Options::default());
    let mut loaded = Loaded::new(vec![PathBuf::from("story.jsonl")], run, scene);
    loaded.judge(report);
    loaded
}

/// A window that is high enough for all lanes.
fn opened(loaded: &Loaded) -> State {
    opened_in(loaded, 4_000.0)
}

/// A window that has room for a few lanes: peers are folded.
fn opened_low(loaded: &Loaded) -> State {
    opened_in(loaded, 120.0)
}

fn opened_in(loaded: &Loaded, height: f32) -> State {
    let mut state = State::new(Settings::default());
    state.opened(loaded);
    let rows_changed = state.measured((1000.0, height), loaded);
    assert!(rows_changed || state.collapsed.is_empty());
    state
}

fn run(state: &mut State, loaded: &Loaded, commands: &[Command]) {
    for command in commands {
        assert_eq!(state.apply(command, Some(loaded)), None, "{command:?}");
        assert_sane(state, loaded, command);
    }
}

fn assert_sane(state: &State, loaded: &Loaded, after: &Command) {
    let Span { begin, end } = state.view;
    assert!(begin < end, "{after:?}: {:?}", state.view);
    let trace = loaded.scene.span;
    assert!(begin <= trace.end && end >= trace.begin, "{after:?}: {:?} shows nothing of {trace:?}", state.view);
    let last = (state.layout.height() - f64::from(state.strip.1)).max(0.0);
    assert!((0.0..=last).contains(&state.scroll), "{after:?}: {} of {last}", state.scroll);
    let findings = loaded.report.as_ref().map_or(0, |report| report.findings.len());
    assert!(state.finding.is_none_or(|finding| finding < findings), "{after:?}");
    assert!(state.event.is_none_or(|event| (event.0 as usize) < loaded.run.trace().len()), "{after:?}");
}

/// The command that goes to the lane of an event.
fn visit(loaded: &Loaded, event: u32) -> Command {
    let event = EventId(event);
    let lane = loaded.scene.lane_of(loaded.run.trace(), event);
    lane.map_or(Command::Select(event), |lane| Command::SelectOnLane { event, lane })
}

fn at(loaded: &Loaded, event: EventId) -> i64 {
    loaded.scene.times(loaded.run.trace()).at(event)
}

#[test]
fn opening_shows_the_whole_trace_and_selects_nothing() {
    let loaded = loaded(TWO_LEADERS);
    let state = opened(&loaded);
    assert!(state.view.begin <= loaded.scene.span.begin && loaded.scene.span.end <= state.view.end);
    assert_eq!((state.event, state.finding, state.scroll, state.touched), (None, None, 0.0, false));
}

#[test]
fn report_zooms_to_the_root_cause_unless_the_user_has_navigated() {
    let loaded = loaded(TWO_LEADERS);
    let whole = opened(&loaded).view;
    let mut state = opened(&loaded);
    state.judged(&loaded, None);
    let first = told(loaded.report.as_ref().expect("the run has a report"))[0].finding;
    assert_eq!(state.finding, Some(first));
    assert!(state.view.length() < whole.length(), "{:?} of {whole:?}", state.view);
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!(state.view, whole);

    let mut busy = opened(&loaded);
    run(&mut busy, &loaded, &[Command::PanRight]);
    let there = busy.view;
    busy.judged(&loaded, None);
    assert_eq!((busy.finding, busy.view), (None, there));
}

#[test]
fn a_finding_is_framed_with_all_its_witnesses() {
    let loaded = loaded(TWO_LEADERS);
    let report = loaded.report.as_ref().expect("the run has a report");
    assert!(!report.findings.is_empty());
    let mut state = opened(&loaded);
    for (place, finding) in report.findings.iter().enumerate() {
        run(&mut state, &loaded, &[Command::SelectFinding(place)]);
        assert_eq!((state.finding, state.event), (Some(place), None));
        for witness in &finding.witnesses {
            assert!(state.view.contains(at(&loaded, EventId(witness.event))), "{}", finding.id);
        }
    }
}

#[test]
fn cause_is_shown_with_its_effects_unless_they_are_far_away() {
    let framed = |jsonl: &str| {
        let loaded = loaded(jsonl);
        let mut state = opened(&loaded);
        let report = loaded.report.as_ref().expect("the run has a report");
        let place = |id: &str| report.findings.iter().position(|finding| finding.id == id).expect("it is found");
        let (cause, effect) = (place("stale-reply-acted-on/1"), place("two-leaders-in-term/1"));
        assert_eq!(loaded.chains().effects(cause), [effect]);
        run(&mut state, &loaded, &[Command::SelectFinding(cause)]);
        report.findings[effect].witnesses.iter().all(|seen| state.view.contains(at(&loaded, EventId(seen.event))))
    };
    assert!(framed(TWO_LEADERS));
    // Move everything from the second leader on 900 ms later.
    let times = [("70000", "900070000"), ("80000", "900080000"), ("82000", "900082000"), ("990000", "900990000")];
    let late = times.iter().fold(TWO_LEADERS.to_owned(), |trace, (then, later)| {
        trace.replace(&format!("\"ts\":{then},"), &format!("\"ts\":{later},"))
    });
    assert!(!framed(&late));
}

/// Two peers call each other while holding their locks. The second call comes 8 ms after the first and closes the
/// cycle.
const CYCLE_CLOSES: &str = r#"
{"ts":1000,"peer":0,"task":1,"kind":"lock.new","lock":10,"name":"raft"}
{"ts":1100,"peer":1,"task":2,"kind":"lock.new","lock":11,"name":"raft"}
{"ts":10000,"peer":0,"task":1,"kind":"lock.acquire","lock":10,"seq":1}
{"ts":11000,"peer":0,"task":1,"kind":"rpc.send","rpc":"a","method":"RequestVote","to":1}
{"ts":8000000,"peer":1,"task":2,"kind":"lock.acquire","lock":11,"seq":1}
{"ts":8001000,"peer":1,"task":2,"kind":"rpc.send","rpc":"b","method":"RequestVote","to":0}
{"ts":8002000,"peer":1,"task":3,"kind":"rpc.recv","rpc":"a","method":"RequestVote","from":0}
{"ts":8003000,"peer":0,"task":4,"kind":"rpc.recv","rpc":"b","method":"RequestVote","from":1}
{"ts":8004000,"peer":1,"task":3,"kind":"lock.wait","lock":11}
{"ts":8005000,"peer":0,"task":4,"kind":"lock.wait","lock":10}
{"ts":9000000,"task":9,"kind":"process.end","how":"exit 1"}
"#;

#[test]
fn long_hold_is_shown_with_the_later_cycle_that_it_causes() {
    let loaded = loaded(CYCLE_CLOSES.trim_start());
    let report = loaded.report.as_ref().expect("the run has a report");
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::NextFinding]);
    let cause = &report.findings[state.finding.expect("the root cause is selected")];
    assert_eq!(cause.detector, "lock-held-across-rpc");
    let cycle = report.findings.iter().find(|finding| finding.detector == "distributed-deadlock");
    for seen in &cycle.expect("it is found").witnesses {
        assert!(state.view.contains(at(&loaded, EventId(seen.event))), "{seen:?} is not in {:?}", state.view);
    }
}

#[test]
fn findings_are_walked_in_the_order_of_their_list() {
    let loaded = loaded(TWO_LEADERS);
    let list = told(loaded.report.as_ref().expect("the run has a report"));
    let mut state = opened(&loaded);
    for told in &list {
        run(&mut state, &loaded, &[Command::NextFinding]);
        assert_eq!(state.finding, Some(told.finding));
    }
    run(&mut state, &loaded, &[Command::NextFinding]);
    assert_eq!(state.finding, list.first().map(|told| told.finding), "it wraps around to the first");
    for told in list.iter().rev() {
        run(&mut state, &loaded, &[Command::PreviousFinding]);
        assert_eq!(state.finding, Some(told.finding));
    }
}

#[test]
fn selecting_moves_the_view_only_for_an_event_out_of_view() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::Select(EventId(3))]);
    let view = state.view;
    run(&mut state, &loaded, &[Command::Select(EventId(4))]);
    assert_eq!(state.view, view);
    let span = loaded.scene.span;
    run(&mut state, &loaded, &[Command::Show(Span::new(span.begin, span.begin + 40))]);
    let last = EventId(loaded.run.trace().len() as u32 - 1);
    run(&mut state, &loaded, &[Command::Select(last)]);
    assert_eq!(state.view.length(), 40, "the zoom stays");
    assert!(state.view.contains(at(&loaded, last)));
}

#[test]
fn back_skips_the_small_steps_of_one_move() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let whole = state.view;
    run(&mut state, &loaded, &[Command::ZoomIn, Command::ZoomIn, Command::PanRight, Command::PanBy(3)]);
    let near = state.view;
    run(&mut state, &loaded, &[Command::NextFinding]);
    let framed = state.view;
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!(state.view, near);
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!(state.view, whole);
    run(&mut state, &loaded, &[Command::Back, Command::Forward, Command::Forward, Command::Forward]);
    assert_eq!(state.view, framed);
}

#[test]
fn click_keeps_the_view() {
    let loaded = loaded(TWO_LEADERS);
    let is_lock = |lane: &usize| matches!(loaded.scene.lanes[*lane].subject, Subject::Lock(_));
    let lane = (0..loaded.scene.lanes.len()).find(is_lock).expect("the trace has a lock");
    let begun = loaded.scene.lanes[lane].tracks[0].block(0).begin;
    // The lock's event is also on a task's lane, which is out of view in a short strip.
    assert_ne!(loaded.scene.lane_of(loaded.run.trace(), begun), Some(lane));
    let mut state = opened_in(&loaded, 60.0);
    let last = EventId(loaded.run.trace().len() as u32 - 1);
    run(&mut state, &loaded, &[Command::ToggleAllGroups, Command::Select(last), Command::Fit]);
    run(&mut state, &loaded, &[Command::ScrollBy(-1.0e9), Command::Show(Span::new(0, 5_000))]);
    let before = (state.view, state.scroll, state.collapsed.clone());
    run(&mut state, &loaded, &[Command::Click { event: Some(begun), lane: Some(lane) }]);
    assert_eq!((state.view, state.scroll, state.collapsed.clone()), before);
    assert_eq!((state.event, state.lane), (Some(begun), Some(lane)));
}

#[test]
fn back_restores_the_selection() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::NextFinding, Command::Select(EventId(3))]);
    let all = |state: &State| (state.view, state.scroll, state.finding, state.event, state.lane);
    let proof = all(&state);
    assert!(state.finding.is_some() && state.event.is_some());
    let strays = [
        vec![Command::Click { event: Some(EventId(0)), lane: None }],
        vec![Command::Click { event: None, lane: None }],
        vec![Command::ClearSelection],
        vec![Command::NextEvent, Command::NextEvent, Command::PreviousEvent],
    ];
    for stray in strays {
        run(&mut state, &loaded, &stray);
        assert_ne!(all(&state), proof, "{stray:?}");
        assert_eq!(state.finding, proof.2, "the finding stays: {stray:?}");
        run(&mut state, &loaded, &[Command::Back]);
        assert_eq!(all(&state), proof, "{stray:?}");
    }
    run(&mut state, &loaded, &[Command::ClearSelection]);
    assert_eq!((state.event, state.finding), (None, proof.2));
    run(&mut state, &loaded, &[Command::ClearSelection]);
    assert_eq!((state.event, state.finding), (None, None));
    run(&mut state, &loaded, &[Command::Back, Command::Back]);
    assert_eq!(all(&state), proof);
    run(&mut state, &loaded, &[Command::Forward, Command::Forward]);
    assert_eq!((state.event, state.finding), (None, None));
}

#[test]
fn zoom_keeps_the_time_under_the_pointer() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let cursor = loaded.scene.span.begin + loaded.scene.span.length() / 3;
    let share = |state: &State| (cursor - state.view.begin) as f64 / state.view.length() as f64;
    let before = share(&state);
    run(&mut state, &loaded, &[Command::ZoomAt { at: cursor, factor: 0.5 }]);
    assert!((share(&state) - before).abs() < 0.05, "{} and {before}", share(&state));
    let view = state.view;
    for factor in [f64::NAN, f64::INFINITY, 0.0, -1.0] {
        run(&mut state, &loaded, &[Command::ZoomAt { at: cursor, factor }]);
        assert_eq!(state.view, view, "{factor}");
    }
}

#[test]
fn out_of_range_indexes_are_ignored() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let view = state.view;
    let nowhere = [Command::Select(EventId(u32::MAX)), Command::SelectFinding(999), Command::ToggleGroup(usize::MAX)];
    run(&mut state, &loaded, &nowhere);
    assert_eq!((state.event, state.finding, state.view), (None, None, view));
}

#[test]
fn without_a_run_only_file_and_quit_commands_have_effects() {
    let mut state = State::new(Settings::default());
    for named in command::named() {
        let effect = state.apply(&named.command, None);
        let expected = match named.command {
            Command::AskForFiles => Some(Effect::AskForFiles),
            Command::AskForFolder => Some(Effect::AskForFolder),
            Command::SavePicture => Some(Effect::SavePicture),
            Command::Reload => Some(Effect::Reload),
            Command::Quit => Some(Effect::Quit),
            _ => None,
        };
        assert_eq!(effect, expected, "{}", named.title);
    }
    assert_eq!((state.event, state.finding, state.touched), (None, None, false));
    assert_eq!(state.settings.theme, Theme::Light);
}

#[test]
fn reload_keeps_the_view_and_selection_if_they_still_exist() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let last = EventId(loaded.run.trace().len() as u32 - 1);
    run(&mut state, &loaded, &[Command::NextFinding, Command::Select(last), Command::ZoomIn]);
    let (view, finding) = (state.view, state.finding);
    let id =
        loaded.report.as_ref().expect("the run has a report").findings[finding.expect("one is selected")].id.clone();
    state.reopened(&loaded, &loaded);
    state.judged(&loaded, Some(&id));
    assert_eq!((state.view, state.event, state.finding), (view, Some(last), finding));

    let shorter = self::loaded(TWO_LEADERS.lines().take(3).collect::<Vec<_>>().join("\n").as_str());
    state.reopened(&loaded, &shorter);
    state.judged(&shorter, Some(&id));
    assert_eq!((state.event, state.finding), (None, None));
    assert_sane(&state, &shorter, &Command::Reload);
}

#[test]
fn reload_does_not_select_another_event_with_the_same_index() {
    let source = r#"
        {"ts":100,"peer":0,"task":1,"kind":"lock.acquire","lock":"state","seq":1}
        {"ts":200,"peer":0,"task":1,"kind":"lock.release","lock":"state","seq":1}
    "#;
    let before = loaded(source);
    let kept = |source: &str| {
        let mut state = opened(&before);
        run(&mut state, &before, &[Command::Select(EventId(1))]);
        state.reopened(&before, &loaded(source));
        state.event
    };
    assert_eq!(kept(source), Some(EventId(1)));
    let grown = format!(r#"{source}{{"ts":300,"peer":0,"task":1,"kind":"lock.request","lock":"other","seq":2}}"#);
    assert_eq!(kept(&grown), Some(EventId(1)));
    let changes = [(r#""ts":200"#, r#""ts":201"#), ("lock.release", "lock.downgrade")];
    let of_others = [(r#""peer":0"#, r#""peer":3"#), (r#""task":1"#, r#""task":2"#)];
    for (from, to) in changes.into_iter().chain(of_others) {
        assert_eq!(kept(&source.replace(from, to)), None, "{to}");
    }
}

fn any_command() -> impl Strategy<Value = Command> {
    let moment = prop_oneof![any::<i64>(), -200_i64..200_000];
    let span = (moment.clone(), moment.clone()).prop_map(|(begin, end)| Command::Show(Span::new(begin, end)));
    prop_oneof![
        8 => (0..command::named().count()).prop_map(|place| command::named().nth(place).expect("it is counted").command.clone()),
        1 => span,
        1 => (moment.clone(), any::<f64>()).prop_map(|(at, factor)| Command::ZoomAt { at, factor }),
        1 => moment.clone().prop_map(Command::PanBy),
        1 => any::<f64>().prop_map(Command::ScrollBy),
        1 => moment.clone().prop_map(Command::GoTo),
        1 => moment.clone().prop_map(Command::MoveCursor),
        1 => (0_u32..40).prop_map(|event| Command::CursorTo(EventId(event))),
        1 => moment.prop_map(Command::Mark),
        1 => any::<u32>().prop_map(|event| Command::Select(EventId(event))),
        2 => (0_u32..40).prop_map(|event| Command::Select(EventId(event))),
        1 => (any::<Option<u8>>(), any::<Option<u8>>()).prop_map(|(event, lane)| Command::Click {
            event: event.map(|event| EventId(event.into())),
            lane: lane.map(usize::from),
        }),
        1 => (0_usize..6).prop_map(Command::SelectFinding),
        1 => (0_usize..6).prop_map(Command::ToggleGroup),
        1 => (0_usize..20).prop_map(Command::ToggleSite),
        2 => (0_usize..20).prop_map(|lane| Command::Hide(RowOf::Lane(lane))),
        1 => (0_usize..6).prop_map(|group| Command::HideOthers(RowOf::Group(group))),
        1 => "[a-z -]{0,3}".prop_map(Command::FilterLanes),
        1 => (0_usize..6, any::<Option<u8>>()).prop_map(|(group, before)| Command::PutGroup {
            group,
            before: before.map(|before| usize::from(before % 6)),
        }),
        1 => any::<Option<(i8, i8)>>().prop_map(|range| {
            Command::Measure(range.map(|(begin, end)| Span::new(begin.into(), end.into())))
        }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..crate::test_support::seeded() })]

    #[test]
    fn no_sequence_of_commands_loses_the_trace(commands in proptest::collection::vec(any_command(), 1..80)) {
        thread_local!(static LOADED: Loaded = loaded(TWO_LEADERS));
        LOADED.with(|loaded| {
            let mut state = opened_in(loaded, if commands.len() % 2 == 0 { 120.0 } else { 4_000.0 });
            for command in &commands {
                state.apply(command, Some(loaded));
                assert_sane(&state, loaded, command);
            }
        });
    }
}
