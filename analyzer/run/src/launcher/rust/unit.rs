//! Runs one process of a simulated Cargo command.

use std::io;
use std::process::Stdio;
use std::sync::PoisonError;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use peerscope_format::header::StopReason;

use super::RustTarget;
use crate::captured::OUTPUT;
use crate::launcher::meter::Meter;
use crate::os::{self, Job};
use crate::place::Place;
use crate::rust::cargo::process::{Ending, Process};
use crate::rust::cargo::suite::Suite;
use crate::rust::cargo::template;
use crate::scratch::Scratch;
use crate::supervisor::{End, Supervisor, wait};
use crate::target::Run;
use crate::{private, simulation};

/// One execution of the unit at `index`, and of the `others` that share its process.
#[derive(Clone, Copy)]
pub(super) struct Execution<'a> {
    pub(super) target: &'a RustTarget,
    /// That of the target, or one with an edited binary.
    pub(super) suite: &'a Suite,
    pub(super) index: usize,
    pub(super) others: &'a [usize],
    pub(super) place: &'a Place,
    pub(super) run: &'a Run<'a>,
    /// In real time.
    pub(super) limit: Duration,
}

impl Execution<'_> {
    /// Waits for its turn. Processes run in parallel, which Cargo's do not, so those that use the same file must run
    /// alone.
    pub(super) fn run(self) -> io::Result<Ending> {
        let Execution { target: rust, index, others, run, .. } = self;
        let is_disturbed = [index].iter().chain(others).any(|index| rust.known(*index).runs_alone);
        // A run in real time cannot be repeated to see whether another test disturbed it.
        if run.is_alone || run.seed.is_none() || rust.suite.units[index].is_serial || is_disturbed {
            let _alone = rust.gate.write().unwrap_or_else(PoisonError::into_inner);
            return self.once();
        }
        let _shared = rust.gate.read().unwrap_or_else(PoisonError::into_inner);
        rust.has_overlapped.fetch_or(rust.running.fetch_add(1, Relaxed) > 0, Relaxed);
        (self.once(), rust.running.fetch_sub(1, Relaxed)).0
    }

    pub(super) fn once(self) -> io::Result<Ending> {
        let Execution { target: rust, suite, index, others, place, run, limit } = self;
        let session = &rust.session;
        let inputs = place.entries();
        let group = [&[index], others].concat();
        let mut command = suite.command_of_group(&group, run.number);
        command.envs(place.variables().map_err(io::Error::other)?);
        command
            .envs(simulation::variables(run.seed, session.date(run), run.number))
            .envs(run.variables.iter().map(|(name, value)| (name, value)));
        if run.is_provoked() {
            // A backtrace takes longer than most tests, and shrinking repeats a failure hundreds of times.
            command.env("RUST_BACKTRACE", "0");
        }
        let output_path = place.path().join(OUTPUT);
        let output = private::create(&output_path)?;
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        let (mut scratch, stall) = (Scratch::of_run(&mut command, run), session.options.stall);
        let mut process = Process::prepare_group(&mut command, (suite, &group), place.path(), run.seed, stall)?;
        let job = match run.seed {
            Some(_) => match template::start(suite, &suite.units[index], &command, &output_path) {
                Some(job) => job,
                None => os::with_fixed_addresses(|| Job::unprepared(command))?,
            },
            None => Job::background(command, &session.signals)?,
        };
        let mut supervisor = Supervisor::new(run.seed.is_none().then_some(stall), session.options.observer);
        let mut has_overflowed = false;
        let (stopped, status) = process.serve(|process| {
            let mut watchdog = process.watchdog(job.id());
            let mut meter = Meter::new(session, run);
            let stopped = wait(&job, || {
                has_overflowed = scratch.overflows(session.options.observer);
                if has_overflowed || meter.must_stop(&job, process.elapsed()) {
                    supervisor.kill(place, &job, StopReason::Signal);
                    return Some(Ok(End::Interrupted));
                }
                let end = supervisor.enforce(place, &job, limit).map(|end| match (end, session.options.time_limit) {
                    (End::TookTooLong(_), Some(all)) => End::TookTooLong(all),
                    _ => end,
                });
                end.map(Ok).or_else(|| watchdog().inspect(|_| job.kill()).map(Err))
            });
            (stopped, job.finish())
        });
        if has_overflowed {
            drop((process, scratch));
            place.clear(&inputs);
            return self.once();
        }
        rust.known(index).has_written |= process.has_written();
        rust.known(index).uses_files |= process.has_used_files();
        let ending = match stopped.unwrap_or(Ok(End::Status(status?))) {
            Ok(End::Interrupted) if run.is_experiment && run.allowance.is_some() => Ending::Recorded(End::Interrupted),
            Ok(end) => process.finish(job.id(), end)?,
            Err(cause) => Ending::Refused(cause),
        };
        if !matches!(ending, Ending::Recorded(End::Status(_))) {
            scratch.clear();
        }
        Ok(ending)
    }
}
