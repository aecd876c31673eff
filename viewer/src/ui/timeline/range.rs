//! Draws the time range that the user has marked on the timeline, labeled with its duration, its number of events and
//! their rate.

use eframe::egui::{Align2, FontId, Painter, Rect, Role, Sense, Ui, WidgetInfo, pos2, vec2};

use super::Timeline;
use crate::data::words::{self, names};
use crate::render::paint::Canvas;
use crate::time::timescale::Span;

/// The label's distance from the top of the strip, in points.
const BELOW: f32 = 12.0;

/// Paints the edges of the marked range, and the line that joins them.
pub(super) fn edges(timeline: &Timeline<'_>, painter: &Painter) {
    let Some(range) = timeline.state.range else { return };
    let strip = timeline.parts.strip;
    let [left, right] = [range.begin, range.end].map(|at| timeline.scale.x(at));
    let mut canvas = Canvas::new(painter);
    canvas.vertical(left, strip.y_range(), 1.0, timeline.palette.accent());
    canvas.vertical(right, strip.y_range(), 1.0, timeline.palette.accent());
    canvas.horizontal((left..=right).into(), strip.top() + BELOW, 1.0, timeline.palette.accent());
    canvas.paint(painter);
}

/// Tints the marked range, and labels it.
pub(super) fn show(timeline: &Timeline<'_>, ui: &Ui) {
    let Some(range) = timeline.state.range else { return };
    let (strip, palette) = (timeline.parts.strip, timeline.palette);
    let (left, right) = (timeline.scale.x(range.begin), timeline.scale.x(range.end));
    if right < strip.left() || left > strip.right() {
        return;
    }
    let painter = ui.painter_at(strip);
    let mut canvas = Canvas::new(&painter);
    let rect = Rect::from_min_max(pos2(left, strip.top()), pos2(right, strip.bottom()));
    canvas.rect(rect, palette.range());
    canvas.paint(&painter);
    // Show the duration in clock time on every axis.
    let (scene, trace) = (&timeline.loaded.scene, timeline.loaded.run.trace());
    let lasts = match timeline.state.between.filter(|(at, _)| *at == range) {
        Some((_, lasts)) => lasts,
        None => Span::new(scene.moment(trace, range.begin), scene.moment(trace, range.end)),
    };
    let text = describe(lasts, events(timeline, range));
    let galley = painter.layout_no_wrap(text.clone(), FontId::proportional(12.0), palette.text_strong());
    let size = galley.size() + vec2(12.0, 2.0);
    // Center the label on the visible part of the range.
    let middle = (left.max(strip.left()) + right.min(strip.right())) / 2.0;
    let middle = middle.min(strip.right() - size.x / 2.0).max(strip.left() + size.x / 2.0);
    let words = Align2::CENTER_CENTER.anchor_size(pos2(middle, strip.top() + BELOW), size);
    let label = ui.interact(words, ui.scope_id().with("marked time"), Sense::hover());
    label.widget_info(|| WidgetInfo::labeled(Role::Label, true, format!("selected range: {text}")));
    painter.rect_filled(words, 3.0, palette.raised());
    painter.galley((words.min + vec2(6.0, 1.0)).round(), galley, palette.text_strong());
    label.on_hover_text("F zooms to the range, Shift+Z draws it as a sequence diagram, Esc clears it");
}

/// The number of events in `range`, or `None` for an outline.
fn events(timeline: &Timeline<'_>, range: Span) -> Option<usize> {
    let times = timeline.loaded.scene.times(timeline.loaded.run.trace());
    let (first, end) = (times.first_since(range.begin).0, times.first_since(range.end).0);
    (!timeline.loaded.is_outline()).then(|| end.saturating_sub(first) as usize)
}

/// Formats the label: "1.204 ms, 60 events, 49 834 per second".
fn describe(range: Span, events: Option<usize>) -> String {
    let length = words::duration(range.length());
    let Some(events) = events else { return length };
    let rate = events as f64 * 1e9 / range.length() as f64;
    let rate = if rate < 10.0 { format!("{rate:.1}") } else { names::grouped(rate.round() as usize) };
    match events {
        0 => format!("{length}, no events"),
        // A single event has no rate.
        1 => format!("{length}, 1 event"),
        _ => format!("{length}, {}, {rate} per second", names::count(events, "event")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_label_has_duration_count_and_rate() {
        let label_of = |length: i64, events| describe(Span::new(500, 500 + length), events);
        assert_eq!(label_of(1_204_000, Some(60)), "1.204 ms, 60 events, 49 834 per second");
        assert_eq!(label_of(2_000_000_000, Some(5)), "2 s, 5 events, 2.5 per second");
        assert_eq!(label_of(2_000, Some(1)), "2 µs, 1 event");
        assert_eq!(label_of(2_000, Some(0)), "2 µs, no events");
        assert_eq!(label_of(2_000, None), "2 µs");
    }
}
