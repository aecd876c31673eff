//! Chunks that overlap in time, taken in as one sequence: the recorder gives each thread chunks of its own.
//!
//! So the events of a file stand in the order of their times from the beginning, and only those that clocks have put in front
//! of what they follow have to be moved afterwards (see [`super::merge`]).

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use crate::model::Part;

/// Chunks of which not all events have been taken in.
#[derive(Default)]
pub(super) struct Interleave {
    open: Vec<Option<Open>>,
    /// Places in `open` that are free.
    free: Vec<u32>,
    /// When the next event of each open chunk was, the chunk's number, and its place in `open`.
    heads: BinaryHeap<Reverse<(u64, u32, u32)>>,
}

struct Open {
    part: Part,
    /// Up to which event the events have which scope, in turn.
    scopes: Vec<(usize, u32)>,
    /// The first event that has not been taken in, and its place in `scopes`.
    next: usize,
    scope: usize,
}

impl Interleave {
    /// Opens the chunk with this number; `scopes` says how many of its events have which scope, in turn.
    pub(super) fn open(&mut self, number: u32, part: Part, scopes: &[(u32, usize)]) {
        let Some(first) = part.times().first().copied() else { return };
        let mut end = 0;
        let scopes = scopes.iter().map(|(scope, count)| {
            end += count;
            (end, *scope)
        });
        let open = Some(Open { scopes: scopes.collect(), part, next: 0, scope: 0 });
        let place = self.free.pop().unwrap_or(self.open.len() as u32);
        match self.open.get_mut(place as usize) {
            Some(free) => *free = open,
            None => self.open.push(open),
        }
        self.heads.push(Reverse((first, number, place)));
    }

    /// Hands on all events that were before `until` (`None`: all), in the order of their times; between equal times the chunk
    /// with the lower number comes first. `take` gets some events of one chunk at a time, all of one scope.
    pub(super) fn take_before(&mut self, until: Option<u64>, mut take: impl FnMut(&Part, Range<usize>, u32)) {
        let is_due = |ts: u64| until.is_none_or(|until| ts < until);
        while let Some(Reverse((_, number, place))) = self.heads.peek().copied().filter(|head| is_due(head.0.0)) {
            self.heads.pop();
            let Some(open) = &mut self.open[place as usize] else { continue };
            // It goes on until another chunk's turn comes.
            let other = self.heads.peek().map(|Reverse((ts, number, _))| (*ts, *number));
            let is_next = |ts: &&u64| is_due(**ts) && other.is_none_or(|other| (**ts, number) < other);
            let end = open.next + open.part.times()[open.next..].iter().take_while(is_next).count();
            while open.next < end {
                let (scope_end, scope) = open.scopes[open.scope];
                let stretch = open.next..end.min(scope_end);
                open.next = stretch.end;
                open.scope += usize::from(stretch.end == scope_end);
                take(&open.part, stretch, scope);
            }
            match open.part.times().get(end) {
                Some(ts) => self.heads.push(Reverse((*ts, number, place))),
                None => {
                    self.open[place as usize] = None;
                    self.free.push(place);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn chunks_come_as_if_they_had_been_sorted(
            mut chunks in prop::collection::vec(prop::collection::vec((0_u64..40, 0_u32..3), 0..20), 0..8)
        ) {
            chunks.iter_mut().for_each(|chunk| chunk.sort_by_key(|(ts, _)| *ts));
            chunks.sort_by_key(|chunk| chunk.first().map(|(ts, _)| *ts));
            let mut sorted: Vec<_> = (0_u32..).zip(&chunks).flat_map(|(number, chunk)| {
                chunk.iter().map(move |(ts, scope)| (*ts, number, *scope))
            }).collect();
            sorted.sort_by_key(|(ts, number, _)| (*ts, *number));
            let (mut interleave, mut taken) = (Interleave::default(), Vec::new());
            for (number, chunk) in chunks.iter().enumerate() {
                let mut part = Part::default();
                // The number of its chunk stands in each event.
                chunk.iter().for_each(|(ts, _)| part.push(*ts, None, number as u32, &[]));
                let scopes: Vec<_> = chunk.chunk_by(|one, other| one.1 == other.1).map(|run| (run[0].1, run.len())).collect();
                interleave.open(number as u32, part, &scopes);
                let until = chunks.get(number + 1).map(|next| next.first().map_or(0, |(ts, _)| *ts));
                interleave.take_before(until, |part, events, scope| {
                    taken.extend(events.map(|event| (part.times()[event], part.shape(event), scope)));
                });
            }
            prop_assert_eq!(taken, sorted);
        }
    }
}
