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

/// The pieces that were folded last, by track or route.
#[derive(Clone, Debug)]
pub(super) struct Folded<T> {
    key: Option<Key>,
    pieces: Vec<Vec<T>>,
}

impl<T> Default for Folded<T> {
    fn default() -> Self {
        Folded { key: None, pieces: Vec::new() }
    }
}

impl<T> Folded<T> {
    /// The pieces for `key`: those that are there, else what `fold` gives.
    pub(super) fn of(&mut self, key: Key, fold: impl FnOnce(&Key) -> Vec<Vec<T>>) -> &[Vec<T>] {
        if self.key.as_ref() != Some(&key) {
            self.pieces = fold(&key);
            self.key = Some(key);
        }
        &self.pieces
    }
}
