//! The second opinions on a failed test, and what they show. Each undoes one way in which our run differs from the
//! user's command.

use std::collections::VecDeque;

use crate::report::Options;
use crate::runner::outcome::Outcome;
use crate::runner::supervisor::End;
use crate::runner::target::Run;

/// A further run of a test that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Opinion {
    /// The same run, while no other process of ours is running.
    Alone,
    /// The same seed, among the tests around it.
    InGroup,
    /// Without injections, and with a seed that is this much higher.
    OtherSeed(u64),
    /// The user's own command, without the simulator and the recorder.
    Plain,
    /// Recorded, but not simulated.
    InRealTime,
}

/// What has caused a failure that is not the program's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Blame {
    /// The processes of other tests, which ran at the same time.
    Neighbors,
    /// The lack of the tests that run before it.
    Isolation,
    Simulator,
    Recorder,
}

impl Opinion {
    pub(crate) fn is_in_real_time(self) -> bool {
        matches!(self, Opinion::Plain | Opinion::InRealTime)
    }

    /// The run that gives this opinion on the `failed` one. The caller selects the tests.
    pub(crate) fn run<'r>(self, failed: &Run<'r>) -> Run<'r> {
        match self {
            Opinion::Alone | Opinion::InGroup => *failed,
            Opinion::OtherSeed(offset) => {
                Run { seed: failed.seed.map(|seed| seed.wrapping_add(offset)), variables: &[], ..*failed }
            }
            _ => Run { seed: None, variables: &[], is_plain: self == Opinion::Plain, ..*failed },
        }
    }

    /// Whether the test has passed in the `outcome` of that run. It is `None` if the run does not show that.
    pub(crate) fn has_passed(self, outcome: &Outcome, test: Option<&str>, options: &Options) -> Option<bool> {
        let top = test.and_then(|name| name.split('/').next());
        match outcome.end {
            End::Interrupted | End::TookTooLong(_) => None,
            _ if self != Opinion::InGroup => Some(!outcome.has_failed(options)),
            _ => {
                let has_failed = outcome.failed_tests(options).any(|it| Some(&*it.name) == top);
                outcome.tests.iter().any(|it| Some(&*it.name) == top).then_some(!has_failed)
            }
        }
    }
}

/// The opinions that are still to be asked for.
#[derive(Default)]
pub(crate) struct Inquiry {
    pending: VecDeque<Opinion>,
    has_passed_plainly: bool,
    /// Whether the failure has happened without the simulator too.
    pub(crate) fails_in_real_time: bool,
}

impl Inquiry {
    /// `Plain` must precede `InRealTime`, and other seeds too.
    pub(crate) fn new(opinions: impl IntoIterator<Item = Opinion>) -> Inquiry {
        Inquiry { pending: opinions.into_iter().collect(), ..Inquiry::default() }
    }

    pub(crate) fn next(&mut self) -> Option<Opinion> {
        self.pending.pop_front()
    }

    /// Learns from an opinion. Returns the blame as soon as the failure is known to be ours.
    pub(crate) fn answer(&mut self, opinion: Opinion, has_passed: Option<bool>) -> Option<Blame> {
        let blame = match (opinion, has_passed) {
            (Opinion::Alone, Some(true)) => Blame::Neighbors,
            (Opinion::InGroup, Some(true)) => Blame::Isolation,
            (Opinion::InRealTime, Some(true)) => Blame::Simulator,
            (Opinion::InRealTime, Some(false)) if self.has_passed_plainly => Blame::Recorder,
            (Opinion::Alone | Opinion::InGroup, _) | (Opinion::OtherSeed(_), Some(false)) => return None,
            (Opinion::Plain, Some(true)) => {
                self.has_passed_plainly = true;
                return None;
            }
            // The test is flaky, or fails on a real machine too, or takes too long to find out.
            _ => {
                self.fails_in_real_time = opinion.is_in_real_time() && has_passed == Some(false);
                self.pending.retain(|it| *it == Opinion::InGroup);
                return None;
            }
        };
        self.pending.clear();
        Some(blame)
    }
}

#[cfg(test)]
mod tests {
    use super::Opinion::*;
    use super::*;

    /// The blame, and how many opinions it took.
    fn inquire(has_passed: impl Fn(Opinion) -> Option<bool>) -> (Option<Blame>, usize) {
        let mut inquiry = Inquiry::new([Alone, OtherSeed(1), Plain, OtherSeed(2), InRealTime, InGroup]);
        let answers =
            Vec::from_iter(std::iter::from_fn(|| inquiry.next().map(|it| inquiry.answer(it, has_passed(it)))));
        (answers[answers.len() - 1], answers.len())
    }

    #[test]
    fn the_first_run_that_passes_names_the_difference() {
        assert_eq!(inquire(|_| Some(true)), (Some(Blame::Neighbors), 1));
        assert_eq!(inquire(|it| Some(it.is_in_real_time())), (Some(Blame::Simulator), 5));
        assert_eq!(inquire(|it| Some(it == Plain)), (Some(Blame::Recorder), 5));
        assert_eq!(inquire(|it| Some(it == InGroup)), (Some(Blame::Isolation), 4));
    }

    #[test]
    fn a_failure_stays_if_a_seed_passes_or_real_time_does_not() {
        assert_eq!(inquire(|it| Some(it == OtherSeed(2) || it.is_in_real_time())), (None, 5));
        assert_eq!(inquire(|_| Some(false)), (None, 4));
        assert_eq!(inquire(|it| (!it.is_in_real_time()).then_some(false)), (None, 4));
    }
}
