//! Runs every variant of every sample program through the command line, and checks its trace. The root causes among the
//! errors and warnings (the findings that no other finding causes) must be exactly those that the sample registry
//! lists, and the report must lead with one of them. A missed bug and a false positive both fail the test.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;

use peerscope_detect::finding::Severity;
use peerscope_report::report::{self, FindingNote, Options, Report};
use peerscope_samples::registry::SAMPLES;
use peerscope_trace::read::read;

const PROGRAM: &str = env!("CARGO_BIN_EXE_peerscope-samples");

/// Runs a variant in a process of its own and leaves its trace in `folder`.
fn record(folder: &Path, sample: &str, variant: &str, seed: u64) -> PathBuf {
    run(folder, sample, variant, seed).0
}

/// As [`record`], and also returns the program's output.
fn run(folder: &Path, sample: &str, variant: &str, seed: u64) -> (PathBuf, String) {
    let path = folder.join(format!("{sample}.{variant}.{seed}.pscope"));
    let run = Command::new(PROGRAM)
        .args(["run", sample, "--variant", variant, "--seed", &seed.to_string(), "-o"])
        .arg(&path)
        .env_remove("PEERSCOPE_TRACE")
        .output()
        .expect("the samples' own program runs");
    assert!(run.status.success(), "{sample} {variant}: {}", String::from_utf8_lossy(&run.stderr));
    (path, String::from_utf8_lossy(&run.stdout).into_owned())
}

fn check(path: &Path) -> Report {
    let (trace, problems) = read(&[path.to_owned()]).expect("a trace that was just written is readable");
    report::check(&trace, &problems, &Options::default())
}

fn matters(finding: &&FindingNote) -> bool {
    finding.severity != Severity::Info
}

/// The detectors of findings that no other finding causes, each once. The trace may not prove why the test has failed.
fn roots(report: &Report) -> Vec<&str> {
    let mut roots: Vec<_> =
        report.findings.iter().filter(matters).filter(|it| it.caused_by.is_empty()).map(|it| it.detector).collect();
    roots.sort_unstable();
    roots.dedup();
    if roots.len() > 1 {
        roots.retain(|detector| *detector != "test-failed");
    }
    roots
}

#[test]
fn every_variant_has_exactly_its_findings() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    for sample in SAMPLES {
        for variant in sample.variants {
            let name = format!("{} ({})", sample.name, variant.name);
            let report = check(&record(folder.path(), sample.name, variant.name, 1));
            assert_eq!(roots(&report), variant.expect, "{name}: {:#?}", report.findings);
            if !variant.expect.is_empty() {
                let first = report.findings[report.groups()[0].shown].detector;
                let is_own_finding = first != "test-failed" && variant.expect.contains(&first);
                assert!(is_own_finding, "{name} leads with {first}: {:#?}", report.findings);
            }
            for also in variant.also {
                let consequence = |it: &FindingNote| {
                    it.detector == *also && (!it.caused_by.is_empty() || !matters(&it) || *also == "test-failed")
                };
                assert!(report.findings.iter().any(consequence), "{name}: {also} is missing");
            }
            if variant.expect.is_empty() && variant.also.is_empty() {
                assert!(report.findings.is_empty(), "{name}: {:#?}", report.findings);
                assert!(report.gaps.is_empty(), "{name} is not clean: {:#?}", report.gaps);
            }
            assert!(report.traces.iter().all(|trace| trace.problems.is_empty()), "{name}: {:?}", report.traces);
        }
    }
}

/// The report of the lecture's bug must show both elections, and the vote in between.
#[test]
fn the_two_leaders_are_proved_with_both_elections_and_the_vote_in_between() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let report = check(&record(folder.path(), "raft-stale-votes", "buggy", 1));
    let finding = report.findings.iter().find(|it| it.detector == "two-leaders-in-term").expect("two leaders");
    assert_eq!(finding.term, Some(2));
    let story: Vec<_> = finding.witnesses.iter().map(|witness| witness.text.as_str()).collect();
    let place =
        |text: &str| story.iter().position(|line| *line == text).unwrap_or_else(|| panic!("{text}: {story:#?}"));
    let in_order = [
        place("peer 0 becomes candidate in term 1"),
        place("peer 1 becomes candidate in term 2"),
        place("peer 0 votes for peer 1 in term 2"),
        place("peer 0 becomes leader in term 2"),
    ];
    assert!(in_order.is_sorted(), "{story:#?}");
    place("peer 1 becomes leader in term 2");
    assert!(finding.witnesses.iter().all(|it| it.src.as_deref().is_some_and(|src| src.contains("lab/raft/"))));
}

/// The seeds with which the correct Raft runs: a few, or those that `RAFT_SEEDS` names, as `100..200`.
fn seeds() -> Range<u64> {
    let Ok(wish) = std::env::var("RAFT_SEEDS") else { return 2..8 };
    let ends = wish.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    ends.unwrap_or_else(|| panic!("RAFT_SEEDS is {wish:?}, and not like 100..200"))
}

/// Each seed injects different faults. All seeds run even after a failure, to show the failure rate.
#[test]
fn the_correct_raft_is_clean_under_faults() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let mut unclean = Vec::new();
    for seed in seeds() {
        let (trace, said) = run(folder.path(), "raft-lab", "fixed", seed);
        let report = check(&trace);
        fs::remove_file(trace).expect("it was there");
        if !said.contains("test passed") || !roots(&report).is_empty() || !report.gaps.is_empty() {
            unclean.push(format!("seed {seed}: {said}{:#?}\n{:#?}", report.findings, report.gaps));
        }
    }
    assert!(unclean.is_empty(), "{} runs are not clean\n{}", unclean.len(), unclean.join("\n"));
}

#[test]
fn the_demo_reports_the_two_leaders() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let demo = Command::new(PROGRAM).args(["demo", "-o"]).arg(folder.path()).output().expect("the demo runs");
    let text = String::from_utf8(demo.stdout).expect("text");
    assert!(demo.status.success());
    for part in ["both claim to lead term 2", "stale-reply-acted-on", "election.rs:", "Next steps:", "fixed.pscope"] {
        assert!(text.contains(part), "{part} is missing in:\n{text}");
    }
    let (columns, report) = text.split_once("root cause").expect("a report");
    assert_eq!(columns.matches("│t2 leader").count(), 2, "{text}");
    assert!(!report.contains("more: "), "there is one list of next steps:\n{text}");
}

#[test]
fn invalid_arguments_print_a_hint() {
    for (arguments, hint) in [
        (&["run", "no-such-sample"][..], "peerscope-samples list"),
        (&["run", "raft-relock", "--variant", "odd"], "buggy, fixed"),
        (&["sing"], "--help"),
        (&["list", "--format", "xml"], "text, json"),
    ] {
        let call = Command::new(PROGRAM).args(arguments).output().expect("the samples' own program runs");
        let message = String::from_utf8_lossy(&call.stderr).into_owned();
        assert_eq!(call.status.code(), Some(2), "{message}");
        assert!(message.contains(hint), "{message}");
    }
}

#[test]
fn the_list_is_the_registry() {
    let list = Command::new(PROGRAM).args(["list", "--format", "json"]).output().expect("the list");
    let list: serde_json::Value = serde_json::from_slice(&list.stdout).expect("JSON");
    let names: Vec<_> = list.as_array().expect("a list").iter().map(|sample| sample["name"].as_str()).collect();
    assert_eq!(names, SAMPLES.iter().map(|sample| Some(sample.name)).collect::<Vec<_>>());
    let stale = SAMPLES.iter().position(|sample| sample.name == "raft-stale-votes").expect("it is one of them");
    assert_eq!(list[stale]["variants"][0]["expect"][0], "stale-reply-acted-on");
}
