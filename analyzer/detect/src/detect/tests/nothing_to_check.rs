//! Tests that a detector of Raft or of RPCs is not clean if the trace lacks the fields that it checks.

use crate::test_support::fixture::check_ended;

const NO_VERDICT: &str =
    "gap stale-reply-acted-on: peer 0 receives replies that do not show whether a vote was granted (0)";

#[test]
fn a_vote_without_a_verdict_may_have_been_counted() {
    for (content, verdict) in [("", NO_VERDICT), (r#","granted":false"#, "clean stale-reply-acted-on")] {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"to":1,"method":"RequestVote"}}
            {{"ts":2,"peer":1,"task":2,"term":1,"kind":"rpc.recv","rpc":1,"from":0}}
            {{"ts":3,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":1,"outcome":"ok"{content}}}
            {{"ts":4,"peer":0,"task":1,"term":2,"kind":"role","role":"leader"}}
            {{"ts":5,"peer":0,"task":1,"term":2,"kind":"rpc.send","rpc":2,"to":1,"method":"AppendEntries"}}
            {{"ts":6,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":2,"outcome":"ok"}}
            {{"ts":7,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":2}}

            {verdict}
            "#
        ));
    }
}

#[test]
fn a_reply_that_is_used_after_the_election_needs_its_verdict() {
    for (content, verdict) in [("", NO_VERDICT), (r#","granted":false"#, "clean stale-reply-acted-on")] {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"to":1,"method":"RequestVote"}}
            {{"ts":2,"peer":1,"task":2,"term":1,"kind":"rpc.recv","rpc":1,"from":0}}
            {{"ts":3,"peer":1,"task":2,"term":2,"kind":"rpc.reply","rpc":1{content}}}
            {{"ts":4,"peer":0,"task":1,"term":2,"kind":"role","role":"follower"}}
            {{"ts":5,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":1,"outcome":"ok"}}
            {{"ts":6,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":1}}

            {verdict}
            "#
        ));
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"task":1,"term":1,"kind":"role","role":"follower"}}
            {{"ts":2,"peer":0,"task":1,"term":1,"kind":"msg.recv","msg":1,"method":"VoteReply","msg_term":1{content}}}
            {{"ts":3,"peer":0,"task":1,"term":1,"kind":"reply.used","msg":1}}

            {verdict}
            "#
        ));
    }
}

#[test]
fn the_rules_for_leaders_need_a_leader_and_its_match_index() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"vote","for":null}
        {"ts":2,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":3,"peer":0,"term":1,"kind":"commit","index":1}
        {"ts":4,"peer":0,"term":1,"kind":"progress","of":1,"next":2}

        idle commit-of-older-term-by-counting: no peer becomes leader
        idle double-vote: no peer votes
        idle leader-misses-committed-entry: no peer becomes leader
        idle stale-index-from-reply: no leader records matchIndex (`progress`)
        idle vote-for-stale-log: no peer votes
        "#,
    );
}

#[test]
fn a_removed_entry_needs_its_term() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"digest":7}]}
        {"ts":2,"peer":0,"term":1,"kind":"log.truncate","from":1}

        gap confirmed-entry-lost: peer 0 has entries that are only partly recorded (0)
        "#,
    );
}

#[test]
fn the_checks_of_calls_need_their_receivers_and_locks() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"kind":"task.spawn","child":2}
        {"ts":2,"peer":0,"task":2,"term":1,"kind":"rpc.send","rpc":1,"msg_term":1}

        idle distributed-deadlock: no request is received
        idle shared-loop-index: no request names its receiver
        idle silent-peer: no peer records a role
        "#,
    );
    check_ended(
        r#"
        {"ts":1,"peer":1,"task":3,"kind":"rpc.recv","rpc":1}

        idle starved-peer: no lock is acquired
        "#,
    );
}
