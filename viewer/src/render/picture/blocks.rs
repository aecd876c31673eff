//! Computes the screen rectangles of the blocks (roles, waits, lock holds and so on) in the visible rows of the
//! timeline. Blocks that are too narrow to see are merged.

use super::kept::Folded;
use super::share::Source;
use super::{MOST_BLOCKS, Placed, Row, View};
use crate::data::fold::{Grain, Piece};
use crate::data::lane::{Look, Place, Track};
use crate::render::layout::{RowOf, extent, has_points_below};

/// Blocks narrower than this many points are merged: in a heading, and on another lane. In a heading, no gap of two
/// points is ever filled.
const SMALLEST_IN_BAND: f32 = 1.0;
const SMALLEST: f32 = 1.5;
/// The budget of a track in a heading, for each point of width. Its tiles reach beyond the view.
const PIECES_PER_POINT: f32 = 4.0;
/// The minimum drawn width of a piece, in points.
const NARROWEST: f32 = 1.0;
/// Below a role, holds that are too narrow for a label are only a thin line, unless there are few. In points.
const LABELED: f32 = 16.0;
const THIN: f32 = 2.0;
const FEW_HOLDS: usize = 12;

/// A track that is visible, with its upper and lower edge on the screen.
struct Shown<'a> {
    lane: usize,
    number: usize,
    track: &'a Track,
    is_band: bool,
    top: f32,
    bottom: f32,
}

/// A piece with the data of its block that does not depend on the view, and so can be cached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Resolved {
    piece: Piece,
    look: Look,
    open: bool,
    level: f32,
}

/// The blocks of all visible rows: those of the headings, and then those of the other lanes.
pub(super) fn place(
    view: &View<'_>,
    rows: &[Row],
    bands: &mut Folded<Resolved>,
    others: &mut Folded<Resolved>,
) -> Vec<Placed> {
    let tracks = |is_heading: bool| {
        let rows = rows.iter().filter(|row| matches!(row.of, RowOf::Group(_)) == is_heading);
        Vec::from_iter(rows.flat_map(|row| tracks_of(view, row)))
    };
    let scale = view.viewport.scale;
    let in_bands = tracks(true);
    let budget = (scale.width * PIECES_PER_POINT) as usize * in_bands.len();
    let mut blocks = Vec::new();
    add(view, &in_bands, (Grain::steady(scale.ns(SMALLEST_IN_BAND)), budget), bands, &mut blocks);
    add(view, &tracks(false), (Grain::steady(scale.ns(SMALLEST)), MOST_BLOCKS), others, &mut blocks);
    blocks
}

fn add<'a>(
    view: &View<'a>,
    shown: &[Shown<'a>],
    (grain, most): (Grain, usize),
    kept: &mut Folded<Resolved>,
    blocks: &mut Vec<Placed>,
) {
    let times = view.times;
    let source = |&Shown { lane, number, track, is_band, .. }: &Shown<'a>| Source {
        id: (lane as u32, number as u32),
        fold: track.fold(),
        times: Box::new(move |index| track.times(times, index)),
        // A filter keeps or drops a piece as a whole, so under one they stay small.
        joins: is_band && !view.scene.is_restricted(),
    };
    let sources = Vec::from_iter(shown.iter().map(source));
    let resolve = |index: usize, piece| {
        let Shown { lane, track, .. } = shown[index];
        view.scene.keeps_piece(lane, track, piece).then(|| resolved(track, piece))
    };
    for (shown, pieces) in shown.iter().zip(kept.of(&sources, (view.visible_of_trace(), grain, most), resolve)) {
        let seen = pieces.iter().filter(|resolved| resolved.piece.touches(view.visible()));
        let counts = seen.clone().take(FEW_HOLDS + 1).map(|resolved| resolved.piece.count as usize);
        let is_dense = shown.track.place == Place::Locks && counts.sum::<usize>() > FEW_HOLDS;
        blocks.extend(seen.map(|resolved| placed(view, shown, *resolved, is_dense)));
    }
}

/// The tracks of a row. An expanded peer has lanes for its locks, and shows its Raft events in place of their strip.
fn tracks_of<'a>(view: &View<'a>, row: &Row) -> Vec<Shown<'a>> {
    let Some(lane) = view.layout.lane_on(row.of) else { return Vec::new() };
    let Some(what) = view.scene.lanes.get(lane) else { return Vec::new() };
    let left_out = match view.layout.is_folded(row.of) {
        true => has_points_below(what).then_some(Place::Points),
        false => Some(Place::Locks),
    };
    let tracks = what.tracks.iter().enumerate().filter(|(_, track)| !track.is_empty() && Some(track.place) != left_out);
    let shown = tracks.map(|(number, track)| {
        let (top, bottom) = extent(what, track.place, row.height);
        Shown {
            lane,
            number,
            track,
            is_band: matches!(row.of, RowOf::Group(_)),
            top: row.top + top,
            bottom: row.top + bottom,
        }
    });
    shown.collect()
}

fn resolved(track: &Track, piece: Piece) -> Resolved {
    let block = track.block(track.standing_for(piece));
    Resolved { piece, look: block.look, open: block.end.is_none(), level: track.level(piece, block) }
}

fn placed(view: &View<'_>, shown: &Shown<'_>, resolved: Resolved, is_dense: bool) -> Placed {
    let Resolved { piece, look, open, level } = resolved;
    let scale = view.viewport.scale;
    let (begin, end) = scale.edges();
    let left = scale.x(piece.begin).clamp(begin, (end - NARROWEST).max(begin));
    let right = scale.x(piece.end).clamp(begin, end).max((left + NARROWEST).min(end));
    let is_thin = is_dense && (piece.count > 1 || right - left < LABELED);
    let inset = if is_thin { (shown.bottom - shown.top - THIN) / 2.0 } else { 0.0 };
    let top = shown.top + inset;
    let bottom = shown.bottom - inset;
    Placed { lane: shown.lane as u32, track: shown.number as u16, piece, look, left, right, top, bottom, open, level }
}
