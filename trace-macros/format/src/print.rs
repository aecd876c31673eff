//! Lays out log lines for a terminal, one below the other or in a column for each peer.
//!
//! The recorder and the `peerscope` command both print through this module, so a line looks the same wherever it comes
//! from. All text is escaped here: a message cannot end its line, move the cursor or change the color.
//!
//! ```text
//!     0.241 p0 t1  INFO  candidate
//!     0.244 p1 t1  DEBUG vote: granted to 0
//!
//!      time │peer 0              │peer 1
//!     0.241 │t1 candidate
//!     0.244 │                    │t1 vote: granted to 0
//!     0.950 │t1 14× heartbeat to 1, with no entries af…
//! ```

mod columns;
mod ink;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::fmt::{self, Display, Write};

pub use self::columns::{Columns, LongLines};
use self::ink::Ink;
pub use self::ink::{color_of_peer, wants_color};
use crate::escape::escape;
use crate::filter::Level;
use crate::value::ValueRef;

/// The topic of a line that was given none. It is not printed.
pub const DEFAULT_TOPIC: &str = "log";

/// The name of the value with which a line states its own term.
pub const TERM_FIELD: &str = "term";

/// The field of a line that has the term of its declared state at that moment. It wins over a [`TERM_FIELD`].
pub const EXACT_TERM_FIELD: &str = "exact_term";

/// The field of a `term` event that says how many ns earlier the change may have happened.
pub const SECTION_FIELD: &str = "section_ns";

/// Returns the term that the value of a [`TERM_FIELD`] states. A newtype is recorded as text, such as `Term(7)`,
/// `Term { value: 7 }` or `T7`.
pub fn term_of(value: ValueRef<'_>) -> Option<u64> {
    match value {
        ValueRef::U64(term) => Some(term),
        ValueRef::Text(text) => {
            let is_of_name = |character: char| character.is_alphabetic() || "_ (){:".contains(character);
            text.trim_start_matches(is_of_name).trim_end_matches([')', '}', ' ']).parse().ok()
        }
        _ => None,
    }
}

/// Returns the template that reads as `text`. The `msg` of a line is a template, so finished text needs its braces doubled.
pub fn template_of(text: &str) -> Cow<'_, str> {
    if has_braces(text) { text.replace('{', "{{").replace('}', "}}").into() } else { text.into() }
}

/// Whether a template differs from its text.
fn has_braces(text: &str) -> bool {
    crate::escape::any_byte(text, |byte| (byte == b'{') | (byte == b'}'))
}

/// One line to print.
#[derive(Clone, Copy, Debug, Default)]
pub struct Line<'a> {
    /// The id or the name of its peer.
    pub peer: Option<&'a str>,
    /// The term of that peer.
    pub term: Option<u64>,
    /// The term that the peer may have entered already, because it did so in the same critical section or step.
    pub next_term: Option<u64>,
    /// Whether an importer has only guessed that term from the message.
    pub is_term_guessed: bool,
    /// Its topic, or the target of a `tracing` event.
    pub topic: Option<&'a str>,
    /// Its level.
    pub level: Option<Level>,
    /// Its text, not yet escaped.
    pub message: &'a str,
}

impl<'a> Line<'a> {
    /// Appends `t3`, or `t3/4` for either term, or `t3?` for a guess, or nothing.
    pub fn push_term(&self, out: &mut String) {
        if let Some(term) = self.term {
            out.push('t');
            push_number(term, out);
            if let Some(next) = self.next_term {
                out.push('/');
                push_number(next, out);
            }
            if self.is_term_guessed {
                out.push('?');
            }
        }
    }

    /// Returns the topic, unless that says nothing.
    pub fn shown_topic(&self) -> Option<&'a str> {
        self.topic.filter(|topic| !topic.is_empty() && *topic != DEFAULT_TOPIC)
    }
}

/// For the small numbers of terms, this is several times faster than `write!`.
fn push_number(number: u64, out: &mut String) {
    if number >= 10 {
        push_number(number / 10, out);
    }
    out.push(char::from(b'0' + (number % 10) as u8));
}

/// A time in ns since the start of the run, shown as seconds with three decimals.
#[derive(Clone, Copy, Debug)]
pub struct Seconds(pub u64);

impl Seconds {
    /// The heading above such times, which has their width.
    pub const HEADING: &'static str = "     time";
}

impl Display for Seconds {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let milliseconds = self.0 / 1_000_000;
        write!(out, "{:>5}.{:03}", milliseconds / 1000, milliseconds % 1000)
    }
}

/// Appends `line` to `out` as one row, with its line end. `time` comes first, and is not escaped.
pub fn row(time: impl Display, line: &Line<'_>, has_color: bool, out: &mut String) {
    let ink = line.peer.map_or(Ink::Plain, Ink::of_peer);
    // Writing to a `String` cannot fail.
    Ink::Faint.paint(has_color, out, |out| _ = write!(out, "{time}"));
    out.push(' ');
    ink.paint(has_color, out, |out| {
        padded("p0 ".len(), out, |out| push_peer(line.peer, out));
        padded("t10 ".len(), out, |out| line.push_term(out));
    });
    Ink::of_level(line.level).paint(has_color, out, |out| {
        padded("DEBUG ".len(), out, |out| out.push_str(line.level.map_or("", level_label)));
    });
    ink.paint(has_color, out, |out| {
        if let Some(topic) = line.shown_topic() {
            out.push_str(&escape(topic));
            out.push_str(": ");
        }
        out.push_str(&escape(without_line_end(line.message)));
    });
    out.push('\n');
}

/// Appends a heading, such as the name of a test, with its line end.
pub fn heading(text: &str, has_color: bool, out: &mut String) {
    Ink::Strong.paint(has_color, out, |out| out.push_str(&escape(text)));
    out.push('\n');
}

/// Returns a level as loggers print it.
pub fn level_label(level: Level) -> &'static str {
    match level {
        Level::Off => "",
        Level::Error => "ERROR",
        Level::Warn => "WARN",
        Level::Info => "INFO",
        Level::Debug => "DEBUG",
        Level::Trace => "TRACE",
    }
}

/// Returns `message` without its line end. Many programs end each message with one, as `printf` requires.
pub fn without_line_end(message: &str) -> &str {
    message.trim_end_matches(['\n', '\r'])
}

/// Appends `p0` for a number, and a name as it is.
fn push_peer(peer: Option<&str>, out: &mut String) {
    let Some(peer) = peer else { return };
    if peer.bytes().all(|byte| byte.is_ascii_digit()) {
        out.push('p');
    }
    out.push_str(&escape(peer));
}

/// Calls `write`, and then appends spaces up to `width` bytes, but at least one.
fn padded(width: usize, out: &mut String, write: impl FnOnce(&mut String)) {
    let start = out.len();
    write(out);
    let spaces = width.saturating_sub(out.len() - start).max(1);
    out.extend(std::iter::repeat_n(' ', spaces));
}
