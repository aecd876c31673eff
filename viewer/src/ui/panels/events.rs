//! The event table, a panel that lists the events that match the filter. It scrolls with the timeline's selection and
//! visible range.

mod columns;
#[cfg(test)]
mod tests;

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Align2, FontId, Id, Rect, Ui, pos2, vec2};
use peerscope_detect::facts::Facts;

use self::columns::{Column, columns};
pub(super) use self::columns::{time, time_length};
use super::table::{List, ROW, Row, Rows};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names::{name, peer};

/// Shows the event table.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let id = Id::unique("table of events");
    let list = List(loaded.matches().map(|matches| &matches.events[..]));
    let Some(rows) = Rows::new(ui, id, state, loaded, list, &|_| ROW) else { return };
    let columns = columns(loaded.run.trace(), loaded.scene.time.end, rows.area.left(), rows.area.width());
    heading(ui, rows.area, &columns);
    loaded.run.facts(|facts| {
        for (event, area) in rows.events(list) {
            row(ui, facts, Row { state, loaded, event }, (id.with(event.0), area), &columns, commands);
        }
    });
}

fn heading(ui: &Ui, table: Rect, columns: &[Column]) {
    let font = FontId::proportional(11.0);
    let color = ui.visuals().weak_text_color();
    for column in columns {
        let cell = Rect::from_min_size(pos2(column.left, table.top()), vec2(column.width, ROW));
        let painter = ui.painter().with_clip_rect(cell.intersect(ui.clip_rect()));
        painter.text(cell.left_center(), Align2::LEFT_CENTER, column.title, font.clone(), color);
    }
    let y = table.top() + ROW - 0.5;
    ui.painter().hline(table.x_range(), y, ui.visuals().widgets.noninteractive.bg_stroke);
}

fn row(
    ui: &Ui,
    facts: &Facts<'_>,
    row: Row<'_>,
    (id, area): (Id, Rect),
    columns: &[Column],
    commands: &mut Vec<Command>,
) {
    let response = row.ground(ui, id, area, &label(facts, row), commands);
    let times = row.loaded.scene.clock_times(facts.trace());
    let visuals = ui.visuals();
    let strong = if row.is_selected() { visuals.strong_text_color() } else { visuals.text_color() };
    let mut whole: Vec<String> = Vec::new();
    for column in columns {
        let color = if column.is_weak { visuals.weak_text_color() } else { strong };
        let font = if column.is_monospace { FontId::monospace(11.5) } else { FontId::proportional(12.0) };
        let text = (column.text)(facts, times, row.event);
        let mut job = LayoutJob::simple_singleline(text.clone(), font, color);
        job.wrap = TextWrapping::truncate_at_width(column.width);
        let galley = ui.painter().layout_job(job);
        whole.extend(galley.elided.then_some(text));
        let top = area.center().y - galley.size().y / 2.0;
        ui.painter().galley(pos2(column.left, top), galley, color);
    }
    // The tooltip shows the full text of truncated cells.
    if response.hovered() && !whole.is_empty() {
        response.show_tooltip_text(whole.join("\n"));
    }
}

/// The row's label for screen readers, such as `#812 vote peer 0`.
fn label(facts: &Facts<'_>, row: Row<'_>) -> String {
    let event = facts.trace().event(row.event);
    let of = event.peer().map_or_else(String::new, |of| format!(" {}", peer(event.trace(), of)));
    format!("#{} {}{of}", row.event.0, name(event.kind_name()))
}
