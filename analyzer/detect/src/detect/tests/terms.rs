//! Tests the detection of a Raft term that decreases, in events of any kind and across the tasks of a peer.

use crate::test_support::fixture::check_ended;
use crate::testing::verdict::check;

#[test]
fn every_event_states_its_peers_term() {
    check_ended(
        r#"
        {"ts":1,"peer":"n1","task":1,"term":1,"kind":"role","role":"follower"}
        {"ts":2,"peer":"n1","task":1,"term":5,"kind":"persist","durable_term":5}
        {"ts":3,"peer":"n1","task":1,"term":3,"kind":"log.append","first":1,"entries":[{"term":3}]}

        error term-regression: currentTerm of peer n1 decreases from 5 to 3
          persist peer n1: persist in term 5
          log.append peer n1: log.append in term 3
        "#,
    );
}

#[test]
fn a_later_statement_hides_no_earlier_one() {
    check_ended(
        r#"
        {"ts":1,"peer":"n1","task":1,"kind":"lock.acquire","lock":"L","seq":1}
        {"ts":2,"peer":"n1","task":1,"term":5,"kind":"term"}
        {"ts":3,"peer":"n1","task":1,"kind":"lock.release","lock":"L","seq":1}
        {"ts":4,"peer":"n1","task":1,"term":7,"kind":"role","role":"follower"}
        {"ts":5,"peer":"n1","task":2,"kind":"lock.acquire","lock":"L","seq":2}
        {"ts":6,"peer":"n1","task":2,"term":4,"kind":"term"}

        error term-regression: currentTerm of peer n1 decreases from 5 to 4
          term peer n1 moves to term 5
          term peer n1 moves to term 4
        "#,
    );
}

#[test]
fn other_kinds_in_unordered_tasks_contradict_nothing() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":5,"kind":"term"}
        {"ts":2,"peer":0,"task":2,"term":4,"kind":"log","msg":"late"}

        clean term-regression
        "#,
    );
}

#[test]
fn a_restart_in_a_smaller_term_may_have_forgotten_it() {
    check_ended(
        r#"
        {"ts":1,"peer":"n1","term":5,"kind":"term"}
        {"ts":3,"peer":"n1","inc":1,"kind":"peer.start","how":"restarted"}
        {"ts":4,"peer":"n1","inc":1,"term":0,"kind":"role","role":"follower"}

        gap term-regression: peer n1 restarts in a lower term that is not marked as restored (n1)
        "#,
    );
}

#[test]
fn a_term_that_cannot_be_read_is_a_gap() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"kind":"role","role":"leader"}
        {"ts":2,"peer":1,"kind":"role","role":"follower"}
        {"ts":3,"task":4,"term":3,"kind":"role","role":"leader"}

        gap term-regression: peers 0 and 1 record `term`, `role` or `vote` without a readable term (0, 1)
        gap term-regression: line 4: missing `peer` in `role`; write it even if it is 0 or false (in Go, remove `omitempty`)
        gap two-leaders-in-term: peer 0 records `term`, `role` or `vote` without a readable term (0)
        gap two-leaders-in-term: line 4: missing `peer` in `role`; write it even if it is 0 or false (in Go, remove `omitempty`)
        "#,
    );
}

/// Many unordered tasks must not take quadratic time. There is no explicit time limit: comparing every pair of tasks
/// would take minutes.
#[test]
fn many_tasks_of_one_peer_are_checked_quickly() {
    let votes: String = (0..100_000)
        .map(|task| format!("{{\"ts\":{task},\"peer\":0,\"task\":{task},\"term\":5,\"kind\":\"vote\",\"for\":1}}\n"))
        .collect();
    check(&format!(
        "{votes}\n{{\"ts\":999999,\"kind\":\"process.end\",\"how\":\"exit 0\"}}\n\nclean term-regression\n"
    ));
}
