//! The output of `peerscope log`: the events of a trace as text, either one per line or in one column per peer. Events
//! can be filtered, and a growing trace can be printed in parts.
//!
//! It shows an event as it was recorded, by its kind and fields, so that a reader sees what a filter or a rule can name.
//! `words` has the same event in English.

mod describe;
pub mod fields;
pub(crate) mod json;
pub(crate) mod line;
mod misses;
mod page;
pub(crate) mod primitive;
mod terms;
#[cfg(test)]
mod tests;
pub(crate) mod topics;

use std::hash::Hash;
use std::io::{self, Write};
use std::ops::RangeInclusive;

use peerscope_format::print::{Columns, LongLines};
use peerscope_trace::model::{Accuracy, Dense, Event, EventId, PeerId, Table, Trace};
use peerscope_trace::text::duration::timestamp;
use peerscope_trace::text::time_of_day;

pub use self::describe::{describe, describe_with_name};
pub(crate) use self::describe::{describe_with, describe_with_arguments};
pub use self::json::write_json;
pub use self::misses::{Misses, misses};
pub use self::page::{Page, numbered_page};
pub use self::terms::{filed_term, is_in_term, next_term};

use self::topics::topics_of;
use super::style::Style;

/// Selects the events to print, and their layout.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// A column for each peer.
    pub columns: bool,
    /// Only these peers, by id or name; empty = all.
    pub peers: Vec<String>,
    /// Only these tasks, by id or name; empty = all.
    pub tasks: Vec<String>,
    /// Only this event and its neighbours.
    pub around: Option<u32>,
    /// Only this term.
    pub term: Option<u64>,
    /// Only these topics (`vote`, `lock`, ...); empty = all.
    pub topics: Vec<String>,
    /// Only this range of the times that are shown, in ns since the start.
    pub times: Option<RangeInclusive<u64>>,
    /// Whether to show simulated time in place of real time.
    pub simulated: bool,
    /// The total width available for columns, in characters.
    pub width: usize,
    /// What becomes of a line that exceeds that width.
    pub long_lines: LongLines,
}

/// How many neighbours an event has on each side.
const NEIGHBOURS: u32 = 10;

/// The events that pass both the [`Options`] and a predicate.
#[derive(Clone, Copy)]
pub struct Filtered<'a> {
    trace: &'a Trace,
    options: &'a Options,
    keep: &'a dyn Fn(EventId) -> bool,
}

impl<'a> Filtered<'a> {
    /// Selects the events of `trace` that `options` and `keep` accept.
    pub fn new(trace: &'a Trace, options: &'a Options, keep: &'a dyn Fn(EventId) -> bool) -> Self {
        Filtered { trace, options, keep }
    }

    fn events(self) -> impl Iterator<Item = Event<'a>> {
        self.options.events(self.trace).filter(move |event| (self.keep)(event.id()))
    }

    /// Whether no event is selected.
    pub fn is_empty(self) -> bool {
        self.events().next().is_none()
    }

    /// Writes the events as numbered lines or columns.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write(self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        numbered_page().write_filtered(self, out, style)
    }
}

impl Options {
    /// The events to be shown.
    fn events<'t>(&self, trace: &'t Trace) -> impl Iterator<Item = Event<'t>> {
        let all = trace.len() as u32;
        let (first, end) = self.around.map_or((0, all), |around| {
            (around.saturating_sub(NEIGHBOURS), around.saturating_add(NEIGHBOURS + 1).min(all))
        });
        (first..end).map(|id| trace.event(EventId(id))).filter(move |event| self.selects(trace, *event))
    }

    /// Formats the event's real or simulated time, or nothing if it has none. A corrected time that may be inexact is
    /// marked with `~`.
    pub(crate) fn stamp(&self, event: Event<'_>) -> String {
        if self.simulated {
            return event.sim().map_or_else(String::new, timestamp);
        }
        let clock = &event.trace().source(event.source()).clock;
        let is_sure = clock.is_none() || clock.accuracy() == Accuracy::Reference;
        format!("{}{}", if is_sure { "" } else { "~" }, timestamp(event.ts()))
    }

    #[inline]
    pub(crate) fn selects(&self, trace: &Trace, event: Event<'_>) -> bool {
        let has_list = !self.peers.is_empty() || !self.tasks.is_empty() || !self.topics.is_empty();
        let has_filter = has_list || self.term.is_some() || self.times.is_some();
        !has_filter || self.passes_filters(trace, event)
    }

    fn passes_filters(&self, trace: &Trace, event: Event<'_>) -> bool {
        let has_peer = || event.peer().map_or(self.peers.is_empty(), |peer| self.selects_peer(trace, peer));
        let has_task = || event.task().is_some_and(|task| names(trace.tasks(), task, &self.tasks));
        // Go programs have topics such as `VOTE`.
        let is_wanted = |topic: &str| self.topics.iter().any(|wanted| wanted.eq_ignore_ascii_case(topic));
        let time = || if self.simulated { event.sim() } else { Some(event.ts()) };
        self.times.as_ref().is_none_or(|times| time().is_some_and(|time| times.contains(&time)))
            && has_peer()
            && (self.tasks.is_empty() || has_task())
            && self.term.is_none_or(|term| is_in_term(event, term))
            && (self.topics.is_empty() || topics_of(event).any(is_wanted))
    }

    /// Returns empty columns. `heading` is as wide as what precedes them in a row.
    pub(crate) fn new_columns(&self, heading: &str, style: Style) -> Columns {
        Columns::new(heading, self.width, style == Style::Coloured).with_long_lines(self.long_lines)
    }

    pub(crate) fn selects_peer(&self, trace: &Trace, peer: PeerId) -> bool {
        self.peers.is_empty() || names(trace.peers(), peer, &self.peers)
    }
}

/// The time that a line of an imported log shows, such as `10:00:05.250000`.
pub(crate) fn time_of_day_of(event: Event<'_>) -> Option<String> {
    event.time_of_day().map(|ns| time_of_day::format(ns, 6))
}

/// Whether one of `wanted` is the id or the name of `row`.
fn names<I: Dense, S: Copy + Eq + Hash>(table: &Table<I, S>, row: I, wanted: &[String]) -> bool {
    let (id, name) = (table.id(row).to_string(), table.name(row));
    wanted.iter().any(|wanted| *wanted == id || *wanted == name)
}

/// Sorts peers into column order: by test and cluster, then by id.
pub fn by_column(trace: &Trace, peers: impl IntoIterator<Item = PeerId>) -> Vec<PeerId> {
    let mut peers: Vec<PeerId> = peers.into_iter().collect();
    peers.sort_by_key(|peer| (trace.peers().scope(*peer), trace.peers().id(*peer)));
    peers
}

/// Writes the selected events as text.
///
/// # Errors
/// If writing to `out` fails.
pub fn write(trace: &Trace, options: &Options, out: &mut dyn Write, style: Style) -> io::Result<()> {
    Filtered::new(trace, options, &|_| true).write(out, style)
}

/// Longer texts are clipped, so that one event cannot flood the log.
pub(crate) const MAX_TEXT: usize = 2000;
