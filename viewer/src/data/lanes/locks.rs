//! Builds the timeline lanes for locks. A lane shows which task held the lock at each time, and how many tasks waited
//! for it.

use peerscope_detect::facts::{Hold, Mode, Wait};
use peerscope_trace::model::{EventId, LockId, Trace};

use super::known::release_behind;
use super::material::{Material, NEVER};
use super::{Whose, push_track, shown};
use crate::data::lane::{Block, Lane, Look, Place, Subject};
use crate::data::words::names;

/// Appends the lanes of the group's locks.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if !whose.has_tasks() {
        return;
    }
    let (mut blocks, mut steps) = (Vec::new(), Vec::new());
    for row in material.locks(whose.peer()) {
        let mut tracks = Vec::new();
        row.iter().for_each(|lock| holds(material, *lock, &mut steps, &mut blocks));
        push_track(&mut tracks, Place::Main, material.times, &mut blocks);
        queue(row.iter().flat_map(|lock| material.waits_for_lock(*lock)), Look::Queue, &mut steps, &mut blocks);
        push_track(&mut tracks, Place::Strip(0), material.times, &mut blocks);
        let (label, about) = label_and_tooltip(material, row);
        lanes.push(Lane { subject: Subject::Lock(row[0]), label, about, tracks });
    }
}

fn label_and_tooltip(material: &Material<'_, '_>, row: &[LockId]) -> (String, String) {
    let trace = material.trace;
    let lock = row[0];
    let (label, name) = match (row.len(), names::object("lock", trace, lock)) {
        (1, _) => (names::lock(material.facts, lock), names::full_lock(trace, lock)),
        (count, name) => (format!("{name} ×{count}"), format!("{name} ({count} instances)")),
    };
    let taken = row.iter().flat_map(|lock| material.holds_of_lock(*lock)).count();
    let waited = row.iter().flat_map(|lock| material.waits_for_lock(*lock)).count();
    let times = |count: usize| if count == 1 { "once".to_owned() } else { format!("{count} times") };
    let src = |event: EventId| trace.event(event).src().map(shown);
    let made = material.made(lock).and_then(src).map(|src| format!(", created at {src}"));
    let first = material.holds_of_lock(lock).next().map(|(hold, _)| hold.acquire);
    let first = first.map(|first| {
        let at = src(first).map_or_else(String::new, |src| format!(" at {src}"));
        format!(", first by {}{at}", names::author(trace, first))
    });
    let (made, first) = (made.unwrap_or_default(), first.unwrap_or_default());

    let about = match taken {
        0 => format!("Lock {name}{made}: never acquired; waited for {}.", times(waited)),
        _ => format!("Lock {name}{made}: acquired {}{first}; waited for {}.", times(taken), times(waited)),
    };
    (label, about)
}

/// The kind of block for a hold.
pub(super) fn hold_look(hold: &Hold, contended: bool) -> Look {
    match hold.mode {
        _ if contended => Look::HeldContended,
        Mode::Shared => Look::HeldShared,
        Mode::Exclusive | Mode::Upgradable => Look::Held,
    }
}

/// Appends the blocks of one hold: the known part, the part that is uncertain because events are missing, and any part
/// during which another task also held the lock. Returns the event that ended the hold.
pub(super) fn hold_blocks(trace: &Trace, hold: &Hold, contended: bool, blocks: &mut Vec<Block>) -> Option<EventId> {
    blocks.push(Block::new(hold.acquire, hold.lost.or(hold.release), hold_look(hold, contended)));
    if let Some(lost) = hold.lost {
        blocks.push(Block::new(lost, hold.release, Look::Missing));
    }
    let overdue = release_behind(trace, hold);
    if let (Some(grant), Some(release)) = (hold.release, overdue) {
        blocks.push(Block::new(grant, Some(release), Look::HeldByTwo));
    }
    overdue.or(hold.release)
}

/// The change in the number of active holds or waits at one event, for [`sweep`].
pub(super) struct Step {
    at: EventId,
    /// The change in holds or waits that are known to be active.
    known: i32,
    /// The change in contended holds.
    contended: i32,
    /// The change in shared holds.
    shared: i32,
    /// The change in holds that continue after the lock was granted to another task.
    overdue: i32,
    /// The change in holds or waits that may or may not still be active.
    unknown: i32,
}

impl Step {
    /// A step that changes nothing.
    fn none(at: EventId) -> Step {
        Step { at, known: 0, contended: 0, shared: 0, overdue: 0, unknown: 0 }
    }
}

/// Appends one block per hold of `lock`. If any holds overlap, the blocks show the number of holders instead.
fn holds(material: &Material<'_, '_>, lock: LockId, steps: &mut Vec<Step>, blocks: &mut Vec<Block>) {
    let first = blocks.len();
    let mut last_end = EventId(0);
    let mut overlap = false;
    for (hold, contended) in material.holds_of_lock(lock) {
        overlap |= hold.acquire < last_end;
        last_end = last_end.max(hold_blocks(material.trace, &hold, contended, blocks).unwrap_or(NEVER));
    }
    if !overlap {
        return;
    }
    blocks.truncate(first);
    steps.clear();
    for (hold, contended) in material.holds_of_lock(lock) {
        let (contended, shared) = (i32::from(contended), i32::from(hold.mode == Mode::Shared));
        span(steps, hold.acquire, hold.lost.or(hold.release), |at, sign| Step {
            at,
            known: sign,
            contended: sign * contended,
            shared: sign * shared,
            ..Step::none(at)
        });
        if let (Some(grant), Some(release)) = (hold.release, release_behind(material.trace, &hold)) {
            span(steps, grant, Some(release), |at, sign| Step { known: sign, overdue: sign, ..Step::none(at) });
        }
        if let Some(lost) = hold.lost {
            span(steps, lost, hold.release, unknown);
        }
    }
    sweep(steps, blocks, |now| match now {
        Step { known: 0, .. } => Look::Missing,
        Step { known: 2.., overdue: 1.., .. } => Look::HeldByTwo,
        Step { contended: 1.., .. } => Look::HeldContended,
        Step { known, shared, .. } if shared == known => Look::HeldShared,
        _ => Look::Held,
    });
}

/// Appends blocks of kind `look` whose depth is the number of simultaneous waits.
pub(super) fn queue(waits: impl Iterator<Item = Wait>, look: Look, steps: &mut Vec<Step>, blocks: &mut Vec<Block>) {
    steps.clear();
    for wait in waits {
        let known = |at, sign| Step { known: sign, ..Step::none(at) };
        span(steps, wait.begin, wait.lost.or(wait.end), known);
        if let Some(lost) = wait.lost {
            span(steps, lost, wait.end, unknown);
        }
    }
    sweep(steps, blocks, |now| if now.known > 0 { look } else { Look::Missing });
}

/// Returns blocks of kind `look` whose depth is the number of overlapping `spans`.
pub(super) fn overlap(spans: impl Iterator<Item = Block>, look: Look) -> Vec<Block> {
    let (mut steps, mut blocks) = (Vec::new(), Vec::new());
    spans.for_each(|one| span(&mut steps, one.begin, one.end, |at, sign| Step { known: sign, ..Step::none(at) }));
    sweep(&mut steps, &mut blocks, |_| look);
    blocks
}

fn unknown(at: EventId, sign: i32) -> Step {
    Step { unknown: sign, ..Step::none(at) }
}

fn span(steps: &mut Vec<Step>, begin: EventId, end: Option<EventId>, step: impl Fn(EventId, i32) -> Step) {
    steps.push(step(begin, 1));
    steps.extend(end.map(|end| step(end, -1)));
}

/// Sweeps over `steps` and appends a block for each interval in which something is active. `look` chooses the block's
/// style from the counts in that interval.
fn sweep(steps: &mut [Step], blocks: &mut Vec<Block>, look: impl Fn(&Step) -> Look) {
    steps.sort_unstable_by_key(|step| step.at);
    let mut now = Step::none(EventId(0));
    let first = blocks.len();
    for at in steps.chunk_by(|one, other| one.at == other.at) {
        now.at = at[0].at;
        for step in at {
            now.known += step.known;
            now.contended += step.contended;
            now.shared += step.shared;
            now.overdue += step.overdue;
            now.unknown += step.unknown;
        }
        if let Some(last) = blocks[first..].last_mut() {
            last.end.get_or_insert(now.at);
        }
        if now.known > 0 || now.unknown > 0 {
            let depth = now.known.clamp(1, 255) as u8;
            blocks.push(Block { depth, ..Block::new(now.at, None, look(&now)) });
        }
    }
}
