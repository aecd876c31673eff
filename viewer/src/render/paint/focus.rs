//! Paints the highlighting of the selected finding. Unrelated rows are dimmed, the finding's blocks get frames, and
//! lines connect each waiter to the lock's holder, or the two accesses of a data race.

use eframe::egui::{Color32, Painter, Pos2, Rect, Shape, Stroke, pos2, vec2};

use super::blocks::rect_of;
use super::canvas::Canvas;
use crate::render::colors::Palette;
use crate::render::layout::RowOf;
use crate::render::picture::{Arrow, DISC, Link, Picture};

/// The remaining opacity of dimmed content.
pub(super) const BACK: f32 = 0.55;
/// The length of a link's arrowhead and the radius of its corner, in points.
const HEAD: f32 = 9.0;
const ROUND: f32 = 8.0;
/// The opacity of the highlight under the finding's messages, and under those of its effects.
const GLOW: f32 = 0.25;
const GLOW_OF_EFFECTS: f32 = 0.15;
/// A frame would fill a block that is lower than this many points, such as the strip of a task's holds.
const LOWEST_FRAMED: f32 = 8.0;

/// Dims the rows that are unrelated to the finding.
pub(super) fn dim(painter: &Painter, picture: &Picture, palette: Palette) {
    if picture.focus.lanes.is_empty() {
        return;
    }
    let strip = painter.clip_rect();
    let mut canvas = Canvas::new(painter);
    let veil = palette.background().gamma_multiply(1.0 - BACK);
    let shown = picture.blocks.iter().map(|block| (block.top, block.lane));
    let heading = |row: &crate::render::picture::Row| {
        let mut inside = shown.clone().filter(|(top, _)| row.top <= *top && *top < row.top + row.height);
        inside.next().is_some_and(|(_, lane)| picture.focus.steps_back(lane))
    };
    for row in &picture.rows {
        let is_back = match row.of {
            RowOf::Lane(lane) => picture.focus.steps_back(lane as u32),
            RowOf::Group(_) => heading(row),
        };
        if is_back {
            canvas.rect(Rect::from_min_size(pos2(strip.left(), row.top), vec2(strip.width(), row.height)), veil);
        }
    }
    canvas.paint(painter);
}

/// The meaning of a link between two events.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LinkKind {
    /// One event waits for what the other began.
    Waits,
    /// Like `Waits`, but for an effect of the finding. It is drawn thinner.
    EffectWaits,
    /// The two accesses of a data race. It has no arrowhead.
    Races,
}

/// Paints frames around the blocks that witnesses began, and the links for waits and data races.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) {
    let Some(severity) = picture.markers.iter().find(|marker| marker.number.is_some()).map(|marker| marker.severity)
    else {
        return;
    };
    let color = palette.severity(severity);
    let mut frames = Canvas::new(painter);
    let cited = picture.focus.blocks.iter().filter_map(|place| picture.blocks.get(*place)).map(rect_of);
    for block in cited.filter(|block| block.height() >= LOWEST_FRAMED) {
        frames.frame(block, 1.0, color);
    }
    frames.paint(painter);
    for (from, to, kind) in links(picture) {
        link(painter, from, to, (color, kind), palette);
    }
}

/// The links with their ends. An end is the middle and the radius of its witness's disc.
fn links(picture: &Picture) -> impl Iterator<Item = ((Pos2, f32), (Pos2, f32), LinkKind)> {
    let place = |event, at: (f32, f32)| {
        let witness = picture.markers.iter().find(|marker| marker.number.is_some() && marker.event == event);
        witness.map_or((pos2(at.0, at.1), 0.0), |marker| (pos2(marker.disc.0, marker.disc.1), DISC))
    };
    let focus = &picture.focus;
    let lists = [
        (&focus.effect_links, LinkKind::EffectWaits),
        (&focus.links, LinkKind::Waits),
        (&focus.races, LinkKind::Races),
    ];
    let links = lists.into_iter().flat_map(|(links, kind)| links.iter().map(move |link| (link, kind)));
    links.map(move |(Link { from, to, from_at, to_at }, kind)| (place(*from, *from_at), place(*to, *to_at), kind))
}

/// The straight parts of all links.
pub(super) fn lines(picture: &Picture) -> impl Iterator<Item = [Pos2; 2]> {
    links(picture).flat_map(|((from, _), (to, _), _)| [[from, pos2(to.x, from.y)], [pos2(to.x, from.y), to]])
}

/// Paints a wide, pale highlight under a message of the finding (`is_own`), or a weaker one under a message of its
/// effect.
pub(super) fn glow(painter: &Painter, arrow: &Arrow, color: Color32, is_own: bool) {
    let ends = [pos2(arrow.from.0, arrow.from.1), pos2(arrow.to.0, arrow.to.1)];
    let strength = if is_own { GLOW } else { GLOW_OF_EFFECTS };
    painter.line_segment(ends, Stroke::new(4.0, color.gamma_multiply(strength)));
}

/// Draws an arrow from a waiter's witness marker to the holder's. It runs back along the waiter's row and then up or
/// down, so it avoids the labels to the right of the markers.
fn link(painter: &Painter, from: (Pos2, f32), to: (Pos2, f32), (color, kind): (Color32, LinkKind), palette: Palette) {
    let ((from, from_radius), (to, to_radius)) = (from, to);
    if (to - from).length() <= from_radius + to_radius + 2.0 {
        return;
    }
    let corner = pos2(to.x, from.y);
    let is_straight = (to - corner).length() <= to_radius + HEAD || (from - corner).length() <= from_radius + 2.0;
    let corner = if is_straight { from } else { corner };
    let direction = (to - corner).normalized();
    let end = to - direction * (to_radius + 1.0);
    let head = HEAD.min((end - corner).length());
    let neck = if kind == LinkKind::Races { end } else { end - direction * head * 0.8 };
    let path = if is_straight {
        vec![from + direction * from_radius, neck]
    } else {
        let back = (corner - from).normalized();
        let round = ROUND.min((corner - from).length() / 2.0).min((neck - corner).length() / 2.0);
        let bend = corner + (direction - back) * (round * 0.3);
        vec![from + back * from_radius, corner - back * round, bend, corner + direction * round, neck]
    };
    let is_own = kind != LinkKind::EffectWaits;
    painter.add(Shape::line(path.clone(), Stroke::new(4.0, palette.background())));
    painter.add(Shape::line(path, Stroke::new(if is_own { 2.0 } else { 1.2 }, color)));
    if kind == LinkKind::Races {
        return;
    }
    let side = direction.rot90() * (head * 0.45);
    let back = end - direction * head;
    painter.add(Shape::convex_polygon(vec![end, back + side, back - side], color, Stroke::NONE));
}
