//! Paints messages as straight arrows on the timeline, colored by their outcome.
//!
//! A dropped message ends in a cross, an unanswered request in a question mark, and a reply that the caller did not
//! accept in a bar. An end that is on a hidden lane is drawn as a ring. An arrow passes behind the roles on its way.

use eframe::egui::Align2;
use eframe::egui::{Color32, FontId, Painter, Pos2, Rangef, Rect, Shape, Stroke, Vec2, pos2, vec2};

use super::blocks::rect_of;
use super::canvas::Canvas;
use super::focus::glow;
use crate::data::lane::Look;
use crate::data::scene::Fate;
use crate::render::colors::Palette;
use crate::render::layout::RowOf;
use crate::render::picture::{Arrow, Picture};

/// Above these counts, delivered messages and failed messages are drawn as haze: plain lines below the blocks, without
/// dashes or heads. The limit for failed messages is lower, because each hides more.
const MANY: usize = 300;
const MANY_WRONG: usize = 120;
/// Up to this many arrows are fully opaque. With more, they fade as far as they stay legible.
const FEW: f32 = 100.0;
/// More arrows than this merge into an area, which fades further, down to [`FAINTEST`].
const CROWD: f32 = 600.0;
const FAINTEST: f32 = 0.12;
const FAINTEST_WRONG: f32 = 0.3;
/// The opacities of delivered and of failed messages outside the causal past, when the user has asked to dim those.
const BACK: f32 = 0.3;
const BACK_WRONG: f32 = 0.6;
/// Collapsed peers may be close together. This is the scale of the heads and end marks of arrows between them.
const SMALL: f32 = 0.7;
/// A line that is thinner than a pixel is drawn paler, and so loses its contrast.
const THINNEST: f32 = 1.2;
/// Limits for the count labels of merged arrows: how many are drawn, how many candidates are examined, and the minimum
/// arrow length in points.
const MOST_COUNTS: usize = 12;
const MOST_CANDIDATES: usize = 60;
const COUNTED: f32 = 60.0;
/// The length of a head, and of dashes and the gaps between them, in points.
const HEAD: f32 = 7.0;
const DASH: (f32, f32) = (5.0, 3.0);

/// Which kinds of messages are so numerous that they are drawn below the blocks, so that roles and waits stay visible.
#[derive(Clone, Copy)]
struct Haze {
    ordinary: bool,
    wrong: bool,
}

impl Haze {
    fn of(arrows: &[Arrow]) -> Haze {
        let wrong = arrows.iter().filter(|arrow| !is_ordinary(arrow)).count();
        Haze { ordinary: arrows.len() - wrong > MANY, wrong: wrong > MANY_WRONG }
    }

    fn has(self, arrow: &Arrow) -> bool {
        if is_ordinary(arrow) { self.ordinary } else { self.wrong }
    }
}

fn is_ordinary(arrow: &Arrow) -> bool {
    !arrow.fate.is_wrong()
}

/// Paints the messages that are drawn as haze, with failed ones on top.
pub(super) fn haze(painter: &Painter, picture: &Picture, palette: Palette) {
    let haze = Haze::of(&picture.arrows);
    let stands_out = |place: usize| picture.focus.arrows.contains(&place) || picture.focus.effects.contains(&place);
    let is_unknown = |place: usize| picture.past.as_ref().is_some_and(|past| !past.arrows.contains(&place));
    for are_ordinary in [true, false] {
        let strength = strength(&picture.arrows, are_ordinary);
        let arrows = picture.arrows.iter().enumerate();
        for (place, arrow) in arrows.filter(|(_, arrow)| is_ordinary(arrow) == are_ordinary && haze.has(arrow)) {
            let strength = if is_unknown(place) { strength * BACK } else { strength };
            if let (false, Some((from, to))) = (stands_out(place), ends(painter, arrow)) {
                painter.line_segment([from, to], Stroke::new(1.0, palette.fate(arrow.fate).gamma_multiply(strength)));
            }
        }
    }
}

/// Paints the messages that are not haze. Failed ones are drawn over delivered ones, and the selected finding's on top.
/// Returns the areas of their labels.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) -> Vec<Rect> {
    let (arrows, focus) = (&picture.arrows, &picture.focus);
    let haze = Haze::of(arrows);
    let is_effect = |place: usize| focus.effects.contains(&place);
    let strength_of_ordinary = strength(arrows, true);
    let mut order: Vec<(bool, bool, usize)> = (0..arrows.len())
        .map(|place| (focus.arrows.contains(&place), !is_ordinary(&arrows[place]), place))
        .filter(|(is_in_focus, _, place)| *is_in_focus || is_effect(*place) || !haze.has(&arrows[*place]))
        .collect();
    order.sort_unstable();
    let severity = picture.markers.iter().find(|marker| marker.number.is_some()).map(|marker| marker.severity);
    let mut heads = Canvas::new(painter);
    let roles = roles(picture);
    let mut crowds = Vec::new();
    for (is_in_focus, is_wrong, place) in &order {
        let stands_out = *is_in_focus || is_effect(*place);
        let strength = match &picture.past {
            _ if stands_out => 1.0,
            Some(past) if !past.arrows.contains(place) && *is_wrong => BACK_WRONG,
            Some(past) if !past.arrows.contains(place) => BACK * strength_of_ordinary,
            None if !focus.lanes.is_empty() => Palette::legible_opacity(arrows[*place].fate),
            _ if *is_wrong => 1.0,
            _ => strength_of_ordinary,
        };
        if let Some(severity) = severity.filter(|_| stands_out) {
            glow(painter, &arrows[*place], palette.severity(severity), *is_in_focus);
        }
        let size = if is_over_roles(picture, &arrows[*place]) { SMALL } else { 1.0 };
        one(painter, &mut heads, &arrows[*place], (strength, size), order.len() <= MANY, &roles, palette);
        if is_crowd(&arrows[*place]) {
            crowds.push((&arrows[*place], size));
        }
    }
    heads.paint(painter);
    // Numbers come last, so that no arrow crosses them.
    for (arrow, size) in crowds {
        crowd(painter, arrow, size, palette);
    }
    counts(painter, picture, &order, palette)
}

/// The opacity of delivered messages, or of failed ones, which falls as their number grows.
fn strength(arrows: &[Arrow], are_ordinary: bool) -> f32 {
    let count = arrows.iter().filter(|arrow| is_ordinary(arrow) == are_ordinary).count();
    let count = count.max(1) as f32;
    let legible = Palette::legible_opacity(if are_ordinary { Fate::Arrived } else { Fate::Dropped });
    if count <= CROWD {
        return (FEW / count).clamp(legible, 1.0);
    }
    (legible * (CROWD / count).powi(2)).max(if are_ordinary { FAINTEST } else { FAINTEST_WRONG })
}

/// Whether the arrow starts on a group heading and, if it arrived, also ends on one.
fn is_over_roles(picture: &Picture, arrow: &Arrow) -> bool {
    let is_heading = |y: f32| {
        let mut rows = picture.rows.iter();
        rows.any(|row| matches!(row.of, RowOf::Group(_)) && row.top <= y && y <= row.top + row.height)
    };
    match arrow.cut {
        Some(cut) => is_heading(if cut.is_sender { arrow.to.1 } else { arrow.from.1 }),
        None => is_heading(arrow.from.1) && (!arrow.arrived || is_heading(arrow.to.1)),
    }
}

/// The endpoints of an arrow, or `None` if no part of it is visible.
fn ends(painter: &Painter, arrow: &Arrow) -> Option<(Pos2, Pos2)> {
    let (from, to) = (pos2(arrow.from.0, arrow.from.1), pos2(arrow.to.0, arrow.to.1));
    let is_seen =
        from.is_finite() && to.is_finite() && painter.clip_rect().intersects(Rect::from_two_pos(from, to).expand(1.0));
    is_seen.then_some((from, to))
}

fn one(
    painter: &Painter,
    heads: &mut Canvas,
    arrow: &Arrow,
    (strength, size): (f32, f32),
    may_have_gaps: bool,
    roles: &[Rect],
    palette: Palette,
) {
    let Some((from, to)) = ends(painter, arrow) else { return };
    let to = if arrow.arrived { to } else { from + (to - from) * size };
    let line = palette.message(arrow.fate, arrow.is_reply);
    let way = to - from;
    let direction = if way.length() > 0.5 { way.normalized() } else { Vec2::DOWN };
    let color = line.color.gamma_multiply(strength);
    let stroke = Stroke::new((width(arrow, strength) * size.sqrt()).max(THINNEST), color);
    let long = HEAD * size;
    let (is_sender_hidden, is_receiver_hidden) =
        (arrow.cut.is_some_and(|cut| cut.is_sender), arrow.cut.is_some_and(|cut| !cut.is_sender));
    let has_head = !is_receiver_hidden
        && arrow.arrived
        && (ends_well(arrow) || !matches!(arrow.fate, Fate::Dropped | Fate::Unanswered));
    let ends = if has_head { to - direction * long.min(way.length() * 0.6) } else { to };
    for part in parts_beside(roles, arrow, [from, ends]) {
        if line.dashed && may_have_gaps {
            painter.extend(Shape::dashed_line(&part, stroke, DASH.0, DASH.1));
        } else {
            painter.line_segment(part, stroke);
        }
    }
    if is_sender_hidden {
        ring(painter, from, size, color, palette.background());
    } else {
        heads.polygon(&square(from, 2.0 * size), color);
    }
    match arrow.fate {
        _ if is_receiver_hidden => ring(painter, to, size, color, palette.background()),
        // A merged arrow takes its color and its end mark from its worst message.
        Fate::Dropped if !ends_well(arrow) => cross(painter, to, size, color, palette.background()),
        Fate::Unanswered if !ends_well(arrow) => mark(painter, to, size, color, palette.background()),
        Fate::NotTaken | Fate::Late if !arrow.arrived => bar(painter, to, direction, 5.0 * size, stroke),
        // The arrival was not recorded, but nothing is known to have gone wrong, so there is no end mark.
        _ if !arrow.arrived => {}
        _ => head(painter, to, direction, long.min(way.length().max(3.0)), color),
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
        if role.x_range().intersects(Rangef::new(above.x.min(below.x), above.x.max(below.x))) {
            parts.push([start, above]);
            start = below;
        }
    }
    parts.push([start, bottom]);
    parts
}

/// Whether the arrow represents several undelivered messages.
fn is_crowd(arrow: &Arrow) -> bool {
    let is_lost = !arrow.arrived && matches!(arrow.fate, Fate::Dropped | Fate::Unanswered);
    is_lost && arrow.piece.count.saturating_add(arrow.others) > 1
}

/// Draws their count to the right of its end mark.
fn crowd(painter: &Painter, arrow: &Arrow, size: f32, palette: Palette) {
    let Some((from, to)) = ends(painter, arrow) else { return };
    let at = from + (to - from) * size;
    let count = arrow.piece.count.saturating_add(arrow.others);
    let color = palette.message(arrow.fate, arrow.is_reply).color;
    let galley = painter.layout_no_wrap(count.to_string(), FontId::proportional(10.0), color);
    let rect = Align2::LEFT_CENTER.anchor_size(at + vec2(7.0 * size.sqrt(), 0.0), galley.size());
    painter.rect_filled(rect.shrink2(vec2(-1.0, 1.0)), 2.0, palette.background());
    painter.galley(rect.min.round(), galley, color);
}

/// Whether the arrow is a single message that arrived. A merged arrow shows its worst outcome instead.
fn ends_well(arrow: &Arrow) -> bool {
    arrow.arrived && arrow.piece.count <= 1
}

/// Draws a bar across the end of a reply that was not accepted.
fn bar(painter: &Painter, at: Pos2, direction: Vec2, half: f32, stroke: Stroke) {
    let side = direction.rot90() * half;
    painter.line_segment([at - side, at + side], stroke);
}

/// The line width. A merged arrow gets thicker with its number of messages, unless it is faint.
fn width(arrow: &Arrow, strength: f32) -> f32 {
    let alone = if is_ordinary(arrow) { THINNEST } else { 1.7 };
    if arrow.piece.count > 1 && strength > 0.5 {
        (alone + 0.4 * (arrow.piece.count as f32).log2()).min(4.0)
    } else {
        alone
    }
}

fn square(at: Pos2, half: f32) -> [Pos2; 4] {
    [at + vec2(-half, -half), at + vec2(half, -half), at + vec2(half, half), at + vec2(-half, half)]
}

pub(super) fn head(painter: &Painter, at: Pos2, direction: Vec2, length: f32, color: Color32) {
    let (back, side) = (at - direction * length, direction.rot90() * (length * 0.42));
    painter.add(Shape::convex_polygon(vec![at, back + side, back - side], color, Stroke::NONE));
}

/// Draws the ring that marks an end on a hidden lane.
fn ring(painter: &Painter, at: Pos2, size: f32, color: Color32, ground: Color32) {
    circle(painter, at, 3.0 * size.sqrt(), ground, Stroke::new(1.2, color));
}

/// A circle with an outline, as two discs. Each is one textured rectangle, whereas a stroke takes dozens of triangles.
pub(super) fn circle(painter: &Painter, at: Pos2, radius: f32, fill: Color32, outline: Stroke) {
    painter.circle_filled(at, radius + outline.width, outline.color);
    painter.circle_filled(at, radius, fill);
}

pub(super) fn cross(painter: &Painter, at: Pos2, size: f32, color: Color32, ground: Color32) {
    for (width, color) in [(4.5, ground), (2.2, color)] {
        for arm in [vec2(4.5, 4.5), vec2(4.5, -4.5)].map(|arm| arm * size) {
            painter.line_segment([at - arm, at + arm], Stroke::new(width * size.sqrt(), color));
        }
    }
}

fn mark(painter: &Painter, at: Pos2, size: f32, color: Color32, ground: Color32) {
    let size = size.sqrt();
    circle(painter, at, 6.0 * size, ground, Stroke::new(1.2, color));
    painter.text(at, Align2::CENTER_CENTER, "?", FontId::proportional(11.0 * size), color);
}

/// Labels merged arrows with their message counts, where that covers nothing. Failed and large ones have priority.
fn counts(painter: &Painter, picture: &Picture, shown: &[(bool, bool, usize)], palette: Palette) -> Vec<Rect> {
    let bundles = shown.iter().map(|(_, is_wrong, place)| (*is_wrong, &picture.arrows[*place]));
    let mut bundles: Vec<(bool, &Arrow)> = bundles.filter(|(_, arrow)| arrow.piece.count > 1).collect();
    bundles.sort_by_key(|(is_wrong, arrow)| std::cmp::Reverse((*is_wrong, arrow.piece.count)));
    let mut taken: Vec<Rect> = Vec::new();
    for (_, arrow) in bundles.into_iter().take(MOST_CANDIDATES) {
        if taken.len() >= MOST_COUNTS {
            break;
        }
        taken.extend(count(painter, picture, arrow, &taken, palette));
    }
    taken
}

fn count(painter: &Painter, picture: &Picture, arrow: &Arrow, taken: &[Rect], palette: Palette) -> Option<Rect> {
    let (from, to) = ends(painter, arrow).filter(|(from, to)| (*to - *from).length() >= COUNTED)?;
    let color = palette.fate(arrow.fate);
    let galley = painter.layout_no_wrap(format!("{}×", arrow.piece.count), FontId::proportional(11.0), color);
    let rect = Align2::CENTER_CENTER.anchor_size(from + (to - from) * 0.5, galley.size()).expand2(vec2(3.0, 1.0));
    let room = rect.expand(4.0);
    let hides_block = picture.blocks.iter().any(|block| {
        block.look != Look::Alive
            && block.left < room.right()
            && room.left() < block.right
            && block.top < room.bottom()
            && room.top() < block.bottom
    });
    let hides_marker = picture.markers.iter().any(|marker| room.expand(8.0).contains(pos2(marker.at.0, marker.at.1)));
    let hides = hides_block || hides_marker || taken.iter().any(|other| other.intersects(room));
    if hides || !painter.clip_rect().contains_rect(rect) {
        return None;
    }
    painter.rect_filled(rect, 3.0, palette.background());
    painter.galley(rect.shrink2(vec2(3.0, 1.0)).min.round(), galley, color);
    Some(rect)
}
