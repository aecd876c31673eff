//! Tests the step lines that plot a peer's log length, commit index and applied index, including where they end because
//! the value is unknown.

use super::*;
use crate::data::lane::{Look, Place};

/// The lines of the first peer, without their names.
fn lines(jsonl: &str) -> Vec<String> {
    let trace = trace_from_jsonl(jsonl);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let lane = scene.lane_of_role(trace.peers().ids().next().expect("a peer")).expect("a role");
    let text = render_lane(&trace, &scene.lanes[lane]);
    text.lines().filter_map(|line| line.trim().strip_prefix("levels: ").map(str::to_owned)).collect()
}

const ENTRIES: &str = r#"
    {"ts":0,"peer":0,"term":0,"kind":"peer.start","how":"fresh"}
    {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
    {"ts":2,"peer":0,"term":1,"kind":"commit","index":1}
    {"ts":3,"peer":0,"term":1,"kind":"apply","index":1}
    {"ts":4,"peer":0,"term":1,"kind":"commit","index":2}
"#;

#[test]
fn a_log_grows_and_is_committed_and_applied() {
    let more = r#"
        {"ts":5,"peer":0,"term":2,"kind":"log.truncate","from":2}
        {"ts":6,"peer":0,"term":2,"kind":"commit","index":1}
        {"ts":7,"peer":0,"term":2,"kind":"commit","index":1}
    "#;
    assert_eq!(
        lines(&format!("{ENTRIES}{more}")),
        [
            "0: LogLength 0-1 | 2: LogLength 1-5 | 1: LogLength 5..",
            "1: Committed 2-4 | 2: Committed 4-6 | 1: Committed 6..",
            "1: Applied 3.."
        ]
    );
}

#[test]
fn a_peer_that_stops_keeps_its_log_and_forgets_what_is_committed() {
    let stops = r#"{"ts":9,"peer":0,"term":1,"kind":"peer.stop","how":"crashed"}"#;
    let [log, committed, applied] = &lines(&format!("{ENTRIES}{stops}"))[..] else { panic!("three lines") };
    assert!(log.ends_with("2: LogLength 1.."), "{log}");
    assert_eq!([applied, committed], ["1: Applied 3-5", "1: Committed 2-4 | 2: Committed 4-5"]);
}

#[test]
fn step_lines_end_when_events_are_lost() {
    let lost = r#"{"ts":9,"kind":"lost","events":5}"#;
    assert!(lines(&format!("{ENTRIES}{lost}")).iter().all(|line| line.ends_with("-5")));
}

#[test]
fn snapshot_advances_all_lines_and_an_empty_log_has_none() {
    let snapshot = r#"{"ts":9,"peer":0,"term":1,"kind":"snapshot","last_index":7,"how":"installed"}"#;
    let ends = lines(&format!("{ENTRIES}{snapshot}"));
    let last = |line: &String| line.rsplit(" | ").next().map(str::to_owned);
    assert_eq!(
        ends.iter().filter_map(last).collect::<Vec<_>>(),
        ["7: LogLength 5..", "7: Committed 5..", "7: Applied 5.."]
    );
    assert_eq!(lines(r#"{"ts":0,"peer":0,"term":0,"kind":"peer.start"}"#), [""; 0]);
}

#[test]
fn decreasing_commit_index_is_visible_at_any_zoom() {
    let commit = |at: u32| {
        let index = if at == 777 { 3 } else { at };
        format!("{{\"ts\":{at},\"peer\":0,\"term\":1,\"kind\":\"commit\",\"index\":{index}}}\n")
    };
    let trace = trace_from_jsonl(&(1..2_000).map(commit).collect::<String>());
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let track = scene.lanes[0].tracks.iter().find(|track| track.place == Place::Levels).expect("what is committed");
    assert_eq!(track.block(0).look, Look::Committed);
    let (times, mut grades) = (scene.times(&trace), Vec::new());
    track.fold().pieces(scene.span, 500, |at| track.times(times, at), |piece| grades.push(piece.grade));
    assert!(grades.len() < 20 && grades.iter().map(|grade| usize::from(*grade)).sum::<usize>() == 1, "{grades:?}");
    assert_eq!(track.levels_in(times, Span::new(100, 200)), Some((100, 199)));
    assert_eq!([0, 1, 500, 5_000].map(|at| track.level_at(times, at)), [None, Some(1), Some(500), Some(1_999)]);
}
