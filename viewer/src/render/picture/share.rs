//! Divides a frame's budget of shapes among the tracks of the timeline, so that its cost is bounded however many tracks
//! are dense.
//!
//! Sparse tracks are drawn in full detail. Dense tracks share the rest of the budget, and each is merged to a level of
//! detail that fits its share.

use std::ops::ControlFlow;

use crate::data::fold::{Estimate, Fold, Grain, Piece};
use crate::time::timescale::Span;

/// Identifies a source: a lane and a track, or a peer followed by 0.
pub(super) type SourceId = (u32, u32);

/// A sequence of blocks to fold: its index, and a function that returns each block's start and end.
pub(super) struct Source<'a> {
    pub(super) id: SourceId,
    pub(super) fold: &'a Fold,
    pub(super) times: Box<dyn Fn(usize) -> (i64, i64) + 'a>,
    /// Whether narrow pieces become one if that looks the same, which makes a dense track cheap.
    pub(super) joins: bool,
}

impl Source<'_> {
    /// Returns the pieces, or `None` if there are more than `most`.
    pub(super) fn pieces(&self, visible: Span, grain: Grain, most: usize) -> Option<Vec<Piece>> {
        let mut pieces: Vec<Piece> = Vec::new();
        let went = self.fold.try_pieces(visible, grain, &self.times, |piece| {
            if self.joins {
                join(&mut pieces, piece, grain.smallest);
            } else {
                pieces.push(piece);
            }
            if pieces.len() > most { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        went.is_continue().then_some(pieces)
    }
}

/// Appends `next`, as a part of the pieces before it if the screen could not show the difference. `smallest` is the time
/// that is too short to see.
fn join(pieces: &mut Vec<Piece>, mut next: Piece, smallest: i64) {
    let is_unseen = |from: i64, to: i64| to.saturating_sub(from) < smallest;
    let is_narrow = |piece: &Piece| piece.count > 1 || piece.busy < smallest.saturating_mul(2);
    let precedes = |last: &Piece, next: &Piece| last.first + last.count == next.first;
    if !is_narrow(&next) {
        return pieces.push(next);
    }
    let is_covered = |last: &mut Piece| {
        let is_below = is_unseen(last.begin, last.end) && is_unseen(last.begin, next.begin);
        precedes(last, &next) && is_below && last.grade < next.grade
    };
    if let Some(covered) = pieces.pop_if(is_covered) {
        next = Piece { longest: next.longest, grade: next.grade, ..covered.with(next) };
    }
    let is_continued = |last: &&mut Piece| {
        let is_alike = is_narrow(last) && last.grade == next.grade;
        precedes(last, &next) && is_alike && is_unseen(last.end, next.begin)
    };
    match pieces.last_mut().filter(is_continued) {
        Some(last) => *last = last.with(next),
        None => pieces.push(next),
    }
}

/// Returns the number of a source's [pieces](Source::pieces) at a grain, unless it exceeds a limit.
type Count<'c> = dyn FnMut(&Source<'_>, Grain, usize) -> Option<usize> + 'c;

/// The grain for each source: `grain`, or a coarser one if that would give more than its share of `most` pieces.
pub(super) fn share(
    sources: &[Source<'_>],
    visible: Span,
    grain: Grain,
    most: usize,
    count: &mut Count<'_>,
) -> Vec<Grain> {
    let fair = (most / sources.len().max(1)).max(1);
    let sparse = |source: &Source<'_>| {
        let estimate = Estimate::new(source.fold, visible);
        // With few blocks, counting the pieces is cheaper than estimating them accurately.
        let may_fit = estimate.blocks() <= (COUNTED * fair) as u64 || estimate.pieces(grain) <= fair as u64;
        may_fit.then(|| count(source, grain, fair)).flatten().ok_or(estimate)
    };
    let all: Vec<_> = sources.iter().map(sparse).collect();
    // The budget that sparse sources do not use goes to the dense ones.
    let used: usize = all.iter().flatten().sum();
    let dense = all.iter().filter(|found| found.is_err()).count();
    let more = (most.saturating_sub(used) / dense.max(1)).max(fair);
    let fill = |(found, source): (Result<usize, Estimate>, &Source<'_>)| match found {
        Ok(_) => grain,
        Err(estimate) => fitting(visible, grain, &estimate, more, |grain| count(source, grain, more)),
    };
    all.into_iter().zip(sources).map(fill).collect()
}

/// Finds approximately the finest grain that gives at most `most` pieces.
fn fitting(
    visible: Span,
    grain: Grain,
    estimate: &Estimate,
    most: usize,
    mut count: impl FnMut(Grain) -> Option<usize>,
) -> Grain {
    // Keeping long blocks separate matters more than a fine grid, as long as they fit the budget.
    let widest = Grain::new(visible.length()).cell.min(grain.cell + LONG_TRIES);
    let alone = (grain.cell..widest).map(|cell| Grain { smallest: (1 << cell.min(62)).max(grain.smallest), cell });
    let folded = (grain.cell..63).map(|cell| Grain { smallest: i64::MAX, cell });
    let fits = |grain: &Grain| estimate.pieces(*grain) <= most as u64;
    let Some((mut at, mut found)) = alone.chain(folded).filter(fits).find_map(|at| Some((at, count(at)?))) else {
        // The coarsest grid has two cells.
        return Grain { smallest: i64::MAX, cell: 63 };
    };
    // A finer grain may fit too: the estimate is high where blocks come in bursts.
    while at.cell > grain.cell && found > 0 {
        // Halving the cells at most doubles the number of pieces.
        let halvings = (most / found).checked_ilog2().unwrap_or(0);
        let cell = at.cell.saturating_sub(halvings).max(grain.cell);
        let smallest = if at.smallest == i64::MAX { i64::MAX } else { (1 << cell.min(62)).max(grain.smallest) };
        let finer = Grain { smallest, cell };
        let Some(more) = (cell < at.cell).then(|| count(finer)).flatten() else { break };
        (at, found) = (finer, more);
    }
    at
}

/// Pieces are counted, not estimated, if a source has at most this many blocks per piece of its budget.
const COUNTED: usize = 4;
/// How often the cell length is doubled before long blocks are merged too.
const LONG_TRIES: u32 = 6;

#[cfg(test)]
mod tests {
    use super::*;

    fn shared(tracks: &[Vec<(i64, i64)>], visible: Span, most: usize) -> Vec<Vec<Piece>> {
        let folds: Vec<Fold> = tracks.iter().map(|blocks| Fold::new(blocks.len(), |index| blocks[index])).collect();
        let source = |(fold, blocks): (_, &'_ Vec<(i64, i64)>)| {
            let blocks = blocks.clone();
            Source { id: (0, 0), fold, times: Box::new(move |index| blocks[index]), joins: false }
        };
        let sources: Vec<_> = folds.iter().zip(tracks).map(source).collect();
        let mut count = |source: &Source<'_>, grain, most| Some(source.pieces(visible, grain, most)?.len());
        let grains = share(&sources, visible, Grain::new(64), most, &mut count);
        sources.iter().zip(grains).filter_map(|(source, grain)| source.pieces(visible, grain, usize::MAX)).collect()
    }

    fn counts(pieces: &[Vec<Piece>]) -> Vec<u32> {
        pieces.iter().map(|pieces| pieces.iter().map(|piece| piece.count).sum()).collect()
    }

    #[test]
    fn unused_budget_of_sparse_tracks_goes_to_the_dense_one() {
        let sparse = vec![(0, 900), (1_000, 1_900)];
        let dense: Vec<_> = (0..100_000).map(|at| (at * 100, at * 100 + 90)).collect();
        let tracks = [sparse.clone(), dense, sparse];
        let pieces = shared(&tracks, Span::new(0, 10_000_000), 3_000);
        assert_eq!(counts(&pieces), [2, 100_000, 2], "all are shown");
        assert_eq!((pieces[0].len(), pieces[2].len()), (2, 2), "sparse tracks stay as they are");
        assert!((1_000..=2_996).contains(&pieces[1].len()), "{} pieces", pieces[1].len());
    }

    #[test]
    fn narrow_pieces_are_joined_unless_that_would_hide_a_gap_or_a_higher_grade() {
        let joined = |blocks: &[(i64, i64, u8)]| {
            let grades = Vec::from_iter(blocks.iter().map(|block| block.2));
            let times = |index: usize| (blocks[index].0, blocks[index].1);
            let fold = Fold::new(blocks.len(), times).graded(grades);
            let source = Source { id: (0, 0), fold: &fold, times: Box::new(times), joins: true };
            let pieces = source.pieces(Span::new(0, 10_000), Grain::new(64), usize::MAX).unwrap();
            Vec::from_iter(pieces.iter().map(|piece| (piece.begin, piece.end, piece.grade)))
        };
        assert_eq!(joined(&[(0, 100, 4), (100, 101, 0), (101, 200, 4)]), [(0, 200, 4)]);
        assert_eq!(joined(&[(0, 100, 0), (100, 101, 4), (101, 200, 0)]).len(), 3);
        assert_eq!(joined(&[(0, 100, 4), (100, 200, 0), (200, 300, 4)]).len(), 3);
        assert_eq!(joined(&[(0, 100, 0), (200, 300, 0)]).len(), 2);
        assert_eq!(joined(&[(0, 500, 0), (500, 1_000, 0)]).len(), 2);
    }

    #[test]
    fn slow_messages_stay_within_the_budget() {
        // There are 50,000 messages, each in flight for the length of the whole view.
        let legs: Vec<_> = (0..50_000).map(|at| (at * 20, at * 20 + 1_000_000)).collect();
        let pieces = shared(&[legs], Span::new(500_000, 1_500_000), 1_000);
        assert_eq!(counts(&pieces), [50_000]);
        assert!((250..=1_000).contains(&pieces[0].len()), "{} pieces", pieces[0].len());
    }

    #[test]
    fn more_tracks_than_budget_show_a_little_each() {
        let tracks = vec![vec![(-50, -40), (-30, -20), (10, 20), (30, 40)]; 50];
        let pieces = shared(&tracks, Span::new(-1_000, 1_000), 10);
        assert_eq!(counts(&pieces), [4; 50]);
        assert!(pieces.iter().all(|pieces| pieces.len() <= 2));
    }
}
