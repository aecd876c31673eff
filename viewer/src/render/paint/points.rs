//! Paints the marks of instantaneous events on the timeline. An isolated event is a diamond. Dense events become a thin
//! bar whose intensity shows how many there are.

use eframe::egui::{Color32, Rect, pos2};

use super::blocks::rect_of;
use super::canvas::Canvas;
use crate::data::lane::Look;
use crate::render::colors::{Palette, mix};
use crate::render::picture::Placed;

/// Marks count as dense if more than [`FEW`] in a row are less than this many points apart.
const NEAR: f32 = 8.0;
const FEW: usize = 3;
/// The height of the bar that replaces dense marks, in points.
const STRIP: f32 = 3.0;
/// The number of events per point at which the bar reaches full intensity.
const MOST_PER_POINT: f32 = 512.0;

/// Whether the block is a single event.
pub(super) fn is_point(block: &Placed) -> bool {
    use Look::{Fault, Invariant, Line, Log, Other, Read, ReplyUsed, Term, Vote, Write};
    match block.look {
        Vote | Log | Term | Line | ReplyUsed | Invariant | Read | Write | Other => true,
        Fault => !block.open && block.piece.begin == block.piece.end,
        _ => false,
    }
}

/// For each block that is a dense mark, the x coordinate at which its part of the bar ends.
pub(super) fn dense(blocks: &[Placed]) -> Vec<Option<f32>> {
    let mut dense = vec![None; blocks.len()];
    let mut begin = 0;
    while begin < blocks.len() {
        let goes_on = |pair: &[Placed]| is_near(&pair[0], &pair[1]);
        let end = begin + 1 + blocks[begin..].windows(2).take_while(|pair| goes_on(pair)).count();
        let run = &blocks[begin..end];
        if is_point(&run[0]) && (run.len() > FEW || run.iter().any(is_folded)) {
            let ends = run.iter().skip(1).map(|next| next.left).chain([run[run.len() - 1].right]);
            dense[begin..end].iter_mut().zip(ends).for_each(|(strip, end)| *strip = Some(end));
        }
        begin = end;
    }
    dense
}

fn is_near(one: &Placed, next: &Placed) -> bool {
    is_point(one) && is_point(next) && (one.lane, one.track) == (next.lane, next.track) && next.left - one.left < NEAR
}

/// Whether the block merges marks over too wide a range for one diamond.
fn is_folded(block: &Placed) -> bool {
    block.piece.count > 1 && block.right - block.left > 3.0
}

/// Paints a mark: a diamond, a tick for a log line, or a part of the bar up to `strip_to` if it is dense.
pub(super) fn paint(canvas: &mut Canvas, block: &Placed, strip_to: Option<f32>, palette: Palette) {
    let rect = rect_of(block);
    let color = palette.point(block.look);
    let (x, y) = (rect.left(), rect.center().y);
    if let Some(to) = strip_to {
        let per_point = block.piece.count as f32 / (to - x).max(1.0);
        let strength = 0.3 + 0.5 * (per_point.ln_1p() / MOST_PER_POINT.ln_1p()).min(1.0);
        let strip = Rect::from_min_max(pos2(x, y - STRIP / 2.0), pos2(to.max(x + 1.0), y + STRIP / 2.0));
        return canvas.rect(strip, mix(palette.background(), color, strength));
    }
    if block.look == Look::Line {
        let half = (rect.height() / 2.0).min(3.0);
        return canvas.rect(Rect::from_min_max(pos2(x - 0.5, y - half), pos2(x + 1.0, y + half)), color);
    }
    let around = (rect.height() / 2.0 + 1.0).min(5.0);
    rhombus(canvas, x, y, around + 1.5, palette.background());
    rhombus(canvas, x, y, around, color);
    // Reads are hollow, to distinguish them from writes.
    if block.look == Look::Read {
        rhombus(canvas, x, y, around - 2.0, palette.background());
    }
}

/// Paints a diamond centered on (`x`, `y`), with the radius `around`.
pub(super) fn rhombus(canvas: &mut Canvas, x: f32, y: f32, around: f32, color: Color32) {
    canvas.polygon(&[pos2(x - around, y), pos2(x, y - around), pos2(x + around, y), pos2(x, y + around)], color);
}
