//! `peerscope search`: searches each test of a suite for failures, for a given time.

mod json;
mod summary;
mod text;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use self::summary::Summary;
use super::args::launch::{self, When};
use super::args::selection::Selection;
use super::args::{self, Format};
use super::{Exit, Failure, output, progress};
use crate::engine::campaign::Event;
use crate::engine::saved;
use crate::engine::suite::{self, Suite};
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
  peerscope search --format json -- cargo nextest run

Exit status:
  0    no test failed
  1    a test is flaky, or fails in every run
  2    a test never finished a run; invalid arguments; or the tests cannot be built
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
    /// Search only the I-th of N parts of the suite, such as 2/4
    #[arg(long, value_name = "I/N", value_parser = shard)]
    shard: Option<(usize, usize)>,
    /// Number the seeds of each test from N [default: a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Save each failure in peerscope-failures/, so that later runs try it first
    #[arg(long)]
    save: bool,
    /// Keep failed runs in this new or empty directory [default: one in the cache]
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Replay each Go failure with all its values recorded, after the search; this needs another build
    #[arg(long, value_name = "WHEN", value_enum, default_value = "never")]
    values: When,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    pub(super) format: Format,
    #[command(flatten)]
    faults: launch::Faults,
    #[command(flatten)]
    go: launch::Go,
    #[command(flatten)]
    selection: Selection,
}

fn shard(text: &str) -> Result<(usize, usize), &'static str> {
    let numbers = text.split_once('/').and_then(|(index, count)| args::count(index).ok().zip(args::count(count).ok()));
    numbers.filter(|(index, count)| index <= count).ok_or("expected I/N with I from 1 to N, such as 2/4")
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    progress::show_when_redirected();
    let launcher = build(&args.command, &args.go, args.selection)?;
    let (target, session) = (launcher.target(), launcher.session());
    let (tests, saved) = (target.tests()?, saved::find(session)?);
    if session.is_interrupted() {
        return Ok(Exit::INTERRUPTED);
    } else if tests.is_empty() {
        return Err(Failure::Input(format!("{NO_MATCH}; check the test names in the command")));
    }
    let (seed, directory) = (launch::seed_or_new(args.seed), cache::run_directory(args.output.as_deref())?);
    let workers = args.jobs.unwrap_or_else(args::cores);
    let options = suite::Options {
        time: args.time,
        workers,
        most_runs: args.runs.map_or(u64::MAX, |runs| runs as u64),
        until_failure: args.until_failure,
        seed,
        pause: args.pause.pause,
        faults: args.faults.faults,
        directory: directory.clone(),
    };
    let suite = Suite::new(target, part_of(tests, args.shard), &saved, options);
    let report = || {
        let summary = Summary::new(&suite, &launcher, seed, args.values)?;
        let root = session.source_root().unwrap_or(Path::new("."));
        saved::set_latest(root, &summary.saved);
        for [failure, _] in summary.saved.iter().filter(|_| args.save) {
            saved::save(root, failure, progress::STDERR)?;
        }
        if args.output.is_none() {
            // This fails if it has the files of a failure.
            let _ = fs::remove_dir(&directory);
        }
        output::print(summary.exit(), |out| match args.format {
            Format::Text => text::write(&summary, out),
            Format::Json => json::write(&summary, out),
        })
    };
    let (runs, failed) = (Mutex::new(0_u64), Mutex::new(BTreeSet::new()));
    let observe = |event: Event<'_>| match event {
        Event::Finished(done) => {
            *lock(&runs) += 1;
            lock(&failed).extend(done.verdict.has_failed().then(|| (done.run.binary, done.test.clone())));
        }
        // Waiting for the check would take an unknown time, and nothing but this process is running any more.
        Event::Overdue => {
            progress::hide();
            std::process::exit(report().inspect_err(super::complain).unwrap_or(Exit::Unusable).status().into())
        }
    };
    let status = || {
        let (elapsed, all) = (suite.elapsed().as_secs(), args.time.as_secs());
        format!("searching, {elapsed} of {all} s; runs: {}; tests that failed: {}", lock(&runs), lock(&failed).len())
    };
    progress::shown(status, || suite.search(&observe))?;
    report()
}

fn build(command: &[OsString], go: &launch::Go, selection: Selection) -> Result<Launcher, Failure> {
    let (command, removed) =
        if go::is_test(command) { go::flags::without_reports(command) } else { (command.to_vec(), Vec::new()) };
    if !removed.is_empty() {
        progress::STDERR.note(&format!("ignoring {}, because a search writes its own report", removed.join(" ")));
    }
    let repeated = selection.words();
    let mut settings = selection.settings()?;
    settings.options.predict |= go.project(&command).is_none();
    let observer = progress::STDERR;
    let options = Options {
        stall: STALL,
        time_limit: None,
        first: None,
        simulate: true,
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
