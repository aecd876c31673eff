//! Divides the findings of one run among the bugs that it shows.
//!
//! The diagnosis links only what it can prove, so a Raft bug often leaves several findings without a cause. The findings of
//! the built-in detectors therefore stay together, and their first root cause stands for all. Two kinds of finding do not
//! follow from the others: a violation of one of the project's own rules, and a data race.

use peerscope_detect::detect::registry;
use peerscope_report::report::{FindingNote, Options, Report};
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Run, Target};

use super::Cause;
use crate::causes;
use crate::identity::Owner;

/// One bug of a run. It has the findings whose chain of causes starts with this.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Part {
    /// One of the project's own rules, at a line.
    Rule(&'static str, Option<String>),
    DataRaces,
    Rest,
}

pub(crate) struct Parts<'o> {
    options: &'o Options,
    /// Whether a detector has proved another bug beside a data race. A failed assertion may only be the effect of that race.
    separates_races: bool,
}

impl<'o> Parts<'o> {
    /// Returns the bugs of a run in the order of its reports, after the value that divides its findings among them. A run
    /// that has passed has only [`Part::Rest`].
    pub(crate) fn of(outcome: &Outcome, options: &'o Options) -> (Parts<'o>, Vec<Part>) {
        let fails = |finding: &FindingNote| causes::fails(finding, options);
        // Each finding that fails the run, with its root cause.
        let mut failures = Vec::new();
        for report in &outcome.reports {
            for finding in report.findings.iter().filter(|finding| fails(finding)) {
                failures.push((finding, causes::root_of(finding, report)));
            }
        }

        // Data races are a bug of their own only if a built-in detector has proved another one.
        let is_other_proof = |root: &FindingNote| {
            let is_built_in = options.thresholds.find_custom(root.detector).is_none();
            let is_proof = !causes::is_assertion(root.detector) && root.src().is_some() && fails(root);
            is_built_in && is_proof && root.detector != registry::DATA_RACE
        };
        let parts = Parts { options, separates_races: failures.iter().any(|(_, root)| is_other_proof(root)) };

        let mut bugs = Vec::new();
        for (_, root) in &failures {
            let part = parts.of_root(root);
            if !bugs.contains(&part) {
                bugs.push(part);
            }
        }
        // If the process has failed although no test has, that is a bug too. A broken rule of the project does not end a
        // process.
        let has_failed_test = failures.iter().any(|(finding, _)| causes::is_assertion(finding.detector));
        let has_unexplained_end = causes::is_failure(outcome.end) && !has_failed_test;
        let needs_rest = bugs.is_empty() || has_unexplained_end;
        if needs_rest && !bugs.contains(&Part::Rest) {
            bugs.push(Part::Rest);
        }
        (parts, bugs)
    }

    /// Returns `report` with only the findings of `part`.
    pub(crate) fn select(&self, part: &Part, report: &Report) -> Report {
        let mut selected = report.clone();
        selected.findings.retain(|finding| self.of_root(causes::root_of(finding, report)) == *part);
        selected
    }

    /// Returns the bug to which the findings with this `root` cause belong.
    fn of_root(&self, root: &FindingNote) -> Part {
        if self.options.thresholds.find_custom(root.detector).is_some() {
            Part::Rule(root.detector, root.src().map(str::to_owned))
        } else if root.detector == registry::DATA_RACE && self.separates_races {
            Part::DataRaces
        } else {
            Part::Rest
        }
    }
}

/// Returns the root cause of each bug of a run without delays.
pub(crate) fn causes_of(outcome: &Outcome, options: &Options) -> Vec<Cause> {
    failures_of(outcome, options).into_iter().map(|(cause, _)| cause).collect()
}

/// Returns the root cause and the title of each bug of a run without delays.
fn failures_of(outcome: &Outcome, options: &Options) -> Vec<(Cause, String)> {
    let (parts, bugs) = Parts::of(outcome, options);
    let mut failures = Vec::new();
    for part in &bugs {
        // The findings of this bug, from all reports, are judged as if they were the only ones.
        let mut joined = Report::default();
        for report in &outcome.reports {
            joined.append(parts.select(part, report));
        }
        failures.extend(causes::of(outcome.end, Some(Ok(joined)), options));
    }
    failures
}

/// A bug that a run has shown.
pub struct Shown {
    /// Its root cause and its title.
    pub failure: (Cause, String),
    pub owner: Owner,
}

/// Returns each bug of a run without delays once. That run may have had several tests.
pub fn bugs_of(target: &dyn Target, run: &Run<'_>, outcome: &Outcome) -> Vec<Shown> {
    let options = target.session().checks();
    // Look at the whole run, and then at each failed test alone.
    let mut candidates = Vec::new();
    for failure in failures_of(outcome, options) {
        let owner = Owner::in_run(target, run, outcome, Some(&failure.0));
        candidates.push(Shown { failure, owner });
    }
    for test in outcome.failed_tests(options) {
        let alone = Outcome { reports: vec![outcome.report_of(test)], ..Outcome::new(End::Status(0)) };
        let owner = Owner::of_failed(target, run, Some(test));
        for failure in failures_of(&alone, options) {
            candidates.push(Shown { failure, owner: owner.clone() });
        }
    }

    // Keep the first candidate of each bug.
    let mut bugs = Vec::<Shown>::new();
    for Shown { failure, owner } in candidates {
        let (detector, line) = failure.0.finding();
        let is_same = |known: &Shown| known.failure.0 == failure.0 && known.owner.shares_bug(&owner, detector, line);
        if !bugs.iter().any(is_same) {
            bugs.push(Shown { failure, owner });
        }
    }
    bugs
}

#[cfg(test)]
mod tests {
    use peerscope_report::report::check;
    use peerscope_report::settings::{FILE, Settings};
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    const RULES: &str = "rule = [
        { name = 'no-a', each = 'topic:a', per = ['n'], at_most = 0 },
        { name = 'no-b', each = 'topic:b', at_most = 0 },
    ]";
    const A: &str = r#""kind":"log","topic":"a","n":1,"msg":"x","src":"a.go:1""#;
    const A_ELSEWHERE: &str = r#""kind":"log","topic":"a","n":2,"msg":"x","src":"a.go:2""#;
    const B: &str = r#""kind":"log","topic":"b","msg":"x","src":"a.go:1""#;
    /// Three errors: two votes in a term, two leaders in it, and a term that decreases.
    const RAFT: [&str; 6] = [
        r#""peer":2,"term":2,"kind":"vote","for":0,"src":"raft.go:9""#,
        r#""peer":2,"term":2,"kind":"vote","for":1,"src":"raft.go:9""#,
        r#""peer":0,"term":2,"kind":"role","role":"leader","src":"raft.go:20""#,
        r#""peer":1,"term":2,"kind":"role","role":"leader","src":"raft.go:20""#,
        r#""peer":3,"term":5,"kind":"term","src":"raft.go:30""#,
        r#""peer":3,"term":4,"kind":"term","src":"raft.go:30""#,
    ];

    fn outcome(events: &[&str], status: i32) -> (Outcome, Options) {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), RULES).unwrap();
        let options = Settings::nearest(folder.path()).unwrap().options;
        let lines = Vec::from_iter(events.iter().zip(1..).map(|(event, ts)| format!(r#"{{"ts":{ts},{event}}}"#)));
        let report = check(&trace_from_jsonl(&lines.join("\n")), &[], &options);
        (Outcome { reports: vec![report], ..Outcome::new(End::Status(status)) }, options)
    }

    fn bugs((outcome, options): &(Outcome, Options)) -> Vec<String> {
        causes_of(outcome, options).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_rule_at_each_line_is_a_bug() {
        let expected = ["no-a at a.go:1", "no-b at a.go:1", "no-a at a.go:2"];
        assert_eq!(bugs(&outcome(&[A, A, B, A_ELSEWHERE], 0)), expected);
        assert!(bugs(&outcome(&[RAFT[0]], 0)).is_empty());
    }

    #[test]
    fn a_rule_does_not_hide_the_exit_status() {
        let found = bugs(&outcome(&[A], 3));
        assert!(matches!(&found[..], [rule, end] if rule == "no-a at a.go:1" && end.ends_with("no findings")));
    }

    #[test]
    fn the_findings_of_a_raft_are_one_bug() {
        let run = outcome(&[&[A], &RAFT[..]].concat(), 0);
        assert!(run.0.reports[0].findings.iter().filter(|it| it.caused_by.is_empty()).count() >= 3);
        assert_eq!(bugs(&run), ["no-a at a.go:1", "double-vote at raft.go:9"]);
    }

    #[test]
    fn a_data_race_is_a_bug_beside_a_proof_but_not_beside_an_assertion() {
        let renamed = |second: &'static str| {
            let mut run = outcome(&[A, B], 0);
            run.0.reports[0].findings[0].detector = "data-race";
            run.0.reports[0].findings[1].detector = second;
            bugs(&run)
        };
        assert_eq!(renamed("double-vote"), ["data-race at a.go:1", "double-vote at a.go:1"]);
        assert_eq!(renamed("test-failed"), ["data-race at a.go:1"]);
    }
}
