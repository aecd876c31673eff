//! Paints message bundles, which replace individual arrows where the traffic between two peers is too dense to draw.
//!
//! A bundle is a vertical line between the peers. Its width grows with the number of messages, and its label gives
//! their rate per second. If some messages failed, a proportional part of the line is dashed, and it gets a cross and
//! their count.

use eframe::egui::{Align2, Color32, FontId, Painter, Pos2, Rect, Stroke, pos2, vec2};

use super::arrows::{circle, cross};
use super::blocks::rect_of;
use super::canvas::Canvas;
use super::focus::BACK;
use crate::data::lane::Look;
use crate::data::scene::Fate;
use crate::data::words;
use crate::render::colors::Palette;
use crate::render::picture::{Band, Bundle, Picture};

/// The minimum and maximum line width, in points.
const WIDTH: (f32, f32) = (2.0, 9.0);
/// The lengths of dashes and gaps, and the minimum length of the dashed part, in points.
const DASH: (f32, f32) = (4.0, 3.0);
const LEAST: f32 = 10.0;
/// The radius of the dots at a line's ends, in points.
const END: f32 = 3.0;
/// Up to this many bundles are opaque and labeled; more of them fade as far as they stay legible.
const FEW: f32 = 12.0;
/// The distance between candidate positions of a label, in points.
const APART: f32 = 8.0;

/// Paints the lines below the blocks, so that roles and waits stay visible. The dashed part of a line is proportional
/// to the share of failed messages.
pub(super) fn lines(painter: &Painter, picture: &Picture, palette: Palette) {
    let (ordinary, wrong) = (palette.fate(Fate::Arrived), palette.fate(Fate::Dropped));
    let strength = strength(picture);
    let mut lines = Canvas::new(painter);
    for bundle in &picture.bundles {
        let (top, bottom) = bundle.y;
        let half = width(bundle.count) / 2.0;
        let mut part = |from: f32, to: f32, color: Color32| {
            lines.rect(Rect::from_min_max(pos2(bundle.x - half, from), pos2(bundle.x + half, to)), color);
        };
        let share = bundle.wrong as f32 / bundle.count.max(1) as f32;
        let dashed = if bundle.wrong > 0 { ((bottom - top) * share).max(LEAST).min(bottom - top) } else { 0.0 };
        part(top, bottom - dashed, ordinary.gamma_multiply(strength));
        for dash in 0..(dashed / (DASH.0 + DASH.1)).ceil() as usize {
            let from = bottom - dashed + dash as f32 * (DASH.0 + DASH.1) + DASH.1;
            part(from, (from + DASH.0).min(bottom), wrong.gamma_multiply(strength));
        }
    }
    lines.paint(painter);
}

/// Paints the ends over the blocks, to show which peers a line joins. A cross means that some messages failed.
pub(super) fn ends(painter: &Painter, picture: &Picture, palette: Palette) {
    let strength = strength(picture);
    let (ordinary, wrong) = (palette.fate(Fate::Arrived), palette.fate(Fate::Dropped));
    for bundle in &picture.bundles {
        let (top, bottom) = (pos2(bundle.x, bundle.y.0), pos2(bundle.x, bundle.y.1));
        let ground = Stroke::new(1.0, palette.background().gamma_multiply(strength));
        circle(painter, top, END, ordinary.gamma_multiply(strength), ground);
        if bundle.wrong > 0 {
            cross(painter, bottom, 0.7, wrong.gamma_multiply(strength), ground.color);
        } else {
            circle(painter, bottom, END, ordinary.gamma_multiply(strength), ground);
        }
    }
}

/// Their opacity: lower while something else is highlighted, and lower the more there are, so that roles stay readable.
fn strength(picture: &Picture) -> f32 {
    let legible = Palette::legible_opacity(Fate::Arrived);
    if picture.past.is_some() {
        legible * BACK
    } else if picture.focus.lanes.is_empty() {
        (FEW / picture.bundles.len().max(1) as f32).clamp(legible, 1.0)
    } else {
        legible
    }
}

/// The line width, which grows with the logarithm of `count`.
fn width(count: u64) -> f32 {
    (WIDTH.0 + (count.max(1) as f32).log2() * 0.5).min(WIDTH.1)
}

/// Labels the lines with their message rate and failure count, where that covers nothing. Bundles with more failures
/// have priority.
pub(super) fn words(painter: &Painter, picture: &Picture, bands: &[Band<'_>], palette: Palette) {
    // Faded bundles show their rates in the tooltip only.
    if strength(picture) < 1.0 {
        return;
    }
    let mut order: Vec<&Bundle> = picture.bundles.iter().collect();
    order.sort_by_key(|bundle| std::cmp::Reverse((bundle.wrong, bundle.count)));
    let mut taken = Vec::from_iter(bands.iter().map(super::bands::area));
    for bundle in order {
        taken.extend(write(painter, picture, bundle, &taken, palette));
    }
}

fn write(painter: &Painter, picture: &Picture, bundle: &Bundle, taken: &[Rect], palette: Palette) -> Option<Rect> {
    let written = |text: String, color: Color32| painter.layout_no_wrap(text, FontId::proportional(11.0), color);
    let rate = written(words::rate(bundle.count, bundle.lasts), palette.text());
    let wrong = (bundle.wrong > 0).then(|| written(format!("{} failed", bundle.wrong), palette.fate(Fate::Dropped)));
    let wrong_size = wrong.as_ref().map_or(vec2(0.0, 0.0), |wrong| wrong.size());
    let size = vec2(rate.size().x.max(wrong_size.x), rate.size().y + wrong_size.y) + vec2(6.0, 2.0);
    let (top, bottom) = bundle.y;
    let beside = bundle.x + width(bundle.count) / 2.0 + 2.0;
    let middle = (top + bottom) / 2.0;
    // Try positions from the middle outwards, alternately above and below.
    let places = (0..((bottom - top) / APART) as i32)
        .map(|step| middle + (step / 2 + step % 2) as f32 * APART * if step % 2 == 0 { 1.0 } else { -1.0 });
    let rect_at = |y: f32| Align2::LEFT_CENTER.anchor_size(pos2(beside, y), size);
    let rects = places.map(rect_at);
    let near = Near::new(picture, Rect::from_x_y_ranges(rect_at(middle).x_range(), painter.clip_rect().y_range()));
    let is_free = |rect: &Rect| {
        painter.clip_rect().contains_rect(*rect)
            && !near.is_hidden_by(*rect)
            && !taken.iter().any(|other| other.intersects(*rect))
    };
    let rect = rects.take(60).find(is_free)?;
    painter.rect_filled(rect, 3.0, palette.background().gamma_multiply(0.9));
    let at = rect.min + vec2(3.0, 1.0);
    let below: Pos2 = at + vec2(0.0, rate.size().y);
    painter.galley(at.round(), rate, palette.text());
    wrong.into_iter().for_each(|wrong| painter.galley(below.round(), wrong, palette.text()));
    Some(rect)
}

/// The blocks and witness markers in one column of the timeline, which a bundle's label must not cover. They are
/// collected once, because a label has dozens of candidate positions in that column and a frame has thousands of
/// blocks.
struct Near {
    blocks: Vec<Rect>,
    witnesses: Vec<Pos2>,
}

impl Near {
    /// The minimum distance between a label and a witness marker, in points.
    const ROOM: f32 = 8.0;

    fn new(picture: &Picture, column: Rect) -> Near {
        let blocks = picture.blocks.iter().filter(|block| block.look != Look::Alive);
        let blocks = blocks.map(rect_of).filter(|block| block.intersects(column));
        let witnesses = picture.markers.iter().map(|marker| pos2(marker.disc.0, marker.disc.1));
        let witnesses = witnesses.filter(|disc| column.expand(Near::ROOM).contains(*disc));
        Near { blocks: blocks.collect(), witnesses: witnesses.collect() }
    }

    /// Whether a label at `words` would cover any block or marker.
    fn is_hidden_by(&self, words: Rect) -> bool {
        self.blocks.iter().any(|block| block.intersects(words))
            || self.witnesses.iter().any(|disc| words.expand(Near::ROOM).contains(*disc))
    }
}
