//! Counts the directed runs for one known failure, and compares the counts of two versions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use peerscope_detect::finding::Severity;
use peerscope_explore::aim::Aim;
use peerscope_explore::evidence::Count;
use peerscope_report::report::{FindingNote, verdicts};
use peerscope_run::supervisor::End;

use super::proof;
use crate::campaign::Done;
use crate::saved::Counts;

/// How many runs that cannot finish a tally may have for each one that does.
const MOST_SET_ASIDE: u64 = 5;

/// A run may hang if it has taken this many times as long as the others, and at least this long.
const ENDLESS_FACTOR: u32 = 20;
const ENDLESS_TIME: Duration = Duration::from_secs(5);
const LEAST_PATIENCE: Duration = Duration::from_millis(500);

/// The results of the directed runs for one known failure.
#[derive(Clone, Default)]
pub struct Tally {
    /// The runs that failed in any way.
    pub any: Count,
    /// The runs that had this very failure. A run with another failure is not counted if that may have hidden it.
    pub same: Count,
    /// The latest time in a run at which a detector has proved the failure. A longer run would have shown it.
    proved_by_ns: Option<u64>,
    /// The recipes of the runs that failed.
    recipes: Vec<u64>,
    /// The number of events in all runs.
    pub events: usize,
    /// The runs in which the test skipped itself.
    pub(crate) skipped: u64,
    /// By detector and line, the first warning of the runs that passed without delays.
    pub warnings: BTreeMap<(&'static str, Option<String>), FindingNote>,
    /// By detector, the runs in which it has reported an error or a warning.
    pub detectors: BTreeMap<&'static str, u64>,
    /// The runs that could not finish. No count includes them.
    pub(crate) set_aside: u64,
    /// How long a run had lasted when the time was over, if that is far longer than the others.
    pub(crate) endless: Option<Duration>,
    /// How long a run has taken, on average. Before the first, it is that of an earlier command, or zero.
    pub(crate) time_per_run: Duration,
    /// The runs behind that average. Those of an earlier command are not among them.
    timed_runs: u32,
}

impl Tally {
    /// The tally of this many `runs`, which all had the failure of `done`.
    pub(crate) fn of_certain(runs: u64, done: &Done, aim: &Aim) -> Tally {
        let count = Count { failed: runs, runs };
        Tally { any: count, same: count, proved_by_ns: proof(done, aim).map(|finding| finding.ts), ..Tally::default() }
    }

    /// Continues from the counts of an earlier command.
    pub(crate) fn continuing(Counts { any, same, skipped, time_per_run }: Counts) -> Tally {
        Tally { any, same, skipped, time_per_run, ..Tally::default() }
    }

    pub fn counts(&self) -> Counts {
        Counts { any: self.any, same: self.same, skipped: self.skipped, time_per_run: self.time_per_run }
    }

    /// Returns a tally with these `counts`, for runs that repeat the recipes which have failed here.
    pub(crate) fn for_other_version(&self, counts: Counts) -> Tally {
        Tally { recipes: self.recipes.clone(), proved_by_ns: self.proved_by_ns, ..Tally::continuing(counts) }
    }

    /// Whether this command has added a run.
    pub(crate) fn has_grown(&self) -> bool {
        self.timed_runs > 0
    }

    /// Whether so many runs could not finish that more would be no use.
    pub(crate) fn is_hopeless(&self) -> bool {
        self.set_aside > MOST_SET_ASIDE * (self.any.runs + 2)
    }

    /// Whether far more of these runs were set aside than of the `old` ones. They may be just those that would fail.
    pub(crate) fn loses_more_than(&self, old: &Tally) -> bool {
        // An old version that always fails may not get as far.
        let has_old_passed = old.any.failed < old.any.runs;
        let has_lost_many = self.set_aside >= MOST_SET_ASIDE;
        has_old_passed && has_lost_many && self.share_set_aside() > 2.0 * old.share_set_aside()
    }

    fn share_set_aside(&self) -> f64 {
        let all_runs = self.set_aside + self.any.runs;
        self.set_aside as f64 / all_runs.max(1) as f64
    }

    /// Whether the test skips itself in a greater share of these runs than of the `old` ones.
    pub(crate) fn skips_more_than(&self, old: &Tally) -> bool {
        // This compares the two fractions `skipped / runs` without dividing.
        self.skipped * old.any.runs.max(1) > old.skipped * self.any.runs
    }

    /// How long a run may take once another has been set aside.
    pub(super) fn patience(&self) -> Duration {
        if self.timed_runs == 0 { ENDLESS_TIME } else { LEAST_PATIENCE.max(self.time_per_run * ENDLESS_FACTOR) }
    }

    /// Whether a run that was stopped after this time has lasted so much longer than the others that it may hang.
    pub(super) fn may_be_endless(&self, took: Duration) -> bool {
        self.timed_runs > 0 && took > ENDLESS_TIME.max(self.time_per_run * ENDLESS_FACTOR)
    }

    /// Returns the recipe of a failed run, if there is any. Successive rounds go through all of them.
    pub(super) fn failed_recipe(&self, round: usize) -> Option<u64> {
        if self.recipes.is_empty() {
            return None;
        }
        Some(self.recipes[round % self.recipes.len()])
    }

    /// Counts a finished run that was directed at the known failure `aim`.
    ///
    /// Its recipe, the number that decides where tasks are held up, was `recipe` or else its seed. That is kept if the run
    /// has failed, so that later runs can repeat it.
    pub(super) fn add_run(&mut self, done: &Done, aim: &Aim, recipe: Option<u64>) {
        let has_failed = done.verdict.has_failed();
        self.any.add(has_failed);
        self.add_time(done.took);
        self.add_to_same(done, aim);
        if has_failed && let Some(recipe) = recipe.or(done.run.seed) {
            self.recipes.push(recipe);
        }
        // Only a skip of the failure's own test counts, because another subtest may always skip itself.
        let mut own_tests = done.outcome.tests.iter().filter(|test| aim.test().is_none_or(|name| name == test.name));
        if own_tests.any(|test| test.verdict == verdicts::Verdict::Skipped) {
            self.skipped += 1;
        }
        self.add_findings(done);
        self.events += done.outcome.traces.iter().map(|trace| trace.len()).sum::<usize>();
    }

    /// Counts whether a run has had the failure of `aim`, unless another failure may have ended it too early to tell.
    fn add_to_same(&mut self, done: &Done, aim: &Aim) {
        let proof = proof(done, aim);
        self.proved_by_ns = self.proved_by_ns.max(proof.map(|finding| finding.ts));
        let is_same = done.verdict.is(aim) || proof.is_some();
        let is_complete = !done.verdict.has_failed() || done.outcome.end == End::Status(0);
        // The run has got beyond the latest time at which a detector has proved this failure in other runs.
        let was_long_enough = self.proved_by_ns.is_some_and(|ns| done.outcome.simulated_ns > ns);
        if is_same || is_complete || was_long_enough {
            self.same.add(is_same);
        }
    }

    /// Counts the detectors that have objected to a run. Keeps its warnings if it has passed without delays.
    fn add_findings(&mut self, done: &Done) {
        let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
        let objections = findings.clone().filter(|finding| finding.severity != Severity::Info);
        for detector in BTreeSet::from_iter(objections.map(|finding| finding.detector)) {
            *self.detectors.entry(detector).or_default() += 1;
        }
        if done.verdict.has_failed() || done.verdict.provocation.injected > 0 {
            return;
        }
        for warning in findings.filter(|finding| finding.severity == Severity::Warning) {
            let key = (warning.detector, warning.src().map(str::to_owned));
            self.warnings.entry(key).or_insert_with(|| warning.clone());
        }
    }

    /// Adds the time of one run to the average.
    fn add_time(&mut self, took: Duration) {
        let total = self.time_per_run * self.timed_runs + took;
        self.timed_runs += 1;
        self.time_per_run = total / self.timed_runs;
    }

    /// Whether the `new` version needs no more runs.
    pub(crate) fn is_decided_by(&self, new: &Tally) -> bool {
        self.gone_in(new).is_some_and(|(old, new)| old.is_decided_by(new))
    }

    /// Returns the counts of these runs and of the `new` ones, if they are evidence that the failure is gone.
    ///
    /// One bug can show in several ways. If no new run has failed at all, each of those ways is evidence.
    pub(crate) fn gone_in(&self, new: &Tally) -> Option<(Count, Count)> {
        if self.same.failed == 0 {
            None
        } else if self.same.is_gone_in(new.same) {
            Some((self.same, new.same))
        } else if self.any.is_gone_in(new.any) {
            Some((self.any, new.any))
        } else {
            None
        }
    }
}
