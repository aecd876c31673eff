//! The part of a trace that stays: with each event all that it needs.

use rustc_hash::FxHashMap;

use super::Ignored;
use super::needs::{Needs, What};
use crate::facts::{Facts, Hold, Mode};
use crate::model::{Dense, EventId, LineId, LockId};

pub(super) struct Cut<'r, 't> {
    facts: &'r Facts<'t>,
    needs: &'r Needs,
    ignored: Ignored<'r>,
    /// All events before this one stay.
    since: EventId,
    /// By line: the last event behind those that stays.
    until: FxHashMap<usize, EventId>,
    locks: FxHashMap<LockId, Taken>,
    /// Events that are to stay, and whose needs have not been looked at.
    to_do: Vec<EventId>,
}

/// The holds of a lock that have begun in what stays.
struct Taken {
    /// Those that need not have ended.
    open: Vec<Hold>,
    /// The acquire of the last since then that excludes all others, and of the last one.
    last_alone: Option<EventId>,
    last: Option<EventId>,
}

impl<'r, 't> Cut<'r, 't> {
    /// What stands before `since` stays, and nothing else.
    pub(super) fn new(facts: &'r Facts<'t>, needs: &'r Needs, ignored: Ignored<'r>, since: EventId) -> Self {
        let (until, locks) = (FxHashMap::default(), FxHashMap::default());
        Cut { facts, needs, ignored, since, until, locks, to_do: Vec::new() }
    }

    /// The last event before [`Cut::since`].
    fn base(&self) -> Option<EventId> {
        self.since.index().checked_sub(1).map(EventId::from_index)
    }

    /// Whether the event stays.
    pub(super) fn keeps(&self, event: EventId) -> bool {
        let line = self.facts.trace().event(event).line();
        line.and_then(|line| self.until_in(line.index())).is_some_and(|until| event <= until)
    }

    /// All events of the line up to this one stay.
    fn until_in(&self, line: usize) -> Option<EventId> {
        self.until.get(&line).copied().or(self.base())
    }

    /// The last event that stays of each line, in the trace's order.
    pub(super) fn last(&self) -> Vec<EventId> {
        let mut last: Vec<EventId> = self.until.values().copied().collect();
        if self.since > EventId(0) {
            let trace = self.facts.trace();
            let others = (0..trace.line_count()).filter(|line| !self.until.contains_key(line));
            let last_of = |line| trace.line_events(LineId::from_index(line)).before(self.since).last();
            last.extend(others.filter_map(last_of));
        }
        last.sort();
        last
    }

    /// Has `event` stay, with all that it needs. `false` if that cannot be, or if there was more to do than `work` allows, of which
    /// nothing is left then.
    pub(super) fn keep(&mut self, event: EventId, work: &mut usize) -> bool {
        self.to_do.push(event);
        while let Some(event) = self.to_do.pop() {
            // What an event without a line needs, nobody knows.
            let Some(line) = self.facts.trace().event(event).line() else { return false };
            let before = self.until_in(line.index());
            if before.is_some_and(|before| before >= event) {
                continue;
            }
            self.until.insert(line.index(), event);
            for need in self.needs.between(line.index(), before, event) {
                *work = work.saturating_sub(1);
                let can_be = match need.what {
                    What::Event(giver) => {
                        self.to_do.push(giver);
                        true
                    }
                    What::Data(giver) => {
                        if self.heeds(need.event) {
                            self.to_do.push(giver);
                        }
                        true
                    }
                    What::Lock => self.take(need.event),
                };
                if !can_be || *work == 0 {
                    return false;
                }
            }
        }
        true
    }

    /// Whether what was written within the lock that is taken there may matter.
    fn heeds(&self, acquire: EventId) -> bool {
        match self.ignored {
            Ignored::All => false,
            Ignored::In(locks) => {
                self.facts.holds().began_at(acquire).is_none_or(|hold| locks.binary_search(&hold.lock).is_err())
            }
        }
    }

    /// Whoever took the lock before in a way that excludes this hold must have let it go; and so must this one, if somebody takes it
    /// later whom it excludes.
    fn take(&mut self, acquire: EventId) -> bool {
        let Some(hold) = self.facts.holds().began_at(acquire) else { return false };
        let (holds, base) = (self.facts.holds(), self.base());
        let taken = self.locks.entry(hold.lock).or_insert_with(|| {
            let open = base.map(|base| holds.holders_at(hold.lock, base).collect());
            Taken { open: open.unwrap_or_default(), last_alone: None, last: None }
        });
        let mut ended = Vec::new();
        taken.open.retain(|other| {
            let stays = other.acquire > acquire || other.mode.goes_with(hold.mode);
            if !stays {
                ended.push(*other);
            }
            stays
        });
        let alone = hold.mode != Mode::Shared;
        let excluded = if alone { taken.last } else { taken.last_alone };
        if excluded.is_some_and(|later| later > acquire) {
            ended.push(hold);
        } else {
            taken.open.push(hold);
        }
        taken.last = taken.last.max(Some(acquire));
        if alone {
            taken.last_alone = taken.last_alone.max(Some(acquire));
        }
        // One that nobody is seen to end goes on for ever.
        let ends: Option<Vec<EventId>> = ended.iter().map(|hold| hold.release).collect();
        ends.map(|ends| self.to_do.extend(ends)).is_some()
    }
}
