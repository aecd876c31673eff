//! `peerscope soak`: runs one command many times to find rare failures, and groups the failed runs by root cause.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_run::launcher::Launcher;
use peerscope_run::rust::cargo;
use peerscope_run::session::Options;
use peerscope_run::{go, latest};
use peerscope_search::Provoker;
use peerscope_search::results::soak::Summary;
use peerscope_search::results::{self, Exit, Results};
use peerscope_search::soak::{self, Plan};

use super::args::selection::Selection;
use super::args::{self, Format};
use super::{Failure, output, progress};

const HELP: &str = "\
To hunt a failure of Go or Rust tests, use `peerscope search`. This command is for a program that must be repeated as a whole.

Each run's number (1, 2, ...) replaces `{run}` in the program's arguments and is set as PEERSCOPE_SOAK_RUN. \
Use it to derive a seed, a port or a directory.

A run fails if it exits with a nonzero status, hangs, exceeds the time limit, or has an error or denied finding. \
Its traces and output are kept in DIR/NUMBER, and a few passing runs in DIR/passed for `peerscope diff DIR`. \
Ctrl-C stops all runs and prints the results so far; --resume continues.

Examples:
  peerscope soak -n 500 -j 4 -- cargo test re_election
  peerscope soak --simulate -n 1000 -- go test -run Figure8
  peerscope soak --until-failure -- ./simulation --seed {run}

Exit status:
  0    no run failed
  1    a run failed
  2    invalid arguments, the program cannot be built, started or simulated, or a test was not recorded
  130  interrupted before any run failed";

/// Run a program many times, check each run, and group failures by root cause
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// The program and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required_unless_present = "summary", trailing_var_arg = true, value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,
    /// Run the program N times [default: 100, or no limit with --for]
    #[arg(short = 'n', value_name = "N", value_parser = args::count)]
    runs: Option<usize>,
    /// Start no more runs after this long, not counting the build
    #[arg(long = "for", value_name = "TIME", value_parser = args::duration)]
    budget: Option<Duration>,
    /// Number the runs from N, for example to repeat one seed
    #[arg(long, value_name = "N", default_value = "1", value_parser = args::count)]
    first: usize,
    /// Run Go or Rust code in virtual time, with the run's number as the seed of its schedule
    #[arg(long)]
    simulate: bool,
    /// Simulate the seeds N, N+1, ...; the same as --first
    #[arg(long, value_name = "N", requires = "simulate", conflicts_with = "first")]
    seed: Option<usize>,
    #[arg(long, value_name = "DATE", help = args::launch::DATE_HELP, requires = "simulate")]
    date: Option<Date>,
    /// Replay each simulated run that passes, and count it as failed if the events differ
    #[arg(long, requires = "simulate")]
    verify: bool,
    /// Delay the tasks of a program that is no test, and reorder them under --simulate; shrink each failure
    #[arg(long, conflicts_with = "verify")]
    provoke: bool,
    /// Count a failure that a timeout decided, if a delay shorter than this causes it
    #[arg(long, value_name = "TIME", default_value = args::launch::DEFAULT_PAUSE, value_parser = args::launch::pause)]
    #[arg(requires = "provoke")]
    pause: Duration,
    #[command(flatten)]
    search: args::launch::Faults,
    /// Execute N runs in parallel [default: the number of CPUs]
    #[arg(short, value_name = "N", value_parser = args::count)]
    jobs: Option<usize>,
    /// Start no more runs after the first failure
    #[arg(long)]
    until_failure: bool,
    /// Kill a run when a task has been hung for this long; idle tasks are not hung
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = args::duration)]
    stall: Duration,
    /// Kill a run that takes longer than this, not counting its build; each simulated Rust test gets this long
    #[arg(long, value_name = "TIME", default_value = "2min", value_parser = args::duration)]
    time_limit: Duration,
    /// Keep failed runs in this directory [default: NAME.PID.soak]
    #[arg(short, long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Keep all passing runs too, in DIR/NUMBER
    #[arg(long)]
    keep: bool,
    /// Keep N passing runs in DIR/passed [default: 5, if any run fails]
    #[arg(long, value_name = "N", conflicts_with = "keep")]
    keep_passing: Option<usize>,
    /// Continue the soak in the output directory, skipping the runs that have finished
    #[arg(long, requires = "output")]
    resume: bool,
    /// Run nothing; print the results so far of the soak in DIR
    #[arg(long, value_name = "DIR", conflicts_with_all = ["command", "output"])]
    summary: Option<PathBuf>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    #[command(flatten)]
    go: args::launch::Go,
    #[command(flatten)]
    selection: Selection,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let format = args.format;
    let summary = match &args.summary {
        Some(folder) => soak::results_in(folder)?,
        None => execute(args)?,
    };
    let format = match format {
        Format::Text => results::Format::Text(output::style()),
        Format::Json => results::Format::Json,
    };
    output::report(Results::Soak(&summary), format)
}

fn execute(args: Args) -> Result<Summary, Failure> {
    let Args { budget, resume, keep_passing, until_failure, stall, time_limit, keep, simulate, verify, .. } = args;
    if args.provoke && (go::is_test(&args.command) || cargo::command::is_test(&args.command)) {
        let remedy = "use `peerscope search` with the same command";
        return Err(Failure::Usage(format!("--provoke is only for a program that is no test; {remedy}")));
    }
    let first = args.seed.unwrap_or(args.first);
    let runs = args.runs.or(budget.is_none().then_some(100));
    let command = args.command.clone();
    let repeated = args.selection.words();
    let mut settings = args.selection.settings()?;
    settings.options.predict |= args.provoke && args.go.project(&args.command).is_none();
    let folder = args.output.unwrap_or_else(|| named_after(Path::new(&args.command[0])));
    let at_once = args.jobs.unwrap_or_else(args::cores);
    let earlier = resume.then(|| soak::date(&folder)).flatten();
    let options = Options {
        stall,
        time_limit: Some(time_limit),
        first: Some(first),
        simulate,
        date: args::launch::date_or_next(args.date.or(earlier))?,
        repeated,
        runs_doc_tests: false,
        observer: progress::STDERR,
    };
    let launcher = Launcher::new(args.command, args.go.instrument(), settings, options)?;
    let plan = Plan {
        runs,
        budget,
        provoker: args.provoke.then(|| Provoker::new(args.pause, args.search.faults).into()),
        first,
        resume,
        command,
        at_once,
        until_failure,
        folder,
        keep,
        keep_passing,
        verify,
        launcher,
    };
    let summary = soak::run(&plan)?;
    let [passing, failing] = soak::kept_runs(&summary.folder)?.unwrap_or_default();
    let first_run = failing.iter().chain(&passing).find_map(|traces| traces.first()?.parent());
    latest::set(plan.launcher.session().source_root(), &summary.folder, first_run);
    Ok(summary)
}

/// A folder that no other soak has.
fn named_after(program: &Path) -> PathBuf {
    let name = program.file_stem().unwrap_or(program.as_os_str()).to_string_lossy();
    PathBuf::from(format!("{name}.{}.soak", std::process::id()))
}
