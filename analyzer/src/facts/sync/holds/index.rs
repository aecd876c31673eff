//! Which of many spans cover a moment: each group's holds as a tree over their ends.

use std::ops::Range;

use super::spans::Spans;
use crate::facts::store::list::partition_point;
use crate::model::EventId;
use crate::model::packed::Packed;

/// Holds by lock or by line, in the order of their acquires.
#[derive(Debug, Default)]
pub(super) struct Index {
    /// Where in `entries` each group begins; one entry more than there are groups.
    starts: Vec<u32>,
    /// A hold's place among all, and an entry of a balanced tree over each group's holds: that in the middle of a range says
    /// when the last of the range's holds ends ([`NEVER`] = it does not). Ranges in which nothing is open any more are
    /// passed over, so that a hold that never ends does not make every later one be looked at.
    entries: Packed<2>,
}

const PLACE: usize = 0;
const LATEST_END: usize = 1;

const NEVER: u32 = u32::MAX;

impl Index {
    /// Sorts `spans` into `groups`; `group_of` says where each belongs, by its place.
    pub(super) fn new(groups: usize, spans: &Spans, group_of: impl Fn(usize) -> Option<usize>) -> Self {
        let places = || (0..spans.len()).filter_map(|place| Some((group_of(place)?, place)));
        let mut starts = vec![0_u32; groups + 1];
        places().for_each(|(group, _)| starts[group + 1] += 1);
        (0..groups).for_each(|group| starts[group + 1] += starts[group]);
        let mut next = starts.clone();
        let mut sorted = vec![0_u32; starts[groups] as usize];
        for (group, place) in places() {
            sorted[next[group] as usize] = place as u32;
            next[group] += 1;
        }
        drop(next);
        let end = |place: &u32| spans.end(*place as usize).map_or(NEVER, |end| end.0);
        let mut latest_end: Vec<u32> = sorted.iter().map(end).collect();
        for group in starts.windows(2) {
            grow(&mut latest_end[group[0] as usize..group[1] as usize]);
        }
        let entries = sorted.iter().zip(&latest_end).map(|(place, end)| [u64::from(*place), u64::from(*end)]);
        Index { entries: entries.collect(), starts }
    }

    /// Where the entries of `group` stand; nowhere if there is no such group.
    pub(super) fn range(&self, group: usize) -> Range<usize> {
        match (self.starts.get(group), self.starts.get(group + 1)) {
            (Some(start), Some(end)) => *start as usize..*end as usize,
            _ => 0..0,
        }
    }

    /// The place among all holds of the one that stands at `entry`.
    #[inline]
    pub(super) fn place(&self, entry: usize) -> usize {
        self.entries.get(entry, PLACE) as usize
    }

    /// The places among all holds of the group's that cover `event`, the youngest first.
    pub(super) fn covering<'h>(&'h self, spans: &'h Spans, group: usize, event: EventId) -> Covering<'h> {
        let range = self.range(group);
        // What covers the end of the trace covers every moment behind it.
        let event = event.0.min(NEVER - 1);
        let known = partition_point(range.clone(), |entry| spans.acquire(self.place(entry)).0 <= event);
        let to_visit = vec![Visit::Range(range.start, range.end)];
        Covering { spans, index: self, known, event, to_visit, visits: 0 }
    }
}

/// Makes a tree of the ends of holds; returns the latest.
fn grow(ends: &mut [u32]) -> u32 {
    let middle = ends.len() / 2;
    let Some((left, rest)) = ends.split_at_mut_checked(middle) else { return 0 };
    let Some((own, right)) = rest.split_first_mut() else { return 0 };
    *own = (*own).max(grow(left)).max(grow(right));
    *own
}

#[derive(Clone, Copy)]
enum Visit {
    Range(usize, usize),
    Hold(usize),
}

/// See [`Index::covering`].
pub(super) struct Covering<'h> {
    spans: &'h Spans,
    index: &'h Index,
    known: usize,
    event: u32,
    to_visit: Vec<Visit>,
    /// How many ranges and holds were looked at: what a question costs.
    pub(super) visits: usize,
}

impl Iterator for Covering<'_> {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        loop {
            self.visits += 1;
            match self.to_visit.pop()? {
                Visit::Hold(entry) => {
                    let place = self.index.place(entry);
                    // Whoever is known to `covering` was acquired by then.
                    if self.spans.end(place).is_none_or(|end| self.event < end.0) {
                        return Some(place);
                    }
                }
                Visit::Range(from, to) => {
                    let middle = from + (to - from) / 2;
                    let latest_end = || self.index.entries.get(middle, LATEST_END) as u32;
                    if from >= to.min(self.known) || latest_end() <= self.event {
                        continue;
                    }
                    // The last in is the first out.
                    self.to_visit.push(Visit::Range(from, middle));
                    if middle < self.known {
                        self.to_visit.push(Visit::Hold(middle));
                        self.to_visit.push(Visit::Range(middle + 1, to));
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Mode;
    use crate::facts::sync::holds::spans::Span;
    use crate::model::LockId;

    fn spans(all: impl IntoIterator<Item = (u32, Option<u32>)>) -> Spans {
        Spans::new(all.into_iter().map(|(acquire, release)| {
            let mut span = Span::new(LockId(0), EventId(acquire), None, Mode::Shared);
            release.into_iter().for_each(|release| span.end_at(EventId(release)));
            (span, None)
        }))
    }

    #[test]
    fn what_covers_a_moment_is_found_whatever_ends_when() {
        let all = [(0, Some(9)), (1, None), (2, Some(3)), (4, Some(8)), (5, Some(6)), (7, None), (10, Some(11))];
        for some in 0..=all.len() {
            let spans = spans(all[..some].iter().copied());
            let index = Index::new(1, &spans, |_| Some(0));
            for event in (0..13).chain([u32::MAX]) {
                let found: Vec<_> = index.covering(&spans, 0, EventId(event)).map(|place| all[place].0).collect();
                let covers = |(acquire, release): &&(u32, Option<u32>)| {
                    *acquire <= event && release.is_none_or(|release| event < release)
                };
                let naive = all[..some].iter().rev().filter(covers).map(|(acquire, _)| *acquire);
                assert_eq!(found, naive.collect::<Vec<_>>(), "of {some} at {event:?}");
            }
        }
    }

    #[test]
    fn a_hold_that_never_ends_does_not_make_questions_dear() {
        let count = 100_000;
        let ended = (0..count).map(|n| (2 * n + 1, Some(2 * n + 2)));
        let spans = spans(std::iter::once((0, None)).chain(ended));
        let index = Index::new(1, &spans, |_| Some(0));
        let mut visits = 0;
        for n in (0..count).step_by(1000) {
            let mut covering = index.covering(&spans, 0, EventId(2 * n + 1));
            assert_eq!(covering.by_ref().count(), 2);
            visits = visits.max(covering.visits);
        }
        assert!(visits < 150, "{visits} visits for 2 of {count} holds");
    }
}
