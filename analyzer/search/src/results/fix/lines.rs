//! The line that the answer of `confirm` has for each bug.

use std::fmt;

use serde::Serialize;

use super::{Answer, NewFailure, reasons};
use crate::compare::{Known, Recurred};
use crate::judge::doubt::FixDoubt;
use crate::judge::fix::{self, Status};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "BugState"))]
#[serde(rename_all = "kebab-case")]
pub(super) enum State {
    Gone,
    StillThere,
    NotKnown,
    New,
}

/// What has become of one bug. Its texts are not escaped.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "BugResult"))]
pub(crate) struct Line {
    number: Option<u32>,
    state: State,
    cause: String,
    /// The runs or the reason behind its state.
    detail: Option<String>,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(number) = self.number {
            write!(f, "{number}. ")?;
        }
        let state = match self.state {
            State::Gone => "gone",
            State::StillThere => "still there",
            State::NotKnown => "not known",
            State::New => "new",
        };
        write!(f, "{state}: {}", self.cause)?;
        if let Some(detail) = &self.detail {
            write!(f, " ({detail})")?;
        }
        Ok(())
    }
}

impl Line {
    /// Whether two lines are about one bug.
    fn is_same_bug(&self, other: &Line) -> bool {
        match (self.number, other.number) {
            // Two bugs can have the same words, such as those of a finding without a line.
            (Some(own), Some(other)) => own == other,
            _ => self.cause == other.cause && self.state == other.state,
        }
    }
}

/// Returns a line for each bug: first the open bugs by their numbers, and then any other failure.
pub(crate) fn of(answer: &Answer) -> Vec<Line> {
    let evidence = &answer.evidence;
    let mut candidates = Vec::new();
    candidates.extend(evidence.recurred.iter().map(|recurred| of_recurred(recurred, answer)));
    candidates.extend(evidence.known.iter().filter_map(|known| of_known(known, answer)));
    candidates.extend(answer.failures.iter().filter(|failure| !failure.is_known).map(of_unknown));
    candidates.extend(of_open_bugs(answer));

    // A bug can have several of those lines, and the first one counts.
    let mut lines = Vec::<Line>::new();
    for line in candidates {
        if !lines.iter().any(|earlier| earlier.is_same_bug(&line)) {
            lines.push(line);
        }
    }
    lines.sort_by_key(|line| (line.state == State::New, line.number.unwrap_or(u32::MAX), line.state));
    lines
}

/// Returns the numbers of the listed bugs that are in this `state`.
pub(super) fn numbers(answer: &Answer, state: State) -> Vec<u32> {
    of(answer).into_iter().filter(|line| line.state == state).filter_map(|line| line.number).collect()
}

/// Returns the line of a bug that the new version has shown again.
fn of_recurred(recurred: &Recurred, answer: &Answer) -> Line {
    let failure = answer.failures.iter().find(|failure| failure.cause == recurred.cause);
    let number = recurred.saved.bug.or(failure.and_then(|failure| failure.bug));

    // The bug may now show in another way than in the old version.
    let missing_symptom = answer.evidence.known.iter().find(|known| {
        let was_tried = known.new.any.runs > 0;
        let still_happens = known.has_same_symptom || known.observed.fails_beside_other_cause;
        known.is(&recurred.saved) && was_tried && !still_happens
    });
    let detail = missing_symptom.map(|known| format!("{} has not recurred so far", known.cause));
    Line { number, state: State::StillThere, cause: recurred.cause.clone(), detail }
}

/// Returns the line of a failure of the old version, or `None` if it already has one as a bug that has recurred.
fn of_known(known: &Known, answer: &Answer) -> Option<Line> {
    let evidence = &answer.evidence;
    let (old, new) = known.counts();
    // Directed runs hold up tasks at the lines of the failure. A failure of every run needs no such help, and
    // a run in real time cannot get it.
    let is_directed = !known.is_unconditional() && known.saved.is_simulated;
    let kind = if is_directed { "directed " } else { "" };
    let counts = format!("old: {} of {} {kind}runs fail; new: {} of {}", old.failed, old.runs, new.failed, new.runs);

    let (state, detail) = match fix::status(known, evidence) {
        Status::StillThere if evidence.recurred.iter().any(|recurred| known.is(&recurred.saved)) => return None,
        Status::StillThere => (State::StillThere, None),
        Status::Gone if answer.is_interrupted => (State::NotKnown, Some(format!("interrupted; {counts}"))),
        Status::Gone => (State::Gone, Some(counts)),
        Status::NotKnown(FixDoubt::TooFewRuns) => (State::NotKnown, Some(format!("too few runs; {counts}"))),
        // The counts leave out those runs, so they would seem to contradict the reason.
        Status::NotKnown(why @ FixDoubt::BesideOtherCause) => {
            (State::NotKnown, Some(reasons::text(why, &answer.advice)))
        }
        Status::NotKnown(why) => (State::NotKnown, Some(format!("{}; {counts}", reasons::text(why, &answer.advice)))),
    };
    Some(Line { number: known.bug, state, cause: known.cause.clone(), detail })
}

/// Returns the line of a failure that was first seen in the new version.
fn of_unknown(failure: &NewFailure) -> Line {
    let (state, detail) = match failure.is_in_old {
        Some(true) => (State::StillThere, "found now; the old version has it too"),
        Some(false) => (State::New, "a short search did not find it in the old version"),
        None => (State::New, "the runs of the old version do not show whether it has this too"),
    };
    Line { number: failure.bug, state, cause: failure.cause.clone(), detail: Some(detail.into()) }
}

/// Returns for each open bug the line that it gets if the runs say nothing about it.
fn of_open_bugs(answer: &Answer) -> Vec<Line> {
    let mut lines = Vec::new();
    for (number, cause, runs_its_test) in &answer.open {
        let unmeasured = answer.evidence.unmeasured.iter().find(|(bug, _)| bug == number);
        let reason = match unmeasured {
            Some((_, reason)) => reason,
            None if *runs_its_test => "it was not measured in the old version",
            None => "this command does not run its test",
        };
        let detail = Some(reason.into());
        lines.push(Line { number: Some(*number), state: State::NotKnown, cause: cause.clone(), detail });
    }
    lines
}
