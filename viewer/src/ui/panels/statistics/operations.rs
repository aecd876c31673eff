//! The table of calls, lock holds or lock waits. A click on a heading sorts it, and a click on a row shows that
//! operation on the timeline.

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Color32, FontId, Id, Rect, Sense, Ui, WidgetInfo, accesskit::Role, pos2};
use peerscope_detect::facts::Facts;
use peerscope_trace::model::Trace;
use peerscope_trace::vocabulary::Kind;

use crate::analysis::durations::{Column, Durations, Listing, Operation, Order, Subject};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::render::colors::Palette;
use crate::time::timescale::Span;
use crate::ui::panels::table::{MARKS, ROW, Row, Rows};

/// The gap between columns, and the width of a digit, in points.
const GAP: f32 = 10.0;
const DIGIT: f32 = 7.0;
/// The most that a column of names gets of any spare width, in points.
const MOST_SPARE: f32 = 170.0;

/// The columns from left to right.
const COLUMNS: [Column; 9] = [
    Column::Duration,
    Column::Name,
    Column::Peer,
    Column::Callee,
    Column::Task,
    Column::Outcome,
    Column::Term,
    Column::Start,
    Column::Source,
];

/// A column with its position on the screen, in points.
struct Placed {
    column: Column,
    left: f32,
    width: f32,
}

/// A sorted table, for one frame.
pub(super) struct Table<'a> {
    pub(super) state: &'a State,
    pub(super) loaded: &'a Loaded,
    pub(super) listing: Listing,
    pub(super) order: Order,
    pub(super) durations: &'a Durations,
}

impl Table<'_> {
    /// Takes the remaining space of `ui`. Returns the column whose heading was clicked.
    pub(super) fn show(&self, ui: &mut Ui, commands: &mut Vec<Command>) -> Option<Column> {
        let id = Id::unique("table of durations");
        // Each new order starts at its first row.
        let version = id.with((self.listing, self.order)).value();
        let rows = Rows::around(ui, id, self.durations.rows.len(), (version, 0));
        self.loaded.run.facts(|facts| {
            let columns = self.place(facts, rows.area);
            let clicked = self.heading(ui, id, rows.area.with_max_y(rows.area.top() + ROW), &columns);
            for (index, area) in rows.lines() {
                self.row(ui, facts, &self.durations.rows[index], (id.with(index), area), &columns, commands);
            }
            clicked
        })
    }

    /// The columns that the run has data for, the most important first.
    fn by_importance(&self, trace: &Trace) -> Vec<Column> {
        use Column::*;
        let has_data = |column: &Column| match column {
            Peer => !trace.peers().is_empty(),
            Callee => self.listing == Listing::Calls && trace.count_of(&[Kind::RpcSend, Kind::RpcRecv]) > 0,
            Task => !trace.tasks().is_empty(),
            Term => trace.has_terms(),
            _ => true,
        };
        [Duration, Name, Outcome, Peer, Callee, Task, Start, Source, Term].into_iter().filter(has_data).collect()
    }

    /// Lays out as many columns as fit in `area`.
    fn place(&self, facts: &Facts<'_>, area: Rect) -> Vec<Placed> {
        let latest = self.durations.latest.map(|row| self.text(facts, &row, Column::Start)).unwrap_or_default();
        let least = |column: Column| match column {
            Column::Duration => 76.0,
            Column::Name | Column::Task | Column::Source => 86.0,
            Column::Peer | Column::Callee => 46.0,
            Column::Outcome => 70.0,
            Column::Term => 44.0,
            Column::Start => latest.chars().count().max(8) as f32 * DIGIT,
        };
        let spare = |shown: &[Column]| area.width() - MARKS - shown.iter().map(|it| least(*it) + GAP).sum::<f32>();
        let mut shown = self.by_importance(facts.trace());
        while shown.len() > 2 && spare(&shown) < 0.0 {
            shown.pop();
        }
        let weight = |column: Column| match column {
            Column::Name | Column::Task => 1.0,
            Column::Source => 0.5,
            Column::Peer | Column::Callee => 0.25,
            _ => 0.0,
        };
        let share = (spare(&shown) / shown.iter().map(|it| weight(*it)).sum::<f32>()).clamp(0.0, MOST_SPARE);
        let mut left = area.left() + MARKS;
        let mut placed = Vec::new();
        for column in COLUMNS.into_iter().filter(|column| shown.contains(column)) {
            let width = (least(column) + share * weight(column)).floor();
            placed.push(Placed { column, left, width });
            left += width + GAP;
        }
        placed
    }

    fn title(&self, column: Column) -> &'static str {
        match (column, self.listing) {
            (Column::Duration, _) => "duration",
            (Column::Name, Listing::Calls) => "call",
            (Column::Name, _) => "lock",
            (Column::Peer, Listing::Calls) => "from",
            (Column::Peer, _) => "peer",
            (Column::Callee, _) => "to",
            (Column::Task, Listing::Holds) => "held by",
            (Column::Task, _) => "task",
            (Column::Outcome, _) => "outcome",
            (Column::Term, _) => "term",
            (Column::Start, _) => "start",
            (Column::Source, _) => "source",
        }
    }

    fn heading(&self, ui: &Ui, id: Id, area: Rect, columns: &[Placed]) -> Option<Column> {
        let palette = Palette::of(ui.visuals());
        let mut clicked = None;
        for placed in columns {
            let title = self.title(placed.column);
            let is_sorted = placed.column == self.order.column;
            let across = placed.left - GAP / 2.0..=placed.left + placed.width + GAP / 2.0;
            let cell = Rect::from_x_y_ranges(across, area.y_range());
            let response = ui.interact(cell, id.with(title), Sense::click());
            response.widget_info(|| WidgetInfo::selected(Role::Button, true, is_sorted, format!("Sort by {title}")));
            if response.hovered() {
                ui.painter().rect_filled(cell, 0.0, palette.hovered());
            }
            let (text, color) = match (is_sorted, self.order.is_descending) {
                (true, true) => (format!("{title} ↓"), palette.text_strong()),
                (true, false) => (format!("{title} ↑"), palette.text_strong()),
                (false, _) => (title.to_owned(), palette.text_weak()),
            };
            paint(ui, area, placed, text, color);
            if response.on_hover_text("Click to sort by this column, and again to reverse the order").clicked() {
                clicked = Some(placed.column);
            }
        }
        ui.painter().hline(area.x_range(), area.bottom() - 0.5, (1.0, palette.border()));
        clicked
    }

    fn text(&self, facts: &Facts<'_>, operation: &Operation, column: Column) -> String {
        column.text(facts, operation, self.loaded.scene.clock())
    }

    fn row(
        &self,
        ui: &Ui,
        facts: &Facts<'_>,
        operation: &Operation,
        (id, area): (Id, Rect),
        columns: &[Placed],
        commands: &mut Vec<Command>,
    ) {
        let palette = Palette::of(ui.visuals());
        let texts = Vec::from_iter(columns.iter().map(|placed| self.text(facts, operation, placed.column)));
        let label = Vec::from_iter(texts.iter().map(String::as_str).filter(|text| !text.is_empty())).join(", ");
        let row = Row { state: self.state, loaded: self.loaded, event: operation.begin };
        let response = row.ground(ui, id, area, &label, commands);
        for (placed, text) in columns.iter().zip(texts) {
            let color = match placed.column {
                Column::Duration | Column::Outcome if operation.end.is_unfinished() => ui.visuals().warn_fg_color,
                Column::Duration | Column::Name => palette.text_strong(),
                Column::Term | Column::Start | Column::Source => palette.text_weak(),
                _ => palette.text(),
            };
            paint(ui, area, placed, text, color);
        }
        // A click with Shift measures from the previous selection, as in the other lists.
        if response.clicked() && !ui.input(|input| input.modifiers.shift) {
            self.go_to(operation, commands);
        }
        response.on_hover_ui(|ui| drop(ui.label(self.in_full(facts, operation))));
    }

    /// All cells of a row, including those that do not fit.
    fn in_full(&self, facts: &Facts<'_>, operation: &Operation) -> String {
        let cells = COLUMNS.map(|column| (self.title(column), self.text(facts, operation, column)));
        let lines = cells.iter().filter(|(_, text)| !text.is_empty()).map(|(title, text)| format!("{title}: {text}"));
        Vec::from_iter(lines).join("\n")
    }

    /// Zooms the timeline to an operation, whose first event the click has selected.
    fn go_to(&self, operation: &Operation, commands: &mut Vec<Command>) {
        let scene = &self.loaded.scene;
        if let Subject::Hold(lock) | Subject::Wait(lock) = operation.subject
            && let Some(lane) = scene.lane_of_lock(lock)
        {
            commands.push(Command::SelectOnLane { event: operation.begin, lane });
        }
        let times = scene.times(self.loaded.run.trace());
        let begin = times.at(operation.begin);
        commands.push(match operation.end.event().map(|end| times.at(end)) {
            Some(end) if end > begin => Command::Show(Span::new(begin, end).framed()),
            _ => Command::FitSelection,
        });
    }
}

/// Paints one cell of the row in `area`. Numbers are aligned to the right.
fn paint(ui: &Ui, area: Rect, placed: &Placed, text: String, color: Color32) {
    let mut job = LayoutJob::simple_singleline(text, FontId::proportional(12.0), color);
    job.wrap = TextWrapping::truncate_at_width(placed.width + GAP / 2.0);
    let galley = ui.painter().layout_job(job);
    let is_number = matches!(placed.column, Column::Duration | Column::Term | Column::Start);
    let indent = if is_number { placed.width - galley.size().x } else { 0.0 };
    ui.painter().galley(pos2(placed.left + indent, area.center().y - galley.size().y / 2.0), galley, color);
}
