//! Locks: in which order each was granted, and what that orders.
//!
//! A grant that excludes others follows every hold before it; a shared one follows the last that excluded others. Which
//! grant came first, `seq` says; where there is none, the order of the file says it, if one writer wrote that.
//!
//! What a later grant follows is the release before it. Where the file has that release only behind the grant (it was
//! written when the lock was free already), the grant follows what the holder did last before. Where another line
//! wrote the release, it follows the grant before it as well.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::packed::Packer;
use super::{Dense, Event, EventId, LineId, LockId, OrNone, Stacks};

/// What an event does to a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LockStep {
    /// It is granted.
    Acquire { seq: Option<u64>, shared: bool },
    /// A shared hold becomes exclusive.
    Upgrade { seq: Option<u64> },
    /// An exclusive hold becomes shared.
    Downgrade { seq: Option<u64> },
    /// A hold ends.
    Release { seq: Option<u64> },
}

/// Whether an attempt with this outcome took the lock.
pub(crate) fn granted(outcome: Option<&str>) -> bool {
    matches!(outcome, None | Some("ok" | "poisoned"))
}

/// One grant of a lock.
#[derive(Clone, Copy, Debug)]
struct Grant {
    lock: LockId,
    shared: bool,
    /// If it is unknown, the grant's place in a file of one writer orders it.
    seq: Option<u64>,
    begin: EventId,
    /// Its release, or its begin if no release is known: a later grant follows at least that.
    end: EventId,
}

/// The latest grant of a lock.
#[derive(Clone, Copy, Debug)]
struct Latest {
    row: u32,
    line: Option<LineId>,
    seq: Option<u64>,
}

/// How far before a grant the holder's last deed is looked for, if its release was written late.
const FARTHEST: usize = 1024;

/// All grants, gathered while events pass by.
#[derive(Debug, Default)]
pub(super) struct Grants {
    /// In the order in which they passed by: the lock with two flags (shared, numbered), `seq` and the event.
    begins: Packer<3>,
    /// By row of `begins`: the release.
    releases: Vec<OrNone<EventId>>,
    /// By lock: its latest grant, while that is open. It enters the maps below only if the lock's next event is not its release,
    /// which is rare.
    latest: Vec<Option<Latest>>,
    /// By row: the `seq` of each open grant in the maps below.
    indexed: FxHashMap<u32, Option<u64>>,
    /// Ends that name a grant which had not passed by.
    ends: FxHashMap<(LockId, u64), EventId>,
    /// By number: rows of grants whose end has not passed by.
    by_seq: FxHashMap<(LockId, u64), u32>,
    /// Rows of what each line holds.
    open: Stacks<(Option<LineId>, LockId)>,
    /// Rows of what is held, by lock, the oldest first, and of some that has ended since: for releases by
    /// another line, in files of one writer.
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

    /// Ends the hold that `seq` names; without `seq`, the line's own youngest, or the oldest in a file of one writer.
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
                // It went by another number than its release says.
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

    /// Hands each edge (giver, taker) to `add`, which says whether the order of a file contradicts it; `line_of` says
    /// in which line an event stands.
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
