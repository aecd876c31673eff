//! `peerscope confirm`: compares two versions of the code under the same search, to see whether a failure is gone.

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::{cache, go, latest};
use peerscope_search::compare::Comparison;
use peerscope_search::confirm;
use peerscope_search::results::{Exit, Format, Results};
use peerscope_search::saved::Saved;
use peerscope_search::versions::Versions;

use super::args::selection::Selection;
use super::args::{self, ReportFormat};
use super::{Failure, output, progress};

const HELP: &str = "\
It takes three steps. It replays the open bugs in the new version. It measures how often each of the others happens in \
the old version. It then gives the new version the same runs, and a search that is longer if the failure is rare. If \
you have changed both the program and its tests, the old tests also run with the new program. Without an open bug, it \
first searches the old version for a quarter of the time. Your files, index and stash are not changed.

The first line of the report is the answer: `fixed`, `fixed in the test`, `still fails`, `fails differently` or `not \
shown`. If one bug is gone and another remains, it says both. Each bug then has a line: gone, still there, or not \
known.

Examples:
  peerscope confirm -- go test -run Figure8
  peerscope confirm --against HEAD~1 --for 5min -- cargo test
  peerscope confirm --patch fix.patch --save -- go test .

Exit status:
  0    fixed, or fixed in the test
  1    still fails, or fails differently
  2    not shown; invalid arguments; or a version cannot be built
  130  interrupted before the new version failed";

/// Check whether a change fixes a rare failure of a Go or Rust test
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// The test command and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required = true, trailing_var_arg = true, value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,
    /// Compare the working tree with this git revision, which is the old version [default: HEAD, with the edits that the
    /// latest search has tested]
    #[arg(long, value_name = "REV")]
    against: Option<String>,
    /// Compare the working tree, as the old version, with a copy that has this patch; `-` is standard input
    #[arg(long, value_name = "FILE", conflicts_with = "against")]
    patch: Option<PathBuf>,
    /// Stop after this long, not counting the builds [default: when there is an answer, or after 60s]
    #[arg(long = "for", value_name = "TIME", value_parser = args::duration)]
    budget: Option<Duration>,
    /// Also build with Go's race detector, to look for data races
    #[arg(long)]
    thorough: bool,
    /// Also end each step of the comparison after N runs
    #[arg(short = 'n', value_name = "N", value_parser = args::count)]
    runs: Option<usize>,
    #[command(flatten)]
    pause: args::launch::Pause,
    /// Start from this schedule or saved failure [default: the open bugs, and the saved failures]
    #[arg(long, value_name = "FILE")]
    schedule: Option<PathBuf>,
    /// Save the old version's failure in peerscope-failures/, so that later runs try it first
    #[arg(long)]
    save: bool,
    /// Number the seeds from N, and ignore the open bugs [default: a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    #[arg(long, value_name = "DATE", help = args::launch::DATE_HELP)]
    date: Option<Date>,
    /// Execute N runs in parallel [default: the number of CPUs]
    #[arg(short, value_name = "N", value_parser = args::count)]
    jobs: Option<usize>,
    /// Kill a run when a task has been hung for this long; idle tasks are not hung
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = args::duration)]
    stall: Duration,
    /// Kill a run that takes longer than this, not counting its build
    #[arg(long, value_name = "TIME", default_value = "2min", value_parser = args::duration)]
    time_limit: Duration,
    /// Keep failed runs in this new or empty directory [default: one in the cache]
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Replay a Go failure of the new version with all its values recorded [default: auto, unless the failure was known]
    #[arg(long, value_name = "WHEN", value_enum)]
    values: Option<args::launch::When>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    pub(super) format: ReportFormat,
    #[command(flatten)]
    search: args::launch::Faults,
    #[command(flatten)]
    go: args::launch::Go,
    #[command(flatten)]
    selection: Selection,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    progress::show_when_redirected();
    let (repeated, settings) = (args.selection.words(), args.selection.settings()?);
    let mut given = args.schedule.as_deref().map(Saved::load).transpose()?;
    let simulated = given.as_ref().map(|it| &it.schedule).filter(|it| it.is_simulated);
    let date = args::launch::date_or_next(args.date.or(simulated.map(|it| it.date)))?;
    if let Some(given) = &mut given {
        given.schedule.date = date;
    }
    let versions = match &args.patch {
        Some(patch) => Versions::with_patch(patch)?,
        None => Versions::against(
            args.against.as_deref().unwrap_or("HEAD"),
            "--against",
            "give the change as --patch FILE",
        )?,
    };
    let directory = cache::run_directory(args.output.as_deref())?;
    let comparison = Comparison {
        time: args.budget.unwrap_or(tuning::TIME),
        used: Duration::ZERO,
        workers: args.jobs.unwrap_or_else(args::cores),
        most_runs: args.runs.unwrap_or(usize::MAX),
        seed: args::launch::seed_or_new(args.seed),
        pause: args.pause.pause,
        faults: args.search.faults,
        directory: std::path::absolute(&directory).map_err(Failure::at(&directory))?,
    };
    let setup = confirm::Setup {
        command: go::without_reports(&args.command, progress::STDERR),
        go: args.go.instrument(),
        settings,
        repeated,
        date,
        stall: args.stall,
        time_limit: args.time_limit,
        uses_list: args.seed.is_none() && given.is_none(),
        has_default_old: args.against.is_none() && args.patch.is_none(),
        is_patch: args.patch.is_some(),
        values: args.values.map(Into::into),
        save: args.save,
        is_thorough: args.thorough,
        observer: progress::STDERR,
    };
    let answer = confirm::run(&setup, &comparison, versions, given)?;
    latest::set(None, answer.failed_run().unwrap_or(&directory), answer.failed_run());
    let is_for_terminal = args.format == ReportFormat::Text && io::stdout().is_terminal();
    let format = if is_for_terminal { Format::ShortText(output::style()) } else { args.format.into() };
    output::report(Results::Confirm(&answer), format)
}
