//! The search of a suite: each test gets a search of its own, and a share of the time.
//!
//! A [`Suite`] has a `context`, which is fixed, and a `state`, which has an entry for each `test`. Further entries stand
//! for the runs in which several tests have a `shared` process. The other modules are functions of these.
//!
//! - `start` chooses the next run, and `jobs` gives it a seed and a plan.
//! - `finish` ends it: `results` learns from it, and `needs` says what its test needs next.
//! - `conclusion` completes the state for the report.

mod backlog;
mod clock;
mod conclusion;
mod context;
mod entries;
mod finish;
pub(crate) mod focus;
mod gaps;
mod jobs;
mod kind;
pub mod lost;
mod members;
pub(crate) mod memory;
mod needs;
mod neighbors;
mod options;
mod race;
mod results;
pub mod rules;
mod scenarios;
mod shared;
pub(crate) mod sightings;
mod start;
mod state;
pub mod test;

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;
use std::{fs, mem};

use peerscope_explore::shares::Grant;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::Error;
use peerscope_run::go::subtests;
use peerscope_run::target::{Target, TestId};
use peerscope_trace::parallel::lock;

use self::backlog::Demand;
use self::context::Context;
use self::kind::RunKind;
use self::memory::Remembered;
use self::shared::plain;
use self::state::Begun;
use self::test::{Role, Searched};
use super::campaign::{Campaign, Done, Next, Strategy};
use super::saved::{self, Examination, Saved};

pub(crate) use self::options::{OnFailure, Options};
pub use self::state::State;

pub struct Suite<'t> {
    context: Context<'t>,
    state: Mutex<State>,
}

impl<'t> Suite<'t> {
    /// Prepares a search of `tests`, which first try their `saved` failures. The clock starts now.
    pub fn new(target: &'t dyn Target, mut tests: Vec<TestId>, saved: &[Saved], options: Options) -> Suite<'t> {
        let saved = saved::aims(saved, target.session());
        let effort = options.effort(&tests);
        entries::sort_for_first_runs(&mut tests, target, &saved, &options.memory);

        let mut state = State::new(options.time, options.workers, &effort);
        let context = Context::new(target, options, saved, effort);
        for id in tests {
            entries::add_test(&context, &mut state, id, 1.0, None);
        }
        scenarios::update(&context, &mut state);
        Suite { context, state: Mutex::new(state) }
    }

    /// Searches until the time is over, or no test needs another run.
    ///
    /// Calls `on_overdue` if the check of a trace goes on long after all processes were stopped.
    pub fn search(&self, on_overdue: &dyn Fn()) -> Result<(), Error> {
        let Context { options, clock, .. } = &self.context;

        // The first runs may have a time of their own, before that of the search.
        self.state().shares.only_first = true;
        clock.begin_phase(options.first_runs);
        self.campaign().until(clock.end()).run(self, on_overdue)?;

        self.state().shares.only_first = false;
        let used_early = self.state().shares.time_used_early();
        clock.begin_phase(options.time.saturating_sub(used_early));
        // The search itself lasts until `stop`, which is after its end, so that a late failure can still be repeated.
        self.campaign().until(clock.stop()).stopped_at(clock.stop()).run(self, on_overdue)
    }

    fn campaign(&self) -> Campaign<'t> {
        let workers = self.context.options.workers;
        Campaign::new(self.context.target).workers(workers).suspending(workers + tuning::SUSPENDED)
    }

    /// Stores how far the search of each test has come, so that the next search continues there. Call it once.
    pub fn remember(&self) {
        let state = self.state();
        let mut searched = Vec::new();
        for (test, share) in state.entries() {
            if test.role != Role::Test {
                continue;
            }
            let remembered = Remembered {
                tally: test.tally(),
                // If no run has finished, the time that one has had without finishing is the best estimate.
                cost: share.usual().or(share.too_short).unwrap_or_default(),
                position: test.position,
                tried: test.provoker.search().tried(),
            };
            searched.push((&test.id, remembered));
        }
        self.context.options.memory.add(&searched);
    }

    /// Returns the time until the search ends, or `None` before that time has begun.
    pub fn left(&self) -> Option<Duration> {
        let state = self.state();
        if state.shares.only_first { None } else { Some(self.context.clock.left()) }
    }

    pub fn elapsed(&self) -> Duration {
        self.context.clock.elapsed()
    }

    /// The results so far. No run can begin or end while they are locked.
    pub fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Returns the final results, with all gaps, and with a verdict for the tests that needed more runs.
    pub(crate) fn conclude(&self) -> MutexGuard<'_, State> {
        let mut state = self.state();
        conclusion::conclude(&self.context.options, &mut state);
        state
    }

    /// Concludes the search, and takes the first run of each failure that counts out of the results. Each comes with what a
    /// comparison can reuse about it.
    pub(crate) fn take_failures(&self) -> Vec<(Done, Examination)> {
        let mut state = self.conclude();
        let mut all = Vec::new();
        for test in &mut state.tests {
            if !test.has_counting_failure() {
                continue;
            }
            for done in mem::take(&mut test.ledger.failures) {
                let examination = test.sightings.examination(&done.verdict);
                all.push((done, examination));
            }
        }
        all
    }
}

impl Strategy for Suite<'_> {
    type Key = Begun;

    /// Returns a new run or a suspended one for a free worker, or tells it to wait. With `until_failure`, the first certain
    /// failure ends the search.
    fn next(&self, _: usize) -> Result<Next<Begun>, Error> {
        let context = &self.context;
        loop {
            let mut state = self.state();
            let now = context.clock.now();
            if context.options.until_failure && state.tests.iter().any(Searched::has_certain_failure) {
                return Ok(Next::End);
            }

            // 1. Find the entry whose turn it is, unless it is time to examine a failed scenario.
            if let Some(examination) = start::examination(context, &mut state, Demand::Busy) {
                return Ok(examination);
            }
            let turn = match start::grant(context, &mut state, now) {
                Some(Grant::Start(turn)) => turn,
                Some(Grant::Resume(number, end)) => return Ok(Next::Resume(number, end)),
                None => return Ok(start::examination(context, &mut state, Demand::Idle).unwrap_or(Next::Wait)),
            };

            // 2. Plan its run. An entry for several tests may have none left, and another one then gets the turn.
            let Some((kind, job)) = start::plan_run(context, &mut state, turn) else {
                start::retire(&mut state, turn);
                continue;
            };

            return Ok(start::begin(&mut state, turn, kind, job, now));
        }
    }

    fn slice(&self, begun: &Begun) -> Option<Duration> {
        if begun.kind == RunKind::Survey { None } else { begun.turn.slice }
    }

    /// Returns whether to keep a long first run for later. It is stopped instead if its subtests can be searched one by one.
    /// That does not apply in the phase that has only first runs.
    fn suspend(&self, begun: &Begun, number: usize, used: Duration) -> bool {
        let mut state = self.state();
        let index = begun.turn.test;
        let has_subtests = state.tests[index].can_list_subtests() && begun.folder.join(subtests::FILE).exists();
        let is_long = used > self.context.part_of_time(tuning::SHARE_BEFORE_SUBTESTS);
        if has_subtests && is_long && !state.shares.only_first {
            return false;
        }
        state.shares.suspend(index, number, used);
        // The test may be slow only in a simulation, so try it in real time too.
        plain::add_entry(&self.context, &mut state, index);
        true
    }

    /// Adds the `result` of a run to the state, and plans what follows from it. Returns an error that ends the search.
    fn finished(&self, begun: Begun, result: Result<Done, Error>) -> Result<(), Error> {
        let context = &self.context;
        let mut state = self.state();

        // 1. Note that the run is over, and how long it was.
        let times = finish::measure(&context.clock, &state, &begun, result.as_ref().ok());
        let open = state.close_run(&begun);

        // 2. Learn from its result, and charge its entry for the time.
        let learned = finish::learn(context, &mut state, &begun, open, result)?;
        finish::charge(&mut state, &begun, learned.ending, &times);

        // 3. Plan the runs that follow from it.
        finish::follow_up(context, &mut state, &begun, times.took);

        // 4. Remove its files, unless the report needs them. The other workers need not wait for that.
        drop(state);
        if !learned.keeps_files {
            let _ = fs::remove_dir_all(begun.folder);
        }
        Ok(())
    }
}
