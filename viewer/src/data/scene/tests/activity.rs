//! Tests the histogram of events over time, and the time range that "fit" shows for a program that hung.

use super::*;

#[test]
fn default_view_of_a_hang_shows_the_initial_activity() {
    let work = (0..40).map(|at| format!("{{\"ts\":{},\"task\":1,\"kind\":\"log\",\"msg\":\"x\"}}\n", 1_000 + at * 10));
    let end = "{\"ts\":900000,\"task\":2,\"kind\":\"process.end\",\"how\":\"exit 1\"}".to_owned();
    let trace = trace_from_jsonl(&work.chain([end]).collect::<String>());
    let scene = Scene::new(&Facts::new(&trace, &[]));
    assert_eq!(scene.span, Span::new(1_000, 900_000));
    assert!(scene.lively.begin == 1_000 && (1_400..1_600).contains(&scene.lively.end), "{:?}", scene.lively);
    let busy = scene.activity.iter().filter(|count| **count > 0).count();
    assert_eq!(busy, 41, "each event has its own column, and the last column counts the late one");
}

#[test]
fn activity_is_counted_in_the_column_of_its_time() {
    let last = ACTIVITY_COLUMNS - 1;
    let line = |ts: usize| format!("{{\"ts\":{ts},\"kind\":\"log\",\"msg\":\"\"}}\n");
    let trace = trace_from_jsonl(&[0, 5, 5, last, ACTIVITY_COLUMNS].map(line).concat());
    let activity = Scene::new(&Facts::new(&trace, &[])).activity;
    let busy: Vec<_> = activity.iter().enumerate().filter(|(_, count)| **count > 0).collect();
    assert_eq!(busy, [(0, &1), (5, &2), (last, &2)]);
}
