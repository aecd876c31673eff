//! Decides whether a run failed, and finds its root cause.

pub mod independent;

use std::fmt;
use std::path::Path;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::{OVERDUE_WAIT, Severity, TEST_FAILED};
use peerscope_explore::fairness;
use peerscope_report::report::twin::Unsynced;
use peerscope_report::report::{FindingNote, Options, Report};
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;
use serde::{Deserialize, Serialize};

use super::schedules;

/// Why a run failed; equal for all runs that fail in the same way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Cause {
    /// The root cause of the findings.
    Found { detector: String, src: Option<String> },
    /// Nothing was found, and this is how it ended.
    Ended(String),
    /// Its traces cannot be read.
    Unreadable,
}

/// The cause and its description, if the run failed. `report` is `None` if it wrote no trace.
pub fn of(end: End, report: Option<Result<Report, String>>, options: &Options) -> Option<(Cause, String)> {
    let mut report = match report {
        Some(Ok(report)) => report,
        Some(Err(why)) => return Some((Cause::Unreadable, why)),
        None => Report::default(),
    };
    if end == End::Interrupted {
        // A run that was stopped has failed only if its end could not have changed that.
        report.findings.retain(is_final);
        // Without a finding left that fails it, the run has not failed.
        report.first_failure(options)?;
        return root_cause(&report, options).map(named);
    }
    if end == End::Status(0) && !report.fails(options) {
        return None;
    }
    match root_cause(&report, options) {
        Some(finding) => Some(named(finding)),
        None => Some((Cause::Ended(end.to_string()), String::new())),
    }
}

/// The cause and its description, if a run without delays has failed. All its reports count as one.
pub(crate) fn of_outcome(outcome: &Outcome, options: &Options) -> Option<(Cause, String)> {
    let mut all = Report::default();
    for report in &outcome.reports {
        all.append(report.clone());
    }
    of(outcome.end, Some(Ok(all)), options)
}

/// Adds the root cause that an experiment has left in `folder` to the reports of that run. The [`Cause`] of the run stays
/// the rule that broke, because only that tells whether another run fails in the same way.
pub fn add_proved(outcome: &mut Outcome, folder: &Path, options: &Options) {
    let Ok(Some(unsynced)) = Unsynced::find(&[folder.to_owned()]) else { return };
    for (index, report) in outcome.reports.iter_mut().enumerate() {
        let Some(trace) = schedules::trace_of(report) else { continue };
        let has_new_finding = unsynced.explain(&trace, report, options);
        if !has_new_finding {
            continue;
        }
        // A test has the positions of its findings in one report. The new finding is the first, so the others have moved.
        for test in &mut outcome.tests {
            let (own_report, positions) = &mut test.findings;
            if *own_report != index {
                continue;
            }
            for position in positions.iter_mut() {
                *position += 1;
            }
            let follows_from_new = positions.iter().any(|position| report.proved_cause_of(*position) == 0);
            if follows_from_new {
                // The test also gets the new finding, as its first, because that has caused one of its own.
                positions.insert(0, 0);
            }
        }
    }
}

/// Whether the command itself has failed, whatever the detectors say.
pub(crate) fn is_failure(end: End) -> bool {
    !matches!(end, End::Status(0) | End::Interrupted)
}

/// Whether a finding holds however its run would have continued. A wait could still end, and a test may expect a panic.
fn is_final(finding: &FindingNote) -> bool {
    !fairness::reports_wait(finding) && finding.detector != registry::TASK_PANICKED
}

/// Whether the findings of a detector only repeat a test's own verdict.
pub(crate) fn is_assertion(detector: &str) -> bool {
    matches!(detector, TEST_FAILED | registry::TASK_PANICKED)
}

impl Cause {
    /// Whether the test failed by its own verdict, and no detector found why.
    pub(crate) fn is_assertion(&self) -> bool {
        self.finding().0.is_none_or(is_assertion)
    }

    /// The detector and the line of the root cause, if there was a finding.
    pub fn finding(&self) -> (Option<&str>, Option<&str>) {
        match self {
            Cause::Found { detector, src } => (Some(detector), src.as_deref()),
            Cause::Ended(_) | Cause::Unreadable => (None, None),
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::Found { detector, src: Some(src) } => write!(f, "{detector} at {src}"),
            Cause::Found { detector, src: None } => write!(f, "{detector}"),
            Cause::Ended(how) => write!(f, "{how}, no findings"),
            Cause::Unreadable => write!(f, "the traces cannot be read"),
        }
    }
}

/// Returns a finding as the cause of a failure, with its title.
pub fn named(finding: &FindingNote) -> (Cause, String) {
    let src = finding.src().map(str::to_owned);
    (Cause::Found { detector: finding.detector.into(), src }, finding.title.clone())
}

/// The start of the chain of causes that leads to the first finding which fails the run. If no finding does, the first
/// error or warning takes its place.
fn root_cause<'r>(report: &'r Report, options: &Options) -> Option<&'r FindingNote> {
    let matters = || report.findings.iter().find(|finding| finding.severity != Severity::Info);
    Some(root_of(report.first_failure(options).or_else(matters)?, report))
}

/// Whether this finding alone fails a run.
pub fn fails(finding: &FindingNote, options: &Options) -> bool {
    Report { findings: vec![finding.clone()], ..Report::default() }.fails(options)
}

/// The start of the chain of causes that leads to `finding`.
///
/// An overdue wait is no such cause. An injected delay can make any wait long, so the failure must be judged by itself.
pub(crate) fn root_of<'r>(finding: &'r FindingNote, report: &'r Report) -> &'r FindingNote {
    let mut root = finding;
    // A cause precedes its consequences, so this ends.
    while let Some(cause) = direct_causes(root, report).find(|cause| cause.detector != OVERDUE_WAIT) {
        root = cause;
    }
    root
}

/// The findings that are linked to `finding` as its causes, the best first.
pub(crate) fn direct_causes<'r>(finding: &'r FindingNote, report: &'r Report) -> impl Iterator<Item = &'r FindingNote> {
    finding.caused_by.iter().filter_map(|id| report.findings.iter().find(|cause| cause.id == *id))
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn a_failure_keeps_its_identity_beside_an_overdue_wait() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"test":"T","task":1,"kind":"test.begin","name":"T"}
            {"ts":2,"test":"T","task":2,"kind":"chan.send","chan":"c","src":"a.go:7"}
            {"ts":2000000000,"test":"T","task":1,"kind":"test.end","verdict":"fail","src":"a_test.go:9"}"#,
        );
        let options = Options::default();
        let report = peerscope_report::report::check(&trace, &[], &options);
        assert_eq!(report.findings[0].detector, OVERDUE_WAIT);
        let (cause, _) = of(End::Status(1), Some(Ok(report)), &options).expect("a failure");
        assert_eq!(cause.to_string(), "test-failed at a_test.go:9");
    }
}
