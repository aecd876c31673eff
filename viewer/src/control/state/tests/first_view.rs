//! Tests the initial view of traces that resemble a Raft lab's: many short tasks, idle threads and several tests.

use peerscope_detect::finding::Severity;

use super::super::selection::{lanes_of_witnesses, witnesses};
use super::*;

/// A test that starts at `start` ns. Each peer runs 30 overlapping tasks from two sites. If it is `buggy`, the first
/// and last peer lead the same term, and a task of the last one deadlocks.
fn lab(test: &str, start: u32, peers: u32, buggy: bool, verdict: &str) -> String {
    let mut lines = vec![(0, format!(r#""kind":"test.begin","name":"{test}""#))];
    for peer in 0..peers {
        let mut add = |ts: u32, task: u32, rest: &str| {
            lines.push((ts, format!(r#""peer":{peer},"task":{},{rest}"#, start + peer * 100 + task)));
        };
        add(1, 0, r#""term":1,"kind":"role","role":"follower""#);
        add(2, 0, r#""term":1,"kind":"commit","index":0"#);
        for task in 1..=30 {
            let (ts, child, line) = (task * 1_000, start + peer * 100 + task, 10 + task % 2);
            add(ts, 0, &format!(r#""kind":"task.spawn","child":{child},"name":"func","src":"raft.go:{line}""#));
            add(ts + 1, task, r#""kind":"task.begin""#);
            add(ts + 5_000, task, r#""kind":"task.end""#);
        }
        if buggy && (peer == 0 || peer == peers - 1) {
            add(50_000 + peer, 0, r#""term":2,"kind":"role","role":"leader""#);
        }
        if buggy && peer == peers - 1 {
            add(60_000, 99, &format!(r#""kind":"lock.acquire","lock":"mu{start}","seq":1"#));
            add(60_001, 99, &format!(r#""kind":"lock.wait","lock":"mu{start}""#));
        }
    }
    lines.push((90_000, format!(r#""kind":"test.end","verdict":"{verdict}""#)));
    lines.sort_by_key(|(ts, _)| *ts);
    lines.iter().map(|(ts, rest)| format!("{{\"ts\":{},\"test\":\"{test}\",{rest}}}\n", start + ts)).collect()
}

fn first_view(loaded: &Loaded, height: f32) -> State {
    let mut state = opened_in(loaded, height);
    state.judged(loaded, None);
    state
}

/// The labels of the lanes that have their own rows.
fn lanes<'a>(state: &State, loaded: &'a Loaded) -> Vec<&'a str> {
    let lanes = state.layout.rows().iter().filter_map(|row| match row.of {
        RowOf::Lane(lane) => Some(loaded.scene.lanes[lane].label.as_str()),
        RowOf::Group(_) => None,
    });
    lanes.collect()
}

fn bands(state: &State, loaded: &Loaded) -> usize {
    let shown = state.layout.rows().iter().filter_map(|row| state.layout.lane_on(row.of));
    shown.filter(|lane| matches!(loaded.scene.lanes[*lane].subject, Subject::Role(_))).count()
}

fn picked(state: &State, loaded: &Loaded) -> Option<String> {
    state.arranged.test.map(|test| loaded.run.trace().tests().name(test).into_owned())
}

#[test]
fn seven_bands_and_every_witness_fit_as_the_strip_shrinks() {
    let loaded = loaded(&lab("t", 0, 7, true, "pass"));
    assert!(loaded.told().len() >= 2);
    let mut state = first_view(&loaded, 4_000.0);
    for told in loaded.told() {
        run(&mut state, &loaded, &[Command::SelectFinding(told.finding)]);
        for height in (300_u16..=640).rev().step_by(10) {
            state.measured((770.0, height.into()), &loaded);
            assert!(state.layout.height() <= height.into(), "{height}");
            assert_eq!(bands(&state, &loaded), 7);
            assert!(witnesses(&loaded, told.finding).iter().all(|event| state.view.contains(at(&loaded, *event))));
            for lane in lanes_of_witnesses(&loaded, told.finding) {
                let row = state.layout.row_of_lane(lane).expect("a row represents the witness");
                assert!(height < 340 || state.layout.lane_on(row.of) == Some(lane), "{height}");
            }
        }
    }
}

#[test]
fn a_run_with_only_info_findings_opens_whole() {
    let mut loaded = loaded(TWO_LEADERS);
    let mut report = loaded.report.take().expect("it is checked");
    report.findings.iter_mut().for_each(|finding| finding.severity = Severity::Info);
    loaded.judge(report);
    let state = first_view(&loaded, 600.0);
    assert_eq!((state.finding, state.view), (None, opened(&loaded).view));
}

#[test]
fn short_tasks_fold_by_spawn_site_and_unfold_on_request() {
    let loaded = loaded(&lab("t", 0, 5, false, "pass"));
    let mut state = opened_in(&loaded, 600.0);
    run(&mut state, &loaded, &[Command::ToggleGroup(1)]);
    let folded = ["task 0", "func raft.go:11 ×15", "func raft.go:10 ×15"];
    assert_eq!(lanes(&state, &loaded), folded);
    let site = loaded.scene.sites[0];
    assert_eq!(state.layout.row_of_lane(site + 2).map(|row| row.of), Some(RowOf::Lane(site)));
    run(&mut state, &loaded, &[Command::ToggleSite(site)]);
    state.reopened(&loaded, &loaded);
    assert_eq!(lanes(&state, &loaded)[2..5], ["func raft.go:11 ×5"; 3]);
    run(&mut state, &loaded, &[Command::ToggleSite(site)]);
    assert_eq!(lanes(&state, &loaded), folded);
    run(&mut state, &loaded, &[Command::Hide(RowOf::Lane(site))]);
    assert_eq!(lanes(&state, &loaded), ["task 0", "func raft.go:10 ×15"]);
}

#[test]
fn lanes_with_nothing_in_view_have_no_rows() {
    let loaded = loaded(
        r#"
        {"ts":0,"task":"idle","kind":"task.begin"}
        {"ts":0,"task":"sender","kind":"task.begin"}
        {"ts":1000,"task":"holder","kind":"lock.acquire","lock":"mu","seq":1}
        {"ts":40000,"task":"holder","kind":"lock.release","lock":"mu","seq":1}
        {"ts":80000,"task":"sender","kind":"msg.send","id":1,"to":1}
        {"ts":90000,"task":"idle","kind":"task.end"}
        "#,
    );
    let mut state = opened(&loaded);
    assert_eq!(lanes(&state, &loaded), ["sender", "holder", "mu"]);
    run(&mut state, &loaded, &[Command::Show(Span::new(10_000, 30_000))]);
    assert_eq!(lanes(&state, &loaded), ["holder", "mu"]);
    run(&mut state, &loaded, &[Command::PanBy(55_000)]);
    assert_eq!(lanes(&state, &loaded), ["sender"]);
    run(&mut state, &loaded, &[visit(&loaded, 5)]);
    assert!(lanes(&state, &loaded).contains(&"idle"));
}

#[test]
fn the_first_failed_test_opens_and_the_selection_switches_tests() {
    let tests = [lab("a", 0, 3, true, "pass"), lab("b", 100_000, 5, false, "fail"), lab("c", 200_000, 3, true, "fail")];
    let loaded = loaded(&tests.concat());
    let mut state = first_view(&loaded, 600.0);
    assert_eq!((picked(&state, &loaded).as_deref(), bands(&state, &loaded)), (Some("b"), 5));
    run(&mut state, &loaded, &[Command::Fit]);
    assert_eq!(state.view, Span::new(100_000, 190_000).fit());
    let last = &loaded.tests()[2];
    run(&mut state, &loaded, &[Command::PickTest(Some(last.id))]);
    assert!(state.finding.is_some_and(|finding| last.findings.contains(&finding)));
    run(&mut state, &loaded, &[Command::Select(EventId(1))]);
    assert_eq!(picked(&state, &loaded).as_deref(), Some("a"));
    run(&mut state, &loaded, &[Command::Back]);
    state.reopened(&loaded, &loaded);
    assert_eq!(picked(&state, &loaded).as_deref(), Some("c"));
    run(&mut state, &loaded, &[Command::PickTest(None)]);
    assert_eq!(bands(&state, &loaded), 11);
}

#[test]
fn the_cluster_state_is_that_of_the_picked_test() {
    let loaded = loaded(&[lab("a", 0, 3, false, "pass"), lab("b", 90_001, 5, false, "pass")].concat());
    let mut state = first_view(&loaded, 600.0);
    let peers = |state: &State| state.cluster_state(&loaded).map(|cluster| cluster.rows.len());
    assert_eq!((picked(&state, &loaded).as_deref(), peers(&state)), (Some("a"), Some(3)));
    run(&mut state, &loaded, &[Command::PickTest(Some(loaded.tests()[1].id))]);
    assert_eq!(peers(&state), Some(5));
}

#[test]
fn a_simulated_deadlock_of_a_few_nanoseconds_fills_the_view() {
    let trace = r#"{"peerscope":1,"unit":"ns","meta":{"simulated":true}}
        {"ts":0,"task":1,"kind":"task.begin"}
        {"ts":199400,"task":2,"kind":"lock.acquire","lock":2,"seq":1}
        {"ts":199500,"task":3,"kind":"lock.acquire","lock":3,"seq":1}
        {"ts":199502,"task":3,"kind":"lock.wait","lock":2}
        {"ts":199600,"task":2,"kind":"lock.wait","lock":3}
    "#;
    let view = first_view(&crate::ui::panels::details::tests::loaded(trace, true), 600.0).view;
    assert!(view.contains(199_400) && view.contains(199_600) && view.length() < 1_000, "{view:?}");
}

#[test]
fn going_to_a_time_or_an_event_of_another_test_shows_that_test() {
    let loaded = loaded(&[lab("first", 0, 5, false, "pass"), lab("second", 200_000, 3, false, "pass")].concat());
    let last = EventId(loaded.run.trace().len() as u32 - 1);
    let ways = [Command::Mark(230_000), Command::GoTo(230_000), Command::Select(last), Command::CursorTo(last)];
    for way in ways {
        let mut state = first_view(&loaded, 600.0);
        assert_eq!((picked(&state, &loaded).as_deref(), bands(&state, &loaded)), (Some("first"), 5));
        run(&mut state, &loaded, std::slice::from_ref(&way));
        assert_eq!((picked(&state, &loaded).as_deref(), bands(&state, &loaded)), (Some("second"), 3), "{way:?}");
        run(&mut state, &loaded, &[Command::Back]);
        assert_eq!(picked(&state, &loaded).as_deref(), Some("first"), "{way:?}");
    }
}

#[test]
fn a_clean_run_opens_with_the_cursor_on_its_last_commit_and_a_plain_log_on_its_first_line() {
    let loaded = loaded(&[lab("first", 0, 5, false, "pass"), lab("second", 200_000, 3, false, "pass")].concat());
    let mut state = first_view(&loaded, 600.0);
    let kind = |state: &State| state.cursor(&loaded).map(|event| loaded.run.trace().event(event).kind_name());
    assert_eq!((state.moment, kind(&state), state.touched), (Some(2), Some("commit"), false));
    run(&mut state, &loaded, &[Command::PickTest(Some(loaded.tests()[1].id))]);
    assert_eq!((state.moment, kind(&state)), (Some(200_002), Some("commit")));
    let log = super::loaded(&"{\"ts\":1,\"kind\":\"log\",\"msg\":\"hello\"}\n".repeat(3));
    assert_eq!(first_view(&log, 600.0).cursor(&log), Some(EventId(0)));
}

#[test]
fn a_failed_test_opens_before_its_teardown() {
    let loaded = loaded(
        r#"
        {"ts":1000,"test":"t","task":1,"kind":"test.begin","name":"t"}
        {"ts":2000,"test":"t","peer":0,"task":2,"term":1,"kind":"role","role":"leader"}
        {"ts":3000,"test":"t","peer":1,"task":3,"term":1,"kind":"role","role":"follower"}
        {"ts":4000,"test":"t","peer":0,"task":1,"kind":"peer.stop"}
        {"ts":4000,"test":"t","peer":1,"task":1,"kind":"peer.stop"}
        {"ts":4000,"test":"t","task":1,"kind":"test.end","verdict":"fail","why":"no agreement"}
        "#,
    );
    let state = first_view(&loaded, 600.0);
    assert!(state.finding.is_some());
    assert_eq!(state.cursor(&loaded), Some(EventId(2)));
}

#[test]
fn a_finding_is_framed_until_its_hold_ends() {
    let mut report = loaded(TWO_LEADERS).report.expect("it is checked");
    report.findings.truncate(1);
    report.findings[0].witnesses.truncate(1);
    report.findings[0].witnesses[0].event = 0;
    let mut loaded = loaded(
        r#"
        {"ts":1000,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
        {"ts":120000000,"task":1,"kind":"lock.release","lock":"mu","seq":1}
        {"ts":900000000,"task":1,"kind":"task.end"}
        "#,
    );
    loaded.judge(report);
    let view = first_view(&loaded, 600.0).view;
    assert!(view.contains(1_000) && view.contains(120_000_000) && view.length() < 200_000_000, "{view:?}");
}

#[test]
fn a_panic_opens_with_what_came_before_it() {
    let trace = r#"{"peerscope":1,"unit":"ns","meta":{"simulated":true}}
        {"ts":0,"peer":0,"task":1,"kind":"task.begin"}
        {"ts":900000000,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"to":1,"method":"Append"}
        {"ts":904000000,"peer":1,"task":2,"kind":"rpc.recv","rpc":1}
        {"ts":904000100,"peer":1,"task":2,"kind":"task.end","how":"panic"}
    "#;
    let loaded = crate::ui::panels::details::tests::loaded(trace, true);
    let state = first_view(&loaded, 600.0);
    let view = state.view;
    assert!(state.finding.is_some());
    assert!(view.contains(900_000_000) && view.contains(904_000_100) && view.length() < 200_000_000, "{view:?}");
}
