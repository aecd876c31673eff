//! A compact encoding for the leaves of the tree that summarizes a timeline track.
//!
//! Most nodes of the tree are leaves, so each packs a [`Node`] into 28 bytes. Times are stored as 32-bit offsets from
//! the start of the leaf's first block.

use super::{LEAF, Node};

/// Marks an offset of about 4 s or more, which does not fit. The blocks are then read directly, which is cheap because
/// they are sparse.
const FAR: u32 = u32::MAX;

/// The packed summary of a leaf's blocks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leaf {
    /// Split into two halves to avoid alignment padding.
    begin: [u32; 2],
    last_begin: u32,
    end: u32,
    busy: u32,
    length: u32,
    /// The index of the longest block within this leaf.
    longest: u8,

    pub(super) grade: u8,
}

impl Leaf {
    /// Packs `node`, which summarizes at most 16 blocks.
    pub(super) fn new(node: &Node) -> Leaf {
        let after = |at: i64| distance(at.saturating_sub(node.begin));
        let begin = node.begin as u64;
        Leaf {
            begin: [(begin >> 32) as u32, begin as u32],
            last_begin: after(node.last_begin),
            end: after(node.end),
            busy: distance(node.busy),
            length: distance(node.length),
            longest: (node.longest as usize % LEAF) as u8,

            grade: node.grade,
        }
    }

    /// Unpacks the leaf at index `place`. Returns `None` if an offset did not fit, so the blocks must be read.
    pub(super) fn node(&self, place: usize) -> Option<Node> {
        if self.end == FAR || self.busy == FAR {
            return None;
        }
        let begin = (u64::from(self.begin[0]) << 32 | u64::from(self.begin[1])) as i64;
        Some(Node {
            begin,
            last_begin: begin + i64::from(self.last_begin),
            end: begin + i64::from(self.end),
            busy: i64::from(self.busy),
            length: i64::from(self.length),
            longest: (place * LEAF) as u32 + u32::from(self.longest),

            grade: self.grade,
        })
    }
}

fn distance(ns: i64) -> u32 {
    u32::try_from(ns).unwrap_or(FAR)
}
