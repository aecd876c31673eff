//! Step 3 of a comparison: directed and general runs of the new version, in turns.

use std::mem;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::Error;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Target, TestId};

use super::whole::run_suite;
use super::{Comparison, Evidence, FailedRuns, Known, recurrence, share};
use crate::campaign::Done;
use crate::report::verdicts::Verdict;
use crate::series::{Series, Tally, Try, shows};
use crate::{identity, schedules};

/// The runs of the new version.
struct Runs<'a> {
    comparison: &'a Comparison,
    series: Series<'a>,
    /// Each measured failure of the old version, in the new source.
    aims: Vec<Aim>,
    /// For each of those, the other failures of its bug.
    symptoms: Vec<Vec<Aim>>,
    is_lab: bool,
}

/// When the directed runs of a failure that does not recur are enough.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    /// Twice the runs that show the difference. The other half exposes most changes that only make it rarer.
    Ample,
    /// The runs that show the difference.
    Sufficient,
}

impl Comparison {
    /// Returns the failures of the `new` version, each with whether the old version is known to have it. Those that
    /// were measured there come first.
    pub(crate) fn examine_new(
        &self,
        new: &dyn Target,
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<FailedRuns, Error> {
        let end = new.now() + self.left();
        let saved = self.aims(&evidence.saved, new, change);
        let runs = Runs::new(self, new, change, evidence, &saved);
        let (series, aims) = (&runs.series, &runs.aims);
        let place = |done: &Done| aims.iter().chain(&saved).position(|aim| shows(done, aim));
        // One failure that the old version lacks already decides the answer.
        let is_open = |evidence: &Evidence| {
            let has_new_failure = series.ledger().failures.iter().any(|done| place(done).is_none());
            !has_new_failure && evidence.known.iter().any(|known| !known.has_recurred)
        };

        runs.repeat_schedules(&mut evidence.known)?;
        let halftime = share(new, end, tuning::DIRECTED_SHARE);
        runs.direct(&mut evidence.known, halftime, Goal::Ample)?;
        let has_run_out_of_time = new.now() >= halftime;
        runs.outlast_added_waits(evidence)?;
        if is_open(evidence) {
            runs.search_all_tests(evidence)?;
        }
        if has_run_out_of_time && is_open(evidence) {
            runs.direct(&mut evidence.known, end, Goal::Sufficient)?;
        }

        for (known, aim) in evidence.known.iter_mut().zip(aims) {
            known.observe_code(aim, change, series.provoker.search().seen());
        }
        if evidence.known.iter().any(|known| !known.saved.is_simulated) {
            evidence.notes.push("this test cannot be simulated, so its runs were in real time and not directed".into());
        }
        let mut shown = recurrence::shown_in(series, &evidence.saved, &saved);
        shown.retain(|it| !evidence.recurred.iter().any(|earlier| earlier.saved.is_same_bug(&it.saved)));
        evidence.recurred.extend(shown);
        evidence.excused = mem::take(&mut series.ledger().excused);
        evidence.set_aside[1].merge(mem::take(&mut series.ledger().set_aside));
        let mut failures = Vec::from_iter(series.ledger().failures.drain(..).map(|done| (place(&done), done)));
        failures.sort_by_key(|(place, _)| place.unwrap_or(usize::MAX));
        Ok(failures.into_iter().map(|(place, done)| (done, place.is_some())).collect())
    }
}

impl<'a> Runs<'a> {
    /// `saved` has an aim for each of the saved failures in `evidence`.
    fn new(
        comparison: &'a Comparison,
        target: &'a dyn Target,
        change: &Change,
        evidence: &Evidence,
        saved: &[Aim],
    ) -> Runs<'a> {
        let sources = schedules::sources(target.session().source_root());
        let aim_at = |known: &Known| {
            let aim = comparison.aim(known, target.session(), change);
            let has_passed = known.old.any.failed < known.old.any.runs;
            evidence.old_waits.iter().fold(aim, |aim, waits| aim.after_waits(waits, has_passed, &sources))
        };
        let aims = Vec::from_iter(evidence.known.iter().map(aim_at));
        let of_bug = |known: &Known| {
            let same = evidence.saved.iter().zip(saved).filter(|(it, _)| known.bug.is_some() && it.bug == known.bug);
            Vec::from_iter(same.map(|(_, aim)| aim.clone()))
        };
        let symptoms = evidence.known.iter().map(of_bug).collect();

        // Only what the user has saved counts beyond the usual pause.
        let named = evidence.saved.iter().zip(saved).filter(|(it, _)| !it.name.is_empty());
        let provoker = comparison.provoker(target, &aims).knowing(named.map(|(_, aim)| aim.clone()).collect());
        // These have their report from the replay.
        let recurred = Vec::from_iter(evidence.recurred.iter().map(|it| it.saved.clone()));
        let provoker = provoker.sparing(comparison.aims(&recurred, target, change)).assuming_flaky();
        let series = comparison.series(target, "new", provoker);
        let is_lab = evidence.known.iter().any(|known| known.profile.relies_on_detectors);
        // A run of a lab takes too long to shrink its failure here.
        if is_lab {
            series.provoker.stop_examining();
        }
        Runs { comparison, series, aims, symptoms, is_lab }
    }

    /// Whether a run has had the known failure with this index, or another failure of its bug.
    fn has_recurred(&self, index: usize) -> bool {
        let mut failures = self.symptoms[index].iter().chain([&self.aims[index]]);
        failures.any(|aim| self.series.cause_of(aim).is_some())
    }

    fn note_recurrences(&self, all: &mut [Known]) {
        for (index, known) in all.iter_mut().enumerate() {
            known.has_same_symptom = self.series.cause_of(&self.aims[index]).is_some() || known.new.same.failed > 0;
            known.has_recurred = known.has_same_symptom || self.has_recurred(index);
        }
    }

    /// Runs the schedule of each failure once. That also shows whether its test still runs.
    fn repeat_schedules(&self, all: &mut [Known]) -> Result<(), Error> {
        for (known, aim) in all.iter_mut().zip(&self.aims) {
            let mut is_missing = identity::lacks_test(aim, self.series.target);
            if !is_missing && let Some(done) = self.series.run_or_set_aside(Try::Exact(aim))? {
                let has_run = done.outcome.tests.iter().any(|test| test.verdict != Verdict::Skipped);
                // A script, such as that of the MapReduce lab, is one test without a name.
                let is_script = aim.test().is_none();
                is_missing =
                    !has_run && !is_script && !done.verdict.has_failed() && done.outcome.end != End::Interrupted;
                self.series.add(done);
            }
            known.observed.missing_test = aim.test().filter(|_| is_missing).map(str::to_owned);
            known.new = known.old.for_other_version(known.new.counts());
        }
        Ok(())
    }

    /// Directs runs at each failure, until it recurs, the runs reach the `goal`, or the time is `until`.
    fn direct(&self, all: &mut [Known], until: Duration, goal: Goal) -> Result<(), Error> {
        let target = self.series.target;
        let end_of_extras = target.now() + self.comparison.time.mul_f64(tuning::EXTRA_SHARE);
        let is_enough = |index: usize, new: &Tally| {
            let (known, old) = (&all[index], &all[index].old);
            if self.has_recurred(index) || new.same.failed > 0 || known.observed.missing_test.is_some() {
                return true;
            }
            let has_time_for_extras = goal == Goal::Ample && target.now() <= end_of_extras;
            let may_have_extras = has_time_for_extras && new.any.runs < old.same.runs_to_confirm();
            // Another failure has ended most runs before this one could happen.
            let is_hidden = new.any.runs >= 4 * (new.same.runs + 1);
            // The time belongs to the first failure, unless a later one has been measured too.
            let lacks_measure = old.same.failed == 0 || index > 0 && !old.same.is_measured();
            if is_hidden || lacks_measure {
                return !may_have_extras;
            }
            // Further runs of a flaky test force its deciding choice in more ways.
            let wants_extras = may_have_extras && !self.is_lab && !known.is_unconditional();
            match goal {
                Goal::Ample => old.is_decided_by(new) && !wants_extras,
                Goal::Sufficient => old.gone_in(new).is_some(),
            }
        };
        let so_far = Vec::from_iter(all.iter().map(|known| known.new.clone()));
        let direct = || self.series.direct(until, (&self.aims, &so_far), &is_enough);
        let tallies = self.series.showing("trying the new version", direct)?;
        for (known, tally) in all.iter_mut().zip(tallies) {
            known.new = tally;
        }
        self.note_recurrences(all);
        Ok(())
    }

    /// Notes the waits that the change has added to the program, and pauses tasks for longer than those.
    fn outlast_added_waits(&self, evidence: &mut Evidence) -> Result<(), Error> {
        let target = self.series.target;
        let sources = schedules::sources(target.session().source_root());
        let Some(any) = self.aims.first() else { return Ok(()) };
        evidence.added_waits = any.waits_of_change(self.series.provoker.search().seen(), &sources);
        // A lab that gets further than before reaches its own timers, such as that of the next election.
        evidence.added_waits.retain(|wait| !self.is_lab || wait.is_edited || wait.before_ns.is_some());

        let is_open = |known: &Known| !known.has_recurred && known.observed.missing_test.is_none();
        let open = evidence.known.iter().zip(&self.aims).filter(|(known, aim)| is_open(known) && aim.is_simulated);
        let open = Vec::from_iter(open.map(|(_, aim)| aim));
        let time = self.comparison.time.mul_f64(tuning::PAUSES_SHARE) / open.len().max(1) as u32;
        for aim in open {
            let lengths = aim.lengths_of_pauses(&evidence.added_waits);
            if lengths.is_empty() {
                continue;
            }
            let pause = || self.comparison.try_pauses(&self.series, aim, &lengths, target.now() + time);
            let paused = target.session().options.observer.phase("pausing its tasks", pause)?;
            evidence.paused.get_or_insert_default().merge(paused);
        }
        self.note_recurrences(&mut evidence.known);
        Ok(())
    }

    /// Looks for anything that the change has broken. The tests of a lab take too long to wait for all.
    fn search_all_tests(&self, evidence: &mut Evidence) -> Result<(), Error> {
        let Runs { comparison, series, is_lab, .. } = self;
        let new = series.target;
        let has_run = |test: &TestId| {
            let is_its = |known: &&Known| {
                let failure = known.saved.failure();
                failure.is_some_and(|it| it.test == test.name) && identity::is_in_package_of(failure, test, new)
            };
            evidence.known.iter().filter(is_its).any(|known| known.new.any.runs > 0)
        };
        let mut tests = new.tests()?;
        let mut have_all_run = tests.iter().all(has_run) && new.doc_tests().is_none();
        tests.retain(|test| !is_lab || have_all_run || test.is_scenario() || !has_run(test));
        if !is_lab && !have_all_run && !new.session().is_interrupted() {
            let done = series.showing("running all tests", || run_suite(series, &mut evidence.notes))?;
            have_all_run = done.outcome.end != End::Interrupted;
            evidence.is_suite_unfinished = !have_all_run;
            series.add(done);
        }
        let end = new.now() + comparison.time.mul_f64(tuning::GENERAL_SHARE);
        let search = || comparison.search((new, tests), ("suite", comparison.seed), end, (tuning::GENERAL_RUNS, false));
        let searched = new.session().options.observer.phase("searching the new version", search)?;
        for (done, _) in searched.failures {
            series.add(done);
        }
        evidence.suite_runs = searched.runs;
        if let Some((first, more)) = searched.unfinished.split_first().filter(|_| !have_all_run) {
            let more = if more.is_empty() { String::new() } else { format!(" and {} more tests", more.len()) };
            let note = format!("not checked: whether the change breaks {first}{more}; `peerscope search` shows that");
            evidence.notes.push(note);
        }
        self.note_recurrences(&mut evidence.known);
        Ok(())
    }
}
