//! Paints the causal past of the selected event. It dims everything that did not happen before the event, and draws the
//! chain of steps between tasks that led to it.

use eframe::egui::{Color32, Painter, Pos2, Rect, Shape, Stroke, pos2};

use super::canvas::Canvas;
use super::focus::BACK;
use crate::render::colors::Palette;
use crate::render::picture::{Picture, Stop};

/// The radius of the dots at the chain's events, and the length of an arrowhead, in points.
const DOT: f32 = 3.0;
const HEAD: f32 = 8.0;
/// The factor by which the chain fades with each earlier step between tasks, and the minimum opacity.
const FADES: f32 = 0.75;
const FAINTEST: f32 = 0.3;
/// Steps shorter than this many points get no arrowhead.
const SHORT: f32 = 14.0;

/// Dims everything outside the selected event's causal past.
pub(super) fn dim(painter: &Painter, picture: &Picture, palette: Palette) {
    let Some(past) = &picture.past else { return };
    let strip = painter.clip_rect();
    let veil = palette.background().gamma_multiply(1.0 - BACK);
    let mut canvas = Canvas::new(painter);
    for [left, top, right, bottom] in &past.unknown {
        canvas.rect(Rect::from_min_max(pos2(*left, *top), pos2(*right, *bottom)).intersect(strip), veil);
    }
    canvas.paint(painter);
}

/// Paints the causal chain, with a dot at each event. The latest steps matter most, so earlier ones fade, and a long
/// chain hides little.
pub(super) fn way(painter: &Painter, picture: &Picture, palette: Palette) {
    let (ground, color) = (palette.background(), palette.accent());
    let at = |stop: &Stop| pos2(stop.at.0, stop.at.1);
    let steps = picture.way.windows(2).scan(1.0_f32, |strength, pair| {
        let shown = *strength;
        *strength = if pair[0].is_told { (shown * FADES).max(FAINTEST) } else { shown };
        Some((&pair[1], &pair[0], shown))
    });
    let steps: Vec<(&Stop, &Stop, f32)> = steps.collect();
    for (from, to, strength) in steps.iter().rev() {
        let ends = [at(from), at(to)];
        let color = color.gamma_multiply(*strength);
        painter.line_segment(ends, Stroke::new(4.0, ground.gamma_multiply(*strength)));
        painter.line_segment(ends, Stroke::new(if to.is_told { 1.0 + strength } else { 1.2 }, color));
        if to.is_told && (ends[1] - ends[0]).length() >= SHORT {
            head(painter, ends, color);
        }
        painter.circle(ends[0], DOT, color, Stroke::new(1.0, ground));
    }
    if let Some((_, last, _)) = steps.first() {
        painter.circle(at(last), DOT, color, Stroke::new(1.0, ground));
    }
}

fn head(painter: &Painter, [from, to]: [Pos2; 2], color: Color32) {
    let direction = (to - from).normalized();
    let tip = to - direction * DOT;
    let (back, side) = (tip - direction * HEAD, direction.rot90() * (HEAD * 0.42));
    painter.add(Shape::convex_polygon(vec![tip, back + side, back - side], color, Stroke::NONE));
}
