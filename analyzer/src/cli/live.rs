//! Finds the programs that are still running, and prints their hangs.

pub(super) mod follow;
pub(super) mod printer;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use peerscope_report::report::stuck::{self, StuckReport};
use peerscope_trace::read::{self, Writers};
use terminal_size::{Width, terminal_size_of};

const MISSED: &str = "some events are missing: the ring buffer overwrote them before they were read";

/// Returns the files at `path` that are being written now, and the state of the run's writers.
pub(super) fn running(path: &Path) -> (Vec<PathBuf>, Writers) {
    let mut files = read::files_at(path);
    if !path.exists() || files.is_empty() {
        return (Vec::new(), Writers::NotYet);
    }
    files.retain(|file| read::is_being_written(file));
    let writers = if files.is_empty() { Writers::Ended } else { Writers::Running };
    (files, writers)
}

/// Prints `report` to stderr, fitted to the terminal's width. A single write keeps the program's own output from
/// interleaving with it.
pub(super) fn print_hang(report: &StuckReport) {
    let width = terminal_size_of(io::stderr()).map_or(stuck::WIDTH, |(Width(columns), _)| columns.into());
    let style = super::output::style_of(&io::stderr());
    let mut text = Vec::new();
    // Writing to a `Vec` cannot fail.
    let _ = report.write_text(&mut text, style, width.clamp(40, 160));
    // A failure to write to stderr cannot be reported anywhere.
    let _ = io::stderr().lock().write_all(&text);
}
