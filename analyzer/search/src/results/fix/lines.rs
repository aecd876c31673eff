//! The line that the answer of `confirm` has for each bug.

use std::fmt;

use serde::Serialize;

use super::Answer;
use crate::compare::Known;
use crate::judge::doubt::FixDoubt;
use crate::judge::fix::{self, Status};
use crate::results::fix::reasons;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    Gone,
    StillThere,
    NotKnown,
    New,
}

/// Its texts are not escaped.
#[derive(Serialize)]
pub struct Line {
    number: Option<u32>,
    pub state: State,
    cause: String,
    /// The runs or the reason behind its state.
    detail: Option<String>,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.number.iter().try_for_each(|number| write!(f, "{number}. "))?;
        let state = match self.state {
            State::Gone => "gone",
            State::StillThere => "still there",
            State::NotKnown => "not known",
            State::New => "new",
        };
        write!(f, "{state}: {}", self.cause)?;
        self.detail.iter().try_for_each(|detail| write!(f, " ({detail})"))
    }
}

/// Returns the open bugs by their numbers, and then any other failure.
pub fn of(answer: &Answer) -> Vec<Line> {
    let (evidence, mut lines) = (&answer.evidence, Vec::<Line>::new());
    let mut add = |number: Option<u32>, state, cause: &str, detail: Option<String>| {
        // Two bugs can have the same words, such as those of a finding without a line.
        let is_same = |line: &Line| match (line.number, number) {
            (Some(earlier), Some(own)) => earlier == own,
            _ => line.cause == cause && line.state == state,
        };
        if !lines.iter().any(is_same) {
            lines.push(Line { number, state, cause: cause.into(), detail });
        }
    };
    for recurred in &evidence.recurred {
        let listed = answer.failures.iter().find(|it| it.cause == recurred.cause).and_then(|it| it.bug);
        let is_other_symptom =
            |known: &&Known| known.is(&recurred.saved) && known.new.any.runs > 0 && !known.has_same_symptom;
        let detail =
            evidence.known.iter().find(is_other_symptom).map(|it| format!("{} has not recurred so far", it.cause));
        add(recurred.saved.bug.or(listed), State::StillThere, &recurred.cause, detail);
    }
    for known in &evidence.known {
        let (old, new) = known.counts();
        let kind = if known.is_unconditional() { "" } else { "directed " };
        let counts =
            format!("old: {} of {} {kind}runs fail; new: {} of {}", old.failed, old.runs, new.failed, new.runs);
        let (state, detail) = match fix::status(known, evidence) {
            Status::StillThere if evidence.recurred.iter().any(|it| known.is(&it.saved)) => continue,
            Status::StillThere => (State::StillThere, None),
            Status::Gone if answer.is_interrupted => (State::NotKnown, Some(format!("interrupted; {counts}"))),
            Status::Gone => (State::Gone, Some(counts)),
            Status::NotKnown(FixDoubt::TooFewRuns) => (State::NotKnown, Some(format!("too few runs; {counts}"))),
            Status::NotKnown(why) => {
                (State::NotKnown, Some(format!("{}; {counts}", reasons::text(why, &answer.advice))))
            }
        };
        add(known.bug, state, &known.cause, detail);
    }
    for failure in answer.failures.iter().filter(|it| !it.is_known) {
        let (state, detail) = match failure.is_in_old {
            Some(true) => (State::StillThere, "found now; the old version has it too"),
            Some(false) => (State::New, "a short search did not find it in the old version"),
            None => (State::New, "the runs of the old version do not show whether it has this too"),
        };
        add(failure.bug, state, &failure.cause, Some(detail.into()));
    }
    for (number, cause, applies) in &answer.open {
        let reason = evidence.unmeasured.iter().find(|it| it.0 == *number).map(|it| &*it.1);
        let usual =
            if *applies { "it was not measured in the old version" } else { "this command does not run its test" };
        add(Some(*number), State::NotKnown, cause, Some(reason.unwrap_or(usual).into()));
    }
    lines.sort_by_key(|line| (line.state == State::New, line.number.unwrap_or(u32::MAX), line.state));
    lines
}
