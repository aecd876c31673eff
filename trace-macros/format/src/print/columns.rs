//! The layout with a column for each peer.
//!
//! A row has only one text, so that starts in its column and runs on to the right edge.

use std::fmt::{Display, Write};

use super::ink::Ink;
use super::{Line, level_label, without_line_end};
use crate::escape::escape;
use crate::filter::Level;

/// Columns leave this much room for their headings, as in `peer 0`.
const MIN_HEADING: usize = 6;
/// With so many peers that a text would get less, the rows get wider than the terminal.
const MIN_TEXT: usize = 12;
/// Starts each column, so that a reader can count them when the headings have scrolled away.
const RULE: char = '│';
/// Starts the further rows of a wrapped line.
const INDENT: &str = "  ";
/// Ends a line that is cut.
const ELLIPSIS: char = '…';

/// What becomes of a line that reaches beyond the right edge.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LongLines {
    /// It loses its end.
    #[default]
    Cut,
    /// It continues in further rows.
    Wrapped,
    /// It stays as it is, because a file has no edge.
    Whole,
}

/// Prints lines in the columns of their peers. It repeats the headings whenever a peer is added.
#[derive(Debug)]
pub struct Columns {
    time_heading: String,
    width: usize,
    has_color: bool,
    long_lines: LongLines,
    /// Numbers in their order, and then names.
    peers: Vec<String>,
    has_headings: bool,
}

impl Columns {
    /// `time_heading` is as wide as the times below it. `width` is that of the terminal.
    pub fn new(time_heading: &str, width: usize, has_color: bool) -> Columns {
        Columns {
            time_heading: time_heading.to_owned(),
            width,
            has_color,
            long_lines: LongLines::default(),
            peers: Vec::new(),
            has_headings: false,
        }
    }

    /// Chooses what becomes of long lines.
    #[must_use]
    pub fn with_long_lines(self, long_lines: LongLines) -> Columns {
        Columns { long_lines, ..self }
    }

    /// Gives a peer a column if it has none, and returns the number of that. Add the peers that are known before the
    /// first line, so that the columns do not move.
    pub fn add_peer(&mut self, peer: &str) -> usize {
        self.peers.binary_search_by(|other| order_of(other).cmp(&order_of(peer))).unwrap_or_else(|place| {
            self.peers.insert(place, peer.to_owned());
            self.has_headings = false;
            place
        })
    }

    /// Forgets all peers, as at the start of a test.
    pub fn clear(&mut self) {
        self.peers.clear();
        self.has_headings = false;
    }

    /// Appends `line` to `out`, in its column. A line without a peer starts before all columns. `time` comes first, and
    /// is not escaped.
    pub fn print(&mut self, time: impl Display, line: &Line<'_>, out: &mut String) {
        self.print_repeated(time, line, 1, out);
    }

    /// As [`Columns::print`], for a line that stands for `count` equal ones.
    pub fn print_repeated(&mut self, time: impl Display, line: &Line<'_>, count: usize, out: &mut String) {
        let column = line.peer.map(|peer| self.add_peer(peer));
        if !self.has_headings {
            self.print_headings(out);
        }
        let mut text = text_of(line, count);
        let rows = self.fit(&mut text, column.unwrap_or(0));
        let ink = match (line.level, line.peer) {
            (Some(Level::Error), _) => Ink::Error,
            (_, Some(peer)) => Ink::of_peer(peer),
            (_, None) => Ink::Strong,
        };
        for (number, row) in rows.into_iter().enumerate() {
            Ink::Faint.paint(self.has_color, out, |out| {
                // Writing to a `String` cannot fail.
                let _ = match number {
                    0 => write!(out, "{time} "),
                    _ => write!(out, "{:1$} ", "", self.time_heading.len()),
                };
                for _ in 0..column.unwrap_or(0) {
                    let _ = write!(out, "{RULE}{:1$}", "", self.gap());
                }
                out.push(if column.is_some() { RULE } else { ' ' });
            });
            ink.paint(self.has_color, out, |out| {
                out.push_str(if number == 0 { "" } else { INDENT });
                out.push_str(row);
            });
            out.push('\n');
        }
    }

    /// Returns the rows of a text that starts in this column.
    fn fit<'t>(&self, text: &'t mut String, column: usize) -> Vec<&'t str> {
        let room = self.width_of_all().saturating_sub((self.gap() + 1) * column).max(MIN_TEXT);
        match self.long_lines {
            LongLines::Wrapped => return wrap(text, room),
            LongLines::Cut => cut(text, room),
            LongLines::Whole => {}
        }
        vec![text]
    }

    fn print_headings(&mut self, out: &mut String) {
        self.has_headings = true;
        // There is nothing to explain yet.
        if self.peers.is_empty() {
            return;
        }
        let width = self.gap();
        Ink::Faint.paint(self.has_color, out, |out| out.push_str(&self.time_heading));
        let mut spaces = 1;
        for peer in &self.peers {
            let title = title_of(peer, width);
            Ink::Faint.paint(self.has_color, out, |out| _ = write!(out, "{:spaces$}{RULE}", ""));
            Ink::of_peer(peer).paint(self.has_color, out, |out| out.push_str(&title));
            spaces = width - width_of(&title);
        }
        out.push('\n');
    }

    /// The width of a text that runs across all columns.
    fn width_of_all(&self) -> usize {
        self.width.saturating_sub(self.time_heading.len() + 2).max(MIN_TEXT)
    }

    /// The room between two rules. The last column starts in the middle, so that each text has at least half the width.
    fn gap(&self) -> usize {
        match self.peers.len() {
            0 | 1 => self.width_of_all(),
            count => (self.width_of_all().div_ceil(2) / (count - 1)).saturating_sub(1).max(MIN_HEADING),
        }
    }
}

/// Sorts `2` before `10`, and also `node2` before `node10`.
fn order_of(peer: &str) -> (&str, usize, &str) {
    let stem = peer.trim_end_matches(|last: char| last.is_ascii_digit());
    (stem, peer.len(), peer)
}

/// The heading of a peer's column. A long name loses its start, because addresses and containers differ at their ends.
fn title_of(peer: &str, width: usize) -> String {
    let name = escape(peer);
    let title = format!("peer {name}");
    if width_of(&title) <= width {
        return title;
    }
    if width_of(&name) <= width {
        return name.into_owned();
    }
    let mut end = &*name;
    while width_of(end) + "...".len() > width {
        end = &end[end.chars().next().map_or(0, char::len_utf8)..];
    }
    format!("...{end}")
}

/// The escaped text of a line. A column is narrow, so it gets only the levels that call for attention, and only the last
/// part of a topic such as `my_raft::node::election`.
fn text_of(line: &Line<'_>, count: usize) -> String {
    let mut text = String::new();
    if line.term.is_some() {
        line.push_term(&mut text);
        text.push(' ');
    }
    // The count comes before the message, whose end may be cut.
    if count > 1 {
        let _ = write!(text, "{count}× ");
    }
    if let Some(level @ (Level::Error | Level::Warn)) = line.level {
        let _ = write!(text, "{} ", level_label(level));
    }
    if let Some(topic) = line.shown_topic() {
        let _ = write!(text, "{}: ", topic.rsplit("::").next().unwrap_or(topic));
    }
    text.push_str(without_line_end(line.message));
    escape(text.trim_end_matches(' ')).into_owned()
}

/// Shortens `text` to at most `width` cells.
fn cut(text: &mut String, width: usize) {
    if width_of(text) > width {
        text.truncate(first_beyond(text, width - 1).unwrap_or(text.len()));
        text.push(ELLIPSIS);
    }
}

/// Breaks `text` into rows of at most `width` cells, at a space if there is one. Further rows leave room for [`INDENT`].
fn wrap(text: &str, width: usize) -> Vec<&str> {
    let mut rows = Vec::new();
    let mut rest = text;
    let mut room = width;
    while let Some(limit) = first_beyond(rest, room) {
        let is_at_space = rest[limit..].starts_with(' ');
        let last_space = rest[..limit].rfind(' ').filter(|place| *place > 0);
        let end = if is_at_space { limit } else { last_space.unwrap_or(limit) };
        rows.push(rest[..end].trim_end_matches(' '));
        rest = rest[end..].trim_start_matches(' ');
        room = width - INDENT.len();
    }
    rows.push(rest);
    rows
}

/// The position of the first character of `text` that does not fit into `room` cells.
fn first_beyond(text: &str, room: usize) -> Option<usize> {
    let mut used = 0;
    for (place, character) in text.char_indices() {
        used += cells_of(character);
        if used > room {
            return Some(place);
        }
    }
    None
}

fn width_of(text: &str) -> usize {
    text.chars().map(cells_of).sum()
}

/// The most cells that a character can take. A row ends with its text, so a bound is enough, and the recorder needs no
/// tables of Unicode. Chinese, Japanese, Korean and emoji take two cells, and all come after U+1100.
fn cells_of(character: char) -> usize {
    if character < '\u{1100}' { 1 } else { 2 }
}
