//! Tests zooming and panning, the Back and Forward history, time measurements, and the commands that toggle a setting.

use super::*;

#[test]
fn pan_scroll_and_zoom_go_in_the_expected_directions() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened_in(&loaded, 100.0);
    run(&mut state, &loaded, &[Command::ToggleAllGroups, Command::ScrollBy(10.0), Command::ScrollBy(f64::NAN)]);
    assert_eq!(state.scroll, 10.0, "NaN does not scroll");
    let whole = state.view;
    run(&mut state, &loaded, &[Command::ZoomIn]);
    let near = state.view;
    assert!(near.length() < whole.length() && whole.begin < near.begin && near.end < whole.end);
    run(&mut state, &loaded, &[Command::PanLeft]);
    assert!(state.view.begin < near.begin && state.view.length() == near.length());
    for broken in [0.0, -1.0, f64::NAN, f64::INFINITY] {
        let before = state.view;
        run(&mut state, &loaded, &[Command::ZoomAt { at: 0, factor: broken }]);
        assert_eq!(state.view, before, "{broken}");
    }
}

#[test]
fn zooming_out_stops_at_the_widest_view() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let whole = loaded.scene.span;
    run(&mut state, &loaded, &[Command::ZoomOut]);
    let widest = state.view;
    assert!(widest.length().abs_diff(whole.length() / 4 * 5) <= 4, "{widest:?} of {whole:?}");
    run(&mut state, &loaded, &[Command::ZoomOut, Command::ZoomAt { at: whole.begin, factor: 9.0 }]);
    assert!(state.view.begin.abs_diff(widest.begin) <= 2 && state.view.end.abs_diff(widest.end) <= 2);
    run(&mut state, &loaded, &[Command::ZoomIn, Command::PanLeft, Command::PanLeft, Command::PanLeft]);
    let beyond = whole.begin - state.view.begin;
    assert_eq!(beyond, state.view.length() / 10, "a tenth of the view lies before the trace");
}

#[test]
fn a_marked_moment_stays_until_something_is_selected() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::Mark(7_000), Command::PanLeft]);
    assert_eq!(state.moment, Some(7_000));
    run(&mut state, &loaded, &[Command::Select(EventId(1))]);
    assert_eq!(state.moment, None);
}

#[test]
fn history_is_bounded_and_a_new_step_clears_forward() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    let selects = |event: u32| Command::Select(EventId(event % 2));
    run(&mut state, &loaded, &(0..300).map(selects).collect::<Vec<_>>());
    let mut steps = 0;
    loop {
        let before = state.place();
        run(&mut state, &loaded, &[Command::Back]);
        if state.place() == before {
            break;
        }
        steps += 1;
    }
    assert_eq!(steps, 200);
    run(&mut state, &loaded, &[Command::Select(EventId(3)), Command::Forward]);
    assert_eq!(state.event, Some(EventId(3)));
    // A command that changes nothing adds no history entry.
    run(&mut state, &loaded, &[Command::Select(EventId(4)), Command::Select(EventId(4)), Command::Back]);
    assert_eq!(state.event, Some(EventId(3)));
}

#[test]
fn the_theme_cycles_and_one_overlay_is_open_at_a_time() {
    let mut state = State::new(Settings::default());
    let themes = [Theme::Light, Theme::Dark, Theme::System].map(|expected| {
        state.apply(&Command::NextTheme, None);
        (state.settings.theme, expected)
    });
    assert!(themes.iter().all(|(theme, expected)| theme == expected), "{themes:?}");
    let mut over = |command: Command| {
        state.apply(&command, None);
        (state.help, state.legend)
    };
    assert_eq!(over(Command::ToggleHelp), (true, false));
    assert_eq!(over(Command::ToggleLegend), (false, true));
    assert_eq!(over(Command::ToggleHelp), (true, false));
}

#[test]
fn reload_clears_the_history_and_the_selected_finding() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::SelectFinding(0), Command::Select(EventId(1))]);
    state.reopened(&loaded, &loaded);
    assert_eq!((state.event, state.lane, state.finding), (Some(EventId(1)), None, None));
    let there = state.view;
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!((state.event, state.view), (Some(EventId(1)), there));
    let findings = &loaded.report.as_ref().expect("the run has a report").findings;
    let last = findings.len() - 1;
    state.judged(&loaded, Some(&findings[last].id));
    assert_eq!(state.finding, Some(last), "the one with that id");
}

#[test]
fn causal_past_without_a_selected_event_selects_the_last_witness() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::SelectFinding(0), Command::TogglePast]);
    let last = loaded.report.as_ref().and_then(|report| report.findings[0].witnesses.last()).map(|it| it.event);
    assert_eq!((state.settings.past, state.event.map(|event| event.0)), (true, last));
    run(&mut state, &loaded, &[Command::Select(EventId(1)), Command::TogglePast]);
    assert_eq!((state.settings.past, state.event), (false, Some(EventId(1))), "the selection is kept");
    run(&mut state, &loaded, &[Command::ClearSelection, Command::ClearSelection, Command::TogglePast]);
    assert!(state.event.is_some(), "the event at the cursor is selected");
}

#[test]
fn marked_range_keeps_its_times_when_the_axis_skips_more() {
    let bursts = |begins: &[i64]| {
        let times = begins.iter().flat_map(|&begin| (0..10_i64).map(move |event| begin + event * 10_000));
        let line = |ts: i64| format!("{{\"ts\":{ts},\"task\":1,\"kind\":\"log\",\"msg\":\"\"}}\n");
        let run = Arc::new(Run::new(trace_from_jsonl(&times.map(line).collect::<String>()), Vec::new()));
        let scene = run.facts(|facts| Scene::on(crate::time::axis::Axis::Compressed, facts));
        Loaded::new(Vec::new(), run, scene)
    };
    let (before, after) = (bursts(&[1_000_000_000, 6_000_000_000]), bursts(&[0, 1_000_000_000, 6_000_000_000]));
    let marked = |loaded: &Loaded| {
        let place = |at: i64| loaded.scene.place(loaded.run.trace(), at);
        Span::new(place(6_000_000_000), place(6_000_050_000))
    };
    assert_ne!(marked(&before), marked(&after));
    let mut state = opened(&before);
    run(&mut state, &before, &[Command::Measure(Some(marked(&before)))]);
    state.reopened(&before, &after);
    assert_eq!(state.range, Some(marked(&after)));
    // The same holds for a range in the history of a live run.
    let mut state = opened(&before);
    state.live = true;
    run(&mut state, &before, &[Command::Measure(Some(marked(&before))), Command::ClearSelection]);
    state.reopened(&before, &after);
    run(&mut state, &after, &[Command::Back]);
    assert_eq!(state.range, Some(marked(&after)));
}

#[test]
fn the_time_between_two_events_is_measured_by_a_key() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::Select(EventId(2)), Command::MeasureSince]);
    assert_eq!(state.range, None, "there is no previous selection");
    run(&mut state, &loaded, &[Command::Select(EventId(9)), Command::MeasureSince]);
    let ts = |event: u32| loaded.run.trace().event(EventId(event)).ts() as i64;
    assert_eq!(state.range, Some(Span::new(ts(2), ts(9))));
    run(&mut state, &loaded, &[Command::Select(EventId(2)), Command::MeasureSince, Command::FitSelection]);
    assert_eq!(state.range, Some(Span::new(ts(2), ts(9))), "the order of the two events does not matter");
    assert!(state.view.contains(ts(2)) && state.view.contains(ts(9)));
}

#[test]
fn measured_duration_is_clock_time_on_the_causal_axis() {
    // The first three events are concurrent, so they share a step.
    let line = |(ts, task): (u64, u64)| format!("{{\"ts\":{ts},\"task\":{task},\"kind\":\"log\",\"msg\":\"\"}}\n");
    let lines = [(1_000, 1), (2_000, 2), (9_000, 3), (10_000, 1)].map(line).concat();
    let causal_run = Arc::new(Run::new(trace_from_jsonl(&lines), Vec::new()));
    let scene = causal_run.facts(|facts| Scene::on(crate::time::axis::Axis::Causal, facts));
    let loaded = Loaded::new(Vec::new(), causal_run, scene);
    let mut state = opened(&loaded);
    run(&mut state, &loaded, &[Command::Select(EventId(2)), Command::Select(EventId(0)), Command::MeasureSince]);
    let (place, lasts) = state.between.expect("it is measured");
    assert_eq!((state.range, lasts.length()), (Some(place), 8_000));
}

#[test]
fn the_cursor_moves_without_the_selection_and_tells_simultaneous_events_apart() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = opened(&loaded);
    assert_eq!(state.cursor_place(&loaded), None);
    // The first two events are both at 10 µs.
    run(&mut state, &loaded, &[Command::Select(EventId(5)), Command::CursorTo(EventId(0))]);
    assert_eq!((state.event, state.cursor(&loaded)), (Some(EventId(5)), Some(EventId(0))));
    run(&mut state, &loaded, &[Command::MoveCursor(10_000)]);
    assert_eq!((state.event, state.cursor(&loaded)), (Some(EventId(5)), Some(EventId(1))));
    run(&mut state, &loaded, &[Command::NextEvent]);
    assert_eq!((state.event, state.cursor_place(&loaded)), (Some(EventId(2)), Some(11_000)));
}
