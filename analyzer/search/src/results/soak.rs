//! The result of a soak: the failure rate, and the failed runs grouped by root cause.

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

impl Summary {
    pub fn new(folder: PathBuf, records: Records) -> Summary {
        let elapsed_ms = records.values().map(|record| record.elapsed_ms).max().unwrap_or(0);
        Summary { folder, records, is_interrupted: false, elapsed_ms }
    }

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

    pub fn failed(&self) -> usize {
        self.records.values().filter(|record| record.cause.is_some()).count()
    }

    /// Whether tests ran, and no run recorded any.
    pub(crate) fn is_untraced(&self) -> bool {
        self.records.values().any(|record| record.untraced)
            && self.records.values().all(|record| record.untraced || !record.recorded)
    }

    /// The tests that were not recorded, each with the runs in which that happened.
    pub fn unrecorded(&self) -> BTreeMap<&Unrecorded, Vec<usize>> {
        let mut runs = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            record.unrecorded.iter().for_each(|tests| runs.entry(tests).or_default().push(record.run));
        }
        runs
    }

    /// The failure counts in words. A run that was not recorded in full cannot be said to have passed.
    pub fn verdict(&self) -> String {
        let are_left_out = self.unrecorded().keys().all(|tests| tests.is_left_out());
        let tests = if are_left_out { "tests not run" } else { "unrecorded tests" };
        match (self.failed(), self.numbers(|record| !record.unrecorded.is_empty()).len()) {
            (0, 0) => "none failed".into(),
            (failed, 0) => format!("{failed} failed"),
            (0, incomplete) => format!("{incomplete} with {tests}"),
            (failed, incomplete) => format!("{failed} failed, {incomplete} with {tests}"),
        }
    }

    /// Runs without a verdict are left out.
    pub(super) fn rate(&self) -> Option<Rate> {
        let is_recorded = |it: &Record| it.unrecorded.iter().all(Unrecorded::is_left_out);
        let has_verdict = |it: &Record| it.cause.is_some() || is_recorded(it) && it.excused().is_none();
        Rate::new(self.failed(), self.numbers(has_verdict).len())
    }

    /// The passing runs whose traces are kept.
    pub(crate) fn kept_passing(&self) -> Vec<usize> {
        let has_passed = |it: &Record| it.cause.is_none() && it.recorded && it.excused().is_none();
        self.numbers(|it| has_passed(it) && layout::find(&self.folder, it.run).is_some())
    }

    pub fn numbers(&self, select: impl Fn(&Record) -> bool) -> Vec<usize> {
        self.records.values().filter(|record| select(record)).map(|record| record.run).collect()
    }

    /// `None` if the runs were in real time.
    pub(super) fn simulated_ms(&self) -> Option<u64> {
        self.records.values().filter_map(|record| record.simulated_ms).reduce(u64::saturating_add)
    }

    /// The runs whose replay gave the same events.
    pub(super) fn verified(&self) -> Vec<usize> {
        self.numbers(|record| record.replay.as_ref().is_some_and(|replay| replay.verified))
    }

    /// The failed runs by cause, the largest group first.
    pub(super) fn groups(&self) -> Vec<(&Cause, Vec<&Record>)> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (cause, record) in self.records.values().filter_map(|record| Some((record.cause.as_ref()?, record))) {
            groups.entry(cause).or_default().push(record);
        }
        let mut groups: Vec<_> = groups.into_iter().collect();
        groups.sort_by_key(|(_, group)| std::cmp::Reverse(group.len()));
        groups
    }

    /// The numbers of preemptions and delays, if the runs were provoked.
    pub(super) fn injected(&self) -> Option<(usize, usize)> {
        let counts = self.records.values().filter_map(|record| record.provoked.as_ref());
        counts.map(|it| (it.preempted, it.injected)).reduce(|a, b| (a.0.saturating_add(b.0), a.1.saturating_add(b.1)))
    }

    /// The runs that fail only with delays, by cause. Each group begins with a run whose traces are kept.
    pub(super) fn excused(&self) -> Vec<Vec<(&Record, &Provocation)>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for record in self.records.values() {
            if let Some(provoked) = record.provoked.as_ref().filter(|it| it.excused.is_some()) {
                groups.entry(&provoked.excused_cause).or_default().push((record, provoked));
            }
        }
        let mut groups = Vec::from_iter(groups.into_values());
        groups.iter_mut().for_each(|group| group.sort_by_key(|(_, it)| (!it.is_first_excused(), it.needed)));
        groups
    }
}

/// The replay to show for a group: one whose verification was attempted, or else the first.
pub(super) fn replay_of<'r>(group: &[&'r Record]) -> Option<&'r Replay> {
    if group[0].provoked.is_some() {
        return simplest(group).replay.as_ref();
    }
    let replays = group.iter().filter_map(|record| record.replay.as_ref());
    replays.min_by_key(|replay| (!replay.verified, replay.difference.is_none()))
}

/// The run that represents a group: the first of those that need the fewest delays, and one that was shrunk if equal.
pub(super) fn simplest<'r>(group: &[&'r Record]) -> &'r Record {
    let effort = |record: &&Record| record.provoked.as_ref().map(|it| (it.needed, !it.shrunk));
    group.iter().copied().min_by_key(effort).unwrap_or(group[0])
}

/// A proportion with its 95% Wilson score interval, which is usable even when no run fails.
#[derive(Serialize)]
pub(super) struct Rate {
    pub(super) estimate: f64,
    pub(super) low: f64,
    pub(super) high: f64,
}

impl Rate {
    fn new(failed: usize, all: usize) -> Option<Rate> {
        const Z: f64 = 1.959_964;
        let (k, n) = (failed as f64, all as f64);
        let low = |k: f64| ((k + Z * Z / 2.0 - Z * (k * (n - k) / n + Z * Z / 4.0).sqrt()) / (n + Z * Z)).max(0.0);
        (all > 0).then(|| Rate { estimate: k / n, low: low(k), high: 1.0 - low(n - k) })
    }
}
