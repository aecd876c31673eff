//! The visible lines of a source file, with witness numbers in the margin.

use std::ops::Range;

use eframe::egui::{
    Align, Align2, FontId, Id, Label, Layout, Rect, RichText, ScrollArea, Sense, TextWrapMode, Ui, Vec2, WidgetInfo,
    accesskit::Role, vec2,
};
use peerscope_analyzer::model::EventId;
use peerscope_analyzer::report::FindingNote;

use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::input::source::{SourceFile, split};
use crate::render::colors::Palette;

/// The height of a line, the width of a digit, and the width of the witness numbers' column, in points.
const ROW: f32 = 17.0;
const DIGIT: f32 = 7.3;
const MARGIN: f32 = 20.0;
/// The share of the pane above a line that is scrolled to. The lines that led to it matter more than those after it.
const ABOVE: f32 = 0.6;

/// What was shown in the last frame.
#[derive(Clone, Default)]
struct Shown {
    /// The scene's version, the file and the line.
    selection: (u64, String, usize),
    size: Vec2,
    /// The rows that were visible, counted from 0.
    visible: Range<usize>,
}

/// The lines of one file, for one frame.
pub(super) struct Lines<'a> {
    name: &'a str,
    file: &'a SourceFile,
    line: usize,
    finding: Option<&'a FindingNote>,
    shown: Shown,
    needs_scrolling: bool,
}

impl<'a> Lines<'a> {
    /// The lines of `file`, which the trace calls `name`, with `line` selected.
    pub(super) fn new(
        ui: &Ui,
        state: &State,
        loaded: &'a Loaded,
        (name, line): (&'a str, usize),
        file: &'a SourceFile,
    ) -> Lines<'a> {
        let selection = (loaded.scene.version(), name.to_owned(), line);
        let shown: Shown = ui.data(|data| data.get_temp(id())).unwrap_or_default();
        let size = ui.available_size();
        let is_new = shown.selection != selection;
        // The first and last rows may be cut off, and a selected line needs some context.
        let context = [line.saturating_sub(2).max(1), line.saturating_add(3).min(file.len().max(1))];
        let is_in_view = shown.selection.1 == name && context.iter().all(|it| shown.visible.contains(&(it - 1)));
        let needs_scrolling = shown.size != size || is_new && !is_in_view;
        let finding = loaded.report.as_ref().and_then(|report| report.findings.get(state.finding?));
        Lines { name, file, line, finding, shown: Shown { selection, size, ..shown }, needs_scrolling }
    }

    pub(super) fn show(mut self, ui: &mut Ui, commands: &mut Vec<Command>) {
        ui.spacing_mut().item_spacing = vec2(4.0, 0.0);
        ui.spacing_mut().interact_size.y = ROW - 2.0;
        ui.spacing_mut().button_padding = vec2(4.0, 0.0);
        ui.style_mut().wrap_mode = Some(TextWrapMode::Extend);
        let mut area = ScrollArea::both().id_salt("source").auto_shrink(false).min_scrolled_height(0.0);
        let (count, height) = (self.file.len(), self.shown.size.y);
        if self.needs_scrolling {
            let top = (self.line - 1).saturating_sub((height * ABOVE / ROW) as usize) as f32 * ROW;
            area = area.scroll_offset(vec2(0.0, top.min(count as f32 * ROW - height).max(0.0)));
        }
        let rows = area.show_rows(ui, ROW, count, |ui, rows| {
            for row in rows.start + 1..=rows.end {
                let size = vec2(ui.available_width(), ROW);
                ui.push_id(row, |ui| {
                    ui.allocate_ui_with_layout(size, Layout::left_to_right(Align::Center), |ui| {
                        self.row(ui, row, commands);
                    });
                });
            }
            rows
        });
        self.shown.visible = rows.inner;
        ui.data_mut(|data| data.insert_temp(id(), self.shown));
    }

    fn row(&self, ui: &mut Ui, number: usize, commands: &mut Vec<Command>) {
        let palette = Palette::of(ui.visuals());
        let is_selected = number == self.line;
        if is_selected {
            let band = Rect::from_x_y_ranges(ui.clip_rect().x_range(), ui.max_rect().y_range());
            ui.painter().rect_filled(band, 0.0, palette.selection_background());
        }
        let text = self.file.line(number);
        let numbers = (self.file.len().ilog10() + 1) as f32 * DIGIT + 8.0;
        self.witness(ui, number, commands);
        self.code(ui, number, numbers, text);
    }

    /// A line's number, in a column of this width, and its text.
    fn code(&self, ui: &mut Ui, number: usize, width: f32, text: String) {
        let (palette, is_selected) = (Palette::of(ui.visuals()), number == self.line);
        let color = match is_selected {
            true => palette.text_strong(),
            false if text.trim_start().starts_with("//") => palette.text_weak(),
            false => palette.text(),
        };
        let (area, response) = ui.allocate_exact_size(vec2(width, ROW), Sense::hover());
        response.widget_info(|| WidgetInfo::selected(Role::Label, true, is_selected, format!("line {number}")));
        let number_color = if is_selected { color } else { palette.text_weak() };
        let right = area.right_center() - vec2(8.0, 0.0);
        ui.painter().text(right, Align2::RIGHT_CENTER, number, FontId::monospace(12.0), number_color);
        ui.add(Label::new(RichText::new(text).font(FontId::monospace(12.0)).color(color)));
    }

    /// The number of the selected finding's last witness on this line, as on the timeline.
    fn witness(&self, ui: &mut Ui, line: usize, commands: &mut Vec<Command>) {
        let found = self.finding.and_then(|finding| {
            let is_here = |src: Option<&str>| src.and_then(split) == Some((self.name, line));
            Some((finding, finding.witnesses.iter().rposition(|witness| is_here(witness.src.as_deref()))?))
        });
        let sense = if found.is_some() { Sense::click() } else { Sense::hover() };
        let (area, response) = ui.allocate_exact_size(vec2(MARGIN, ROW), sense);
        let Some((finding, index)) = found else { return };
        let (witness, number) = (&finding.witnesses[index], index + 1);
        let (disc, color) = Palette::of(ui.visuals()).witness(finding.severity);
        ui.painter().circle_filled(area.center(), 7.5, disc);
        ui.painter().text(area.center(), Align2::CENTER_CENTER, number, FontId::proportional(11.0), color);
        response.widget_info(|| WidgetInfo::labeled(Role::Button, true, format!("line {line}: witness {number}")));
        if response.on_hover_text(names::safe(&witness.text, names::MAX_TEXT)).clicked() {
            commands.push(Command::Select(EventId(witness.event)));
        }
    }
}

fn id() -> Id {
    Id::unique("source lines")
}
