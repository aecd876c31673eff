//! Lets the user pick a log index after a click on a chip, to see what has become of its entries.

use std::ops::RangeInclusive;

use eframe::egui::accesskit::Role;
use eframe::egui::{Button, Popup, Response, RichText, ScrollArea, Ui, WidgetInfo, vec2};
use peerscope_detect::facts::Entry;
use peerscope_detect::facts::cluster::Row;
use peerscope_trace::model::EventId;

use super::chips::Logs;
use crate::control::command::Command;
use crate::render::colors::Palette;

const IN_ROW: u64 = 10;
const VISIBLE_ROWS: u64 = 8;
const ROW: f32 = 18.0;
/// Scroll positions are too coarse for more rows, so a longer log is offered only around the chip.
const MAX_ROWS: u64 = 10_000;

/// Opens the indexes of the cluster below `chip` when that is clicked. Those of its own `indexes` stand out.
pub(super) fn offer(
    chip: &Response,
    logs: &Logs<'_>,
    row: &Row,
    indexes: &RangeInclusive<u64>,
    commands: &mut Vec<Command>,
) {
    Popup::menu(chip).show(|ui| {
        ui.spacing_mut().item_spacing = vec2(2.0, 2.0);
        ui.spacing_mut().interact_size.y = ROW;
        ui.spacing_mut().button_padding = vec2(4.0, 0.0);
        ui.weak("What happened to entry…");
        let last = logs.cluster.rows.iter().filter_map(|row| row.last_index).fold(*indexes.end(), u64::max);
        let own_row = indexes.start().saturating_sub(1) / IN_ROW;
        let first_row = own_row.saturating_sub(MAX_ROWS / 2);
        let rows = (last.div_ceil(IN_ROW) - first_row).min(MAX_ROWS);
        let step = ROW + ui.spacing().item_spacing.y;
        let mut area = ScrollArea::vertical().max_height(VISIBLE_ROWS as f32 * step).animated(false);
        if chip.clicked() {
            area = area.vertical_scroll_offset((own_row - first_row).saturating_sub(VISIBLE_ROWS / 2) as f32 * step);
        }
        area.show_rows(ui, ROW, rows as usize, |ui, visible| {
            for first in visible.map(|number| (first_row + number as u64) * IN_ROW + 1) {
                ui.horizontal(|ui| {
                    for index in first..=first.saturating_add(IN_ROW - 1).min(last) {
                        let written = writer(logs, row, index);
                        let is_clicked = button(ui, index, last, indexes.contains(&index), written.is_some());
                        commands.extend(written.filter(|_| is_clicked).map(|event| Command::SelectEntry(event, index)));
                    }
                });
            }
        });
    });
}

/// Returns whether the button for `index` is clicked. All are as wide as that for the `last`.
fn button(ui: &mut Ui, index: u64, last: u64, is_in_chip: bool, is_recorded: bool) -> bool {
    let palette = Palette::of(ui.visuals());
    let text = RichText::new(format!("{index:>0$}", last.to_string().len())).monospace().size(11.0);
    let fill = if is_in_chip { palette.selection_background() } else { palette.panel() };
    let response = ui.add_enabled(is_recorded, Button::new(text).fill(fill));
    response.widget_info(|| WidgetInfo::labeled(Role::Button, is_recorded, format!("entry {index}")));
    response.clicked()
}

/// Returns the event that wrote the entry which the peer of `row` has at `index`, or else any entry at that index.
fn writer(logs: &Logs<'_>, row: &Row, index: u64) -> Option<EventId> {
    logs.loaded.run.facts(|facts| {
        let own = facts.logs().at(row.peer, logs.cluster.event).and_then(|log| log.slot(index).entry());
        let any = Entry { peer: row.peer, index, term: None, digest: None, event: logs.cluster.event };
        own.or_else(|| facts.logs().copies(&any).next()).map(|entry| entry.event)
    })
}
