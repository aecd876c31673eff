//! Runs each third-party example with and without its bug, and checks the trace. The root causes among the errors and
//! warnings (the findings that no other finding causes) must be exactly those listed here.

use std::process::Command;

use peerscope_detect::finding::Severity;
use peerscope_report::report::{self, FindingNote, Options, Report};
use peerscope_trace::read::read;

/// Runs a program, and analyzes its trace.
fn judge(program: &str, mistake: Option<&str>) -> Report {
    let folder = tempfile::tempdir().expect("a folder for the trace");
    let path = folder.path().join("run.pscope");
    let run = Command::new(program)
        .args(mistake)
        .arg("-o")
        .arg(&path)
        .env_remove("PEERSCOPE")
        .env_remove("PEERSCOPE_TRACE")
        .output()
        .expect("the program runs");
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    let (trace, problems) = read(&[path]).expect("a trace that was just written is readable");
    assert!(problems.is_empty(), "{problems:?}");
    report::check(&trace, &problems, &Options::default())
}

fn matters(finding: &&FindingNote) -> bool {
    finding.severity != Severity::Info
}

#[track_caller]
fn is_clean(program: &str) {
    let report = judge(program, None);
    assert_eq!(report.findings.iter().filter(matters).count(), 0, "{:#?}", report.findings);
}

/// Asserts that, with this bug, `root` names the root causes and `also` their consequences.
#[track_caller]
fn goes_wrong(program: &str, mistake: &str, root: &str, also: &[&str]) {
    let report = judge(program, Some(mistake));
    let (roots, consequences): (Vec<_>, Vec<_>) =
        report.findings.iter().filter(matters).partition(|finding| finding.caused_by.is_empty());
    let names = |findings: &[&FindingNote]| findings.iter().map(|it| it.detector).collect::<Vec<_>>();
    let mut roots = names(&roots);
    roots.sort_unstable();
    roots.dedup();
    assert_eq!(roots.join(" "), root, "{:#?}", report.findings);
    let consequences = names(&consequences);
    assert!(also.iter().all(|name| consequences.contains(name)), "{consequences:?}");
}

const LITTLE_RAFT: &str = env!("CARGO_BIN_EXE_little_raft");

#[test]
fn a_replica_of_little_raft_that_comes_back_votes_twice() {
    is_clean(LITTLE_RAFT);
    goes_wrong(LITTLE_RAFT, "--fault", "double-vote", &["two-leaders-in-term", "apply-divergence"]);
}

#[test]
fn little_raft_counts_late_votes() {
    goes_wrong(LITTLE_RAFT, "--late-votes", "leader-without-majority", &[]);
}

#[test]
fn who_publishes_with_the_lock_in_hand_can_stop_the_server() {
    let store = env!("CARGO_BIN_EXE_tokio_store");
    is_clean(store);
    goes_wrong(store, "--fault", "lock-held-across-await", &[]);
}

#[test]
fn a_vote_that_leaves_before_it_is_stored_is_given_twice() {
    let raft = env!("CARGO_BIN_EXE_raft");
    is_clean(raft);
    // Both the voters and the candidates send before they store.
    goes_wrong(raft, "--fault", "answer-before-persist invalid-step", &["double-vote", "two-leaders-in-term"]);
}

#[test]
fn a_request_that_is_done_twice_fits_no_order() {
    let turmoil = env!("CARGO_BIN_EXE_turmoil");
    is_clean(turmoil);
    goes_wrong(turmoil, "--fault", "not-linearizable", &[]);
}

#[test]
fn a_node_that_answers_for_two_makes_no_majority() {
    let openraft = env!("CARGO_BIN_EXE_openraft");
    is_clean(openraft);
    goes_wrong(openraft, "--fault", "leader-without-majority", &["committed-entry-lost", "apply-divergence"]);
}
