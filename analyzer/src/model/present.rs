//! Which kinds of events stand where in a trace: whoever looks for rare ones passes over the rest of it.

use peerscope_format::vocabulary::Kind;

use super::Trace;
use super::packed::BLOCK;

/// What there is of each kind.
#[derive(Debug, Default)]
pub(super) struct Present {
    /// By row of a shape: how many events there are.
    pub(super) counts: Vec<u32>,
    /// By block: bit n = it has some of the nth kind of the vocabulary.
    blocks: Vec<u128>,
}

/// The bit of a kind; none for one that the vocabulary does not know.
pub(super) fn bit(kind: Option<Kind>) -> u128 {
    kind.map_or(0, |kind| 1 << kind as u32)
}

impl Present {
    pub(super) fn new(trace: &Trace) -> Present {
        let kinds: Vec<u128> = trace.shapes.iter().map(|shape| bit(shape.resolved.kind)).collect();
        let (mut counts, mut shapes) = (vec![0; kinds.len()], [0; BLOCK]);
        let blocks = (0..trace.len()).step_by(BLOCK).map(|first| {
            trace.columns.read_shapes(first / BLOCK, &mut shapes);
            shapes.iter().take(trace.len() - first).fold(0, |present, shape| {
                counts[*shape as usize] += 1;
                present | kinds[*shape as usize]
            })
        });
        Present { blocks: blocks.collect(), counts }
    }

    /// The first block from `block` on that may have events of these kinds. Before the index is built, any block may.
    #[inline]
    pub(super) fn next_with(&self, block: usize, kinds: u128) -> usize {
        block + self.blocks.iter().skip(block).take_while(|present| *present & kinds == 0).count()
    }
}
