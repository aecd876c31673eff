//! Shows a notice on the timeline while only the outline (a quick preview) of a large trace is loaded. It tells the
//! user that tasks, locks and messages have not been read yet, so that they are not assumed to be absent.

use eframe::egui::{FontId, Painter, Rect, Role, Sense, Ui, WidgetInfo, pos2, vec2};

use super::Timeline;
use crate::data::words::names;

/// The notice's distance from the bottom of the strip, in points.
const ABOVE: f32 = 12.0;

/// Shows the notice in the strip.
pub(super) fn show(timeline: &Timeline<'_>, ui: &Ui, painter: &Painter) {
    let (strip, palette) = (timeline.parts.strip, timeline.palette);
    let title = format!("Outline of {} events: tests and peer roles", names::grouped(timeline.loaded.events()));
    let rest = match timeline.loaded.is_given_up() {
        false => "tasks, locks and messages are still loading",
        true => "tasks, locks and messages were not loaded",
    };
    let label = format!("{title}; {rest}");
    let title = painter.layout_no_wrap(title, FontId::proportional(13.0), palette.text_strong());
    let rest = painter.layout_no_wrap(rest.to_owned(), FontId::proportional(12.0), palette.text());
    let size = vec2(title.size().x.max(rest.size().x), title.size().y + rest.size().y);
    let corner = pos2(strip.center().x - size.x / 2.0, strip.bottom() - ABOVE - size.y).round();
    let ground = Rect::from_min_size(corner, size).expand2(vec2(12.0, 6.0));
    let response = ui.interact(ground, ui.scope_id().with("outline"), Sense::hover());
    response.widget_info(|| WidgetInfo::labeled(Role::Label, true, &label));
    painter.rect_filled(ground, 4.0, palette.raised());
    let below = corner + vec2(0.0, title.size().y);
    for (at, line) in [(corner, title), (below, rest)] {
        let at = at + vec2((size.x - line.size().x) / 2.0, 0.0);
        painter.galley(at.round(), line, palette.text());
    }
}
