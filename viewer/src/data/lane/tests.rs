//! Tests the lookup of events and blocks by time.

use peerscope_trace::testing::trace_from_jsonl;

use super::*;

#[test]
fn first_since_finds_the_first_event_at_or_after_a_time() {
    let lines = (0..1_000).map(|at| format!("{{\"ts\":{},\"kind\":\"log\",\"msg\":\"\"}}\n", at * 1_000));
    let trace = trace_from_jsonl(&lines.collect::<String>());
    let first = |at: i64| Times::new(&trace, 0).first_since(at).0;
    assert_eq!([-5, 0, 1, 500_000, 999_001, i64::MAX].map(first), [0, 0, 1, 500, 1_000, 1_000]);
}

#[test]
fn the_nearest_block_of_a_piece_may_lie_on_either_side() {
    let lines = (0..10).map(|at| format!("{{\"ts\":{},\"kind\":\"log\",\"msg\":\"\"}}\n", at * 10));
    let trace = trace_from_jsonl(&lines.collect::<String>());
    let times = Times::new(&trace, 90);
    let blocks =
        [(0, 1), (2, 3), (6, 6), (8, 9)].map(|(begin, end)| Block::new(EventId(begin), Some(EventId(end)), Look::Held));
    let track = Track::new(Place::Locks, times, &blocks);
    let piece = Piece { first: 1, count: 3, begin: 20, end: 90, longest: 1, busy: 20, grade: 0 };
    assert_eq!([0, 25, 44, 46, 71, 500].map(|at| track.nearest(times, piece, at)), [1, 1, 1, 2, 3, 3]);
}
