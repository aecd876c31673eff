//! Supports keyboard navigation by drawing a ring around the focused widget and scrolling it into view.

use eframe::egui::{Color32, Context, Stroke, StrokeKind, Ui, vec2};

/// How far the ring is from the widget, in points.
const APART: f32 = 2.0;
/// The margin that is scrolled into view above and below the widget, in points.
const BESIDE: f32 = 12.0;

/// Draws the focus ring. Text fields get none, because they show their focus themselves.
pub fn ring(context: &Context, color: Color32) {
    let focused = context.memory(|memory| memory.focused()).filter(|_| !context.text_edit_focused());
    let Some(widget) = focused.and_then(|id| context.read_response(id)) else { return };
    let around = widget.interact_rect.expand(APART);
    if widget.interact_rect.is_positive() {
        let painter = context.layer_painter(widget.layer_id);
        painter.rect_stroke(around, 3.0, Stroke::new(1.5, color), StrokeKind::Outside);
    }
}

/// Scrolls to the widget in `ui` that has just gained focus. Call it inside the scroll area, after adding the content.
pub fn follow(ui: &Ui) {
    let new = ui.memory(|memory| memory.focused().filter(|id| !memory.had_focus_last_frame(*id)));
    let Some(widget) = new.and_then(|id| ui.read_response(id)) else { return };
    let content = ui.min_rect();
    if widget.layer_id == ui.layer_id() && content.x_range().contains(widget.rect.center().x) {
        ui.scroll_to_rect(widget.rect.expand2(vec2(0.0, BESIDE)), None);
    }
}
