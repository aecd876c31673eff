//! Paints the periods in which a peer was down or unreachable. Its role is then pale, and has a line above it.

use eframe::egui::{FontId, Painter, Rect, pos2, vec2};

use peerscope_trace::model::Ending;

use super::blocks::{outlined_candidacy, rect_of};
use super::canvas::Canvas;
use super::writer::{BACKING, Side, Writer};
use crate::data::lane::Look;
use crate::render::colors::Palette;
use crate::render::picture::{Picture, Shade};

/// Returns the end of the process that began an outage, if one did.
pub(crate) type Endings<'a> = dyn Fn(&Shade) -> Option<Ending> + 'a;

/// The height of the line, and the narrowest shade with a name, in points.
const LINE: f32 = 1.0;
const NAMED: f32 = 30.0;

/// Paints the washes and lines.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) {
    let mut canvas = Canvas::new(painter);
    for shade in &picture.shades {
        let rect = area(shade);
        canvas.rect(rect, palette.shade(shade.coverage));
        // Even the briefest outage leaves a mark.
        canvas.horizontal(
            rect.x_range(),
            rect.top(),
            LINE,
            palette.text_weak().gamma_multiply(shade.coverage.max(0.5)),
        );
    }
    // A pale leader is as light as a candidate, so without color only the outline tells them apart.
    let is_shaded = |rect: &Rect| !picture.shades_between(rect.left(), rect.right(), rect.center().y).is_empty();
    if let Some(outline) = palette.fill(Look::Candidate).outline {
        let candidacies = picture.blocks.iter().filter_map(outlined_candidacy);
        candidacies.filter(is_shaded).for_each(|rect| canvas.frame(rect, 1.0, outline));
    }
    canvas.paint(painter);
}

/// Names each outage that leaves a gap in the roles. Otherwise the label of the role does.
pub(super) fn names(writer: &Writer<'_>, endings: &Endings<'_>) {
    let Writer { painter, picture, palette, .. } = *writer;
    for shade in picture.shades.iter().filter(|shade| shade.count == 1 && area(shade).width() >= NAMED) {
        let room = area(shade).shrink2(vec2(BACKING, 0.0));
        if picture.blocks.iter().any(|block| rect_of(block).intersects(room.shrink(LINE))) {
            continue;
        }
        let layout = |name: String| painter.layout_no_wrap(name, FontId::proportional(11.0), palette.text());
        let mut texts = wordings(shade, endings(shade)).into_iter().map(layout);
        if let Some(text) = texts.find(|text| text.size().x <= room.width()) {
            writer.put(room, Side::Left, text, (palette.text(), palette.background()));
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
