//! End-to-end tests of the gRPC adapter. They run the `votes` example program as a user would, and check its trace and
//! the analyzer's findings.

use std::process::Command;

use peerscope_report::report::{self, Options, Report};
use peerscope_trace::model::Trace;
use peerscope_trace::read::read;
use peerscope_trace::vocabulary::{Body, Kind};

/// Runs the election with this bug, and returns its output, its trace and the analyzer's report.
fn election(mistake: &str) -> (String, Trace, Report) {
    let folder = tempfile::tempdir().expect("a folder for the trace");
    let path = folder.path().join("votes.pscope");
    let run = Command::new(env!("CARGO_BIN_EXE_votes"))
        .arg(mistake)
        .env("PEERSCOPE_TRACE", &path)
        .env_remove("PEERSCOPE")
        .output()
        .expect("the example runs");
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    let (trace, problems) = read(&[path]).expect("a trace that was just written is readable");
    assert!(problems.is_empty(), "{problems:?}");
    let report = report::check(&trace, &problems, &Options::default());
    (String::from_utf8_lossy(&run.stdout).trim_end().to_owned(), trace, report)
}

/// Returns the outcomes of the calls, in the order in which they ended.
fn outcomes(trace: &Trace) -> Vec<&str> {
    let outcome = |body| if let Body::RpcReturn(body) = body { body.outcome } else { None };
    trace.events().filter_map(|event| outcome(event.body())).collect()
}

fn count(trace: &Trace, kind: Kind) -> usize {
    trace.events().filter(|event| event.kind() == Some(kind)).count()
}

/// The detectors that found something.
fn found(report: &Report) -> Vec<&str> {
    report.findings.iter().map(|finding| finding.detector).collect()
}

#[test]
fn both_ends_of_each_call_are_recorded() {
    let (said, trace, report) = election("");
    assert_eq!(said, "3 votes of 3");
    assert_eq!(outcomes(&trace), ["ok", "ok"]);
    let ends = [Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply, Kind::RpcReturn];
    assert_eq!(ends.map(|kind| count(&trace, kind)), [2; 4]);
    for event in trace.events() {
        if let Body::RpcRecv(body) = event.body() {
            assert_eq!(body.from.map(|from| from.to_string()).as_deref(), Some("0"));
            assert_eq!(body.method, Some("RequestVote"));
        }
    }
    assert!(report.findings.is_empty(), "{:#?}", report.findings);
}

#[test]
fn a_lock_that_is_held_across_a_call_is_named() {
    let (_, _, report) = election("lock");
    assert_eq!(found(&report), ["lock-held-across-rpc"], "{:#?}", report.findings);
    assert!(report.findings[0].title.contains("state"), "{}", report.findings[0].title);
}

#[test]
fn a_deadline_is_a_timeout_and_its_handler_cancelled() {
    let (said, trace, report) = election("late");
    assert_eq!(said, "2 votes of 3");
    assert_eq!(outcomes(&trace), ["ok", "timeout"]);
    assert_eq!(count(&trace, Kind::RpcReply), 1, "the stuck voter does not reply");
    assert!(report.findings.is_empty(), "{:#?}", report.findings);
}

#[test]
fn a_call_that_is_let_go_of_is_cancelled() {
    let (said, trace, report) = election("left");
    assert_eq!(said, "2 votes of 3");
    let mut outcomes = outcomes(&trace);
    outcomes.sort_unstable();
    assert_eq!(outcomes, ["cancelled", "ok"]);
    assert!(report.findings.is_empty(), "{:#?}", report.findings);
}
