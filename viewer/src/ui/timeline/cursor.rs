//! The ruler and its cursor, which the log and the state of the cluster follow. The mouse drags the cursor on the ruler,
//! where a pill shows its time.

use eframe::egui::{Align2, CursorIcon, FontId, Painter, Role, Sense, Ui, WidgetInfo, pos2, vec2};

use super::{Timeline, found, moment};
use crate::control::command::Command;
use crate::render::colors::Palette;
use crate::render::paint::{self, Canvas};
use crate::render::picture::Picture;

/// Shows the ruler with the pill, and moves the cursor to the pointer while the button is down.
pub(super) fn show(timeline: &Timeline<'_>, ui: &Ui, picture: &Picture, commands: &mut Vec<Command>) {
    let axis = timeline.parts.axis;
    let palette = timeline.palette;
    let scale = timeline.scale;
    let ruler = ui.interact(axis, ui.scope_id().with("ruler"), Sense::CLICK | Sense::DRAG);
    if let Some(pointer) = ruler.interact_pointer_pos() {
        let at = within_run(timeline, scale.at(pointer.x.clamp(axis.left(), axis.right() - 1.0)));
        commands.extend((timeline.state.moment != Some(at)).then_some(Command::MoveCursor(at)));
    }
    let at = place(timeline);
    let time = moment::at(timeline, scale, at);
    ruler.widget_info(|| WidgetInfo::labeled(Role::Slider, true, format!("cursor at {time}")));
    ruler.on_hover_and_drag_cursor(CursorIcon::ResizeHorizontal);

    let text = match at {
        _ if at < scale.visible.begin => format!("← {time}"),
        _ if at >= scale.visible.end => format!("{time} →"),
        _ => time,
    };
    let painter = ui.painter_at(axis);
    let pill = |text: String, x: f32| {
        let galley = painter.layout_no_wrap(text, FontId::proportional(11.0), Palette::UNSET);
        let size = galley.size() + vec2(14.0, 4.0);
        let middle = x.min(axis.right() - size.x / 2.0).max(axis.left() + size.x / 2.0);
        (Align2::CENTER_TOP.anchor_size(pos2(middle, axis.top() + 1.0), size), galley)
    };
    let own = pill(text, scale.x(at));
    // The time under the pointer has a paler pill, unless that would cover the cursor's.
    let pointer = ui.ctx().pointer_hover_pos().filter(|_| ui.rect_contains_pointer(timeline.parts.strip));
    let pointed = pointer.map(|pointer| pill(moment::at(timeline, scale, scale.at(pointer.x)), pointer.x));
    let pointed = pointed.filter(|(rect, _)| !rect.intersects(own.0));
    let mut pills = vec![(own, palette.selection(), palette.background())];
    pills.extend(pointed.map(|pointed| (pointed, palette.hovered(), palette.text_strong())));

    let taken = Vec::from_iter(pills.iter().map(|((rect, _), ..)| rect.expand(3.0)));
    paint::axis(&painter, axis, &picture.ticks, &taken, palette);
    found::on_axis(timeline, &painter);
    line(timeline, &painter);
    for ((rect, galley), ground, color) in pills {
        painter.rect_filled(rect, 5.0, ground);
        painter.galley((rect.center() - galley.size() / 2.0).round(), galley, color);
    }
}

/// Paints the cursor's line over the whole height of `painter`.
pub(super) fn line(timeline: &Timeline<'_>, painter: &Painter) {
    let mut canvas = Canvas::new(painter);
    canvas.vertical(x(timeline), painter.clip_rect().y_range(), 1.0, timeline.palette.selection());
    canvas.paint(painter);
}

/// The x coordinate of the cursor's line.
pub(super) fn x(timeline: &Timeline<'_>) -> f32 {
    timeline.scale.x(place(timeline))
}

/// The position of the cursor. Until the user places it, it is at the end of what is in view.
fn place(timeline: &Timeline<'_>) -> i64 {
    let placed = timeline.state.cursor_place(timeline.loaded);
    placed.unwrap_or_else(|| within_run(timeline, timeline.scale.visible.end - 1))
}

pub(super) fn within_run(timeline: &Timeline<'_>, at: i64) -> i64 {
    let run = timeline.loaded.scene.span;
    at.clamp(run.begin, run.end)
}
