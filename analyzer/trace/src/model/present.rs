//! A bitmap index of which event kinds occur in each block of 64 events.
//!
//! A search for rare kinds uses it to skip the rest of the trace without decoding it.

use peerscope_format::vocabulary::Kind;

use super::Trace;
use super::packed::{BLOCK, unrolled};

/// The number and positions of the events of each kind.
#[derive(Debug, Default)]
pub(super) struct Present {
    /// The number of events of each shape.
    pub(super) counts: Vec<u32>,
    /// The kinds that occur in any block, a bit for each.
    pub(super) occurring: u128,
    /// For each block, bit n is set if it has an event of the nth kind of the vocabulary.
    blocks: Vec<u128>,
    /// By block: bit e of word n is bit n of the kind number of its eth event, so a few operations find all of a kind.
    planes: Vec<[u64; PLANES]>,
}

/// How many bits the number of a kind has.
const PLANES: usize = 7;
/// The number for kinds that the vocabulary does not know.
const UNKNOWN: u8 = (1 << PLANES) - 1;
const _: () = assert!(Kind::ALL.len() <= UNKNOWN as usize);

fn number(kind: Option<Kind>) -> u8 {
    kind.map_or(UNKNOWN, |kind| kind as u8)
}

/// The bit of a kind. Those that the vocabulary does not know share one.
pub(super) fn bit(kind: Option<Kind>) -> u128 {
    1 << number(kind)
}

impl Present {
    pub(super) fn new(trace: &Trace) -> Present {
        let numbers: Vec<u8> = trace.shapes.iter().map(|shape| number(shape.resolved.kind)).collect();
        let count = trace.len().div_ceil(BLOCK);
        let mut present = Present {
            counts: vec![0; numbers.len()],
            occurring: 0,
            blocks: vec![0; count],
            planes: vec![[0; PLANES]; count],
        };
        let (mut shapes, mut events) = ([0; BLOCK], [0_u64; 1 << PLANES]);
        for (block, (kinds, planes)) in present.blocks.iter_mut().zip(&mut present.planes).enumerate() {
            trace.columns.read_shapes(block, &mut shapes);
            for (place, shape) in shapes[..BLOCK.min(trace.len() - block * BLOCK)].iter().enumerate() {
                let number = numbers[*shape as usize];
                present.counts[*shape as usize] += 1;
                events[usize::from(number)] |= 1 << place;
                *kinds |= 1 << number;
            }
            present.occurring |= *kinds;
            for number in ones(*kinds) {
                let events = std::mem::take(&mut events[number]);
                ones(number as u128).for_each(|plane| planes[plane] |= events);
            }
        }
        present
    }

    /// The first block from `block` on that has events of these kinds, and a bit for each of them. Bits after the
    /// trace's end mean nothing.
    #[inline]
    pub(super) fn next_with(&self, mut block: usize, kinds: u128) -> Option<(usize, u64)> {
        while self.blocks.get(block)? & kinds == 0 {
            block += 1;
        }
        let (planes, mut found) = (&self.planes[block], 0);
        for number in ones(self.blocks[block] & kinds) {
            let mut events = u64::MAX;
            unrolled!(plane < PLANES => events &= planes[plane] ^ (number as u64 >> plane & 1).wrapping_sub(1));
            found |= events;
        }
        Some((block, found))
    }
}

/// The positions of the set bits.
fn ones(mut bits: u128) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let position = (bits != 0).then_some(bits.trailing_zeros() as usize)?;
        bits &= bits - 1;
        Some(position)
    })
}
