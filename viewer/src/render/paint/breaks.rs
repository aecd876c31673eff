//! Paints the breaks where the compressed time axis skips an idle period. Each is a band with torn edges across all
//! lanes, labeled with the length of the skipped time.

use eframe::egui::{Align2, FontId, Painter, Rect, Shape, Stroke, pos2, vec2};

use super::canvas::Canvas;
use crate::data::words;
use crate::render::colors::Palette;
use crate::render::picture::Break;

/// The opacity of a break over blocks that continue through it, such as a lock hold or a role.
const GROUND: f32 = 0.7;
/// The teeth of a torn edge, in points.
const TOOTH: (f32, f32) = (2.5, 6.0);
/// Narrower breaks have one torn edge in their middle.
const NARROW: f32 = 12.0;

/// Paints the breaks over the strip.
pub(super) fn paint(painter: &Painter, breaks: &[Break], palette: Palette) {
    let strip = painter.clip_rect();
    let mut grounds = Canvas::new(painter);
    for one in breaks {
        let rect = Rect::from_min_max(pos2(one.left, strip.top()), pos2(one.right, strip.bottom()));
        grounds.rect(rect, palette.panel().gamma_multiply(GROUND));
    }
    grounds.paint(painter);
    let stroke = Stroke::new(1.0, palette.text_weak().gamma_multiply(0.6));
    for one in breaks {
        if one.right - one.left < NARROW {
            painter.add(Shape::line(torn((one.left + one.right) / 2.0, strip), stroke));
        } else {
            // Do not draw a torn edge where the break continues out of view.
            let edges = [one.left, one.right].into_iter().filter(|x| strip.left() < *x && *x < strip.right());
            edges.for_each(|x| _ = painter.add(Shape::line(torn(x, strip), stroke)));
        }
    }
}

/// Labels the breaks at the bottom of the strip, which is usually empty.
pub(super) fn lengths(painter: &Painter, breaks: &[Break], palette: Palette) {
    let mut free = painter.clip_rect().left();
    for one in breaks {
        free = length(painter, one, free, palette).unwrap_or(free);
    }
}

/// A torn line from the top to the bottom of `strip`.
fn torn(x: f32, strip: Rect) -> Vec<eframe::egui::Pos2> {
    let teeth = (strip.height() / TOOTH.1).clamp(0.0, 4_000.0) as usize + 2;
    let corner = |tooth: usize| {
        let side = if tooth.is_multiple_of(2) { -TOOTH.0 } else { TOOTH.0 };
        pos2(x + side, strip.top() + tooth as f32 * TOOTH.1)
    };
    (0..teeth).map(corner).collect()
}

/// Labels a break with its duration, if the label fits to the right of `free`. Returns the next free x coordinate.
fn length(painter: &Painter, one: &Break, free: f32, palette: Palette) -> Option<f32> {
    let strip = painter.clip_rect();
    let galley = painter.layout_no_wrap(
        format!("{} idle", words::duration(one.length)),
        FontId::proportional(11.0),
        palette.text(),
    );
    let middle = pos2((one.left + one.right) / 2.0, strip.bottom() - 4.0);
    let rect = Align2::CENTER_BOTTOM.anchor_size(middle, galley.size()).expand2(vec2(4.0, 1.0));
    let left = rect.left().min(strip.right() - rect.width()).max(strip.left());
    let rect = Rect::from_min_size(pos2(left, rect.top()), rect.size());
    if rect.left() < free || rect.right() > strip.right() {
        return None;
    }
    painter.rect_filled(rect, 3.0, palette.raised());
    painter.galley(rect.shrink2(vec2(4.0, 1.0)).min.round(), galley, palette.text());
    Some(rect.right() + 2.0)
}
