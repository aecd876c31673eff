//! Happens-before edges for condition variables: a wake-up is ordered after the notification that caused it.
//!
//! The two are matched by their `seq` field. If the recorder does not number notifications, file order is used instead.
//! An edge is then created only if exactly one notification came after the wait began.

use rustc_hash::FxHashMap;

use crate::model::{ConditionId, Event, EventId, LineId};

/// The notifications and wake-ups collected so far.
#[derive(Debug, Default)]
pub(super) struct Notifies {
    /// The notifications by condition variable and `seq`; `None` if several have that number.
    numbered: FxHashMap<(ConditionId, u64), Option<EventId>>,
    woken: Vec<(ConditionId, u64, EventId)>,
    /// For notifications without `seq` in single-writer files: their count, and the latest one.
    unnumbered: FxHashMap<ConditionId, (u32, EventId)>,
    /// For each waiting line: the condition variable, and its count of unnumbered notifications when the wait began.
    waiting: FxHashMap<LineId, (ConditionId, u32)>,
    found: Vec<(EventId, EventId)>,
}

impl Notifies {
    pub(super) fn notify(&mut self, condition: Option<ConditionId>, seq: Option<u64>, event: Event<'_>) {
        let Some(condition) = condition else { return };
        if let Some(seq) = seq {
            self.numbered.entry((condition, seq)).and_modify(|notify| *notify = None).or_insert(Some(event.id()));
        } else if event.trace().source(event.source()).header.one_writer {
            let last = self.unnumbered.entry(condition).or_insert((0, event.id()));
            *last = (last.0 + 1, event.id());
        }
    }

    pub(super) fn wait(&mut self, condition: Option<ConditionId>, event: Event<'_>) {
        if let (Some(condition), Some(line)) = (condition, event.line()) {
            let before = self.unnumbered.get(&condition).map_or(0, |(count, _)| *count);
            self.waiting.insert(line, (condition, before));
        }
    }

    pub(super) fn wake(&mut self, condition: Option<ConditionId>, seq: Option<u64>, event: Event<'_>) {
        let Some(condition) = condition else { return };
        let waited = event.line().and_then(|line| self.waiting.remove(&line)).filter(|(of, _)| *of == condition);
        match (seq, waited, self.unnumbered.get(&condition)) {
            (Some(seq), ..) => self.woken.push((condition, seq, event.id())),
            (None, Some((_, before)), Some((count, last))) if *count == before + 1 => {
                self.found.push((*last, event.id()));
            }
            _ => {}
        }
    }

    /// Hands each edge (giver, taker) to `add`.
    pub(super) fn finish(self, add: &mut impl FnMut(EventId, EventId) -> bool) {
        let Notifies { numbered, woken, found, .. } = self;
        let named = woken.into_iter().filter_map(|(condition, seq, wake)| {
            let notify = numbered.get(&(condition, seq)).copied().flatten()?;
            Some((notify, wake))
        });
        named.chain(found).for_each(|(notify, wake)| _ = add(notify, wake));
    }
}
