//! Tests that a timeline track returns the blocks that it was built from, and that an event cited by a finding marks
//! the blocks that it began or ended.

use peerscope_trace::testing::trace_from_jsonl;

use super::*;

/// The indexes of the blocks that are marked if `event` is a witness. Each block is given as (begin, end).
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
fn witness_marks_the_blocks_that_it_began_or_ended() {
    let blocks = [(0, Some(2)), (2, Some(4)), (5, None)];
    assert_eq!([marked(&blocks, 0), marked(&blocks, 2), marked(&blocks, 4)], [vec![0], vec![0, 1], vec![1]]);
    assert_eq!([marked(&blocks, 3), marked(&blocks, 5)], [vec![], vec![2]]);
}

#[test]
fn witness_marks_overlapping_blocks_that_began_long_before() {
    let blocks = [(0, Some(9)), (1, Some(2)), (3, Some(4)), (5, Some(9))];
    assert_eq!(marked(&blocks, 9), [0, 3]);
}

#[test]
fn first_since_finds_the_first_event_at_or_after_a_time() {
    let lines = (0..1_000).map(|at| format!("{{\"ts\":{},\"kind\":\"log\",\"msg\":\"\"}}\n", at * 1_000));
    let trace = trace_from_jsonl(&lines.collect::<String>());
    let first = |at: i64| Times::new(&trace, 0).first_since(at).0;
    assert_eq!([-5, 0, 1, 500_000, 999_001, i64::MAX].map(first), [0, 0, 1, 500, 1_000, 1_000]);
}

#[test]
fn single_event_blocks_are_marked() {
    let blocks = [(1, Some(1)), (4, Some(4)), (4, Some(4))];
    assert_eq!([marked(&blocks, 4), marked(&blocks, 2)], [vec![1, 2], vec![]]);
}
