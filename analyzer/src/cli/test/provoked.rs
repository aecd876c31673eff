//! `test --provoke`, a short search, and `test --schedule`, which repeats what a search found.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use peerscope_analyzer::explore::plan::Injection;
use peerscope_analyzer::explore::schedule;
use peerscope_analyzer::explore::search::Means;
use peerscope_analyzer::explore::steering::Strategy;
use peerscope_analyzer::report::Report;
use peerscope_analyzer::report::escape::{Escaped, quoted};

use crate::cli::launch::captured::Tail;
use crate::cli::launch::launcher::{Launcher, Run, detailed};
use crate::cli::launch::outcome::Outcome;
use crate::cli::launch::place::Place;
use crate::cli::launch::results::Results;
use crate::cli::search::schedules;
use crate::cli::search::{self, Provoker, Verdict};
use crate::cli::{Exit, Failure, args, os, output, progress};

/// The search ends after this many runs, or this long after its first, which is plain and includes the build. Simulated
/// runs of a small test take milliseconds.
const REAL_RUNS: u64 = 30;
const SIMULATED_RUNS: u64 = 400;
const TIME: Duration = Duration::from_secs(30);
/// The default limit of each run. With a limit, the launcher also builds the tests only once.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(600);

/// One run of the search.
struct Done {
    outcome: Outcome,
    verdict: Verdict,
    folder: PathBuf,
    seed: Option<u64>,
}

impl Done {
    /// Repeats the run with its saved schedule, if it has one.
    fn replay_in_detail(&self, launcher: &Launcher, when: detailed::When) -> Option<detailed::Detailed> {
        let path = self.folder.join(schedules::SCHEDULE);
        let plan = path.is_file().then(|| {
            let schedule = schedules::load(&path)?;
            schedules::install(&self.folder, schedule.seed, &schedules::fit(&path, &schedule, launcher.source_root())?)
        });
        let (plan, place) = (plan.transpose().ok()?, Place::new(Some(&self.folder), Path::new("")).ok()?);
        let run = Run { seed: self.seed, variables: plan.as_slice(), ..Run::default() };
        launcher.replay_in_detail(&place, &run, &self.outcome, when)
    }
}

/// What the runs that did not fail have shown.
#[derive(Default)]
struct Others {
    preemptions: usize,
    delays: usize,
    /// The first run of each failure that our delays may have caused.
    excused: Vec<(Verdict, PathBuf)>,
}

impl Others {
    fn add(&mut self, Done { verdict, folder, .. }: Done) {
        self.preemptions += verdict.provocation.preempted;
        self.delays += verdict.provocation.injected;
        if verdict.provocation.is_first_excused() {
            self.excused.push((verdict, folder));
        } else {
            let _ = fs::remove_dir_all(folder);
        }
    }

    fn write_excused(&self, out: &mut dyn Write) -> io::Result<()> {
        for (verdict, folder) in &self.excused {
            verdict.provocation.write_excused(out, "", verdict.replay.as_ref())?;
            writeln!(out, "  next: peerscope check {}", quoted(folder))?;
        }
        Ok(())
    }
}

/// Searches until a run fails, and prints that run, or else the first. Each run has a subdirectory of `directory`.
pub(super) fn search(
    launcher: &Launcher,
    args: search::Args,
    directory: &Path,
    seed: Option<u64>,
    (keep, verbose, values): (bool, bool, detailed::When),
) -> Result<Exit, Failure> {
    let (provoker, runs) = (Provoker::new(launcher, Means::Both, Strategy::Steered, args), AtomicU64::new(0));
    let most = if launcher.is_simulated() { SIMULATED_RUNS } else { REAL_RUNS };
    let one = || {
        let index = runs.fetch_add(1, Relaxed);
        let (folder, seed) = (directory.join((index + 1).to_string()), seed.map(|seed| seed.wrapping_add(index)));
        let run = Run { seed, echo: verbose, jobs: launcher.always_splits().then(args::cores), ..Run::default() };
        let (outcome, verdict) = provoker.run(launcher, &folder, &run, (index, seed.unwrap_or(index)))?;
        Ok::<_, Failure>(Done { outcome, verdict, folder, seed })
    };
    let mut others = Others::default();
    let mut all = || {
        let (first, begin) = (one()?, Instant::now());
        let is_usable = !first.verdict.has_failed() && first.outcome.unrecorded.is_empty();
        while is_usable && first.outcome.unreadable.is_none() && runs.load(Relaxed) < most && begin.elapsed() < TIME {
            if launcher.is_interrupted() {
                break;
            }
            match one()? {
                done if done.verdict.has_failed() => return Ok(done),
                done => others.add(done),
            }
        }
        Ok::<_, Failure>(first)
    };
    let status = || format!("provoking, run {} of at most {most}", runs.load(Relaxed));
    let done = if verbose { all() } else { progress::shown(status, all) }?;
    let detailed = done.replay_in_detail(launcher, values);
    let Done { mut outcome, verdict, folder, .. } = done;
    launcher.add_doc_tests(&folder, &mut outcome);
    let replays = Vec::from_iter(verdict.replay.clone().filter(|_| outcome.build_failure.is_none()));
    let results =
        Results::new(outcome, Tail::read(&folder), (replays, detailed), &launcher.checker().settings.options)?;
    let keep = keep || results.need_attention();
    if !keep {
        let _ = fs::remove_dir_all(if others.excused.is_empty() { directory } else { &folder });
    }
    // A search that was cut short has not shown that the tests pass.
    let is_cut_short = results.found_nothing() && launcher.is_interrupted();
    output::print(if is_cut_short { Exit::Status(128 + os::SIGINT as u8) } else { results.exit() }, |out| {
        if verdict.has_failed() && results.exit() == Exit::Found {
            verdict.provocation.write(out, "")?;
            writeln!(out)?;
        }
        results.write(out, keep.then_some(&folder), verbose)?;
        if results.found_nothing() {
            let (runs, Others { preemptions, delays, .. }) = (runs.load(Relaxed), &others);
            let preemptions =
                if launcher.is_simulated() { format!("{preemptions} preemptions and ") } else { String::new() };
            let next = if is_cut_short { "the search was interrupted" } else { "`peerscope soak` searches longer" };
            writeln!(out, "provoked: no failure in {runs} runs with {preemptions}{delays} delays; {next}")?;
        }
        others.write_excused(out)
    })
}

/// What became of the rules of a schedule.
pub(super) struct Applied<'r> {
    rules: &'r [Injection],
    fired: BTreeSet<usize>,
}

impl<'r> Applied<'r> {
    pub(super) fn new(rules: &'r [Injection], reports: &[Report]) -> Applied<'r> {
        let fired = if rules.is_empty() { Vec::new() } else { schedules::fired(reports) };
        Applied { rules, fired: fired.iter().map(|it| it.rule).collect() }
    }

    fn missed(&self) -> impl Iterator<Item = usize> {
        (0..self.rules.len()).filter(|index| !self.fired.contains(index))
    }

    /// A run that passed without one of its rules has not tested the schedule.
    pub(super) fn exit(&self, exit: Exit) -> Exit {
        if exit == Exit::Clean && self.missed().next().is_some() { Exit::Unusable } else { exit }
    }

    pub(super) fn write_fired(&self, out: &mut dyn Write) -> io::Result<()> {
        let fired: Vec<_> = self.fired.iter().filter_map(|index| self.rules.get(*index)).collect();
        fired.iter().take(5).try_for_each(|rule| writeln!(out, "injected: {}", Escaped(rule)))?;
        if fired.len() > 5 {
            writeln!(out, "injected: {} more", fired.len() - 5)?;
        }
        if fired.is_empty() { Ok(()) } else { writeln!(out) }
    }

    pub(super) fn write_missed(&self, out: &mut dyn Write) -> io::Result<()> {
        let Some(first) = self.missed().next() else { return Ok(()) };
        let (name, more) = (schedule::name(self.rules, first), self.missed().count() - 1);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        writeln!(out, "error: {name}{more} of the schedule never fired: {}", Escaped(&self.rules[first]))?;
        writeln!(out, "the run did not get there; use the same tests and seed, or search again with --provoke")
    }
}
