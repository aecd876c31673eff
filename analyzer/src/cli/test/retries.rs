//! Tries the saved failures before the usual run of `peerscope test`.

use std::io::Write;
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use peerscope_report::report::escape::Escaped;
use peerscope_run::latest;
use peerscope_run::launcher::Launcher;
use peerscope_run::session::Session;
use peerscope_run::target::Run;
use peerscope_search::bugs::List;
use peerscope_search::campaign::Done;
use peerscope_search::results::run::RunResults;
use peerscope_search::results::{Exit, text};
use peerscope_search::series::{Series, retry};
use peerscope_search::{Provoker, saved};

use super::printed::{Printed, Wanted};
use crate::cli::{Failure, args, progress};

/// The runs of the saved failures.
pub(super) struct Retries<'s> {
    pub(super) saved: &'s [saved::Saved],
    /// The longest pause that may bring back a saved failure.
    pub(super) pause: Duration,
    pub(super) jobs: Option<usize>,
    pub(super) seed: Option<u64>,
    /// Each run has a directory below this one.
    pub(super) directory: &'s Path,
}

impl Retries<'_> {
    /// Prints the run that fails. If there is none, returns what the caller's own run should print.
    pub(super) fn run(&self, launcher: &Launcher, wanted: &Wanted) -> Result<ControlFlow<Exit, Printed>, Failure> {
        let mut printed = Printed::default();
        let series = self.until_failure(launcher, wanted, &mut printed)?;
        let mut ledger = std::mem::take(&mut *series.ledger());
        let Some(done) = ledger.failures.pop() else {
            printed.has_files = !ledger.excused.is_empty();
            text::write_excused(&ledger.excused, &mut printed.after)?;
            return Ok(ControlFlow::Continue(printed));
        };
        remember(&done, launcher.session(), wanted.save)?;
        examine_other_bugs(&series, &done, wanted.save, &mut printed.after)?;
        text::write_excused(&ledger.excused, &mut printed.after)?;

        let folder = done.folder.clone();
        latest::set(launcher.session().source_root(), &folder, Some(&folder));
        let (results, verdict) = RunResults::of_search(done, launcher, wanted.values.into())?;
        let exit = results.exit();
        if exit == Exit::Found {
            verdict.provocation.write(&mut printed.before, "")?;
            writeln!(printed.before)?;
        }
        printed.print(results, Some(&folder), wanted, exit).map(ControlFlow::Break)
    }

    /// Tries the saved failures until one happens, and returns the series of those runs.
    fn until_failure<'l>(
        &self,
        launcher: &'l Launcher,
        wanted: &Wanted,
        printed: &mut Printed,
    ) -> Result<Series<'l>, Failure> {
        let target = launcher.target();
        let session = launcher.session();
        // A run of Cargo's tests has several processes.
        let jobs = matches!(launcher, Launcher::Rust(_)).then(|| self.jobs.unwrap_or_else(args::cores));
        let first = Run { seed: self.seed, echo: wanted.verbose, jobs, ..Run::default() };
        let provoker = Provoker::new(self.pause, Vec::new());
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
