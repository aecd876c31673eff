//! Tests where two runs are said to part, and in which order their differences are listed.

use peerscope_trace::testing::trace_and_problems;

use super::Parting;
use crate::data::run::Run;

/// "0a 1b" is a run in which peer 0 logs "a", and then peer 1 logs "b".
fn run(steps: &str, start: usize) -> Run {
    let lines = steps.split(' ').enumerate().map(|(index, step)| {
        let (peer, text) = step.split_at(1);
        format!("{{\"ts\":{},\"peer\":{peer},\"kind\":\"log\",\"msg\":\"{text}\"}}\n", start + index)
    });
    let (trace, problems) = trace_and_problems(&[&String::from_iter(lines)]);
    Run::new(trace, problems)
}

/// The first differing event of each run, and the summary.
fn parting(failing: &str, passing: &str) -> ([Option<u32>; 2], String) {
    partings(&run(failing, 0), &run(passing, 500)).remove(0)
}

/// The same for all differences.
fn partings(failing: &Run, passing: &Run) -> Vec<([Option<u32>; 2], String)> {
    let all = failing.facts(|ours| passing.facts(|theirs| Parting::of_runs(ours, theirs)));
    all.into_iter().map(|it| (it.at.map(|point| point.differs.then_some(point.event.0)), it.summary)).collect()
}

/// A run with these events, each of which lacks its braces and its time.
fn of_events(events: &[&str]) -> Run {
    let lines = events.iter().enumerate().map(|(ts, event)| format!("{{\"ts\":{ts},{event}}}\n"));
    let (trace, problems) = trace_and_problems(&[&String::from_iter(lines)]);
    Run::new(trace, problems)
}

#[test]
fn another_interleaving_does_not_hide_the_first_difference_of_a_peer() {
    let expected = ([Some(3), Some(1)], "The runs part at step 2 of peer 1.".to_owned());
    assert_eq!(parting("0a 1a 0b 1x", "1a 1b 0a 0b"), expected);
}

#[test]
fn a_step_that_only_one_run_has_is_the_parting() {
    let (events, summary) = parting("0a 1a", "0a 1a 0b");
    assert_eq!(events, [None, Some(2)]);
    assert_eq!(summary, "The runs part at step 2 of peer 0, which only the passing run has.");
}

#[test]
fn a_peer_that_stops_early_comes_before_a_later_difference() {
    let (events, summary) = parting("0a 1a 1b 1x", "0a 0b 1a 1b 1c");
    assert!(events == [None, Some(1)] && summary.contains("step 2 of peer 0"), "{summary}");
}

#[test]
fn swapped_steps_of_a_peer_count_only_if_nothing_else_differs() {
    assert_eq!(parting("0b 0a 0c 0x", "0a 0b 0c 0d").0, [Some(3), Some(3)]);
    let (events, summary) = parting("0c 0b 0a", "0c 0a 0b");
    assert!(events == [Some(1), Some(1)] && summary.contains("first differs at step 2"), "{summary}");
}

#[test]
fn the_end_of_a_long_line_counts() {
    let start = "a".repeat(500);
    assert_eq!(parting(&format!("0{start}1"), &format!("0{start}2")).0, [Some(0), Some(0)]);
}

#[test]
fn runs_with_the_same_steps_part_where_their_order_differs() {
    let (events, summary) = parting("0a 0b 1a", "0a 1a 0b");
    assert!(events == [Some(1), Some(1)] && summary.contains("interleaving first differs"), "{summary}");
}

#[test]
fn equal_and_unrelated_runs_are_called_so() {
    let (events, summary) = parting("0a 1b", "0a 1b");
    assert!(events == [None, None] && summary.starts_with("The runs do not part"), "{summary}");
    let (events, summary) = parting("0a 1b", "2a 3b");
    assert!(events == [None, None] && summary.starts_with("The runs cannot be aligned"), "{summary}");
}

#[test]
fn a_step_that_has_moved_far_is_no_difference() {
    assert_eq!(parting("0b 0c 0d 0e 0f 0g 0h 0a 1x", "0a 0b 0c 0d 0e 0f 0g 0h 1y").0, [Some(8), Some(8)]);
}

#[test]
fn every_difference_is_listed_and_neighboring_steps_are_one() {
    let all = partings(&run("0a 0x 0y 1a 0b 1z", 0), &run("0a 1a 0b 0c 1b", 0));
    let events = Vec::from_iter(all.iter().map(|(events, _)| *events));
    assert_eq!(events, [[Some(1), None], [None, Some(3)], [Some(5), Some(4)]]);
}

#[test]
fn lines_that_swap_their_numbers_come_after_other_differences() {
    let all = partings(&run("0from1has2 0from2has3 1x", 0), &run("0from2has2 0from1has3 1y", 0));
    assert_eq!(all[0].0, [Some(2), Some(2)]);
    assert_eq!(all[1].1, "The runs part at step 1 of peer 0. Both runs have its numbers, in another order.");
}

#[test]
fn more_repeats_of_a_routine_step_are_one_late_difference() {
    let all = partings(&run("0a 0a 0a 0a 0a 1x", 0), &run("0a 0a 0a 1y", 0));
    assert_eq!(Vec::from_iter(all.iter().map(|(events, _)| *events)), [[Some(5), Some(3)], [Some(3), None]]);
    let twice = parting("0a 0a 1x", "0a 1y").1;
    assert_eq!(twice, "The runs part at step 2 of peer 0, which the failing run has more often.");
}

#[test]
fn a_later_step_of_an_idle_peer_in_the_passing_run_is_not_first() {
    assert_eq!(parting("1a 0a 0x 0b", "1a 0a 0b 1b").0, [Some(2), None]);
}

const CANDIDATE: &str = r#""peer":0,"task":1,"term":1,"kind":"role","role":"candidate""#;
const LEADER: &str = r#""peer":0,"task":1,"term":1,"kind":"role","role":"leader""#;
const VOTE_OF_1: &str = r#""peer":0,"task":1,"term":1,"kind":"msg.recv","from":1,"method":"Vote""#;
const VOTE_OF_2: &str = r#""peer":0,"task":1,"term":1,"kind":"msg.recv","from":2,"method":"Vote""#;
const COUNTS_1: &str = r#""peer":0,"task":1,"term":1,"kind":"log","msg":"counts the vote of 1""#;
const COUNTS_2: &str = r#""peer":0,"task":1,"term":1,"kind":"log","msg":"counts the vote of 2""#;
const COMMITS: &str = r#""peer":1,"task":2,"term":1,"kind":"commit","index":1"#;
const FAILS: &str = r#""task":9,"test":"t","kind":"test.end","verdict":"fail""#;

#[test]
fn which_vote_is_counted_is_harmless_if_the_same_state_results() {
    let passing = of_events(&[CANDIDATE, VOTE_OF_1, COUNTS_1, LEADER, VOTE_OF_2]);
    let all = partings(&of_events(&[CANDIDATE, VOTE_OF_2, COUNTS_2, LEADER, VOTE_OF_1, COMMITS]), &passing);
    assert_eq!(all[0].0, [Some(5), None]);
    assert!(all[1..].iter().all(|(_, summary)| summary.ends_with("No recorded state or message differs there.")));
    let without_leader = of_events(&[CANDIDATE, VOTE_OF_1, COUNTS_1, VOTE_OF_2]);
    let all = partings(&of_events(&[CANDIDATE, VOTE_OF_2, COUNTS_2, LEADER, VOTE_OF_1, COMMITS]), &without_leader);
    assert_eq!(all[0].0, [Some(2), None]);
}

#[test]
fn a_difference_outside_the_causal_past_of_the_failure_comes_after_one_inside() {
    let send = r#""peer":0,"task":1,"kind":"msg.send","msg":1,"to":2"#;
    let receive = r#""peer":2,"task":9,"kind":"msg.recv","msg":1"#;
    let panics = r#""peer":2,"task":9,"kind":"task.end","how":"panic: no""#;
    let all = partings(&of_events(&[COMMITS, LEADER, send, receive, panics]), &of_events(&[send, receive]));
    assert_eq!(all[0].0, [Some(1), None]);
    assert!(all[1].0 == [Some(0), None] && all[1].1.ends_with("No recorded event leads from it to the failure."));
    // A test that has heard from no peer may have seen any of them.
    let all = partings(&of_events(&[COMMITS, LEADER, send, FAILS]), &of_events(&[send]));
    assert!(all[0].0 == [Some(0), None] && all[0].1.ends_with("only the failing run has."), "{all:?}");
}

#[test]
fn if_only_the_failure_differs_the_order_comes_first() {
    let all = partings(&of_events(&[VOTE_OF_2, VOTE_OF_1, FAILS]), &of_events(&[VOTE_OF_1, VOTE_OF_2]));
    assert!(all[0].0 == [Some(0), Some(0)] && all[1].1.ends_with("It is not before the failure."), "{all:?}");
}

#[test]
fn two_ways_to_handle_an_input_are_one_difference_and_come_before_their_consequences() {
    let failing = of_events(&[VOTE_OF_1, CANDIDATE, LEADER]);
    let all = partings(&failing, &of_events(&[VOTE_OF_1, COUNTS_1, CANDIDATE, COMMITS]));
    assert_eq!(Vec::from_iter(all.iter().map(|(events, _)| *events)), [[Some(2), Some(1)], [None, Some(3)]]);
}

#[test]
fn entries_of_different_terms_differ_and_their_commands_do_not() {
    let applies = |entry: &str| of_events(&[&format!(r#""peer":0,"kind":"apply","index":1,{entry}"#)]);
    let passing = applies(r#""entry_term":1,"digest":"a""#);
    assert_eq!(partings(&applies(r#""entry_term":2,"digest":"a""#), &passing)[0].0, [Some(0), Some(0)]);
    assert_eq!(partings(&applies(r#""entry_term":1,"digest":"b""#), &passing)[0].0, [None, None]);
}
