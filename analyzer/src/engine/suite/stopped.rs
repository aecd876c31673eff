//! Deals with the runs that were stopped for taking far longer than their test's others.

use super::Suite;
use super::test::{Searched, Step};
use crate::engine::campaign::Done;
use crate::engine::history::{Purpose, Shown};
use crate::explore::plan::Injection;
use crate::explore::shares::Ending;

impl Suite<'_> {
    pub(super) fn set_aside(&self, test: &mut Searched, step: Step, done: &Done) -> Ending {
        let is_over = self.is_over();
        match step {
            Step::List | Step::Together | Step::Batch | Step::Survey | Step::Plain => return Ending::Other,
            Step::First => test.steps.push_front(Step::First),
            _ if !is_over && test.runs() > 0 => {
                test.history.add(Purpose::Sample, Shown::Nothing);
                if step == Step::Search && self.options.has_plain_runs {
                    test.suspect_hang(done);
                }
            }
            _ => {}
        }
        if !done.outcome.subtests.is_empty() && !is_over && test.list_subtests() {
            return Ending::Other;
        }
        Ending::SetAside
    }
}

impl Searched {
    /// Plans to see whether a run that was set aside hangs. A delay can make a run slow, and so can a lab's faults.
    fn suspect_hang(&mut self, done: &Done) {
        let is_undelayed = !done.origin.iter().any(Injection::takes_time) && !self.situation.is_lab;
        if let Some(seed) = done.run.seed.filter(|_| is_undelayed && self.overlong.is_none()) {
            self.overlong = Some((seed, done.origin.clone()));
            self.steps.push_back(Step::Overlong);
        }
    }
}
