//! `peerscope why`: answers one question about the detailed replay of a simulated Go test.
//!
//! It reads the files that `peerscope test --simulate` left in a run's `values` folder. A failed run without them is replayed.

use std::io::{self, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use peerscope_detect::facts::Facts;
use peerscope_replay::executions::split;
use peerscope_replay::values::{Question, Replay};
use peerscope_report::report;
use peerscope_report::report::provenance::PLACES;
use peerscope_report::report::provenance::Provenance;
use peerscope_run::go::map_reduce;
use peerscope_run::launcher::detailed::DIRECTORY;
use peerscope_run::place;
use peerscope_run::simulation::recipe::Recipe;
use peerscope_search::results::Exit;
use peerscope_trace::model::EventId;
use peerscope_trace::read::Reading;

use super::recordings::Opened;
use super::{Common, run};
use crate::cli::args::{self, Format};
use crate::cli::{Failure, input, output, runs};

const HELP: &str = "\
A failed Go test is replayed if its values are not recorded yet. For a test that passes, add `--values always` to \
`peerscope test --simulate`.

Examples:
  peerscope why 1                                   what led to bug 1
  peerscope why run                                 what led to the failure
  peerscope why run --continue                      the next places of that answer
  peerscope why run raft.go:212                     the last time that line ran, or why it never did
  peerscope why run raft.go:212 --value reply.Term  one value on that line
  peerscope why run --value rf.commitIndex          the last use of a variable
  peerscope why run --event 4711                    the statement behind an event

Exit status:
  0  the question was answered
  2  invalid arguments, unreadable input, or nothing was recorded about it";

/// Show where a value came from, or why a line did not run
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct Args {
    /// The folder of a simulated run or of its detailed replay, or the number of a bug [default: the latest run]
    #[arg(value_name = "RUN")]
    run: Option<PathBuf>,
    /// Ask about this line [default: the failure]
    #[arg(value_name = "FILE:LINE")]
    line: Option<String>,
    /// Ask about this variable or field, spelled as in the source
    #[arg(long, value_name = "NAME")]
    value: Option<String>,
    /// Ask about this event of the replay's trace
    #[arg(long, value_name = "N", conflicts_with_all = ["line", "value"])]
    event: Option<u32>,
    /// Show this many places
    #[arg(long, value_name = "N", default_value_t = PLACES, value_parser = args::count)]
    places: usize,
    /// Leave out the first twelve places
    #[arg(long = "continue")]
    continues: bool,
    /// Quote source lines from below this directory [default: that of the run, or else .]
    #[arg(long, value_name = "DIR")]
    source_root: Option<PathBuf>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

/// The places of the answer to `question` about the replay in or below `directory`.
pub(in crate::cli) fn provenance(
    directory: &Path,
    question: &Question,
    places: Range<usize>,
    root: Option<&Path>,
) -> Result<Provenance, Failure> {
    let directory = find(directory)?;
    let (replay, settings) = (Replay::open(&directory).map_err(Failure::Input)?, input::project_settings());
    let Reading { trace, problems, .. } = input::open_files(&place::traces(&directory), &settings)?;
    let facts = Facts::new(&trace, &problems);
    let report = report::check_facts(&facts, &settings.options);
    replay.story((&facts, &report), question, places, root).map_err(Failure::Input)
}

pub(in crate::cli) fn run(mut args: Args) -> Result<Exit, Failure> {
    if args.line.is_none() {
        args.line = super::take_question(&mut args.run, |word| split(word).is_some());
    }
    let question = match (args.line, args.value, args.event) {
        (Some(line), value, _) => Question::Line(line, value),
        (None, Some(value), _) => Question::Variable(value),
        (None, None, event) => event.map_or(Question::Failure, |event| Question::Event(EventId(event))),
    };
    let first = if args.continues { PLACES } else { 0 };
    let places = first..args.places.saturating_add(first);
    let directory = runs::one(args.run.as_deref())?;
    let recipe = directory.ancestors().take(2).find_map(|folder| Recipe::load(folder).ok()).filter(Recipe::is_own);
    let mut notes = Vec::from_iter(recipe.as_ref().and_then(super::note_on_quotes));
    let directory = match find(&directory) {
        Ok(recorded) => recorded,
        Err(missing) => {
            let Some(replay) = replay_failure(&directory)? else { return Err(missing) };
            notes = replay.notes;
            replay.recording.directory
        }
    };
    let root_of_run = recipe.map(|recipe| recipe.source_root).filter(|root| root.is_dir());
    let root = args.source_root.or(root_of_run).unwrap_or_else(|| ".".into());
    let provenance = provenance(&directory, &question, places.clone(), Some(&root))?;
    output::print(Exit::Clean, |out| match args.format {
        Format::Json => {
            super::write_notes(&notes, &mut io::stderr())?;
            report::write_json(out, &provenance)
        }
        Format::Text => {
            super::write_notes(&notes, out)?;
            if provenance.is_empty() {
                return writeln!(out, "the recorded statements explain nothing further");
            }
            provenance.write_text(out, output::style())?;
            if provenance.continues { writeln!(out, "more: use --places {}", places.end + PLACES) } else { Ok(()) }
        }
    })
}

/// Records the values of the failed Go test in `directory`. Returns `None` if there is no such test to replay.
fn replay_failure(directory: &Path) -> Result<Option<Opened>, Failure> {
    let Ok(run) = run::find(directory, &Common { run: None, test: None, recorded: false }) else { return Ok(None) };
    if !run.test.has_failed {
        return Ok(None);
    }
    run.with_all_values()?.map(|recording| run.open(recording)).transpose()
}

fn find(directory: &Path) -> Result<PathBuf, Failure> {
    let candidates = [directory.to_owned(), directory.join(DIRECTORY)];
    candidates.into_iter().find(|directory| Replay::is_in(directory)).ok_or_else(|| {
        let advice = if place::traces(directory).iter().any(|trace| map_reduce::is_trace(trace)) {
            format!("{}, so it cannot be replayed; add prints, and read them with `peerscope log`", map_reduce::REASON)
        } else {
            "record them with `peerscope test --simulate --values always -o DIR -- go test -run NAME`".into()
        };
        Failure::Input(format!("{} has no recorded values; {advice}", directory.display()))
    })
}
