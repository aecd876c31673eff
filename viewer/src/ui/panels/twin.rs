//! The panel of a flaky failure. It shows the deciding choice, and the events of the failing run beside those of its
//! passing twin.

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Align2, Color32, FontId, Id, Rect, Response, Sense, Ui, WidgetInfo, accesskit::Role, pos2, vec2};
use peerscope_detect::detect::finding::Severity;
use peerscope_report::report::search::Entry;
use peerscope_trace::model::EventId;

use super::prose;
use super::table::{MARKS, ROW, Row, Rows};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::run::{Explained, Run};
use crate::data::words::{self, names};
use crate::render::colors::Palette;

const MAX_TEXT: usize = 400;
/// The width of the time column, and the gap between columns, in points.
const TIME: f32 = 72.0;
const GAP: f32 = 6.0;
/// The shares of the remaining width that the task, the description and the source line take.
const SHARES: [f32; 3] = [0.24, 0.48, 0.28];
/// The least width of a run whose heading has space for the summary, in points.
const WIDE: f32 = 320.0;

/// Shows the cause and its remedy. It leads with the same headline as the search, which prefers a proved finding.
pub(crate) fn cause(ui: &mut Ui, Explained { flaky, .. }: &Explained, entry: Option<&Entry>) {
    let choice = names::safe(&flaky.cause.headline(), MAX_TEXT);
    let headline = entry.map_or(choice.clone(), |entry| names::safe(&entry.headline, MAX_TEXT));
    prose::label(ui, &headline, 14.0, ui.visuals().strong_text_color());
    if headline != choice {
        let trigger = format!("Trigger: {}", names::safe(&flaky.cause.text, MAX_TEXT));
        prose::label(ui, &trigger, 12.0, ui.visuals().weak_text_color());
    }
    if !flaky.cause.remedy.is_empty() {
        let fix = format!("Fix: {}", names::safe(&flaky.cause.remedy, MAX_TEXT));
        prose::label(ui, &fix, 12.0, ui.visuals().text_color());
    }
}

/// Shows both runs. The list scrolls to the selected event, or else to where they part.
pub(crate) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some((passing, comparison)) = loaded.run.twin() else { return };
    let (id, palette) = (Id::unique("twin"), Palette::of(ui.visuals()));
    let wanted = state.event.map_or(comparison.common, |event| comparison.failing.partition_point(|it| *it < event));
    let rows = Rows::around(ui, id, comparison.rows(), (loaded.scene.version(), wanted));
    let (left, right) =
        Rect::from_min_size(rows.area.min, vec2(rows.area.width(), ROW)).split_left_right_at_fraction(0.5);
    for (area, title) in [(left, "Failing run"), (right, "Passing run")] {
        let at = area.left_center() + vec2(MARKS, 0.0);
        ui.painter().text(at, Align2::LEFT_CENTER, title, FontId::proportional(12.0), palette.text_strong());
    }
    if left.width() >= WIDE {
        let (at, font) = (left.right_center() - vec2(GAP, 0.0), FontId::proportional(11.0));
        ui.painter().text(at, Align2::RIGHT_CENTER, comparison.summary(), font, palette.text_weak());
    }
    for (row, area) in rows.lines() {
        let (left, right) = area.split_left_right_at_fraction(0.5);
        let color = if row < comparison.common { palette.text_weak() } else { palette.text_strong() };
        if row == comparison.common {
            ui.painter().rect_filled(area, 0.0, palette.severity_background(Severity::Warning));
        }
        if let Some(&event) = comparison.failing.get(row) {
            let texts = texts(&loaded.run, event);
            let label = format!("failing #{} {}", event.0, texts[2]);
            let response = Row { state, loaded, event }.ground(ui, id.with(("failing", row)), left, &label, commands);
            cells(ui, &response, &texts, color);
        }
        if let Some(&event) = comparison.passing.get(row) {
            let texts = texts(passing, event);
            let response = ui.interact(right, id.with(("passing", row)), Sense::hover());
            response.widget_info(|| WidgetInfo::labeled(Role::Row, true, format!("passing #{} {}", event.0, texts[2])));
            cells(ui, &response, &texts, color);
        }
        if row == comparison.common {
            ui.painter().hline(area.x_range(), area.top(), (2.0, palette.severity(Severity::Warning)));
        }
    }
    ui.painter().hline(rows.area.x_range(), left.bottom() - 0.5, (1.0, palette.border()));
    ui.painter().vline(left.right(), rows.area.y_range(), (1.0, palette.border()));
}

/// The time, task, description and source line of an event.
fn texts(run: &Run, id: EventId) -> [String; 4] {
    let event = run.trace().event(id);
    [
        peerscope_report::report::duration::format(event.ts()),
        event.task().map_or_else(String::new, |task| names::short_task(run.trace(), task)),
        words::plain(&run.facts(|facts| words::event_text(facts, id))),
        names::name(names::file_name(event.src().unwrap_or_default())),
    ]
}

/// Paints one run's half of a row. Its tooltip has the full texts.
fn cells(ui: &Ui, response: &Response, texts: &[String; 4], color: Color32) {
    let (area, weak) = (response.rect, ui.visuals().weak_text_color());
    let [task, text, src] = SHARES.map(|share| (area.width() - MARKS - TIME).max(0.0) * share);
    let mut left = area.left() + MARKS;
    for (text, (width, color)) in texts.iter().zip([(TIME, weak), (task, weak), (text, color), (src, weak)]) {
        let mut job = LayoutJob::simple_singleline(text.clone(), FontId::proportional(12.0), color);
        job.wrap = TextWrapping::truncate_at_width((width - GAP).max(0.0));
        let galley = ui.painter().layout_job(job);
        ui.painter().galley(pos2(left, area.center().y - galley.size().y / 2.0), galley, color);
        left += width;
    }
    response.clone().on_hover_ui(|ui| drop(ui.label(texts.join("\n").trim_end())));
}
