//! Runs a simulated Cargo command: each test in a process of its own, several at a time, with the results in order.

mod unit;

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};

use self::unit::Execution;
use super::parts::files::Folders;
use super::{Launcher, Run};
use crate::runner::Error;
use crate::runner::captured::{OUTPUT, Tail};
use crate::runner::cargo::process::Ending;
use crate::runner::cargo::suite::Suite;
use crate::runner::outcome::{NO_MATCH, Outcome};
use crate::runner::place::Place;
use crate::runner::private;
use crate::runner::recording::{Unrecorded, listed};
use crate::runner::simulation::refusal;
use crate::runner::supervisor::End;

/// The status with which Cargo fails.
const FAILED: End = End::Status(101);

/// In a search, a test sits out one run for each so much CPU time that it takes, so that a few long tests leave time for
/// the others.
const TIME_PER_RUN: Duration = Duration::from_millis(30);
/// A test with one thread has no other order, but its seed still decides hashes and random numbers.
const RUNS_PER_TURN_ALONE: u64 = 16;

pub(super) struct Rust {
    pub(super) suite: Suite,
    /// By the index of a unit.
    known: Vec<Mutex<Known>>,
    /// A unit that must run alone holds this for writing, and all others for reading.
    gate: RwLock<()>,
    /// How many units are running, and whether that has ever been more than one.
    running: AtomicUsize,
    has_overlapped: AtomicBool,
}

/// What the runs so far have shown about a unit.
#[derive(Default)]
struct Known {
    /// Why it cannot be simulated.
    refusal: Option<String>,
    /// The CPU time of its latest run.
    cpu_time: Duration,
    has_one_thread: bool,
    has_failed: bool,
    /// Whether it has failed only beside other tests.
    runs_alone: bool,
    /// Whether further runs have confirmed one of its failures. Shrinking repeats a failure too often to check each.
    fails_by_itself: bool,
}

impl Known {
    /// In one of how many runs of a search it takes part.
    fn period(&self) -> u64 {
        let by_time = 1 + self.cpu_time.div_duration_f64(TIME_PER_RUN) as u64;
        if self.has_failed { 1 } else { by_time * if self.has_one_thread { RUNS_PER_TURN_ALONE } else { 1 } }
    }
}

impl Rust {
    pub(super) fn new(suite: Suite) -> Rust {
        let (gate, running, has_overlapped) = Default::default();
        Rust { known: suite.units.iter().map(|_| Mutex::default()).collect(), suite, gate, running, has_overlapped }
    }

    fn known(&self, index: usize) -> MutexGuard<'_, Known> {
        self.known[index].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Those of `units` whose turn it is in a search. The cheapest takes part in every run.
    fn in_turn(&self, units: Vec<usize>, seed: u64) -> Vec<usize> {
        let periods = Vec::from_iter(units.into_iter().map(|index| (index, self.known(index).period())));
        let shortest = periods.iter().map(|(_, period)| *period).min().unwrap_or(1);
        let is_due =
            |(index, period): &(usize, u64)| seed.wrapping_add(*index as u64).is_multiple_of(period / shortest);
        periods.into_iter().filter(is_due).map(|(index, _)| index).collect()
    }

    pub(super) fn has_test(&self, name: &str) -> bool {
        self.suite.units.iter().any(|unit| unit.test.as_deref() == Some(name))
    }

    /// The refused ones of these units, grouped by their `cause`.
    fn by_cause(&self, units: &[usize], cause: impl Fn(&str) -> String) -> Vec<Unrecorded> {
        let entry = |index: &usize| {
            let tests = vec![self.suite.name(&self.suite.units[*index])];
            Some(Unrecorded { cause: cause(self.known(*index).refusal.as_ref()?), tests, packages: Vec::new() })
        };
        Unrecorded::by_cause(units.iter().filter_map(entry).collect())
    }
}

impl Launcher {
    /// Simulates the tests that `run` selects, apart from those that cannot be simulated.
    pub(super) fn simulate_rust(&self, rust: &Rust, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        if let Some(messages) = &rust.suite.build_failure {
            fs::write(place.path().join(OUTPUT), messages).map_err(Error::at(place.path()))?;
            return Ok(Outcome { build_failure: Some(Tail(messages.clone())), ..Outcome::new(FAILED) });
        }
        run.has_started.inspect(|flag| flag.store(true, Relaxed));
        let test = run.test.filter(|test| rust.has_test(test));
        let is_selected = |index: &usize| test.is_none() || rust.suite.units[*index].test.as_deref() == test;
        let selected = Vec::from_iter((0..rust.suite.units.len()).filter(is_selected));
        let possible = Vec::from_iter(selected.iter().copied().filter(|index| rust.known(*index).refusal.is_none()));
        let possible = match run.seed.filter(|_| run.is_provoked()) {
            Some(seed) => rust.in_turn(possible, seed),
            None => possible,
        };
        let mut outcome = self.run_units(rust, &possible, place, run)?;
        let advice = match self.checker.is_test {
            true => "; leave it out with `-- --skip NAME`",
            false => "; run it without --simulate",
        };
        outcome.left_out = rust.by_cause(&selected, |cause| format!("{}{cause}{advice}", refusal::PREFIX));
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
    ) -> Result<(), Error> {
        let units = Vec::from_iter((0..rust.known.len()).filter(|index| rust.known(*index).refusal.is_some()));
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
    fn run_units(&self, rust: &Rust, units: &[usize], place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let folders = Folders::appending(place, units.len(), self.echo(run))?;
        // A soak or a search has its limit to end a test that hangs. In a large suite it would hit an arbitrary test.
        let is_limit_per_test = self.options.first.is_some() || run.is_provoked();
        let begin = (!is_limit_per_test).then(Instant::now);
        let run_one = |position: usize| {
            let (own, index) = (folders.create(position)?, units[position]);
            let spent = begin.map_or(Duration::ZERO, |it| it.elapsed());
            let limit = self.options.time_limit.map_or(Duration::MAX, |it| it.saturating_sub(spent));
            let ending = Execution { launcher: self, rust, index, place: &own, run, limit }.run();
            let end = match ending.map_err(Error::at(own.path()))? {
                Ending::Recorded(end, _) => Some(end),
                Ending::Refused(cause) => {
                    rust.known(index).refusal = Some(cause);
                    private::create(&own.path().join(OUTPUT)).map_err(Error::at(own.path()))?;
                    None
                }
            };
            let outcome = end.map(|end| self.checker.check(&own, end)).transpose()?;
            if outcome.as_ref().is_some_and(|outcome| outcome.has_failed(&self.checker.settings.options)) {
                rust.known(index).has_failed = true;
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
}
