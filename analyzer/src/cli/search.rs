//! `peerscope search`: searches each test of a suite for failures, for a given time.

mod accepted;
mod account;
mod baseline;
pub(super) mod bugs;
mod causes;
mod entry;
mod formats;
mod headline;
mod impact;
mod json;
mod names;
mod open;
mod page;
mod part;
mod stories;
mod summary;
#[cfg(test)]
mod tests;
mod text;
mod wrapped;

use std::ffi::OsString;
use std::fs;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::schedule::Date;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::recording::NO_MATCH;
use peerscope_run::{cache, go, scratch, wrapper};

use self::formats::{Files, Format};
use self::part::Part;
use self::summary::Summary;
use super::args::launch::{self, When};
use super::args::selection::Selection;
use super::args::{self};
use super::{Exit, Failure, output, progress, versions};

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
    #[arg(long = "report", value_name = "FORMAT=FILE", value_parser = formats::report, help_heading = "Output")]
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
    /// Returns a key of the options that decide which faults a test must survive.
    fn key_of_faults(&self) -> String {
        cache::key((self.pause.pause, &self.faults.faults))
    }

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
    let revision = versions::revision();
    let is_short = args.format == Format::Text && io::stdout().is_terminal();
    let report = |mut summary: Summary| {
        summary.is_strict = args.strict;
        // With a seed, a stored report does not depend on earlier searches.
        let uses_numbers = args.seed.is_none() || is_short;
        let circumstances = peerscope_search::bugs::circumstances(&args::launch::without_reports(&args.command));
        let listed = open::update(&mut summary, revision.as_ref(), &args.key_of_faults(), &circumstances, uses_numbers);
        if let Err(error) = &listed {
            progress::say(&[format!("the list of bugs was not updated: {error}")]);
        }
        let index = page::index(&summary);
        let has_bugs = !index.causes.is_empty();
        if !has_bugs {
            cache::set_latest_search(summary.root(), None);
        } else {
            index.write(&directory).map_err(Failure::at(&directory))?;
            cache::set_latest_search(summary.root(), Some(&directory));
        }
        if args.output.is_none() {
            // This fails if it has the files of a failure.
            let _ = fs::remove_dir(&directory);
        }
        files.write(&summary)?;
        let whole = directory.join("report.txt");
        if is_short && has_bugs && listed.is_ok() {
            fs::write(&whole, output::plain(|out| text::write(&summary, out))).map_err(Failure::at(&whole))?;
            return output::print(summary.exit(), |out| text::write_short(&summary, &whole, out));
        }
        output::print(summary.exit(), |out| args.format.write(&summary, out))
    };
    match search(&args, &directory, &report) {
        Ok(summary) => report(summary),
        Err(failure) => {
            // A CI system reads these files even if the job has failed.
            let _ = files.write(&Summary::of_error(&failure));
            Err(failure)
        }
    }
}

fn search(args: &Args, directory: &Path, report: part::Report<'_>) -> Result<Summary, Failure> {
    let is_map_reduce = go::map_reduce::is_command(&args.command);
    let whole = Part {
        args,
        command: args.command.clone(),
        inside: Vec::new(),
        time: args.time.unwrap_or(tuning::TIME),
        seed: launch::seed_or_new(args.seed.or(is_map_reduce.then_some(0))),
        date: launch::date_or_next(args.date)?,
        directory: directory.to_owned(),
    };
    let is_wrapper = wrapper::is_wrapper(&args.command) && !is_map_reduce;
    let summary = if is_wrapper { wrapped::search(&whole) } else { whole.search(Some(report)) }?;
    summary.ok_or_else(|| {
        Failure::Input(match args.scenarios {
            Scenarios::Only => {
                "no scenario applies: the command must test a 6.824 / 6.5840 package that has the course's `Make`, \
                 `StartKVServer` or sharded service, with the same parameters and the package `labrpc`, or have a Rust \
                 test named `peerscope_scenario`"
                    .into()
            }
            _ => format!("{NO_MATCH}; check the test names in the command"),
        })
    })
}
