//! Decides whether a run failed, and finds its root cause.

use std::fmt;

use peerscope_analyzer::detect::finding::Severity;
use peerscope_analyzer::report::{FindingNote, Options, Report};
use serde::{Deserialize, Serialize};

use crate::cli::launch::supervisor::End;

/// Why a run failed; equal for all runs that fail in the same way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Cause {
    /// The root cause of the findings.
    Found { detector: String, src: Option<String> },
    /// Nothing was found, and this is how it ended.
    Ended(String),
    /// Its traces cannot be read.
    Unreadable,
}

/// The cause and its description, if the run failed. `report` is `None` if it wrote no trace.
pub(crate) fn of(end: End, report: Option<Result<Report, String>>, options: &Options) -> Option<(Cause, String)> {
    match report.unwrap_or_else(|| Ok(Report::default())) {
        Err(why) => Some((Cause::Unreadable, why)),
        Ok(report) if end == End::Status(0) && !report.fails(options) => None,
        Ok(report) => Some(root_cause(&report, options).map_or_else(|| unfound(end), named)),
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

fn named(finding: &FindingNote) -> (Cause, String) {
    let src = finding.src().map(str::to_owned);
    (Cause::Found { detector: finding.detector.into(), src }, finding.title.clone())
}

/// What a run failed by: where the chain of causes begins that leads to the first finding that counts; if none does, to the
/// first that is no mere suspicion.
fn root_cause<'r>(report: &'r Report, options: &Options) -> Option<&'r FindingNote> {
    let matters = || report.findings.iter().find(|finding| finding.severity != Severity::Info);
    let mut first = report.first_failure(options).or_else(matters)?;
    // Causes stand before what they cause.
    while let Some(cause) = first.caused_by.first()
        && let Some(found) = report.findings.iter().find(|finding| finding.id == *cause)
    {
        first = found;
    }
    Some(first)
}
