//! Paints the periods in which a peer was down or unreachable. Each is a translucent gray overlay on the peer's role
//! row, with a bar on top that is dashed for a network partition.

use eframe::egui::{FontId, Painter, Rangef, Rect, pos2, vec2};
use peerscope_detect::facts::OutageKind;

use super::blocks::rect_of;
use super::canvas::Canvas;
use super::labels;
use crate::render::colors::Palette;
use crate::render::picture::{Picture, Shade};

/// The height of the bar, the length of its dashes and gaps, and the narrowest shade with a name, in points.
const BAR: f32 = 2.0;
const DASH: f32 = 5.0;
const NAMED: f32 = 36.0;

/// Paints the washes and bars.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) {
    let mut canvas = Canvas::new(painter);
    for shade in &picture.shades {
        let rect = area(shade);
        canvas.rect(rect, palette.shade(shade.coverage));
        // Even the briefest outage leaves a mark.
        let color = palette.outage(shade.kind).gamma_multiply(shade.coverage.max(0.5));
        let dash = if shade.kind == OutageKind::Partitioned { DASH } else { rect.width() };
        for index in 0..(rect.width() / (2.0 * dash)).ceil() as u16 {
            let left = rect.left() + f32::from(index) * 2.0 * dash;
            canvas.horizontal(Rangef::new(left, rect.right().min(left + dash)), rect.top(), BAR, color);
        }
    }
    canvas.paint(painter);
}

/// Names each outage above or below the role band, if there is room.
pub(super) fn names(painter: &Painter, picture: &Picture, palette: Palette) {
    for shade in picture.shades.iter().filter(|shade| shade.count == 1 && area(shade).width() >= NAMED) {
        let room = area(shade).shrink2(vec2(3.0, BAR));
        let text = painter.layout_no_wrap(shade.kind.name().to_owned(), FontId::proportional(10.0), palette.text());
        let column = room.with_max_x(room.left() + text.size().x);
        let blocks = picture.blocks.iter().filter(|block| !block.look.is_level()).map(rect_of);
        let taken: Vec<Rect> = blocks.filter(|block| block.intersects(column)).collect();
        let is_free = |rect: &Rect| room.contains_rect(*rect) && !taken.iter().any(|block| block.intersects(*rect));
        let tops = [room.top()].into_iter().chain(taken.first().map(|band| band.bottom() + 1.0));
        if let Some(rect) = tops.map(|top| Rect::from_min_size(pos2(room.left(), top), text.size())).find(is_free) {
            labels::put(painter, picture, palette, rect, text, (palette.text(), palette.background()));
        }
    }
}

fn area(shade: &Shade) -> Rect {
    let [left, top, right, bottom] = shade.rect;
    Rect::from_min_max(pos2(left, top), pos2(right, bottom))
}
