//! The commands that ask a finished run about its source lines.

pub(super) mod follow;
pub(super) mod lines;
pub(super) mod print;
mod recordings;
mod run;
pub(super) mod why;

use std::io::{self, Write};
use std::path::PathBuf;

use peerscope_report::report::escape::Escaped;
use peerscope_report::words::names;
use peerscope_run::simulation::recipe::Recipe;

/// The arguments that all of them have.
#[derive(clap::Args)]
struct Common {
    /// The folder of a simulated run, or the number of a bug [default: the latest run]
    #[arg(value_name = "RUN")]
    run: Option<PathBuf>,
    /// Ask about this test of the run [default: the first one that failed]
    #[arg(long, value_name = "NAME")]
    test: Option<String>,
    /// Answer only from what is already recorded, and never replay the run
    #[arg(long)]
    recorded: bool,
}

/// The parser puts the first argument into `run`. This takes it out again if it `is_question`, because the run may be left out.
fn take_question(run: &mut Option<PathBuf>, is_question: impl Fn(&str) -> bool) -> Option<String> {
    let first = run.take_if(|first| first.to_str().is_some_and(is_question))?;
    first.into_os_string().into_string().ok()
}

/// For an answer that comes from the run itself, but quotes the files as they are now.
fn note_on_quotes(recipe: &Recipe) -> Option<String> {
    let edited = recipe.edited_files();
    if edited.is_empty() {
        return None;
    }
    let files = names::enumerate(&edited, 8);
    Some(format!(
        "{files} changed since the run. Values and line numbers are the run's, but the quoted source is current"
    ))
}

fn write_notes(notes: &[String], out: &mut dyn Write) -> io::Result<()> {
    notes.iter().try_for_each(|note| writeln!(out, "note: {}", Escaped(note)))
}
