//! Decides whether a run failed, and finds its root cause.

pub mod independent;

use std::fmt;
use std::path::Path;

use peerscope_explore::fairness;
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;
use serde::{Deserialize, Serialize};

use super::schedules;
use crate::detect::finding::{Severity, TEST_FAILED};
use crate::report::twin::Unsynced;
use crate::report::{FindingNote, Options, Report};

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
    match report.unwrap_or_else(|| Ok(Report::default())) {
        Err(why) => Some((Cause::Unreadable, why)),
        Ok(mut report) if end == End::Interrupted => {
            report.findings.retain(is_final);
            report.first_failure(options).and(root_cause(&report, options)).map(named)
        }
        Ok(report) if end == End::Status(0) && !report.fails(options) => None,
        Ok(report) => Some(root_cause(&report, options).map_or_else(|| unfound(end), named)),
    }
}

/// As [`of`], for all reports of a run without delays.
pub(crate) fn of_outcome(outcome: &Outcome, options: &Options) -> Option<(Cause, String)> {
    let mut all = Report::default();
    outcome.reports.iter().for_each(|report| all.append(report.clone()));
    of(outcome.end, Some(Ok(all)), options)
}

/// Adds the root cause that an experiment has left in `folder` to the reports of that run. The [`Cause`] of the run stays
/// the rule that broke, because only that tells whether another run fails in the same way.
pub fn add_proved(outcome: &mut Outcome, folder: &Path, options: &Options) {
    let Ok(Some(unsynced)) = Unsynced::find(&[folder.to_owned()]) else { return };
    for (index, report) in outcome.reports.iter_mut().enumerate() {
        if !schedules::trace_of(report).is_some_and(|trace| unsynced.explain(&trace, report, options)) {
            continue;
        }
        // The new finding is the first of its report.
        for test in outcome.tests.iter_mut().filter(|test| test.findings.0 == index) {
            let places = &mut test.findings.1;
            places.iter_mut().for_each(|place| *place += 1);
            if places.iter().any(|place| report.proved_cause_of(*place) == 0) {
                places.insert(0, 0);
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
    !fairness::reports_wait(finding) && finding.detector != "task-panicked"
}

/// Whether the findings of a detector only repeat a test's own verdict.
pub(crate) fn is_assertion(detector: &str) -> bool {
    matches!(detector, TEST_FAILED | "task-panicked")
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

fn unfound(end: End) -> (Cause, String) {
    (Cause::Ended(end.to_string()), String::new())
}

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
pub(crate) fn root_of<'r>(finding: &'r FindingNote, report: &'r Report) -> &'r FindingNote {
    let mut first = finding;
    // A cause precedes its consequences, so this ends.
    while let Some(cause) = first.caused_by.first()
        && let Some(found) = report.findings.iter().find(|finding| finding.id == *cause)
    {
        first = found;
    }
    first
}
