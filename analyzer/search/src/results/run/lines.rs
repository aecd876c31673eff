//! The line that the report of a run has for each test.

use std::collections::BTreeMap;

use peerscope_detect::facts::WAITING_KINDS;
use peerscope_detect::finding::Severity;
use peerscope_detect::finding::TEST_FAILED;
use peerscope_report::report::verdicts::Verdict;
use peerscope_report::report::{Options, Report};
use peerscope_run::outcome::{Outcome, Test};
use peerscope_run::session::Session;
use peerscope_run::supervisor::End;
use peerscope_trace::parallel::lock;

/// The repetitions of a test that have the same result.
pub(crate) struct Line {
    pub(crate) name: String,
    /// The position of the first repetition among the tests of the run; `None` if the test has no events.
    pub(crate) first: Option<usize>,
    pub(crate) verdict: Verdict,
    /// Whether it has passed only in real time.
    pub(super) is_undecided: bool,
    pub(crate) notes: Vec<String>,
    pub(crate) count: usize,
    pub(crate) durations_ns: Vec<u64>,
}

impl Line {
    /// Returns the short label with which it begins in the text report.
    pub(crate) fn label(&self) -> &'static str {
        let (label, _) = self.verdict.words();
        if self.is_undecided { "?" } else { label }
    }

    /// Returns the word for its result, such as "passed".
    pub(crate) fn result(&self) -> &'static str {
        let (_, word) = self.verdict.words();
        if self.is_undecided { "undecided" } else { word }
    }
}

/// Returns a line for each test of a run. Repetitions of a test with the same result share one.
pub(super) fn of(outcome: &Outcome, session: &Session) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut positions = BTreeMap::new();
    for (first, test) in outcome.tests.iter().enumerate() {
        let (verdict, notes) = result_of(test, outcome, session.checks());
        let (report_index, _) = test.findings;
        let key = (report_index, &test.name, verdict, notes.clone());
        let position = *positions.entry(key).or_insert(lines.len());

        let is_first_repetition = position == lines.len();
        if is_first_repetition {
            // Such a test has failed in the simulation, and passed only in real time.
            let is_undecided = verdict == Verdict::Passed && lock(&session.undecided).contains(&test.name);
            let name = test.name.clone();
            lines.push(Line {
                name,
                first: Some(first),
                verdict,
                is_undecided,
                notes,
                count: 0,
                durations_ns: Vec::new(),
            });
        }
        lines[position].count += 1;
        lines[position].durations_ns.extend(test.duration_ns);
    }
    for (name, verdict) in outcome.without_events.iter().cloned() {
        let notes = Vec::from_iter((verdict != Verdict::Skipped).then(|| "no events".to_owned()));
        lines.push(Line { name, first: None, verdict, is_undecided: false, notes, count: 1, durations_ns: Vec::new() });
    }
    lines
}

/// Returns the verdict of a test, given its findings, and the notes that explain it.
fn result_of(test: &Test, outcome: &Outcome, options: &Options) -> (Verdict, Vec<String>) {
    let report = outcome.report_of(test);
    let mut notes = Vec::new();
    let Some(failure) = report.first_failure(options) else {
        if report.worst() == Some(Severity::Warning) {
            notes.push("with warnings".into());
        }
        return (test.verdict, notes);
    };

    let has_hung = matches!(outcome.end, End::Hung(_)) && test.verdict == Verdict::Unknown;
    if has_hung && shows_blocked_task(&report) {
        notes.push("deadlock".into());
    }

    // A failed assertion is named by the finding that the report puts before it, if there is one.
    let cause = failure.caused_by.first().and_then(|id| report.findings.iter().find(|finding| finding.id == *id));
    let detector = match cause.or_else(|| report.finding_before_failure()) {
        Some(cause) if failure.detector == TEST_FAILED => cause.detector,
        _ => failure.detector,
    };
    let prefix = if test.verdict == Verdict::Passed { "its assertions passed, but found " } else { "" };
    notes.push(format!("{prefix}{detector}"));
    (Verdict::Failed, notes)
}

/// Whether an error involves a wait, as every hang does.
fn shows_blocked_task(report: &Report) -> bool {
    let errors = report.findings.iter().filter(|finding| finding.severity == Severity::Error);
    let mut witnesses = errors.flat_map(|error| &error.witnesses);
    witnesses.any(|witness| WAITING_KINDS.iter().any(|kind| kind.name() == witness.kind))
}
