//! Looks for what a change has left of a flaky failure that its directed runs no longer show.
//!
//! Those runs only tell the two versions apart. A partial fix passes them, if it leaves a far rarer way to fail.

use std::cmp::Reverse;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use peerscope_explore::aim::{self, Aim};
use peerscope_explore::evidence;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::Error;
use peerscope_run::supervisor::End;

use super::ease::{last_part_of, tests_of};
use super::{Comparison, Evidence, GeneralSearch, Known, Searched, TestRuns, share};
use crate::campaign::{Campaign, Done, Next, Strategy};
use crate::series::{Series, Try};

/// With fewer runs, even a failure of every second run could have been missed.
const LEAST_RUNS_FOR_BOUND: u64 = 5;

/// How far a general search has got with the test of a failure that is gone, without any failure.
pub(crate) struct Remainder {
    pub(crate) test: String,
    pub(crate) runs: u64,
}

impl Remainder {
    /// Returns N if a failure of more than 1 in N such runs would have shown, at 95% confidence.
    pub(crate) fn rarer_than(&self) -> Option<u64> {
        (self.runs >= LEAST_RUNS_FOR_BOUND).then(|| evidence::highest_rate(self.runs).recip() as u64)
    }
}

impl Known {
    /// Whether it seems gone, but depends on chance, so that a rarer form of it may be left.
    pub(super) fn may_have_remainder(&self) -> bool {
        // The steps of a scenario may fail every time, however rarely a search draws them.
        let depends_on_chance = !self.is_unconditional() || self.saved.has_steps();
        self.is_gone() && depends_on_chance && self.observed.missing_test.is_none()
    }

    /// Returns how many general runs its test should pass: several times as many as finding it took, if it is rare.
    fn wanted_runs(&self) -> u64 {
        // No search may have counted its runs. It would need at least as many as the directed ones.
        let directed = self.old.same.runs / self.old.same.failed.max(1);
        let to_find = self.runs_to_find.max(directed);
        if to_find >= tuning::RARE_RUNS { to_find.saturating_mul(tuning::REMAINDER_FACTOR) } else { 0 }
    }
}

impl Comparison {
    /// Preempts tasks near the failure of each of these `aims` in many ways, and adds the runs to `series`. Returns how many
    /// have passed.
    pub(super) fn reorder(&self, series: &Series<'_>, aims: &[&Aim]) -> Result<u64, Error> {
        if aims.is_empty() {
            return Ok(0);
        }
        let reorderings = Reorderings {
            series,
            aims,
            most_runs: self.most_runs.min(tuning::REORDERED_RUNS),
            earlier_failures: series.ledger().failures.len(),
            passed: AtomicU64::default(),
        };
        let until = series.target.now() + self.time.mul_f64(tuning::REORDERED_SHARE);
        let campaign = Campaign::new(series.target).workers(self.workers).until(until);
        series.showing("reordering its tasks", || campaign.run(&reorderings, &|| {}))?;
        Ok(reorderings.passed.into_inner())
    }

    /// Continues the general search for the test of each rare failure that seems gone, and adds its failures to `series`.
    /// Notes in `evidence` how many runs the test of each flaky failure has passed.
    ///
    /// `aims` locates the known failures, `so_far` has the runs of the short search, and the comparison stops at `end`.
    pub(super) fn search_for_remainders(
        &self,
        series: &Series<'_>,
        aims: &[Aim],
        so_far: &Searched,
        evidence: &mut Evidence,
        end: Duration,
    ) -> Result<(), Error> {
        let target = series.target;
        let end = share(target, end, tuning::REMAINDER_SHARE);
        let due = rarest_of_each_test(&evidence.known);
        for (position, &index) in due.iter().enumerate() {
            let aim = &aims[index];
            let test = aim.test().unwrap_or("the command");
            let wanted = evidence.known[index].wanted_runs();

            // 1. Search, with an equal part of the time that is left. Any other failure of the test would end that at once.
            let mut passed = so_far.runs_of(aim.test());
            let needs_more = |passed: &TestRuns| passed.runs < wanted && !passed.is_deterministic;
            if needs_more(&passed) && !has_test_failed(series, aim) {
                let until = share(target, end, 1.0 / (due.len() - position) as f64);
                let more = self.search_test(series, aim, index, wanted - passed.runs, until)?;
                evidence.suite_runs += more.runs;
                evidence.has_excused_suite_run |= more.has_excused_run;
                passed.add(more);
            }

            // 2. Say how far it has got.
            if has_test_failed(series, aim) {
                if needs_more(&passed) && series.cause_of(aim).is_none() {
                    evidence.notes.push(format!("not checked: a rarer failure of {test}, which fails in another way"));
                }
                continue;
            }
            if needs_more(&passed) {
                let runs = format!("{} of the {wanted} runs that its rare failure calls for", passed.runs);
                evidence.notes.push(format!("the search of {test} had {runs}; {}", self.advice()));
            }
            if !passed.is_deterministic {
                evidence.known[index].observed.remainder = Some(Remainder { test: test.into(), runs: passed.runs });
            }
        }
        Ok(())
    }

    /// Gives the test of `aim`, the known failure with this `index`, these general `runs` unless it fails or the time is
    /// `until`. Adds a failure to `series`.
    fn search_test(
        &self,
        series: &Series<'_>,
        aim: &Aim,
        index: usize,
        runs: u64,
        until: Duration,
    ) -> Result<TestRuns, Error> {
        let target = series.target;
        let tests = tests_of(aim, target)?;
        if tests.is_empty() || target.session().is_interrupted() {
            return Ok(TestRuns::default());
        }
        let search = GeneralSearch {
            tests,
            name: &format!("remainder-{index}"),
            // Continue after the seeds that the short search has used.
            seed: self.seed.wrapping_add(tuning::GENERAL_RUNS),
            end: until,
            runs_per_test: runs,
            until_failure: true,
            last_part: last_part_of(aim),
        };
        let observer = target.session().options.observer;
        let searched = observer.phase("searching for a rarer failure", || self.search(target, search))?;
        let runs = searched.runs_of(aim.test());
        for (done, _) in searched.failures {
            series.add(done);
        }
        Ok(runs)
    }
}

/// Returns the index of the rarest failure of each test, among those that may have a remainder.
///
/// It leaves out a failure that needs other tests in its process, because runs of its test alone say nothing about that.
fn rarest_of_each_test(all: &[Known]) -> Vec<usize> {
    let mut candidates = Vec::from_iter((0..all.len()).filter(|index| all[*index].may_have_remainder()));
    candidates.sort_by_key(|index| Reverse(all[*index].wanted_runs()));

    let mut tests = Vec::new();
    let mut rarest = Vec::new();
    for index in candidates {
        let Some(failure) = all[index].saved.failure() else { continue };
        let test = (&failure.package, &failure.test);
        if failure.others.is_empty() && !tests.contains(&test) {
            tests.push(test);
            rarest.push(index);
        }
    }
    rarest
}

/// Whether the test of `aim` has failed in any way in `series`.
fn has_test_failed(series: &Series<'_>, aim: &Aim) -> bool {
    series.ledger().failures.iter().any(|done| done.verdict.owner.test.as_deref() == aim.test())
}

/// Ends at the first failure that the series has not had before.
struct Reorderings<'a> {
    series: &'a Series<'a>,
    aims: &'a [&'a Aim],
    most_runs: usize,
    earlier_failures: usize,
    passed: AtomicU64,
}

impl Strategy for Reorderings<'_> {
    type Key = ();

    fn next(&self, turn: usize) -> Result<Next<()>, Error> {
        let series = self.series;
        let has_failed = series.ledger().failures.len() > self.earlier_failures;
        if has_failed || turn >= self.most_runs {
            return Ok(Next::End);
        }
        let aim = self.aims[turn % self.aims.len()];
        let plan = aim::reordering(aim, series.provoker.search().seen(), series.next_seed());
        Ok(Next::Run((), series.job(Try::Fresh(aim, &plan)).into()))
    }

    fn finished(&self, (): (), done: Result<Done, Error>) -> Result<(), Error> {
        if let Some(done) = self.series.unless_set_aside(done)? {
            if done.outcome.end == End::Status(0) && !done.verdict.has_failed() {
                self.passed.fetch_add(1, Relaxed);
            }
            self.series.add(done);
        }
        Ok(())
    }
}
