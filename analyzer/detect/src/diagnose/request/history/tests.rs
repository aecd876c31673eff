//! Tests which fate the history of a write decides, and which advice follows from it.

use crate::detect::detector::Thresholds;
use crate::facts::Facts;
use crate::finding::Finding;
use crate::kinds::{Fix, FixKind};
use crate::testing::trace_from_jsonl;

/// Peer 0 leads, and all three peers have committed entry 1.
const START: &str = r#""kind":"test.phase","name":"3 nodes start","nodes":3
    "peer":0,"term":1,"kind":"role","role":"leader"
    "peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]
    "peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]
    "peer":2,"term":1,"kind":"log.append","first":1,"entries":[{"term":1}]
    "peer":0,"term":1,"kind":"commit","index":1
    "peer":1,"term":1,"kind":"commit","index":1
    "peer":2,"term":1,"kind":"commit","index":1"#;
const START_WITHOUT_RAFT: &str = r#""kind":"test.phase","name":"3 nodes start","nodes":3
    "peer":0,"kind":"peer.start"
    "peer":2,"kind":"peer.start""#;
const PUT: &str = r#""kind":"op.call","client":1,"model":"kv","op":"put","key":"k1","args":"v1""#;
const APPEND: &str = r#""peer":0,"term":1,"kind":"log.append","first":2,"entries":[{"term":1}]"#;
const COMMIT: &str = r#""peer":1,"term":1,"kind":"log.append","first":2,"entries":[{"term":1}]
    "peer":0,"term":1,"kind":"commit","index":2"#;
const ACKNOWLEDGE: &str = r#""kind":"op.return","client":1,"outcome":"ok","server":0"#;
const OVERWRITE: &str = r#""peer":2,"term":2,"kind":"log.append","first":2,"entries":[{"term":2}]
    "peer":0,"term":2,"kind":"role","role":"follower"
    "peer":0,"term":2,"kind":"log.truncate","from":2
    "peer":2,"term":2,"kind":"commit","index":2"#;
const GET: &str = r#""kind":"op.call","client":2,"model":"kv","op":"get","key":"k1""#;
const ANSWER: &str = r#""kind":"op.return","client":2,"outcome":"ok","result":"","server":2"#;
const CHECK: &str = r#""kind":"test.end","verdict":"fail","why":"node 0 has acknowledged k1 = v1, but node 2 returns \"\" 30s after the last fault""#;

fn cut_off(peer: u32) -> String {
    format!(r#""kind":"fault","what":"partition","peers":[{peer}]"#)
}

/// Returns the finding of the wrong read or of the failed check, and the last clause of its title.
fn finding(parts: &[&str]) -> (Finding, String) {
    let events = parts.iter().flat_map(|part| part.lines()).chain([r#""kind":"process.end","how":"exit 1""#]);
    let events = String::from_iter(events.enumerate().map(|(ts, fields)| format!("{{\"ts\":{ts},{fields}}}\n")));
    let trace = trace_from_jsonl(&format!("{{\"peerscope\":1,\"meta\":{{\"simulated\":true}}}}\n{events}"));
    let verdict = crate::detect::run(&Facts::new(&trace, &[]), &Thresholds::default(), |_| true);
    let found = verdict.findings.into_iter().find(|it| matches!(it.detector, "not-linearizable" | "test-failed"));
    let finding = found.unwrap().finding;
    let clause = finding.title.split_once("; ").map_or("", |(_, clause)| clause).to_owned();
    (finding, clause)
}

#[test]
fn a_write_that_is_never_committed_was_acknowledged_early() {
    let (early, clause) = finding(&[START, &cut_off(0), PUT, APPEND, ACKNOWLEDGE, OVERWRITE, GET, ANSWER]);
    assert_eq!(clause, r#"peer 0 acknowledges "v1" before its entry 2 is committed"#);
    assert_eq!(early.fix.kind(), &FixKind::AcknowledgeAfterCommit);
    assert_eq!(
        Vec::from_iter(early.witnesses.iter().map(|witness| &*witness.text)),
        [
            r#"peer 0 appends "v1" as entry 2; no other peer appends it"#,
            r#"peer 0 acknowledges "v1" (leader, term 1, commit 1, cut off)"#,
            "peer 0 removes entry 2",
            "peer 2 commits another entry at index 2",
            "client 2 starts a read (key `k1`)",
            r#"client 2 reads "" from peer 2 (term 2, commit 2)"#,
        ]
    );
    let (late, clause) = finding(&[START, PUT, APPEND, OVERWRITE, ACKNOWLEDGE, CHECK]);
    assert_eq!(clause, r#"peer 0 acknowledges "v1" after its entry 2 was overwritten"#);
    assert_eq!(late.fix.kind(), &FixKind::AcknowledgeAfterCommit);
}

#[test]
fn a_committed_write_that_is_removed_is_lost() {
    let (lost, clause) = finding(&[START, PUT, APPEND, COMMIT, ACKNOWLEDGE, OVERWRITE, GET, ANSWER]);
    assert_eq!((&*clause, &*lost.fix), (r#"entry 2 with "v1" is committed, and then removed"#, ""));
}

#[test]
fn a_follower_that_lags_has_not_lost_the_write() {
    let (lag, clause) = finding(&[START, PUT, APPEND, COMMIT, ACKNOWLEDGE, CHECK]);
    assert_eq!(clause, "peer 2 stays behind: the write is entry 2, and it has committed only up to 1");
    assert_eq!(lag.fix, Fix::cause_unknown(""));
    assert!(lag.failure.unwrap().message.ends_with(&clause), "a search shows the message alone");
}

#[test]
fn only_a_read_without_an_entry_is_called_stale() {
    let (stale, clause) = finding(&[START, PUT, APPEND, COMMIT, ACKNOWLEDGE, GET, ANSWER]);
    assert!(clause.starts_with("a stale read: peer 2 answers without a log entry"), "{clause}");
    assert_eq!(stale.fix.kind(), &FixKind::ReadThroughMajority);

    let entry_of_read = r#""peer":0,"term":1,"kind":"log.append","first":3,"entries":[{"term":1}]"#;
    let (logged, clause) = finding(&[START, PUT, APPEND, COMMIT, ACKNOWLEDGE, GET, entry_of_read, ANSWER]);
    assert_eq!((&*clause, &*logged.fix), ("", ""));
}

#[test]
fn without_a_log_the_partitions_decide() {
    let (early, clause) = finding(&[START_WITHOUT_RAFT, &cut_off(0), PUT, ACKNOWLEDGE, GET, ANSWER]);
    assert_eq!(clause, r#"peer 0 acknowledges "v1" while it is cut off"#);
    assert_eq!(early.fix.kind(), &FixKind::AcknowledgeAfterCommit);

    let (stale, clause) = finding(&[START_WITHOUT_RAFT, &cut_off(2), PUT, ACKNOWLEDGE, GET, ANSWER]);
    assert_eq!(clause, "a stale read: peer 2 answers while it is cut off");
    assert_eq!(stale.fix.kind(), &FixKind::ReadThroughMajority);

    let heal = r#""kind":"fault","what":"heal","peers":[0,2]"#;
    assert_eq!(finding(&[START_WITHOUT_RAFT, &cut_off(2), PUT, ACKNOWLEDGE, heal, GET, ANSWER]).0.fix, Fix::default());
    assert_eq!(finding(&[START_WITHOUT_RAFT, PUT, ACKNOWLEDGE, &cut_off(2), GET, ANSWER]).0.fix, Fix::default());
}

#[test]
fn the_entry_of_an_overlapping_call_is_not_taken_for_the_write() {
    let other = r#""kind":"op.call","client":3,"model":"kv","op":"put","key":"k2","args":"v2""#;
    let (unknown, clause) = finding(&[START, other, PUT, APPEND, ACKNOWLEDGE, GET, ANSWER]);
    assert_eq!((&*clause, &*unknown.fix), ("", ""));
}
