//! Defines the columns of the event table, and chooses those that fit its width. The least important columns are
//! dropped first.

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::text::time_of_day;

use crate::data::words::{self, names};
use crate::time::axis::Times;
use crate::ui::panels::table::MARKS;

/// A column with its position.
pub(super) struct Column {
    /// The column's heading.
    pub(super) title: &'static str,
    /// Its left edge, in points on the screen.
    pub(super) left: f32,
    /// Its width, in points.
    pub(super) width: f32,
    /// Returns the cell text for an event.
    pub(super) text: fn(&Facts<'_>, Times<'_>, EventId) -> String,
    /// Whether it uses the secondary text color.
    pub(super) is_weak: bool,
    /// Whether it uses the monospace font.
    pub(super) is_monospace: bool,
}

/// The definition of a column.
struct ColumnSpec {
    title: &'static str,
    /// The width in points. The "event" column instead takes the remaining space.
    width: f32,
    /// Columns with the highest rank are dropped first when space runs out.
    rank: u8,
    text: fn(&Facts<'_>, Times<'_>, EventId) -> String,
    is_weak: bool,
    is_monospace: bool,
}

const SPECS: &[ColumnSpec] = &[
    ColumnSpec { title: "#", width: 64.0, rank: 1, text: number, is_weak: true, is_monospace: true },
    ColumnSpec { title: "ms", width: 84.0, rank: 0, text: time, is_weak: true, is_monospace: true },
    ColumnSpec { title: "peer", width: 52.0, rank: 2, text: peer, is_weak: false, is_monospace: false },
    ColumnSpec { title: "task", width: 132.0, rank: 3, text: task, is_weak: false, is_monospace: false },
    ColumnSpec { title: "term", width: 32.0, rank: 6, text: term, is_weak: false, is_monospace: true },
    ColumnSpec { title: "event", width: 0.0, rank: 0, text: what, is_weak: false, is_monospace: false },
    ColumnSpec { title: "kind", width: 96.0, rank: 5, text: kind, is_weak: true, is_monospace: true },
    ColumnSpec { title: "source", width: 132.0, rank: 4, text: source, is_weak: true, is_monospace: true },
];

/// The gap between columns, in points.
const GAP: f32 = 8.0;
/// The width that the "event" column needs before optional columns are shown.
const WHAT: f32 = 190.0;

/// The "task" column gets this share of any extra width, up to [`TASK`] points in total.
const TASK_SHARE: f32 = 0.25;
const TASK: f32 = 210.0;
/// The number of characters that fit in the "source" column.
const MOST_SOURCE: usize = 18;

/// Lays out the columns of a table that starts at `left` and is `width` points wide. Columns for which the trace has no
/// data are omitted. `end` is the time of the latest event, in ns.
pub(super) fn columns(trace: &Trace, end: i64, left: f32, width: f32) -> Vec<Column> {
    // As wide as the longest number, at 7 points a digit.
    let wide = |longest: usize| longest as f32 * 7.0 + 4.0;
    let own = |spec: &ColumnSpec| match spec.title {
        "#" => wide(trace.len().to_string().len()).max(28.0),
        "ms" => wide(time_length(trace, end)).max(48.0),
        _ => spec.width,
    };
    let is_there = |spec: &&ColumnSpec| match spec.title {
        "peer" => !trace.peers().is_empty(),
        "task" => !trace.tasks().is_empty(),
        "term" => trace.has_terms(),
        _ => true,
    };
    let mut shown: Vec<&ColumnSpec> = SPECS.iter().filter(is_there).collect();
    let fixed = |shown: &[&ColumnSpec]| shown.iter().map(|spec| own(spec) + GAP).sum::<f32>() + MARKS;
    while fixed(&shown) + WHAT > width
        && let Some(least) = shown.iter().map(|spec| spec.rank).max().filter(|rank| *rank > 0)
    {
        shown.retain(|spec| spec.rank != least);
    }
    let rest = (width - fixed(&shown)).max(40.0);
    let has_tasks = shown.iter().any(|spec| spec.title == "task");
    let more = if has_tasks { ((rest - WHAT) * TASK_SHARE).clamp(0.0, TASK - 132.0) } else { 0.0 };
    let mut x = left + MARKS;
    let place = |spec: &ColumnSpec| {
        let width = match spec.title {
            "event" => rest - more,
            "task" => own(spec) + more,
            _ => own(spec),
        };
        let left = x;
        x += width + GAP;
        Column {
            title: if spec.title == "ms" && trace.time_of_day().is_some() { "time" } else { spec.title },
            left,
            width,
            text: spec.text,
            is_weak: spec.is_weak,
            is_monospace: spec.is_monospace,
        }
    };
    shown.into_iter().map(place).collect()
}

fn number(_: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    event.0.to_string()
}

/// The number of characters of the longest [`time`]. `end` is the time of the latest event, in ns.
pub(in crate::ui::panels) fn time_length(trace: &Trace, end: i64) -> usize {
    if trace.time_of_day().is_some() { "10:00:05.250000".len() } else { (end / 1_000_000).to_string().len() + 4 }
}

/// Milliseconds since the trace's start, to the microsecond. A log with a clock has the times that its lines show.
pub(in crate::ui::panels) fn time(facts: &Facts<'_>, times: Times<'_>, event: EventId) -> String {
    let trace = facts.trace();
    if trace.time_of_day().is_some() {
        return trace.event(event).time_of_day().map_or_else(String::new, |ns| time_of_day::format(ns, 6));
    }
    let ns = times.at(event);
    format!("{}.{:03}", ns / 1_000_000, ns / 1_000 % 1_000)
}

fn peer(facts: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    let trace = facts.trace();
    trace.event(event).peer().map_or_else(String::new, |peer| names::peer(trace, peer))
}

fn task(facts: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    let trace = facts.trace();
    trace.event(event).task().map_or_else(String::new, |task| names::task(trace, task))
}

fn term(facts: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    facts.trace().event(event).term().map_or_else(String::new, |term| term.to_string())
}

fn kind(facts: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    names::name(facts.trace().event(event).kind_name())
}

fn what(facts: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    words::with_own_fields(words::event_text(facts, event), facts.trace().event(event))
}

/// The file name and line number, without the folder.
fn source(facts: &Facts<'_>, _: Times<'_>, event: EventId) -> String {
    let src = facts.trace().event(event).src().unwrap_or_default();
    let file = names::name(names::file_name(src));
    // Truncate at the front, because the line number matters more than the start of the file name.
    let letters = file.chars().count();
    if letters <= MOST_SOURCE {
        file
    } else {
        format!("…{}", file.chars().skip(letters + 1 - MOST_SOURCE).collect::<String>())
    }
}
