//! The JSON report of `confirm`.

use peerscope_explore::evidence::{self, Count};
use peerscope_report::report::twin::Cause;
use serde::Serialize;

use super::run::{self, RunDto};
use crate::compare::{Known, Recurred};
use crate::judge::fix::FixVerdict;
use crate::results::fix::{Answer, NewFailure, lines, title};

/// Whether a change has fixed the failures of the old version.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "confirm"))]
pub(super) struct ConfirmDto<'a> {
    version: u32,
    /// `fixed`, `still fails`, `fails differently` or `not shown`.
    answer: &'static str,
    /// The answer in full. For `fixed in the test`, `answer` is `fixed`.
    headline: &'static str,
    /// The failure that the answer is about, or the reason.
    subject: String,
    /// The names of the old and the new version.
    versions: &'a [String; 2],
    /// Only if the answer is `fixed`.
    evidence: Option<EvidenceDto>,
    old_failures: Vec<OldFailureDto<'a>>,
    new_failure: Option<NewFailureDto<'a>>,
    /// The runs of the new version's general search.
    suite_runs: u64,
    /// Whether only tests have changed.
    same_program: bool,
    /// The lines that begin with `but:`.
    costs: Vec<String>,
    bugs: Vec<lines::Line>,
    notes: &'a [String],
    /// Whether a signal has ended the comparison.
    interrupted: bool,
    /// The whole text report.
    text: String,
}

/// The directed runs of both versions, for a failure that is gone.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Evidence"))]
struct EvidenceDto {
    old: Count,
    new: Count,
    /// The highest remaining share of failures, at 95% confidence.
    bound: f64,
}

/// A failure of the old version. One that a replay has decided has no runs, delays or choice.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "OldFailure"))]
struct OldFailureDto<'a> {
    cause: &'a str,
    title: Option<&'a str>,
    delays: &'a [String],
    old: Count,
    new: Count,
    recurred: bool,
    /// The text of its saved failure.
    saved: String,
    choice: Option<&'a Cause>,
    gone: bool,
}

/// A failure of the new version.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "NewFailure"))]
struct NewFailureDto<'a> {
    cause: &'a str,
    delays: &'a [String],
    choice: Option<&'a Cause>,
    /// For a different failure: whether the old version has shown it too.
    in_old: Option<bool>,
    results: RunDto<'a>,
}

pub(super) fn of(answer: &Answer, text: String) -> ConfirmDto<'_> {
    let headline = answer.headline();
    let fixed = match answer.verdict() {
        FixVerdict::Fixed(known) => Some(known),
        _ => None,
    };
    // Scripts know four answers, so "fixed in the test" is `fixed` here. They take that word to mean that nothing fails.
    let word = if fixed.is_some() { "fixed" } else { headline.result };
    ConfirmDto {
        version: super::VERSION,
        answer: word,
        headline: headline.result,
        subject: headline.subject,
        versions: &answer.names,
        evidence: fixed.map(evidence_of_fix),
        old_failures: old_failures(answer),
        new_failure: answer.failure().map(new_failure),
        suite_runs: answer.evidence.suite_runs,
        same_program: answer.evidence.has_same_program,
        costs: answer.facts(),
        bugs: lines::of(answer),
        notes: &answer.evidence.notes,
        interrupted: answer.is_interrupted,
        text,
    }
}

fn evidence_of_fix(known: &Known) -> EvidenceDto {
    let (old, new) = known.counts();
    EvidenceDto { old, new, bound: evidence::highest_rate(new.runs) }
}

/// Returns the failures of the old version: those that were measured, and then those that a replay has shown again.
fn old_failures(answer: &Answer) -> Vec<OldFailureDto<'_>> {
    let evidence = &answer.evidence;
    let mut failures = Vec::from_iter(evidence.known.iter().map(measured_failure));
    for recurred in &evidence.recurred {
        let is_measured =
            recurred.saved.name.is_empty() || evidence.known.iter().any(|known| known.is(&recurred.saved));
        if !is_measured {
            failures.push(replayed_failure(recurred));
        }
    }
    failures
}

/// Returns a failure of the old version, with its runs in both versions.
fn measured_failure(known: &Known) -> OldFailureDto<'_> {
    OldFailureDto {
        cause: &known.cause,
        title: Some(title(known)),
        delays: &known.provocation.delays,
        old: known.old.same,
        new: known.new.same,
        recurred: known.has_recurred,
        saved: known.saved.to_text(),
        choice: known.deciding.as_ref(),
        gone: known.is_gone(),
    }
}

/// Returns a saved failure that a replay has shown again. It is not measured, so it has no runs.
fn replayed_failure(Recurred { saved, cause }: &Recurred) -> OldFailureDto<'_> {
    OldFailureDto {
        cause,
        title: saved.schedule.failure().map(|failure| failure.title.as_str()),
        delays: &[],
        old: Count::default(),
        new: Count::default(),
        recurred: true,
        saved: saved.schedule.to_text(),
        choice: None,
        gone: false,
    }
}

fn new_failure(failure: &NewFailure) -> NewFailureDto<'_> {
    NewFailureDto {
        cause: &failure.cause,
        delays: &failure.verdict.provocation.delays,
        choice: failure.verdict.deciding.as_ref(),
        in_old: failure.is_in_old,
        results: run::of(&failure.results, Some(&failure.folder)),
    }
}
