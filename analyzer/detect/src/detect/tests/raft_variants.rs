//! Tests that the detectors tell legal variants of Raft from the bugs that resemble them. Each line of a test's trace
//! is `PEER/TERM KIND FIELDS`.

use super::raft::{BEGIN, END, RAFT, events};
use crate::detect::detector::Thresholds;
use crate::detect::{self, Verdict};
use crate::facts::Facts;
use crate::testing::trace_and_problems;

fn check(files: &[&str]) -> Verdict {
    let (trace, problems) = trace_and_problems(files);
    detect::run(&Facts::new(&trace, &problems), &Thresholds::default(), |detector| RAFT.contains(&detector.name))
}

/// Expects these findings after [`BEGIN`], whether the trace is truncated or not. Returns the detectors that have gaps on the whole trace.
#[track_caller]
fn expect(run: &str, expected: &[&str]) -> Vec<&'static str> {
    let lines = events(&format!("{BEGIN}{run}\n0/9 sleep"));
    let verdicts = [check(&[&format!("{lines}{END}")]), check(&[&lines])];
    for verdict in &verdicts {
        let found =
            verdict.findings.iter().map(|found| format!("{} {}", found.finding.severity().name(), found.detector));
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }
    verdicts[0].gaps.iter().map(|(detector, _)| *detector).collect()
}

#[test]
fn no_vote_differs_from_an_unrecorded_vote() {
    let saves = |vote: &str| {
        format!(
            r#"
        1/1 rpc.recv "rpc":1,"from":2,"msg_term":2
        1/2 vote "for":2
        1/2 persist "durable_term":2,"last_index":1{vote}
        1/2 rpc.reply "rpc":1,"msg_term":1,"granted":true
        1/3 vote "for":1"#
        )
    };
    for none in ["null", "-1", "\"\""] {
        expect(&saves(&format!(",\"vote\":{none}")), &["error answer-before-persist"]);
    }
    assert!(expect(&saves(""), &[]).contains(&"answer-before-persist"));
    assert!(!expect(&saves(",\"vote\":2"), &[]).contains(&"answer-before-persist"));
}

#[test]
fn a_vote_is_restored_as_none() {
    let restores = |vote: &str| {
        format!(
            r#"
        1/1 persist "durable_term":1,"vote":0
        1/1 vote "inc":1,"restored":true{vote}
        1/1 role "inc":1,"role":"follower""#
        )
    };
    expect(&restores(",\"for\":-1"), &["error persisted-state-lost"]);
    assert!(expect(&restores(""), &[]).contains(&"persisted-state-lost"));
}

#[test]
fn only_a_write_before_the_kill_must_survive() {
    let restarts = |first: &str, second: &str| {
        format!(
            r#"
        1/1 persist "durable_term":1
        1/1 rpc.recv "rpc":1
        1/2 {first}
        1/2 {second}
        1/1 term "inc":1,"restored":true
        1/1 role "inc":1,"role":"follower""#
        )
    };
    let write = r#"persist "durable_term":2"#;
    for kill in [r#"peer.stop "how":"killed""#, r#"fault "what":"crash","peers":[1]"#] {
        expect(&restarts(kill, write), &[]);
        expect(&restarts(write, kill), &["error persisted-state-lost"]);
        assert!(expect(&restarts(write, &format!("{kill},\"task\":2")), &[]).contains(&"persisted-state-lost"));
    }
}

#[test]
fn an_unsaved_term_is_a_warning() {
    let run = r#"
        1/1 persist "durable_term":1,"vote":0,"last_index":1
        1/2 term
        1/2 rpc.reply "rpc":1,"success":true"#;
    expect(run, &["warning answer-before-persist"]);
}

#[test]
fn a_leader_replies_to_a_client_before_its_own_write() {
    let run = r#"
        0/1 persist "durable_term":1,"vote":0,"last_index":1
        0/1 log.append "first":2,"entries":[{"term":1}]
        1/1 log.append "first":2,"entries":[{"term":1}]
        2/1 log.append "first":2,"entries":[{"term":1}]
        0/1 commit "index":2
        0/1 rpc.reply "rpc":1,"success":true,"index":2"#;
    expect(run, &[]);
    // With one follower it counts its own copy. A longer log that it once saved does not help.
    let longer = r#"0/1 persist "last_index":5"#;
    expect(&format!("{longer}{}", run.replace("2/1", "#")), &["error commit-without-quorum"]);
}

#[test]
fn a_leader_commits_before_a_round_trip() {
    // Peers 3 and 4 record nothing.
    let commits = |between: &str| {
        format!(
            r#"
        0/1 config "voters":[0,3,4]
        0/1 rpc.send "rpc":1,"method":"AppendEntries","to":3
        0/1 rpc.return "rpc":1
        0/1 log.append "first":2,"entries":[{{"term":1}}]
        {between}
        0/1 commit "index":2"#
        )
    };
    let send = r#"0/1 rpc.send "rpc":2,"method":"AppendEntries","to":3"#;
    expect(&commits(""), &["error commit-without-quorum"]);
    expect(&commits(send), &["error commit-without-quorum"]);
    expect(&commits(&format!("{send}\n0/1 rpc.return \"rpc\":2")), &[]);
}

#[test]
fn an_old_entry_on_every_server_is_a_warning() {
    let run = r#"
        0/1 log.append "first":2,"entries":[{"term":1}]
        1/1 log.append "first":2,"entries":[{"term":1}]
        2/1 log.append "first":2,"entries":[{"term":1}]
        0/2 vote "for":1
        1/2 role "role":"leader"
        1/2 commit "index":2"#;
    expect(run, &["warning commit-of-older-term-by-counting"]);
    expect(&run.replace("2/1", "#"), &["error commit-of-older-term-by-counting"]);
}

#[test]
fn a_snapshot_replaces_only_the_entries_it_covers() {
    let installs = |last: u64| {
        format!(
            r#"
        1/1 log.append "first":2,"entries":[{{"term":1}},{{"term":1}}]
        1/1 log.truncate "from":1
        1/1 snapshot "how":"installed","last_index":{last},"last_term":1"#
        )
    };
    expect(&installs(3), &[]);
    expect(&installs(2), &["error confirmed-entry-lost"]);
}

#[test]
fn remembering_the_leader_is_not_a_second_vote() {
    let replies = |field: &str| {
        format!(
            r#"
        2/2 vote "for":2
        0/2 vote "for":1
        1/2 role "role":"leader"
        2/2 vote "for":1
        2/2 rpc.reply "rpc":1,"{field}":true"#
        )
    };
    expect(&replies("success"), &[]);
    expect(&replies("granted"), &["warning double-vote"]);
}

#[test]
fn digests_of_any_type_are_compared() {
    for (kind, fields, detector) in [
        ("apply", r#""index":2,"digest":DIGEST"#, "error apply-divergence"),
        ("log.append", r#""first":2,"entries":[{"term":1,"digest":DIGEST}]"#, "error log-divergence"),
    ] {
        let run = |one, other| {
            format!("3/1 {kind} {}\n4/1 {kind} {}", fields.replace("DIGEST", one), fields.replace("DIGEST", other))
        };
        expect(&run("[1,2]", "[2,1]"), &[detector]);
        expect(&run("[0]", "[0,0]"), &[detector]);
        expect(&run(r#"{"a":[1],"b":2}"#, r#"{"b":2,"a":[1]}"#), &[]);
    }
}

#[test]
fn a_repeated_entry_leaves_no_gap() {
    let applies = [1, 2, 3, 2, 4].map(|index| format!("2/1 apply \"index\":{index}\n")).concat();
    expect(&format!("2/1 log.append \"first\":2,\"entries\":[{{}},{{}},{{}}]\n{applies}"), &["error apply-repeated"]);
}

#[test]
fn a_forwarded_command_outlives_its_term() {
    let run = r#"
        1/1 role "role":"follower"
        1/1 rpc.send "rpc":1,"method":"Put","to":0
        1/2 rpc.return "rpc":1
        1/2 reply.used "rpc":1"#;
    expect(run, &[]);
}

#[test]
fn an_inferred_use_may_mean_another_reply() {
    let run = r#"
        1/2 role "role":"candidate"
        1/2 rpc.send "rpc":1,"method":"RequestVote","to":0
        1/3 rpc.send "rpc":2,"method":"RequestVote","to":2
        1/3 rpc.return "rpc":2,"granted":true
        1/3 rpc.return "rpc":1,"granted":true
        1/3 reply.used "rpc":1,"inferred":true"#;
    assert!(expect(run, &[]).contains(&"stale-reply-acted-on"));
    expect(&run.replace(r#","inferred":true"#, ""), &["error stale-reply-acted-on"]);
    expect(&run.replacen("true", "false", 1), &["error stale-reply-acted-on"]);
}

#[test]
fn a_process_that_the_tester_killed_is_complete() {
    let peer = events(r#"0/1 vote "for":0"#);
    let kill = r#"{"ts":50,"kind":"fault","what":"crash","peers":[0]}"#;
    assert!(check(&[&peer, &format!("{kill}\n{END}")]).clean.contains(&"double-vote"));
    assert!(check(&[&peer, END]).clean.is_empty());
    assert!(check(&[&peer, kill]).clean.is_empty());
}

#[test]
fn acting_on_a_stale_rejection_is_a_warning() {
    let run = r#"
        0/1 rpc.send "rpc":1,"method":"AppendEntries","to":1
        0/2 rpc.return "rpc":1,"success":false
        0/2 reply.used "rpc":1"#;
    expect(run, &["warning stale-reply-acted-on"]);
    expect(&run.replace("false", "true"), &["error stale-reply-acted-on"]);
}
