//! Tests the detection of stale RPC replies in Raft. Acting on a reply after a change of term or role is a bug, but
//! using it to learn of a newer term is not.

use crate::test_support::fixture::check_ended;

#[test]
fn a_reply_with_a_still_newer_term_may_be_used() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":3,"peer":0,"task":2,"term":2,"kind":"role","role":"candidate"}
        {"ts":4,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":1,"msg_term":3,"granted":false}
        {"ts":5,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":1,"purpose":"step down"}
        {"ts":6,"peer":0,"task":1,"term":3,"kind":"role","role":"follower"}

        clean stale-reply-acted-on
        "#,
    );
}

#[test]
fn a_replys_fields_may_be_recorded_where_it_was_sent() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1,"msg_term":1}
        {"ts":3,"peer":1,"task":9,"term":3,"kind":"rpc.recv","rpc":1,"method":"RequestVote","from":0,"msg_term":1}
        {"ts":3,"peer":1,"task":9,"term":3,"kind":"rpc.reply","rpc":1,"to":0,"msg_term":3,"granted":false}
        {"ts":4,"peer":0,"task":1,"term":1,"kind":"rpc.return","rpc":1,"outcome":"ok"}
        {"ts":6,"peer":0,"task":1,"term":3,"kind":"role","role":"follower"}
        {"ts":7,"peer":0,"task":1,"term":3,"kind":"reply.used","rpc":1,"purpose":"step down"}

        clean stale-reply-acted-on
        "#,
    );
}

#[test]
fn a_peer_that_stepped_down_may_still_learn_of_a_term() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":2,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"task":1,"term":2,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":3,"peer":0,"task":2,"term":2,"kind":"role","role":"follower"}
        {"ts":4,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":1,"msg_term":3,"granted":false}
        {"ts":5,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":1,"purpose":"take over term 3"}
        {"ts":6,"peer":0,"task":1,"term":3,"kind":"term"}

        clean stale-reply-acted-on
        "#,
    );
}

#[test]
fn a_leader_may_not_use_a_reply_whose_term_it_had_already_reached() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":1,"kind":"role","role":"leader"}
        {"ts":2,"peer":0,"task":2,"term":1,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1}
        {"ts":4,"peer":0,"task":1,"term":3,"kind":"role","role":"leader"}
        {"ts":5,"peer":0,"task":2,"term":3,"kind":"rpc.return","rpc":1,"msg_term":3,"success":false}
        {"ts":6,"peer":0,"task":2,"term":3,"kind":"reply.used","rpc":1,"purpose":"decrement nextIndex"}

        warning stale-reply-acted-on: peer 0 acts in term 3 on the AppendEntries reply from peer 1, requested in term 1
          rpc.send peer 0 sends a request in term 1 and waits for the AppendEntries reply from peer 1
          role peer 0 becomes leader in term 3
          reply.used peer 0 acts on the reply in term 3 (decrement nextIndex)
        "#,
    );
}

#[test]
fn a_reply_to_an_earlier_incarnation_is_stale() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"inc":0,"task":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"inc":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":4,"peer":0,"inc":1,"task":1,"term":2,"kind":"role","role":"candidate"}
        {"ts":5,"peer":0,"inc":1,"task":1,"term":2,"kind":"rpc.return","rpc":1,"granted":true,"msg_term":1}
        {"ts":6,"peer":0,"inc":1,"task":1,"term":2,"kind":"reply.used","rpc":1}

        error stale-reply-acted-on: peer 0 acts on the RequestVote reply from peer 1, requested before its restart
          rpc.send peer 0 sends a request in term 1 and waits for the RequestVote reply from peer 1
          role peer 0 becomes candidate in term 2
          reply.used peer 0 acts on the reply in term 2
        "#,
    );
}

#[test]
fn a_role_loss_concurrent_with_the_use_is_only_suspected() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":2,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"task":1,"term":2,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":3,"peer":0,"task":1,"term":2,"kind":"rpc.return","rpc":1,"granted":true}
        {"ts":4,"peer":0,"task":7,"term":2,"kind":"role","role":"follower"}
        {"ts":5,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":1}

        info stale-reply-acted-on: peer 0 possibly acts as follower on the RequestVote reply from peer 1, requested as candidate
          rpc.send peer 0 sends a request in term 2 and waits for the RequestVote reply from peer 1
          role peer 0 becomes follower in term 2
          reply.used peer 0 acts on the reply in term 2
        "#,
    );
}

#[test]
fn unpaired_events_cannot_be_checked() {
    check_ended(
        r#"
        {"ts":1,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":4,"peer":1,"task":2,"term":2,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":0}
        {"ts":6,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":1}
        {"ts":7,"peer":0,"task":1,"term":2,"kind":"reply.used","rpc":2}
        {"ts":8,"peer":0,"task":1,"term":2,"kind":"rpc.send","method":"RequestVote","to":1}
        {"ts":9,"peer":0,"task":1,"term":2,"kind":"reply.used","purpose":"count the vote"}
        {"ts":9,"task":1,"term":2,"kind":"reply.used","rpc":1}

        gap stale-reply-acted-on: peer 0 acts on replies whose requests are not in the trace (0)
        gap stale-reply-acted-on: 1 `reply.used` of peer 0 names no RPC (0)
        gap stale-reply-acted-on: RPC 1 is sent twice (peers 0 and 1) (0, 1)
        gap stale-reply-acted-on: peer 0 records `rpc.*` without an id, so requests cannot be matched to replies (0)
        gap stale-reply-acted-on: 1 event (`rpc.send`, `reply.used`) names no peer
        "#,
    );
}

#[test]
fn recording_of_uses_is_determined_per_program() {
    check_ended(
        r#"
        {"ts":2,"peer":0,"task":1,"term":5,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":5,"peer":0,"task":1,"term":5,"kind":"rpc.return","rpc":1}
        {"ts":6,"peer":0,"task":1,"term":5,"kind":"reply.used","rpc":1}
        {"ts":7,"peer":1,"task":2,"term":5,"kind":"rpc.send","rpc":2,"method":"RequestVote","to":0}
        {"ts":8,"peer":0,"task":3,"term":5,"kind":"rpc.recv","rpc":2,"from":1}
        {"ts":8,"peer":0,"task":3,"term":5,"kind":"rpc.reply","rpc":2,"to":1}
        {"ts":9,"peer":1,"task":2,"term":6,"kind":"role","role":"leader"}
        {"ts":9,"peer":2,"task":4,"term":6,"kind":"msg.recv","msg":3,"method":"MsgVoteResp","from":1,"granted":true}
        {"ts":9,"peer":2,"task":4,"term":6,"kind":"role","role":"leader"}

        gap stale-reply-acted-on: peer 2 receives messages and never records `reply.used` (2)
        "#,
    );
}

#[test]
fn a_one_way_reply_carries_its_senders_term() {
    let counts = |role: &str, term: u32, verdict: &str| {
        check_ended(&format!(
            r#"
            {{"ts":1,"peer":0,"term":1,"kind":"role","role":"candidate"}}
            {{"ts":2,"peer":0,"term":{term},"kind":"role","role":"{role}"}}
            {{"ts":3,"peer":0,"term":{term},"kind":"msg.recv","msg":7,"method":"MsgVoteResp","from":1,"msg_term":1,"granted":true}}
            {{"ts":4,"peer":0,"term":{term},"kind":"reply.used","msg":7,"purpose":"count the vote"}}

            {verdict}
            "#
        ));
    };
    counts("candidate", 1, "clean stale-reply-acted-on");
    counts("leader", 1, "clean stale-reply-acted-on");
    counts(
        "candidate",
        2,
        "error stale-reply-acted-on: peer 0 acts in term 2 on MsgVoteResp from peer 1, sent in term 1
           role peer 0 becomes candidate in term 2
           msg.recv peer 0 receives MsgVoteResp from peer 1, sent in term 1
           reply.used peer 0 acts on the reply in term 2 (count the vote)",
    );
    counts(
        "follower",
        1,
        "error stale-reply-acted-on: peer 0 acts as follower on MsgVoteResp from peer 1, requested in another role
           role peer 0 becomes follower in term 1
           msg.recv peer 0 receives MsgVoteResp from peer 1, sent in term 1
           reply.used peer 0 acts on the reply in term 1 (count the vote)",
    );
}
