//! Tests that the timeline links tasks at spawns, joins and contended lock handoffs.

use super::*;
use crate::data::scene::Tie;

/// A task spawns another, waits for its lock and joins it. A third task acquires the lock uncontended.
const TRACE: &str = r#"
    {"ts":0,"task":1,"kind":"task.spawn","child":2}
    {"ts":1,"task":2,"kind":"task.begin"}
    {"ts":2,"task":2,"kind":"lock.acquire","lock":"mu","seq":1}
    {"ts":3,"task":1,"kind":"lock.wait","lock":"mu"}
    {"ts":4,"task":2,"kind":"lock.release","lock":"mu","seq":1}
    {"ts":5,"task":1,"kind":"lock.acquire","lock":"mu","seq":2}
    {"ts":6,"task":1,"kind":"lock.release","lock":"mu","seq":2}
    {"ts":7,"task":3,"kind":"lock.acquire","lock":"mu","seq":3}
    {"ts":8,"task":2,"kind":"task.end"}
    {"ts":9,"task":1,"kind":"task.joined","child":2}
    {"ts":10,"task":1,"peer":0,"kind":"msg.send","msg":1,"to":1}
    {"ts":11,"task":3,"peer":1,"kind":"msg.recv","msg":1,"from":0}
"#;

fn pairs(ties: impl IntoIterator<Item = Tie>) -> Vec<(u32, u32)> {
    ties.into_iter().map(|tie| (tie.from.0, tie.to.0)).collect()
}

#[test]
fn spawns_joins_and_contended_handoffs_have_ties() {
    let trace = trace_from_jsonl(TRACE);
    let scene = Scene::new(&Facts::new(&trace, &[]));
    let within = |begin: i64, end: i64, most: usize| {
        scene.ties.within(scene.times(&trace), Span::new(begin, end), most).map(pairs)
    };
    assert_eq!(within(0, 20, 100), Some(vec![(0, 1), (4, 5), (8, 9)]), "messages have arrows of their own");
    assert_eq!(within(5, 8, 100), Some(vec![(4, 5), (8, 9)]), "one ends there, one begins there");
    assert_eq!(within(2, 3, 100), Some(Vec::new()));
    assert_eq!(within(0, 20, 2), None, "too many");
    assert_eq!(
        [0, 5, 9, 3].map(|event| pairs(scene.ties.of(EventId(event)))),
        [vec![(0, 1)], vec![(4, 5)], vec![(8, 9)], vec![]]
    );
}
