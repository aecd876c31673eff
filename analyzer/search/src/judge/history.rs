//! The runs of one test, each with its purpose. A history only grows, and the order of its runs does not matter.

use std::collections::{BTreeMap, BTreeSet};

/// Why a test was run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// An independent simulated run.
    Sample,
    /// The same, in one process with other short tests.
    Batch,
    /// An independent run in real time.
    RealTime,
    /// The same for a test that is also simulated. It is counted apart.
    Plain,
    /// The replay of a saved failure.
    Saved,
    /// Any other replay or experiment.
    Experiment,
    Opinion(Opinion),
}

/// A further run of a test that has only failed. Each undoes one way in which our runs differ from the user's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Opinion {
    /// The same run, while no other process of ours is running.
    Alone,
    /// The same run once more. If that passes, the first has changed what later runs find, such as a cache.
    Again,
    /// The same run, among the tests around it.
    InGroup,
    /// A simulation in which each task runs until it blocks.
    Calm,
    /// Another seed, without injections.
    OtherSeed,
    /// The user's own command, without the simulator and the recorder.
    Plain,
    /// Recorded, but not simulated.
    InRealTime,
}

/// What a run has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shown {
    Pass,
    Skip,
    /// A failure that the judge puts down to our injections.
    Excused,
    /// A failed assertion or a panic.
    Failure,
    /// The same, in a test so busy that the simulator has slowed it down.
    SlowedFailure,
    /// A bug that a detector has proved from the events.
    Proof,
    /// A failure in a batch, where our injections into other tests may have caused it.
    Unjudged,
    /// The run did not finish.
    Nothing,
}

/// A circumstance of our own making that may have caused a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Suspect {
    /// The test wrote files while other tests were running.
    Neighbors,
    /// It ran in real time, with a temporary directory of its own.
    Tmpdir,
}

/// What a later run has shown about a [`Suspect`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Control {
    PassesWithout,
    FailsWithout,
    PassesWith,
    /// The failed run turns out not to have had that circumstance.
    WasAbsent,
}

impl Shown {
    pub(crate) fn is_failure(self) -> bool {
        matches!(self, Shown::Failure | Shown::SlowedFailure | Shown::Proof)
    }
}

#[derive(Clone, Debug, Default)]
pub struct History {
    runs: BTreeMap<(Purpose, Shown), u64>,
    /// Those of the runs whose failure has a suspect.
    pub(crate) suspected: Vec<(Suspect, Purpose, Shown)>,
    pub(crate) controls: BTreeSet<(Suspect, Control)>,
    /// How many of the proofs are of runs whose assertions have passed, by their detector.
    only_proved: BTreeMap<(&'static str, Purpose), u64>,
    /// How many of its failures in batches have been repeated alone.
    repeated_alone: u64,
    /// Whether a run had taken far too long when it was stopped, but not long enough to count as a hang.
    pub may_hang: bool,
    /// Whether a simulated run has gone on for far longer than those that failed, without failing, until it was stopped.
    pub(crate) has_outlasted_failures: bool,
    /// Whether the report could not wait for the check of a run.
    pub(crate) has_unchecked_run: bool,
}

impl History {
    pub fn add(&mut self, purpose: Purpose, shown: Shown) {
        *self.runs.entry((purpose, shown)).or_default() += 1;
    }

    /// Notes that only `detector` has failed one of the runs that have shown a proof.
    pub(crate) fn note_sole_objection(&mut self, detector: &'static str, purpose: Purpose) {
        *self.only_proved.entry((detector, purpose)).or_default() += 1;
    }

    /// Counts the runs as passed that have failed only by a detector which `is_distrusted`.
    pub(crate) fn withdraw_proofs(&mut self, is_distrusted: impl Fn(&str) -> bool) {
        for ((_, purpose), count) in self.only_proved.extract_if(.., |(detector, _), _| is_distrusted(detector)) {
            self.runs.entry((purpose, Shown::Proof)).and_modify(|proofs| *proofs -= count);
            *self.runs.entry((purpose, Shown::Pass)).or_default() += count;
        }
    }

    pub fn count(&self, is_wanted: impl Fn(Purpose, Shown) -> bool) -> u64 {
        self.runs.iter().filter(|((purpose, shown), _)| is_wanted(*purpose, *shown)).map(|(_, count)| count).sum()
    }

    /// Notes that its failures in batches have been repeated alone.
    pub(crate) fn add_repeat_alone(&mut self) {
        self.repeated_alone = self.count(|_, shown| shown == Shown::Unjudged);
    }

    pub(crate) fn needs_repeat_alone(&self) -> bool {
        self.count(|_, shown| shown == Shown::Unjudged) > self.repeated_alone
    }

    /// Returns a copy in which each failure whose suspect `is_guilty` is counted as excused, and no longer as a failure.
    pub(crate) fn excusing(&self, is_guilty: impl Fn(Suspect) -> bool) -> History {
        let mut copy = self.clone();
        for (_, purpose, shown) in self.suspected.iter().filter(|it| is_guilty(it.0)) {
            copy.runs.entry((*purpose, *shown)).and_modify(|count| *count -= 1);
            copy.add(*purpose, Shown::Excused);
        }
        copy
    }

    pub fn has(&self, purpose: Purpose, shown: Shown) -> bool {
        self.runs.get(&(purpose, shown)).is_some_and(|count| *count > 0)
    }

    pub fn has_failed(&self, purpose: Purpose) -> bool {
        self.count(|own, shown| own == purpose && shown.is_failure()) > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::test::{TestResult, verdict};

    #[test]
    fn a_distrusted_detector_fails_no_run_but_a_failed_assertion_still_does() {
        for (sole_objections, distrusted, result) in [
            (2, "log-divergence", TestResult::Passed),
            (1, "log-divergence", TestResult::Flaky),
            (2, "double-vote", TestResult::Fails),
        ] {
            let mut history = History::default();
            (0..2).for_each(|_| history.add(Purpose::Sample, Shown::Proof));
            (0..sole_objections).for_each(|_| history.note_sole_objection("log-divergence", Purpose::Sample));
            history.withdraw_proofs(|detector| detector == distrusted);
            assert_eq!(verdict(&history).result, result);
        }
    }
}
