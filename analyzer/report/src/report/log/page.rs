//! Lays out the events of a log as a table, at once or in parts.

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_detect::finding::Severity;
use peerscope_format::filter::Level;
use peerscope_format::print::{self, Columns, Line};
use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, PeerId, TaskId, Trace};
use peerscope_trace::text::time_of_day;

use super::line::{label_of, line_of, name_test};
use super::{Filtered, MAX_TEXT, Options, describe_with_arguments};
use crate::report::escape::{clip, escape};
use crate::report::style::{Ink, Pen, Style};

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

/// Returns a page that numbers its events. Those of each part follow those of the part before.
pub fn numbered_page() -> Page {
    Page { marks: Marks::Numbers { width: "event".len(), first: 0, marked: None }, ..Page::default() }
}

/// The contents of the first column, before the time.
#[derive(Debug)]
enum Marks {
    /// The number by which reports mention an event, in a column as wide as the trace needs.
    Numbers {
        width: usize,
        /// The number of the first event of the current part.
        first: u64,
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

    fn push(&self, event: Event<'_>, out: &mut String) {
        match self {
            Marks::Numbers { width, first, marked } => {
                let mut digits = itoa::Buffer::new();
                let number = digits.format(first + u64::from(event.id().0));
                let sign = if *marked == Some(event.id().0) { ">#" } else { "#" };
                push_spaces(width.saturating_sub(sign.len() + number.len()), out);
                out.push_str(sign);
                out.push_str(number);
            }
            Marks::Late { latest } if event.ts() < *latest => out.push_str(Self::LATE),
            Marks::Late { .. } => push_spaces(Self::LATE.len(), out),
        }
    }

    /// Appends the mark of `event`, and its time in a column of this `width`. A log with a clock keeps its own times,
    /// and a line of it that has no time shows none.
    fn push_with_time(&self, event: Event<'_>, options: &Options, width: usize, out: &mut String) {
        self.push(event, out);
        out.push(' ');
        if !options.simulated
            && let Some(ns) = event.time_of_day()
        {
            return time_of_day::push(ns, 6, out);
        }
        let has_own_clock = !options.simulated && event.trace().source(event.source()).time_of_day().is_some();
        let time = if has_own_clock { String::new() } else { options.stamp(event) };
        push_spaces(width.saturating_sub(time.len()), out);
        out.push_str(&time);
    }
}

#[inline]
fn push_spaces(count: usize, out: &mut String) {
    // A copy of a constant length is much faster than any other.
    let length = out.len() + count;
    while out.len() < length {
        out.push_str("        ");
    }
    out.truncate(length);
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
        if let Marks::Numbers { width, first, marked } = &mut self.marks {
            let digits = (*first + trace.len() as u64).saturating_sub(1).to_string().len();
            *width = (*width).max(digits + ">#".len());
            *marked = options.around;
        }
        if options.columns {
            self.columns(selected, out, style)?;
        } else {
            self.lines(selected, &mut Pen::new(out, style))?;
        }
        match &mut self.marks {
            Marks::Numbers { first, .. } => *first += trace.len() as u64,
            Marks::Late { latest } => *latest = trace.events().map(Event::ts).fold(*latest, u64::max),
        }
        Ok(())
    }

    fn lines(&mut self, selected: Filtered<'_>, pen: &mut Pen<'_>) -> io::Result<()> {
        let Filtered { trace, options, .. } = selected;
        let heads = Heads::new(trace, self.peer_width, self.task_width);
        let Heads { peer_width, task_width, .. } = heads;
        (self.peer_width, self.task_width) = (peer_width, task_width);
        let time_width = time_width(trace);
        let mut text = String::new();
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
            text.clear();
            self.marks.push_with_time(event, options, time_width, &mut text);
            text.push(' ');
            pen.put_own(Ink::Faint, &text)?;

            let line = line_of(event, None, "");
            text.clear();
            let ink = heads.push(event, &line, &mut text);
            pen.put_own(ink, &text)?;
            if event.kind() == Some(Kind::Log) {
                write_level_and_topic(line, ink, &mut text, pen)?;
            }
            pen.put_text(ink, &clip(&describe_with_arguments(event), MAX_TEXT))?;
            if let Marks::Numbers { first, .. } = self.marks
                && let Some(send) = trace.pairs().send_of(event.id())
            {
                pen.put(Ink::Faint, format_args!("  (inferred: sent at #{})", first + u64::from(send.0)))?;
            }
            if let Some(src) = event.src() {
                text.clear();
                text.extend(["  ", src]);
                pen.put_text(Ink::Faint, &text)?;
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
            let mut margin = String::new();
            self.marks.push_with_time(event, options, time_width, &mut margin);
            columns.print(margin, &line_of(event, peer.as_deref(), &message), &mut text);
            out.write_all(text.as_bytes())?;
        }
        Ok(())
    }
}

/// Writes what precedes the message of a log line, such as `WARN vote: `. It overwrites `text`.
fn write_level_and_topic(line: Line<'_>, ink: Ink, text: &mut String, pen: &mut Pen<'_>) -> io::Result<()> {
    if let Some(level) = line.level {
        let level_ink = match level {
            Level::Error => Ink::Of(Severity::Error),
            Level::Warn => Ink::Of(Severity::Warning),
            _ => Ink::Faint,
        };
        text.clear();
        text.push_str(print::level_label(level));
        text.push(' ');
        pen.put_own(level_ink, text)?;
    }
    let Some(topic) = line.shown_topic() else { return Ok(()) };
    text.clear();
    text.extend([&clip(topic, MAX_TEXT), ": "]);
    pen.put_text(ink, text)
}

/// Longer names of peers and tasks are cut.
const MAX_PEER: usize = 12;
const MAX_TASK: usize = 28;

/// The columns of peers, terms and tasks.
struct Heads {
    peer_width: usize,
    task_width: usize,
    /// By peer: its column and its color.
    peers: Vec<(String, Ink)>,
    /// By task: its name.
    tasks: Vec<String>,
}

impl Heads {
    /// A column is at least as wide as its heading, and as it was before.
    fn new(trace: &Trace, peer_width: usize, task_width: usize) -> Heads {
        let widest = |names: &[String], least| names.iter().map(|name| name.chars().count()).fold(least, usize::max);
        let peers = Vec::from_iter(trace.peers().ids().map(|peer| peer_name(trace, peer)));
        let tasks = Vec::from_iter(trace.tasks().ids().map(|task| task_name(trace, task)));
        let peer_width = widest(&peers, peer_width.max("peer".len()));
        let task_width = widest(&tasks, task_width.max("task".len()));
        let column = |(name, peer): (String, PeerId)| {
            (format!("{name:<peer_width$} "), Ink::Color(print::color_of_peer(&label_of(trace, peer))))
        };
        Heads { peer_width, task_width, peers: peers.into_iter().zip(trace.peers().ids()).map(column).collect(), tasks }
    }

    /// Appends the three columns of `event`, and returns their color.
    fn push(&self, event: Event<'_>, line: &Line<'_>, out: &mut String) -> Ink {
        let peer = event.peer().map(|peer| &self.peers[peer.index()]);
        match peer {
            Some((column, _)) => out.push_str(column),
            None => push_spaces(self.peer_width + 1, out),
        }
        let term_end = out.len() + "term".len();
        line.push_term(out);
        push_spaces(term_end.saturating_sub(out.len()) + 1, out);
        let mut task_width = 0;
        if let Some(task) = event.task().map(|task| &self.tasks[task.index()]) {
            out.push_str(task);
            task_width = task.chars().count();
        }
        push_spaces(self.task_width - task_width + 1, out);
        peer.map_or(Ink::Plain, |(_, ink)| *ink)
    }
}

/// `p0`, or the name of a peer that has one.
fn peer_name(trace: &Trace, peer: PeerId) -> String {
    let peers = trace.peers();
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
fn task_name(trace: &Trace, task: TaskId) -> String {
    let tasks = trace.tasks();
    let (id, name) = (tasks.id(task).to_string(), tasks.name(task));
    let text = if *name == id { format!("task {id}") } else { format!("task {id} {name}") };
    escape(&clip(&text, MAX_TASK)).into_owned()
}

/// The width of the column of times.
fn time_width(trace: &Trace) -> usize {
    let has_times_of_day = trace.sources().iter().any(|source| source.time_of_day().is_some());
    if has_times_of_day { "10:00:05.250000".len() } else { 14 }
}
