//! The result of a soak: the failure rate, and the failed runs grouped by root cause.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::PathBuf;

use peerscope_run::recording::Unrecorded;
use peerscope_run::simulation::replay::Replay;
use serde::Serialize;

use super::Exit;
use crate::Provocation;
use crate::causes::Cause;
use crate::soak::journal::{Record, Records};
use crate::soak::layout;

pub struct Summary {
    pub folder: PathBuf,
    pub records: Records,
    pub is_interrupted: bool,
    pub(crate) elapsed_ms: u64,
}

/// How many preemptions and delays all runs have had.
#[derive(Default)]
pub(super) struct Injected {
    pub(super) preemptions: usize,
    pub(super) delays: usize,
}

impl Summary {
    pub fn new(folder: PathBuf, records: Records) -> Summary {
        let elapsed_ms = records.values().map(|record| record.elapsed_ms).max().unwrap_or(0);
        Summary { folder, records, is_interrupted: false, elapsed_ms }
    }

    /// Returns the exit status of the soak.
    ///
    /// A soak that has recorded no test is unusable, even if runs have failed. One that has recorded only some is unusable
    /// unless it has failed or was interrupted.
    pub(super) fn exit(&self) -> Exit {
        if self.is_untraced() {
            Exit::Unusable
        } else if self.failed() > 0 {
            Exit::Found
        } else if self.is_interrupted {
            Exit::INTERRUPTED
        } else if !self.unrecorded().is_empty() {
            Exit::Unusable
        } else {
            Exit::Clean
        }
    }

    /// Returns the number of failed runs.
    pub fn failed(&self) -> usize {
        self.records.values().filter(|record| record.cause.is_some()).count()
    }

    /// Whether tests ran, and no run recorded any.
    pub(crate) fn is_untraced(&self) -> bool {
        let has_untraced_run = self.records.values().any(|record| record.untraced);
        let has_traced_run = self.records.values().any(|record| record.recorded && !record.untraced);
        has_untraced_run && !has_traced_run
    }

    /// The tests that were not recorded, each with the runs in which that happened.
    pub fn unrecorded(&self) -> BTreeMap<&Unrecorded, Vec<usize>> {
        let mut runs = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            for tests in &record.unrecorded {
                runs.entry(tests).or_default().push(record.run);
            }
        }
        runs
    }

    /// The failure counts in words. A run that was not recorded in full cannot be said to have passed.
    pub fn verdict(&self) -> String {
        let are_left_out = self.unrecorded().keys().all(|tests| tests.is_left_out());
        let tests = if are_left_out { "tests not run" } else { "unrecorded tests" };
        let incomplete = self.numbers(|record| !record.unrecorded.is_empty()).len();
        match (self.failed(), incomplete) {
            (0, 0) => "none failed".into(),
            (failed, 0) => format!("{failed} failed"),
            (0, incomplete) => format!("{incomplete} with {tests}"),
            (failed, incomplete) => format!("{failed} failed, {incomplete} with {tests}"),
        }
    }

    /// Returns the share of failed runs among those that have a verdict, or `None` if no run has one.
    pub(super) fn rate(&self) -> Option<Rate> {
        let with_verdict = self.numbers(|record| {
            let has_failed = record.cause.is_some();
            // A run has not passed if a test ran unrecorded, or if it has a failure that our delays may have caused.
            let has_recorded_all_that_ran = record.unrecorded.iter().all(Unrecorded::is_left_out);
            let has_passed = has_recorded_all_that_ran && record.excused().is_none();
            has_failed || has_passed
        });
        Rate::new(self.failed(), with_verdict.len())
    }

    /// Returns the numbers of the passing runs whose traces are kept.
    pub(crate) fn kept_passing(&self) -> Vec<usize> {
        self.numbers(|record| {
            let has_passed = record.cause.is_none() && record.recorded && record.excused().is_none();
            has_passed && layout::find(&self.folder, record.run).is_some()
        })
    }

    /// Returns the numbers of the runs that `select` accepts.
    pub fn numbers(&self, select: impl Fn(&Record) -> bool) -> Vec<usize> {
        self.records.values().filter(|record| select(record)).map(|record| record.run).collect()
    }

    /// Returns the virtual time of all runs, or `None` if they were in real time.
    pub(super) fn simulated_ms(&self) -> Option<u64> {
        self.records.values().filter_map(|record| record.simulated_ms).reduce(u64::saturating_add)
    }

    /// The runs whose replay gave the same events.
    pub(super) fn verified(&self) -> Vec<usize> {
        self.numbers(|record| record.replay.as_ref().is_some_and(|replay| replay.verified))
    }

    /// Returns the failed runs by cause, the largest group first.
    pub(super) fn groups(&self) -> Vec<(&Cause, Vec<&Record>)> {
        let mut by_cause = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            if let Some(cause) = &record.cause {
                by_cause.entry(cause).or_default().push(record);
            }
        }
        let mut groups = Vec::from_iter(by_cause);
        groups.sort_by_key(|(_, group)| Reverse(group.len()));
        groups
    }

    /// Returns the numbers of preemptions and delays, or `None` if no run was provoked.
    pub(super) fn injected(&self) -> Option<Injected> {
        let mut total = None::<Injected>;
        for record in self.records.values() {
            let Some(provoked) = &record.provoked else { continue };
            let total = total.get_or_insert_default();
            total.preemptions = total.preemptions.saturating_add(provoked.preempted);
            total.delays = total.delays.saturating_add(provoked.injected);
        }
        total
    }

    /// Returns the runs that fail only with delays, by cause.
    ///
    /// Each group begins with a run whose traces are kept. Then come those that need the fewest injections.
    pub(super) fn excused(&self) -> Vec<Vec<(&Record, &Provocation)>> {
        let mut by_cause = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            let Some(provoked) = &record.provoked else { continue };
            if provoked.excused.is_some() {
                by_cause.entry(&provoked.excused_cause).or_default().push((record, provoked));
            }
        }
        let mut groups = Vec::from_iter(by_cause.into_values());
        for group in &mut groups {
            group.sort_by_key(|(_, provoked)| (!provoked.is_first_excused(), provoked.needed));
        }
        groups
    }
}

/// Returns the replay to show for a `group` of failed runs.
pub(super) fn replay_of<'r>(group: &[&'r Record]) -> Option<&'r Replay> {
    let is_provoked = group[0].provoked.is_some();
    if is_provoked {
        return simplest(group).replay.as_ref();
    }
    // A verified replay comes first, then one whose verification has failed, and then the others.
    let replays = group.iter().filter_map(|record| record.replay.as_ref());
    replays.min_by_key(|replay| (!replay.verified, replay.difference.is_none()))
}

/// The run that represents a group: the first of those that need the fewest delays, and one that was shrunk if equal.
pub(super) fn simplest<'r>(group: &[&'r Record]) -> &'r Record {
    let effort = |record: &&Record| record.provoked.as_ref().map(|provoked| (provoked.needed, !provoked.shrunk));
    group.iter().copied().min_by_key(effort).unwrap_or(group[0])
}

/// A proportion with its 95% Wilson score interval, which is usable even when no run fails.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Rate {
    pub(super) estimate: f64,
    pub(super) low: f64,
    pub(super) high: f64,
}

impl Rate {
    /// Returns the rate of `failed` runs among `all`, or `None` without any run.
    fn new(failed: usize, all: usize) -> Option<Rate> {
        if all == 0 {
            return None;
        }
        let failed = failed as f64;
        let all = all as f64;
        let low = wilson_lower_bound(failed, all);
        // The interval for the passing runs is its mirror image.
        let high = 1.0 - wilson_lower_bound(all - failed, all);
        Some(Rate { estimate: failed / all, low, high })
    }
}

/// Returns the lower end of the 95% Wilson score interval for `k` of `n` trials.
fn wilson_lower_bound(k: f64, n: f64) -> f64 {
    /// 95% of a normal distribution are within this many standard deviations of its mean.
    const Z: f64 = 1.959_964;
    let center = k + Z * Z / 2.0;
    let margin = Z * (k * (n - k) / n + Z * Z / 4.0).sqrt();
    let bound = (center - margin) / (n + Z * Z);
    bound.max(0.0)
}
