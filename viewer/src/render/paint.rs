//! Converts a [`Picture`], the positioned contents of one timeline frame, into egui shapes.
//!
//! Tessellation dominates the cost of a frame, so this module emits as few shapes as possible. The flat rectangles,
//! patterns and marks of a layer go into one mesh. Only text and anti-aliased lines are separate shapes.

mod arrows;
mod axis;

mod blocks;
mod breaks;

mod canvas;
mod captions;
mod elision;
mod focus;
mod labels;

mod markers;
mod past;
mod patterns;

mod shades;
mod story;
mod ties;
mod writer;

use eframe::egui::{Painter, Rect, pos2};

pub use self::axis::axis;
pub(crate) use self::canvas::Canvas;
pub(crate) use self::captions::crosses;
pub(crate) use self::elision::elided;
pub(crate) use self::story::story;
use self::writer::Writer;
use crate::render::colors::{Palette, Pattern};

use crate::render::picture::{Break, Focus, Hatch, Link, Marker, Picture, Placed, Row};
use crate::time::timescale::Tick;

/// What is drawn besides the contents of a picture. It borrows from the run, which a picture does not.
#[derive(Clone, Copy)]
pub(crate) struct Extras<'a> {
    pub(crate) names: &'a captions::Names<'a>,

    pub(crate) endings: &'a shades::Endings<'a>,
    /// The x coordinate of the cursor's line, which labels avoid.
    pub(crate) cursor: Option<f32>,
}

impl Extras<'_> {
    pub(crate) const NONE: Self = Extras { names: &|_| None, endings: &|_| None, cursor: None };
}

/// Paints the blocks, arrows, hatches and markers of `picture`. `labels` returns a block's labels, longest
/// first, and is called only for blocks that are wide enough.
///
/// It calls `paint_marks` before arrows and labels are painted, so that those marks cover none.
pub(crate) fn picture(
    painter: &Painter,
    picture: &Picture,
    palette: Palette,
    labels: &dyn Fn(&Placed) -> Vec<String>,
    extras: Extras<'_>,
    paint_marks: &dyn Fn(),
) {
    let sane;
    let picture = if is_sane(picture) {
        picture
    } else {
        sane = only_sane(picture);
        &sane
    };
    painter.rect_filled(painter.clip_rect().expand(1.0), 0.0, palette.background());
    axis::end(painter, picture.end, palette);
    blocks::paint(painter, picture, palette);
    missing(painter, picture, palette);
    focus::dim(painter, picture, palette);
    past::dim(painter, picture, palette);
    shades::paint(painter, picture, palette);
    ties::paint(painter, picture, palette);
    paint_marks();
    arrows::paint(painter, picture, palette);
    past::way(painter, picture, palette);
    focus::paint(painter, picture, palette);
    breaks::paint(painter, &picture.breaks, palette);
    // No line may be painted after this.
    let writer = Writer::new(painter, picture, palette, extras.cursor);
    captions::paint(&writer, extras.names);
    shades::names(&writer, extras.endings);
    labels::paint(&writer, labels);
    breaks::lengths(painter, &picture.breaks, palette);
    markers::paint(painter, &picture.markers, palette);
}

/// Whether all coordinates are finite, so that egui can draw them.
fn is_sane(picture: &Picture) -> bool {
    picture.rows.iter().all(has_row_place)
        && picture.blocks.iter().all(has_block_place)
        && picture.hatches.iter().all(has_hatch_place)
        && picture.markers.iter().all(has_marker_place)
        && picture.ticks.iter().all(has_tick_place)
        && picture.breaks.iter().all(has_break_place)
        && picture.way.iter().all(|stop| stop.at.0.is_finite() && stop.at.1.is_finite())
        && [&picture.focus.links, &picture.focus.effect_links, &picture.focus.races]
            .into_iter()
            .flatten()
            .all(has_link_place)
        && picture.end.is_none_or(f32::is_finite)
}

/// Returns a copy of `picture` without the items that have non-finite coordinates.
fn only_sane(picture: &Picture) -> Picture {
    let mut sane = picture.clone();
    sane.rows.retain(has_row_place);
    sane.blocks.retain(has_block_place);
    sane.hatches.retain(has_hatch_place);
    sane.markers.retain(has_marker_place);
    // Exits refer to arrows by index.
    sane.exits.clear();
    sane.ticks.retain(has_tick_place);
    sane.breaks.retain(has_break_place);

    // These refer to blocks and arrows by index, and some blocks have been removed.
    sane.focus = Focus::default();
    sane.past = None;
    sane.way.retain(|stop| stop.at.0.is_finite() && stop.at.1.is_finite());
    sane.end = picture.end.filter(|end| end.is_finite());
    sane
}

fn has_row_place(row: &Row) -> bool {
    row.top.is_finite() && row.height.is_finite()
}

fn has_block_place(block: &Placed) -> bool {
    [block.left, block.right, block.top, block.bottom].iter().all(|edge| edge.is_finite())
}

fn has_hatch_place(hatch: &Hatch) -> bool {
    hatch.rect.iter().all(|edge| edge.is_finite())
}

fn has_marker_place(marker: &Marker) -> bool {
    [marker.at.0, marker.at.1, marker.disc.0, marker.disc.1].iter().all(|place| place.is_finite())
}

fn has_link_place(link: &Link) -> bool {
    [link.from_at.0, link.from_at.1, link.to_at.0, link.to_at.1].iter().all(|place| place.is_finite())
}

fn has_tick_place(tick: &Tick) -> bool {
    tick.x.is_finite()
}

fn has_break_place(one: &Break) -> bool {
    one.left.is_finite() && one.right.is_finite()
}

/// Paints translucent hatching over the periods with missing events, where the blocks are uncertain.
fn missing(painter: &Painter, picture: &Picture, palette: Palette) {
    let mut canvas = Canvas::new(painter);
    for hatch in &picture.hatches {
        let [left, top, right, bottom] = hatch.rect;
        let rect = Rect::from_min_max(pos2(left, top), pos2(right, bottom));
        // Faint hatches cover the whole run.
        let color = if hatch.is_faint { palette.hatch().gamma_multiply(0.35) } else { palette.hatch() };
        patterns::paint(&mut canvas, rect, Pattern::Hatched, color);
    }
    canvas.paint(painter);
}

#[cfg(test)]
mod tests;
