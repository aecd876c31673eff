//! Tests that a timeline track returns the blocks that it was built from, and that an event cited by a finding marks
//! the blocks that it began or ended.

use peerscope_analyzer::testing::trace_from_jsonl;

use super::*;

/// Which blocks of a track are marked if `event` is a witness; a block is (begin, end).
fn marked(blocks: &[(u32, Option<u32>)], event: u32) -> Vec<usize> {
    let lines = (0..10).map(|ts| format!("{{\"ts\":{ts},\"kind\":\"log\",\"msg\":\"\"}}\n"));
    let trace = trace_from_jsonl(&lines.collect::<String>());
    let block = |(begin, end): &(u32, Option<u32>)| Block::new(EventId(*begin), end.map(EventId), Look::Held);
    let blocks: Vec<Block> = blocks.iter().map(block).collect();
    let mut track = Track::new(Place::Main, Times::new(&trace, 9), &blocks);
    assert_eq!((0..track.len()).map(|at| track.block(at)).collect::<Vec<_>>(), blocks);
    track.mark(&[(EventId(event), Severity::Error)]);
    (0..track.len()).filter(|at| track.fold().severity(*at).is_some()).collect()
}

#[test]
fn a_witness_marks_what_it_began_and_what_it_ended() {
    let blocks = [(0, Some(2)), (2, Some(4)), (5, None)];
    assert_eq!([marked(&blocks, 0), marked(&blocks, 2), marked(&blocks, 4)], [vec![0], vec![0, 1], vec![1]]);
    assert_eq!([marked(&blocks, 3), marked(&blocks, 5)], [vec![], vec![2]]);
}

#[test]
fn what_overlaps_is_found_however_long_ago_it_began() {
    let blocks = [(0, Some(9)), (1, Some(2)), (3, Some(4)), (5, Some(9))];
    assert_eq!(marked(&blocks, 9), [0, 3]);
}

#[test]
fn the_first_event_since_a_time_is_found_without_a_look_at_all() {
    let lines = (0..1_000).map(|at| format!("{{\"ts\":{},\"kind\":\"log\",\"msg\":\"\"}}\n", at * 1_000));
    let trace = trace_from_jsonl(&lines.collect::<String>());
    let first = |at: i64| Times::new(&trace, 0).first_since(at).0;
    assert_eq!([-5, 0, 1, 500_000, 999_001, i64::MAX].map(first), [0, 0, 1, 500, 1_000, 1_000]);
}

#[test]
fn mere_events_need_no_ends() {
    let blocks = [(1, Some(1)), (4, Some(4)), (4, Some(4))];
    assert_eq!([marked(&blocks, 4), marked(&blocks, 2)], [vec![1, 2], vec![]]);
}
