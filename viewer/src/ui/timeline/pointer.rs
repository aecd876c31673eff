//! Draws the feedback for the mouse pointer on the timeline. It shows a line at the pointer, and highlights
//! the message under the pointer. Over a lock hold or wait, it highlights the concurrent holds and waits of the same
//! lock.

use eframe::egui::{Context, Id, Painter, Rect, Response, Stroke, Ui, pos2};
use peerscope_detect::facts::{Facts, WaitOn};
use peerscope_trace::model::LockId;

use super::Timeline;
use super::mouse::{NEAR_ARROW, NEAR_MARKER};
use crate::data::lane::{Block, Look};
use crate::data::words::names;
use crate::render::paint::Canvas;
use crate::render::picture::{Picture, Placed};
use crate::time::timescale::TimeScale;

/// The opacity of the line at the pointer, and of the highlight around a hovered message.
const LINE: f32 = 0.25;
const GLOW: f32 = 0.35;

/// The axis position under the pointer, if the pointer is over the strip.
pub(crate) fn pointed_at(context: &Context) -> Option<i64> {
    let (strip, scale) = context.data(|data| data.get_temp::<(Rect, TimeScale)>(strip()))?;
    context.pointer_hover_pos().filter(|at| strip.contains(*at)).map(|at| scale.at(at.x))
}

/// The id under which the last frame's strip and scale are stored.
fn strip() -> Id {
    Id::unique("the strip and its time")
}

/// Paints the pointer feedback over the strip.
pub(super) fn show(timeline: &Timeline<'_>, ui: &Ui, facts: &Facts<'_>, picture: &Picture, strip: &Response) {
    ui.data_mut(|data| data.insert_temp(self::strip(), (timeline.parts.strip, timeline.scale)));
    let Some(at) = strip.hover_pos() else { return };
    let painter = ui.painter_at(timeline.parts.strip);
    let mut canvas = Canvas::new(&painter);
    canvas.vertical(at.x, timeline.parts.strip.y_range(), 1.0, timeline.palette.selection().gamma_multiply(LINE));
    canvas.paint(&painter);
    if strip.dragged() || picture.marker_at(at.x, at.y, NEAR_MARKER).is_some() {
        return;
    }
    if let Some(arrow) = picture.arrow_at(at.x, at.y, NEAR_ARROW) {
        let ends = [pos2(arrow.from.0, arrow.from.1), pos2(arrow.to.0, arrow.to.1)];
        painter.line_segment(ends, Stroke::new(6.0, timeline.palette.glow().gamma_multiply(GLOW)));
    } else if let Some(placed) = picture.block_at(at.x, at.y) {
        lock(timeline, &painter, facts, picture, placed);
    }
}

/// Draws frames around the holds of and waits for the lock of `pointed` that overlap it in time.
fn lock(timeline: &Timeline<'_>, painter: &Painter, facts: &Facts<'_>, picture: &Picture, pointed: &Placed) {
    let Some(lock) = lock_of(timeline, facts, pointed) else { return };
    let mut canvas = Canvas::new(painter);
    let meanwhile = |placed: &Placed| placed.left < pointed.right && pointed.left < placed.right;
    for placed in picture.blocks.iter().filter(|placed| meanwhile(placed)) {
        if lock_of(timeline, facts, placed) == Some(lock) {
            let rect = Rect::from_min_max(pos2(placed.left, placed.top), pos2(placed.right, placed.bottom));
            canvas.frame(rect.expand(1.0), 2.0, timeline.palette.glow());
        }
    }
    canvas.paint(painter);
}

/// The lock that is held or waited for.
fn lock_of(timeline: &Timeline<'_>, facts: &Facts<'_>, placed: &Placed) -> Option<LockId> {
    use Look::{Held, HeldByTwo, HeldContended, HeldShared, Queue, WaitsForLock};
    let is_of_lock = matches!(placed.look, Held | HeldByTwo | HeldContended | HeldShared | Queue | WaitsForLock);
    if placed.piece.count > 1 || !is_of_lock {
        return None;
    }
    let lane = timeline.loaded.scene.lanes.get(placed.lane as usize)?;

    let Block { begin, .. } = lane.tracks.get(usize::from(placed.track))?.block(placed.piece.longest as usize);
    match facts.waits().began_at(begin).map(|wait| wait.on) {
        Some(WaitOn::Lock(lock)) if placed.look == WaitsForLock => Some(lock),
        _ => names::lock_of(facts.trace().event(begin)),
    }
}
