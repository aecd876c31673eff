//! Paints the markers of witnesses, the events that findings cite as evidence. The selected finding's witnesses are
//! numbered discs, and those of other findings are dots.

use eframe::egui::{Align2, FontId, Painter, Stroke, pos2};

use super::arrows::circle;
use crate::render::colors::Palette;
use crate::render::picture::{DISC, Marker};

/// The radius of a witness without a number, in points.
const DOT: f32 = 3.0;

/// Paints the witnesses over everything else.
pub(super) fn paint(painter: &Painter, markers: &[Marker], palette: Palette) {
    for marker in markers.iter().filter(|marker| marker.number.is_none()) {
        let outline = Stroke::new(1.0, palette.background());
        circle(painter, pos2(marker.at.0, marker.at.1), DOT, palette.severity(marker.severity), outline);
    }
    let numbered = || markers.iter().filter(|marker| marker.number.is_some());
    // Draw all leader lines first, so that none crosses a number.
    numbered().for_each(|marker| lead(painter, marker, palette));
    numbered().for_each(|marker| disc(painter, marker, palette));
}

/// Draws a leader line from a displaced disc to its event.
fn lead(painter: &Painter, marker: &Marker, palette: Palette) {
    if marker.disc != marker.at {
        let (moment, at) = (pos2(marker.at.0, marker.at.1), pos2(marker.disc.0, marker.disc.1));
        let (color, _) = palette.witness(marker.severity);
        painter.line_segment([moment, at], Stroke::new(2.0, color));
        painter.circle_filled(moment, 2.5, color);
    }
}

/// A disc with its number.
fn disc(painter: &Painter, marker: &Marker, palette: Palette) {
    let at = pos2(marker.disc.0, marker.disc.1);
    let (color, text) = palette.witness(marker.severity);
    painter.circle(at, DISC, color, Stroke::new(1.5, text));
    let number = marker.number.map(|number| number.to_string()).unwrap_or_default();
    painter.text(at, Align2::CENTER_CENTER, number, FontId::proportional(12.0), text);
}
