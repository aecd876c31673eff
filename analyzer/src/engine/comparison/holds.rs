//! Tries whether a change has only narrowed a race: holds up one task for a long time, at each line in turn.
//!
//! A right fix orders the tasks, so no pause brings the race back. A long pause can break a test in many other ways, so
//! only the known failure counts here.

use std::sync::Mutex;
use std::time::Duration;
use std::{fs, mem, slice};

use super::Comparison;
use crate::engine::campaign::{Campaign, Done, Next, Strategy};
use crate::engine::judge::Policy;
use crate::engine::provoker::Provoker;
use crate::engine::series::{Series, Try};
use crate::explore::aim::Aim;
use crate::explore::search::{Means, Search};
use crate::explore::steering;
use crate::explore::tuning::confirm as tuning;
use crate::parallel::lock;
use crate::runner::supervisor::End;
use crate::runner::target::{Allowance, Target};
use crate::runner::{Error, cache};

/// As many events take about as long as the start of a process, and as a run that is set aside.
const COST_OF_START: usize = 5_000;
const COST_OF_LOST_RUN: usize = 250_000;

impl Comparison {
    /// Stops the task that was late in a failure. Returns its line, and whether the test passes without waiting for it.
    /// There is no result if the test does not get there, or if it waits for the task.
    pub(super) fn hold(&self, target: &dyn Target, aim: &Aim) -> Result<Option<(String, bool)>, Error> {
        let Some((at, plan)) = aim.holding() else { return Ok(None) };
        let provoker =
            Provoker::new(target.session(), Policy::Lenient, Means::Both, steering::Strategy::Steered, Vec::new());
        let each = self.time.mul_f64(tuning::RECHECK_SHARE);
        let series = self.series(target, "held", provoker.shrinking_for(Duration::ZERO));
        let series = series.allowing(Allowance { each, until: Duration::MAX });
        let Done { outcome, verdict, .. } = series.run(Try::With(aim, &plan))?;
        let _ = fs::remove_dir_all(self.directory.join("held"));
        let has_waited = outcome.tests.iter().any(|test| test.duration_ns >= Some(plan[0].rule.duration_ns));
        let is_shown = verdict.provocation.injected > 0 && !has_waited && outcome.end != End::Interrupted;
        Ok(is_shown.then_some((at, outcome.end == End::Status(0))))
    }

    /// Adds the failure of `aim` to `series` if a long pause brings it back. A run of its test has `taken` so long.
    pub(super) fn try_holds(
        &self,
        series: &Series<'_>,
        aim: &Aim,
        taken: Duration,
        until: Duration,
    ) -> Result<(), Error> {
        let provoker = self.provoker(series.target, slice::from_ref(aim)).ignoring_others().assuming_flaky();
        let least = self.time.mul_f64(tuning::ONE_HOLD_SHARE).min(tuning::MAX_HOLD_SHARE);
        let each = (taken * tuning::HOLD_GROWTH).max(least);
        let held = self
            .series(series.target, &format!("holds-{}", cache::key(format!("{:?}", aim.failure))), provoker)
            .allowing(Allowance { each, until: Duration::MAX });
        // These runs get no second opinion, so they must not overlap if earlier ones have disturbed each other.
        let workers = if lock(&series.target.session().examined).adaptations > 0 { 1 } else { self.workers };
        Holds::new(&held, aim, &series.provoker.search(), self.most_runs).run(workers, until)?;
        held.others().excused.iter().for_each(|(_, folder)| _ = fs::remove_dir_all(folder));
        mem::take(&mut *held.failures()).into_iter().for_each(|done| series.add(done));
        Ok(())
    }
}

struct Holds<'a> {
    /// Its judge knows only the failure of `aim`.
    series: &'a Series<'a>,
    aim: &'a Aim,
    /// What earlier runs have shown of the test.
    search: &'a Search,
    most_runs: usize,
    /// Each length of a pause in ns, with the cost of its runs in events. A long pause is expensive if the test polls
    /// meanwhile, so the lengths share the cost, and not the runs.
    lengths: Mutex<Vec<(u64, usize)>>,
}

impl<'a> Holds<'a> {
    fn new(series: &'a Series<'a>, aim: &'a Aim, search: &'a Search, most_runs: usize) -> Holds<'a> {
        let lengths = Vec::from_iter(aim.lengths_of_holds(search.seen()).into_iter().map(|ns| (ns, 0)));
        let most_runs = most_runs.min(tuning::HOLDS_PER_LINE * search.lines_to_hold()).min(tuning::MOST_HOLDS);
        Holds { series, aim, search, most_runs, lengths: Mutex::new(lengths) }
    }

    /// Ends at the first run with the failure, which is then in the series.
    fn run(&self, workers: usize, until: Duration) -> Result<(), Error> {
        Campaign::new(self.series.target).workers(workers).until(until).run(self, &|| {})
    }
}

impl Strategy for Holds<'_> {
    /// The position of its length.
    type Key = usize;

    fn next(&self, turn: usize) -> Result<Next<Self::Key>, Error> {
        let lengths = lock(&self.lengths);
        let cheapest = lengths.iter().enumerate().min_by_key(|(_, (_, cost))| *cost);
        let is_due = turn < self.most_runs && self.series.failures().is_empty();
        let Some((position, (ns, _))) = cheapest.filter(|_| is_due) else { return Ok(Next::End) };
        let plan = self.search.plan_holding(self.aim, self.series.next_seed(), *ns);
        Ok(Next::Run(position, self.series.job(Try::Fresh(self.aim, &plan)).into()))
    }

    fn finished(&self, position: usize, done: Result<Done, Error>) -> Result<(), Error> {
        let whole = done.as_ref().ok().filter(|done| done.outcome.end != End::Interrupted);
        let events = whole.map_or(COST_OF_LOST_RUN, |done| done.outcome.traces.iter().map(|trace| trace.len()).sum());
        lock(&self.lengths)[position].1 += COST_OF_START + events;
        match done {
            // The pause has led the test to something that cannot be simulated.
            Err(Error::Refused(_)) => Ok(()),
            done => done.map(|done| self.series.add(done)),
        }
    }
}
