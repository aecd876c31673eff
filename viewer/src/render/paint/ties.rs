//! Paints the lines between tasks for spawns, joins, wakeups and handoffs. They are dotted and have small heads, so
//! that they are not mistaken for message arrows.

use eframe::egui::{Color32, Painter, Rect, pos2, vec2};

use super::canvas::Canvas;
use crate::render::colors::Palette;
use crate::render::picture::{Picture, TieLine};

/// The spacing and width of dots, and the length of an arrowhead, in points.
const STEP: f32 = 4.0;
const DOT: f32 = 1.5;
const HEAD: f32 = 5.0;
/// The maximum number of dots in a line.
const MOST_DOTS: f32 = 600.0;
/// The opacity of lines that are unrelated to the selection.
const OTHERS: f32 = 0.55;

/// Paints the lines between tasks, below the messages.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) {
    let mut canvas = Canvas::new(painter);
    let is_any_selected = picture.ties.iter().any(|tie| tie.is_own);
    for tie in &picture.ties {
        let strength = if tie.is_own || !is_any_selected { 1.0 } else { OTHERS };
        line(&mut canvas, tie, palette.tie().gamma_multiply(strength));
    }
    canvas.paint(painter);
}

fn line(canvas: &mut Canvas, tie: &TieLine, color: Color32) {
    let (from, to) = (pos2(tie.from.0, tie.from.1), pos2(tie.to.0, tie.to.1));
    let (way, clip) = (to - from, canvas.clip());
    if !way.length().is_finite() || way.length() < 1.0 {
        return;
    }
    let direction = way.normalized();
    // Draw dots only on the visible part, because a line may start far outside the view.
    let along = |x: f32| if way.x.abs() > 1.0 { ((x - from.x) / way.x).clamp(0.0, 1.0) } else { 0.0 };
    let is_long = way.x.abs() > 1.0;
    let (first, last) = if is_long { (along(clip.left()), along(clip.right())) } else { (0.0, 1.0) };
    let (first, last) = (first.min(last) * way.length(), first.max(last) * way.length() - HEAD);
    let dots = ((last - first) / STEP).clamp(0.0, MOST_DOTS) as u32;
    for dot in 0..=dots {
        let at = from + direction * (first + dot as f32 * STEP);
        canvas.rect(Rect::from_center_size(at, vec2(DOT, DOT)), color);
    }
    let (back, side) = (to - direction * HEAD, direction.rot90() * (HEAD * 0.5));
    if clip.contains(to) {
        canvas.polygon(&[to, back + side, back - side], color);
    }
}
