//! Paints the bands of steady streams of messages. A band has the color of its sender's term, and a tick for each message
//! if there is room. A band of failed messages is hollow, in the color of a lost message.

use std::sync::Arc;

use eframe::egui::{Color32, FontId, Galley, Painter, Rangef, Rect, pos2, vec2};

use super::canvas::Canvas;
use super::focus::BACK;
use super::labels;
use crate::data::scene::{Fate, Stream};
use crate::render::colors::{Palette, mix};
use crate::render::picture::{Band, Picture};

/// Returns the labels of a stream, longest first, and the one for its end.
pub(crate) type Labels<'a> = dyn Fn(&Stream) -> (Vec<String>, String) + 'a;

/// The share of a band's color in its fill, and in its ticks.
const FILL: f32 = 0.28;
const TICK: f32 = 0.75;
/// In points: the width of a band's ends, the font size, the space around a label, and the smallest band with a label.
const END: f32 = 2.0;
const SIZE: f32 = 11.0;
const MARGIN: f32 = 8.0;
const LABELED: (f32, f32) = (50.0, 12.0);

/// Paints the bands without their labels.
pub(super) fn paint(painter: &Painter, picture: &Picture, bands: &[Band<'_>], palette: Palette) {
    let mut canvas = Canvas::new(painter);
    for band in bands {
        let rect = area(band);
        let (color, fill) = colors(picture, band, palette);
        let tick = mix(palette.background(), color, TICK);
        canvas.rect(rect, fill);
        if band.stream.is_failing() {
            canvas.frame(rect, 1.0, tick);
        }
        for x in &band.ticks {
            canvas.vertical(*x, Rangef::new(rect.center().y, rect.bottom()), 1.0, tick);
        }
        canvas.horizontal(rect.x_range(), rect.bottom() - 1.0, 1.0, tick);
        if band.stops {
            canvas.vertical(rect.right() - END / 2.0, rect.y_range(), END, color);
        }
    }
    canvas.paint(painter);
}

/// Writes the longest label that fits on each band. The time at which a band stops has priority.
pub(super) fn words(painter: &Painter, picture: &Picture, bands: &[Band<'_>], labels: &Labels<'_>, palette: Palette) {
    let lay_out = |text: String| painter.layout_no_wrap(text, FontId::proportional(SIZE), palette.text());
    for band in bands.iter().filter(|band| area(band).width() >= LABELED.0 && area(band).height() >= LABELED.1) {
        let fill = colors(picture, band, palette).1;
        let mut room = area(band).shrink2(vec2(MARGIN, 1.0));
        let (labels, end) = labels(band.stream);
        if band.stops {
            let end = lay_out(end);
            let left = room.right() - end.size().x;
            // The sender matters more.
            let shortest = labels.last().map_or(0.0, |label| lay_out(label.clone()).size().x);
            if room.left() + shortest + MARGIN <= left {
                write(painter, picture, room.with_min_x(left), end, fill, palette);
                room.max.x = left - MARGIN;
            }
        }
        if let Some(label) = labels.into_iter().map(lay_out).find(|label| label.size().x <= room.width()) {
            write(painter, picture, room, label, fill, palette);
        }
    }
}

/// Draws `text` at the left of `room`. Its patch has the full height, because the rest of a tick would look like a comma.
fn write(painter: &Painter, picture: &Picture, room: Rect, text: Arc<Galley>, fill: Color32, palette: Palette) {
    let patch = room.with_max_x(room.left() + text.size().x).expand2(vec2(MARGIN / 2.0, 0.0));
    let ground = labels::shaded(picture, palette, patch.center(), fill);
    painter.rect_filled(patch, 0.0, ground);
    let corner = pos2(room.left(), room.center().y - text.size().y / 2.0).round();
    painter.galley_with_override_text_color(corner, text, Palette::legible(palette.text(), ground));
}

/// The full color of a band, and its fill.
fn colors(picture: &Picture, band: &Band<'_>, palette: Palette) -> (Color32, Color32) {
    let stream = band.stream;
    let color = match stream.term {
        _ if stream.is_failing() => palette.fate(Fate::Dropped),
        0 => palette.fate(Fate::Arrived),
        term => palette.term(term),
    };
    let color = if picture.past.is_some() { mix(palette.background(), color, BACK) } else { color };
    let fill = if stream.is_failing() { palette.background() } else { mix(palette.background(), color, FILL) };
    (color, fill)
}

pub(super) fn area(band: &Band<'_>) -> Rect {
    let [left, top, right, bottom] = band.rect;
    Rect::from_min_max(pos2(left, top), pos2(right, bottom))
}
