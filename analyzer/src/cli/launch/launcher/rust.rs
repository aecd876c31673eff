//! Runs a simulated Cargo command: each test in a process of its own, several at a time, with the results in order.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use peerscope_format::header::StopReason;

use super::parts::files::Folders;
use super::{Launcher, Run, wait};
use crate::cli::Failure;
use crate::cli::launch::captured::{OUTPUT, Tail};
use crate::cli::launch::cargo::process::{Ending, Process};
use crate::cli::launch::cargo::suite::Suite;
use crate::cli::launch::outcome::{NO_MATCH, Outcome};
use crate::cli::launch::place::Place;
use crate::cli::launch::private;
use crate::cli::launch::recording::{Unrecorded, listed};
use crate::cli::launch::scratch::Scratch;
use crate::cli::launch::simulation::{self, refusal};
use crate::cli::launch::supervisor::{End, Supervisor};
use crate::cli::os::Job;

/// The status with which Cargo fails.
const FAILED: End = End::Status(101);

/// In a search, a test takes part in one run for each so many steps that it takes, so that a few long tests leave time
/// for the others. This is about 50 ms of CPU time.
const STEPS_PER_RUN: u64 = 200_000;
/// A test with one thread has no other order, but its seed still decides hashes and random numbers.
const RUNS_PER_TURN_ALONE: u64 = 16;

pub(super) struct Rust {
    pub(super) suite: Suite,
    /// Why units cannot be simulated, by index, as far as any run has found.
    refused: Mutex<BTreeMap<usize, String>>,
    /// By index, in one of how many runs of a search a unit takes part. It is 1 until it has run, and once it has failed.
    periods: Mutex<BTreeMap<usize, u64>>,
}

impl Rust {
    pub(super) fn new(suite: Suite) -> Rust {
        Rust { suite, refused: Mutex::default(), periods: Mutex::default() }
    }

    fn refused(&self) -> MutexGuard<'_, BTreeMap<usize, String>> {
        self.refused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn periods(&self) -> MutexGuard<'_, BTreeMap<usize, u64>> {
        self.periods.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Those of `units` whose turn it is in a search, or all if it is nobody's.
    fn in_turn(&self, units: Vec<usize>, seed: u64) -> Vec<usize> {
        let periods = self.periods();
        let is_due = |index: &usize| seed.wrapping_add(*index as u64).is_multiple_of(*periods.get(index).unwrap_or(&1));
        Some(Vec::from_iter(units.iter().copied().filter(is_due))).filter(|due| !due.is_empty()).unwrap_or(units)
    }

    pub(super) fn has_test(&self, name: &str) -> bool {
        self.suite.units.iter().any(|unit| unit.test.as_deref() == Some(name))
    }

    /// The refused ones of these units, grouped by their `cause`.
    fn by_cause(&self, units: &[usize], cause: impl Fn(&str) -> String) -> Vec<Unrecorded> {
        let refused = self.refused();
        let entry = |index: &usize| {
            let tests = vec![self.suite.name(&self.suite.units[*index])];
            Some(Unrecorded { cause: cause(refused.get(index)?), tests, packages: Vec::new() })
        };
        Unrecorded::by_cause(units.iter().filter_map(entry).collect())
    }
}

impl Launcher {
    /// Simulates the tests that `run` selects, apart from those that cannot be simulated.
    pub(super) fn simulate_rust(&self, rust: &Rust, place: &Place, run: &Run<'_>) -> Result<Outcome, Failure> {
        if let Some(messages) = &rust.suite.build_failure {
            fs::write(place.path().join(OUTPUT), messages).map_err(Failure::at(place.path()))?;
            return Ok(Outcome { build_failure: Some(Tail(messages.clone())), ..Outcome::new(FAILED) });
        }
        run.has_started.inspect(|flag| flag.store(true, Relaxed));
        let test = run.test.filter(|test| rust.has_test(test));
        let is_selected = |index: &usize| test.is_none() || rust.suite.units[*index].test.as_deref() == test;
        let selected = Vec::from_iter((0..rust.suite.units.len()).filter(is_selected));
        let possible = Vec::from_iter(selected.iter().copied().filter(|index| !rust.refused().contains_key(index)));
        let possible = match run.seed.filter(|_| run.is_provoked()) {
            Some(seed) => rust.in_turn(possible, seed),
            None => possible,
        };
        let mut outcome = self.run_units(rust, &possible, place, run)?;
        outcome.left_out = rust.by_cause(&selected, |cause| self.options.refusal(cause, &self.command));
        if selected.is_empty() && rust.suite.doc_tests.passed + rust.suite.doc_tests.failed.len() == 0 {
            outcome.unrecorded.push(Unrecorded { cause: NO_MATCH.into(), ..Unrecorded::default() });
        }
        Ok(outcome)
    }

    /// Runs the tests that were left out of `outcome` in real time, and adds them to it.
    pub(super) fn finish_rust(
        &self,
        rust: &Rust,
        place: &Place,
        run: &Run<'_>,
        outcome: &mut Outcome,
    ) -> Result<(), Failure> {
        let units = Vec::from_iter(rust.refused().keys().copied());
        if units.is_empty() || self.is_interrupted() {
            return Ok(());
        }
        let real = self.run_units(rust, &units, place, &Run { seed: None, variables: &[], ..*run })?;
        if real.has_run_all {
            outcome.left_out.clear();
            outcome.real_time = rust.by_cause(&units, |cause| format!("{}{cause}", refusal::PREFIX));
        }
        outcome.has_run_all &= real.has_run_all;
        outcome.is_split |= !outcome.reports.is_empty();
        outcome.append(real);
        Ok(())
    }

    /// Adds the result of the doc tests, which have run with the build, to the run in `directory`.
    pub(crate) fn add_doc_tests(&self, directory: &Path, outcome: &mut Outcome) {
        let Some(doc_tests) = self.rust.as_ref().map(|rust| &rust.suite.doc_tests) else { return };
        if !doc_tests.failed.is_empty() {
            outcome.notes.push(format!("{} failed in real time", listed(&doc_tests.failed, "doc test")));
            outcome.append(Outcome::new(FAILED));
            let file = File::options().append(true).open(directory.join(OUTPUT));
            let _ = file.and_then(|mut file| file.write_all(doc_tests.output.as_bytes()));
        } else if doc_tests.passed > 0 {
            let cause = format!("doc tests are not simulated; {} passed", doc_tests.passed);
            outcome.real_time.push(Unrecorded { cause, ..Unrecorded::default() });
        }
    }

    /// Runs and checks these units, in real time if `run` has no seed, and leaves their files in `place`.
    fn run_units(&self, rust: &Rust, units: &[usize], place: &Place, run: &Run<'_>) -> Result<Outcome, Failure> {
        let (folders, begin) = (Folders::appending(place, units.len(), run.echo)?, Instant::now());
        let run_one = |position: usize| {
            let (own, index) = (folders.create(position)?, units[position]);
            let ending = self.run_unit(rust, index, &own, &Run { spent: begin.elapsed(), ..*run });
            let end = match ending.map_err(Failure::at(own.path()))? {
                Ending::Recorded(end) => Some(end),
                Ending::Refused(cause) => rust.refused().insert(index, cause).and(None),
            };
            let outcome = end.map(|end| self.checker.check(&own, end)).transpose()?;
            if outcome.as_ref().is_some_and(|outcome| outcome.has_failed(&self.checker.settings.options)) {
                rust.periods().insert(index, 1);
            }
            folders.add_output(position, end.unwrap_or(End::Status(0)))?;
            Ok(outcome)
        };
        let outcomes = self.run_each(units.len(), run, begin, run_one)?;
        let stop = self.reason_to_stop(begin).filter(|_| outcomes.len() < units.len());
        let is_split = outcomes.iter().flatten().count() > 1;
        let mut all = Outcome { is_split, has_run_all: stop.is_none(), ..Outcome::new(End::Status(0)) };
        for (position, mut outcome) in outcomes.into_iter().enumerate().filter_map(|(at, it)| Some((at, it?))) {
            folders.adopt(position, &mut outcome)?;
            outcome.tests.iter_mut().for_each(|test| test.ran_alone = true);
            all.append(outcome);
        }
        Ok(Outcome { end: stop.unwrap_or(all.end), ..all })
    }

    fn run_unit(&self, rust: &Rust, index: usize, place: &Place, run: &Run<'_>) -> io::Result<Ending> {
        let mut command = rust.suite.command(&rust.suite.units[index], &[], run.number);
        command.envs(place.variables().map_err(io::Error::other)?);
        command.envs(simulation::variables(run.seed)).envs(run.variables.iter().map(|(name, value)| (name, value)));
        if run.is_provoked() {
            // A backtrace takes longer than most tests, and shrinking repeats a failure hundreds of times.
            command.env("RUST_BACKTRACE", "0");
        }
        let output = private::create(&place.path().join(OUTPUT))?;
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        let scratch = Scratch::apply(&mut command);
        let process = Process::prepare(&mut command, (&rust.suite, index), place.path(), run.seed, self.options.stall)?;
        let job = Job::background(command, &self.signals)?;
        let limit = self.options.time_limit.map_or(std::time::Duration::MAX, |it| it.saturating_sub(run.spent));
        let mut supervisor = Supervisor::new(run.seed.is_none().then_some(self.options.stall));
        let supervise = || {
            let mut watchdog = process.watchdog(job.id());
            let stopped = wait(&job, || {
                if self.is_interrupted() {
                    supervisor.kill(place, &job, StopReason::Signal);
                    return Some(Ok(End::Interrupted));
                }
                let end = supervisor.enforce(place, &job, limit).map(|end| match (end, self.options.time_limit) {
                    (End::TookTooLong(_), Some(all)) => End::TookTooLong(all),
                    _ => end,
                });
                end.map(Ok).or_else(|| watchdog().inspect(|_| job.kill()).map(Err))
            });
            (stopped, job.finish())
        };
        let ((), (stopped, status)) = crate::parallel::both(|| process.serve(), supervise);
        let (steps, threads) = process.size();
        let period = (1 + steps / STEPS_PER_RUN) * if threads == 0 { RUNS_PER_TURN_ALONE } else { 1 };
        rust.periods().entry(index).or_insert(period);
        let ending = match stopped.unwrap_or(Ok(End::Status(status?))) {
            Ok(end) => process.finish(job.id(), end)?,
            Err(cause) => Ending::Refused(cause),
        };
        if let Ending::Refused(_) = ending {
            private::create(&place.path().join(OUTPUT))?;
        }
        if !matches!(ending, Ending::Recorded(End::Status(_))) {
            scratch.clear();
        }
        Ok(ending)
    }
}
