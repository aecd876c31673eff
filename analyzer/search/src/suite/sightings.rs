//! Counts in which runs of a test each root cause has shown: with or without our faults, and with which result.
//!
//! Another order of ready tasks is no fault, because any machine may choose it.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_explore::evidence::Count;

use crate::campaign::Done;
use crate::causes::{self, Cause};
use crate::detect::finding::Severity;
use crate::judge::history::Purpose;
use crate::saved::Examination;
use crate::verdict::Verdict;

#[derive(Clone, Default)]
pub(crate) struct Sightings {
    runs: u64,
    /// The independent runs without faults, and those that the test itself has failed.
    pub(crate) unfaulted: Count,
    causes: BTreeMap<Cause, Sighted>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Sighted {
    /// The independent runs that had it as a root cause.
    pub runs: u64,
    /// The runs without faults that the test failed with this root cause. It is 0 if only a replay has shown that.
    pub(crate) fails_test: Option<u64>,
    /// The same for those that had the finding at all.
    pub(crate) is_reported: Option<u64>,
    /// Whether a scenario has had it with only such faults as the course's tester has.
    pub(crate) is_within_course: bool,
}

impl Sightings {
    pub(super) fn add(&mut self, purpose: Purpose, done: &Done) {
        let Verdict { failure, provocation, .. } = &done.verdict;
        let is_independent = matches!(purpose, Purpose::Sample | Purpose::RealTime);
        let is_counted = is_independent && provocation.injected == 0;
        // The outcome is that of the shrunk run.
        let has_failed = failure.is_some() && provocation.failed_at_first;
        self.runs += u64::from(is_independent);
        if is_counted {
            self.unfaulted.add(has_failed);
        }
        for cause in &done.verdict.beside {
            self.causes.entry(cause.clone()).or_default().runs += u64::from(is_independent);
        }
        let Some((cause, _)) = failure else { return };
        let sighted = self.causes.entry(cause.clone()).or_default();
        sighted.runs += u64::from(is_independent);
        sighted.is_within_course |= provocation.story.as_ref().is_some_and(|it| it.beyond_course.is_empty());
        sighted.is_within_course |= provocation.within_course.failed > 0;
        if provocation.has_faults && !is_counted {
            return;
        }
        if is_counted && has_failed || !provocation.has_faults && causes::is_failure(done.outcome.end) {
            *sighted.fails_test.get_or_insert(0) += u64::from(is_counted && has_failed);
        }
        let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
        let errors = findings.filter(|it| it.severity == Severity::Error && !provocation.has_faults);
        let found = errors.map(|it| Cause::Found { detector: it.detector.into(), src: it.src().map(Into::into) });
        for other in BTreeSet::from_iter(found.chain([cause.clone()])) {
            let (is_assertion, is_root) = (other.is_assertion(), other == *cause);
            let sighted = self.causes.entry(other).or_default();
            *sighted.is_reported.get_or_insert(0) += u64::from(is_counted);
            if is_assertion && !is_root {
                *sighted.fails_test.get_or_insert(0) += u64::from(is_counted);
            }
        }
    }

    /// Adds the runs of another entry for the same test.
    pub(super) fn merge(&mut self, other: Sightings) {
        let sum = |one: Option<u64>, other| one.into_iter().chain(other).reduce(u64::saturating_add);
        self.runs += other.runs;
        self.unfaulted.runs += other.unfaulted.runs;
        self.unfaulted.failed += other.unfaulted.failed;
        for (cause, more) in other.causes {
            let own = self.causes.entry(cause).or_default();
            own.runs += more.runs;
            own.fails_test = sum(own.fails_test, more.fails_test);
            own.is_reported = sum(own.is_reported, more.is_reported);
            own.is_within_course |= more.is_within_course;
        }
    }

    pub fn of(&self, verdict: &Verdict) -> Sighted {
        verdict.failure.as_ref().and_then(|(cause, _)| self.causes.get(cause)).copied().unwrap_or_default()
    }

    /// Returns how many independent runs it takes on average to see the failure of `verdict`.
    pub(crate) fn runs_per_failure(&self, verdict: &Verdict) -> f64 {
        self.runs.max(1) as f64 / self.of(verdict).runs.max(1) as f64
    }

    pub(crate) fn examination(&self, verdict: &Verdict) -> Examination {
        let Verdict { deciding, provocation, .. } = verdict;
        let is_certain = self.of(verdict).runs == self.runs && deciding.is_none() && provocation.story.is_none();
        Examination::new(deciding.clone(), if is_certain { self.runs } else { 0 })
    }
}
