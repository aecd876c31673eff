//! Records the runs that were cut off without a failure: for taking too long, at the end of the search, or by a signal.

use std::fs;

use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::kinds;
use peerscope_explore::shares::Ending;
use peerscope_explore::tuning::suite as tuning;

use super::lost::Loss;
use super::step::Step;
use super::test::{Role, Searched};
use super::{State, Suite};
use crate::campaign::Done;
use crate::judge::history::Shown;
use crate::report::verdicts::Verdict;

impl Suite<'_> {
    /// Adds a run of the entry at `index` that was cut off to the history, and plans what follows from it.
    pub(super) fn set_aside(&self, state: &mut State, index: usize, step: Step, done: &Done) -> Ending {
        let is_over = self.is_over();
        if state.tests[index].role == Role::Whole {
            state.shares.tests[index].is_settled = true;
        }
        let owner = owner(state, index, step, done);
        let test = &mut state.tests[owner];
        test.history.add(step.purpose(), Shown::Nothing);
        test.history.may_hang |= may_hang(done);
        match step {
            Step::List | Step::Together | Step::Batch | Step::Survey | Step::Plain | Step::Opinion(_) => {
                return Ending::Other;
            }
            Step::First => test.steps.push_front(Step::First),
            Step::Search if self.options.has_plain_runs => test.suspect_hang(done),
            _ => {}
        }
        // A first run is tried again, and the end of the search stops whatever is running.
        if step != Step::First && !is_over {
            test.lost.add(Loss::TookTooLong, &kinds::in_plan(&done.origin));
        }
        if !done.outcome.subtests.is_empty() && !is_over && test.list_subtests() {
            return Ending::Other;
        }
        Ending::SetAside
    }
}

/// Keeps the longest run of each test that was cut off. Returns `done` unless it is that one.
pub(super) fn keep(state: &mut State, index: usize, step: Step, mut done: Done) -> Option<Done> {
    let owner = owner(state, index, step, &done);
    let test = &mut state.tests[owner];
    done.outcome.traces.clear();
    test.cut_off += 1;
    if test.stopped.as_ref().is_some_and(|other| other.took >= done.took) {
        return Some(done);
    }
    if let Some(shorter) = test.stopped.replace(done) {
        let _ = fs::remove_dir_all(shorter.folder);
    }
    None
}

/// Whether a run was well on its way to the limit at which it would have failed as a hang.
fn may_hang(done: &Done) -> bool {
    done.run.time_limit.is_some_and(|limit| done.took >= limit.mul_f64(tuning::SHARE_OF_POSSIBLE_HANG))
}

/// Returns the index of the test that was running. If that is unknown, the first one stands for a run that may hang.
fn owner(state: &State, index: usize, step: Step, done: &Done) -> usize {
    let running = done.outcome.tests.iter().find(|test| test.verdict == Verdict::Unknown);
    let name = match running {
        _ if !matches!(step, Step::Together | Step::Batch | Step::Survey | Step::Plain) => None,
        Some(test) => Some(&test.name),
        None if done.others.is_empty() || may_hang(done) => done.test.as_ref(),
        None => None,
    };
    name.and_then(|name| state.position(done.run.binary, name)).unwrap_or(index)
}

impl Searched {
    /// Plans to see whether a run that was set aside hangs. A delay can make a run slow, and so can a lab's faults.
    fn suspect_hang(&mut self, done: &Done) {
        let is_undelayed = !done.origin.iter().any(Injection::takes_time) && self.situation.profile.has_short_tests;
        if is_undelayed && self.overlong.is_none() && self.runs() > 0 {
            self.overlong = done.run.seed.map(|seed| (seed, done.origin.clone()));
            self.steps.push_back(Step::Overlong);
        }
    }
}
