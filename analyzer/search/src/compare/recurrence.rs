//! Step 1 of a comparison: finds out which known failures the new version still has. That needs no run of the old one.

use std::mem;

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_run::Error;
use peerscope_run::supervisor::ns;
use peerscope_run::target::{Presence, Target};

use super::{Comparison, Evidence, FailedRuns, locate};
use crate::campaign::Done;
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

/// Returns those of the `saved` failures that `series` has shown, each bug once.
pub(super) fn shown_in(series: &Series<'_>, saved: &[Saved], aims: &[Aim]) -> Vec<Recurred> {
    let mut all = Vec::<Recurred>::new();
    for (saved, aim) in saved.iter().zip(aims) {
        if let Some(cause) = series.cause_of(aim).filter(|_| !all.iter().any(|it| it.saved.is_same_bug(saved))) {
            all.push(Recurred { saved: saved.clone(), cause });
        }
    }
    all
}

impl Comparison {
    pub(super) fn aims(&self, saved: &[Saved], target: &dyn Target, change: &Change) -> Vec<Aim> {
        let aim = |it: &Saved| locate(&it.schedule, it.origin.as_ref(), target.session(), change);
        saved.iter().map(|it| aim(it).pausing(longest_pause_ns(ns(self.pause)))).collect()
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
        let series = self.series(new, "replays", self.provoker(new, &aims).knowing(aims.clone()).assuming_flaky());
        series.provoker.stop_examining();
        let has_recurred = |index: usize| {
            saved
                .iter()
                .zip(&aims)
                .any(|(other, aim)| other.is_same_bug(&saved[index]) && series.cause_of(aim).is_some())
        };
        let mut order = Vec::from_iter(0..aims.len());
        order.retain(|it| {
            aims[*it].is_simulated && identity::presence(aims[*it].failure.as_ref(), new) == Some(Presence::Selected)
        });
        order.sort_by_key(|index| !aims[*index].is_touched());
        series.showing("replaying the known failures", || {
            let mut tried = Vec::<usize>::new();
            for index in order {
                // A shared assertion or rule can fail for another reason in each test. For a line of a Raft, one is enough.
                let root =
                    |index: usize| aims[index].failure.as_ref().map(|it| (it.detector.as_deref(), it.at.as_deref()));
                let blames_raft = root(index).is_some_and(|(detector, line)| identity::blames_raft(detector, line));
                let is_same = |it: &usize| saved[*it].is_same_bug(&saved[index]) && root(*it) == root(index);
                let is_tried = blames_raft && tried.iter().any(is_same);
                if is_tried || has_recurred(index) || new.session().is_interrupted() {
                    continue;
                }
                let Some(done) = series.run_or_set_aside(Try::Exact(&aims[index]))? else { continue };
                series.add(done);
                tried.push(index);
            }
            // A bug that the change is not about is probably still there, and one failure shows that.
            // Otherwise the later steps measure it, but in only one of its tests.
            let is_focused = tried.iter().any(|index| aims[*index].is_touched());
            let earlier = tried.clone();
            tried.retain(|index| {
                let first = earlier.iter().find(|other| saved[**other].is_same_bug(&saved[*index]));
                let is_further_test = first != Some(index);
                is_further_test || is_focused && !aims[*index].is_touched()
            });
            if !tried.is_empty() {
                let others = Vec::from_iter(tried.iter().map(|index| aims[*index].clone()));
                let is_enough =
                    |it: usize, tally: &Tally| has_recurred(tried[it]) || tally.any.runs >= tuning::RECURRENCE_RUNS;
                series.direct(new.now() + self.time.mul_f64(tuning::RECURRENCE_SHARE), (&others, &[]), &is_enough)?;
            }
            Ok::<_, Error>(())
        })?;
        evidence.recurred = shown_in(&series, saved, &aims);
        evidence.set_aside[1] = mem::take(&mut series.ledger().set_aside);
        if let Some(any) = aims.first() {
            let sources = schedules::sources(new.session().source_root());
            evidence.added_waits = any.waits_of_change(series.provoker.search().seen(), &sources);
        }
        let judge = |done: Done| {
            let is_known = aims.iter().any(|aim| shows(&done, aim));
            (done, is_known)
        };
        Ok(series.ledger().failures.drain(..).map(judge).collect())
    }
}
