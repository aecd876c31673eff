//! The kinds of run that a test gets in the search of a suite.

use crate::judge::history::{Opinion, Purpose};

/// What a run of a test is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Shows what the test does without injections.
    First,
    /// Tries the saved failure with this index.
    Saved(usize),
    /// A directed run at that failure, with its number.
    Near(usize, u32),
    Search,
    /// Repeats the failure with this index, which can be examined now that the test has passed.
    Again(usize),
    /// Repeats a run for another of its bugs, which has this index.
    Beside(usize),
    /// Runs several tests in one process.
    Together,
    /// The same with injections, to screen short tests.
    Batch,
    /// Gives several tests their first run in one process.
    Survey,
    /// Repeats alone what has failed in a batch.
    Suspected,
    /// Repeats a run that was set aside although nothing had delayed it, for long enough to show a hang.
    Overlong,
    /// Lists the subtests of a test that has not got through them.
    List,
    /// A second opinion on a test that has only failed.
    Opinion(Opinion),
    /// Repeats a test that cannot be simulated.
    Repeat,
    /// Runs quick tests as the user's command does, without the simulator.
    Plain,
}

impl Step {
    pub(super) fn is_in_real_time(self) -> bool {
        self == Step::Repeat || matches!(self, Step::Opinion(opinion) if opinion.is_in_real_time())
    }

    /// Whether its run is meant to add to what the search knows about one test.
    pub(super) fn tests_alone(self) -> bool {
        matches!(self.purpose(), Purpose::Sample | Purpose::RealTime | Purpose::Saved)
    }

    pub(super) fn purpose(self) -> Purpose {
        match self {
            Step::First | Step::Search | Step::Suspected | Step::Overlong => Purpose::Sample,
            Step::Batch | Step::Survey => Purpose::Batch,
            Step::Repeat => Purpose::RealTime,
            Step::Plain => Purpose::Plain,
            Step::Saved(_) | Step::Near(..) => Purpose::Saved,
            Step::Again(_) | Step::Beside(_) | Step::Together | Step::List => Purpose::Experiment,
            Step::Opinion(opinion) => Purpose::Opinion(opinion),
        }
    }
}
