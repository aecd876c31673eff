//! `peerscope diff`: ranks the behaviors that distinguish failing runs from passing runs.

use std::path::{Path, PathBuf};

use peerscope_report::diff;
use peerscope_report::report::{self, twin::PASSING};
use peerscope_search::results::Exit;
use peerscope_search::soak::kept_runs;

use super::args::Format;
use super::{Failure, input, output, progress, runs};

const HELP: &str = "\
Compares the source lines reached, state transitions and RPC outcomes, test by test. \
More runs on each side give a better ranking.

Examples:
  peerscope diff passed.pscope failed.pscope
  peerscope soak -o runs -- go test -run Rejoin; peerscope diff runs

Exit status:
  0  no difference beyond timing noise
  1  the runs differ
  2  invalid arguments or unreadable input";

/// Rank what failing runs do that passing runs do not
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// A passing run or a directory of them; without BAD, the output directory of `soak` or the number of a bug [default: the latest run]
    good: Option<PathBuf>,
    /// A failing run, a directory of them, or the number of a bug
    bad: Option<PathBuf>,
    /// List every difference, including those that could be chance
    #[arg(long)]
    all: bool,
    /// Ignore line numbers, to compare two versions of the source
    #[arg(long)]
    ignore_lines: bool,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    /// Read this settings file, or `none` to ignore it [default: the nearest peerscope.toml]
    #[arg(long, value_name = "FILE")]
    settings: Option<PathBuf>,
}

/// The trace files of each run.
type Runs = Vec<Vec<PathBuf>>;

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let settings = input::read_settings(args.settings)?;
    let first = args.good.as_deref().map_or_else(runs::latest_soak_or_run, |good| runs::one(Some(good)))?;
    let bad_path = runs::one(Some(args.bad.as_ref().unwrap_or(&first)))?;
    let twin = Some(first.join(PASSING)).filter(|twin| args.bad.is_none() && twin.is_dir());
    let has_twin = twin.is_some();
    let good_path = twin.unwrap_or(first);
    let name = good_path.display();
    let (good, good_failed) = list(&good_path, false)?;
    let (bad, bad_failed) = list(&bad_path, true)?;
    let known_to_fail = has_twin || bad_failed && !good_failed && good != bad;
    if args.bad.is_none() && !known_to_fail {
        return Err(Failure::Usage(format!(
            "{name} does not hold both a passing and a failing run; pass GOOD and BAD"
        )));
    }
    let (good, bad) = (without(&good, &bad), without(&bad, &good));
    let mut options = diff::Options::default();
    (options.all, options.ignore_lines, options.known_to_fail) = (args.all, args.ignore_lines, known_to_fail);
    let status = || format!("comparing {} runs", good.len() + bad.len());
    let comparison = progress::shown(status, || diff::compare(&good, &bad, &settings, options));
    let comparison = comparison.map_err(|error| Failure::Input(error.to_string()))?;
    output::print(if comparison.differ { Exit::Found } else { Exit::Clean }, |out| match args.format {
        Format::Text => comparison.write_text(out, Path::new("."), args.all),
        Format::Json => report::write_json(out, &comparison),
    })
}

/// The runs at `path`, and whether they are known to have failed. A soak that has both kinds yields only the preferred one.
fn list(path: &Path, prefer_failing: bool) -> Result<(Runs, bool), Failure> {
    if let Some([passing, failing]) = kept_runs(path)? {
        if !failing.is_empty() && (prefer_failing || passing.is_empty()) {
            return Ok((failing, true));
        } else if !passing.is_empty() {
            return Ok((passing, false));
        }
    }
    Ok((runs::list(path)?.into_iter().map(|run| run.files).collect(), false))
}

/// Removes `inner` from `runs` if it is a proper subset, as in `diff runs runs/7`.
fn without(runs: &Runs, inner: &Runs) -> Runs {
    let rest: Runs = runs.iter().filter(|run| !inner.contains(run)).cloned().collect();
    if rest.is_empty() { runs.clone() } else { rest }
}
