//! Tests the positions and tick labels on the two time axes that are not to scale: the compressed axis and the causal
//! axis.

use super::*;
use crate::render::picture::Break;
use crate::time::axis::{Axis, STEP};

/// Two tasks work for 300 ns, and again a millisecond later.
const RESTS: &str = r#"
    {"ts":0,"task":1,"kind":"task.spawn","child":2}
    {"ts":100,"task":1,"kind":"log","msg":"beside the other"}
    {"ts":150,"task":2,"kind":"task.begin"}
    {"ts":300,"task":2,"kind":"log","msg":""}
    {"ts":1000000,"task":2,"kind":"log","msg":"again"}
    {"ts":1000100,"task":2,"kind":"log","msg":""}
    {"ts":1000200,"task":2,"kind":"log","msg":""}
"#;

fn seen(axis: Axis, visible: Span) -> Picture {
    let trace = trace_from_jsonl(RESTS);
    let scene = Scene::on(axis, &Facts::new(&trace, &[]));
    let layout = Layout::new(&scene, &Shown::default());
    Fixture { trace, scene, layout }.view(visible, 0.0, 800.0, &[])
}

fn ticks(picture: &Picture) -> Vec<(f32, &str)> {
    picture.ticks.iter().map(|tick| (tick.x, tick.label.as_str())).collect()
}

#[test]
fn idle_time_is_a_narrow_break_with_its_duration() {
    let picture = seen(Axis::Compressed, Span::new(0, 1_000));
    assert_eq!(picture.breaks, [Break { left: 400.0, right: 416.0, length: 999_700 }]);
    let labels = [(100.0, "0.00000 ms"), (300.0, "0.00020 ms"), (500.0, "1.00008 ms"), (700.0, "1.00028 ms")];
    assert_eq!(ticks(&picture)[..4], labels, "ticks show clock time on both sides");
    assert_eq!(seen(Axis::Compressed, Span::new(0, 10_000)).breaks, [], "too narrow to be seen");
    assert_eq!(seen(Axis::Real, Span::new(0, 1_000)).breaks, []);
}

#[test]
fn causal_axis_places_each_event_after_its_causes() {
    let picture = seen(Axis::Causal, Span::new(0, 7 * STEP));
    let lines: BTreeSet<i32> = picture.blocks.iter().map(|block| (block.left - 100.0).round() as i32).collect();
    // The steps are the spawn, then a log line concurrent with the other task's start, then that task's log lines.
    let steps = [0, 1, 2, 3, 4, 5].map(|step| (step * 1_000 + 3) / 7);
    assert!(lines.is_subset(&BTreeSet::from(steps)), "{lines:?}");
    let labels: Vec<&str> = ticks(&picture).iter().map(|(_, label)| *label).collect();
    assert_eq!(labels[..4], ["0.000000 ms", "0.000100 ms", "0.000300 ms", "1.000000 ms"]);
}
