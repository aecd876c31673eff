//! Puts the labels of the lanes where no line crosses them. They are painted after all lines, each on its own backing,
//! so a label that finds no such place hides the line.

use std::sync::Arc;

use eframe::egui::{Color32, Galley, Painter, Pos2, Rangef, Rect, pos2, vec2};

use super::{arrows, focus};
use crate::render::colors::Palette;
use crate::render::picture::Picture;

/// How far the backing of a label extends to each side, in points.
pub(super) const BACKING: f32 = 3.0;
/// The distance that a label keeps from the middle of a line, so that its backing hides none of it.
const CLEARANCE: f32 = BACKING + 3.0;

/// The end of its room that a label prefers.
#[derive(Clone, Copy)]
pub(super) enum Side {
    Left,
    Right,
}

/// Writes the labels of one frame.
pub(super) struct Writer<'a> {
    pub(super) painter: &'a Painter,
    pub(super) picture: &'a Picture,
    pub(super) palette: Palette,
    /// The cursor, the arrows, the links between witnesses and the edges of breaks.
    lines: Vec<[Pos2; 2]>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(painter: &'a Painter, picture: &'a Picture, palette: Palette, cursor: Option<f32>) -> Self {
        let strip = painter.clip_rect();
        let breaks = picture.breaks.iter().flat_map(|one| [one.left, one.right]);
        let verticals = cursor.into_iter().chain(breaks).map(|x| [pos2(x, strip.top()), pos2(x, strip.bottom())]);
        let lines = verticals.chain(picture.arrows.iter().map(arrows::ends)).chain(focus::lines(picture));
        Writer { painter, picture, palette, lines: lines.collect() }
    }

    /// Whether a line passes through `area`.
    pub(super) fn is_crossed(&self, area: Rect) -> bool {
        self.crossings(area).next().is_some()
    }

    /// Writes `text` in `room`, as near to `side` as it is not crossed, and returns its area. The backing has the color
    /// `ground`, as shaded there. It also covers patterns and the edges of shades, so the contrast depends on two known
    /// colors only.
    pub(super) fn put(&self, room: Rect, side: Side, text: Arc<Galley>, (color, ground): (Color32, Color32)) -> Rect {
        let to_pixel = |at: f32| (at * self.painter.pixels_per_point()).round() / self.painter.pixels_per_point();
        let left = self.clear_place(room, side, text.size().x).unwrap_or(match side {
            Side::Left => room.left(),
            Side::Right => room.right() - text.size().x,
        });
        let area = Rect::from_min_size(pos2(left, to_pixel(room.center().y - text.size().y / 2.0)), text.size());
        let shade = self.picture.shade_at(area.center().x, area.center().y);
        let ground = shade.map_or(ground, |shade| ground.blend(self.palette.shade(shade.coverage)));
        // It has the full height, because the rest of a line would look like a comma.
        let backing = Rect::from_x_y_ranges(area.x_range().expand(BACKING), room.y_range());
        self.painter.rect_filled(backing.intersect(room.expand2(vec2(1.0, -1.0))), 0.0, ground);
        self.painter.galley_with_override_text_color(area.min, text, Palette::legible(color, ground));
        area
    }

    /// The left edge of a label of this `width`, if `room` has a place where no line crosses it.
    pub(super) fn clear_place(&self, room: Rect, side: Side, width: f32) -> Option<f32> {
        // The ends of an arrow touch the edge of a role without crossing it.
        let mut crossed = Vec::from_iter(self.crossings(room.shrink2(vec2(0.0, 1.0))).map(|x| x.expand(CLEARANCE)));
        crossed.sort_by(|one, other| one.min.total_cmp(&other.min));
        let mut left = room.left();
        let gaps = crossed.into_iter().chain([Rangef::point(room.right())]).map(|next| {
            let gap = Rangef::new(left, next.min);
            left = left.max(next.max);
            gap
        });
        let mut fitting = gaps.filter(|gap| gap.span() >= width);
        match side {
            Side::Left => fitting.next().map(|gap| gap.min),
            Side::Right => fitting.last().map(|gap| gap.max - width),
        }
    }

    /// The horizontal extent of each line within `area`.
    fn crossings(&self, area: Rect) -> impl Iterator<Item = Rangef> {
        let near = self.lines.iter().filter(move |[from, to]| Rect::from_two_pos(*from, *to).intersects(area));
        near.map(move |line| extent(*line, area.y_range())).filter(move |x| x.intersects(area.x_range()))
    }
}

/// The horizontal extent of the part of a line that lies between two `heights`.
pub(super) fn extent([from, to]: [Pos2; 2], heights: Rangef) -> Rangef {
    let is_level = (to.y - from.y).abs() < 1.0;
    let x_at = |y: f32| from.lerp(to, ((y - from.y) / (to.y - from.y)).clamp(0.0, 1.0)).x;
    let [one, other] = if is_level { [from.x, to.x] } else { [heights.min, heights.max].map(x_at) };
    Rangef::new(one.min(other), one.max(other))
}
