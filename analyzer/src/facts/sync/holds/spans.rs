//! Holds as numbers: what each span of a lock's life is, without what its `lock.acquire` says itself.

use super::{Hold, Mode};
use crate::facts::store::packed::{Lost, LostPacker, at, behind};
use crate::model::packed::{Packed, Packer};
use crate::model::{Dense, EventId, LockId, Trace};

/// A hold while it is being found.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) lock: LockId,
    pub(super) acquire: EventId,
    /// Its `lock.wait`; its acquire if there was none.
    pub(super) wait: EventId,
    /// What ended it; [`Span::GOES_ON`] as long as nothing has.
    release: EventId,
    pub(super) mode: Mode,
}

impl Span {
    const GOES_ON: EventId = EventId(u32::MAX);

    pub(super) fn new(lock: LockId, acquire: EventId, wait: Option<EventId>, mode: Mode) -> Span {
        Span { lock, acquire, wait: wait.unwrap_or(acquire), release: Span::GOES_ON, mode }
    }

    #[inline]
    pub(super) fn is_over(&self) -> bool {
        self.release != Span::GOES_ON
    }

    #[inline]
    pub(super) fn release(&self) -> Option<EventId> {
        self.is_over().then_some(self.release)
    }

    #[inline]
    pub(super) fn end_at(&mut self, event: EventId) {
        self.release = event;
    }
}

/// The holds of a trace in the order of their acquires.
#[derive(Debug, Default)]
pub(super) struct Spans {
    /// The acquire; how far before it the wait began; how far behind it the end is, plus one (0 = it has none); the lock with
    /// the mode in its lower bits.
    rows: Packed<4>,
    lost: Lost,
}

/// Columns of `rows`.
const ACQUIRE: usize = 0;
const WAIT: usize = 1;
const END: usize = 2;
const LOCK: usize = 3;

/// How many bits say the mode.
const MODE_BITS: u32 = 2;
const MODES: [Mode; 3] = [Mode::Exclusive, Mode::Shared, Mode::Upgradable];

impl Spans {
    /// Packs what was found, each with the event from which on it is no longer known to go on.
    pub(super) fn new(found: impl Iterator<Item = (Span, Option<EventId>)>) -> Spans {
        let (mut rows, mut all_lost) = (Packer::default(), LostPacker::default());
        for (place, (span, lost)) in found.enumerate() {
            let acquire = span.acquire;
            all_lost.note(place, acquire, lost);
            let lock = (span.lock.index() as u64) << MODE_BITS | span.mode as u64;
            let waited = acquire.0 - span.wait.0;
            rows.push([acquire.0.into(), waited.into(), behind(acquire, span.release()), lock]);
        }
        Spans { rows: rows.finish(), lost: all_lost.finish() }
    }

    #[inline]
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    #[inline]
    pub(super) fn acquire(&self, place: usize) -> EventId {
        EventId(self.rows.get(place, ACQUIRE) as u32)
    }

    /// Whether it began with a wait.
    #[inline]
    pub(super) fn has_waited(&self, place: usize) -> bool {
        self.rows.get(place, WAIT) > 0
    }

    #[inline]
    pub(super) fn lock(&self, place: usize) -> LockId {
        LockId::from_index((self.rows.get(place, LOCK) >> MODE_BITS) as usize)
    }

    /// The event before which the hold is known to go on.
    #[inline]
    pub(super) fn end(&self, place: usize) -> Option<EventId> {
        let acquire = self.acquire(place);
        self.lost.of(place, acquire).or_else(|| at(acquire, self.rows.get(place, END)))
    }

    /// The whole hold, which is one of `trace`.
    pub(super) fn hold(&self, trace: &Trace, place: usize) -> Hold {
        let [acquire, wait, end, lock] = self.rows.row(place);
        let acquire = EventId(acquire as u32);
        let taker = trace.event(acquire).head();
        Hold {
            lock: LockId::from_index((lock >> MODE_BITS) as usize),
            task: taker.task,
            line: taker.line,
            wait: (wait > 0).then(|| EventId(acquire.0 - wait as u32)),
            acquire,
            release: at(acquire, end),
            lost: self.lost.of(place, acquire),
            mode: MODES[(lock & ((1 << MODE_BITS) - 1)) as usize],
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::trace_from_jsonl;

    const EVENTS: u32 = 150;

    /// A lock, and how far from the acquire the wait began, the hold ended, and events are missing.
    fn hold() -> impl Strategy<Value = (u32, usize, u32, Option<u32>, Option<u32>)> {
        let far = || prop::option::of(prop_oneof![0..4_u32, 0..1_u32 << 31]);
        (any::<u32>(), 0..MODES.len(), 0..EVENTS, far(), far())
    }

    proptest! {
        #[test]
        fn holds_come_out_as_they_went_in(holds in prop::collection::vec(hold(), 0..EVENTS as usize)) {
            let lines = (0..EVENTS).map(|event| format!("{{\"ts\":{event},\"task\":{},\"kind\":\"log\"}}\n", event % 7));
            let trace = trace_from_jsonl(&lines.collect::<String>());
            let plain = (0..).zip(&holds).map(|(acquire, (lock, mode, waited, release, lost))| Hold {
                lock: LockId(*lock),
                task: trace.event(EventId(acquire)).task(),
                line: trace.event(EventId(acquire)).line(),
                wait: (0 < *waited && *waited <= acquire).then(|| EventId(acquire - waited)),
                acquire: EventId(acquire),
                release: release.map(|behind| EventId(acquire + behind)),
                lost: lost.map(|behind| EventId(acquire + behind)),
                mode: MODES[*mode],
            });
            let plain: Vec<Hold> = plain.collect();
            let spans = Spans::new(plain.iter().map(|hold| {
                let mut span = Span::new(hold.lock, hold.acquire, hold.wait, hold.mode);
                hold.release.into_iter().for_each(|release| span.end_at(release));
                (span, hold.lost)
            }));
            prop_assert_eq!(spans.len(), plain.len());
            for (place, hold) in plain.iter().enumerate() {
                prop_assert_eq!(spans.hold(&trace, place), *hold);
                let parts = (spans.acquire(place), spans.lock(place), spans.end(place));
                prop_assert_eq!(parts, (hold.acquire, hold.lock, hold.lost.or(hold.release)));
                prop_assert_eq!(spans.has_waited(place), hold.wait.is_some());
            }
        }
    }
}
