//! Step 2 of a comparison: makes the old version fail, and measures how often each of its failures recurs.

use std::time::Duration;
use std::{fs, mem, slice};

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::schedule::{Failure, Schedule};
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::Error;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Presence, Target};

use super::whole::run_whole;
use super::{Comparison, Evidence, Known, Searched, share};
use crate::identity::{self, Owner};
use crate::saved::{self, Counted, Saved};
use crate::schedules;
use crate::series::{Series, Tally, retry};

/// If a search had this many runs of a test, and all failed alike, they stand for the directed ones.
const CERTAIN_RUNS: u64 = 3;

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
        let session = old.session();
        let end = old.now() + self.left();
        let may_search = !search_time.is_zero();
        let mut evidence = Evidence { has_same_program: change.has_same_program(), ..Evidence::default() };
        let mut series = self.retry((old, "old"), saved, change, &mut evidence)?;
        let is_searched = series.ledger().failures.is_empty() && may_search;
        if is_searched {
            series = self.find(old, old.now() + search_time, change, &mut evidence)?;
        }
        series.provoker.stop_examining();
        // What the measurement of one failure shows of others is looked at in the next round.
        let mut measured = 0;
        loop {
            if is_searched || evidence.known.is_empty() && may_search {
                self.follow_others(&series, change, &mut evidence)?;
            }
            let (earlier, rest) = evidence.known.split_at_mut(measured);
            let Some(known) = rest.first_mut() else { break };
            let aim = self.aim(known, session, &change.reversed());
            let is_first_touched = aim.is_touched() && !earlier.iter().any(|it| it.old.same.is_measured());
            let until = if measured == 0 || is_first_touched {
                share(old, end, tuning::MEASURE_SHARE)
            } else {
                old.now() + self.time.mul_f64(tuning::EXTRA_SHARE)
            };
            self.measure(&series, known, &aim, until)?;
            measured += 1;
        }
        let aims = saved::aims(saved, session);
        for known in evidence.known.iter_mut().filter(|known| known.bug.is_none()) {
            let Some(own) = known.saved.failure() else { continue };
            let (detector, line) = (own.detector.as_deref(), own.at.as_deref());
            let shares_it = |other: &Failure| Owner::of(other).shares_bug(&Owner::of(own), detector, line);
            let same =
                aims.iter().position(|aim| aim.is_same(detector, line) && aim.failure.as_ref().is_some_and(shares_it));
            known.bug = same.and_then(|index| saved[index].bug);
        }
        for done in series.ledger().failures.iter() {
            evidence.saved.extend(done.to_any_saved(session)?.map(|it| Saved::new(String::new(), it, None)));
        }
        evidence.set_aside[0].merge(mem::take(&mut series.ledger().set_aside));
        if evidence.known.is_empty() {
            evidence.excused = mem::take(&mut series.ledger().excused);
        }
        let as_delay = |(at, ns): (&String, &u64)| Rule { at: Some(at.clone()), duration_ns: *ns, ..Rule::default() };
        let waits = Vec::from_iter(series.provoker.search().seen().waits().map(as_delay).map(Injection::from));
        evidence.old_waits = Some(Schedule::of(0, true, &waits, &schedules::sources(session.source_root())));
        Ok(evidence)
    }

    /// Repeats each of the `saved` bugs, beginning with those that the change touches.
    fn retry<'t>(
        &self,
        (old, name): (&'t dyn Target, &str),
        saved: &[Saved],
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Series<'t>, Error> {
        let aims = self.aims(saved, old, &change.reversed());
        let mut order = Vec::from_iter(saved.iter().zip(&aims));
        order.sort_by_key(|(_, aim)| !aim.is_touched());
        let examined = order.iter().filter(|it| it.0.examination.is_some()).map(|it| it.1.clone()).collect();
        let series =
            self.series(old, name, self.provoker(old, &[]).knowing(aims.clone()).sparing(examined).assuming_flaky());
        let is_focused = aims.iter().any(Aim::is_touched);
        for (saved, aim) in order {
            let count = evidence.known.len();
            let is_skipped = match saved.bug {
                Some(bug) => evidence.known.iter().any(|it| it.bug == Some(bug)),
                None => {
                    series.has_shown(aim)
                        || count >= tuning::MAX_FAILURES
                        || count > 0 && is_focused && !aim.is_touched()
                }
            };
            if is_skipped || old.session().is_interrupted() {
                continue;
            }
            let lines =
                series.showing("repeating a failure in the old version", || self.repeat(&series, saved, aim))?;
            let note = lines.first().map(|it| format!("in the old version, {it}"));
            let ledger = series.ledger();
            let Some(done) = ledger.failures.iter().find(|done| done.verdict.is(aim)) else {
                match saved.bug {
                    Some(bug) => evidence.unmeasured.extend(note.map(|note| (bug, note))),
                    None => evidence.notes.extend(note.filter(|_| !saved.name.is_empty())),
                }
                continue;
            };
            let Some(mut known) = Known::new(done, saved.examination.as_ref(), old.session())? else { continue };
            if let Some(runs) = saved.examination.as_ref().map(|it| it.certain_runs).filter(|it| *it >= CERTAIN_RUNS) {
                known.old = Tally::of_certain(runs, done, aim);
                known.is_counted_by_search = true;
            }
            if let Some(Counted { old, new }) = saved.counted {
                known.old = Tally::continuing(old);
                known.new = Tally::continuing(new);
            }
            known.bug = saved.bug;
            evidence.known.push(known);
        }
        Ok(series)
    }

    /// Makes one `saved` failure happen again, if it can. Returns lines on what happened.
    fn repeat(&self, series: &Series<'_>, saved: &Saved, aim: &Aim) -> Result<Vec<String>, Error> {
        if aim.is_simulated {
            return match retry::saved(series, saved) {
                Err(Error::Refused(why)) => Ok(vec![format!("{} could not be replayed: {why}", saved.name)]),
                other => other,
            };
        }
        // A failure in real time has no replay. Its test runs until it fails.
        if identity::presence(aim.failure.as_ref(), series.target).is_none_or(|it| it == Presence::Selected) {
            let until = series.target.now() + self.time.mul_f64(tuning::FIND_SHARE);
            series.direct(until, (slice::from_ref(aim), &[]), &|_, tally| tally.any.failed > 0)?;
        }
        Ok(Vec::new())
    }

    /// Searches the old version until `end`, and repeats what has failed.
    fn find<'t>(
        &self,
        old: &'t dyn Target,
        end: Duration,
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Series<'t>, Error> {
        let session = old.session();
        let search = || {
            let until = share(old, end, 0.5);
            let survey =
                self.search((old, old.tests()?), ("survey", self.seed), until, (tuning::SURVEY_RUNS, false))?;
            if !survey.failures.is_empty() || self.most_runs as u64 <= tuning::SURVEY_RUNS.min(survey.runs) {
                return Ok(survey);
            }
            let seed = self.seed.wrapping_add(tuning::SURVEY_RUNS);
            let more = self.search((old, old.tests()?), ("search", seed), end, (tuning::MOST_OLD_RUNS, true))?;
            Ok::<_, Error>(Searched { runs: survey.runs + more.runs, ..more })
        };
        let Searched { failures, runs, unfinished } =
            session.options.observer.phase("searching the old version", search)?;
        evidence.old_runs = runs;
        let (simulated, real): (Vec<_>, Vec<_>) = failures.into_iter().partition(|(done, _)| done.run.seed.is_some());
        let mut found = Vec::new();
        for (done, examination) in simulated {
            let lacks_cause =
                done.verdict.provocation.lacked_time && done.verdict.deciding.is_none() && !done.outcome.is_lab;
            let saved = done.to_saved(session)?.map(|it| Saved::new(String::new(), it, Some(done.origin(session))));
            found.extend(saved.map(|saved| Saved { examination: (!lacks_cause).then_some(examination), ..saved }));
            let _ = fs::remove_dir_all(done.folder);
        }
        let series = self.retry((old, "found"), &found, change, evidence)?;
        // A failure in real time cannot be replayed.
        real.into_iter().filter(|_| found.is_empty()).for_each(|(done, _)| series.add(done));
        evidence.saved = found;
        // If the search has not finished each test, one run of all would take longer than the search may.
        let is_short = unfinished.is_empty() || runs == 0;
        if series.ledger().failures.is_empty() && is_short && !session.is_interrupted() {
            // The tests may fail only when all of them run, or may not be recorded.
            let whole = run_whole(&series)?;
            if whole.outcome.reports.is_empty() && whole.outcome.end != End::Interrupted {
                let why = match old.tests()?.is_empty() && old.doc_tests().is_some() {
                    true => Some("the command selects no test other than doc tests, which are not compared".into()),
                    false => whole.outcome.unrecorded.first().map(ToString::to_string),
                };
                evidence.unrecorded = Some(why.unwrap_or_else(|| whole.outcome.end.to_string()));
            } else {
                series.add(whole);
            }
        }
        Ok(series)
    }

    /// Adds the further failures of `series` to the known ones, if there is none yet or the change touches them.
    fn follow_others(&self, series: &Series<'_>, change: &Change, evidence: &mut Evidence) -> Result<(), Error> {
        let (session, all) = (series.target.session(), &mut evidence.known);
        for done in series.ledger().failures.iter() {
            let is_known = |known: &Known| {
                known.cause == done.verdict.cause() && known.saved.failure().is_some_and(|it| done.verdict.may_have(it))
            };
            if all.len() < tuning::MAX_FAILURES
                && !all.iter().any(is_known)
                && let Some(known) = Known::new(done, None, session)?
                && (all.is_empty()
                    || done.verdict.is_proved() && self.aim(&known, session, &change.reversed()).is_touched())
            {
                all.push(known);
            }
        }
        Ok(())
    }

    fn measure(&self, series: &Series<'_>, known: &mut Known, aim: &Aim, until: Duration) -> Result<(), Error> {
        if known.is_counted_by_search {
            return Ok(());
        }
        let is_enough = |_, tally: &Tally| tally.same.is_measured() || tally.any.runs >= tuning::MOST_OLD_RUNS;
        let direct = || series.direct(until, (slice::from_ref(aim), slice::from_ref(&known.old)), &is_enough);
        known.old = series.showing("measuring the old version", direct)?.swap_remove(0);
        Ok(())
    }
}
