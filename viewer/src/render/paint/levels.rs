//! Paints a Raft peer's log progress as step lines over time. The log length is a pale area, the commit index is a
//! darker area, and the applied index is a dotted line.

use eframe::egui::{Rect, pos2};

use super::blocks::rect_of;
use super::canvas::Canvas;
use crate::data::lane::Look;
use crate::render::colors::{Fill, Palette};
use crate::render::picture::Placed;

/// The line width, in points.
const LINE: f32 = 1.5;
/// The spacing and the width of dots, in points.
const DOTS: f32 = 5.0;
const DOT: f32 = 2.0;
/// The maximum number of dots in a line.
const MOST_DOTS: u32 = 2_000;

/// The y coordinate of a block's line, raised so that the lowest level stays visible.
fn height_of(block: &Placed) -> f32 {
    block.filled_to().min(block.bottom - LINE)
}

/// Paints one step of a line. `before` is the previous step of the same line, if there is one.
pub(super) fn paint(canvas: &mut Canvas, block: &Placed, before: Option<&Placed>, fill: Fill, palette: Palette) {
    let (rect, y) = (rect_of(block), height_of(block));
    let line = fill.outline.unwrap_or(fill.color);
    if block.look == Look::Applied {
        let first = (rect.left() / DOTS).ceil();
        let dots = ((rect.right() - first * DOTS) / DOTS).ceil().clamp(0.0, MOST_DOTS as f32) as u32;
        for dot in 0..dots {
            let x = (first + dot as f32) * DOTS;
            canvas.rect(Rect::from_min_max(pos2(x, y), pos2(x + DOT, y + LINE)), line);
        }
        return;
    }
    canvas.rect(Rect::from_min_max(pos2(rect.left(), y), rect.max), fill.color);
    canvas.horizontal(rect.x_range(), y, LINE, line);
    let Some(from) = before.map(height_of) else { return };
    canvas.rect(Rect::from_min_max(pos2(rect.left(), y.min(from)), pos2(rect.left() + 1.0, y.max(from))), line);
    // A decreasing commit index indicates a bug, so mark it at full height.
    if block.look == Look::Committed && block.piece.grade > 0 {
        let color = palette.falls();
        canvas.vertical(rect.left(), rect.y_range(), 2.0, color);
        let (x, y) = (rect.left() + 1.0, rect.bottom());
        canvas.polygon(&[pos2(x - 5.0, y - 6.0), pos2(x + 5.0, y - 6.0), pos2(x, y)], color);
    }
}
