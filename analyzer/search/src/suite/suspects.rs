//! Arranges the control runs for failures that the search itself may have caused.
//!
//! Such a failure joins the history at once, and counts unless the judge excuses it. Only its files wait for the ruling.

use std::{fs, mem};

use peerscope_run::supervisor::End;

use super::step::Step;
use super::test::{Searched, shown_in};
use super::{State, Suite};
use crate::campaign::Done;
use crate::judge::excuse::{Ruling, ruling};
use crate::judge::history::{Control, Shown, Suspect};

impl Suite<'_> {
    /// Counts a first run of the test at `index`. Nothing was known of its files, so these `neighbors` ran beside it.
    pub(super) fn count_first(
        &self,
        state: &mut State,
        index: usize,
        done: Done,
        neighbors: Vec<usize>,
    ) -> Option<Done> {
        let may_be_disturbed = done.outcome.has_written && neighbors.iter().any(|other| state.may_write(*other));
        let test = &mut state.tests[index];
        if ruling(&test.history, Suspect::Neighbors) == Ruling::NeedsControl {
            test.add_control(Suspect::Neighbors, &done);
        } else if done.verdict.has_failed() && may_be_disturbed {
            test.neighbors = neighbors;
            test.provoker = self.provoker(&test.id);
            test.steps.retain(|step| *step != Step::First);
            test.steps.push_front(Step::First);
            return test.hold(Suspect::Neighbors, Step::First, done);
        }
        test.count(Step::First, done)
    }
}

impl State {
    /// Whether the test at `index` writes files, or has not finished a run that would show it.
    fn may_write(&self, index: usize) -> bool {
        let share = &self.shares.tests[index];
        share.is_exclusive || share.usual().is_none()
    }

    /// Lists each failure that is still held, according to its ruling.
    pub(super) fn release_held(&mut self) {
        for index in 0..self.tests.len() {
            if !self.tests[index].neighbors.iter().any(|other| self.shares.tests[*other].is_exclusive) {
                self.tests[index].history.controls.insert((Suspect::Neighbors, Control::WasAbsent));
            }
            self.tests[index].release(|_| true);
        }
    }
}

impl Searched {
    /// As [`Searched::count`], for a run in real time.
    pub(super) fn count_in_real_time(&mut self, step: Step, done: Done) -> Option<Done> {
        let is_assertion = shown_in(&done) == Shown::Failure && matches!(done.outcome.end, End::Status(_));
        if is_assertion && !done.run.keeps_tmpdir && self.tmpdir_ruling() == Ruling::NeedsRepeat {
            return self.hold(Suspect::Tmpdir, step, done);
        }
        self.observe_tmpdir(&done);
        self.count(step, done)
    }

    /// Notes what a run in real time says about the temporary directory.
    pub(super) fn observe_tmpdir(&mut self, done: &Done) {
        if done.run.keeps_tmpdir && self.tmpdir_ruling() == Ruling::NeedsControl {
            self.add_control(Suspect::Tmpdir, done);
        } else if !done.run.keeps_tmpdir && shown_in(done) == Shown::Pass {
            self.history.controls.insert((Suspect::Tmpdir, Control::PassesWith));
            self.release(|ruling| *ruling == Ruling::Count);
        }
    }

    /// Whether its runs in real time use the user's `TMPDIR`.
    pub(super) fn keeps_tmpdir(&self) -> bool {
        matches!(self.tmpdir_ruling(), Ruling::NeedsControl | Ruling::Excused(_))
    }

    /// Whether it has a failure that a further run may still excuse.
    pub(super) fn awaits_control(&self) -> bool {
        self.held.iter().any(|(suspect, _)| !matches!(ruling(&self.history, *suspect), Ruling::Excused(_)))
    }

    fn tmpdir_ruling(&self) -> Ruling {
        ruling(&self.history, Suspect::Tmpdir)
    }

    fn hold(&mut self, suspect: Suspect, step: Step, done: Done) -> Option<Done> {
        self.history.add(step.purpose(), shown_in(&done));
        self.history.suspected.push((suspect, step.purpose(), shown_in(&done)));
        if self.held.iter().any(|(own, other)| *own == suspect && other.verdict.cause() == done.verdict.cause()) {
            return Some(done);
        }
        self.held.push((suspect, done));
        None
    }

    fn add_control(&mut self, suspect: Suspect, done: &Done) {
        let control = match shown_in(done) {
            Shown::Pass => Control::PassesWithout,
            shown if shown.is_failure() => Control::FailsWithout,
            _ => return,
        };
        self.history.controls.insert((suspect, control));
        self.release(|ruling| *ruling == Ruling::Count);
    }

    /// Moves the held runs whose ruling `is_final` to the lists of the report.
    fn release(&mut self, is_final: impl Fn(&Ruling) -> bool) {
        for (suspect, mut done) in mem::take(&mut self.held) {
            match ruling(&self.history, suspect) {
                ruling if !is_final(&ruling) => self.held.push((suspect, done)),
                Ruling::Excused(doubt) => {
                    done.verdict.excuse(&doubt);
                    self.ledger.excused.push(done);
                }
                _ => {
                    if let Some(repeated) = self.ledger.keep_failure(done) {
                        let _ = fs::remove_dir_all(repeated.folder);
                    }
                }
            }
        }
    }
}
