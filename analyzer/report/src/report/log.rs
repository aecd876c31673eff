//! The output of `peerscope log`: the events of a trace as text, either one per line or in one column per peer. Events
//! can be filtered, and a growing trace can be printed in parts.
//!
//! It shows an event as it was recorded, by its kind and fields, so that a reader sees what a filter or a rule can name.
//! `words` has the same event in English.

pub mod fields;
mod json;
pub(crate) mod line;
pub(crate) mod primitive;
mod terms;
#[cfg(test)]
mod tests;
pub(crate) mod topics;

use std::collections::BTreeSet;
use std::hash::Hash;
use std::io::{self, Write};
use std::ops::RangeInclusive;

use peerscope_detect::describe::constants;
use peerscope_detect::finding::Severity;
use peerscope_format::filter::Level;
use peerscope_format::print::{self, Columns, Line, LongLines};
use peerscope_format::shape::Slot;
use peerscope_format::value::{FieldType, Id, ValueRef};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Accuracy, Dense, Event, EventId, PeerId, Table, TaskId, Trace};
use peerscope_trace::text::duration::timestamp;
use peerscope_trace::text::time_of_day::{self, TIME_OF_DAY};

pub use self::json::write_json;
pub use self::terms::{filed_term, is_in_term, next_term};

use self::line::{label_of, line_of, name_test};
use self::topics::topics_of;
use super::escape::{clip, escape, without_colors};
use super::style::{Ink, Pen, Style};
use super::template;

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

    /// Like [`Self::stamp`], but a log with a clock keeps its own times. A line of it that has no time shows none.
    fn printed_time(&self, event: Event<'_>) -> String {
        if self.simulated || event.trace().source(event.source()).time_of_day().is_none() {
            return self.stamp(event);
        }
        time_of_day_of(event).unwrap_or_default()
    }

    pub(crate) fn selects(&self, trace: &Trace, event: Event<'_>) -> bool {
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

/// The width of the column of times.
fn time_width(trace: &Trace) -> usize {
    let has_times_of_day = trace.sources().iter().any(|source| source.time_of_day().is_some());
    if has_times_of_day { "10:00:05.250000".len() } else { 14 }
}

/// Whether one of `wanted` is the id or the name of `row`.
fn names<I: Dense, S: Copy + Eq + Hash>(table: &Table<I, S>, row: I, wanted: &[String]) -> bool {
    let (id, name) = (table.id(row).to_string(), table.name(row));
    wanted.iter().any(|wanted| *wanted == id || *wanted == name)
}

/// The maximum number of available names listed in a message.
const MAX_LISTED: usize = 20;

/// Returns a message for each filter that matches nothing in the trace, with the values that are available.
pub fn misses(trace: &Trace, options: &Options) -> Vec<String> {
    let mut misses = Vec::new();
    let mut miss = |what: &str, wanted: &[String], there: &BTreeSet<String>, all: Vec<String>| {
        for wanted in wanted.iter().filter(|wanted| !there.contains(*wanted)) {
            let more = all.len().saturating_sub(MAX_LISTED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let listed = all.iter().take(MAX_LISTED).map(String::as_str).collect::<Vec<_>>().join(", ");
            let listed = if all.is_empty() { "none".into() } else { format!("{listed}{more}") };
            misses.push(format!("no {what} `{wanted}` in the trace; available: {listed}"));
        }
    };
    if !options.peers.is_empty() {
        let (there, all) = all_names(trace.peers());
        miss("peer", &options.peers, &there, all);
    }
    if !options.tasks.is_empty() {
        let (there, all) = all_names(trace.tasks());
        miss("task", &options.tasks, &there, all);
    }
    if !options.topics.is_empty() {
        let there: BTreeSet<&str> = trace.events().filter_map(Event::topic).collect();
        let is_there =
            |wanted: &&String| trace.events().flat_map(topics_of).any(|topic| topic.eq_ignore_ascii_case(wanted));
        let found = options.topics.iter().filter(is_there).cloned().collect();
        miss("event with topic", &options.topics, &found, there.into_iter().map(str::to_owned).collect());
    }
    if let Some(term) = options.term
        && !trace.events_of(&[Kind::Log]).any(|event| is_in_term(event, term))
    {
        let all: Vec<String> = trace.terms().iter().map(u64::to_string).collect();
        miss("event in term", &[term.to_string()], &all.iter().cloned().collect(), all.clone());
    }
    if misses.is_empty() && !trace.is_empty() && options.events(trace).next().is_none() {
        misses.push("no event matches all filters".into());
    }
    misses
}

/// All ids and names of a table, and each row in words, in the order of ids.
fn all_names<I: Dense, S: Copy + Eq + Hash>(table: &Table<I, S>) -> (BTreeSet<String>, Vec<String>) {
    let mut rows: Vec<I> = table.ids().collect();
    rows.sort_by_key(|row| table.id(*row));
    let mut there = BTreeSet::new();
    let mut listed = BTreeSet::new();
    let mut all = Vec::new();
    for row in rows {
        let (id, name) = (table.id(row).to_string(), table.name(row).into_owned());
        let words = if id == name { id.clone() } else { format!("{id} ({name})") };
        if listed.insert(words.clone()) {
            all.push(words);
        }
        there.extend([id, name]);
    }
    (there, all)
}

/// Sorts peers into column order: by test and cluster, then by id.
pub fn by_column(trace: &Trace, peers: impl IntoIterator<Item = PeerId>) -> Vec<PeerId> {
    let mut peers: Vec<PeerId> = peers.into_iter().collect();
    peers.sort_by_key(|peer| (trace.peers().scope(*peer), trace.peers().id(*peer)));
    peers
}

/// Describes the event in one line. A log message is rendered with its values, and any other event as its kind and
/// fields.
pub fn describe(event: Event<'_>) -> String {
    describe_with(event, true)
}

/// As [`describe`], followed by the name of the lock or channel that the event has only the id of.
pub fn describe_with_name(event: Event<'_>) -> String {
    let text = describe(event);
    match primitive::primitive_of(event).and_then(|primitive| primitive.label.or(primitive.recorded)) {
        Some(name) if event.field("name") != Some(name) => format!("{text} ({name})"),
        _ => text,
    }
}

/// As [`describe_with_name`], followed by the arguments of a log line that its message does not show.
pub(crate) fn describe_with_arguments(event: Event<'_>) -> String {
    let mut text = describe_with_name(event);
    let Body::Log(line) = event.body() else { return text };
    let (Some(msg), Some(arguments)) = (line.msg, line.args) else { return text };
    // An imported line has its fields in its text. Those of a service's step are for detectors.
    let is_imported = event.trace().source(event.source()).is_imported();
    if is_imported && text.contains('=') || event.topic() == Some("service") {
        return text;
    }
    for (name, value) in arguments.iter() {
        if text.len() > 4 * MAX_TEXT {
            break;
        }
        let is_shown_as_term =
            name == print::TERM_FIELD && print::term_of(value).is_some_and(|term| filed_term(event) == Some(term));
        // The `pretty` format of `tracing` has no equals signs.
        let is_in_text = is_imported && text.contains(&format!("{name}: "));
        if is_shown_as_term || is_in_text || template::shows(msg, name) {
            continue;
        }
        text.truncate(print::without_line_end(&text).len());
        let separator = if text.is_empty() { "" } else { " " };
        let pair = match value {
            ValueRef::Text(value) if value.is_empty() || value.contains(' ') => {
                format!("{separator}{name}=\"{value}\"")
            }
            _ => format!("{separator}{name}={value}"),
        };
        text.push_str(&without_colors(pair));
    }
    text
}

/// As [`describe`], which has `names` of constants in place of their numbers.
pub(crate) fn describe_with(event: Event<'_>, names: bool) -> String {
    let body = event.body();
    if let Body::Log(body) = body
        && let Some(msg) = body.msg
    {
        let text = without_colors(template::render(msg, body.args));
        return if names && event.topic() == Some("rpc") { constants::in_message(text, body.args) } else { text };
    }
    // The other fields of an injection only identify it to the search.
    if let Body::Fault(fault) = body
        && let (Some(what), Some(detail), Some(_)) = (fault.what, fault.detail, event.field::<u64>("rule"))
    {
        return format!("fault what={what} detail=\"{detail}\"");
    }
    // A filter describes every event of a trace, and growing this string would be a large part of that work.
    let mut text = String::with_capacity(128);
    text.push_str(event.kind_name());
    // A `term` event has no fields of its own, so show the term from its context.
    if let (Some(Kind::TermChange), Some(term)) = (event.kind(), event.term()) {
        text.push_str(&format!(" {term}"));
    }
    let own = event.kind().map_or(&[][..], Kind::fields);
    for (name, slot, value, named) in constants::named_fields(event) {
        // A null in a typed field means that it is absent. In a field of any type, null is a value.
        let absent = matches!(slot, Slot::Own(place) if own[usize::from(place)].ty != FieldType::Any);
        match value {
            ValueRef::Null if absent => {}
            _ if crate::plumbing::is_recorder_field(event, name) => {}
            // It is shown in the column of times.
            _ if name == TIME_OF_DAY && event.time_of_day().is_some() => {}
            ValueRef::Text(value) if value.is_empty() || value.contains(' ') => {
                text.extend([" ", name, "=\"", value, "\""]);
            }
            _ if names => text.extend([" ", name, "=", &named]),
            value => text.push_str(&format!(" {name}={value}")),
        }
    }
    text
}

/// Writes the selected events as text.
///
/// # Errors
/// If writing to `out` fails.
pub fn write(trace: &Trace, options: &Options, out: &mut dyn Write, style: Style) -> io::Result<()> {
    Filtered::new(trace, options, &|_| true).write(out, style)
}

/// Prints the log of a running program in parts. It remembers the column widths and the latest time, so that it can
/// mark events that arrive late. Events are not numbered, because their positions in the whole trace are not yet known.
#[derive(Debug, Default)]
pub struct Page {
    marks: Marks,
    /// Whether the column headings have been written.
    begun: bool,
    peer_width: usize,
    task_width: usize,
    columns: Option<Columns>,
}

/// Returns a page that numbers its events. Each of its parts must be the whole trace so far.
pub fn numbered_page() -> Page {
    Page { marks: Marks::Numbers { width: "event".len(), marked: None }, ..Page::default() }
}

/// The contents of the first column, before the time.
#[derive(Debug)]
enum Marks {
    /// The number by which reports mention an event, in a column as wide as the trace needs.
    Numbers {
        width: usize,
        /// The event that was asked for.
        marked: Option<u32>,
    },
    /// A mark for an event that is older than one already printed in an earlier part.
    Late {
        /// The latest time that was written, in ns.
        latest: u64,
    },
}

impl Default for Marks {
    fn default() -> Self {
        Marks::Late { latest: 0 }
    }
}

impl Marks {
    const LATE: &str = "late";

    fn width(&self) -> usize {
        match self {
            Marks::Numbers { width, .. } => *width,
            Marks::Late { .. } => Self::LATE.len(),
        }
    }

    fn title(&self) -> &'static str {
        if matches!(self, Marks::Numbers { .. }) { "event" } else { "" }
    }

    fn of(&self, event: Event<'_>) -> String {
        match self {
            Marks::Numbers { width, marked } => {
                let mark = if *marked == Some(event.id().0) { ">" } else { "" };
                format!("{:>width$}", format!("{mark}#{}", event.id().0))
            }
            Marks::Late { latest } => format!("{:4}", if event.ts() < *latest { Self::LATE } else { "" }),
        }
    }
}

impl Page {
    /// Writes the selected events of `trace` as text. `trace` holds the events that arrived since the last call.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write(&mut self, trace: &Trace, options: &Options, out: &mut dyn Write, style: Style) -> io::Result<()> {
        self.write_filtered(Filtered::new(trace, options, &|_| true), out, style)
    }

    /// As [`Page::write`], with a predicate.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_filtered(&mut self, selected: Filtered<'_>, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let Filtered { trace, options, .. } = selected;
        if let Marks::Numbers { width, marked } = &mut self.marks {
            let digits = trace.len().saturating_sub(1).to_string().len();
            *width = (*width).max(digits + ">#".len());
            *marked = options.around;
        }
        if options.columns {
            self.columns(selected, out, style)?;
        } else {
            self.lines(selected, &mut Pen::new(out, style))?;
        }
        if let Marks::Late { latest } = &mut self.marks {
            *latest = trace.events().map(Event::ts).fold(*latest, u64::max);
        }
        Ok(())
    }

    fn lines(&mut self, selected: Filtered<'_>, pen: &mut Pen<'_>) -> io::Result<()> {
        let Filtered { trace, options, .. } = selected;
        let heads = Heads(trace);
        // A column is at least as wide as its heading, and never shrinks.
        self.peer_width = heads.peer_width().max("peer".len()).max(self.peer_width);
        self.task_width = heads.task_width().max("task".len()).max(self.task_width);
        let (peer_width, task_width) = (self.peer_width, self.task_width);
        let time_width = time_width(trace);
        // Messages are not paired in a live log, because the other end may be in an earlier part.
        for event in selected.events() {
            if !std::mem::replace(&mut self.begun, true) {
                let (marks, event) = (self.marks.width(), self.marks.title());
                let (time, peer, task) = ("time", "peer", "task");
                let title = format!(
                    "{event:>marks$} {time:>time_width$} {peer:<peer_width$} term {task:<task_width$} description"
                );
                pen.line(Ink::Strong, title)?;
            }
            let time = options.printed_time(event);
            pen.put(Ink::Faint, format_args!("{} {time:>time_width$} ", self.marks.of(event)))?;
            let line = line_of(event, None, "");
            let mut term = String::new();
            line.push_term(&mut term);
            let ink = event.peer().map_or(Ink::Plain, |peer| Ink::Color(print::color_of_peer(&label_of(trace, peer))));
            let (peer, task) = (heads.peer(event), heads.task(event));
            pen.put(ink, format_args!("{peer:<peer_width$} {term:<4} {task:<task_width$} "))?;
            if event.kind() == Some(Kind::Log) {
                write_level_and_topic(line, ink, pen)?;
            }
            pen.put(ink, clip(&describe_with_arguments(event), MAX_TEXT))?;
            if let Marks::Numbers { .. } = self.marks
                && let Some(send) = trace.pairs().send_of(event.id())
            {
                pen.put(Ink::Faint, format_args!("  (inferred: sent at #{})", send.0))?;
            }
            if let Some(src) = event.src() {
                pen.put(Ink::Faint, format_args!("  {src}"))?;
            }
            pen.end()?;
        }
        Ok(())
    }

    fn columns(&mut self, selected: Filtered<'_>, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let Filtered { trace, options, .. } = selected;
        let marks = self.marks.width();
        let time_width = time_width(trace);
        let heading = format!("{:>marks$} {:>time_width$}", self.marks.title(), "time");
        let columns = self.columns.get_or_insert_with(|| options.new_columns(&heading, style));
        let peers: BTreeSet<PeerId> = selected.events().filter_map(Event::peer).collect();
        for peer in peers {
            columns.add_peer(&label_of(trace, peer));
        }
        // Tests use the same columns one after the other.
        let has_several_tests = trace.tests().ids().count() > 1;
        let mut test = None;
        let mut text = String::new();
        for event in selected.events() {
            text.clear();
            if let Some(own) = event.test()
                && has_several_tests
                && test.replace(own) != Some(own)
            {
                name_test(trace, Some(own), style, &mut text);
            }
            let peer = event.peer().map(|peer| label_of(trace, peer));
            let message = clip(&describe_with_arguments(event), MAX_TEXT).into_owned();
            let margin = format!("{:>marks$} {:>time_width$}", self.marks.of(event), options.printed_time(event));
            columns.print(margin, &line_of(event, peer.as_deref(), &message), &mut text);
            out.write_all(text.as_bytes())?;
        }
        Ok(())
    }
}

/// Writes what precedes the message of a log line, such as `WARN vote: `.
fn write_level_and_topic(line: Line<'_>, ink: Ink, pen: &mut Pen<'_>) -> io::Result<()> {
    if let Some(level) = line.level {
        let level_ink = match level {
            Level::Error => Ink::Of(Severity::Error),
            Level::Warn => Ink::Of(Severity::Warning),
            _ => Ink::Faint,
        };
        pen.put(level_ink, format_args!("{} ", print::level_label(level)))?;
    }
    line.shown_topic().map_or(Ok(()), |topic| pen.put(ink, format_args!("{}: ", clip(topic, MAX_TEXT))))
}

/// Longer texts are clipped, so that one event cannot flood the log.
pub(crate) const MAX_TEXT: usize = 2000;

/// Longer names of peers and tasks are cut.
const MAX_PEER: usize = 12;
const MAX_TASK: usize = 28;

/// Formats the peer and task of an event.
struct Heads<'t>(&'t Trace);

impl Heads<'_> {
    fn peer_width(&self) -> usize {
        let peers = self.0.peers().ids().map(|peer| self.peer_name(peer).chars().count());
        peers.max().unwrap_or(0)
    }

    fn task_width(&self) -> usize {
        let tasks = self.0.tasks().ids().map(|task| self.task_name(task).chars().count());
        tasks.max().unwrap_or(0)
    }

    fn peer(&self, event: Event<'_>) -> String {
        event.peer().map_or_else(String::new, |peer| self.peer_name(peer))
    }

    fn task(&self, event: Event<'_>) -> String {
        event.task().map_or_else(String::new, |task| self.task_name(task))
    }

    /// `p0`, or the name of a peer that has one.
    fn peer_name(&self, peer: PeerId) -> String {
        let peers = self.0.peers();
        let name = match peers.id(peer) {
            Id::Number(number) if *peers.name(peer) == number.to_string() => format!("p{number}"),
            _ => peers.name(peer).into_owned(),
        };
        // Addresses and container names differ at their ends.
        let excess = name.chars().count().saturating_sub(MAX_PEER);
        let name = if excess == 0 { name } else { format!("…{}", String::from_iter(name.chars().skip(excess + 1))) };
        escape(&name).into_owned()
    }

    /// `task 3 election timer`: the id by which other events mention it, and its name.
    fn task_name(&self, task: TaskId) -> String {
        let tasks = self.0.tasks();
        let (id, name) = (tasks.id(task).to_string(), tasks.name(task));
        let text = if *name == id { format!("task {id}") } else { format!("task {id} {name}") };
        escape(&clip(&text, MAX_TASK)).into_owned()
    }
}
