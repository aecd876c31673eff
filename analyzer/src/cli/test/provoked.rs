//! The runs of `peerscope test` that have a plan: saved failures, the search of `--provoke`, and `--schedule`.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use peerscope_explore::network::Fault;
use peerscope_explore::plan::Injection;
use peerscope_explore::schedule;
use peerscope_explore::search::Means;
use peerscope_explore::steering::Strategy;
use peerscope_report::report::escape::Escaped;
use peerscope_report::report::twin::{Flaky, remove_unknown_cause};
use peerscope_report::report::{Report, Style};
use peerscope_run::Error;
use peerscope_run::launcher::Launcher;
use peerscope_run::session::Session;
use peerscope_run::target::Run;
use peerscope_search::bugs::List;
use peerscope_search::campaign::Done;
use peerscope_search::judge::Policy;
use peerscope_search::results::run::RunResults;
use peerscope_search::results::{Exit, text};
use peerscope_search::series::{Series, Try, retry};
use peerscope_search::{Provoker, saved, schedules};

use super::printed::{Printed, Wanted};
use crate::cli::{Failure, args, progress};

/// The search ends after this many runs, or this long after its first, which is plain and includes the build. Simulated
/// runs of a small test take milliseconds.
const REAL_RUNS: u64 = 30;
const SIMULATED_RUNS: u64 = 400;
/// Rust has a point at each atomic operation, so there are many more orders to try.
const SIMULATED_RUST_RUNS: u64 = 2000;
const TIME: Duration = Duration::from_secs(30);
/// The default limit of each run. With a limit, the launcher also builds the tests only once.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(600);

/// The runs that come before the usual one: those of the saved failures, and the search of `--provoke`.
pub(super) struct Search<'s> {
    pub(super) saved: &'s [saved::Saved],
    /// The longest pause that may bring back a saved failure.
    pub(super) pause: Duration,
    pub(super) provokes: bool,
    pub(super) time: Option<Duration>,
    pub(super) faults: Vec<Fault>,
    pub(super) jobs: Option<usize>,
    pub(super) seed: Option<u64>,
    /// Each run has a directory below this one.
    pub(super) directory: &'s Path,
}

impl Search<'_> {
    /// Prints the run that fails, or else the first one of `--provoke`. If there is neither, returns what the caller's
    /// own run should print.
    pub(super) fn run(&self, launcher: &Launcher, wanted: &Wanted) -> Result<ControlFlow<Exit, Printed>, Failure> {
        let session = launcher.session();
        let mut printed = Printed::default();
        let mut series = self.try_saved(launcher, wanted, &mut printed)?;
        series.provoker = self.provoker(session, Policy::Lenient).locating().into();
        let series = series.with(self.jobs.unwrap_or(1), usize::MAX);

        let mut done = series.ledger().failures.pop();
        if done.is_none() && self.provokes {
            let search = || until_failure(&series, self.time);
            let status = || format!("provoking, run {}", series.begun());
            done = Some(if wanted.verbose { search() } else { progress::shown(status, search) }?);
        }
        let ledger = std::mem::take(&mut *series.ledger());
        printed.has_files = !ledger.excused.is_empty();
        let Some(done) = done else {
            text::write_excused(&ledger.excused, &mut printed.after)?;
            return Ok(ControlFlow::Continue(printed));
        };
        remember(&done, session, wanted.save)?;
        examine_other_bugs(&series, &done, wanted.save, &mut printed.after)?;

        let folder = done.folder.clone();
        let (results, verdict) = RunResults::of_search(done, launcher, wanted.values.into())?;
        let keep = wanted.keep || results.need_attention();
        if !keep {
            let _ = fs::remove_dir_all(if printed.has_files { &folder } else { self.directory });
        }
        if verdict.has_failed() && results.exit() == Exit::Found {
            verdict.provocation.write(&mut printed.before, "")?;
            writeln!(printed.before)?;
        }
        // A search that was cut short has not shown that the tests pass.
        let is_cut_short = results.found_nothing() && session.is_interrupted();
        if results.found_nothing() {
            let mut injected = format!("{} delays", ledger.delays);
            if session.options.simulate {
                injected = format!("{} preemptions and {injected}", ledger.preemptions);
            }
            let next = if is_cut_short { "the search was interrupted" } else { "`peerscope soak` searches longer" };
            writeln!(printed.after, "provoked: no failure in {} runs with {injected}; {next}", series.begun())?;
        }
        text::write_excused(&ledger.excused, &mut printed.after)?;
        let exit = if is_cut_short { Exit::INTERRUPTED } else { results.exit() };
        printed.print(results, keep.then_some(&folder), wanted, exit).map(ControlFlow::Break)
    }

    fn provoker(&self, session: &Session, policy: Policy) -> Provoker {
        Provoker::new(session, policy, Means::Both, Strategy::Steered, self.faults.clone())
    }

    /// Tries the saved failures until one happens, and returns the series of those runs.
    fn try_saved<'l>(
        &self,
        launcher: &'l Launcher,
        wanted: &Wanted,
        printed: &mut Printed,
    ) -> Result<Series<'l>, Failure> {
        let target = launcher.target();
        let session = launcher.session();
        // A run of Cargo's tests has several processes, and uses the cores by itself, unless the user wants whole runs in parallel.
        let splits = matches!(launcher, Launcher::Rust(_)) && self.jobs.is_none();
        let first = Run { seed: self.seed, echo: wanted.verbose, jobs: splits.then(args::cores), ..Run::default() };
        let provoker = self.provoker(session, Policy::Survive(self.pause));
        let provoker = provoker.knowing(saved::aims(self.saved, session)).assuming_flaky();
        let series = Series::new(target, provoker, self.directory.into(), first);
        for saved in self.saved {
            let has_failed = !series.ledger().failures.is_empty();
            if has_failed || session.is_interrupted() {
                break;
            }
            for note in progress::timed("trying a saved failure", || retry::saved(&series, saved))? {
                writeln!(printed.before, "{}", Escaped(note))?;
            }
        }
        Ok(series)
    }
}

/// Repeats `done` for each further root cause that it has had, and writes how to replay that.
fn examine_other_bugs(series: &Series<'_>, done: &Done, save: bool, out: &mut dyn Write) -> Result<(), Failure> {
    for cause in &done.verdict.beside {
        let other = progress::timed("examining another bug", || series.repeat_for(done, cause))?;
        let Some(other) = other else {
            writeln!(out, "also failed: {}, which did not happen again", Escaped(cause))?;
            continue;
        };
        remember(&other, series.target.session(), save)?;
        writeln!(out, "also failed: {}", Escaped(cause))?;
        if let Some(replay) = &other.verdict.replay {
            writeln!(out, "  replay: {}", Escaped(&replay.command))?;
        }
    }
    Ok(())
}

/// Adds the failure of a simulated run to the list of bugs and, with `save`, to the saved failures.
fn remember(done: &Done, session: &Session, save: bool) -> Result<(), Failure> {
    if done.outcome.build_failure.is_some() {
        return Ok(());
    }
    let Some(failure) = done.to_saved(session)? else { return Ok(()) };
    let source_root = session.source_root().unwrap_or(Path::new("."));
    let bugs = Vec::from_iter(done.to_bug(session, source_root)?);
    List::update(source_root, progress::STDERR, |list| list.add(source_root, bugs, None))?;
    if save {
        saved::save(source_root, &failure, progress::STDERR)?;
    }
    Ok(())
}

/// Returns the first run that fails, or else the first of all.
fn until_failure(series: &Series<'_>, time: Option<Duration>) -> Result<Done, Error> {
    let session = series.target.session();
    let most = match session.options.simulate {
        _ if time.is_some() => u64::MAX,
        true if session.is_go() => SIMULATED_RUNS,
        true => SIMULATED_RUST_RUNS,
        false => REAL_RUNS,
    };
    let first = series.run(Try::Search)?;
    if !first.verdict.has_failed() && first.outcome.unrecorded.is_empty() && first.outcome.unreadable.is_none() {
        series.search(series.target.now() + time.unwrap_or(TIME), most)?;
    }
    Ok(series.ledger().failures.drain(..).next().unwrap_or(first))
}

/// Writes the cause that a search has found for the failure which the schedule at `path` has just repeated.
pub(super) fn write_cause(
    out: &mut dyn Write,
    (path, schedule): (&Path, &schedule::Schedule),
    reports: &mut [Report],
) -> io::Result<()> {
    let directory = path.parent().filter(|_| path.ends_with(schedules::SCHEDULE));
    let flaky = directory.and_then(|directory| Flaky::find(&[directory.to_owned()]).ok()?);
    match (flaky, schedule.failure().and_then(|failure| failure.cause.as_ref())) {
        (Some(flaky), _) => flaky.write_text(out, Style::Plain)?,
        (None, Some(headline)) => writeln!(out, "saved as: {}\n", Escaped(headline))?,
        (None, None) => return Ok(()),
    }
    reports.iter_mut().for_each(remove_unknown_cause);
    Ok(())
}

/// Records which rules of a schedule fired in a run.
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

    pub(super) fn is_complete(&self) -> bool {
        self.missed().next().is_none()
    }

    /// A run that passed without one of its rules has not tested the schedule.
    pub(super) fn exit(&self, exit: Exit) -> Exit {
        if exit == Exit::Clean && !self.is_complete() { Exit::Unusable } else { exit }
    }

    pub(super) fn write_fired(&self, out: &mut dyn Write) -> io::Result<()> {
        let fired: Vec<_> =
            self.fired.iter().filter_map(|index| self.rules.get(*index)).filter(|it| !it.is_step()).collect();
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
