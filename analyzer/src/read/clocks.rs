//! One time for all files of a machine. Recorders of one boot have a clock in common, by which each says when it began: so the
//! events of a process that began later stand later. Files without it, and those of other machines, count from their own begin;
//! what these clocks are to each other only messages can say (see [`super::align`]).

use std::collections::BTreeMap;
use std::path::Path;

use peerscope_format::header::TraceHeader;
use peerscope_format::json;
use peerscope_format::wire::{Image, Tick};

use super::content::{MARK, Opened};

/// How long after the first file of its machine each began, in ns.
pub(super) fn begins<'p>(paths: impl ExactSizeIterator<Item = &'p Path>) -> Vec<u64> {
    if paths.len() < 2 {
        return vec![0; paths.len()];
    }
    begins_of(&paths.map(|path| header(path).and_then(|header| moment(&header))).collect::<Vec<_>>())
}

/// The same of files that began at these moments.
pub(super) fn begins_of(starts: &[Option<(String, u64)>]) -> Vec<u64> {
    let mut firsts: BTreeMap<&str, u64> = BTreeMap::new();
    for (boot, start) in starts.iter().flatten() {
        firsts.entry(boot).and_modify(|first| *first = (*first).min(*start)).or_insert(*start);
    }
    starts.iter().map(|start| start.as_ref().map_or(0, |(boot, start)| start - firsts[&**boot])).collect()
}

/// When a trace began by the clock of its machine's boot.
pub(super) fn moment(header: &TraceHeader) -> Option<(String, u64)> {
    if header.boot.is_none() && header.meta("imported").is_some() {
        // Logs have only wall-clock time. This interleaves them for display; they still count as separate clocks.
        let start = header.start.as_deref()?;
        let seconds = u64::try_from(super::runs::seconds(start)?).ok()?;
        let fraction = start.split_once('.').map_or("", |(_, rest)| rest.trim_end_matches('Z'));
        let nanos: u64 = format!("{fraction:0<9.9}").parse().ok()?;
        return Some((String::new(), seconds.checked_mul(1_000_000_000)?.checked_add(nanos)?));
    }
    Some((header.boot.clone()?, header.monotonic_start()?))
}

/// The header alone, of a file that can be read twice.
pub(super) fn header(path: &Path) -> Option<TraceHeader> {
    if !path.is_file() {
        return None;
    }
    let Opened { mut content, head, .. } = Opened::new(path).ok()?;
    let read = if head.starts_with(MARK) { Image::read_slots(&mut content) } else { json::read(&mut &head[..]) };
    read.ok().map(|(image, _)| image.header)
}

/// Moves the times of an image `by` ns.
pub(super) fn shift(image: &mut Image, by: u64) {
    if by == 0 {
        return;
    }
    if image.tick == Tick::Nanosecond {
        // Any two moments make a clock.
        image.tick = Tick::Counter;
        image.tables.clock = vec![(0, 0), (1 << 40, 1 << 40)];
    }
    image.tables.clock.iter_mut().for_each(|(_, ns)| *ns = ns.saturating_add(by));
}
