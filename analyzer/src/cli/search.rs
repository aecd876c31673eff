//! `peerscope search`: searches each test of a suite for failures, for a given time.

mod causes;
mod formats;
mod json;
mod known;
mod summary;
mod text;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use self::formats::{Files, Format};
use self::summary::Summary;
use super::args::launch::{self, When};
use super::args::selection::Selection;
use super::versions::Versions;
use super::{Exit, Failure, args, output, progress};
use crate::engine::campaign::Event;
use crate::engine::comparison::Comparison;
use crate::engine::saved;
use crate::engine::suite::focus::Focus;
use crate::engine::suite::{self, Suite};
use crate::explore::schedule::Date;
use crate::parallel::lock;
use crate::runner::launcher::Launcher;
use crate::runner::recording::NO_MATCH;
use crate::runner::session::Options;
use crate::runner::target::{Run, TestId};
use crate::runner::{cache, go};

const HELP: &str = "\
Each test is simulated many times, with other orders, pauses and random values. Your files are not changed. The report \
has each distinct failure once, with the choice that decides it and a command that replays it; `peerscope confirm` then checks a fix.

A run that takes too long is set aside, which is no failure. A test that cannot be simulated is repeated in real time. \
Ctrl-C prints the results so far.

Examples:
  peerscope search -- go test ./...
  peerscope search --for 5min -- cargo test
  peerscope search --changed-since origin/main --report junit=flaky.xml -- cargo nextest run

Exit status:
  0    no test failed, apart from known failures
  1    a test is flaky, or fails in every run
  2    a test never finished a run, or passes only in real time; invalid arguments; or the tests cannot be built
  130  interrupted before any test failed";

/// The default of `peerscope test`, so that a replay needs no option for it.
const STALL: Duration = Duration::from_secs(2);

/// Find the flaky tests of a Go or Rust suite
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// The test command and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required = true, trailing_var_arg = true, value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,
    /// Search for this long, not counting builds
    #[arg(long = "for", value_name = "TIME", default_value = "1min", value_parser = args::duration)]
    time: Duration,
    #[command(flatten)]
    pause: launch::Pause,
    /// Also end the search of each test after N runs
    #[arg(short = 'n', value_name = "N", value_parser = args::count)]
    runs: Option<usize>,
    /// End the whole search once a test has failed
    #[arg(long)]
    until_failure: bool,
    /// Execute N runs in parallel [default: the number of CPUs]
    #[arg(short, value_name = "N", value_parser = args::count)]
    jobs: Option<usize>,
    /// Search the tests that have changed since this git revision, or that run changed code; failures that it has too do
    /// not count
    #[arg(long, value_name = "REV")]
    changed_since: Option<String>,
    /// Search only the I-th of N parts of the suite, such as 2/4
    #[arg(long, value_name = "I/N", value_parser = shard)]
    shard: Option<(usize, usize)>,
    /// Number the seeds of each test from N [default: a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    #[arg(long, value_name = "DATE", help = args::launch::DATE_HELP)]
    date: Option<Date>,
    /// Save each failure in peerscope-failures/, so that later runs try it first
    #[arg(long)]
    save: bool,
    /// Save each failure in peerscope-failures/accepted/, so that it no longer fails a search
    #[arg(long, conflicts_with = "save")]
    accept: bool,
    /// Keep failed runs in this new or empty directory [default: one in the cache]
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Replay each Go failure with all its values recorded, after the search; this needs another build
    #[arg(long, value_name = "WHEN", value_enum, default_value = "never")]
    values: When,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    /// Also write a report to a file, such as junit=report.xml; can be repeated
    #[arg(long = "report", value_name = "FORMAT=FILE", value_parser = formats::report)]
    reports: Vec<(Format, PathBuf)>,
    #[command(flatten)]
    faults: launch::Faults,
    #[command(flatten)]
    go: launch::Go,
    #[command(flatten)]
    selection: Selection,
}

impl Args {
    /// Whether a report embeds the text, which must then have no colors.
    pub(super) fn is_document(&self) -> bool {
        self.format != Format::Text || !self.reports.is_empty()
    }
}

fn shard(text: &str) -> Result<(usize, usize), &'static str> {
    let numbers = text.split_once('/').and_then(|(index, count)| args::count(index).ok().zip(args::count(count).ok()));
    numbers.filter(|(index, count)| index <= count).ok_or("expected I/N with I from 1 to N, such as 2/4")
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    progress::show_when_redirected();
    let against = |revision: &String| Versions::against(revision, "--changed-since", "leave out --changed-since");
    let (versions, files) = (args.changed_since.as_ref().map(against).transpose()?, Files::create(&args.reports)?);
    let date = launch::date_or_next(args.date)?;
    let (seed, directory) = (launch::seed_or_new(args.seed), cache::run_directory(args.output.as_deref())?);
    let comparison = Comparison {
        time: args.time,
        overtime: Duration::ZERO,
        workers: args.jobs.unwrap_or_else(args::cores),
        most_runs: args.runs.unwrap_or(usize::MAX),
        seed,
        pause: args.pause.pause,
        faults: args.faults.faults.clone(),
        directory: std::path::absolute(directory.join("old")).map_err(Failure::at(&directory))?,
    };
    let report = |mut summary: Summary| {
        saved::set_latest(summary.root(), &summary.saved);
        let failures = summary.tests.iter().flat_map(|test| test.new_failures());
        for found in failures.filter(|found| args.save && found.saved.is_simulated) {
            saved::save(summary.root(), &found.saved, progress::STDERR)?;
        }
        if args.accept {
            known::accept(&mut summary)?;
        }
        let _ = fs::remove_dir_all(&comparison.directory);
        if args.output.is_none() {
            // This fails if it has the files of a failure.
            let _ = fs::remove_dir(&directory);
        }
        files.write(&summary)?;
        output::print(summary.exit(), |out| args.format.write(&summary, out))
    };
    if versions.as_ref().is_some_and(|versions| versions.new.is_empty()) {
        return report(Summary {
            seed,
            gaps: vec!["any test, because no file has changed".into()],
            ..Summary::default()
        });
    }
    let mut launcher = build(&args, date)?;
    let focus = |versions: &Versions| {
        Focus::new(&versions.change(&versions.old, launcher.session().source_root().unwrap_or(Path::new("."))))
    };
    let options = suite::Options {
        time: args.time,
        workers: comparison.workers,
        most_runs: args.runs.map_or(u64::MAX, |runs| runs as u64),
        until_failure: args.until_failure,
        seed,
        pause: args.pause.pause,
        faults: args.faults.faults.clone(),
        focus: versions.as_ref().map(focus),
        directory: directory.clone(),
    };
    let Some(mut summary) = search(&args, &launcher, options, &report)? else { return Ok(Exit::INTERRUPTED) };
    if let Some(versions) = &versions {
        launcher.release();
        known::match_old(&mut summary, (versions, &comparison), || build(&args, date))?;
    }
    report(summary)
}

/// Returns `None` if it is interrupted before it begins. If a check outlasts the time, it exits through `report`.
fn search(
    args: &Args,
    launcher: &Launcher,
    options: suite::Options,
    report: &(dyn Fn(Summary) -> Result<Exit, Failure> + Sync),
) -> Result<Option<Summary>, Failure> {
    let (target, session, seed) = (launcher.target(), launcher.session(), options.seed);
    let (mut tests, accepted) = (target.tests()?, saved::accepted(session)?);
    if session.is_interrupted() {
        return Ok(None);
    } else if tests.is_empty() {
        return Err(Failure::Input(format!("{NO_MATCH}; check the test names in the command")));
    }
    options.focus.iter().for_each(|focus| tests.sort_by_key(|test| focus.of_name(test)));
    let mut saved = [saved::find(session)?, accepted.clone()].concat();
    saved.retain(|it| it.schedule.is_simulated);
    let suite = Suite::new(target, part_of(tests, args.shard), &saved, options);
    let summarize = || {
        let mut summary = Summary::new(&suite, launcher, seed, args.values)?;
        known::match_accepted(&mut summary, &accepted, target);
        Ok(summary)
    };
    let (runs, failed) = (Mutex::new(0_u64), Mutex::new(BTreeSet::new()));
    let observe = |event: Event<'_>| match event {
        Event::Finished(done) => {
            *lock(&runs) += 1;
            lock(&failed).extend(done.verdict.has_failed().then(|| (done.run.binary, done.test.clone())));
        }
        // The comparison with the old version cannot begin before the check has ended.
        Event::Overdue if args.changed_since.is_some() && !session.is_interrupted() => {}
        // Waiting for the check would take an unknown time, and nothing but this process is running any more.
        Event::Overdue => {
            progress::hide();
            let exit = summarize().and_then(report).inspect_err(super::complain).unwrap_or(Exit::Unusable);
            std::process::exit(exit.status().into())
        }
    };
    let status = || {
        let (elapsed, all) = (suite.elapsed().as_secs(), args.time.as_secs());
        format!("searching, {elapsed} of {all} s; runs: {}; tests that failed: {}", lock(&runs), lock(&failed).len())
    };
    progress::shown(status, || suite.search(&observe))?;
    summarize().map(Some)
}

/// Builds the tests in the working directory.
fn build(Args { command, go, selection, .. }: &Args, date: Date) -> Result<Launcher, Failure> {
    let (command, removed) =
        if go::is_test(command) { go::flags::without_reports(command) } else { (command.to_vec(), Vec::new()) };
    if !removed.is_empty() {
        progress::STDERR.note(&format!("ignoring {}, because a search writes its own report", removed.join(" ")));
    }
    let repeated = selection.words();
    let mut settings = selection.clone().settings()?;
    settings.options.predict |= go.project(&command).is_none();
    let observer = progress::STDERR;
    let options = Options {
        stall: STALL,
        time_limit: None,
        first: None,
        simulate: true,
        date,
        repeated,
        runs_doc_tests: false,
        observer,
    };
    let mut launcher = Launcher::new(command, go.instrument(), settings, options)?;
    launcher.prepare_many_runs();
    // A command that cannot select a test shows only in its first run whether it builds.
    let can_select = launcher.target().command(&Run { test: Some("Test"), ..Run::default() }).is_some();
    let is_known = (can_select || !launcher.session().is_go()) && !launcher.session().is_interrupted();
    match is_known.then(|| launcher.build_failure()).transpose()?.flatten() {
        Some(messages) => Err(Failure::Build(messages)),
        None => Ok(launcher),
    }
}

/// Neighbors in a suite tend to take equally long, so the shards take turns.
fn part_of(tests: Vec<TestId>, shard: Option<(usize, usize)>) -> Vec<TestId> {
    let (index, count) = shard.unwrap_or((1, 1));
    tests.into_iter().skip(index - 1).step_by(count).collect()
}
