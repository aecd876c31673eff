//! Step 2 of a comparison: makes the old version fail, and measures how often each of its failures recurs.

use std::time::Duration;
use std::{fs, mem, slice};

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::schedule::{Failure, Schedule};
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::Error;
use peerscope_run::session::Session;
use peerscope_run::supervisor::End;
use peerscope_run::target::Target;

use super::whole::run_whole;
use super::{Comparison, Evidence, GeneralSearch, Known, Searched, share};
use crate::campaign::Done;
use crate::identity::{self, Owner};
use crate::saved::{self, Counted, Examination, Saved};
use crate::series::{Series, Tally, retry};
use crate::{causes, schedules};

/// If a search had this many runs of a test, and all failed alike, they stand for the directed ones.
const CERTAIN_RUNS: u64 = 3;
/// The share of a search's time for its survey, which goes on after a failure.
const SURVEY_SHARE: f64 = 0.5;

impl Comparison {
    /// Finds and measures the failures of the old version, which `change` turns into the new one. It starts from the
    /// `saved` ones, and searches for `search_time` only if none of them happens.
    pub(crate) fn examine_old(
        &self,
        old: &dyn Target,
        saved: &[Saved],
        search_time: Duration,
        change: &Change,
    ) -> Result<Evidence, Error> {
        let end = old.now() + self.left();
        let may_search = !search_time.is_zero();
        let mut evidence = Evidence { has_same_program: change.has_same_program(), ..Evidence::default() };

        // 1. Make the old version fail.
        let mut series = self.retry(old, "old", saved, change, &mut evidence)?;
        let needs_search = may_search && series.ledger().failures.is_empty();
        if needs_search {
            series = self.find(old, old.now() + search_time, change, &mut evidence)?;
        }

        // 2. Measure each failure. Those runs can show further failures, which join the list while the loop goes through it.
        series.provoker.stop_examining();
        for index in 0.. {
            let lacks_failure = may_search && evidence.known.is_empty();
            if needs_search || lacks_failure {
                self.follow_others(&series, change, &mut evidence)?;
            }
            let Some(known) = evidence.known.get(index) else { break };
            let aim = self.aim(known, old.session(), &change.reversed());
            let until = self.end_of_measuring(old, &aim, &evidence.known[..index], end);
            measure(&series, &mut evidence.known[index], &aim, until)?;
        }

        // 3. Keep what the later steps need.
        number_bugs(&mut evidence.known, saved, old.session());
        for known in &mut evidence.known {
            known.change = change.clone();
        }
        take_results(&series, &mut evidence)?;
        Ok(evidence)
    }

    /// Returns until when the failure of `aim` may be measured, after the `earlier` ones. The comparison stops at `end`.
    ///
    /// The first failure gets a large share of the time. So does one that the change touches, if no earlier one could be measured.
    fn end_of_measuring(&self, old: &dyn Target, aim: &Aim, earlier: &[Known], end: Duration) -> Duration {
        let has_measured_one = earlier.iter().any(|known| known.old.same.is_measured());
        let may_decide_answer = earlier.is_empty() || (aim.is_touched() && !has_measured_one);
        if may_decide_answer {
            share(old, end, tuning::MEASURE_SHARE)
        } else {
            old.now() + self.time.mul_f64(tuning::EXTRA_SHARE)
        }
    }

    /// Repeats each of the `saved` bugs in the `old` version, beginning with those that the change touches. Those that
    /// happen become known failures in `evidence`. The runs are in the directory `name`.
    fn retry<'t>(
        &self,
        old: &'t dyn Target,
        name: &str,
        saved: &[Saved],
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Series<'t>, Error> {
        let aims = self.aims(saved, old, &change.reversed());
        let touches_any = aims.iter().any(Aim::is_touched);
        let mut order = Vec::from_iter(saved.iter().zip(&aims));
        order.sort_by_key(|(_, aim)| !aim.is_touched());

        // A failure that a search has already shrunk and explained needs no second examination.
        let examined = order.iter().filter(|(saved, _)| saved.examination.is_some());
        let examined = examined.map(|(_, aim)| Aim::clone(aim)).collect();
        let provoker = self.provoker(&[]).knowing(aims.clone()).sparing(examined).assuming_flaky();
        let series = self.series(old, name, provoker);

        for (saved, aim) in order {
            let is_skipped = match saved.bug {
                // Each bug is measured by the first of its failures that happens.
                Some(bug) => evidence.known.iter().any(|known| known.bug == Some(bug)),
                None => {
                    // A failure without a bug number is skipped if it has already happened, if there are enough, or if the
                    // change is about other failures and one is already known.
                    let has_enough = evidence.known.len() >= tuning::MAX_FAILURES;
                    let is_beside_change = touches_any && !aim.is_touched() && !evidence.known.is_empty();
                    series.has_shown(aim) || has_enough || is_beside_change
                }
            };
            if !is_skipped && !old.session().is_interrupted() {
                self.retry_one(&series, saved, aim, evidence)?;
            }
        }
        Ok(series)
    }

    /// Repeats one `saved` failure, which `aim` locates in the old version. If it happens, it becomes a known failure in
    /// `evidence`. Otherwise `evidence` gets the reason, if one is known and the failure has a bug number or a name.
    fn retry_one(&self, series: &Series<'_>, saved: &Saved, aim: &Aim, evidence: &mut Evidence) -> Result<(), Error> {
        let lines = series.showing("repeating a failure in the old version", || self.repeat(series, saved, aim))?;
        let ledger = series.ledger();
        if let Some(done) = ledger.failures.iter().find(|done| done.verdict.is(aim)) {
            evidence.known.extend(as_known(done, saved, aim, series.target.session())?);
        } else if let Some(line) = lines.first() {
            let note = format!("in the old version, {line}");
            if let Some(bug) = saved.bug {
                evidence.unmeasured.push((bug, note));
            } else if !saved.name.is_empty() {
                evidence.notes.push(note);
            }
        }
        Ok(())
    }

    /// Makes one `saved` failure happen again, if it can. Returns lines on what happened, and none for a failure in real
    /// time.
    fn repeat(&self, series: &Series<'_>, saved: &Saved, aim: &Aim) -> Result<Vec<String>, Error> {
        if aim.is_simulated {
            return match retry::saved(series, saved) {
                Err(Error::Refused(why)) => Ok(vec![format!("{} could not be replayed: {why}", saved.name)]),
                other => other,
            };
        }
        // A failure in real time has no replay. Its test runs until it fails.
        if !identity::lacks_test(aim, series.target) {
            let until = series.target.now() + self.time.mul_f64(tuning::FIND_SHARE);
            series.direct(until, slice::from_ref(aim), &[], &|_, tally| tally.any.failed > 0)?;
        }
        Ok(Vec::new())
    }

    /// Searches the old version until `end`, and repeats what has failed, so that it becomes a known failure in `evidence`.
    /// Returns the series of those repetitions.
    fn find<'t>(
        &self,
        old: &'t dyn Target,
        end: Duration,
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Series<'t>, Error> {
        let session = old.session();
        let searched = session.options.observer.phase("searching the old version", || self.search_old(old, end))?;
        evidence.old_runs = searched.runs;

        let mut found = Vec::new();
        let mut in_real_time = Vec::new();
        for (done, examination) in searched.failures {
            if done.run.seed.is_some() {
                found.extend(as_saved(&done, examination, session)?);
                let _ = fs::remove_dir_all(done.folder);
            } else {
                in_real_time.push(done);
            }
        }
        let series = self.retry(old, "found", &found, change, evidence)?;
        // A failure in real time cannot be replayed, so it is used only if there is no other.
        if found.is_empty() {
            for done in in_real_time {
                series.add(done);
            }
        }
        evidence.saved = found;

        // The tests may fail only together. But if the search has not finished each test, one run of all would take too long.
        let is_short = searched.unfinished.is_empty() || searched.runs == 0;
        let has_failed = !series.ledger().failures.is_empty();
        if !has_failed && is_short && !session.is_interrupted() {
            try_all_together(&series, evidence)?;
        }
        Ok(series)
    }

    /// Gives each test of the `old` version a few runs, to see all frequent failures. If none fails, the search goes on
    /// until the first failure or until `end`.
    fn search_old(&self, old: &dyn Target, end: Duration) -> Result<Searched, Error> {
        let end_of_survey = share(old, end, SURVEY_SHARE);
        let survey = GeneralSearch {
            tests: old.tests()?,
            name: "survey",
            seed: self.seed,
            end: end_of_survey,
            runs_per_test: tuning::SURVEY_RUNS,
            until_failure: false,
            last_part: None,
        };
        let surveyed = self.search(old, survey)?;
        let has_used_all_runs = self.most_runs as u64 <= tuning::SURVEY_RUNS.min(surveyed.runs);
        if !surveyed.failures.is_empty() || has_used_all_runs {
            return Ok(surveyed);
        }
        let search = GeneralSearch {
            tests: old.tests()?,
            name: "search",
            // Continue after the seeds that the first search has used.
            seed: self.seed.wrapping_add(tuning::SURVEY_RUNS),
            end,
            runs_per_test: tuning::MOST_OLD_RUNS,
            until_failure: true,
            last_part: None,
        };
        let mut searched = self.search(old, search)?;
        for (done, examination) in &mut searched.failures {
            examination.runs_to_find += surveyed.runs_of(done.verdict.owner.test.as_deref()).runs;
        }
        Ok(Searched { runs: surveyed.runs + searched.runs, ..searched })
    }

    /// Adds further failures of `series` to the known ones, up to a limit. The first may be any failure. A later one must
    /// have been proved by a detector, and the change must touch it.
    fn follow_others(&self, series: &Series<'_>, change: &Change, evidence: &mut Evidence) -> Result<(), Error> {
        let session = series.target.session();
        for done in &series.ledger().failures {
            let is_same = |known: &Known| {
                let may_have_it = known.saved.failure().is_some_and(|failure| done.verdict.may_have(failure));
                may_have_it && known.cause == done.verdict.cause()
            };
            if evidence.known.len() >= tuning::MAX_FAILURES || evidence.known.iter().any(is_same) {
                continue;
            }
            let Some(known) = Known::new(done, None, session)? else { continue };
            let is_touched = || self.aim(&known, session, &change.reversed()).is_touched();
            if evidence.known.is_empty() || (done.verdict.is_proved() && is_touched()) {
                evidence.known.push(known);
            }
        }
        Ok(())
    }
}

/// Returns the failure of a simulated run of a search as one to repeat, with what its `examination` has shown.
///
/// Returns `None` if the run has no failure that can be saved.
fn as_saved(done: &Done, examination: Examination, session: &Session) -> Result<Option<Saved>, Error> {
    let Some(schedule) = done.to_saved(session)? else { return Ok(None) };
    let mut saved = Saved::new(String::new(), schedule, Some(done.origin(session)));
    saved.runs_to_find = examination.runs_to_find;
    // If the search had no time to find the cause, the repetition examines the failure again. A lab needs no cause.
    let lacks_cause = done.verdict.provocation.lacked_time && done.verdict.deciding.is_none() && !done.outcome.is_lab;
    if !lacks_cause {
        saved.examination = Some(examination);
    }
    Ok(Some(saved))
}

/// Turns a run that has repeated a `saved` failure into a known one, with the runs that earlier commands have counted.
///
/// Returns `None` if the run has not failed.
fn as_known(done: &Done, saved: &Saved, aim: &Aim, session: &Session) -> Result<Option<Known>, Error> {
    let Some(mut known) = Known::new(done, saved.examination.as_ref(), session)? else { return Ok(None) };
    known.bug = saved.bug;
    known.runs_to_find = saved.runs_to_find;
    // If all runs of a search have had the failure, they stand for the directed runs of the old version.
    if let Some(examination) = &saved.examination
        && examination.certain_runs >= CERTAIN_RUNS
    {
        known.old = Tally::of_certain(examination.certain_runs, done, aim);
        known.is_counted_by_search = true;
    }
    if let Some(Counted { old, new }) = saved.counted {
        known.old = Tally::continuing(old);
        known.new = Tally::continuing(new);
    }
    Ok(Some(known))
}

/// Runs the whole command once, because the tests may fail only when all of them run. If that records nothing,
/// `evidence` gets the reason.
fn try_all_together(series: &Series<'_>, evidence: &mut Evidence) -> Result<(), Error> {
    let whole = run_whole(series)?;
    let is_unrecorded = whole.outcome.reports.is_empty() && whole.outcome.end != End::Interrupted;
    if !is_unrecorded {
        series.add(whole);
        return Ok(());
    }
    let has_only_doc_tests = series.target.tests()?.is_empty() && series.target.doc_tests().is_some();
    let why = if has_only_doc_tests {
        "the command selects no test other than doc tests, which are not compared".into()
    } else if let Some(first) = whole.outcome.unrecorded.first() {
        first.to_string()
    } else {
        whole.outcome.end.to_string()
    };
    evidence.unrecorded = Some(why);
    Ok(())
}

/// Directs runs of the old version at a `known` failure, until its rate is measured or the time is `until`.
///
/// Does nothing if it has happened in every run of a search, because those runs are its measure.
fn measure(series: &Series<'_>, known: &mut Known, aim: &Aim, until: Duration) -> Result<(), Error> {
    if known.is_counted_by_search {
        return Ok(());
    }
    let is_enough = |_, tally: &Tally| tally.same.is_measured() || tally.any.runs >= tuning::MOST_OLD_RUNS;
    let direct = || series.direct(until, slice::from_ref(aim), slice::from_ref(&known.old), &is_enough);
    known.old = series.showing("measuring the old version", direct)?.swap_remove(0);
    Ok(())
}

/// Gives each known failure without a number that of the first `saved` failure which is the same bug.
fn number_bugs(all: &mut [Known], saved: &[Saved], session: &Session) {
    let aims = saved::aims(saved, session);
    for known in all.iter_mut().filter(|known| known.bug.is_none()) {
        let Some(own) = known.saved.failure() else { continue };
        let detector = own.detector.as_deref();
        let line = own.at.as_deref();
        let shares_bug = |other: &Failure| Owner::of(other).shares_bug(&Owner::of(own), detector, line);
        let is_same_bug = |aim: &Aim| aim.is_same(detector, line) && aim.failure.as_ref().is_some_and(shares_bug);
        if let Some(index) = aims.iter().position(is_same_bug) {
            known.bug = saved[index].bug;
        }
    }
}

/// Returns all failures that detectors have proved in a run whose root cause is `root`.
///
/// A failed assertion is not among them, because any other error can lead to it.
fn proved_in(done: &Done, root: &Failure, session: &Session) -> Vec<Failure> {
    let sources = schedules::sources(session.source_root());
    let mut proved = Vec::new();
    for finding in done.outcome.reports.iter().flat_map(|report| &report.findings) {
        if causes::is_assertion(finding.detector) || !causes::fails(finding, session.checks()) {
            continue;
        }
        let detector = Some(finding.detector.to_owned());
        let at = finding.src().map(str::to_owned);
        let mut failure = Failure::new(root.test.clone(), detector, at, finding.title.clone(), &sources);
        failure.package.clone_from(&root.package);
        proved.push(failure);
    }
    proved
}

/// Moves what the runs of the old version have left in `series` to `evidence`: all failures, the runs that do not
/// count, and the program's waits.
fn take_results(series: &Series<'_>, evidence: &mut Evidence) -> Result<(), Error> {
    let session = series.target.session();
    for done in &series.ledger().failures {
        if let Some(schedule) = done.to_any_saved(session)? {
            if let Some(root) = schedule.failure() {
                evidence.proved_in_old.extend(proved_in(done, root, session));
            }
            evidence.saved.push(Saved::new(String::new(), schedule, None));
        }
    }
    evidence.set_aside[Evidence::OLD].merge(mem::take(&mut series.ledger().set_aside));
    // The failures that our delays may have caused are kept only if the old version has none that counts.
    if evidence.known.is_empty() {
        evidence.excused = mem::take(&mut series.ledger().excused);
    }

    // As delays in a schedule, the waits can be found again after their lines have moved.
    let mut waits = Vec::new();
    for (at, ns) in series.provoker.search().seen().waits() {
        waits.push(Injection::from(Rule { at: Some(at.clone()), duration_ns: *ns, ..Rule::default() }));
    }
    evidence.old_waits = Some(Schedule::of(0, true, &waits, &schedules::sources(session.source_root())));
    Ok(())
}
