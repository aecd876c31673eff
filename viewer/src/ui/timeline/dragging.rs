//! Lets the user reorder the timeline's groups of lanes by dragging a group's heading.

use eframe::egui::{CursorIcon, Id, LayerId, Order, Rect, Response, Ui, pos2};

use super::Timeline;
use crate::control::command::Command;
use crate::render::paint::Canvas;

/// The scroll distance per frame while the pointer is above or below the lanes, in points.
const SCROLL: f64 = 12.0;

/// Shows where the dragged `group` would be dropped, and moves it there on release.
pub(super) fn on(timeline: &Timeline<'_>, ui: &Ui, group: usize, heading: &Response, commands: &mut Vec<Command>) {
    let Some(at) = heading.interact_pointer_pos().filter(|_| heading.dragged() || heading.drag_stopped()) else {
        return;
    };
    let (strip, scroll) = (timeline.parts.strip, timeline.state.scroll);
    let (top, before) = timeline.state.layout.gap_near(f64::from(at.y - strip.top()) + scroll);
    if heading.drag_stopped() {
        commands.push(Command::PutGroup { group, before });
        return;
    }
    ui.ctx().set_cursor_icon(CursorIcon::Grabbing);
    if at.y < strip.top() && scroll > 0.0 {
        commands.push(Command::ScrollBy(-SCROLL));
    } else if at.y > strip.bottom() && scroll + f64::from(strip.height()) < timeline.state.layout.height() {
        commands.push(Command::ScrollBy(SCROLL));
    }
    let all = Rect::from_min_max(pos2(timeline.parts.gutter.left(), strip.top()), strip.max);
    // Use the foreground layer, so that headings painted later do not cover the line.
    let painter = ui.ctx().layer_painter(LayerId::new(Order::Foreground, Id::unique("a group that is moved")));
    let painter = painter.with_clip_rect(all);
    let mut canvas = Canvas::new(&painter);
    let y = (strip.top() + (top - scroll) as f32).clamp(strip.top(), strip.bottom() - 3.0);
    canvas.horizontal(all.x_range(), y, 3.0, timeline.palette.accent());
    canvas.paint(&painter);
}
