//! What was folded for the frame before: whoever pans or zooms a little finds all pieces there, and no index is walked.
//!
//! Pieces are asked for in whole tiles of time, which are fixed; of a tile each frame takes what it shows. So a picture never
//! depends on what was seen before it.

use super::{arrows, blocks};
use crate::data::fold::{Grain, Piece};
use crate::data::scene::Scene;
use crate::time::timescale::Span;

/// What pictures of one scene keep for the next one.
#[derive(Clone, Debug, Default)]
pub struct Kept {
    /// [`Scene::version`] of the scene that it is from.
    version: u64,
    pub(super) blocks: Folded<blocks::Dressed>,
    pub(super) arrows: Folded<arrows::Dressed>,
    pub(super) bundles: Folded<Piece>,
    pub(super) shades: Folded<Piece>,
}

impl Kept {
    /// Forgets what is of another scene, or of before this one was marked.
    pub(super) fn renew(&mut self, scene: &Scene) {
        if self.version != scene.version() {
            *self = Kept { version: scene.version(), ..Kept::default() };
        }
    }
}

/// What pieces depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Key {
    pub(super) tile: Span,
    pub(super) grain: Grain,
    /// The tracks or routes that were folded.
    pub(super) of: Vec<(u32, u32)>,
}

/// The most recently used folds, each by track or route. Stepping through events shows and hides the same few lanes.
#[derive(Clone, Debug)]
pub(super) struct Folded<T> {
    recent: Vec<(Key, Vec<Vec<T>>)>,
}

const MAX_FOLDS: usize = 32;

impl<T> Default for Folded<T> {
    fn default() -> Self {
        Folded { recent: Vec::new() }
    }
}

impl<T> Folded<T> {
    /// The pieces for `key`: those that are there, else what `fold` gives.
    pub(super) fn of(&mut self, key: Key, fold: impl FnOnce(&Key) -> Vec<Vec<T>>) -> &[Vec<T>] {
        match self.recent.iter().position(|(other, _)| *other == key) {
            Some(position) => self.recent[..=position].rotate_right(1),
            None => {
                // Folds of another view are unlikely to be needed again.
                self.recent.retain(|(other, _)| (other.tile, other.grain) == (key.tile, key.grain));
                self.recent.truncate(MAX_FOLDS - 1);
                let pieces = fold(&key);
                self.recent.insert(0, (key, pieces));
            }
        }
        &self.recent[0].1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_lanes_of_one_view_are_folded_once() {
        let (mut folded, mut folds) = (Folded::default(), Vec::new());
        for (end, lane) in [(10, 1), (10, 2), (10, 1), (10, 2), (20, 2), (10, 2)] {
            let key = Key { tile: Span::new(0, end), grain: Grain::new(1), of: vec![(lane, 0)] };
            let fold = |_: &Key| {
                folds.push((end, lane));
                vec![vec![(end, lane)]]
            };
            assert_eq!(folded.of(key, fold), [[(end, lane)]]);
        }
        assert_eq!(folds, [(10, 1), (10, 2), (20, 2), (10, 2)]);
    }
}
