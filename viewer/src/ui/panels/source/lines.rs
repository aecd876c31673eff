//! Draws the visible lines of a file in the source pane. The margin numbers the lines that the selected finding cites,
//! and has their counts. Any recorded values appear to the right of their lines.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use eframe::egui::text::LayoutJob;
use eframe::egui::{
    Align, Align2, Button, FontId, Id, Label, Layout, Rect, Response, RichText, ScrollArea, Sense, TextFormat,
    TextWrapMode, Ui, Vec2, WidgetInfo, accesskit::Role, vec2,
};
use peerscope_replay::values::Step;
use peerscope_report::report::FindingNote;
use peerscope_report::report::provenance::{StepId, Value};
use peerscope_trace::model::EventId;

use super::counts;
use crate::analysis::statements::leading_to;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::input::ask::counts::Counts;
use crate::input::source::{SourceFile, split};
use crate::render::colors::Palette;
use crate::ui::right_click::{self, Target};

/// The height of a line, the width of a digit, and the width of the witness numbers' column, in points.
const ROW: f32 = 17.0;
const DIGIT: f32 = 7.3;
const MARGIN: f32 = 20.0;
/// The space between a line and its values, in points.
const GAP: f32 = 16.0;
/// The share of the pane above a line that is scrolled to. The lines that led to it matter more than those after it.
const ABOVE: f32 = 0.6;
/// The maximum number of values beside one line, and of characters in a name or value there. The tooltip has more.
const MAX_VALUES: usize = 12;
const MAX_VALUE: usize = 48;

type Statements = Arc<BTreeMap<usize, (StepId, Step)>>;

/// What was shown in the last frame.
#[derive(Clone, Default)]
struct Shown {
    /// The scene's version, the file, the line, the statement and the execution.
    selection: (u64, String, usize, Option<StepId>, Option<usize>),
    size: Vec2,
    /// The pane's place in the window. Each place has a scroll position of its own.
    place: Option<Id>,
    /// The rows that were visible, counted from 0.
    visible: Range<usize>,
    statements: Statements,
    /// The lines whose values do not fit beside them and get a row below, in ascending order.
    wrapped: Arc<[usize]>,
}

impl Shown {
    fn row_of(&self, line: usize) -> usize {
        (line - 1).saturating_add(self.wrapped.partition_point(|wrapped| *wrapped < line))
    }

    /// The line in a row, and whether the row holds only its values.
    fn line_at(&self, row: usize) -> (usize, bool) {
        let value_rows = self.wrapped.iter().enumerate().map(|(above, line)| line + above);
        let above = value_rows.clone().take_while(|other| *other <= row).count();
        (row + 1 - above, value_rows.take(above).next_back() == Some(row))
    }
}

/// The lines of one file, for one frame.
pub(super) struct Lines<'a> {
    name: &'a str,
    file: &'a SourceFile,
    line: usize,
    finding: Option<&'a FindingNote>,
    /// Whether the line is that of the selected event, in a file that has changed since.
    is_line_stale: bool,
    /// Only a simulated run can be asked when a line ran.
    has_executions: bool,
    has_count_column: bool,
    counts: Option<&'a Counts>,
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
        let statement = state.statement(loaded);
        let execution = state.execution(loaded);
        let selection = (loaded.scene.version(), name.to_owned(), line, statement, execution);
        let mut shown: Shown = ui.data(|data| data.get_temp(id())).unwrap_or_default();
        let size = ui.available_size();
        let is_new = shown.selection != selection;
        if is_new {
            let replayed = loaded.run.replay().zip(statement);
            let replayed = replayed.filter(|(replay, id)| split(&replay.step(*id).src).is_some_and(|at| at.0 == name));
            let replayed = replayed.filter(|_| !file.is_changed);
            shown.statements = Arc::new(replayed.map(|(replay, id)| leading_to(replay, id, file)).unwrap_or_default());
        }
        let has_count_column = loaded.answers.has_had_counts();
        if is_new || shown.size != size {
            // The counts may arrive later.
            let room = size.x - if loaded.has_simulated_clock() { counts::WIDTH } else { 0.0 };
            let overflows = |line: usize, step: &Step| line <= file.len() && width(&file.line(line), step) > room;
            let wrapped = shown.statements.iter().filter(|(line, (_, step))| overflows(**line, step));
            shown.wrapped = wrapped.map(|(line, _)| *line).collect();
        }
        // The first and last rows may be cut off, and a selected line needs some context.
        let context = [line.saturating_sub(2).max(1), line.saturating_add(3).min(file.len().max(1))];
        let is_in_view =
            shown.selection.1 == name && context.iter().all(|it| shown.visible.contains(&shown.row_of(*it)));
        // A line that was just clicked must stay under the pointer.
        let is_clicked = state.is_visiting() && execution.is_none();
        let is_under_pointer = is_clicked && shown.selection.1 == name && shown.visible.contains(&shown.row_of(line));
        let place = Some(ui.scope_id());
        let has_moved = shown.place != place || shown.size.y != size.y;
        // In another width, other lines get a row for their values.
        let may_be_hidden = is_new || shown.size.x != size.x;
        let needs_scrolling = has_moved || may_be_hidden && !is_in_view && !is_under_pointer;
        let finding = loaded.report.as_ref().and_then(|report| report.findings.get(state.finding?));
        let finding = finding.filter(|_| !file.is_changed);
        let is_line_stale = file.is_changed && !state.is_visiting();
        let counts = state.counts(loaded, name).and_then(|request| request.ready());
        Lines {
            name,
            file,
            line,
            finding,
            is_line_stale,
            has_executions: loaded.has_simulated_clock() || loaded.run.replay().is_some(),
            has_count_column,
            counts,
            shown: Shown { selection, size, place, ..shown },
            needs_scrolling,
        }
    }

    pub(super) fn show(mut self, ui: &mut Ui, commands: &mut Vec<Command>) {
        ui.spacing_mut().item_spacing = vec2(4.0, 0.0);
        ui.spacing_mut().interact_size.y = ROW - 2.0;
        ui.spacing_mut().button_padding = vec2(4.0, 0.0);
        ui.style_mut().wrap_mode = Some(TextWrapMode::Extend);
        let mut area = ScrollArea::both().id_salt("source").auto_shrink(false).min_scrolled_height(0.0);
        let (count, height) = (self.file.len() + self.shown.wrapped.len(), self.shown.size.y);
        if self.needs_scrolling {
            let top = self.shown.row_of(self.line).saturating_sub((height * ABOVE / ROW) as usize) as f32 * ROW;
            area = area.scroll_offset(vec2(0.0, top.min(count as f32 * ROW - height).max(0.0)));
        }
        let rows = area.show_rows(ui, ROW, count, |ui, rows| {
            for row in rows.clone().map(|row| self.shown.line_at(row)) {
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

    fn row(&self, ui: &mut Ui, (number, is_below): (usize, bool), commands: &mut Vec<Command>) {
        let palette = Palette::of(ui.visuals());
        let band = Rect::from_x_y_ranges(ui.clip_rect().x_range(), ui.max_rect().y_range());
        // It is added first, so that the row's buttons are on top.
        let ground = ui.interact(band, ui.scope_id().with("ground"), Sense::CLICK);
        if self.is_selected(number) {
            ui.painter().rect_filled(band, 0.0, palette.selection_background());
        } else if ground.contains_pointer() {
            ui.painter().rect_filled(band, 0.0, palette.hovered());
        }
        right_click::offer(&ground, || Target::Line(number));
        let mut is_clicked = ground.clicked();
        let numbers = (self.file.len().ilog10() + 1) as f32 * DIGIT + 8.0;
        if is_below {
            let text = self.file.line(number);
            let indentation = (text.len() - text.trim_start().len()) as f32 * DIGIT;
            let counts = if self.has_count_column { counts::WIDTH } else { 0.0 };
            ui.allocate_space(vec2(MARGIN + counts + numbers + indentation, ROW));
        } else {
            self.witness(ui, number, commands);
            if self.has_count_column {
                is_clicked |= counts::cell(ui, number, self.counts.and_then(|it| it.of(number)), ROW).clicked();
            }
            is_clicked |= self.code(ui, number, numbers).clicked();
        }
        if is_clicked {
            commands.push(Command::SelectLine(number));
            if self.has_executions {
                commands.push(Command::ListExecutions);
            }
        }
        let statement =
            self.shown.statements.get(&number).filter(|_| is_below || !self.shown.wrapped.contains(&number));
        if let Some((id, step)) = statement {
            ui.add_space(GAP);
            values(ui, *id, step, self.shown.selection.3 == Some(*id), commands);
        }
    }

    /// After an edit, the line with this number may be another than the one that ran.
    fn is_selected(&self, number: usize) -> bool {
        number == self.line && !self.is_line_stale
    }

    /// A line's number, in a column of this width, and its text.
    fn code(&self, ui: &mut Ui, number: usize, width: f32) -> Response {
        let palette = Palette::of(ui.visuals());
        let is_selected = self.is_selected(number);
        let (area, response) = ui.allocate_exact_size(vec2(width, ROW), Sense::hover());
        response.widget_info(|| WidgetInfo::selected(Role::Label, true, is_selected, format!("line {number}")));
        let number_color = if is_selected { palette.text_strong() } else { palette.text_weak() };
        let right = area.right_center() - vec2(8.0, 0.0);
        ui.painter().text(right, Align2::RIGHT_CENTER, number, FontId::monospace(12.0), number_color);
        let mut job = LayoutJob::default();
        for (text, syntax) in self.file.colored_line(number) {
            job.append(&text, 0.0, TextFormat::simple(FontId::monospace(12.0), palette.syntax(syntax)));
        }
        ui.add(Label::new(job))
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

/// An estimate of the width of a line with its number and values, in points; 0 if there are no values.
fn width(code: &str, step: &Step) -> f32 {
    let values = step.values.iter().take(MAX_VALUES).map(|value| describe(value, MAX_VALUE).chars().count() + 1);
    match values.sum::<usize>() + step.outcome.map_or(0, |_| "false ".len()) {
        0 => 0.0,
        values => MARGIN + 2.0 * GAP + ("0000".len() + code.chars().count() + values) as f32 * DIGIT,
    }
}

/// `x = 1` for a read and `x ← 2` for a write, with at most `limit` characters on each side.
fn describe(value: &Value, limit: usize) -> String {
    let sign = if value.is_write { '←' } else { '=' };
    format!("{} {sign} {}", names::safe(&value.name, limit), names::safe(&value.text, limit))
}

/// A condition's outcome, and a button for each value that the statement read or wrote.
fn values(ui: &mut Ui, id: StepId, step: &Step, is_selected: bool, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    let small = |text: String| RichText::new(text).font(FontId::monospace(11.0));
    if let Some(outcome) = step.outcome {
        ui.label(small(outcome.to_string()).color(palette.text_strong()).italics());
        ui.add_space(6.0);
    }
    for (index, value) in step.values.iter().enumerate().take(MAX_VALUES) {
        let (color, action, command) = match value.is_write {
            true if is_selected => (palette.text_strong(), "where it came from", Command::GoToWriter(id, index)),
            true => (palette.text_strong(), "this statement", Command::SelectStatement(id)),
            false => (palette.accent(), "the statement that wrote it", Command::GoToWriter(id, index)),
        };
        let color = Palette::legible(color, palette.raised());
        let button = ui.add(Button::new(small(describe(value, MAX_VALUE)).color(color))).on_hover_ui(|ui| {
            ui.add(Label::new(small(describe(value, names::MAX_TEXT))).wrap());
            ui.weak(format!("Click to go to {action}"));
        });
        if button.clicked() {
            commands.push(command);
        }
    }
    if step.values.len() > MAX_VALUES {
        ui.label(small(format!("and {} more", step.values.len() - MAX_VALUES)).weak());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_do_not_fit_get_the_row_below_their_line() {
        let shown = Shown { wrapped: [1, 3, 4].into(), ..Shown::default() };
        let rows = [(1, false), (1, true), (2, false), (3, false), (3, true), (4, false), (4, true), (5, false)];
        assert_eq!(Vec::from_iter((0..8).map(|row| shown.line_at(row))), rows);
        assert_eq!([1, 2, 3, 4, 5].map(|line| shown.row_of(line)), [0, 2, 3, 5, 7]);
    }
}
