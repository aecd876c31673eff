//! `test --provoke`, a short search, and `test --schedule`, which repeats what a search found.

use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use peerscope_analyzer::explore::plan::Rule;
use peerscope_analyzer::explore::steering::Strategy;
use peerscope_analyzer::report::Report;
use peerscope_analyzer::report::escape::Escaped;

use super::results::Results;
use crate::cli::launch::captured::Tail;
use crate::cli::launch::launcher::{Launcher, Run};
use crate::cli::launch::supervisor::End;
use crate::cli::soak::provoke::Provoker;
use crate::cli::soak::schedules;
use crate::cli::{Exit, Failure, output, progress};

/// The search ends after this many runs, or this long after its first, which has no delays and includes the build.
const RUNS: u64 = 30;
const TIME: Duration = Duration::from_secs(30);
/// The default limit of each run. With a limit, the launcher also builds the tests only once.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(600);

/// Searches until a run fails, and prints that run, or else the first. Each run has a subdirectory of `directory`.
pub(super) fn search(
    launcher: &Launcher,
    directory: &Path,
    seed: Option<u64>,
    (keep, verbose): (bool, bool),
) -> Result<Exit, Failure> {
    let (provoker, runs) = (Provoker::new(Strategy::Steered), AtomicU64::new(0));
    let one = || {
        let index = runs.fetch_add(1, Relaxed);
        let (folder, seed) = (directory.join((index + 1).to_string()), seed.map(|seed| seed.wrapping_add(index)));
        let run = Run { seed, echo: verbose, ..Run::default() };
        provoker
            .run(launcher, &folder, &run, seed.unwrap_or(index))
            .map(|(outcome, verdict)| (outcome, verdict, folder))
    };
    let (mut injected, mut excused) = (0, 0);
    let mut all = || {
        let (first, begin) = (one()?, Instant::now());
        let is_usable = first.1.replay.is_none() && first.0.unrecorded.is_empty() && first.0.unreadable.is_none();
        while is_usable && runs.load(Relaxed) < RUNS && begin.elapsed() < TIME && !launcher.is_interrupted() {
            let (outcome, verdict, folder) = one()?;
            injected += verdict.provocation.injected;
            excused += usize::from(verdict.provocation.excused.is_some());
            if verdict.replay.is_some() || outcome.end == End::Interrupted {
                return Ok((outcome, verdict, folder));
            }
            let _ = fs::remove_dir_all(folder);
        }
        Ok::<_, Failure>(first)
    };
    let status = || format!("provoking, run {} of at most {RUNS}", runs.load(Relaxed));
    let (outcome, verdict, folder) = if verbose { all() } else { progress::told(status, all) }?;
    let has_failed = verdict.replay.is_some();
    let replays = Vec::from_iter(verdict.replay.filter(|_| outcome.build_failure.is_none()));
    let results = Results::new(outcome, Tail::read(&folder), replays, &launcher.checker().settings.options)?;
    let keep = keep || results.need_attention();
    if !keep {
        let _ = fs::remove_dir_all(directory);
    }
    output::print(results.exit(), |out| {
        if has_failed && results.exit() == Exit::Found {
            verdict.provocation.write(out, "")?;
            writeln!(out)?;
        }
        results.write(out, keep.then_some(&folder), verbose)?;
        if results.found_nothing() {
            let runs = runs.load(Relaxed);
            writeln!(
                out,
                "provoked: no failure in {runs} runs with {injected} delays; `peerscope soak` searches longer"
            )?;
            if excused > 0 {
                writeln!(out, "not counted: {excused} of these runs, in which the delays broke a timing assumption")?;
            }
        }
        Ok(())
    })
}

/// What became of the rules of a schedule.
pub(super) struct Applied<'r> {
    rules: Vec<(&'r Rule, bool)>,
}

impl<'r> Applied<'r> {
    pub(super) fn new(rules: &'r [Rule], reports: &[Report]) -> Applied<'r> {
        let delays = if rules.is_empty() { Vec::new() } else { schedules::delays(reports) };
        let has_fired = |index| delays.iter().any(|delay| delay.rule == index);
        Applied { rules: rules.iter().enumerate().map(|(index, rule)| (rule, has_fired(index))).collect() }
    }

    /// A run that passed without one of its delays has not tested the schedule.
    pub(super) fn exit(&self, exit: Exit) -> Exit {
        if exit == Exit::Clean && self.rules.iter().any(|(_, has_fired)| !has_fired) { Exit::Unusable } else { exit }
    }

    pub(super) fn write_fired(&self, out: &mut dyn Write) -> io::Result<()> {
        let fired: Vec<_> = self.rules.iter().filter(|(_, has_fired)| *has_fired).collect();
        fired.iter().take(5).try_for_each(|(rule, _)| writeln!(out, "injected: {}", Escaped(rule)))?;
        if fired.len() > 5 {
            writeln!(out, "injected: {} more", fired.len() - 5)?;
        }
        if fired.is_empty() { Ok(()) } else { writeln!(out) }
    }

    pub(super) fn write_missed(&self, out: &mut dyn Write) -> io::Result<()> {
        let missed: Vec<_> = self.rules.iter().zip(1..).filter(|((_, has_fired), _)| !has_fired).collect();
        let Some(((rule, _), number)) = missed.first() else { return Ok(()) };
        let more = if missed.len() > 1 { format!(" and {} more", missed.len() - 1) } else { String::new() };
        writeln!(out, "error: delay {number}{more} of the schedule never fired: {}", Escaped(rule))?;
        writeln!(out, "the run did not get there; use the same tests and seed, or search again with --provoke")
    }
}
