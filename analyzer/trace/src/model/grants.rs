//! Happens-before edges for locks, derived from the order in which each lock was acquired.
//!
//! A successful acquisition is called a *grant*. An exclusive grant is ordered after all earlier holds of the lock. A
//! shared grant is ordered after the last exclusive hold. The `seq` field gives the order of grants. Without it, file
//! order is used, provided that the file has a single writer.
//!
//! An edge normally runs from a release to the next grant. There are two special cases:
//!
//! - The release was recorded after the lock was already free, and comes after the next grant in the file. The edge
//!   then starts at the holder's last event before that grant.
//! - A task other than the holder recorded the release. The next grant is then also ordered after the holder's grant.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::packed::Packer;
use super::{Dense, Event, EventId, LineId, LockId, OrNone, Stacks};

/// What an event does to a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LockStep {
    /// The lock is acquired.
    Acquire { seq: Option<u64>, shared: bool },
    /// A shared hold becomes exclusive.
    Upgrade { seq: Option<u64> },
    /// An exclusive hold becomes shared.
    Downgrade { seq: Option<u64> },
    /// A hold ends.
    Release { seq: Option<u64> },
}

/// Whether an attempt with this outcome took the lock.
pub fn granted(outcome: Option<&str>) -> bool {
    matches!(outcome, None | Some("ok" | "poisoned"))
}

/// One successful acquisition of a lock.
#[derive(Clone, Copy, Debug)]
struct Grant {
    lock: LockId,
    shared: bool,
    /// Its number in the lock's order. If unknown, its position in a single-writer file is used.
    seq: Option<u64>,
    begin: EventId,
    /// The release, or the acquisition if no release is known. A later grant is ordered after at least this event.
    end: EventId,
}

/// The latest grant of a lock.
#[derive(Clone, Copy, Debug)]
struct Latest {
    row: u32,
    line: Option<LineId>,
    seq: Option<u64>,
}

/// How many events to search backwards from a grant for the previous holder's last event, if the release was recorded
/// late.
const FARTHEST: usize = 1024;

/// The grants collected so far.
#[derive(Debug, Default)]
pub(super) struct Grants {
    /// One row per grant, in the order of collection: the lock with two flags (shared, numbered), `seq` and the event.
    begins: Packer<3>,
    /// By row of `begins`: the release.
    releases: Vec<OrNone<EventId>>,
    /// By lock: its latest grant, while that is open. It enters the maps below only if the lock's next event is not its release,
    /// which is rare.
    latest: Vec<Option<Latest>>,
    /// By row: the `seq` of each open grant in the maps below.
    indexed: FxHashMap<u32, Option<u64>>,
    /// Releases whose `seq` names a grant that had not been seen yet.
    ends: FxHashMap<(LockId, u64), EventId>,
    /// The rows of unreleased grants, by lock and `seq`.
    by_seq: FxHashMap<(LockId, u64), u32>,
    /// The rows of the grants that each line holds.
    open: Stacks<(Option<LineId>, LockId)>,
    /// For each lock, the rows of its unreleased grants, oldest first, and possibly some that were released since. Used
    /// when another line releases the lock in a single-writer file.
    open_in_file: FxHashMap<LockId, VecDeque<u32>>,
}

impl Grants {
    pub(super) fn take_in(&mut self, event: Event<'_>, lock: LockId, step: LockStep) {
        let one_writer = event.trace().source(event.source()).header.one_writer;
        if self.latest.len() <= lock.index() {
            self.latest.resize(lock.index() + 1, None);
        }
        match step {
            LockStep::Acquire { seq, shared } => self.begin(event, lock, seq, shared, one_writer),
            LockStep::Upgrade { seq } => {
                self.end(event, lock, None, one_writer);
                self.begin(event, lock, seq, false, one_writer);
            }
            LockStep::Downgrade { seq } => {
                self.end(event, lock, None, one_writer);
                self.begin(event, lock, seq, true, one_writer);
            }
            LockStep::Release { seq } => self.end(event, lock, seq, one_writer),
        }
    }

    fn begin(&mut self, event: Event<'_>, lock: LockId, seq: Option<u64>, shared: bool, one_writer: bool) {
        if seq.is_none() && !one_writer {
            return;
        }
        self.index_latest(lock, one_writer);
        self.latest[lock.index()] = Some(Latest { row: self.releases.len() as u32, line: event.line(), seq });
        let flags = u64::from(shared) << 1 | u64::from(seq.is_some());
        self.begins.push([u64::from(lock.0) << 2 | flags, seq.unwrap_or(0), event.id().0.into()]);
        self.releases.push(OrNone::default());
    }

    fn index_latest(&mut self, lock: LockId, one_writer: bool) {
        let Some(Latest { row, line, seq }) = self.latest[lock.index()].take() else { return };
        self.indexed.insert(row, seq);
        self.by_seq.extend(seq.map(|seq| ((lock, seq), row)));
        self.open.push((line, lock), row);
        if one_writer {
            let open = self.open_in_file.entry(lock).or_default();
            while open.pop_front_if(|row| !self.indexed.contains_key(row)).is_some() {}
            open.push_back(row);
        }
    }

    /// Ends the hold with number `seq`. Without `seq`, ends the line's most recent hold, or else the lock's oldest hold
    /// in a single-writer file.
    fn end(&mut self, event: Event<'_>, lock: LockId, seq: Option<u64>, one_writer: bool) {
        let is_named =
            |latest: &mut Latest| if seq.is_some() { latest.seq == seq } else { latest.line == event.line() };
        if let Some(latest) = self.latest[lock.index()].take_if(is_named) {
            self.releases[latest.row as usize] = Some(event.id()).into();
            return;
        }
        self.index_latest(lock, one_writer);
        let is_open = |row: usize| self.releases[row].get().is_none();
        let named = seq.and_then(|seq| self.by_seq.remove(&(lock, seq))).filter(|row| is_open(*row as usize));
        let unnamed = |row: &u32| seq.is_none() || self.indexed[row].is_none();
        let row = named.or_else(|| self.open.top((event.line(), lock), is_open).filter(unnamed));
        let row = row.or_else(|| {
            let open = self.open_in_file.get_mut(&lock)?;
            while open.pop_front_if(|row| !is_open(*row as usize)).is_some() {}
            open.pop_front_if(|row| unnamed(row))
        });
        match (row, seq) {
            (Some(row), _) => {
                self.releases[row as usize] = Some(event.id()).into();
                // The grant has a different `seq` than its release.
                if let Some(own) = self.indexed.remove(&row).flatten().filter(|own| Some(*own) != seq) {
                    self.by_seq.remove(&(lock, own));
                }
                self.open.top((event.line(), lock), |row| self.releases[row].get().is_none());
            }
            (None, Some(seq)) if !one_writer => {
                self.ends.entry((lock, seq)).or_insert(event.id());
            }
            (None, _) => {}
        }
    }

    /// Passes each edge to `add(giver, taker)`, which returns `false` if file order contradicts it. `line_of` returns
    /// an event's line.
    pub(super) fn finish(
        self,
        line_of: impl Fn(EventId) -> Option<LineId>,
        add: &mut impl FnMut(EventId, EventId) -> bool,
    ) {
        let Grants { begins, releases, ends, latest, .. } = self;
        let begins = begins.finish();
        let all = || {
            begins.scan([0, 1, 2]).zip(&releases).map(|([lock, seq, begin], release)| {
                let (shared, seq) = (lock & 2 != 0, (lock & 1 != 0).then_some(seq));
                let (lock, begin) = (LockId((lock >> 2) as u32), EventId(begin as u32));
                let end = release.get().or_else(|| ends.get(&(lock, seq?)).copied()).unwrap_or(begin);
                Grant { lock, shared, seq, begin, end }
            })
        };
        let mut follow = |earlier: &Grant, later: &Grant| {
            let line = line_of(earlier.begin);
            if !add(earlier.end, later.begin) {
                let mut held = (earlier.begin.0 + 1..later.begin.0).rev().take(FARTHEST).map(EventId);
                let last = held.find(|event| line.is_some() && line_of(*event) == line);
                let follows_own = line_of(earlier.end) == line;
                add(last.filter(|_| follows_own).unwrap_or(earlier.begin), later.begin);
            } else if line_of(earlier.end) != line {
                add(earlier.begin, later.begin);
            }
        };
        // Usually no grant has to be sorted, and none is copied.
        let unordered = unordered(all(), latest.len());
        let mut sorted: Vec<Grant> = Vec::new();
        // By lock: its last exclusive grant, and the shared ones since.
        let mut earlier: Vec<(Option<Grant>, Vec<Grant>)> = vec![(None, Vec::new()); latest.len()];
        let mut visit = |grant: Grant| {
            let (exclusive, readers) = &mut earlier[grant.lock.index()];
            if let Some(exclusive) = exclusive {
                follow(exclusive, &grant);
            }
            if grant.shared {
                readers.push(grant);
            } else {
                readers.drain(..).for_each(|reader| follow(&reader, &grant));
                *exclusive = Some(grant);
            }
        };
        all().for_each(|grant| if unordered[grant.lock.index()] { sorted.push(grant) } else { visit(grant) });
        sorted.sort_by_key(|grant| grant.seq);
        sorted.into_iter().for_each(visit);
    }
}

/// By lock: whether its grants have to be sorted by number. If one has no number, they keep the file's order.
fn unordered(grants: impl Iterator<Item = Grant>, locks: usize) -> Vec<bool> {
    let (mut last, mut numbered, mut unordered) = (vec![None; locks], vec![true; locks], vec![false; locks]);
    for Grant { lock, seq, .. } in grants {
        numbered[lock.index()] &= seq.is_some();
        unordered[lock.index()] |= std::mem::replace(&mut last[lock.index()], seq) > seq;
    }
    numbered.into_iter().zip(unordered).map(|(numbered, unordered)| numbered && unordered).collect()
}
