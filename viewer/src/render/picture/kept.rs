//! Caches the merged blocks of the timeline between frames, so that a small pan or zoom does not traverse
//! the level-of-detail trees again.
//!
//! The cache holds whole tiles of time with fixed boundaries, and each frame takes the visible part of them. A frame
//! therefore never depends on where the user navigated before.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use peerscope_trace::model::Trace;

use super::share::{Source, SourceId, share};
use super::{Placed, arrows, blocks};
use crate::data::fold::{Grain, Piece};
use crate::data::scene::Scene;
use crate::time::timescale::Span;

/// Event times are cached for traces up to this length, where folding visits most blocks and decoding times dominates.
/// In longer traces, folding skips whole nodes.
const MAX_TIMES: usize = 1 << 19;
const MAX_LABELS: usize = 4_096;

/// The cache that successive pictures of one scene share.
#[derive(Clone, Debug, Default)]
pub struct Kept {
    /// The [`Scene::version`] of the cached scene.
    version: u64,
    /// The axis position of each event. Empty for a long trace.
    pub(super) times: Vec<i64>,
    /// The labels of blocks, by lane, track and block index.
    labels: RefCell<HashMap<(u32, u16, u32), Vec<String>>>,
    pub(super) bands: Folded<blocks::Resolved>,
    pub(super) blocks: Folded<blocks::Resolved>,
    pub(super) chosen: arrows::Chosen,
    pub(super) shades: Folded<Piece>,
}

impl Kept {
    /// Clears the cache if the scene was replaced, or if findings have been marked in it since.
    pub(super) fn renew(&mut self, scene: &Scene, trace: &Trace) {
        if self.version != scene.version() {
            *self = Kept { version: scene.version(), ..Kept::default() };
        }
        if self.times.is_empty() && trace.len() <= MAX_TIMES {
            self.times = scene.times(trace).all().collect();
        }
    }

    /// The labels of a block of the last picture's scene; `make` is called unless they are cached.
    pub(crate) fn labels(&self, block: &Placed, make: impl FnOnce() -> Vec<String>) -> Vec<String> {
        let mut labels = self.labels.borrow_mut();
        if labels.len() > MAX_LABELS {
            labels.clear();
        }
        labels.entry((block.lane, block.track, block.piece.longest)).or_insert_with(make).clone()
    }
}

/// The pieces of one source at one grain, and what is drawn for them once they are chosen.
#[derive(Debug)]
struct Walk<T> {
    pieces: Vec<Piece>,
    resolved: OnceLock<Vec<T>>,
}

/// A finished walk, or the limit on pieces at which it stopped.
type Attempt<T> = Result<Arc<Walk<T>>, usize>;

/// The folds of one tile. They are cached per source, because selecting an event shows or hides a lane and leaves the
/// others.
#[derive(Clone, Debug)]
pub(super) struct Folded<T> {
    view: Option<(Span, Grain)>,
    walks: HashMap<(SourceId, Grain), Attempt<T>>,
    /// The sources of the last frame, with the walks that were chosen for them.
    chosen: Vec<(SourceId, Arc<Walk<T>>)>,
}

/// Scrolling through more sources than this clears the cache.
const MAX_WALKS: usize = 1_024;

impl<T> Default for Folded<T> {
    fn default() -> Self {
        Folded { view: None, walks: HashMap::new(), chosen: Vec::new() }
    }
}

impl<T> Folded<T> {
    /// For each source, the pieces of the tiles that `visible` touches: at most `most` in all. `resolve` gets a
    /// source's index and one of its pieces, and must depend on nothing but that source's id, the piece and the scene.
    pub(super) fn of(
        &mut self,
        sources: &[Source<'_>],
        (visible, grain, most): (Span, Grain, usize),
        resolve: impl Fn(usize, Piece) -> Option<T>,
    ) -> impl Iterator<Item = &[T]> {
        let tile = grain.tiled(visible);
        if self.view != Some((tile, grain)) {
            *self = Folded { view: Some((tile, grain)), ..Folded::default() };
        }
        let ids = || sources.iter().map(|source| source.id);
        if !ids().eq(self.chosen.iter().map(|(id, _)| *id)) {
            if self.walks.len() > MAX_WALKS {
                self.walks.clear();
            }
            let mut count = |source: &Source<'_>, grain, most| Some(self.walk(source, tile, grain, most)?.pieces.len());
            let grains = share(sources, tile, grain, most, &mut count);
            let walk =
                |(source, grain): (&Source<'_>, _)| Some((source.id, self.walk(source, tile, grain, usize::MAX)?));
            self.chosen = sources.iter().zip(grains).filter_map(walk).collect();
        }
        self.chosen.iter().enumerate().map(move |(index, (_, walk))| {
            &walk.resolved.get_or_init(|| walk.pieces.iter().filter_map(|piece| resolve(index, *piece)).collect())[..]
        })
    }

    /// A cached version of [`Source::pieces`].
    fn walk(&mut self, source: &Source<'_>, tile: Span, grain: Grain, most: usize) -> Option<Arc<Walk<T>>> {
        let walk = || {
            let pieces = source.pieces(tile, grain, most).ok_or(most)?;
            Ok(Arc::new(Walk { pieces, resolved: OnceLock::new() }))
        };
        let known = self.walks.entry((source.id, grain)).or_insert_with(walk);
        if known.as_ref().is_err_and(|exceeded| *exceeded < most) {
            *known = walk();
        }
        known.clone().ok().filter(|walk| walk.pieces.len() <= most)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::data::fold::Fold;

    #[test]
    fn a_new_source_is_folded_alone_and_the_result_does_not_depend_on_the_cache() {
        let block = |index: usize| (index as i64 * 100, index as i64 * 100 + 90);
        let (fold, reads) = (Fold::new(1_000, block), [0; 3].map(Cell::new));
        let pieces = |folded: &mut Folded<Piece>, ids: &[u32], most| -> Vec<Vec<Piece>> {
            let source = |id: &u32| {
                let reads = &reads[*id as usize];
                let times = Box::new(move |index| {
                    reads.set(reads.get() + 1);
                    block(index)
                });
                Source { id: (*id, 0), fold: &fold, times, joins: false }
            };
            let sources: Vec<_> = ids.iter().map(source).collect();
            let view = (Span::new(0, 100_000), Grain::new(64), most);
            folded.of(&sources, view, |_, piece| Some(piece)).map(<[Piece]>::to_vec).collect()
        };
        let mut folded = Folded::default();
        for ids in [&[0][..], &[0, 1], &[0], &[1, 2]] {
            pieces(&mut folded, ids, 6_000);
        }
        assert_eq!(reads.each_ref().map(Cell::get), [1_000; 3]);
        let mut folded = Folded::default();
        for ids in [&[0, 1, 2][..], &[0], &[0, 1], &[2]] {
            assert_eq!(pieces(&mut folded, ids, 1_200), pieces(&mut Folded::default(), ids, 1_200));
        }
    }
}
