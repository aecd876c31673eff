//! Stores the end event of each block (interval) in a timeline track compactly.
//!
//! Most blocks end a few events after they begin, so the end is usually stored as a one-byte offset from the first
//! event.

use peerscope_trace::model::EventId;

/// The end of a block that is still open when the trace ends.
const OPEN: u32 = u32::MAX;
/// An offset that means that the end is stored in the `far` list.
const FAR: u8 = u8::MAX;

/// The end event of each block, if it has one, in the most compact of three encodings.
#[derive(Debug)]
pub(super) enum Ends {
    /// Every block is a single event, so it ends where it begins.
    Same,
    /// Each end is an offset from the block's first event. Distant and missing ends are in `far`, sorted by block.
    Near { steps: Vec<u8>, far: Vec<(u32, u32)> },
    /// Each end is stored in full, because many are distant.
    Far(Vec<u32>),
}

impl Ends {
    /// Encodes the ends of `blocks`, each given as its first and last event.
    pub(super) fn new(blocks: impl ExactSizeIterator<Item = (EventId, Option<EventId>)> + Clone) -> Ends {
        if blocks.clone().all(|(begin, end)| end == Some(begin)) {
            return Ends::Same;
        }
        let step = |(begin, end): (EventId, Option<EventId>)| {
            let step = end.and_then(|end| end.0.checked_sub(begin.0));
            step.and_then(|step| u8::try_from(step).ok()).unwrap_or(FAR)
        };
        let value = |end: Option<EventId>| end.map_or(OPEN, |end| end.0);
        let is_far = |block: &(EventId, Option<EventId>)| step(*block) == FAR;
        // A `far` entry takes 8 bytes and an offset 1, against 4 bytes per block if all ends are stored in full.
        if blocks.clone().filter(is_far).count() * 8 > blocks.len() * 3 {
            return Ends::Far(blocks.map(|(_, end)| value(end)).collect());
        }
        let far = (0_u32..).zip(blocks.clone()).filter(|(_, block)| is_far(block));
        let far = far.map(|(index, (_, end))| (index, value(end))).collect();
        Ends::Near { steps: blocks.map(step).collect(), far }
    }

    /// Returns the end event of the block at `index`, whose first event is `begin`.
    #[inline]
    pub(super) fn get(&self, index: usize, begin: EventId) -> Option<EventId> {
        let end = match self {
            Ends::Same => begin.0,
            Ends::Near { steps, far } => match steps[index] {
                FAR => far.binary_search_by_key(&(index as u32), |(index, _)| *index).map_or(OPEN, |at| far[at].1),
                step => begin.0 + u32::from(step),
            },
            Ends::Far(ends) => ends[index],
        };
        Some(end).filter(|end| *end != OPEN).map(EventId)
    }

    /// Whether every block is a single event.
    pub(super) fn are_same(&self) -> bool {
        matches!(self, Ends::Same)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_far_and_open_ends_round_trip() {
        let near = |at: u32| (EventId(at * 300), Some(EventId(at * 300 + at % 255)));
        let mut blocks: Vec<_> = (0..1_000).map(near).collect();
        assert!(matches!(Ends::new(blocks.iter().copied()), Ends::Near { far, .. } if far.is_empty()));
        // One ends 255 events later, one long after, one before it began, one never.
        (blocks[3].1, blocks[5].1) = (Some(EventId(900 + 255)), Some(EventId(4_000_000_000)));
        (blocks[7].1, blocks[999].1) = (Some(EventId(1)), None);
        let same: Vec<_> = (0..9).map(|at| (EventId(at), Some(EventId(at)))).collect();
        let far: Vec<_> = (0..9).map(|at| (EventId(at), (at % 2 == 0).then_some(EventId(at + 1_000)))).collect();
        for (blocks, form) in [(blocks, "Near"), (same, "Same"), (far, "Far")] {
            let ends = Ends::new(blocks.iter().copied());
            assert!(format!("{ends:?}").starts_with(form), "{ends:?}");
            for (index, (begin, end)) in blocks.into_iter().enumerate() {
                assert_eq!(ends.get(index, begin), end, "block {index} of {form}");
            }
        }
    }
}
