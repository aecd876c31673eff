//! Computes the screen rectangles of the blocks (roles, waits, lock holds and so on) in the visible rows of the
//! timeline. Blocks that are too narrow to see are merged.

use peerscope_trace::value::Term;

use super::kept::Folded;
use super::levels::Scales;
use super::share::Source;
use super::{MOST_BLOCKS, Placed, Row, View};
use crate::data::fold::{Grain, Piece};
use crate::data::lane::{Look, Track};
use crate::render::layout::extent_in_row;

/// Blocks narrower than this many points are folded.
const SMALLEST: f32 = 1.5;
/// The minimum drawn width of a piece, and of a piece that a finding cites, in points.
const NARROWEST: f32 = 1.5;
const NARROWEST_MARKED: f32 = 4.0;

/// A track that is visible, with its upper and lower edge on the screen.
struct Shown<'a> {
    lane: usize,
    number: usize,
    track: &'a Track,
    top: f32,
    bottom: f32,
}

/// A piece with the data of its block that does not depend on the view, and so can be cached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Resolved {
    piece: Piece,
    look: Look,
    open: bool,
    term: u64,
    depth: u8,
    level: Level,
}

/// The fill level of a block.
#[derive(Clone, Copy, Debug)]
enum Level {
    Share(f32),
    /// A log index, whose height depends on the other visible indexes.
    Index(u32),
}

/// The blocks of all visible rows.
pub(super) fn place<'a>(view: &View<'a>, rows: &[Row], kept: &mut Folded<Resolved>) -> Vec<Placed> {
    let shown: Vec<Shown<'a>> = rows.iter().flat_map(|row| tracks_of(view, row)).collect();
    let grain = Grain::steady(view.viewport.scale.ns(SMALLEST));
    let times = view.times;
    let source = |&Shown { lane, number, track, .. }: &Shown<'a>| Source {
        id: (lane as u32, number as u32),
        fold: track.fold(),
        times: Box::new(move |index| track.times(times, index)),
    };
    let sources: Vec<_> = shown.iter().map(source).collect();
    let resolve = |index: usize, piece| {
        let Shown { lane, track, .. } = shown[index];
        view.scene.keeps_piece(lane, track, piece).then(|| resolved(view, track, piece))
    };
    let folded: Vec<_> = kept.of(&sources, (view.visible(), grain, MOST_BLOCKS), resolve).collect();
    let (scales, mut blocks) = (Scales::new(view), Vec::with_capacity(folded.iter().map(|pieces| pieces.len()).sum()));
    for (shown, pieces) in shown.iter().zip(folded) {
        let seen = pieces.iter().filter(|resolved| resolved.piece.touches(view.visible()));
        blocks.extend(seen.map(|resolved| placed(view, &scales, shown, *resolved)));
    }
    blocks
}

/// The tracks of a row. The heading of a collapsed group shows its band.
fn tracks_of<'a>(view: &View<'a>, row: &Row) -> Vec<Shown<'a>> {
    let Some(lane) = view.layout.lane_on(row.of) else { return Vec::new() };
    let Some(what) = view.scene.lanes.get(lane) else { return Vec::new() };
    let tracks = what.tracks.iter().enumerate();
    let shown = tracks.filter(|(_, track)| !track.is_empty()).filter_map(|(number, track)| {
        let (top, bottom) = extent_in_row(what, track.place, row.height)?;
        Some(Shown { lane, number, track, top: row.top + top, bottom: row.top + bottom })
    });
    shown.collect()
}

fn resolved(view: &View<'_>, track: &Track, piece: Piece) -> Resolved {
    let representative = track.standing_for(piece);
    let block = track.block(representative);
    let term = track.term(view.trace, representative).map_or(0, |Term(term)| term);
    let (depth, share) = track.depth(piece, block);
    // Merged steps show the last one's value.
    let last = track.level((piece.first + piece.count) as usize - 1);
    let level = last.map_or(Level::Share(share), Level::Index);
    Resolved { piece, look: block.look, open: block.end.is_none(), term, depth, level }
}

fn placed(view: &View<'_>, scales: &Scales, shown: &Shown<'_>, resolved: Resolved) -> Placed {
    let Resolved { piece, look, open, term, depth, level } = resolved;
    let (begin, end) = view.viewport.scale.edges();
    let scale = view.viewport.scale;
    let narrowest = if piece.worst.is_some() { NARROWEST_MARKED } else { NARROWEST };
    let left = scale.x(piece.begin).clamp(begin, (end - narrowest).max(begin));
    let right = scale.x(piece.end).clamp(begin, end).max((left + narrowest).min(end));
    let level = match level {
        Level::Share(share) => share,
        Level::Index(index) => scales.share(view, shown.lane, index),
    };
    let (lane, track, top, bottom) = (shown.lane as u32, shown.number as u16, shown.top, shown.bottom);
    Placed { lane, track, piece, look, left, right, top, bottom, open, term, depth, level }
}
