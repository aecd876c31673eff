//! The corpus in `tests/rafts/`: correct Rafts and services, and patches that each add one bug. Its README has the format.
//!
//! Stored traces test the detectors without Go. The ignored tests record them again, which tests the rewriter too.

mod case;
mod lab;

use std::panic::catch_unwind;
use std::{env, fs};

use peerscope_test_support::is_thorough;
use regex::Regex;

use self::case::Case;
use self::lab::Lab;

#[test]
fn stored_traces_get_their_reports() {
    for_each(Case::has_trace, |lab, case| {
        lab.load_trace(case);
        let report = lab.check();
        check_blame(lab, case, &report);
        check_snapshot(case, &report);
    });
}

#[test]
#[ignore = "needs Go"]
fn new_traces_get_the_same_blame() {
    let is_selected = |case: &Case| case.has_trace() && (updates() || runs_live(case));
    for_each(is_selected, |lab, case| {
        lab.record(case);
        let report = lab.check();
        check_blame(lab, case, &report);
        if updates() {
            lab.store_trace(case);
            check_snapshot(case, &report);
        }
    });
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn designs_pass_every_test() {
    let is_selected = |case: &Case| case.is_design() && (!case.is_service() || runs_live(case));
    for_each(is_selected, |lab, _| {
        let clean = r"not ^(error|warning) \[|failed verification";
        lab.run("go vet && peerscope test --simulate --seed 1 -j 1 -- $TESTS", 0, clean);
        if is_thorough() {
            // A service also runs the scenarios of its Raft.
            lab.run("scenarios -n 100", 0, &format!("^0 of [12]00 scenarios failed\n{clean}"));
        }
    });
}

#[test]
#[ignore = "needs Go"]
fn searches_get_their_reports() {
    let is_selected = |case: &Case| case.get("run").is_some() && runs_live(case);
    for_each(is_selected, |lab, case| {
        let mut expected = case.all("expect").collect::<Vec<_>>().join("\n");
        if expected.contains("BLAME") {
            expected = expected.replace("BLAME", &format!(r"{}\b", lab.marked_line()));
        }
        lab.run(case.get("run").unwrap(), case.get("status").unwrap().parse().unwrap(), &expected);
    });
}

fn updates() -> bool {
    env::var("PEERSCOPE_REPORTS").is_ok_and(|it| it == "update")
}

fn runs_live(case: &Case) -> bool {
    case.get("live") == Some("always") || is_thorough() || env::var_os("PEERSCOPE_TEST_RAFTS").is_some()
}

/// Runs every selected case, even after one has failed.
fn for_each(is_selected: fn(&Case) -> bool, test: fn(&Lab, &Case)) {
    let names = Regex::new(&env::var("PEERSCOPE_TEST_RAFTS").unwrap_or_default()).unwrap();
    let cases = Vec::from_iter(Case::list().into_iter().filter(|it| is_selected(it) && names.is_match(&it.name)));
    assert!(!cases.is_empty(), "this test has no case that matches /{names}/");
    let lab = Lab::new();
    let mut failed = Vec::new();
    for case in &cases {
        println!("case {}", case.name);
        let result = catch_unwind(|| {
            lab.prepare(case);
            test(&lab, case);
        });
        if result.is_err() {
            failed.push(&case.name);
        }
    }
    assert!(failed.is_empty(), "failed: {failed:?}");
}

/// Apart from the failure of the test, the first finding must be at the marked line.
fn check_blame(lab: &Lab, case: &Case, report: &str) {
    let heading = Regex::new(r"(?m)^(?:error|warning) \[([\w-]+)/\d+\] ?(?:\w+/)*([\w.:]*)").unwrap();
    let mut findings = heading.captures_iter(report).map(|it| it.extract::<2>().1);
    let detector = case.get("finding").unwrap();
    if detector == "none" {
        assert_eq!(findings.next(), None, "{report}");
        assert!(!report.contains("failed verification"), "{report}");
        return;
    }
    let first = findings.find(|[name, _]| *name != "test-failed").unwrap_or_else(|| panic!("no finding: {report}"));
    let line = lab.marked_line();
    if case.get("misplaced").is_some() {
        assert_ne!(first, [detector, &line], "the blame is right now, so remove `misplaced:` from the patch");
    } else {
        assert_eq!(first, [detector, &line], "{report}");
    }
}

fn check_snapshot(case: &Case, report: &str) {
    let path = case.file("txt");
    if case.get("misplaced").is_some() {
        assert!(!path.exists(), "a wrong report must have no snapshot");
    } else if updates() {
        fs::write(path, report).unwrap();
    } else {
        let stored = fs::read_to_string(&path).unwrap_or_default();
        assert!(stored == report, "{} differs (PEERSCOPE_REPORTS=update rewrites it):\n{report}", path.display());
    }
}
