//! Tries whether a wait that the change has added only narrows a race: pauses one task at a time for longer than that.
//!
//! A long pause can break a test in many other ways, so only the known failure counts here.

use std::sync::Mutex;
use std::time::Duration;
use std::{fs, mem, slice};

use peerscope_explore::aim::Aim;
use peerscope_explore::search::Search;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::supervisor::End;
use peerscope_run::target::Allowance;
use peerscope_run::{Error, cache};
use peerscope_trace::parallel::lock;

use super::{Comparison, Paused};
use crate::campaign::{Campaign, Done, Next, Strategy};
use crate::series::{Series, Try};

impl Comparison {
    /// Pauses one task in each run, for one of these `lengths` in ns, until the time is `until`. Adds the known failure `aim`
    /// to `series` if that brings it back, and returns the counts of the other runs.
    pub(super) fn try_pauses(
        &self,
        series: &Series<'_>,
        aim: &Aim,
        lengths: &[u64],
        until: Duration,
    ) -> Result<Paused, Error> {
        let provoker = self.provoker(slice::from_ref(aim)).ignoring_others().assuming_flaky();
        let name = format!("pauses-{}", cache::key(format!("{:?}", aim.failure)));
        // A test that polls during a long pause could take all the time, and fill the disk.
        let each = until.saturating_sub(series.target.now()).min(tuning::LONGEST_PAUSED_RUN);
        let paused = self.series(series.target, &name, provoker).allowing(Allowance { each, until: Duration::MAX });
        // If tests have had to be run differently before, they may disturb each other. No later run would check a failure
        // here for that, so the runs must not overlap.
        let have_disturbed = lock(&series.target.session().examined).adaptations > 0;
        let workers = if have_disturbed { 1 } else { self.workers };

        let search = series.provoker.search();
        let most_runs = self.most_runs.min(tuning::PAUSES_PER_LINE * search.lines_to_hold());
        let pauses = Pauses { series: &paused, aim, search: &search, lengths, most_runs, results: Mutex::default() };
        Campaign::new(series.target).workers(workers).until(until).run(&pauses, &|| {})?;
        let results = *lock(&pauses.results);
        drop(search);

        // Only the runs with the known failure are of use to the report.
        let ledger = mem::take(&mut *paused.ledger());
        for done in ledger.excused {
            let _ = fs::remove_dir_all(done.folder);
        }
        for done in ledger.failures {
            series.add(done);
        }
        Ok(results)
    }
}

/// Ends at the first run with the failure, which is then in the series.
struct Pauses<'a> {
    /// Its judge knows only the failure of `aim`.
    series: &'a Series<'a>,
    aim: &'a Aim,
    /// What earlier runs have shown of the test.
    search: &'a Search,
    lengths: &'a [u64],
    most_runs: usize,
    results: Mutex<Paused>,
}

impl Strategy for Pauses<'_> {
    /// The length of the pause.
    type Key = u64;

    /// Returns a run that pauses one task. The turns go through the lengths again and again.
    fn next(&self, turn: usize) -> Result<Next<u64>, Error> {
        let is_due = turn < self.most_runs && self.series.ledger().failures.is_empty();
        if !is_due || self.lengths.is_empty() {
            return Ok(Next::End);
        }
        let ns = self.lengths[turn % self.lengths.len()];
        let plan = self.search.plan_holding(self.aim, self.series.next_seed(), ns);
        let job = self.series.job(Try::Fresh(self.aim, &plan));
        Ok(Next::Run(ns, job.into()))
    }

    /// Counts a run with a pause of `ns`. A pass counts only if the pause has taken place, and a failure that the pause
    /// itself excuses is counted apart.
    fn finished(&self, ns: u64, done: Result<Done, Error>) -> Result<(), Error> {
        let done = match done {
            // The pause has led the test to something that cannot be simulated.
            Err(Error::Refused(_)) => return Ok(()),
            done => done?,
        };
        let provocation = &done.verdict.provocation;
        if provocation.excused.is_some() {
            lock(&self.results).excused += 1;
        } else if done.outcome.end == End::Status(0) && provocation.injected > 0 {
            lock(&self.results).merge(Paused { passed: 1, excused: 0, longest_ns: ns });
        }
        self.series.add(done);
        Ok(())
    }
}
