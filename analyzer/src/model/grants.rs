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

use super::{Dense, Event, EventId, LineId, LockId, Stacks};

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
    /// Whether `seq` is known. If not, its place in a file of one writer orders it. An `Option` would take 8 bytes more.
    numbered: bool,
    seq: u64,
    begin: EventId,
    /// Its release; its begin as long as none is known, for whoever comes later follows at least that.
    end: EventId,
}

impl Grant {
    fn seq(&self) -> Option<u64> {
        self.numbered.then_some(self.seq)
    }

    fn is_open(&self) -> bool {
        self.end == self.begin
    }
}

/// How far before a grant the holder's last deed is looked for, if its release was written late.
const FARTHEST: usize = 1024;

/// All grants, gathered while events pass by.
#[derive(Debug, Default)]
pub(super) struct Grants {
    /// In the order in which they passed by.
    all: Vec<Grant>,
    /// By lock: the row and line of its latest grant, while that is open. It enters the maps below only if the lock's next
    /// event is not its release, which is rare.
    latest: Vec<Option<(u32, Option<LineId>)>>,
    /// Ends that name a grant which had not passed by.
    ends: FxHashMap<(LockId, u64), EventId>,
    /// By number: places in `all` of grants whose end has not passed by.
    by_seq: FxHashMap<(LockId, u64), u32>,
    /// Places in `all` of what each line holds.
    open: Stacks<(Option<LineId>, LockId)>,
    /// Places in `all` of what is held, by lock, the oldest first, and of some that has ended since: for releases by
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
        self.latest[lock.index()] = Some((self.all.len() as u32, event.line()));
        let (numbered, seq) = (seq.is_some(), seq.unwrap_or(0));
        self.all.push(Grant { lock, shared, numbered, seq, begin: event.id(), end: event.id() });
    }

    fn index_latest(&mut self, lock: LockId, one_writer: bool) {
        let Some((row, line)) = self.latest[lock.index()].take() else { return };
        self.by_seq.extend(self.all[row as usize].seq().map(|seq| ((lock, seq), row)));
        let all = &self.all;
        self.open.push((line, lock), row);
        if one_writer {
            let open = self.open_in_file.entry(lock).or_default();
            while open.pop_front_if(|row| !all[*row as usize].is_open()).is_some() {}
            open.push_back(row);
        }
    }

    /// Ends the hold that `seq` names; without `seq`, the line's own youngest, or the oldest in a file of one writer.
    fn end(&mut self, event: Event<'_>, lock: LockId, seq: Option<u64>, one_writer: bool) {
        let is_named =
            |row: u32, line| if seq.is_some() { self.all[row as usize].seq() == seq } else { line == event.line() };
        if let Some((row, _)) = self.latest[lock.index()].take_if(|(row, line)| is_named(*row, *line)) {
            self.all[row as usize].end = event.id();
            return;
        }
        self.index_latest(lock, one_writer);
        let all = &mut self.all;
        let named = seq.and_then(|seq| self.by_seq.remove(&(lock, seq))).filter(|row| all[*row as usize].is_open());
        let unnamed = |row: &u32| seq.is_none() || !all[*row as usize].numbered;
        let row = named.or_else(|| self.open.top((event.line(), lock), |row| all[row].is_open()).filter(unnamed));
        let row = row.or_else(|| {
            let open = self.open_in_file.get_mut(&lock)?;
            while open.pop_front_if(|row| !all[*row as usize].is_open()).is_some() {}
            open.pop_front_if(|row| unnamed(row))
        });
        match (row, seq) {
            (Some(row), _) => {
                let grant = &mut all[row as usize];
                grant.end = event.id();
                // It went by another number than its release says.
                if let Some(own) = grant.seq().filter(|own| Some(*own) != seq) {
                    self.by_seq.remove(&(lock, own));
                }
                self.open.top((event.line(), lock), |row| all[row].is_open());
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
        let Grants { mut all, ends, latest, .. } = self;
        for grant in all.iter_mut().filter(|grant| grant.is_open()) {
            let end = grant.seq().and_then(|seq| ends.get(&(grant.lock, seq)));
            grant.end = end.copied().unwrap_or(grant.end);
        }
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
        order_by_seq(&mut all, latest.len());
        // By lock: its last exclusive grant, and the shared ones since.
        let mut earlier: Vec<(Option<&Grant>, Vec<&Grant>)> = vec![(None, Vec::new()); latest.len()];
        for grant in &all {
            let (exclusive, readers) = &mut earlier[grant.lock.index()];
            if let Some(exclusive) = exclusive {
                follow(exclusive, grant);
            }
            if grant.shared {
                readers.push(grant);
            } else {
                readers.drain(..).for_each(|reader| follow(reader, grant));
                *exclusive = Some(grant);
            }
        }
    }
}

/// Orders each lock's grants by number; if one has none, they keep the file's order. Usually nothing has to move.
fn order_by_seq(grants: &mut [Grant], locks: usize) {
    let (mut last, mut numbered, mut unordered) = (vec![0; locks], vec![true; locks], vec![false; locks]);
    for grant in &*grants {
        let lock = grant.lock.index();
        numbered[lock] &= grant.numbered;
        unordered[lock] |= std::mem::replace(&mut last[lock], grant.seq) > grant.seq;
    }
    if (0..locks).any(|lock| numbered[lock] && unordered[lock]) {
        grants.sort_by_key(|grant| grant.lock);
        let by_lock = grants.chunk_by_mut(|one, other| one.lock == other.lock);
        by_lock
            .filter(|grants| numbered[grants[0].lock.index()])
            .for_each(|grants| grants.sort_by_key(|grant| grant.seq));
    }
}
