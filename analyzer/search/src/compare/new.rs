//! Step 3 of a comparison: directed and general runs of the new version, in turns.

use std::mem;
use std::time::Duration;

use peerscope_detect::detect::registry;
use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_report::report::verdicts::Verdict;
use peerscope_run::Error;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Target, TestId};

use super::whole::run_suite;
use super::{Comparison, Evidence, FailedRuns, Known, Searched, recurrence, share};
use crate::campaign::Done;
use crate::saved::Saved;
use crate::series::{Series, Tally, Try, shows};
use crate::{identity, schedules};

/// Other failures hide a known one if only about one run in this many gets far enough to show it.
const HIDDEN_FACTOR: u64 = 4;

/// The runs of the new version.
struct Runs<'a> {
    comparison: &'a Comparison,
    series: Series<'a>,
    /// Each measured failure of the old version, in the new source.
    aims: Vec<Aim>,
    /// For each of those, the other failures of its bug.
    symptoms: Vec<Vec<Aim>>,
    /// Each saved failure of the evidence, in the new source.
    saved: Vec<Aim>,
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
        let runs = Runs::new(self, new, change, evidence);

        // 1. Try the failures of the old version.
        runs.repeat_schedules(&mut evidence.known)?;
        let end_of_directed = share(new, end, tuning::DIRECTED_SHARE);
        runs.direct(&mut evidence.known, end_of_directed, Goal::Ample)?;
        let has_run_out_of_time = new.now() >= end_of_directed;
        runs.outlast_added_waits(evidence)?;

        // 2. Look for what the change has broken.
        let mut searched = Searched::default();
        if runs.is_answer_open(evidence) {
            searched = runs.search_all_tests(evidence)?;
        }

        // 3. If the directed runs were too few, they get the rest of the time.
        if has_run_out_of_time && runs.is_answer_open(evidence) {
            runs.direct(&mut evidence.known, end, Goal::Sufficient)?;
        }

        // 4. Look for a rarer form of each flaky failure that seems gone.
        if runs.is_answer_open(evidence) {
            runs.reorder(evidence)?;
        }
        self.search_for_remainders(&runs.series, &runs.aims, &searched, evidence, end)?;
        runs.note_recurrences(&mut evidence.known);

        runs.add_observations(evidence);
        Ok(runs.take_failures())
    }
}

impl<'a> Runs<'a> {
    /// Locates the failures of `evidence` in `target`, which is the result of `change`, and prepares a series for them.
    fn new(comparison: &'a Comparison, target: &'a dyn Target, change: &Change, evidence: &Evidence) -> Runs<'a> {
        let saved = comparison.aims(&evidence.saved, target, change);
        let saved_aims_where = |is_wanted: &dyn Fn(&Saved) -> bool| {
            let wanted = evidence.saved.iter().zip(&saved).filter(|(failure, _)| is_wanted(failure));
            Vec::from_iter(wanted.map(|(_, aim)| aim.clone()))
        };

        let sources = schedules::sources(target.session().source_root());
        let mut aims = Vec::new();
        let mut symptoms = Vec::new();
        for known in &evidence.known {
            let mut aim = comparison.aim(known, target.session(), &known.change);
            // With the waits of the old version, the runs can tell which ones the change has added.
            if let Some(old_waits) = &evidence.old_waits {
                let has_passed = known.old.any.failed < known.old.any.runs;
                aim = aim.after_waits(old_waits, has_passed, &sources);
            }
            aims.push(aim);
            symptoms.push(saved_aims_where(&|failure| known.bug.is_some() && failure.bug == known.bug));
        }

        // A failure with a name is one that the user has saved. Only those count with delays beyond the usual pause.
        let named = saved_aims_where(&|failure| !failure.name.is_empty());
        let provoker = comparison.provoker(&aims).knowing(named);
        // The failures that have recurred in the replay already have their report, so they need no explanation here.
        let recurred = Vec::from_iter(evidence.recurred.iter().map(|recurred| recurred.saved.clone()));
        let provoker = provoker.sparing(comparison.aims(&recurred, target, change)).assuming_flaky();
        let series = comparison.series(target, "new", provoker);

        let is_lab = evidence.known.iter().any(|known| known.profile.relies_on_detectors);
        // A run of a lab takes too long to shrink its failure here.
        if is_lab {
            series.provoker.stop_examining();
        }
        Runs { comparison, series, aims, symptoms, saved, is_lab }
    }

    /// Returns which failure of the old version a run has had, if any. The measured ones are numbered before the saved ones.
    fn position_of(&self, done: &Done) -> Option<usize> {
        self.aims.iter().chain(&self.saved).position(|aim| shows(done, aim))
    }

    /// Whether more runs can still change the answer. One failure that the old version lacks already decides it.
    fn is_answer_open(&self, evidence: &Evidence) -> bool {
        let has_new_failure = self.series.ledger().failures.iter().any(|done| self.position_of(done).is_none());
        let have_all_recurred = evidence.known.iter().all(|known| known.has_recurred);
        !has_new_failure && !have_all_recurred
    }

    /// Adds to `evidence` what the runs have shown besides their counts: the code that they reach, the saved failures
    /// that have recurred, and the runs that do not count.
    fn add_observations(&self, evidence: &mut Evidence) {
        let series = &self.series;
        for (known, aim) in evidence.known.iter_mut().zip(&self.aims) {
            known.observe_code(aim, series.provoker.search().seen());
            known.observed.hangs_elsewhere = !known.is_unconditional() && self.has_hang_like(aim);
        }
        if evidence.known.iter().any(|known| !known.saved.is_simulated) {
            evidence.notes.push("this test cannot be simulated, so its runs were in real time and not directed".into());
        }
        // Add each bug that has recurred only once.
        let mut shown = recurrence::shown_in(series, &evidence.saved, &self.saved);
        shown.retain(|recurred| !evidence.has_recurred(&recurred.saved));
        evidence.recurred.extend(shown);
        evidence.excused = mem::take(&mut series.ledger().excused);
        evidence.set_aside[Evidence::NEW].merge(mem::take(&mut series.ledger().set_aside));
    }

    /// Takes the failed runs out of the series. Those with a failure of the old version come first.
    fn take_failures(&self) -> FailedRuns {
        let mut failures = Vec::new();
        for done in self.series.ledger().failures.drain(..) {
            failures.push((self.position_of(&done), done));
        }
        failures.sort_by_key(|(position, _)| position.unwrap_or(usize::MAX));
        failures.into_iter().map(|(position, done)| (done, position.is_some())).collect()
    }

    /// Whether a run has had the known failure with this index, or another failure of its bug.
    fn has_recurred(&self, index: usize) -> bool {
        let mut failures = self.symptoms[index].iter().chain([&self.aims[index]]);
        failures.any(|aim| self.series.cause_of(aim).is_some())
    }

    /// Whether a failed run has the finding of `aim` anywhere in its report. Unlike in `shows`, an assertion counts.
    fn has_finding_of(&self, aim: &Aim) -> bool {
        let Some(failure) = &aim.failure else { return false };
        let has_finding = |done: &Done| {
            let mut findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
            done.verdict.may_have(failure) && findings.any(|finding| aim.is_same(Some(finding.detector), finding.src()))
        };
        self.series.ledger().failures.iter().any(has_finding)
    }

    /// Whether the failure of `aim` is a hang, and its test has hung in a run, at any line.
    ///
    /// One lost wakeup leaves several tasks stuck. Which of their lines a report names depends on the run.
    fn has_hang_like(&self, aim: &Aim) -> bool {
        let is_hang =
            |detector: Option<&str>| matches!(detector, Some(registry::STUCK_TASK | registry::CHANNEL_WITHOUT_PARTNER));
        let Some(failure) = &aim.failure else { return false };
        let has_hung = |done: &Done| is_hang(done.verdict.finding().0) && done.verdict.owner.test == failure.test;
        is_hang(failure.detector.as_deref()) && self.series.ledger().failures.iter().any(has_hung)
    }

    /// Marks each known failure that a run of the new version has had so far.
    fn note_recurrences(&self, all: &mut [Known]) {
        for (index, known) in all.iter_mut().enumerate() {
            known.has_same_symptom = self.series.cause_of(&self.aims[index]).is_some() || known.new.same.failed > 0;
            known.has_recurred = known.has_same_symptom || self.has_recurred(index);
            // This stays set, because a later run can replace the one that has shown it.
            if !known.has_same_symptom && self.has_finding_of(&self.aims[index]) {
                known.observed.fails_beside_other_cause = true;
            }
        }
    }

    /// Runs the schedule of each failure once. That also shows whether its test still runs.
    fn repeat_schedules(&self, all: &mut [Known]) -> Result<(), Error> {
        for (known, aim) in all.iter_mut().zip(&self.aims) {
            let mut is_missing = identity::lacks_test(aim, self.series.target);
            if !is_missing && let Some(done) = self.series.run_or_set_aside(Try::Exact(aim))? {
                is_missing = has_run_no_test(&done);
                self.series.add(done);
            }
            // A script, such as that of the MapReduce lab, is one test without a name. It is never missing.
            known.observed.missing_test = if is_missing { aim.test().map(str::to_owned) } else { None };
            // The new version repeats the directed runs that have made the old one fail, so that it faces no weaker search.
            known.new = known.old.for_other_version(known.new.counts());
        }
        Ok(())
    }

    /// Directs runs at each failure, until it recurs, the runs reach the `goal`, or the time is `until`.
    fn direct(&self, all: &mut [Known], until: Duration, goal: Goal) -> Result<(), Error> {
        let target = self.series.target;
        let end_of_extras = target.now() + self.comparison.time.mul_f64(tuning::EXTRA_SHARE);
        let is_enough = |index: usize, new: &Tally| self.has_enough_runs(index, &all[index], new, goal, end_of_extras);
        let so_far = Vec::from_iter(all.iter().map(|known| known.new.clone()));
        let direct = || self.series.direct(until, &self.aims, &so_far, &is_enough);
        let tallies = self.series.showing("trying the new version", direct)?;
        for (known, tally) in all.iter_mut().zip(tallies) {
            known.new = tally;
        }
        self.note_recurrences(all);
        Ok(())
    }

    /// Whether the `known` failure with this `index` needs no more directed runs than those in `new`.
    ///
    /// Extra runs are those that the answer does not need. None begins after `end_of_extras`.
    fn has_enough_runs(&self, index: usize, known: &Known, new: &Tally, goal: Goal, end_of_extras: Duration) -> bool {
        let has_recurred = self.has_recurred(index) || new.same.failed > 0;
        if has_recurred || known.observed.missing_test.is_some() {
            return true;
        }
        let old = &known.old;
        let has_time_for_extras = goal == Goal::Ample && self.series.target.now() <= end_of_extras;
        let may_have_extras = has_time_for_extras && new.any.runs < old.same.runs_to_confirm();

        // Another failure has ended most runs before this one could happen.
        let is_hidden = new.any.runs >= HIDDEN_FACTOR * (new.same.runs + 1);
        // Without a rate in the old version, there is nothing to compare with. A rough rate is enough only for the first
        // failure.
        let lacks_measure = old.same.failed == 0 || (index > 0 && !old.same.is_measured());
        if is_hidden || lacks_measure {
            return !may_have_extras;
        }

        // Further runs of a flaky test force its deciding choice in more ways.
        let wants_extras = may_have_extras && !self.is_lab && !known.is_unconditional();
        match goal {
            Goal::Ample => old.is_decided_by(new) && !wants_extras,
            Goal::Sufficient => old.gone_in(new).is_some(),
        }
    }

    /// Notes the waits that the change has added to the program, and pauses tasks for longer than those.
    fn outlast_added_waits(&self, evidence: &mut Evidence) -> Result<(), Error> {
        let target = self.series.target;
        let sources = schedules::sources(target.session().source_root());
        let Some(any_aim) = self.aims.first() else { return Ok(()) };
        evidence.added_waits = any_aim.waits_of_change(self.series.provoker.search().seen(), &sources);
        // A lab that gets further than before reaches its own timers, such as that of the next election.
        if self.is_lab {
            evidence.added_waits.retain(|wait| wait.is_edited || wait.before_ns.is_some());
        }

        // Only a failure that seems gone can have been hidden by a wait. Runs in real time are not directed, so they are left
        // out.
        let mut seemingly_gone = Vec::new();
        for (known, aim) in evidence.known.iter().zip(&self.aims) {
            let seems_gone = !known.has_recurred && known.observed.missing_test.is_none();
            if seems_gone && aim.is_simulated {
                seemingly_gone.push(aim);
            }
        }
        let time_for_each = self.comparison.time.mul_f64(tuning::PAUSES_SHARE) / seemingly_gone.len().max(1) as u32;
        for aim in seemingly_gone {
            let aim = &aim.clone().with_sleeps_of(self.series.provoker.search().seen());
            let lengths = aim.lengths_of_pauses(&evidence.added_waits);
            if lengths.is_empty() {
                continue;
            }
            let pause = || self.comparison.try_pauses(&self.series, aim, &lengths, target.now() + time_for_each);
            let paused = target.session().options.observer.phase("pausing its tasks", pause)?;
            evidence.paused.get_or_insert_default().merge(paused);
        }
        self.note_recurrences(&mut evidence.known);
        Ok(())
    }

    /// Reorders tasks near each flaky failure that seems gone. A lab has too many lines for that, and its runs are too slow.
    fn reorder(&self, evidence: &mut Evidence) -> Result<(), Error> {
        let mut aims = Vec::new();
        for (known, aim) in evidence.known.iter().zip(&self.aims) {
            if known.may_have_remainder() && aim.is_simulated && !self.is_lab {
                aims.push(aim);
            }
        }
        evidence.reordered_runs = self.comparison.reorder(&self.series, &aims)?;
        self.note_recurrences(&mut evidence.known);
        Ok(())
    }

    /// Looks for anything that the change has broken. The tests of a lab take too long to wait for all.
    ///
    /// Returns the runs of that search. Its failures are in the series.
    fn search_all_tests(&self, evidence: &mut Evidence) -> Result<Searched, Error> {
        let Runs { comparison, series, .. } = self;
        let new = series.target;
        let mut tests = new.tests()?;
        let has_run = |test: &TestId| has_directed_runs(test, &evidence.known, new);
        let mut have_all_run = tests.iter().all(has_run) && new.doc_tests().is_none();

        // 1. Each test should run once. A lab has no time for that, so its search gets only the tests that have not
        // run yet. In Rust, our scenarios are among them.
        if !have_all_run {
            if self.is_lab {
                tests.retain(|test| test.is_scenario() || !has_run(test));
            } else if !new.session().is_interrupted() {
                let done = series.showing("running all tests", || run_suite(series, &mut evidence.notes))?;
                have_all_run = done.outcome.end != End::Interrupted;
                evidence.is_suite_unfinished = !have_all_run;
                series.add(done);
            }
        }

        // 2. Search the tests briefly.
        let observer = new.session().options.observer;
        let mut searched =
            observer.phase("searching the new version", || comparison.search_tests_briefly(new, tests))?;
        for (done, _) in searched.failures.drain(..) {
            series.add(done);
        }
        evidence.suite_runs = searched.runs;
        evidence.has_excused_suite_run = searched.by_test.values().any(|test| test.has_excused_run);
        if !have_all_run {
            evidence.notes.extend(note_on_unfinished(&searched.unfinished));
        }
        self.note_recurrences(&mut evidence.known);
        Ok(searched)
    }
}

/// Whether a run has ended without a failure, but only because it had no test or has skipped all.
fn has_run_no_test(done: &Done) -> bool {
    let has_skipped_all = done.outcome.tests.iter().all(|test| test.verdict == Verdict::Skipped);
    has_skipped_all && !done.verdict.has_failed() && done.outcome.end != End::Interrupted
}

/// Whether `test` has had directed runs in the `new` version, for one of the known failures.
fn has_directed_runs(test: &TestId, all: &[Known], new: &dyn Target) -> bool {
    all.iter().any(|known| {
        let Some(failure) = known.saved.failure() else { return false };
        let is_of_test = failure.test == test.name && identity::is_in_package_of(Some(failure), test, new);
        is_of_test && known.new.any.runs > 0
    })
}

/// Returns a note on the tests that have not finished any run, if there are some.
fn note_on_unfinished(tests: &[TestId]) -> Option<String> {
    let (first, others) = tests.split_first()?;
    let more = if others.is_empty() { String::new() } else { format!(" and {} more tests", others.len()) };
    Some(format!("not checked: whether the change breaks {first}{more}; `peerscope search` shows that"))
}
