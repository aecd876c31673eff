//! Tries whether a change has only narrowed a race: holds up one task for a long time, at each line in turn.
//!
//! A right fix orders the tasks, so no pause brings the race back. A long pause can break a test in many other ways, so
//! only the known failure counts here.

use std::sync::Mutex;
use std::time::Duration;

use crate::engine::campaign::{Campaign, Done, Next, Strategy};
use crate::engine::series::{Series, Try};
use crate::explore::aim::Aim;
use crate::explore::search::Search;
use crate::explore::tuning::confirm as tuning;
use crate::parallel::lock;
use crate::runner::Error;
use crate::runner::supervisor::End;

/// As many events take about as long as the start of a process, and as a run that is set aside.
const COST_OF_START: usize = 5_000;
const COST_OF_LOST_RUN: usize = 250_000;

pub(super) struct Holds<'a> {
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
    pub(super) fn new(series: &'a Series<'a>, aim: &'a Aim, search: &'a Search, most_runs: usize) -> Holds<'a> {
        let lengths = Vec::from_iter(aim.lengths_of_holds(search.seen()).into_iter().map(|ns| (ns, 0)));
        let most_runs = most_runs.min(tuning::HOLDS_PER_LINE * search.lines_to_hold()).min(tuning::MOST_HOLDS);
        Holds { series, aim, search, most_runs, lengths: Mutex::new(lengths) }
    }

    /// Ends at the first run with the failure, which is then in the series.
    pub(super) fn run(&self, workers: usize, until: Duration) -> Result<(), Error> {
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
