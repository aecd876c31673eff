//! A level-of-detail index over the blocks (time intervals) of one timeline track. It merges, or "folds", blocks that
//! are too small to see, so the cost of a frame depends on its pixels and not on the number of events.
//!
//! The index is a tree with 16 blocks per leaf and 4 children per inner node, which takes about 3 bytes per block. Each
//! node summarizes its blocks: the earliest and latest start, the latest end, the longest block and the total duration.
//! A run of blocks that are all narrower than a few pixels becomes one [`Piece`]
//! in O(log n).
//!
//! Runs are split at the cell boundaries of a grid that is fixed in time, so the pieces do not change while the user
//! pans.

mod estimate;
mod leaf;
#[cfg(test)]
mod tests;
mod walk;

use std::ops::ControlFlow;

pub(crate) use self::estimate::Estimate;
use self::leaf::Leaf;
use self::walk::Walk;
use crate::time::timescale::Span;

/// The number of blocks per leaf.
const LEAF: usize = 16;
/// The number of children per inner node. A small value makes a traversal visit fewer nodes shorter than a cell.
const FAN_OUT: usize = 4;
/// The maximum number of nodes in the top level.
const TOP: usize = 16;

/// One block, or a run of blocks that are too small to draw individually.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Piece {
    /// Its first block.
    pub first: u32,
    /// The number of blocks, at least 1. They are consecutive, unless clock skew puts invisible blocks between them.
    pub count: u32,
    /// When the earliest of its blocks began, in ns.
    pub begin: i64,
    /// When the last of its blocks ended, in ns.
    pub end: i64,
    /// The longest of its blocks; the first, if several are.
    pub longest: u32,
    /// The total duration of its blocks, in ns. It can exceed `end - begin` if they overlap.
    pub busy: i64,

    /// The highest grade of its blocks; 0 unless the index was [`Fold::graded`].
    pub grade: u8,
}

impl Piece {
    /// Whether the piece overlaps `visible`. A run that ends exactly where `visible` begins counts, because its last
    /// block may be an instantaneous event at that time.
    pub fn touches(&self, visible: Span) -> bool {
        let ends_there = self.count > 1 && self.end == visible.begin;
        ends_there || walk::touches(self.begin, self.end, visible)
    }

    /// Extends the piece by the blocks of `next`, which follow its own. It keeps its grade and its longest block.
    #[must_use]
    pub fn with(self, next: Piece) -> Piece {
        Piece {
            count: self.count + next.count,
            begin: self.begin.min(next.begin),
            end: self.end.max(next.end),
            busy: self.busy.saturating_add(next.busy),
            ..self
        }
    }
}

/// A level of detail: which blocks are merged, and on which grid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Grain {
    /// Blocks shorter than this many ns are merged. `i64::MAX` merges all blocks.
    pub smallest: i64,
    /// The base-2 logarithm of a grid cell's length in ns; at most 63.
    pub cell: u32,
}

impl Grain {
    /// Creates a grain that merges blocks shorter than `smallest` ns, in cells of at least that length.
    pub fn new(smallest: i64) -> Grain {
        let smallest = smallest.max(1);
        Grain { smallest, cell: (smallest as u64).next_power_of_two().trailing_zeros() }
    }

    /// Like [`Grain::new`], but rounds `smallest` down to a power of 2, so that a small change of zoom gives the same
    /// pieces.
    pub fn steady(smallest: i64) -> Grain {
        let grain = Grain::new(smallest);
        Grain { smallest: 1 << grain.smallest.ilog2(), ..grain }
    }

    /// Widens `visible` to tile boundaries. A tile is an eighth to a quarter of `visible`, and at least one cell.
    pub fn tiled(self, visible: Span) -> Span {
        let tile = self.cell.max(visible.length().ilog2().saturating_sub(2)).min(62);
        let edge = |tiles: i64| i64::try_from(i128::from(tiles) << tile).unwrap_or(i64::MAX);
        Span::new(edge(visible.begin >> tile), edge(((visible.end - 1) >> tile) + 1))
    }

    /// The cell that `at` lies in.
    fn cell_of(self, at: i64) -> i64 {
        at >> self.cell.min(63)
    }

    /// The length of a cell, in ns. If all blocks of a node lie within this time, they all count as part of the first
    /// block's cell. A piece is then at most two cells long, and the traversal need not descend at each cell boundary.
    fn close(self) -> i64 {
        1_i64.checked_shl(self.cell).filter(|length| *length > 0).unwrap_or(i64::MAX)
    }

    /// Widens `visible` to whole cells, plus two on the left, where a merged piece that reaches into view can start.
    fn widen(self, visible: Span) -> Span {
        let edge = |cell: i128| {
            let at = cell << self.cell.min(63);
            i64::try_from(at).unwrap_or(if at < 0 { i64::MIN } else { i64::MAX })
        };
        let (first, last) = (self.cell_of(visible.begin), self.cell_of(visible.end - 1));
        Span::new(edge(i128::from(first) - 2), edge(i128::from(last) + 1))
    }
}

/// The summary of a subtree's blocks.
#[derive(Clone, Copy, Debug)]
struct Node {
    begin: i64,
    last_begin: i64,
    end: i64,
    busy: i64,
    /// The duration of the block `longest`, in ns.
    length: i64,
    longest: u32,

    grade: u8,
}

/// The index of one track.
#[derive(Debug, Default)]
pub struct Fold {
    len: usize,
    /// Empty if all blocks fit in one leaf.
    leaves: Vec<Leaf>,
    /// The inner levels, from the bottom up. The last has at most [`TOP`] nodes.
    levels: Vec<Vec<Node>>,

    /// The grade of each block. Empty if all are 0.
    grades: Vec<u8>,
}

impl Fold {
    /// Builds the index of `len` blocks. `times` returns a block's start and end, in ns. Start times may be slightly
    /// out of order, because the clocks of tasks can disagree.
    pub fn new(len: usize, times: impl Fn(usize) -> (i64, i64)) -> Fold {
        let block = |index| Node::of_block(index as u32, times(index));
        let leaf = |first: usize| (first..len.min(first + LEAF)).map(block).reduce(Node::with);
        let leaves = (0..len).step_by(LEAF).filter(|_| len > LEAF).filter_map(leaf);
        let leaves: Vec<Node> = leaves.collect();
        let above = |below: &[Node]| -> Vec<Node> {
            let above = below.chunks(FAN_OUT).filter_map(|nodes| nodes.iter().copied().reduce(Node::with));
            above.collect()
        };
        let mut levels = Vec::new();
        while let below = levels.last().unwrap_or(&leaves)
            && below.len() > TOP
        {
            levels.push(above(below));
        }
        levels.iter_mut().for_each(Vec::shrink_to_fit);
        Fold { len, leaves: leaves.iter().map(Leaf::new).collect(), levels, grades: Vec::new() }
    }

    /// Assigns a grade to each block, such as the priority of a role. A piece gets the highest grade of its blocks.
    pub fn graded(mut self, mut grades: Vec<u8>) -> Fold {
        if grades.iter().all(|grade| *grade == 0) {
            return self;
        }
        grades.resize(self.len, 0);
        let highest = |grades: &[u8]| grades.iter().copied().max().unwrap_or(0);
        for (leaf, grades) in self.leaves.iter_mut().zip(grades.chunks(LEAF)) {
            leaf.grade = highest(grades);
        }
        for (nodes, level) in self.levels.iter_mut().zip(1..) {
            for (node, grades) in nodes.iter_mut().zip(grades.chunks(width_of(level))) {
                node.grade = highest(grades);
            }
        }
        self.grades = grades;
        self
    }

    /// The number of indexed blocks.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the index has no blocks.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// How many levels of nodes there are; the leaves are level 0.
    fn levels(&self) -> usize {
        if self.leaves.is_empty() { 0 } else { 1 + self.levels.len() }
    }

    /// How many nodes that level has.
    fn nodes(&self, level: usize) -> usize {
        level.checked_sub(1).map_or(self.leaves.len(), |above| self.levels[above].len())
    }

    /// Returns the node at `place` in `level`, or `None` for a leaf whose times do not fit its compact encoding.
    #[inline]
    fn node(&self, level: usize, place: usize) -> Option<Node> {
        match level.checked_sub(1) {
            None => self.leaves[place].node(place),
            Some(above) => Some(self.levels[above][place]),
        }
    }

    /// Returns the summary of a single block.
    fn block(&self, index: usize, times: (i64, i64)) -> Node {
        Node { grade: self.grade(index), ..Node::of_block(index as u32, times) }
    }

    /// The grade of the block at `index`.
    #[inline]
    pub fn grade(&self, index: usize) -> u8 {
        self.grades.get(index).copied().unwrap_or(0)
    }

    /// Calls `each` with the pieces to draw in `visible`, from left to right, merging blocks shorter than `smallest`
    /// ns. If no blocks overlap, there are at most about `visible.length() / smallest` pieces.
    pub fn pieces(
        &self,
        visible: Span,
        smallest: i64,
        times: impl Fn(usize) -> (i64, i64),
        mut each: impl FnMut(Piece),
    ) {
        let _ = self.try_pieces(visible, Grain::new(smallest), times, |piece| {
            each(piece);
            ControlFlow::Continue(())
        });
    }

    /// Calls `each` with the pieces that touch `visible`, in the order of the blocks, until it breaks.
    ///
    /// A piece is either one block of at least `grain.smallest` ns, or a run of consecutive shorter blocks that start
    /// in the same cell. The blocks of a node that spans at most one cell's length all count as starting in the first
    /// block's cell. A block that starts before its predecessor is assigned to the predecessor's cell, so unsorted
    /// start times add no pieces. Partly visible cells are merged whole.
    pub fn try_pieces(
        &self,
        visible: Span,
        grain: Grain,
        times: impl Fn(usize) -> (i64, i64),
        each: impl FnMut(Piece) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        Walk::new(self, visible, grain, times, each).run()
    }
}

/// How many blocks a node of that level has; the leaves are level 0.
fn width_of(level: usize) -> usize {
    LEAF * FAN_OUT.pow(level as u32)
}

impl Node {
    fn of_block(index: u32, (begin, end): (i64, i64)) -> Node {
        let end = end.max(begin);
        let length = end.saturating_sub(begin);
        Node { begin, last_begin: begin, end, busy: length, length, longest: index, grade: 0 }
    }

    /// Combines two summaries. The blocks of `other` come after those of `self`.
    fn with(self, other: Node) -> Node {
        let is_longer = other.length > self.length;
        Node {
            begin: self.begin.min(other.begin),
            last_begin: self.last_begin.max(other.last_begin),
            end: self.end.max(other.end),
            busy: self.busy.saturating_add(other.busy),
            length: self.length.max(other.length),
            longest: if is_longer { other.longest } else { self.longest },

            grade: self.grade.max(other.grade),
        }
    }
}
