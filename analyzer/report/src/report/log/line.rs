//! Turns events into the lines that `peerscope_format::print` lays out.

use peerscope_format::filter::{Level, PANIC_TOPIC};
use peerscope_format::print::{self, Line};
use peerscope_format::vocabulary::{Invariant, Kind};
use peerscope_trace::model::{Event, PeerId, TestId, Trace};

use super::MAX_TEXT;
use super::terms::{filed_term, guessed_term, next_term};
use crate::report::Style;
use crate::report::escape::clip;

/// The topic of what Go has printed with package `fmt`, and of the lines of a Rust logger in a simulation.
pub(crate) const PRINTED_TOPIC: &str = "printed";

/// Appends the heading above the lines of a test.
pub(crate) fn name_test(trace: &Trace, test: Option<TestId>, style: Style, text: &mut String) {
    let name = test.map_or("(no test is recorded for these lines)".into(), |test| trace.tests().name(test));
    let heading = format!("=== {}", clip(&name, MAX_TEXT));
    print::heading(&heading, style == Style::Coloured, text);
}

/// The name of a peer, after that of its cluster if it has one.
pub(crate) fn label_of(trace: &Trace, peer: PeerId) -> String {
    let name = trace.peers().name(peer);
    match trace.peers().scope(peer).cluster {
        Some(cluster) => format!("{}/{name}", trace.clusters().name(cluster)),
        None => name.into_owned(),
    }
}

/// Returns the line that shows `event` with this text. The text of an event that is no log line implies its topic.
pub(crate) fn line_of<'a>(event: Event<'a>, peer: Option<&'a str>, message: &'a str) -> Line<'a> {
    let level = own_level(event);
    let is_log_line = event.kind() == Some(Kind::Log);
    // The message of a panic says what it is.
    let own_topic = || event.topic().filter(|topic| !matches!(*topic, PANIC_TOPIC | PRINTED_TOPIC));
    let term = filed_term(event);
    Line {
        peer,
        term: term.or_else(|| guessed_term(event)),
        next_term: next_term(event),
        is_term_guessed: term.is_none(),
        topic: if is_log_line { own_topic() } else { None },
        level: if is_log_line { level } else { level.or(event.kind().map(Level::of)) },
        message,
    }
}

/// The level of `event`, if it is not that of its kind.
pub(crate) fn own_level(event: Event<'_>) -> Option<Level> {
    if is_violation(event) { Some(Level::Warn) } else { event.level().and_then(Level::from_name) }
}

/// Whether `event` is an `invariant!` that does not hold.
pub(crate) fn is_violation(event: Event<'_>) -> bool {
    event.typed::<Invariant<'_>>().is_some_and(|invariant| invariant.holds == Some(false))
}
