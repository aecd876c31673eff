//! Paints the time axis above the timeline, with its ticks and labels, and the dashed line that marks the end of the
//! trace.

use eframe::egui::{Align2, FontId, Painter, Rect, pos2};

use super::canvas::Canvas;
use crate::render::colors::Palette;
use crate::time::timescale::Tick;

/// Paints the axis itself into `rect`, above the strip. No label touches `taken`.
pub fn axis(painter: &Painter, rect: Rect, ticks: &[Tick], taken: &[Rect], palette: Palette) {
    let mut canvas = Canvas::new(painter);
    canvas.rect(rect, palette.background());
    canvas.horizontal(rect.x_range(), rect.bottom() - 1.0, 1.0, palette.separator());
    for tick in ticks {
        let high = if tick.label.is_empty() { 2.0 } else { 5.0 };
        canvas.rect(
            Rect::from_min_max(pos2(tick.x, rect.bottom() - high), pos2(tick.x + 1.0, rect.bottom())),
            palette.end(),
        );
    }
    canvas.paint(painter);
    for tick in ticks.iter().filter(|tick| !tick.label.is_empty()) {
        let galley = painter.layout_no_wrap(tick.label.clone(), FontId::proportional(11.0), palette.text_weak());
        let at = Align2::CENTER_TOP.anchor_size(pos2(tick.x, rect.top() + 3.0), galley.size());
        // Omit a label that would be clipped, because it could be misread.
        if rect.left() <= at.left() && at.right() <= rect.right() && !taken.iter().any(|other| other.intersects(at)) {
            painter.galley(at.min.round(), galley, palette.text_weak());
        }
    }
}

/// Paints the dashed line at the end of the trace.
pub(super) fn end(painter: &Painter, end: Option<f32>, palette: Palette) {
    let Some(x) = end else { return };
    let strip = painter.clip_rect();
    let mut canvas = Canvas::new(painter);
    let dashes = (strip.height() / 8.0).clamp(0.0, 2000.0) as u32;
    for dash in 0..dashes {
        let y = strip.top() + dash as f32 * 8.0;
        canvas.rect(Rect::from_min_max(pos2(x, y), pos2(x + 1.0, y + 4.0)), palette.border());
    }
    canvas.paint(painter);
}
