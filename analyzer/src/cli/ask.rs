//! The commands that ask a finished run about its source lines.

pub(super) mod follow;
pub(super) mod lines;
pub(super) mod print;
mod recordings;
mod run;
pub(super) mod why;

use std::io::{self, Write};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use peerscope_report::report::duration;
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

/// A range of simulated time, in nanoseconds.
#[derive(Clone)]
struct Times {
    range: RangeInclusive<u64>,
    /// As the user has written it.
    text: String,
}

impl Default for Times {
    fn default() -> Times {
        Times { range: 0..=u64::MAX, text: String::new() }
    }
}

fn times(text: &str) -> Result<Times, &'static str> {
    const EXPECTED: &str = "expected a range of time, such as 1.5s..2s, 300ms.. or ..2s";
    let bound = |text: &str, default: u64| match text.trim() {
        "" => Ok(default),
        "0" => Ok(0),
        time => duration::parse(time).ok_or(EXPECTED),
    };
    let (from, to) = text.split_once("..").ok_or(EXPECTED)?;
    let range = bound(from, 0)?..=bound(to, u64::MAX)?;
    if range.is_empty() {
        return Err("the range ends before it begins");
    }
    Ok(Times { range, text: text.into() })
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn either_end_of_a_range_may_be_missing() {
        let range = |text| times(text).map(|it| it.range).ok();
        assert_eq!(range("1.5s..2 s"), Some(1_500_000_000..=2_000_000_000));
        assert_eq!(range("0..3ms"), Some(0..=3_000_000));
        assert_eq!(range("2s.."), Some(2_000_000_000..=u64::MAX));
        for wrong in ["2s", "1..2", "3s..2s", "a..b"] {
            assert_eq!(range(wrong), None, "{wrong}");
        }
    }
}
