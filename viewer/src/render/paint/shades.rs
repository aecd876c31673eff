//! Paints the periods in which a peer was down or unreachable. Each is a translucent gray overlay on the peer's role
//! row, with a bar on top that is dashed for a network partition.

use eframe::egui::{FontId, Painter, Rangef, Rect, pos2, vec2};
use peerscope_detect::facts::OutageKind;
use peerscope_trace::model::Ending;

use super::blocks::rect_of;
use super::canvas::Canvas;
use super::labels;
use crate::render::colors::Palette;
use crate::render::picture::{Picture, Shade};

/// Returns the end of the process that began an outage, if one did.
pub(crate) type Endings<'a> = dyn Fn(&Shade) -> Option<Ending> + 'a;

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

/// Names each outage, if there is room: in the gap that it leaves in the role band, or else above or below the band.
pub(super) fn names(painter: &Painter, picture: &Picture, endings: &Endings<'_>, palette: Palette) {
    for shade in picture.shades.iter().filter(|shade| shade.count == 1 && area(shade).width() >= NAMED) {
        let room = area(shade).shrink2(vec2(3.0, BAR));
        let ending = endings(shade);
        let size = if ending.is_some() { 12.0 } else { 10.0 };
        let layout = |name: String| painter.layout_no_wrap(name, FontId::proportional(size), palette.text());
        let Some(text) = wordings(shade, ending).into_iter().map(layout).find(|text| text.size().x <= room.width())
        else {
            continue;
        };
        let column = room.with_max_x(room.left() + text.size().x);
        let blocks = picture.blocks.iter().filter(|block| !block.look.is_level()).map(rect_of);
        let taken: Vec<Rect> = blocks.filter(|block| block.intersects(column)).collect();
        let mut tops = vec![room.top()];
        if let Some(band) = taken.first() {
            tops.push(band.bottom() + 1.0);
        } else if ending.is_some() {
            tops.insert(0, room.center().y - text.size().y / 2.0);
        }
        let is_free = |rect: &Rect| room.contains_rect(*rect) && !taken.iter().any(|block| block.intersects(*rect));
        let mut places = tops.into_iter().map(|top| Rect::from_min_size(pos2(room.left(), top), text.size()));
        if let Some(rect) = places.find(is_free) {
            labels::put(painter, picture, palette, rect, text, (palette.text(), palette.background()));
        }
    }
}

/// The names of an outage, the longest first.
fn wordings(shade: &Shade, ending: Option<Ending>) -> Vec<String> {
    let name = shade.kind.name();
    match ending {
        Some(ending) if ending.is_exact => vec![format!("{name}: its process {}", ending.in_words()), name.to_owned()],
        Some(ending) => {
            vec![
                format!("{name}: its process {}", ending.in_words()),
                format!("{name}, from about here"),
                name.to_owned(),
            ]
        }
        None => vec![name.to_owned()],
    }
}

pub(super) fn area(shade: &Shade) -> Rect {
    let [left, top, right, bottom] = shade.rect;
    Rect::from_min_max(pos2(left, top), pos2(right, bottom))
}
