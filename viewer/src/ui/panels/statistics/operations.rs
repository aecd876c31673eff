//! The table of calls, lock holds or lock waits. A click on a heading sorts it, and a double click on a row zooms
//! the timeline to that operation.

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Color32, FontId, Id, Rect, Sense, Ui, WidgetInfo, accesskit::Role, pos2};
use peerscope_detect::facts::Facts;

use crate::analysis::durations::{Column, Durations, Listing, Operation, Order, Subject};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::render::colors::Palette;
use crate::time::timescale::Span;
use crate::ui::panels::table::{MARKS, ROW, Row, Rows};

/// The gap between columns, the average width of a character, and the width of a heading's arrow, in points.
const GAP: f32 = 10.0;
const LETTER: f32 = 6.5;
const ARROW: f32 = 10.0;
/// Names are truncated to this width, in points, before a column is left out.
const NARROW: f32 = 84.0;
/// The most that a column gets beyond what its texts need, in points.
const MOST_SPARE: f32 = 24.0;
/// The most important first. The tooltip has those that do not fit.
const BY_IMPORTANCE: [Column; 9] = [
    Column::Duration,
    Column::Name,
    Column::Outcome,
    Column::Peer,
    Column::Callee,
    Column::Start,
    Column::Task,
    Column::Source,
    Column::Term,
];
/// The columns from this index on get only the space that the names leave. A call is known by its peers, and a hold or
/// a wait by its task.
const FIRST_OPTIONAL: (usize, usize) = (6, 7);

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
        let version = id.with((self.listing, self.order)).value();
        let rows = Rows::around(ui, id, self.durations.rows.len(), (version, self.row_at_cursor()));
        self.loaded.run.facts(|facts| {
            let columns = self.place(rows.area);
            let clicked = self.heading(ui, id, rows.area.with_max_y(rows.area.top() + ROW), &columns);
            for (index, area) in rows.lines() {
                self.row(ui, facts, &self.durations.rows[index], (id.with(index), area), &columns, commands);
            }
            clicked
        })
    }

    /// The row to keep in view: in the order of time, the last that began up to the cursor, and otherwise the first.
    fn row_at_cursor(&self) -> usize {
        let is_in_time_order = self.order == Order { column: Column::Start, is_descending: false };
        let Some(cursor) = self.state.cursor(self.loaded).filter(|_| is_in_time_order) else { return 0 };
        self.durations.rows.partition_point(|row| row.begin <= cursor).saturating_sub(1)
    }

    /// The width that shows a column's heading and its texts in full, in points.
    fn full_width(&self, column: Column) -> f32 {
        let heading = self.title(column).len() as f32 * LETTER + ARROW;
        heading.max(self.durations.letters(column) as f32 * LETTER).ceil()
    }

    /// Lays out the columns that fit in `area`, and that have any text.
    fn place(&self, area: Rect) -> Vec<Placed> {
        let is_of_calls = matches!(self.listing, Listing::Calls | Listing::FailedCalls);
        let (main, optional) = BY_IMPORTANCE.split_at(if is_of_calls { FIRST_OPTIONAL.0 } else { FIRST_OPTIONAL.1 });
        let has_text = |column: &&Column| self.durations.letters(**column) > 0;
        let mut room = area.width() - MARKS;
        let mut placed = Vec::new();
        // 1. The main columns, with their names truncated.
        for &column in main.iter().filter(has_text) {
            let width = self.full_width(column).min(NARROW);
            if width > room {
                break;
            }
            placed.push(Placed { column, left: 0.0, width });
            room -= width + GAP;
        }
        // 2. The rest of those names.
        for Placed { column, width, .. } in &mut placed {
            let more = (self.full_width(*column) - *width).min(room.max(0.0));
            *width += more;
            room -= more;
        }
        // 3. The other columns.
        for &column in optional.iter().filter(has_text) {
            let width = self.full_width(column);
            if width <= room {
                placed.push(Placed { column, left: 0.0, width });
                room -= width + GAP;
            }
        }
        // 4. Their positions, with some of what is left between them.
        placed.sort_by_key(|placed| placed.column as usize);
        let spare = (room / placed.len().max(1) as f32).clamp(0.0, MOST_SPARE).floor();
        let mut left = area.left() + MARKS;
        for column in &mut placed {
            column.left = left;
            left += column.width + GAP + spare;
        }
        placed
    }

    fn title(&self, column: Column) -> &'static str {
        match (column, self.listing) {
            (Column::Duration, _) => "duration",
            (Column::Name, Listing::Calls | Listing::FailedCalls) => "call",
            (Column::Name, _) => "lock",
            (Column::Peer, Listing::Calls | Listing::FailedCalls) => "from",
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
        let with_text = Column::ALL.into_iter().filter(|column| self.durations.letters(*column) > 0);
        let mut is_shortened = columns.len() < with_text.count();
        for (placed, text) in columns.iter().zip(texts) {
            let color = match placed.column {
                Column::Outcome if operation.failure.is_some() => ui.visuals().error_fg_color,
                Column::Duration | Column::Outcome if operation.end.is_unfinished() => ui.visuals().warn_fg_color,
                Column::Duration | Column::Name => palette.text_strong(),
                Column::Term | Column::Start | Column::Source => palette.text_weak(),
                _ => palette.text(),
            };
            is_shortened |= paint(ui, area, placed, text, color);
        }
        if response.double_clicked() {
            self.go_to(operation, commands);
        }
        if is_shortened {
            response.on_hover_ui_at_pointer(|ui| drop(ui.label(self.in_full(facts, operation))));
        }
    }

    /// All cells of a row, including those that do not fit.
    fn in_full(&self, facts: &Facts<'_>, operation: &Operation) -> String {
        let cells = Column::ALL.map(|column| (self.title(column), self.text(facts, operation, column)));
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

/// Paints one cell of the row in `area`. Numbers are aligned to the right. Returns whether it is truncated.
fn paint(ui: &Ui, area: Rect, placed: &Placed, text: String, color: Color32) -> bool {
    let mut job = LayoutJob::simple_singleline(text, FontId::proportional(12.0), color);
    job.wrap = TextWrapping::truncate_at_width(placed.width + GAP / 2.0);
    let galley = ui.painter().layout_job(job);
    let is_number = matches!(placed.column, Column::Duration | Column::Term | Column::Start);
    let indent = if is_number { placed.width - galley.size().x } else { 0.0 };
    let is_truncated = galley.elided;
    ui.painter().galley(pos2(placed.left + indent, area.center().y - galley.size().y / 2.0), galley, color);
    is_truncated
}
