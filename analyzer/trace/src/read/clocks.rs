//! Puts the trace files of one machine on a common time base.
//!
//! Processes from the same boot share the monotonic clock, and each file records its start time on that clock. The
//! file's timestamps are shifted by how much later it started than the first file.
//!
//! Files without a start time, and files from other machines, count from their own start. Only messages can relate
//! their clocks (see [`super::align`]).

use std::collections::BTreeMap;
use std::path::Path;

use peerscope_format::header::TraceHeader;
use peerscope_format::json;
use peerscope_format::value::Value;
use peerscope_format::wire::{Image, Tick};
use peerscope_import::{DAY_OF_YEAR, IMPLIED_ZONE, ZONE};

use super::content::{MARK, Opened};
use crate::text::time_of_day::DAY;

/// Returns how long after the first file of its machine each file started, in ns.
pub(super) fn begins<'p>(paths: impl ExactSizeIterator<Item = &'p Path>) -> Vec<u64> {
    if paths.len() < 2 {
        return vec![0; paths.len()];
    }
    begins_of(&paths.map(|path| header(path).and_then(|header| moment(&header))).collect::<Vec<_>>())
}

/// As [`begins`], from their headers. Logs whose dates lack the year count from the first of their days.
pub(super) fn begins_of_headers<'h>(headers: impl Iterator<Item = &'h TraceHeader>) -> Vec<u64> {
    const DAYS_PER_YEAR: u64 = 366;
    let day_of = |header: &TraceHeader| {
        if let Value::U64(day) = header.meta(DAY_OF_YEAR)? { Some(*day % DAYS_PER_YEAR) } else { None }
    };
    let headers = Vec::from_iter(headers);
    let counts_in_utc = headers.iter().any(|header| header.meta(ZONE).is_some());
    let start_of = |header: &&TraceHeader| {
        let (clock, start) = moment(header)?;
        Some((clock, if counts_in_utc { start.saturating_add_signed(-implied_zone(header)) } else { start }))
    };
    let starts = Vec::from_iter(headers.iter().map(start_of));
    let days = Vec::from_iter(headers.iter().map(|header| day_of(header)));
    let since = |first: u64, day: u64| (day + DAYS_PER_YEAR - first) % DAYS_PER_YEAR;
    // December may precede January.
    let span_from = |first: &u64| days.iter().flatten().map(|day| since(*first, *day)).max();
    let first = days.iter().flatten().copied().min_by_key(span_from);
    let by_day = days.iter().map(|day| Some(since(first?, (*day)?) * DAY));
    std::iter::zip(begins_of(&starts), by_day).map(|(begin, by_day)| by_day.unwrap_or(begin)).collect()
}

/// How far the start of a log is ahead of UTC, in ns, as far as its own lines show that.
fn implied_zone(header: &TraceHeader) -> i64 {
    match header.meta(IMPLIED_ZONE) {
        Some(Value::U64(east)) => (east % DAY) as i64,
        Some(Value::I64(west)) => west % DAY as i64,
        _ => 0,
    }
}

/// As [`begins`], from each file's boot id and start time.
pub(super) fn begins_of(starts: &[Option<(String, u64)>]) -> Vec<u64> {
    let mut firsts: BTreeMap<&str, u64> = BTreeMap::new();
    for (boot, start) in starts.iter().flatten() {
        firsts.entry(boot).and_modify(|first| *first = (*first).min(*start)).or_insert(*start);
    }
    starts.iter().map(|start| start.as_ref().map_or(0, |(boot, start)| start - firsts[&**boot])).collect()
}

/// Returns the id of the boot in which a trace was recorded, and its start time on that boot's clock.
pub(super) fn moment(header: &TraceHeader) -> Option<(String, u64)> {
    if header.boot.is_none() && header.meta("imported").is_some() {
        // Logs have only wall-clock time. This interleaves them for display; they still count as separate clocks.
        let start: jiff::Timestamp = header.start.as_deref()?.parse().ok()?;
        return Some((String::new(), start.as_nanosecond().try_into().ok()?));
    }
    Some((header.boot.clone()?, header.monotonic_start()?))
}

/// Reads only the header. Returns `None` unless `path` is a regular file, which can be read again later.
pub(super) fn header(path: &Path) -> Option<TraceHeader> {
    if !path.is_file() {
        return None;
    }
    let Opened { mut content, head, .. } = Opened::new(path).ok()?;
    let read = if head.starts_with(MARK) { Image::read_slots(&mut content) } else { json::read(&mut &head[..]) };
    read.ok().map(|(image, _)| image.header)
}

/// Adds `by` ns to all timestamps of `image`.
pub(super) fn shift(image: &mut Image, by: u64) {
    if by == 0 {
        return;
    }
    if image.tick == Tick::Nanosecond {
        // Two calibration points define the identity clock, which can then be shifted.
        image.tick = Tick::Counter;
        image.tables.clock = vec![(0, 0), (1 << 40, 1 << 40)];
    }
    image.tables.clock.iter_mut().for_each(|(_, ns)| *ns = ns.saturating_add(by));
}
