//! Runs one test of a simulated Cargo command, and makes sure that a failure is not our own doing.
//!
//! There are two ways in which it could be. Tests run in parallel processes, so a `static` lock no longer keeps them from
//! using the same file at once. And the simulation differs from a real machine, for example in how long computing takes.

use std::process::Stdio;
use std::sync::PoisonError;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{fs, io};

use peerscope_format::header::StopReason;

use super::RustTarget;
use crate::report::escape::clip;
use crate::runner::captured::OUTPUT;
use crate::runner::cargo::process::{self, Ending, Process};
use crate::runner::os::{self, Job};
use crate::runner::place::Place;
use crate::runner::scratch::Scratch;
use crate::runner::supervisor::{End, Supervisor, wait};
use crate::runner::target::Run;
use crate::runner::{private, simulation};

/// A test fails only in simulation if it fails with this many other seeds, and passes as often in real time. A slow test
/// gets the smaller number.
const COMPARISONS: std::ops::RangeInclusive<u64> = 1..=8;
const COMPARISON_TIME: Duration = Duration::from_secs(10);

/// One execution of the unit at `index`, and of the `others` that share its process.
#[derive(Clone, Copy)]
pub(super) struct Execution<'a> {
    pub(super) target: &'a RustTarget,
    pub(super) index: usize,
    pub(super) others: &'a [usize],
    pub(super) place: &'a Place,
    pub(super) run: &'a Run<'a>,
    /// In real time.
    pub(super) limit: Duration,
}

impl Execution<'_> {
    pub(super) fn run(self) -> io::Result<Ending> {
        let (Execution { target: rust, index, .. }, unit) = (self, &self.target.suite.units[self.index]);
        // A run in real time cannot be repeated to see whether another test disturbed it.
        let is_alone = self.run.seed.is_none() || unit.is_serial || rust.known(index).runs_alone;
        let mut ending = if is_alone {
            let _alone = rust.gate.write().unwrap_or_else(PoisonError::into_inner);
            self.once()?
        } else {
            let _shared = rust.gate.read().unwrap_or_else(PoisonError::into_inner);
            rust.has_overlapped.fetch_or(rust.running.fetch_add(1, Relaxed) > 0, Relaxed);
            (self.once(), rust.running.fetch_sub(1, Relaxed)).0?
        };
        let Some(doubts) = ending.take_doubts().filter(|_| !rust.known(index).fails_by_itself) else {
            return Ok(ending);
        };
        let may_be_disturbed = doubts.uses_files && !is_alone && rust.has_overlapped.load(Relaxed);
        if !may_be_disturbed && doubts.real_time.is_none() {
            return Ok(ending);
        }
        let (_alone, failure) = (rust.gate.write().unwrap_or_else(PoisonError::into_inner), clip(&doubts.failure, 200));
        // A parallel run may have examined the same test meanwhile.
        if let Some(cause) = rust.known(index).refusal.clone() {
            return Ok(Ending::Refused(cause));
        }
        if may_be_disturbed {
            self.place.clear(&[]);
            ending = self.once()?;
            if ending.has_passed() && !std::mem::replace(&mut rust.known(index).runs_alone, true) {
                let name = rust.suite.name(unit);
                let observer = rust.session.options.observer;
                observer.note(&format!("{name} failed beside other tests ({failure})"));
                observer
                    .note("it passed alone with the same seed, and now runs alone; it may share a file or a socket");
            }
            if ending.take_doubts().is_none() {
                return Ok(ending);
            }
        }
        if doubts.real_time.map_or(Ok(false), |limit| self.fails_only_in_simulation(limit))? {
            return Ok(Ending::Refused(format!("it passes in real time, but fails with each seed tried ({failure})")));
        }
        rust.known(index).fails_by_itself = true;
        Ok(ending)
    }

    /// Alternates between other seeds and real time, without injections. Each run in real time has this `limit`.
    fn fails_only_in_simulation(self, limit: Duration) -> io::Result<bool> {
        let (begin, directory) = (Instant::now(), self.place.path().join("control"));
        let control = |seed, limit| {
            let place = Place::new(Some(&directory), "".as_ref()).map_err(io::Error::other)?;
            let ending =
                Execution { place: &place, run: &Run { seed, variables: &[], ..*self.run }, limit, ..self }.once();
            fs::remove_dir_all(&directory).and(ending)
        };
        for round in COMPARISONS.take_while(|round| round == COMPARISONS.start() || begin.elapsed() < COMPARISON_TIME) {
            let seed = self.run.seed.map(|seed| seed.wrapping_add(round));
            if control(seed, self.limit)?.take_doubts().is_none() || !control(None, limit)?.has_passed() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) fn once(self) -> io::Result<Ending> {
        let Execution { target: rust, index, others, place, run, limit } = self;
        let session = &rust.session;
        let group = [&[index], others].concat();
        let mut command = rust.suite.command_of_group(&group, run.number);
        command.envs(place.variables().map_err(io::Error::other)?);
        command
            .envs(simulation::variables(run.seed, run.number))
            .envs(run.variables.iter().map(|(name, value)| (name, value)));
        if run.is_provoked() {
            // A backtrace takes longer than most tests, and shrinking repeats a failure hundreds of times.
            command.env("RUST_BACKTRACE", "0");
        }
        let output = private::create(&place.path().join(OUTPUT))?;
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        let (scratch, stall) = (Scratch::apply(&mut command), session.options.stall);
        let mut process = Process::prepare_group(&mut command, (&rust.suite, &group), place.path(), run.seed, stall)?;
        let job = match run.seed {
            Some(_) => os::with_fixed_addresses(|| Job::unprepared(command))?,
            None => Job::background(command, &session.signals)?,
        };
        let mut supervisor = Supervisor::new(run.seed.is_none().then_some(stall), session.options.observer);
        let (stopped, status) = process.serve(|process| {
            let mut watchdog = process.watchdog(job.id());
            let stopped = wait(&job, || {
                if session.must_stop(run, process.elapsed()) {
                    supervisor.kill(place, &job, StopReason::Signal);
                    return Some(Ok(End::Interrupted));
                }
                let end = supervisor.enforce(place, &job, limit).map(|end| match (end, session.options.time_limit) {
                    (End::TookTooLong(_), Some(all)) => End::TookTooLong(all),
                    _ => end,
                });
                end.map(Ok).or_else(|| watchdog().inspect(|_| job.kill()).map(Err))
            });
            if others.is_empty() {
                rust.known(index).cpu_time = process::cpu_time(job.id()).unwrap_or_default();
            }
            (stopped, job.finish())
        });
        if others.is_empty() {
            rust.known(index).has_one_thread = process.threads() == 0;
        }
        rust.known(index).has_written |= process.has_written();
        let ending = match stopped.unwrap_or(Ok(End::Status(status?))) {
            Ok(End::Interrupted) if run.allowance.is_some() => Ending::Recorded(End::Interrupted, None),
            Ok(end) => process.finish(job.id(), end)?,
            Err(cause) => Ending::Refused(cause),
        };
        if !matches!(ending, Ending::Recorded(End::Status(_), _)) {
            scratch.clear();
        }
        Ok(ending)
    }
}
