//! `peerscope search`: searches each test of a suite for failures, for a given time.

mod invocation;
mod reports;

use std::ffi::OsString;
use std::fs;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_report::settings::Settings;
use peerscope_run::recording::NO_MATCH;
use peerscope_run::{Error, cache, go, scratch};
use peerscope_search::results::search::Summary;
use peerscope_search::results::{self, Exit, Results};
use peerscope_search::search::{self, Request};
use peerscope_search::versions;

use self::reports::{Files, Format};
use super::args::launch::{self, When};
use super::args::selection::Selection;
use super::args::{self};
use super::{Failure, output, progress};

const HELP: &str = "\
Each test is simulated many times, with other orders, pauses and random values. Your files are not changed. The report \
has each distinct failure once, with the choice that decides it and a command that replays it; `peerscope confirm` then checks a fix. \
A terminal gets the details of the worst bug only; `peerscope bugs N` prints any other.

CMD can be anything that calls `go test` or `cargo test`, such as `make`. Without --for, the first run of each \
test may take up to 3 minutes, and all first runs together up to 15 minutes. A second search of the same build continues \
the first. A test that cannot be simulated is repeated in real time. Ctrl-C prints the results so far.

Examples:
  peerscope search -- go test ./...
  peerscope search -- make raft1
  peerscope search --for 5min -- cargo test
  peerscope search --changed-since origin/main --report junit=flaky.xml -- cargo nextest run

Exit status:
  0    no test failed, apart from known failures; the last line counts any coverage gaps
  1    a test is flaky, or fails in every run
  2    a test, the scenarios, a kind of fault or a rule could not be checked; invalid arguments; or the
       tests cannot be built
  3    with --strict: no test failed, but the search has coverage gaps
  130  interrupted before any test failed";

/// Find the flaky tests of a Go or Rust suite, or the rare bugs of a Raft lab
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// The test command and its arguments; the `--` before them is optional
    #[arg(value_name = "CMD", required = true, trailing_var_arg = true, value_hint = clap::ValueHint::CommandWithArguments)]
    command: Vec<OsString>,

    /// Search for this long, not counting builds [default: one whole run of each test, and then 1min]
    #[arg(long = "for", value_name = "TIME", value_parser = args::duration, help_heading = "Limits")]
    time: Option<Duration>,
    /// Also end the search of each test after N runs
    #[arg(short = 'n', value_name = "N", value_parser = args::count, help_heading = "Limits")]
    runs: Option<usize>,
    /// End the whole search once a test has failed
    #[arg(long, help_heading = "Limits")]
    until_failure: bool,
    /// Execute N runs in parallel [default: the number of CPUs]
    #[arg(short, value_name = "N", value_parser = args::count, help_heading = "Limits")]
    jobs: Option<usize>,

    /// Also run Peerscope's own scenarios on a lab's Raft or key/value service; `auto` does so unless CMD selects particular tests
    #[arg(long, value_name = "WHEN", value_enum, default_value_t, help_heading = "Test selection")]
    scenarios: Scenarios,
    /// Search the tests that are built from files which have changed since this git revision; failures that it has too do
    /// not count
    #[arg(long, value_name = "REV", help_heading = "Test selection")]
    changed_since: Option<String>,
    /// Search only the I-th of N parts of the suite, such as 2/4
    #[arg(long, value_name = "I/N", value_parser = shard, help_heading = "Test selection")]
    shard: Option<(usize, usize)>,

    #[command(flatten, next_help_heading = "Simulation")]
    pause: launch::Pause,
    #[command(flatten, next_help_heading = "Simulation")]
    faults: launch::Faults,
    /// Number the seeds of each test from N, and ignore earlier searches [default: a new one]
    #[arg(long, value_name = "N", help_heading = "Simulation")]
    seed: Option<u64>,
    #[arg(long, value_name = "DATE", help = args::launch::DATE_HELP, help_heading = "Simulation")]
    date: Option<Date>,
    #[command(flatten, next_help_heading = "Simulation")]
    go: launch::Go,

    /// Search all tests, and count only the failures that this git revision does not have
    #[arg(long, value_name = "REV", conflicts_with = "changed_since", help_heading = "Known failures")]
    baseline: Option<String>,
    /// Save each failure in peerscope-failures/, so that later runs try it first
    #[arg(long, help_heading = "Known failures")]
    save: bool,
    /// Save each failure in peerscope-failures/accepted/, so that it no longer fails a search
    #[arg(long, conflicts_with = "save", help_heading = "Known failures")]
    accept: bool,

    /// Exit with status 3 if no test has failed, but the search has coverage gaps
    #[arg(long, help_heading = "Output")]
    strict: bool,
    /// Keep failed runs in this new or empty directory [default: one in the cache]
    #[arg(short, long, value_name = "DIR", help_heading = "Output")]
    output: Option<PathBuf>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    format: Format,
    /// Also write a report to a file, such as junit=report.xml; can be repeated
    #[arg(long = "report", value_name = "FORMAT=FILE", value_parser = reports::parse, help_heading = "Output")]
    reports: Vec<(Format, PathBuf)>,
    /// Replay each Go failure with its values recorded, after the search [default: those of a lab or of a test that always
    /// fails, if no detector has blamed a line]
    #[arg(long, value_name = "WHEN", value_enum, help_heading = "Output")]
    values: Option<When>,

    #[command(flatten)]
    selection: Selection,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
enum Scenarios {
    #[default]
    Auto,
    Only,
    Never,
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
    scratch::remove_abandoned();
    let directory = cache::run_directory(args.output.as_deref())?;
    // A report may be inside that directory, which had to be empty.
    let files = Files::create(&args.reports)?;
    // A CI system reads these files even if the job has failed.
    let fail = |error: Error| {
        let _ = files.write(&Summary::of_error(&error));
        Failure::from(error)
    };
    let revision = versions::revision();
    let settings = || Ok(args.selection.clone().settings()?);
    let request = request(&args, directory, &settings).map_err(|failure| fail(failure.into()))?;

    let report = |mut summary: Summary| {
        summary.is_strict = args.strict;
        let options = invocation::lasting_options(&Vec::from_iter(std::env::args_os()), &args.command);
        summary.invocation = Some((options, args.command.clone()));
        let is_for_terminal = args.format == Format::Text && io::stdout().is_terminal();
        search::publish(&request, &mut summary, revision.as_ref(), is_for_terminal)?;
        if args.output.is_none() {
            // This fails if it has the files of a failure.
            let _ = fs::remove_dir(&request.directory);
        }
        files.write(&summary)?;
        let format = if is_for_terminal { results::Format::ShortText(output::style()) } else { args.format.into() };
        output::report(Results::Search(&summary), format)
    };
    let give_up = |summary: Result<Summary, Error>| {
        progress::hide();
        let exit = summary.map_err(Failure::from).and_then(report);
        let exit = exit.inspect_err(super::complain).unwrap_or(Exit::Unusable);
        std::process::exit(exit.status().into())
    };
    match search::run(&request, &give_up) {
        Ok(Some(summary)) => report(summary),
        Ok(None) => Err(fail(Error::Other(why_no_tests(args.scenarios)))),
        Err(error) => Err(fail(error)),
    }
}

fn request<'a>(
    args: &Args,
    directory: PathBuf,
    settings: &'a (dyn Fn() -> Result<Settings, Error> + Sync),
) -> Result<Request<'a>, Failure> {
    // The MapReduce lab runs in real time, so a new seed would only be noise.
    let seed = args.seed.or(go::map_reduce::is_command(&args.command).then_some(0));
    let reports = args.reports.iter().map(|(_, file)| file);
    Ok(Request {
        command: args.command.clone(),
        inside: Vec::new(),
        time: args.time.unwrap_or(tuning::TIME),
        runs_each_test_first: args.time.is_none(),
        runs: args.runs,
        until_failure: args.until_failure,
        workers: args.jobs.unwrap_or_else(args::cores),
        scenarios: match args.scenarios {
            Scenarios::Auto => search::Scenarios::Auto,
            Scenarios::Only => search::Scenarios::Only,
            Scenarios::Never => search::Scenarios::Never,
        },
        changed_since: args.changed_since.clone(),
        baseline: args.baseline.clone(),
        shard: args.shard,
        pause: args.pause.pause,
        faults: args.faults.faults.clone(),
        seed: launch::seed_or_new(seed),
        uses_history: args.seed.is_none(),
        date: launch::date_or_next(args.date)?,
        go: args.go.instrument(),
        save: args.save,
        accept: args.accept,
        values: args.values.map(Into::into),
        settings,
        repeated: args.selection.words(),
        directory,
        outputs: reports.chain(&args.output).cloned().collect(),
        observer: progress::STDERR,
    })
}

fn why_no_tests(scenarios: Scenarios) -> String {
    if scenarios != Scenarios::Only {
        return format!("{NO_MATCH}; check the test names in the command");
    }
    "no scenario applies: the command must test a 6.824 / 6.5840 package that has the course's `Make`, `StartKVServer` or \
     sharded service, with the same parameters and the package `labrpc`, or have a Rust test named `peerscope_scenario`"
        .into()
}
