//! Counts in which runs of a test each root cause has shown: with or without our faults, and with which result.
//!
//! Another order of ready tasks is no fault, because any machine may choose it.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::finding::Severity;
use peerscope_explore::evidence::Count;

use crate::campaign::Done;
use crate::causes::{self, Cause};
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
    pub(crate) failed_runs: Option<u64>,
    /// The runs without faults that had the finding at all. It is 0 if only a replay has shown that.
    pub(crate) reported_runs: Option<u64>,
    /// Whether a scenario has had it with only such faults as the course's tester has.
    pub(crate) is_within_course: bool,
}

impl Sightings {
    /// Counts a finished run, and each root cause that it has had.
    ///
    /// A run is independent if it does not repeat another, as a replay or an experiment does. Only such runs add to the
    /// counts.
    pub(super) fn add(&mut self, purpose: Purpose, done: &Done) {
        let Verdict { failure, provocation, beside, .. } = &done.verdict;
        let is_independent = matches!(purpose, Purpose::Sample | Purpose::RealTime);
        let is_unfaulted = is_independent && provocation.injected == 0;
        // `done.outcome` is that of the shrunk run, so ask whether the command itself had failed before shrinking.
        let has_failed = failure.is_some() && provocation.failed_at_first;
        self.runs += u64::from(is_independent);
        if is_unfaulted {
            self.unfaulted.add(has_failed);
        }
        for cause in beside {
            self.sighted(cause).runs += u64::from(is_independent);
        }

        let Some((cause, _)) = failure else { return };
        let sighted = self.sighted(cause);
        sighted.runs += u64::from(is_independent);
        // Note whether the failure needs only such faults as the course's own tester has.
        let is_scenario_within_course =
            provocation.outline.as_ref().is_some_and(|outline| outline.beyond_course.is_empty());
        if is_scenario_within_course || provocation.within_course.failed > 0 {
            sighted.is_within_course = true;
        }

        // The rest counts what happens without faults, so it needs either the original run or the shrunk one to have none.
        if provocation.has_faults && !is_unfaulted {
            return;
        }
        if is_unfaulted && has_failed {
            add_runs(&mut sighted.failed_runs, 1);
        } else if !provocation.has_faults && causes::is_failure(done.outcome.end) {
            // The shrunk run shows that the test can fail without faults, but it is not an independent run.
            add_runs(&mut sighted.failed_runs, 0);
        }
        self.add_findings(cause, done, u64::from(is_unfaulted));
    }

    /// Adds this many `runs` without faults to the `root` cause of a failed run, and to its other errors.
    fn add_findings(&mut self, root: &Cause, done: &Done, runs: u64) {
        let mut found = BTreeSet::new();
        // The findings are those of the shrunk run, so they count only if that has no faults.
        if !done.verdict.provocation.has_faults {
            found.extend(errors(done));
        }
        found.insert(root.clone());
        for cause in &found {
            let sighted = self.sighted(cause);
            add_runs(&mut sighted.reported_runs, runs);
            // An assertion fails the test even if another finding is the root cause.
            if cause.is_assertion() && cause != root {
                add_runs(&mut sighted.failed_runs, runs);
            }
        }
    }

    fn sighted(&mut self, cause: &Cause) -> &mut Sighted {
        self.causes.entry(cause.clone()).or_default()
    }

    /// Adds the runs of another entry for the same test.
    pub(super) fn merge(&mut self, other: Sightings) {
        self.runs += other.runs;
        self.unfaulted.runs += other.unfaulted.runs;
        self.unfaulted.failed += other.unfaulted.failed;
        for (cause, added) in other.causes {
            let own = self.causes.entry(cause).or_default();
            own.runs += added.runs;
            if let Some(runs) = added.failed_runs {
                add_runs(&mut own.failed_runs, runs);
            }
            if let Some(runs) = added.reported_runs {
                add_runs(&mut own.reported_runs, runs);
            }
            own.is_within_course |= added.is_within_course;
        }
    }

    /// Returns the counts for the failure of `verdict`. They are empty if no run has had it.
    pub(crate) fn of(&self, verdict: &Verdict) -> Sighted {
        let Some((cause, _)) = &verdict.failure else { return Sighted::default() };
        self.causes.get(cause).copied().unwrap_or_default()
    }

    /// Returns how many independent runs it takes on average to see the failure of `verdict`.
    pub(crate) fn runs_per_failure(&self, verdict: &Verdict) -> f64 {
        self.runs.max(1) as f64 / self.of(verdict).runs.max(1) as f64
    }

    /// Returns what a comparison can reuse about the failure of `verdict`: its cause, or that every run has had it.
    pub(crate) fn examination(&self, verdict: &Verdict) -> Examination {
        let Verdict { deciding, provocation, .. } = verdict;
        let is_in_every_run = self.of(verdict).runs == self.runs;
        let needs_no_choice = deciding.is_none() && provocation.outline.is_none();
        let certain_runs = if is_in_every_run && needs_no_choice { self.runs } else { 0 };
        Examination::new(deciding.clone(), certain_runs).found_in(self.runs_per_failure(verdict) as u64)
    }
}

/// Adds `runs` to a `count`. Even with 0 runs, the count then says that its case has been seen.
fn add_runs(count: &mut Option<u64>, runs: u64) {
    *count = Some(count.unwrap_or(0).saturating_add(runs));
}

/// Returns the errors that the detectors have found in a run, as causes.
fn errors(done: &Done) -> impl Iterator<Item = Cause> {
    let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
    let errors = findings.filter(|finding| finding.severity == Severity::Error);
    errors.map(|error| Cause::Found { detector: error.detector.into(), src: error.src().map(Into::into) })
}
