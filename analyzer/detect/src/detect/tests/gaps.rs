//! Tests what detectors report when data is missing. A peer that is only partly recorded must give a coverage gap, and
//! a detector with no relevant events must be marked as not applicable.

use crate::test_support::fixture::check_ended;

#[test]
fn a_member_without_a_trace_may_have_led() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":3,"peer":1,"task":2,"term":1,"kind":"role","role":"leader"}
        {"ts":4,"peer":0,"task":1,"term":1,"kind":"role","role":"follower"}

        gap two-leaders-in-term: peer 2 is a member and records nothing in this trace (2)
        "#,
    );
}

#[test]
fn a_peer_that_records_terms_but_no_role_may_have_led() {
    check_ended(
        r#"
        {"ts":3,"peer":1,"task":2,"term":1,"kind":"role","role":"leader"}
        {"ts":4,"peer":0,"task":1,"term":1,"kind":"term"}
        {"ts":5,"peer":2,"task":3,"term":1,"kind":"vote","for":1}

        gap two-leaders-in-term: peer 0 never records `role` (0)
        "#,
    );
}

#[test]
fn lost_events_may_have_recorded_it() {
    check_ended(
        r#"
        {"ts":3,"peer":1,"task":2,"term":1,"kind":"role","role":"leader"}
        {"ts":4,"peer":0,"task":1,"term":1,"kind":"term"}
        {"ts":5,"peer":0,"kind":"lost","events":20}

        gap two-leaders-in-term: events of peer 0 were lost while recording (0)
        gap two-leaders-in-term: peer 0 does not record `role` in the available part of the trace (0)
        "#,
    );
}

#[test]
fn nothing_is_known_before_recording_started() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"term":5,"kind":"peer.start","how":"attached"}
        {"ts":3,"peer":1,"term":5,"kind":"role","role":"leader"}
        {"ts":4,"peer":0,"term":5,"kind":"role","role":"follower"}

        gap term-regression: recording began after peer 0 started; earlier events are unknown (0)
        gap two-leaders-in-term: recording began after peer 0 started; earlier events are unknown (0)
        "#,
    );
}

#[test]
fn an_unknown_role_name_may_mean_leader() {
    check_ended(
        r#"
        {"ts":3,"peer":0,"term":1,"kind":"role","role":"Chief"}
        {"ts":4,"peer":1,"term":1,"kind":"role","role":"Follower"}

        gap two-leaders-in-term: line 2: invalid `role` "Chief" in `role`; expected one of follower, candidate, leader, precandidate, learner
        "#,
    );
}

#[test]
fn a_restored_role_hides_no_real_claim() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"term":3,"kind":"role","role":"leader","restored":true,"src":"a:1"}
        {"ts":2,"peer":0,"term":3,"kind":"role","role":"leader","src":"a:2"}
        {"ts":3,"peer":1,"term":3,"kind":"role","role":"leader","src":"a:2"}

        error two-leaders-in-term: peers 0 and 1 both claim to lead term 3
          a:2 peer 0 becomes leader in term 3
          a:2 peer 1 becomes leader in term 3
        "#,
    );
}

#[test]
fn a_detector_without_relevant_events_is_not_applicable() {
    check_ended(
        r#"
        {"ts":1,"task":1,"kind":"log","msg":"hello"}

        idle distributed-deadlock: no request is sent
        idle lock-held-across-rpc: no request is sent
        idle self-deadlock: no lock is acquired
        idle stale-reply-acted-on: no request is sent
        idle stuck-task: no task waits for anything
        idle term-regression: no peer records a term
        idle two-leaders-in-term: no peer records a role
        "#,
    );
}

#[test]
fn locks_of_a_peer_without_tasks_do_not_identify_waiters() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"kind":"lock.acquire","lock":"L"}
        {"ts":2,"peer":0,"kind":"lock.wait","lock":"L"}

        gap self-deadlock: peer 0 records `lock.*` without a task: waits cannot be attributed to threads (0)
        "#,
    );
}

#[test]
fn locks_taken_without_a_peer_are_seen() {
    check_ended(
        r#"
        {"ts":1,"task":"a1","kind":"lock.acquire","lock":"La","seq":1}
        {"ts":1,"task":"a1","kind":"lock.release","lock":"La","seq":1}
        {"ts":2,"peer":"a","task":"a1","kind":"rpc.send","rpc":"r1","method":"RV","to":"b"}
        {"ts":5,"peer":"a","task":"a1","kind":"rpc.return","rpc":"r1"}

        clean lock-held-across-rpc
        "#,
    );
}
