//! The runs of one test, each with its purpose. A history only grows, and the order of its runs does not matter.

use std::collections::BTreeMap;

/// Why a test was run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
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
pub(crate) enum Opinion {
    /// The same run, while no other process of ours is running.
    Alone,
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
pub(crate) enum Shown {
    Pass,
    Skip,
    /// A failure that the policy puts down to our injections.
    Excused,
    /// A failed assertion or a panic.
    Failure,
    /// The same, in a test so busy that the simulator has slowed it down.
    SlowedFailure,
    /// A bug that a detector has proved from the events.
    Proof,
    /// The run did not finish.
    Nothing,
}

impl Shown {
    pub(super) fn is_failure(self) -> bool {
        matches!(self, Shown::Failure | Shown::SlowedFailure | Shown::Proof)
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct History(BTreeMap<(Purpose, Shown), u64>);

impl History {
    pub(super) fn add(&mut self, purpose: Purpose, shown: Shown) {
        *self.0.entry((purpose, shown)).or_default() += 1;
    }

    pub(super) fn count(&self, is_wanted: impl Fn(Purpose, Shown) -> bool) -> u64 {
        self.0.iter().filter(|((purpose, shown), _)| is_wanted(*purpose, *shown)).map(|(_, count)| count).sum()
    }

    pub(super) fn has(&self, purpose: Purpose, shown: Shown) -> bool {
        self.0.contains_key(&(purpose, shown))
    }

    pub(super) fn has_failed(&self, purpose: Purpose) -> bool {
        self.count(|own, shown| own == purpose && shown.is_failure()) > 0
    }
}
