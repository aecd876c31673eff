//! Step 1 of a comparison: finds out which known failures the new version still has. That needs no run of the old one.

use std::mem;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_run::Error;
use peerscope_run::supervisor::ns;
use peerscope_run::target::{Presence, Target};

use super::{Comparison, Evidence, FailedRuns, locate};
use crate::saved::Saved;
use crate::series::{Series, Tally, Try, shows};
use crate::{identity, schedules};

/// A known failure that the new version has too.
#[derive(Clone)]
pub(crate) struct Recurred {
    pub saved: Saved,
    /// Its root cause, with the line that it has now.
    pub cause: String,
}

/// Returns those of the `saved` failures that `series` has shown, each bug once. `aims` locates each of them in this version.
pub(super) fn shown_in(series: &Series<'_>, saved: &[Saved], aims: &[Aim]) -> Vec<Recurred> {
    let mut all = Vec::<Recurred>::new();
    for (saved, aim) in saved.iter().zip(aims) {
        let Some(cause) = series.cause_of(aim) else { continue };
        let is_listed = all.iter().any(|earlier| earlier.saved.is_same_bug(saved));
        if !is_listed {
            all.push(Recurred { saved: saved.clone(), cause });
        }
    }
    all
}

impl Comparison {
    /// Locates each of the `saved` failures in `target`, to which `change` has led.
    pub(super) fn aims(&self, saved: &[Saved], target: &dyn Target, change: &Change) -> Vec<Aim> {
        let pause_ns = longest_pause_ns(ns(self.pause));
        let aim_at = |saved: &Saved| locate(&saved.schedule, saved.origin.as_ref(), target.session(), change);
        saved.iter().map(|saved| aim_at(saved).pausing(pause_ns)).collect()
    }

    /// Replays the `saved` failures in the `new` version. Notes those that recur in `evidence`, and returns the runs
    /// that failed. What the change touches is tried first.
    pub fn replay(
        &self,
        new: &dyn Target,
        saved: &[Saved],
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<FailedRuns, Error> {
        let aims = self.aims(saved, new, change);
        let provoker = self.provoker(&aims).knowing(aims.clone()).assuming_flaky();
        let series = self.series(new, "replays", provoker);
        // The question is only whether they recur, so no failure is shrunk or explained.
        series.provoker.stop_examining();

        // 1. Run the exact schedules, and then directed runs for the failures that no later step measures.
        let replays = Replays { series: &series, saved, aims: &aims };
        let order = replays.order();
        series.showing("replaying the known failures", || {
            let tried = replays.run_schedules(order)?;
            let unmeasured = replays.not_measured_later(&tried);
            replays.direct(&unmeasured, self.time.mul_f64(tuning::RECURRENCE_SHARE))
        })?;

        // 2. Collect what they have shown.
        evidence.recurred = shown_in(&series, saved, &aims);
        evidence.set_aside[Evidence::NEW] = mem::take(&mut series.ledger().set_aside);
        // Every aim knows the change, so any of them can tell which waits it has added.
        if let Some(any_aim) = aims.first() {
            let sources = schedules::sources(new.session().source_root());
            evidence.added_waits = any_aim.waits_of_change(series.provoker.search().seen(), &sources);
        }
        let mut failures = FailedRuns::new();
        for done in series.ledger().failures.drain(..) {
            let is_known = aims.iter().any(|aim| shows(&done, aim));
            failures.push((done, is_known));
        }
        Ok(failures)
    }
}

/// The replays of the saved failures. A failure is named by its index in `saved`, which is also that in `aims`.
struct Replays<'a> {
    series: &'a Series<'a>,
    saved: &'a [Saved],
    aims: &'a [Aim],
}

impl Replays<'_> {
    /// Returns the failures that this command can replay: those that were simulated, and whose test it selects. Those that
    /// the change touches come first.
    fn order(&self) -> Vec<usize> {
        let mut order = Vec::new();
        for (index, aim) in self.aims.iter().enumerate() {
            if !aim.is_simulated {
                continue;
            }
            if identity::presence(aim.failure.as_ref(), self.series.target) == Some(Presence::Selected) {
                order.push(index);
            }
        }
        order.sort_by_key(|index| !self.aims[*index].is_touched());
        order
    }

    /// Runs the schedule of each failure in `order`, unless its bug has recurred or an earlier failure stands for it. Returns
    /// those that have run.
    fn run_schedules(&self, order: Vec<usize>) -> Result<Vec<usize>, Error> {
        let mut tried = Vec::new();
        for index in order {
            let is_answered = self.is_covered_by(index, &tried) || self.has_recurred(index);
            if is_answered || self.series.target.session().is_interrupted() {
                continue;
            }
            let Some(done) = self.series.run_or_set_aside(Try::Exact(&self.aims[index]))? else { continue };
            self.series.add(done);
            tried.push(index);
        }
        Ok(tried)
    }

    /// Whether one of the failures that were `tried` stands for the one with this `index`.
    ///
    /// That needs the same bug and the same root cause, which must be a line that breaks a rule of Raft. Such a line is wrong
    /// whichever test shows it, while a shared assertion or rule can fail for another reason in each test.
    fn is_covered_by(&self, index: usize, tried: &[usize]) -> bool {
        let root_cause = |index: usize| {
            let failure = self.aims[index].failure.as_ref()?;
            Some((failure.detector.as_deref(), failure.at.as_deref()))
        };
        let blames_raft = root_cause(index).is_some_and(|(detector, line)| identity::blames_raft(detector, line));
        let is_same = |other: &usize| self.is_same_bug(*other, index) && root_cause(*other) == root_cause(index);
        blames_raft && tried.iter().any(is_same)
    }

    fn is_same_bug(&self, one: usize, other: usize) -> bool {
        self.saved[one].is_same_bug(&self.saved[other])
    }

    /// Whether a run has had the failure with this `index`, or another failure of its bug.
    fn has_recurred(&self, index: usize) -> bool {
        let mut of_bug = (0..self.saved.len()).filter(|other| self.is_same_bug(*other, index));
        of_bug.any(|other| self.series.cause_of(&self.aims[other]).is_some())
    }

    /// Returns those of the `tried` failures that need their directed runs now, and not in the later steps.
    fn not_measured_later(&self, tried: &[usize]) -> Vec<usize> {
        let touches_any = tried.iter().any(|index| self.aims[*index].is_touched());
        let mut unmeasured = Vec::new();
        for (position, &index) in tried.iter().enumerate() {
            // A bug that the change is not about is probably still there, and one failure shows that.
            let is_beside_change = touches_any && !self.aims[index].is_touched();
            // The later steps measure a bug in only one of its tests.
            let is_further_test = tried[..position].iter().any(|earlier| self.is_same_bug(*earlier, index));
            if is_beside_change || is_further_test {
                unmeasured.push(index);
            }
        }
        unmeasured
    }

    /// Gives these `failures` a few directed runs within `time`. Each gets no more once its bug has recurred.
    fn direct(&self, failures: &[usize], time: Duration) -> Result<(), Error> {
        if failures.is_empty() {
            return Ok(());
        }
        let aims = Vec::from_iter(failures.iter().map(|index| self.aims[*index].clone()));
        let is_enough = |position: usize, tally: &Tally| {
            self.has_recurred(failures[position]) || tally.any.runs >= tuning::RECURRENCE_RUNS
        };
        self.series.direct(self.series.target.now() + time, &aims, &[], &is_enough)?;
        Ok(())
    }
}
