//! Paints the blocks of the timeline (roles, waits, lock holds and so on), merged runs of small blocks, and the marks
//! of single events. They all go into one mesh, which is cheaper than separate shapes.

use std::collections::BTreeMap;

use eframe::egui::{Painter, Rect, pos2, vec2};

use super::canvas::Canvas;
use super::patterns;
use crate::data::lane::Look;
use crate::render::colors::{Fill, Palette, mix};
use crate::render::picture::{Picture, Placed};

/// The minimum height of the level of a non-empty channel, in points.
const LEAST_LEVEL: f32 = 3.0;
/// The greatest height of the tick that marks an event, in points.
const TICK: f32 = 8.0;
/// Blocks narrower than this have only the color of their outline, if they have one.
const NARROW: f32 = 5.0;
/// Only a block that has the least width is narrower than this, in points.
const BRIEF: f32 = 1.01;
/// The width from which a follower has room for its label, in points.
const LABELED_FOLLOWER: f32 = 100.0;

/// Paints the blocks.
pub(super) fn paint(painter: &Painter, picture: &Picture, palette: Palette) {
    let mut canvas = Canvas::new(painter);
    canvas.reserve(2 * picture.blocks.len());
    // Roles alternate, and computing the contrasts of a fill takes longer than painting a block.
    let mut fills = BTreeMap::new();
    let mut brief_roles = Vec::new();
    for alike in picture.blocks.chunk_by(|one, next| one.look == next.look) {
        let fill = *fills.entry(alike[0].look).or_insert_with_key(|look| palette.fill(*look));
        for block in alike {
            if is_brief_role(block) {
                brief_roles.push((block, fill));
            } else if block.is_point() {
                // The fill of a lasting fault is too pale for a tick.
                tick(&mut canvas, block, if block.look == Look::Fault { palette.fill(Look::Other) } else { fill });
            } else if matches!(block.look, Look::Stored | Look::Tasks) {
                level(&mut canvas, block, fill);
            } else {
                bar(&mut canvas, block, fill);
            }
        }
    }
    brief_roles.into_iter().for_each(|(block, fill)| bar(&mut canvas, block, fill));
    canvas.paint(painter);
}

/// Whether `block` is a leadership or a candidacy that is drawn wider than it was, so that the next role would cover it.
fn is_brief_role(block: &Placed) -> bool {
    matches!(block.look, Look::Leader | Look::Candidate) && block.right - block.left < BRIEF
}

pub(super) fn rect_of(block: &Placed) -> Rect {
    Rect::from_min_max(pos2(block.left, block.top), pos2(block.right, block.bottom))
}

/// The area of `block`, if it is a candidacy that is wide enough for its outline.
pub(super) fn outlined_candidacy(block: &Placed) -> Option<Rect> {
    let rect = rect_of(block);
    let is_candidacy = matches!(block.look, Look::Candidate | Look::PreCandidate);
    (is_candidacy && block.piece.count == 1 && rect.width() >= NARROW).then(|| rect.with_max_x(rect.right() - 1.0))
}

fn tick(canvas: &mut Canvas, block: &Placed, fill: Fill) {
    let rect = rect_of(block);
    canvas.rect(rect.shrink2(vec2(0.0, (rect.height() - TICK).max(0.0) / 2.0)), fill.outline.unwrap_or(fill.color));
}

fn bar(canvas: &mut Canvas, block: &Placed, fill: Fill) {
    let mut rect = rect_of(block);
    if rect.width() < NARROW || block.piece.count > 1 {
        let is_candidacy = matches!(block.look, Look::Candidate | Look::PreCandidate);
        return canvas.rect(rect, fill.outline.filter(|_| !is_candidacy).unwrap_or(fill.color));
    }
    // A gap of a pixel keeps neighbours apart. The terms of a follower need none until they have labels.
    if block.look != Look::Follower || rect.width() >= LABELED_FOLLOWER {
        rect.max.x -= 1.0;
    }
    canvas.rect(rect, fill.color);
    patterns::paint(canvas, rect, fill.pattern, fill.lines);
    if let Some(outline) = fill.outline {
        canvas.frame(rect, 1.0, outline);
    }
}

/// Paints a block whose height shows a count, with a line on top. A merged block shows its maximum.
fn level(canvas: &mut Canvas, block: &Placed, fill: Fill) {
    let rect = rect_of(block);
    let top = block.filled_to().min(rect.bottom() - LEAST_LEVEL);
    canvas.rect(Rect::from_min_max(pos2(rect.left(), top), rect.max), fill.color);
    canvas.horizontal(rect.x_range(), top, 1.5, mix(fill.color, fill.text, 0.55));
}
