//! Writes the outcome or the name of each message beside its arrow, where that covers nothing.

use eframe::egui::{Align2, Color32, FontId, Painter, Pos2, Rect, Stroke, Vec2, pos2, vec2};

use super::arrows::{CROSS, ends, is_in_rows};
use super::blocks::rect_of;
use super::writer::{Side, Writer, extent};
use crate::data::lane::Look;
use crate::render::picture::{Arrow, DISC, Placed, Reason};

/// Returns the caption of an arrow, if it has one.
pub(crate) type Names<'a> = dyn Fn(&Arrow) -> Option<String> + 'a;

/// Among more arrows than this, only those of the selection get a caption.
const FEW: usize = 24;
/// How many arrows try to place their caption in one frame.
const MOST_CANDIDATES: usize = 40;
/// The font size, and the distance from the arrow, in points.
const SIZE: f32 = 11.0;
const GAP: f32 = 4.0;
/// The vertical distances from the callee that are tried, in points.
const DISTANCES: [f32; 6] = [9.0, 13.0, 17.0, 22.0, 28.0, 36.0];

/// The horizontal distances that are tried for a message of the selection, if other arrows are next to it.
const ASIDE: [f32; 5] = [0.0, 24.0, 48.0, 96.0, 144.0];
/// The opacity of the line from such a caption to its arrow.
const JOINING: f32 = 0.5;

/// The space around the point where an arrow leaves the view, in which that gets its label.
const AROUND_EXIT: Vec2 = vec2(320.0, 56.0);

/// Paints the captions. One gives way to the cursor only if it has another place.
pub(super) fn paint(writer: &Writer<'_>, names: &Names<'_>) {
    let Writer { painter, picture, palette, .. } = *writer;
    let is_dimmed = |index: usize| picture.past.as_ref().is_some_and(|past| !past.arrows.contains(&index));
    let is_wanted =
        |arrow: &Arrow| arrow.cut.is_none() && (arrow.reason != Reason::InView || picture.arrows.len() <= FEW);
    let arrows = picture.arrows.iter().enumerate().filter(|(index, arrow)| is_wanted(arrow) && !is_dimmed(*index));
    let mut candidates = Vec::from_iter(arrows.map(|(_, arrow)| arrow));
    candidates.retain(|arrow| is_in_rows(painter, if arrow.leg.is_reply { arrow.from } else { arrow.to }));
    if candidates.is_empty() {
        return;
    }
    candidates.sort_by_key(|arrow| (arrow.reason, !arrow.leg.fate.is_lost(), !arrow.leg.is_reply));
    let is_solid = |block: &&Placed| block.look != Look::Alive && block.bottom - block.top > GAP;
    let mut taken = Vec::from_iter(picture.blocks.iter().filter(is_solid).map(rect_of));
    taken.extend(
        picture
            .markers
            .iter()
            .map(|marker| Rect::from_center_size(pos2(marker.disc.0, marker.disc.1), Vec2::splat(2.0 * DISC))),
    );
    taken.extend(picture.exits.iter().map(|exit| Rect::from_center_size(pos2(exit.at.0, exit.at.1), AROUND_EXIT)));
    for arrow in candidates.into_iter().take(MOST_CANDIDATES) {
        let Some(name) = names(arrow) else { continue };
        let color =
            if arrow.leg.fate.is_lost() { palette.loss() } else { palette.message(arrow.reason != Reason::InView) };
        let galley = painter.layout_no_wrap(name, FontId::proportional(SIZE), color);
        let is_free = |rect: &Rect| {
            painter.clip_rect().contains_rect(*rect)
                && !picture.arrows.iter().any(|other| crosses(ends(other), rect.expand2(vec2(CROSS, 0.0))))
                && !taken.iter().any(|other| other.intersects(*rect))
        };
        let (size, distances) =
            (galley.size(), if arrow.reason == Reason::Selected { &ASIDE[..] } else { &ASIDE[..1] });
        let mut free = distances.iter().flat_map(|aside| places(arrow, size, *aside)).filter(is_free).peekable();
        let first = free.peek().copied();
        if let Some(rect) = free.find(|rect| !writer.is_crossed(*rect)).or(first) {
            writer.put(rect.expand2(vec2(0.0, 1.0)), Side::Left, galley, (color, palette.background()));
            taken.push(rect.expand2(vec2(GAP, 0.0)));
            join(painter, rect, arrow, color);
        }
    }
}

/// Draws a line from a `caption` that was set aside to its arrow. It would otherwise seem to describe another time.
fn join(painter: &Painter, caption: Rect, arrow: &Arrow, color: Color32) {
    let y = caption.center().y.round();
    let beside = extent(ends(arrow), caption.y_range());
    let distance = (beside.min - caption.right()).max(caption.left() - beside.max);
    if distance > ASIDE[1] {
        let edge = caption.x_range().expand(GAP).clamp(beside.center());
        painter
            .line_segment([pos2(edge, y), pos2(beside.center(), y)], Stroke::new(1.0, color.gamma_multiply(JOINING)));
    }
}

/// The rectangles of this size beside `arrow`, near the callee. A request prefers the left, and a reply the right.
fn places(arrow: &Arrow, size: Vec2, aside: f32) -> impl Iterator<Item = Rect> {
    let [from, to] = ends(arrow);
    let (start, way) = if arrow.leg.is_reply { (from, to - from) } else { (to, from - to) };
    let x_at = move |y: f32| start.x + way.x * ((y - start.y).abs() / way.y.abs().max(1.0)).min(1.0);
    let along = DISTANCES.into_iter().filter(move |distance| *distance <= way.y.abs());
    // The caption of a message that never arrived belongs next to its end.
    let heights = arrow
        .leg
        .to
        .is_none()
        .then_some(to.y)
        .into_iter()
        .chain(along.map(move |distance| start.y + distance.copysign(way.y)));
    let is_reply = arrow.leg.is_reply;
    heights.flat_map(move |y| {
        let edges = [x_at(y - size.y / 2.0), x_at(y + size.y / 2.0)];
        let left = Align2::RIGHT_CENTER.anchor_size(pos2(edges[0].min(edges[1]) - CROSS - GAP - aside, y), size);
        let right = Align2::LEFT_CENTER.anchor_size(pos2(edges[0].max(edges[1]) + CROSS + GAP + aside, y), size);
        if is_reply { [right, left] } else { [left, right] }
    })
}

/// Whether the line passes through `rect`: their bounds overlap, and `rect` has corners on both sides of it.
pub(crate) fn crosses([from, to]: [Pos2; 2], rect: Rect) -> bool {
    if !Rect::from_two_pos(from, to).intersects(rect) {
        return false;
    }
    let normal = (to - from).rot90();
    let corners = [rect.left_top(), rect.right_top(), rect.left_bottom(), rect.right_bottom()];
    let sides = corners.map(|corner| normal.dot(corner - from));
    sides.iter().any(|side| *side > 0.0) && sides.iter().any(|side| *side < 0.0)
}
