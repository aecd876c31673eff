//! What a provoked run showed, as the journal stores it.

use peerscope_detect::finding::TestFailure;
use peerscope_explore::aim::Aim;
use peerscope_explore::evidence::Count;
use peerscope_explore::fairness::Doubt;
use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::{LostWrite, Outline};
use peerscope_explore::schedule::{DrawnAs, Failure};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_report::report::twin;
use peerscope_run::outcome::Outcome;
use peerscope_run::simulation::replay::Replay;
use serde::{Deserialize, Serialize};

use crate::causes::Cause;
use crate::identity::Owner;

/// What the preemptions and delays of a run did.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Provocation {
    /// The numbers of delays and of preemptions, before shrinking.
    pub injected: usize,
    pub(crate) preempted: usize,
    /// The message of a failure that our delays may have caused. It does not fail the run.
    pub excused: Option<String>,
    /// Why they may have, and what is equal for all runs that fail in that way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
    /// The same as a value. A journal has only the words.
    #[serde(skip)]
    pub(crate) doubt_kind: Option<Doubt>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) excused_cause: Option<Cause>,
    /// Of either kind of failure: the number of injections that can have led to it, and the first of them in words.
    pub(crate) needed: usize,
    pub delays: Vec<String>,
    /// The steps of its scenario that lead to the failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "story")]
    pub outline: Option<Outline>,
    /// The wait that nothing can end, in words, if its test has timed out on one.
    #[serde(skip)]
    pub(crate) endless_wait: Option<String>,
    pub(crate) shrunk: bool,
    #[serde(skip)]
    pub(crate) clarity: Clarity,
    /// Whether the end of the search has stopped the examination of its scenario.
    #[serde(skip)]
    pub(crate) was_cut_off: bool,
    /// Whether its scenario could not be examined, because a second run with the same plan lacked the failure.
    #[serde(skip)]
    pub(crate) did_not_repeat: bool,
    /// Whether the time ran out during the experiments.
    #[serde(skip)]
    pub(crate) lacked_time: bool,
    /// Whether the command itself has failed, before shrinking.
    #[serde(skip)]
    pub(crate) failed_at_first: bool,
    /// Whether the schedule of its failure has a delay or a network fault.
    #[serde(skip)]
    pub(crate) has_faults: bool,
    /// The runs of its scenario without the faults that the course's tester lacks.
    #[serde(skip)]
    pub(crate) within_course: Count,
    /// In real time: in how many of how many runs the schedule caused the failure again.
    pub(crate) reproduced: Option<(usize, usize)>,
}

impl Provocation {
    /// Whether this is the first run that failed only with delays, and in this way. Its traces are kept.
    pub(crate) fn is_first_excused(&self) -> bool {
        self.excused.is_some() && self.shrunk
    }
}

/// The runs of the experiment that has found a cause.
#[derive(Clone, Copy, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Experiment"))]
pub struct Support {
    pub name: &'static str,
    /// How many of them had the same failure.
    pub failed: usize,
    pub passed: usize,
    /// How many different seeds they had.
    pub(crate) seeds: usize,
}

/// How well a scenario shows its failure.
#[derive(Clone, Default)]
pub(crate) struct Clarity {
    /// How many steps and conditions a reader has to follow.
    pub length: usize,
    /// The advice of its finding, if that can tell apart the bugs behind one root cause, such as a wrong read.
    pub advice: String,
}

impl Clarity {
    /// Whether its scenario should replace an `other` with the same root cause. It must not hide that one's diagnosis.
    pub(crate) fn exceeds(&self, other: &Clarity) -> bool {
        let keeps_diagnosis = other.advice.is_empty() || self.advice == other.advice;
        self.length < other.length && keeps_diagnosis
    }
}

/// How much of a run was recorded.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Recording {
    #[default]
    Full,
    /// It has passed, or has had only known bugs. No report shows it.
    Lean,
    /// It was lean at first, and was then repeated in full.
    Repeated,
    /// The same, but the full run has neither shown nor disproved the failure of the lean one.
    Unconfirmed,
    /// The lean run has failed after other scenarios in its process, and the full one has run differently and passed.
    FailedOnlyInBatch,
}

/// What repeats a failed scenario that is still to be examined.
#[derive(Clone)]
pub(crate) struct Postponed {
    pub seed: u64,
    pub injections: Vec<Injection>,
    pub drawn_as: DrawnAs,
    /// About how many runs the search for a lost write will need.
    pub runs_of_proof: u32,
    /// Whether no run with its root cause has been examined.
    pub is_first: bool,
}

/// The result of a provoked run.
#[derive(Clone, Default)]
pub struct Verdict {
    /// Why it failed, if that counts.
    pub failure: Option<(Cause, String)>,
    /// How its test has failed, if that is the root cause of its failure, whether that counts or not.
    pub(crate) test_failure: Option<TestFailure>,
    /// The root causes of its other bugs, before shrinking.
    pub beside: Vec<Cause>,
    pub owner: Owner,
    /// How to repeat a failure, whether it counts or not.
    pub replay: Option<Replay>,
    pub provocation: Provocation,
    /// The choice that decides that failure, if an experiment has found it.
    pub(crate) deciding: Option<twin::Cause>,
    pub support: Option<Support>,
    /// The length of all delays in the schedule of that failure.
    pub(crate) paused_ns: u64,
    pub(crate) recording: Recording,
    pub(crate) postponed: Option<Postponed>,
}

impl Verdict {
    /// Sets the `failure` of the run with this `outcome`.
    pub(crate) fn set_failure(&mut self, failure: Option<(Cause, String)>, outcome: &Outcome) {
        let title = failure.as_ref().map(|(_, title)| title);
        let mut findings = outcome.reports.iter().flat_map(|report| &report.findings);
        self.test_failure = findings.find(|finding| Some(&finding.title) == title).and_then(|it| it.failure.clone());
        self.failure = failure;
    }

    pub fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(crate) fn root_cause(&self) -> Option<&Cause> {
        self.failure.as_ref().map(|(cause, _)| cause)
    }

    /// Returns the detector and the line of its root cause, as far as it has them.
    pub(crate) fn finding(&self) -> (Option<&str>, Option<&str>) {
        self.root_cause().map(Cause::finding).unwrap_or_default()
    }

    /// Returns the message of its failure, whether that counts or not.
    pub(crate) fn message(&self) -> Option<&str> {
        match &self.failure {
            Some((_, message)) => Some(message),
            None => self.provocation.excused.as_deref(),
        }
    }

    /// Returns its deciding choice, unless a detector has proved a bug, which then is the cause.
    pub(crate) fn choice_of_assertion(&self) -> Option<&twin::Cause> {
        if self.is_proved() { None } else { self.deciding.as_ref() }
    }

    /// Returns the change to a file that a loss of power has undone, if an experiment has proved that to be the cause.
    pub(crate) fn lost_write(&self) -> Option<&LostWrite> {
        self.provocation.outline.as_ref()?.lost_write.as_ref()
    }

    /// Makes its failure one that does not count, because of `doubt`.
    pub(crate) fn excuse(&mut self, doubt: &Doubt) {
        let (cause, message) = self.failure.take().unzip();
        self.provocation.excused_cause = cause;
        self.provocation.excused = message;
        self.provocation.doubt = Some(doubt.to_string());
        self.provocation.doubt_kind = Some(doubt.clone());
    }

    /// Whether it is a scenario whose examination has not begun, or has not finished.
    pub(crate) fn is_unexamined(&self) -> bool {
        self.postponed.is_some() || self.provocation.was_cut_off
    }

    /// Whether a detector has proved a bug from the events.
    pub(crate) fn is_proved(&self) -> bool {
        self.failure.as_ref().is_some_and(|(cause, _)| !cause.is_assertion())
    }

    /// The root cause in words. It is empty if the run did not fail.
    pub fn cause(&self) -> String {
        self.failure.as_ref().map(|(cause, _)| cause.to_string()).unwrap_or_default()
    }

    /// Whether it explains a failure better than `other` does. It never does if it lacks a lost write that `other` has
    /// proved to be the cause.
    pub(crate) fn improves_on(&self, other: &Verdict) -> bool {
        // The search may end before it has examined either.
        if self.postponed.is_some() && other.postponed.is_some() {
            return self.provocation.clarity.exceeds(&other.provocation.clarity);
        }
        let drops_proved_cause = self.lost_write().is_none() && other.lost_write().is_some();
        let is_less_examined = self.is_unexamined() && !other.is_unexamined() && other.provocation.shrunk;
        if drops_proved_cause || is_less_examined || !self.provocation.shrunk {
            return false;
        }
        // A scenario is only shrunk again if it is already shorter.
        let is_scenario = self.provocation.outline.is_some();
        if is_scenario || !other.provocation.shrunk {
            return true;
        }
        // Both have been shrunk, so the choices that decide their failures are compared.
        match (&self.deciding, &other.deciding) {
            (Some(own), Some(other)) => is_better(own, other),
            (Some(_), None) => true,
            (None, _) => false,
        }
    }

    /// Whether the run had the known failure that `aim` describes.
    pub fn is(&self, aim: &Aim) -> bool {
        let Some(cause) = self.root_cause() else { return false };
        let Some(failure) = &aim.failure else { return false };
        let (detector, src) = cause.finding();
        aim.is_same(detector, src) && self.may_have(failure)
    }

    /// Whether this run's test can have the bug of `failure`. In another test, the same root cause can be another bug.
    pub(crate) fn may_have(&self, failure: &Failure) -> bool {
        self.owner.shares_bug(&Owner::of(failure), failure.detector.as_deref(), failure.at.as_deref())
    }

    /// Whether two runs, perhaps of different tests, have failed with one bug.
    pub(crate) fn is_same_bug(&self, other: &Verdict) -> bool {
        let Some(cause) = self.root_cause() else { return false };
        let (detector, src) = cause.finding();
        other.root_cause() == Some(cause) && self.owner.shares_bug(&other.owner, detector, src)
    }
}

/// Whether the deciding choice `own` is a better explanation than `other`.
///
/// The one with the clearly shorter margin, the shortest pause that breaks the test, wins. Two measurements of one margin
/// differ a little, so between similar ones the more precise cause wins.
fn is_better(own: &twin::Cause, other: &twin::Cause) -> bool {
    let own_ns = margin_ns(own);
    let other_ns = margin_ns(other);
    let shorter_ns = own_ns.min(other_ns);
    let longer_ns = own_ns.max(other_ns);
    let differ_clearly = shorter_ns < longer_ns && shorter_ns <= tuning::shorter_pause_ns(longer_ns);
    if differ_clearly {
        return own_ns < other_ns;
    }
    (own.precision, own_ns) < (other.precision, other_ns)
}

/// Returns the shortest pause with which `choice` breaks its test, or 0 if it needs none.
pub(crate) fn margin_ns(choice: &twin::Cause) -> u64 {
    const NS_PER_MS: f64 = 1e6;
    (choice.margin_ms.unwrap_or(0.0) * NS_PER_MS) as u64
}

#[cfg(test)]
mod tests {
    use peerscope_report::report::twin::Precision::{Exact, Partial};

    use super::*;

    #[test]
    fn precision_decides_between_similar_margins() {
        let is_better = |causes: [(Option<f64>, twin::Precision); 2]| {
            let [own, other] = causes.map(|(margin_ms, precision)| {
                let mut cause = twin::Cause::new(twin::CauseKind::Pause, None, margin_ms, String::new(), "");
                cause.precision = precision;
                cause
            });
            is_better(&own, &other)
        };
        assert!(is_better([(Some(5.4), Exact), (Some(5.1), Partial)]));
        assert!(is_better([(Some(1.0), Partial), (Some(5.1), Exact)]));
        assert!(is_better([(None, Partial), (Some(5.1), Exact)]));
        assert!(!is_better([(None, Partial), (None, Exact)]));
    }
}
