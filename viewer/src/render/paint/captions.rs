//! Writes the name of each call or message beside its arrow, where that covers nothing.

use std::cell::LazyCell;

use eframe::egui::{Align2, FontId, Painter, Pos2, Rect, pos2, vec2};

use super::blocks::rect_of;
use crate::data::lane::Look;
use crate::render::colors::Palette;
use crate::render::picture::{Arrow, DISC, Picture, Placed};

/// Returns the name of an arrow's message, if it has one.
pub(crate) type Names<'a> = dyn Fn(&Arrow) -> Option<String> + 'a;

/// Among more arrows than this, a reader could not tell which one a name belongs to.
const MOST_ARROWS: usize = 150;
/// How many arrows try to place their name in one frame.
const MOST_CANDIDATES: usize = 40;
/// The font size, the distance from the arrow, and the length of the shortest arrow with a name, in points.
const SIZE: f32 = 11.0;
const GAP: f32 = 4.0;
const SHORTEST: f32 = 24.0;
/// The positions to try, as fractions of the arrow. The outer ones avoid a peer that the arrow passes.
const ALONG: [f32; 3] = [0.5, 0.25, 0.75];
/// How many blocks a [`Group`] has.
const GROUP: usize = 32;

/// Neighboring blocks and their bounds, so that a name is compared only with the blocks near it.
struct Group<'a> {
    blocks: &'a [Placed],
    bounds: Rect,
}

impl<'a> Group<'a> {
    fn new(blocks: &'a [Placed]) -> Self {
        Group { blocks, bounds: blocks.iter().map(rect_of).fold(Rect::NOTHING, Rect::union) }
    }

    fn is_under(&self, rect: Rect) -> bool {
        let is_hit = |block: &Placed| block.look != Look::Alive && rect_of(block).intersects(rect);
        self.bounds.intersects(rect) && self.blocks.iter().any(is_hit)
    }
}

/// Paints the names. `taken` has the labels that are already painted.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette, names: &Names<'_>, mut taken: Vec<Rect>) {
    if picture.arrows.len() > MOST_ARROWS {
        return;
    }
    let is_dimmed = |index: usize| picture.past.as_ref().is_some_and(|past| !past.arrows.contains(&index));
    let mut candidates = Vec::from_iter(0..picture.arrows.len());
    candidates.retain(|index| has_name(&picture.arrows[*index]) && !is_dimmed(*index));
    // The messages of the selected finding come first.
    candidates.sort_by_key(|index| !picture.focus.arrows.contains(index));
    let groups = LazyCell::new(|| Vec::from_iter(picture.blocks.chunks(GROUP).map(Group::new)));
    for index in candidates.into_iter().take(MOST_CANDIDATES) {
        let arrow = &picture.arrows[index];
        let Some(name) = names(arrow) else { continue };
        let color = palette.fate(arrow.fate);
        let galley = painter.layout_no_wrap(name, FontId::proportional(SIZE), color);
        let is_free = |rect: &Rect| {
            painter.clip_rect().contains_rect(*rect)
                && !taken.iter().any(|other| other.intersects(*rect))
                && !covers_a_mark(picture, *rect)
                && !groups.iter().any(|group| group.is_under(*rect))
        };
        if let Some(rect) = places(arrow, galley.size().x, galley.size().y).find(is_free) {
            painter.galley(rect.min.round(), galley, color);
            taken.push(rect.expand2(vec2(GAP, 0.0)));
        }
    }
}

/// A reply belongs to the request before it, a merged arrow shows its count, and a stub has no room.
fn has_name(arrow: &Arrow) -> bool {
    let (from, to) = ends(arrow);
    !arrow.is_reply && arrow.piece.count == 1 && arrow.arrived && arrow.cut.is_none() && from.distance(to) >= SHORTEST
}

fn ends(arrow: &Arrow) -> (Pos2, Pos2) {
    (pos2(arrow.from.0, arrow.from.1), pos2(arrow.to.0, arrow.to.1))
}

/// The rectangles of this size that lie just beside `arrow`. The left comes first, because a reply is on the right.
fn places(arrow: &Arrow, width: f32, height: f32) -> impl Iterator<Item = Rect> {
    let (from, to) = ends(arrow);
    let way = to - from;
    // A slanted arrow would cross a name that is level with it, so there the name touches it with a corner.
    let is_steep = way.x.abs() * height / 2.0 < way.y.abs() * (GAP - 1.0);
    let (left, right) = match (is_steep, way.x * way.y > 0.0) {
        (true, _) => (Align2::RIGHT_CENTER, Align2::LEFT_CENTER),
        (false, true) => (Align2::RIGHT_TOP, Align2::LEFT_BOTTOM),
        (false, false) => (Align2::RIGHT_BOTTOM, Align2::LEFT_TOP),
    };
    let sides = [(left, -GAP), (right, GAP)];
    sides.into_iter().flat_map(move |(anchor, gap)| {
        ALONG.map(|along| anchor.anchor_size(from + way * along + vec2(gap, 0.0), vec2(width, height)))
    })
}

/// Whether a name in `rect` would cover an arrow or a marker.
fn covers_a_mark(picture: &Picture, rect: Rect) -> bool {
    let near = rect.expand(DISC);
    picture.arrows.iter().any(|arrow| crosses(ends(arrow), rect))
        || picture.bundles.iter().any(|it| crosses((pos2(it.x, it.y.0), pos2(it.x, it.y.1)), rect.expand(GAP)))
        || picture.markers.iter().any(|marker| near.contains(pos2(marker.disc.0, marker.disc.1)))
}

/// Whether the line passes through `rect`: their bounds overlap, and `rect` has corners on both sides of it.
fn crosses((from, to): (Pos2, Pos2), rect: Rect) -> bool {
    if !Rect::from_two_pos(from, to).intersects(rect) {
        return false;
    }
    let normal = (to - from).rot90();
    let corners = [rect.left_top(), rect.right_top(), rect.left_bottom(), rect.right_bottom()];
    let sides = corners.map(|corner| normal.dot(corner - from));
    sides.iter().any(|side| *side > 0.0) && sides.iter().any(|side| *side < 0.0)
}
