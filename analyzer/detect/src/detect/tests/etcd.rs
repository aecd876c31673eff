//! Runs the detectors on a real trace of etcd's Raft, in which five peers elect a leader and replicate their first
//! entries.
//!
//! `etcd/trace.jsonl` is converted from the first 420 events of the trace that etcd-io/raft publishes for its TLA+
//! specification (`tla/example.ndjson` at commit cdfbeed3149e; Apache-2.0, Copyright The etcd Authors). Each original
//! event carries its peer's term, vote, commit index, last index and configuration. The conversion works as follows:
//!
//! - Each change in those values becomes an event of its own.
//! - Messages become `msg.send` and `msg.recv`, paired by their contents.
//! - A leader's new entries have its term. A follower's are those of the leader whose message it replies to.
//! - The five initial entries of all peers, on which no peer ever voted, become an initial snapshot.
//!
//! The whole trace, with ten peers and membership changes, gives no finding either. It is too long to keep here.

use crate::test_support::fixture::detect_all;
use crate::testing::trace_from_jsonl;

const TRACE: &str = include_str!("etcd/trace.jsonl");

/// The detectors that report a finding in the trace, without duplicates.
fn alarms(trace: &str) -> Vec<&'static str> {
    let trace = trace_from_jsonl(trace);
    let verdict = detect_all(&trace, &[]);
    let mut found: Vec<_> = verdict.findings.iter().map(|found| found.detector).collect();
    found.sort_unstable();
    found.dedup();
    found
}

/// The trace with each `(from, to)` replacement applied. Each `from` must occur exactly once.
fn altered(changes: &[(&str, &str)]) -> String {
    changes.iter().fold(TRACE.to_owned(), |trace, (from, to)| {
        assert_eq!(trace.matches(from).count(), 1, "{from}");
        trace.replace(from, to)
    })
}

/// The trace with one more event, inserted after the line that contains `event`, with the same peer and time.
fn with(event: &str, more: &str) -> String {
    let line = TRACE.lines().find(|line| line.contains(event)).expect(event);
    let (whose, _) = line.split_once(r#""kind":"#).expect("a kind");
    altered(&[(line, &format!("{line}\n{whose}\"kind\":{more}}}"))])
}

#[test]
fn a_real_system_raises_no_alarm() {
    assert_eq!(alarms(TRACE), [""; 0]);
}

#[test]
fn each_injected_bug_is_caught() {
    let caught = |detector: &str, trace: &str| {
        let alarms = alarms(trace);
        assert!(alarms.contains(&detector), "{detector}: {alarms:?}");
    };
    caught("double-vote", &with(r#""peer":5,"term":2,"kind":"vote","for":2"#, r#""vote","for":3"#));
    caught(
        "two-leaders-in-term",
        &with(r#""peer":4,"term":2,"kind":"log.append","first":11"#, r#""role","role":"leader""#),
    );
    let commit = r#""peer":1,"term":2,"kind":"commit","index":6"#;
    let older = r#""snapshot","last_index":5,"last_term":1,"how":"installed""#;
    caught("snapshot-regression", &with(commit, older));
    let last = |peer: u32, index: u32| format!(r#""peer":{peer},"term":2,"kind":"log.append","first":{index}"#);
    caught("committed-entry-lost", &with(&last(1, 12), r#""log.truncate","from":6"#));
    caught("leader-rewrote-own-log", &with(&last(2, 23), r#""log.truncate","from":20"#));

    let votes = [1, 3, 4].map(|peer| format!(r#""peer":{peer},"term":2,"kind":"vote","for":"#));
    let others = votes.each_ref().map(|vote| (format!("{vote}2"), format!("{vote}4")));
    let voted_otherwise = altered(&others.each_ref().map(|(from, to)| (from.as_str(), to.as_str())));
    // A granted reply would count, whatever its voter has stored.
    caught("leader-without-majority", &voted_otherwise.replace(r#""granted":true"#, r#""granted":false"#));
    // The candidate's log is shorter, and its requests say so. A request alone may only count from 0.
    let snapshot = |index: u32| format!(r#""peer":2,"term":1,"kind":"snapshot","last_index":{index}"#);
    let shorter = altered(&[(&snapshot(5), &snapshot(4))]);
    let request = r#""method":"MsgVote","msg_term":2,"last_index":"#;
    caught("vote-for-stale-log", &shorter.replace(&format!("{request}5"), &format!("{request}4")));
    caught("term-regression", &altered(&[(&last(4, 11), &last(4, 11).replace(r#""term":2"#, r#""term":1"#))]));
    let commit = |index: u32| format!(r#""peer":2,"term":2,"kind":"commit","index":{index}"#);
    caught("commit-regression", &altered(&[(&commit(8), &commit(6))]));
    caught("commit-without-quorum", &altered(&[(&commit(8), &commit(19))]));
    let entry = |index: u32, term: u32| {
        format!(r#"{},"entries":[{{"term":{term}}}"#, last(if index == 7 { 1 } else { 2 }, index))
    };
    caught("log-divergence", &altered(&[(&entry(7, 2), &entry(7, 1))]));
    caught("commit-of-older-term-by-counting", &altered(&[(&entry(6, 2), &entry(6, 1))]));
}
