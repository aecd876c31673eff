//! `peerscope export`: streams one table of one or many runs.

mod rows;

use std::cell::Cell;
use std::collections::HashSet;
use std::io::Write;
use std::path::PathBuf;

use crate::tables::{self, Input, Table};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use peerscope_detect::facts::Facts;
use peerscope_search::results::Exit;
use peerscope_trace::read::Reading;

use self::rows::{Format, Writer};
use super::args::filters::Filters;
use super::args::{self, Names};
use super::{Failure, input, output, runs};

const HELP: &str = "\
With several traces or a directory, the first column is `run`. If a run is unreadable, the others are exported and the exit \
status is 2. In CSV, text that a spreadsheet would evaluate as a formula gets a leading apostrophe. \
docs/reference/tables.md describes the columns.

Examples:
  peerscope export run.pscope --table rpcs > rpcs.csv
  peerscope export 1 --table holds --peer 2 --time 1s..2s
  peerscope export runs --table tests --columns name,verdict --format jsonl";

/// Print a table of events, RPCs, lock holds, Raft states and more as CSV or JSON Lines
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// A trace, a directory with one or many runs, or the number of a bug [default: the latest run]
    #[arg(value_name = "RUN")]
    traces: Vec<PathBuf>,
    /// Select the table
    #[arg(long, default_value = "events", value_parser = table())]
    table: &'static Table,
    /// Print only these columns (comma-separated)
    #[arg(long, value_name = "NAMES", value_parser = args::names)]
    columns: Vec<Names>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    /// Merge all files into one run, as `check` does
    #[arg(long)]
    merge: bool,
    /// Read this settings file for `findings`, or `none` to ignore it [default: the nearest peerscope.toml]
    #[arg(long, value_name = "FILE")]
    settings: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Filters (a row is kept if its `event` matches)")]
    filters: Filters,
}

fn table() -> impl TypedValueParser<Value = &'static Table> {
    PossibleValuesParser::new(tables::all().iter().map(|table| table.name)).try_map(|name| tables::find(&name))
}

/// Each run's name and files. With several arguments, names are whole paths, which keeps them distinct.
fn named_runs(args: &Args) -> Vec<Result<(String, Vec<PathBuf>), Failure>> {
    if args.merge {
        return vec![Ok((args.traces[0].display().to_string(), args.traces.clone()))];
    }
    let (mut runs, mut seen) = (Vec::new(), HashSet::new());
    for path in &args.traces {
        let listed = runs::list(path).map_err(|failure| runs.push(Err(failure)));
        for run in listed.unwrap_or_default() {
            let inside = Some(path.join(&run.name)).filter(|inside| run.files[0].starts_with(inside));
            let name =
                if args.traces.len() == 1 { run.name } else { inside.as_ref().unwrap_or(path).display().to_string() };
            if seen.insert(name.clone()) {
                runs.push(Ok((name, run.files)));
            }
        }
    }
    runs
}

pub(super) fn run(mut args: Args) -> Result<Exit, Failure> {
    args.traces = runs::all(&args.traces)?;
    let (mut names, mut seen) = (args.columns.concat(), HashSet::new());
    names.retain(|name| seen.insert(name.clone()) && name != "run");
    let has_run = seen.contains("run") || (!args.merge && (args.traces.len() > 1 || args.traces[0].is_dir()));
    let projection = if seen.is_empty() { Ok(args.table.select_all()) } else { args.table.select(&names) };
    let projection = projection.map_err(|error| Failure::Input(error.to_string()))?;
    let settings = input::read_settings(args.settings.clone())?;
    let selection = args.filters.selection()?;
    let (mut out, mut exit) = (output::stdout(), Exit::Clean);
    let mut writer = Writer::new(&mut out, args.format, &projection);
    // Without `--merge`, the listing has already decided which files belong to a run.
    let open = if args.merge { input::open_with } else { input::open_files };
    let (has_kept, mut misses) = (Cell::new(false), Vec::new());
    for run in named_runs(&args) {
        let (name, Reading { mut trace, problems, .. }) =
            match run.and_then(|(name, files)| Ok((name, open(&files, &settings)?))) {
                Ok(run) => run,
                Err(failure) => {
                    super::complain(&failure);
                    exit = Exit::Unusable;
                    continue;
                }
            };
        settings.complete(&mut trace);
        let facts = Facts::new(&trace, &problems);
        input::mention(&trace, &problems);
        if args.table.name == "rpcs" {
            input::mention_unpaired_rpcs(&facts);
        }
        writer.begin_run(has_run.then_some(&name))?;
        let passes = selection.keeps(&facts);
        let keeps = |event| {
            let is_kept = passes(event);
            has_kept.set(has_kept.get() || is_kept);
            is_kept
        };
        projection.scan(&Input::new(&facts).with_settings(&settings).keeping(&keeps), &mut writer)?;
        misses = if has_kept.get() { Vec::new() } else { selection.misses(&facts) };
    }
    out.flush()?;
    input::say(&misses);
    Ok(exit)
}
