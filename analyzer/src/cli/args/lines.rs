//! The options that select and lay out the lines of a log, for `log`, `test --log` and `run --log`.

use std::io;

use peerscope_format::filter::Filter;
use peerscope_format::print::LongLines;
use peerscope_report::prints::Selection;
use terminal_size::{Width, terminal_size_of};

use super::filters::Filters;
use crate::cli::Failure;

/// The total width of the columns if there is neither `COLUMNS` nor a terminal.
const DEFAULT_WIDTH: usize = 160;

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Lines {
    /// Print one column per peer
    #[arg(long)]
    columns: bool,
    /// Print columns, and wrap a long line instead of cutting it
    #[arg(long)]
    wrap: bool,
    #[command(flatten)]
    filters: Filters,
}

impl Lines {
    pub(crate) fn selection(&self) -> Result<Selection, Failure> {
        let mut selection = self.filters.selection()?;
        let width = width();
        selection.options.columns = self.has_columns();
        selection.options.width = width.unwrap_or(DEFAULT_WIDTH);
        selection.options.long_lines = match width {
            _ if self.wrap => LongLines::Wrapped,
            Some(_) => LongLines::Cut,
            None => LongLines::Whole,
        };
        Ok(selection)
    }

    fn has_columns(&self) -> bool {
        self.columns || self.wrap
    }
}

/// The options with which a command prints the lines of a program while that runs.
#[derive(clap::Args)]
#[group(skip)]
#[command(next_help_heading = "Printing lines (each option implies --log)")]
pub(crate) struct Live {
    /// Print the program's log lines with their peer and term, and its roles, restarts and panics, while it runs.
    /// FILTER lists topics, levels and peers, such as `vote,timer`, `info` or `peer.2`
    #[arg(long, value_name = "FILTER", value_parser = wanted)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "")]
    log: Option<Wanted>,
    #[command(flatten)]
    lines: Lines,
}

impl Live {
    /// Returns `None` if no lines are wanted.
    pub(crate) fn selection(&self) -> Result<Option<Selection>, Failure> {
        if self.log.is_none() && !self.lines.has_columns() && !self.lines.filters.are_given() {
            return Ok(None);
        }
        let mut selection = self.lines.selection()?;
        let wanted = self.log.clone().unwrap_or_default();
        selection.levels = wanted.levels;
        selection.options.columns |= wanted.has_columns;
        if selection.query.has_duration() {
            return Err(Failure::Usage("--log cannot filter by duration; remove `>` and `<` from --where".into()));
        }
        Ok(Some(selection))
    }
}

/// The value of `--log=`, which is that of `PEERSCOPE_LOG`.
#[derive(Clone, Default)]
struct Wanted {
    levels: Filter,
    has_columns: bool,
}

fn wanted(text: &str) -> Result<Wanted, String> {
    // Go programs have topics such as `VOTE`.
    let text = text.to_lowercase();
    let parts = || text.split(',').map(str::trim);
    let of_filter = Vec::from_iter(parts().filter(|part| !matches!(*part, "1" | "columns")));
    let (levels, troubles) = Filter::parse(&of_filter.join(","));
    match troubles.first() {
        Some(trouble) => Err(trouble.trim_start_matches("ignoring ").to_owned()),
        None => Ok(Wanted { levels, has_columns: parts().any(|part| part == "columns") }),
    }
}

/// The width of the terminal. With a pager behind stdout, that is still the terminal of stderr.
fn width() -> Option<usize> {
    let of_variable = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let size = terminal_size_of(io::stdout()).or_else(|| terminal_size_of(io::stderr()));
    let of_terminal = size.map(|(Width(columns), _)| usize::from(columns));
    of_variable.or(of_terminal).map(|width| width.clamp(40, 1000))
}
