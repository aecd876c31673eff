//! Paints messages as straight arrows on the timeline. A reply is dashed, and a lost message ends in a red cross. Another
//! that never arrived has no head. An arrow passes behind the roles on its way.

use eframe::egui::{Color32, Painter, Pos2, Rangef, Rect, Shape, Stroke, Vec2, pos2, vec2};

use super::blocks::rect_of;
use super::focus::glow;
use crate::render::colors::Palette;
use crate::render::picture::{Arrow, Picture, Reason};

/// The opacity of a message outside the causal past, when the user has asked to dim those.
const BACK: f32 = 0.35;
/// The widths of an arrow of the selection and of another, in points.
const SELECTED_WIDTH: f32 = 1.4;
const WIDTH: f32 = 1.0;
/// The length of a head, of dashes and the gaps between them, and half the width of a cross, in points.
const HEAD: f32 = 7.0;
const DASH: (f32, f32) = (4.0, 3.0);
pub(super) const CROSS: f32 = 3.5;
/// An arrow that a role would hide for more points than this is drawn over it, because it would seem to end there.
const MOST_HIDDEN: f32 = 60.0;

/// Paints the arrows, with those of the selection on top.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) {
    if picture.arrows.is_empty() {
        return;
    }
    let severity = picture.markers.iter().find(|marker| marker.number.is_some()).map(|marker| marker.severity);
    let roles = roles(picture);
    let seen = || picture.arrows.iter().enumerate().rev().filter(|(_, arrow)| is_seen(painter, arrow));
    let opacity = |place: usize| match &picture.past {
        Some(past) if !past.arrows.contains(&place) => BACK,
        _ => 1.0,
    };
    for (place, arrow) in seen() {
        if let Some(severity) = severity.filter(|_| matches!(arrow.reason, Reason::Witness | Reason::Effect)) {
            glow(painter, arrow, palette.severity(severity), arrow.reason == Reason::Witness);
        }
        let is_selected = arrow.reason != Reason::InView;
        let color = palette.message(is_selected).gamma_multiply(opacity(place));
        line(painter, arrow, Stroke::new(if is_selected { SELECTED_WIDTH } else { WIDTH }, color), &roles);
    }
    // The requests of a broadcast lie on one line, which must not cover their crosses.
    for (place, arrow) in seen().filter(|(_, arrow)| arrow.leg.fate.is_lost() && is_in_rows(painter, arrow.to)) {
        cross(painter, ends(arrow)[1], palette.loss().gamma_multiply(opacity(place)), palette.background());
    }
}

pub(super) fn ends(arrow: &Arrow) -> [Pos2; 2] {
    [pos2(arrow.from.0, arrow.from.1), pos2(arrow.to.0, arrow.to.1)]
}

/// Whether an end of an arrow is in view. One that is scrolled away lies on the edge, next to the row of another peer.
pub(super) fn is_in_rows(painter: &Painter, (_, y): (f32, f32)) -> bool {
    painter.clip_rect().top() < y && y < painter.clip_rect().bottom()
}

fn is_seen(painter: &Painter, arrow: &Arrow) -> bool {
    let [from, to] = ends(arrow);
    from.is_finite() && to.is_finite() && painter.clip_rect().intersects(Rect::from_two_pos(from, to).expand(1.0))
}

fn line(painter: &Painter, arrow: &Arrow, stroke: Stroke, roles: &[Rect]) {
    let [from, to] = ends(arrow);
    let way = to - from;
    let direction = if way.length() > 0.5 { way.normalized() } else { Vec2::DOWN };
    let has_head = arrow.leg.to.is_some() && arrow.cut.is_none_or(|cut| cut.is_sender);
    let neck = if has_head { to - direction * HEAD.min(way.length() * 0.6) } else { to };
    for part in parts_beside(roles, arrow, [from, neck]) {
        if arrow.leg.is_reply {
            painter.extend(Shape::dashed_line(&part, stroke, DASH.0, DASH.1));
        } else {
            painter.line_segment(part, stroke);
        }
    }
    if has_head {
        head(painter, to, direction, HEAD.min(way.length().max(3.0)), stroke.color);
    }
}

/// The area of each peer's roles, from top to bottom.
fn roles(picture: &Picture) -> Vec<Rect> {
    let mut roles: Vec<Rect> = Vec::new();
    for block in picture.blocks.iter().filter(|block| block.look.is_role()).map(rect_of) {
        match roles.last_mut() {
            Some(last) if last.y_range() == block.y_range() => *last = last.union(block),
            _ => roles.push(block),
        }
    }
    roles
}

/// The parts of the `line` of an arrow that are not behind `roles`, from top to bottom.
fn parts_beside(roles: &[Rect], arrow: &Arrow, line: [Pos2; 2]) -> Vec<[Pos2; 2]> {
    let [top, bottom] = if line[0].y <= line[1].y { line } else { [line[1], line[0]] };
    let at = |y: f32| top.lerp(bottom, ((y - top.y) / (bottom.y - top.y)).clamp(0.0, 1.0));
    let mut parts = Vec::new();
    let mut start = top;
    for role in roles.iter().filter(|role| arrow.passes(role.top(), role.bottom())) {
        let [above, below] = [role.top(), role.bottom()].map(at);
        let behind = Rangef::new(above.x.min(below.x), above.x.max(below.x));
        if behind.span() <= MOST_HIDDEN && role.x_range().intersects(behind) {
            parts.push([start, above]);
            start = below;
        }
    }
    parts.push([start, bottom]);
    parts
}

pub(super) fn head(painter: &Painter, at: Pos2, direction: Vec2, length: f32, color: Color32) {
    let (back, side) = (at - direction * length, direction.rot90() * (length * 0.42));
    painter.add(Shape::convex_polygon(vec![at, back + side, back - side], color, Stroke::NONE));
}

/// A circle with an outline, as two discs. Each is one textured rectangle, whereas a stroke takes dozens of triangles.
pub(super) fn circle(painter: &Painter, at: Pos2, radius: f32, fill: Color32, outline: Stroke) {
    painter.circle_filled(at, radius + outline.width, outline.color);
    painter.circle_filled(at, radius, fill);
}

/// The end of a lost message.
pub(super) fn cross(painter: &Painter, at: Pos2, color: Color32, ground: Color32) {
    for (width, color) in [(4.5, ground), (1.8, color)] {
        for arm in [vec2(CROSS, CROSS), vec2(CROSS, -CROSS)] {
            painter.line_segment([at - arm, at + arm], Stroke::new(width, color));
        }
    }
}
