//! Adversarial tests of the Raft detectors, based on the Raft paper. The traces show correct behavior that looks like a
//! bug, and bugs that are easy to miss.

use crate::detect::Verdict;
use crate::finding::Severity;
use crate::test_support::fixture::detect_all;
use crate::testing::trace_and_problems;

fn evaluate(files: &[&str]) -> Verdict {
    let whole: Vec<String> = files
        .iter()
        .map(|file| format!("{file}\n{{\"ts\":999999999,\"kind\":\"process.end\",\"how\":\"exit 0\"}}"))
        .collect();
    let (trace, problems) = trace_and_problems(&whole.iter().map(String::as_str).collect::<Vec<_>>());
    detect_all(&trace, &problems)
}

/// Correct behavior that may look like a bug, with a description of each case.
const INNOCENT: &[(&str, &str)] = &[
    (
        "what was confirmed before the trace begins",
        r#"
        {"ts":1000,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2000,"peer":1,"term":1,"kind":"role","role":"follower"}
        {"ts":3000,"peer":0,"term":1,"kind":"msg.recv","msg":1,"from":1,"method":"AppendResp","success":true,"index":2,"msg_term":1}
        {"ts":4000,"peer":0,"term":1,"kind":"progress","of":1,"match":3,"next":4}
        "#,
    ),
    (
        "what a store held before the trace begins",
        r#"
        {"ts":1000,"peer":0,"term":7,"kind":"role","role":"leader"}
        {"ts":2000,"peer":0,"term":7,"kind":"commit","index":900}
        {"ts":3000,"client":1,"kind":"op.call","model":"register","op":"read","key":"x"}
        {"ts":4000,"client":1,"kind":"op.return","result":7,"server":0}
        "#,
    ),
    (
        "what a store has on its disk",
        r#"
        {"ts":1000,"peer":0,"term":3,"kind":"peer.start","how":"restarted"}
        {"ts":2000,"peer":0,"term":3,"kind":"term","restored":true}
        {"ts":3000,"client":1,"kind":"op.call","model":"register","op":"read","key":"x"}
        {"ts":4000,"client":1,"kind":"op.return","result":7,"server":0}
        "#,
    ),
    (
        "a role that is among what was lost",
        r#"
        {"ts":1000,"peer":0,"term":1,"kind":"role","role":"follower"}
        {"ts":2000,"peer":0,"kind":"lost","events":9}
        {"ts":3000,"peer":0,"term":2,"kind":"msg.recv","msg":7,"from":1,"method":"VoteResp","msg_term":2,"granted":true}
        {"ts":4000,"peer":0,"term":2,"kind":"reply.used","msg":7}
        "#,
    ),
    (
        "a peer that does not number its incarnations",
        r#"
        {"ts":1000,"peer":1,"term":5,"kind":"term"}
        {"ts":2000,"peer":1,"term":5,"kind":"peer.stop","how":"crashed"}
        {"ts":3000,"peer":1,"term":2,"kind":"peer.start","how":"restarted"}
        {"ts":4000,"peer":1,"term":2,"kind":"term","restored":true}
        "#,
    ),
    (
        "peers that nobody hears vote for themselves for ever",
        r#"
        {"ts":1000,"peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":2000,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":3000,"peer":0,"term":1,"kind":"msg.send","msg":"0-1","to":1,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":4000,"peer":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":5000,"peer":1,"term":1,"kind":"vote","for":1}
        {"ts":6000,"peer":1,"term":1,"kind":"msg.send","msg":"1-1","to":0,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":7000,"peer":0,"term":2,"kind":"role","role":"candidate"}
        {"ts":8000,"peer":0,"term":2,"kind":"vote","for":0}
        {"ts":9000,"peer":0,"term":2,"kind":"msg.send","msg":"0-2","to":1,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":10000,"peer":1,"term":2,"kind":"role","role":"candidate"}
        {"ts":11000,"peer":1,"term":2,"kind":"vote","for":1}
        {"ts":12000,"peer":1,"term":2,"kind":"msg.send","msg":"1-2","to":0,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":13000,"peer":0,"term":3,"kind":"role","role":"candidate"}
        {"ts":14000,"peer":0,"term":3,"kind":"vote","for":0}
        {"ts":15000,"peer":0,"term":3,"kind":"msg.send","msg":"0-3","to":1,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":16000,"peer":1,"term":3,"kind":"role","role":"candidate"}
        {"ts":17000,"peer":1,"term":3,"kind":"vote","for":1}
        {"ts":18000,"peer":1,"term":3,"kind":"msg.send","msg":"1-3","to":0,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":19000,"peer":0,"term":4,"kind":"role","role":"candidate"}
        {"ts":20000,"peer":0,"term":4,"kind":"vote","for":0}
        {"ts":21000,"peer":0,"term":4,"kind":"msg.send","msg":"0-4","to":1,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":22000,"peer":1,"term":4,"kind":"role","role":"candidate"}
        {"ts":23000,"peer":1,"term":4,"kind":"vote","for":1}
        {"ts":24000,"peer":1,"term":4,"kind":"msg.send","msg":"1-4","to":0,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":25000,"peer":0,"term":5,"kind":"role","role":"candidate"}
        {"ts":26000,"peer":0,"term":5,"kind":"vote","for":0}
        {"ts":27000,"peer":0,"term":5,"kind":"msg.send","msg":"0-5","to":1,"method":"RequestVote","last_index":0,"last_term":0}
        {"ts":28000,"peer":1,"term":5,"kind":"role","role":"candidate"}
        {"ts":29000,"peer":1,"term":5,"kind":"vote","for":1}
        {"ts":30000,"peer":1,"term":5,"kind":"msg.send","msg":"1-5","to":0,"method":"RequestVote","last_index":0,"last_term":0}
        "#,
    ),
    (
        "who would vote has not voted",
        r#"
        {"ts":1000,"peer":2,"term":0,"kind":"persist","durable_term":0}
        {"ts":2000,"peer":2,"term":1,"kind":"vote","for":0}
        {"ts":3000,"peer":2,"term":1,"kind":"msg.send","msg":1,"to":0,"method":"PreVoteResp","msg_term":2,"granted":true}
        {"ts":4000,"peer":2,"term":1,"kind":"persist","durable_term":1,"vote":0}
        {"ts":5000,"peer":2,"term":1,"kind":"msg.send","msg":2,"to":0,"method":"VoteResp","msg_term":1,"granted":true}
        "#,
    ),
    (
        "who steps down clears its accounts before it says so",
        r#"
        {"ts":1000,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2000,"peer":1,"term":2,"kind":"role","role":"leader"}
        {"ts":3000,"peer":0,"term":2,"kind":"term"}
        {"ts":4000,"peer":0,"term":2,"kind":"progress","of":1,"match":0,"next":2}
        {"ts":5000,"peer":0,"term":2,"kind":"role","role":"follower"}
        "#,
    ),
    (
        "a handler refuses by itself, and leaves it to others to answer what it takes",
        r#"
        {"ts":1000,"peer":0,"term":1,"task":1,"kind":"rpc.recv","rpc":1,"method":"Propose","from":9}
        {"ts":2000,"peer":0,"term":1,"task":1,"kind":"rpc.reply","rpc":1,"success":false}
        {"ts":3000,"peer":0,"term":1,"task":1,"kind":"task.end","how":"ok"}
        {"ts":4000,"peer":0,"term":2,"task":2,"kind":"rpc.recv","rpc":2,"method":"Propose","from":9}
        {"ts":5000,"peer":0,"term":2,"task":2,"kind":"log.append","first":1,"entries":[{"term":2}]}
        {"ts":6000,"peer":0,"term":2,"task":2,"kind":"task.end","how":"ok"}
        "#,
    ),
    (
        "an index to read at is as good in the next term",
        r#"
        {"ts":1000,"peer":2,"term":1,"kind":"rpc.send","rpc":"r","method":"ReadIndex","to":0}
        {"ts":2000,"peer":0,"term":1,"kind":"rpc.reply","rpc":"r","index":5,"msg_term":1}
        {"ts":3000,"peer":2,"term":2,"kind":"rpc.return","rpc":"r","index":5,"msg_term":1}
        {"ts":4000,"peer":2,"term":2,"kind":"reply.used","rpc":"r","purpose":"serve the read once 5 is applied"}
        "#,
    ),
    (
        "a refusal is in the term of who refuses",
        r#"
        {"ts":1000,"peer":0,"term":1,"kind":"rpc.send","rpc":"a","method":"AppendEntries","to":1}
        {"ts":2000,"peer":1,"term":2,"kind":"rpc.reply","rpc":"a","success":false}
        {"ts":3000,"peer":0,"term":1,"kind":"rpc.return","rpc":"a","success":false}
        {"ts":4000,"peer":0,"term":2,"kind":"role","role":"follower"}
        {"ts":5000,"peer":0,"term":2,"kind":"reply.used","rpc":"a","purpose":"step down"}
        "#,
    ),
    (
        "a role that does not name its term",
        r#"
        {"ts":1000,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":2000,"peer":0,"kind":"role","role":"leader"}
        {"ts":3000,"peer":0,"term":2,"kind":"term"}
        {"ts":4000,"peer":0,"term":2,"kind":"log.truncate","from":1}
        {"ts":5000,"peer":0,"kind":"role","role":"follower"}
        "#,
    ),
    (
        "a request that is repeated gets the answer of the first",
        r#"
        {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2,"client":1,"kind":"op.call","model":"register","op":"write","key":"x","args":5}
        {"ts":3,"peer":0,"term":1,"kind":"apply","index":1,"client":1,"op":1}
        {"ts":4,"client":1,"kind":"op.return","outcome":"unknown"}
        {"ts":5,"peer":1,"term":2,"kind":"role","role":"leader"}
        {"ts":6,"client":1,"kind":"op.call","model":"register","op":"write","key":"x","args":5}
        {"ts":7,"client":1,"kind":"op.return","server":0}
        "#,
    ),
    (
        "a timer that is set anew with what is left of its time",
        r#"
        {"ts":0,"peer":2,"term":2,"task":1,"kind":"timer.set","timer":"election","after":300000}
        {"ts":100000,"peer":2,"term":2,"task":1,"kind":"msg.recv","msg":1,"from":0,"method":"RequestVote","msg_term":2,"last_index":0,"last_term":0}
        {"ts":100000,"peer":2,"term":2,"task":1,"kind":"timer.set","timer":"election","after":200000}
        {"ts":100001,"peer":2,"term":2,"task":1,"kind":"msg.send","msg":2,"to":0,"method":"VoteResp","granted":false}
        "#,
    ),
    (
        "a vote that a crash took away before anybody knew of it",
        r#"
        {"ts":1000,"peer":2,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":2000,"peer":2,"term":0,"kind":"persist","durable_term":0}
        {"ts":3000,"peer":2,"term":1,"kind":"vote","for":0}
        {"ts":4000,"peer":2,"term":1,"kind":"peer.stop","how":"crashed"}
        {"ts":5000,"peer":2,"inc":1,"term":0,"kind":"peer.start","how":"restarted"}
        {"ts":6000,"peer":2,"inc":1,"term":0,"kind":"term","restored":true}
        {"ts":7000,"peer":2,"inc":1,"term":1,"kind":"vote","for":1}
        {"ts":8000,"peer":2,"inc":1,"term":1,"kind":"persist","durable_term":1,"vote":1}
        {"ts":9000,"peer":2,"inc":1,"term":1,"kind":"msg.send","msg":1,"to":1,"method":"VoteResp","granted":true}
        "#,
    ),
    (
        "votes that do not name their term",
        r#"
        {"ts":1000,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":2000,"peer":1,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":3000,"peer":2,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":4000,"peer":0,"kind":"vote","for":0}
        {"ts":5000,"peer":1,"kind":"vote","for":0}
        {"ts":6000,"peer":2,"kind":"vote","for":0}
        {"ts":7000,"peer":0,"term":1,"kind":"role","role":"leader"}
        "#,
    ),
    (
        "a vote that is read back when the next is asked for",
        r#"
        {"ts":1000,"peer":1,"term":1,"kind":"persist","durable_term":1,"vote":0}
        {"ts":2000,"peer":1,"inc":1,"term":1,"kind":"peer.start","how":"restarted"}
        {"ts":3000,"peer":1,"inc":1,"term":1,"kind":"term","restored":true}
        {"ts":4000,"peer":1,"inc":1,"term":1,"kind":"role","role":"follower"}
        {"ts":5000,"peer":1,"inc":1,"term":1,"kind":"vote","for":0,"restored":true}
        "#,
    ),
    (
        "entries that are on the disk before the log has them, received by another task",
        r#"
        {"ts":1000,"peer":1,"term":1,"task":"raft","kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":2000,"peer":1,"term":1,"task":"raft","kind":"persist","durable_term":1,"last_index":1}
        {"ts":3000,"peer":1,"term":2,"task":"io","kind":"msg.recv","msg":1,"from":2,"method":"AppendEntries","msg_term":2,"prev_index":0,"count":1}
        {"ts":4000,"peer":1,"term":2,"task":"raft","kind":"persist","durable_term":2,"last_index":1}
        {"ts":5000,"peer":1,"term":2,"task":"raft","kind":"log.append","first":1,"entries":[{"term":2}]}
        {"ts":6000,"peer":1,"term":2,"task":"raft","kind":"msg.send","msg":2,"to":2,"method":"AppendResp","success":true,"index":1}
        "#,
    ),
];

#[test]
fn correct_behavior_is_not_reported() {
    for (why, jsonl) in INNOCENT {
        let found = evaluate(&[jsonl]).findings;
        let accused = found.iter().filter(|found| found.finding.severity() != Severity::Info);
        let titles: Vec<_> = accused.map(|found| (found.detector, &found.finding.title)).collect();
        assert!(titles.is_empty(), "{why}: {titles:?}");
    }
}

/// Buggy runs, each with the detector that must report it first.
const GUILTY: &[(&str, &str)] = &[
    (
        "stale-index-from-reply",
        r#"
        {"ts":1000,"peer":0,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":2000,"peer":1,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":3000,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":4000,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]}
        {"ts":5000,"peer":1,"term":1,"kind":"role","role":"follower"}
        {"ts":6000,"peer":0,"term":1,"kind":"progress","of":1,"match":1,"next":2}
        {"ts":7000,"peer":0,"term":1,"kind":"msg.recv","msg":1,"from":1,"method":"AppendResp","msg_term":1,"success":false}
        "#,
    ),
    (
        "leader-without-majority",
        r#"
        {"ts":1000,"peer":0,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":2000,"peer":1,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":3000,"peer":2,"term":0,"kind":"peer.start","how":"fresh","members":[0,1,2]}
        {"ts":4000,"peer":0,"term":1,"kind":"vote","for":0}
        {"ts":5000,"peer":1,"term":1,"kind":"vote","for":0}
        {"ts":6000,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":7000,"peer":1,"term":2,"kind":"vote","for":1}
        {"ts":8000,"peer":2,"term":2,"kind":"vote","for":1}
        {"ts":9000,"peer":1,"term":2,"kind":"role","role":"leader"}
        {"ts":10000,"peer":0,"term":2,"kind":"msg.send","msg":1,"to":2,"method":"AppendEntries","msg_term":2,"prev_index":0,"leader_commit":0}
        "#,
    ),
];

#[test]
fn each_bug_is_reported_first_by_its_detector() {
    for (detector, jsonl) in GUILTY {
        let found = evaluate(&[jsonl]).findings;
        assert_eq!(found.first().map(|found| found.detector), Some(*detector), "{found:?}");
    }
}

/// Runs whose traces are inconclusive, each with the detectors that must not call it clean.
const UNKNOWN: &[(&str, &[&str])] = &[
    (
        "answer-before-persist",
        &[r#"
            {"ts":1000,"peer":1,"term":1,"kind":"persist","durable_term":1}
            {"ts":2000,"peer":2,"term":1,"kind":"vote","for":0}
            {"ts":3000,"peer":2,"term":1,"kind":"msg.send","msg":1,"to":0,"method":"VoteResp","granted":true}
            {"ts":4000,"peer":2,"inc":1,"term":0,"kind":"peer.start","how":"restarted"}
            {"ts":5000,"peer":2,"inc":1,"term":0,"kind":"term","restored":true}
            {"ts":6000,"peer":2,"inc":1,"term":0,"kind":"role","role":"follower"}
            "#],
    ),
    (
        "double-vote",
        &[r#"
            {"ts":1000,"peer":0,"term":1,"kind":"vote","for":0}
            {"ts":2000,"peer":2,"term":1,"kind":"role","role":"follower"}
            {"ts":3000,"peer":2,"term":1,"kind":"msg.send","msg":1,"to":0,"method":"VoteResp","msg_term":1,"granted":true}
            {"ts":4000,"peer":2,"term":1,"kind":"msg.send","msg":2,"to":1,"method":"VoteResp","msg_term":1,"granted":true}
            "#],
    ),
    (
        "stale-reply-acted-on",
        &[r#"
            {"ts":1000,"peer":0,"term":2,"kind":"role","role":"leader"}
            {"ts":2000,"peer":0,"term":2,"kind":"msg.recv","msg":1,"from":1,"method":"AppendResp","msg_term":1,"success":true,"index":5}
            {"ts":3000,"peer":0,"kind":"reply.used","msg":1}
            "#],
    ),
    (
        "deposed-leader-serves",
        &[r#"
            {"ts":1000,"peer":0,"term":1,"kind":"term"}
            {"ts":2000,"peer":1,"term":2,"kind":"role","role":"leader"}
            {"ts":3000,"client":1,"kind":"op.call","model":"register","op":"read","key":"x"}
            {"ts":4000,"client":1,"kind":"op.return","server":0}
            "#],
    ),
    (
        "deposed-leader-serves",
        &[
            r#"
            {"peerscope":1,"unit":"ns","host":"a","start":"2026-01-31T12:00:00Z"}
            {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}
            {"ts":9000000000,"kind":"op.call","client":1,"model":"register","op":"read","key":"x"}
            {"ts":9000000001,"kind":"op.return","client":1,"server":0}
            "#,
            r#"
            {"peerscope":1,"unit":"ns","host":"b","start":"2026-01-31T12:00:00Z"}
            {"ts":2,"peer":1,"term":2,"kind":"role","role":"leader"}
            "#,
        ],
    ),
];

#[test]
fn unrecorded_data_is_never_clean() {
    for (detector, files) in UNKNOWN {
        let verdict = evaluate(files);
        assert!(
            !verdict.clean.contains(detector) && verdict.gaps.iter().any(|(blind, _)| blind == detector),
            "{detector}"
        );
    }
}
