//! Tries the failures of the old version, and then all tests, on the new one.

use std::mem;

use super::whole::run_suite;
use super::{Comparison, Evidence, Known, recurrence};
use crate::engine::campaign::Done;
use crate::engine::series::{Series, Tally, Try};
use crate::engine::{identity, schedules};
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::explore::tuning::confirm as tuning;
use crate::report::verdicts::Verdict;
use crate::runner::Error;
use crate::runner::supervisor::End;
use crate::runner::target::{Target, TestId};

impl Comparison {
    /// Returns the failures of the `new` version, each with whether the old version is known to have it. Those that
    /// were measured there come first.
    pub(crate) fn examine_new(
        &self,
        new: &dyn Target,
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Vec<(Done, bool)>, Error> {
        let session = new.session();
        let sources = schedules::sources(session.source_root());
        let with_waits = |aim| evidence.waits.iter().fold(aim, |aim: Aim, waits| aim.after_waits(waits, &sources));
        let aims = Vec::from_iter(evidence.known.iter().map(|known| with_waits(self.aim(known, session, change))));
        let others = self.aims(&evidence.saved, new, change);
        // Only what the user has saved counts beyond the usual pause.
        let given = evidence.saved.iter().zip(&others).filter(|it| !it.0.name.is_empty()).map(|it| it.1.clone());
        let recurred = Vec::from_iter(evidence.recurred.iter().map(|it| it.saved.clone()));
        let provoker = self.provoker(new, &aims).knowing(given.collect()).sparing(self.aims(&recurred, new, change));
        let series = self.series(new, "new", provoker.assuming_flaky());
        let is_lab = evidence.known.iter().any(|known| known.profile.relies_on_detectors);
        if is_lab {
            series.provoker.stop_examining();
        }
        let of_bug = |known: &Known| {
            let same = evidence.saved.iter().zip(&others).filter(|it| known.bug.is_some() && it.0.bug == known.bug);
            Vec::from_iter(same.map(|it| it.1))
        };
        let symptoms = Vec::from_iter(evidence.known.iter().map(of_bug));
        let has_recurred = |index: usize| {
            symptoms[index].iter().copied().chain([&aims[index]]).any(|aim| series.cause_of(aim).is_some())
        };
        let mark = |all: &mut [Known]| {
            for (index, known) in all.iter_mut().enumerate() {
                known.has_same_symptom = series.cause_of(&aims[index]).is_some() || known.new.same.failed > 0;
                known.has_recurred = known.has_same_symptom || has_recurred(index);
            }
        };

        let begin = new.now();
        series
            .showing("trying the new version", || self.try_known(&series, &aims, &mut evidence.known, &has_recurred))?;
        mark(&mut evidence.known);
        let taken = ((new.now() - begin) * self.workers as u32).div_f64(series.begun().max(1) as f64);
        let may_be_narrowed = |(known, aim): &(&Known, &Aim)| {
            let is_race = known.is_race() && (!is_lab || aim.adds_waiting(series.provoker.search().seen()));
            is_race && !known.has_recurred && known.observed.missing_test.is_none() && !change.has_same_program()
        };
        let races = Vec::from_iter(evidence.known.iter().zip(&aims).filter(may_be_narrowed));
        for (_, aim) in &races {
            let until = new.now() + self.time.mul_f64(tuning::HOLD_SHARE / races.len() as f64);
            session.options.observer.phase("holding up its tasks", || self.try_holds(&series, aim, taken, until))?;
        }
        mark(&mut evidence.known);
        let place = |done: &Done| aims.iter().chain(&others).position(|aim| done.verdict.is(aim));
        let has_new_failure = series.failures().iter().any(|done| place(done).is_none());
        if evidence.known.iter().any(|known| !known.has_recurred) && !has_new_failure {
            self.try_all_tests(&series, is_lab, evidence)?;
            mark(&mut evidence.known);
        }

        for (known, aim) in evidence.known.iter_mut().zip(&aims) {
            known.observe_code(aim, change, series.provoker.search().seen());
            if known.needs_late_task
                && known.is_gone()
                && let Some((at, true)) = self.hold(new, aim)?
            {
                known.observed.ignored_task = Some(at);
            }
        }
        if evidence.known.iter().any(|known| !known.saved.is_simulated) {
            evidence.notes.push("this test cannot be simulated, so its runs were in real time and not directed".into());
        }
        let mut shown = recurrence::shown_in(&series, &evidence.saved, &others);
        shown.retain(|it| !recurred.iter().any(|earlier| earlier.is_same_bug(&it.saved)));
        evidence.recurred.extend(shown);
        evidence.others = mem::take(&mut *series.others());
        let mut failures = Vec::from_iter(series.failures().drain(..).map(|done| (place(&done), done)));
        failures.sort_by_key(|(place, _)| place.unwrap_or(usize::MAX));
        Ok(failures.into_iter().map(|(place, done)| (done, place.is_some())).collect())
    }

    /// Directs runs at each of the `known` failures, until it recurs or the runs show that it is gone.
    fn try_known(
        &self,
        series: &Series<'_>,
        aims: &[Aim],
        known: &mut [Known],
        has_recurred: &(dyn Fn(usize) -> bool + Sync),
    ) -> Result<(), Error> {
        let new = series.target;
        let until = new.now() + self.left().mul_f64(tuning::TRY_SHARE);
        for (known, aim) in known.iter_mut().zip(aims) {
            let mut is_missing = identity::lacks_test(aim, new);
            if !is_missing {
                let done = series.run(Try::Exact(aim))?;
                let has_run = done.outcome.tests.iter().any(|test| test.verdict != Verdict::Skipped);
                is_missing = !has_run && !done.verdict.has_failed() && done.outcome.end != End::Interrupted;
                series.add(done);
            }
            known.observed.missing_test = aim.test().filter(|_| is_missing).map(str::to_owned);
        }
        let old = Vec::from_iter(known.iter().map(|known| known.old.clone()));
        let usual_end = new.now() + self.time.mul_f64(tuning::TRY_MORE_SHARE);
        let overtime_begins = new.now() + self.time.saturating_sub(self.used);
        let is_enough = |index: usize, tally: &Tally| {
            let (known, old, is_late) = (&known[index], &old[index], new.now() > usual_end);
            // Further runs of a flaky test force its deciding choice in more ways.
            let wants_more = !is_late && !known.profile.relies_on_detectors && !known.is_unconditional();
            // Another failure has ended most runs before this one could happen.
            let is_hidden = tally.any.runs >= 4 * (tally.same.runs + 1);
            has_recurred(index)
                || known.observed.missing_test.is_some()
                || tally.same.failed > 0
                || tally.any.runs >= old.same.runs_to_confirm()
                    && (old.gone_in(tally).is_some() || old.same.failed == 0 || is_hidden)
                || old.is_decided_by(tally) && !wants_more
                || old.gone_in(tally).is_some() && new.now() > overtime_begins
                || is_late && (is_hidden || old.same.failed == 0 || index > 0 && !old.same.is_measured())
        };
        let tallies = series.direct(until, (aims, &old), &is_enough)?;
        known.iter_mut().zip(tallies).for_each(|(known, tally)| known.new = tally);
        Ok(())
    }

    /// Looks for anything that the change has broken. The tests of a lab take too long to wait for all.
    fn try_all_tests(&self, series: &Series<'_>, is_lab: bool, evidence: &mut Evidence) -> Result<(), Error> {
        let new = series.target;
        let has_run = |test: &TestId| {
            let is_its = |known: &&Known| {
                known
                    .saved
                    .failure()
                    .is_some_and(|it| it.test == test.name && identity::is_in_package_of(Some(it), test, new))
            };
            evidence.known.iter().filter(is_its).any(|known| known.new.any.runs > 0)
        };
        let mut tests = new.tests()?;
        let mut have_all_run = tests.iter().all(has_run) && new.doc_tests().is_none();
        tests.retain(|test| !is_lab || have_all_run || test.is_scenario() || !has_run(test));
        if !is_lab && !have_all_run && !new.session().is_interrupted() {
            let done = series.showing("running all tests", || run_suite(series, &mut evidence.notes))?;
            have_all_run = done.outcome.end != End::Interrupted;
            series.add(done);
        }
        let end = new.now() + self.time.mul_f64(tuning::SUITE_SHARE);
        let search = || self.search((new, tests), ("suite", self.seed), end, (tuning::SUITE_RUNS, false));
        let searched = new.session().options.observer.phase("searching the new version", search)?;
        searched.failures.into_iter().for_each(|(done, _)| series.add(done));
        evidence.suite_runs = searched.runs;
        if let Some((first, more)) = searched.unfinished.split_first().filter(|_| !have_all_run) {
            let more = if more.is_empty() { String::new() } else { format!(" and {} more tests", more.len()) };
            evidence
                .notes
                .push(format!("not checked: whether the change breaks {first}{more}; `peerscope search` shows that"));
        }
        Ok(())
    }
}
