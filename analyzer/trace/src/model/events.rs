//! Iterators over the events of a trace, in trace order.
//!
//! [`Events`] yields all events, and [`EventsOf`] only those of selected kinds. Both decode the packed columns in
//! batches, which is faster than looking up one event at a time.

use peerscope_format::shape::ResolvedShape;
use peerscope_format::vocabulary::Kind;

use super::packed::BLOCK;
use super::present;
use super::{Event, EventId, SourceShape, Trace};

impl Trace {
    /// The layouts of all events, by [`Event::shape_row`].
    pub fn shapes(&self) -> impl Iterator<Item = &ResolvedShape> {
        self.shapes.iter().map(|shape| &shape.resolved)
    }

    /// The events whose layout is wanted. `is_wanted` gets its row.
    pub fn events_of_shapes(&self, is_wanted: impl Fn(usize) -> bool) -> EventsOf<'_> {
        EventsOf::new(self, (0..self.shapes.len()).map(is_wanted).collect())
    }
}

/// A double-ended iterator over the events of a trace; see [`Trace::events`].
#[derive(Clone)]
pub struct Events<'t> {
    trace: &'t Trace,
    next: usize,
    end: usize,
    /// The end of the block that `scopes` and `shapes` currently hold.
    read: usize,
    scopes: [u64; BLOCK],
    shapes: [u64; BLOCK],
}

impl<'t> Events<'t> {
    pub(super) fn new(trace: &'t Trace, first: usize, end: usize) -> Self {
        Events { trace, next: first, end, read: first, scopes: [0; BLOCK], shapes: [0; BLOCK] }
    }

    #[cold]
    fn read_block(&mut self, block: usize) {
        self.trace.columns.read_scopes(block, &mut self.scopes);
        self.trace.columns.read_shapes(block, &mut self.shapes);
        self.read = (block + 1) * BLOCK;
    }
}

impl<'t> Iterator for Events<'t> {
    type Item = Event<'t>;

    #[inline(always)]
    fn next(&mut self) -> Option<Event<'t>> {
        if self.next >= self.end {
            return None;
        }
        let (id, place) = (self.next, self.next % BLOCK);
        if id >= self.read {
            self.read_block(id / BLOCK);
        }
        self.next += 1;
        Some(Event::read(self.trace, EventId(id as u32), self.scopes[place] as u32, self.shapes[place] as u32))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = self.end - self.next;
        (left, Some(left))
    }
}

impl DoubleEndedIterator for Events<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        (self.next < self.end).then(|| {
            self.end -= 1;
            Event::new(self.trace, EventId(self.end as u32))
        })
    }
}

impl ExactSizeIterator for Events<'_> {}

/// An iterator over the events of selected kinds; see [`Trace::events_of`].
#[derive(Clone)]
pub struct EventsOf<'t> {
    trace: &'t Trace,
    /// For each shape, whether its events are yielded. `None` stands for all shapes of `kinds`.
    wanted: Option<Vec<bool>>,
    /// The kinds of those shapes, a bit for each.
    kinds: u128,
    /// The block that comes next.
    next: usize,
    /// A batch of events, and how many of them have been returned.
    ahead: Vec<Event<'t>>,
    taken: usize,
}

/// If a block has at least this many wanted events, decoding the whole block is faster than decoding each of them.
const MANY: u32 = 5;
/// How many events are read ahead. Sparse events miss the CPU's cache, and the misses of a batch overlap.
const AHEAD: usize = 48;

impl<'t> EventsOf<'t> {
    pub(super) fn new(trace: &'t Trace, wanted: Vec<bool>) -> Self {
        let shapes = trace.shapes.iter().zip(&wanted).filter(|(_, wanted)| **wanted);
        let kinds = shapes.fold(0, |kinds, (shape, _)| kinds | present::bit(shape.resolved.kind));
        let is_of_kinds = |shape: &SourceShape| present::bit(shape.resolved.kind) & kinds != 0;
        let wants_all = trace.shapes.iter().map(is_of_kinds).eq(wanted.iter().copied());
        Self::start(trace, kinds, (!wants_all).then_some(wanted))
    }

    /// Makes no pass over the shapes, which would cost a short trace more than reading the events.
    pub(super) fn of_kinds(trace: &'t Trace, kinds: &[Kind]) -> Self {
        let kinds = kinds.iter().fold(0, |bits, kind| bits | present::bit(Some(*kind)));
        Self::start(trace, kinds & trace.present.occurring, None)
    }

    fn start(trace: &'t Trace, kinds: u128, wanted: Option<Vec<bool>>) -> Self {
        EventsOf { trace, wanted, kinds, next: if kinds == 0 { usize::MAX } else { 0 }, ahead: Vec::new(), taken: 0 }
    }

    /// Reads the next batch, which is empty only at the end.
    fn read_ahead(&mut self) {
        self.ahead.clear();
        self.taken = 0;
        while self.ahead.is_empty() && self.next != usize::MAX {
            self.read_batch();
            if let Some(wanted) = &self.wanted {
                self.ahead.retain(|event| wanted[event.shape_row() as usize]);
            }
        }
        // Dense events are in adjacent memory, which the CPU prefetches by itself.
        if let [first, .., last] = self.ahead[..]
            && (last.id().0 - first.id().0) as usize > 4 * self.ahead.len()
        {
            self.trace.columns.prefetch_values(self.ahead.iter().map(|event| event.id()));
        }
    }

    /// Reads the next events of the wanted kinds, whatever their shapes.
    fn read_batch(&mut self) {
        let (trace, mut scopes, mut shapes) = (self.trace, [0; BLOCK], [0; BLOCK]);
        // The positions in `ahead` of the events whose scope and shape are still to be read.
        let (mut sparse, mut sparse_count) = ([0_u8; AHEAD + MANY as usize], 0);
        while self.ahead.len() < AHEAD {
            let Some((block, found)) = trace.present.next_with(self.next, self.kinds) else {
                self.next = usize::MAX;
                break;
            };
            self.next = block + 1;
            let mut found = found & u64::MAX >> (self.next * BLOCK).saturating_sub(trace.len());
            let is_dense = found.count_ones() >= MANY;
            if is_dense {
                trace.columns.read_scopes(block, &mut scopes);
                trace.columns.read_shapes(block, &mut shapes);
            }
            while found != 0 {
                let place = found.trailing_zeros() as usize;
                found &= found - 1;
                if !is_dense {
                    sparse[sparse_count] = self.ahead.len() as u8;
                    sparse_count += 1;
                }
                let id = EventId((block * BLOCK + place) as u32);
                self.ahead.push(Event::read(trace, id, scopes[place] as u32, shapes[place] as u32));
            }
        }
        // A loop without unpredictable branches, so that its cache misses overlap.
        for position in &sparse[..sparse_count] {
            let event = &mut self.ahead[usize::from(*position)];
            *event = Event::new(trace, event.id());
        }
    }
}

impl<'t> Iterator for EventsOf<'t> {
    type Item = Event<'t>;

    #[inline]
    fn next(&mut self) -> Option<Event<'t>> {
        if self.taken == self.ahead.len() {
            self.read_ahead();
        }
        let event = *self.ahead.get(self.taken)?;
        self.taken += 1;
        Some(event)
    }
}

#[cfg(test)]
mod tests {
    use peerscope_format::vocabulary::Kind;

    use crate::testing::trace_from_jsonl;

    #[test]
    fn events_come_from_either_end_and_by_kind() {
        for count in [0, 1, 63, 64, 65, 200] {
            let kind = |ts: usize| if ts * ts % 5 == 1 { "role" } else { "log" };
            let line = |ts| format!("{{\"ts\":{ts},\"task\":{},\"kind\":\"{}\"}}\n", ts % 3, kind(ts));
            let trace = trace_from_jsonl(&(0..count).map(line).collect::<String>());
            let actual = |event: super::Event<'_>| (event.id(), event.ts(), event.task(), event.kind());
            let all: Vec<_> = (0..count as u32).map(|id| actual(trace.event(super::EventId(id)))).collect();
            assert!(trace.events().map(actual).eq(all.iter().copied()));
            assert!(trace.events().rev().map(actual).eq(all.iter().rev().copied()));
            let mut ends = trace.events();
            let both: Vec<_> = std::iter::from_fn(|| Some([ends.next()?, ends.next_back()?])).flatten().collect();
            assert_eq!(both.len(), count / 2 * 2);
            let roles = all.iter().copied().filter(|(.., kind)| *kind == Some(Kind::Role));
            assert!(trace.events_of(&[Kind::Role, Kind::Vote]).map(actual).eq(roles));
            assert_eq!(trace.events_of(&[Kind::Vote]).count(), 0);
        }
    }

    #[test]
    fn events_are_selected_by_their_fields() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"task":1,"kind":"lock.acquire","lock":1,"seq":1}
            {"ts":2,"task":2,"kind":"lock.acquire","lock":1,"outcome":"busy"}
            {"ts":3,"task":2,"kind":"sem.acquire","sem":1,"outcome":"busy"}
            "#,
        );
        let recorded: Vec<_> =
            trace.events_with_field(&[Kind::LockAcquire], "outcome").map(|event| event.ts()).collect();
        assert_eq!(recorded, [2]);
    }
}
