//! Lists the executions of one line beside the source, with a field for an expression to evaluate there.

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{
    Align, Color32, FontId, Frame, Id, Key, Label, Layout, Margin, Panel, Rect, RichText, ScrollArea, Sense, TextEdit,
    Ui, WidgetInfo, accesskit::Role, pos2, vec2,
};
use peerscope_report::report::escape::clip;

use super::{HEADING, button, progress, remark};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::input::ask::executions::{Execution, Executions};
use crate::input::ask::{Answer, Effort, List, Listed, Noted as _};
use crate::render::colors::Palette;
use crate::ui::panels::table::{ROW, Rows};

/// The size of the rows' font, and the width of one of its characters, in points.
const FONT: f32 = 11.0;
const LETTER: f32 = 6.7;
/// The most characters of a row's values that are laid out, and of the column of peers.
const MAX_LETTERS: usize = 300;
const MAX_AUTHOR: usize = 24;
/// The most values of one execution that are shown in full.
const MAX_VALUES: usize = 40;
/// The share of the list's height that the notes or the selected execution may take.
const SHARE: f32 = 0.3;

pub(super) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, list: &List, commands: &mut Vec<Command>) {
    ui.spacing_mut().item_spacing.y = 3.0;
    heading(ui, loaded, list, commands);
    expression(ui, list, commands);
    match &list.request.answer {
        Answer::Running(job) if list.request.effort == Effort::Replay => {
            ui.horizontal(|ui| progress(ui, job.progress(), ui.available_width(), commands));
        }
        Answer::Running(_) => {
            ui.weak("reading the recording…");
        }
        Answer::Cancelled => {
            ui.weak("the replay was cancelled");
        }
        Answer::Failed(why) => {
            // A compiler points at a column with the next line, which needs letters of equal width.
            let text = RichText::new(why).font(FontId::monospace(FONT)).color(ui.visuals().warn_fg_color);
            scrolled(ui, "failure", ui.available_height(), text);
        }
        Answer::Ready(executions) => {
            notes(ui, executions);
            table(ui, state, loaded, list, executions, commands);
        }
    }
}

fn heading(ui: &mut Ui, loaded: &Loaded, list: &List, commands: &mut Vec<Command>) {
    ui.allocate_ui_with_layout(vec2(ui.available_width(), HEADING), Layout::right_to_left(Align::Center), |ui| {
        if button(ui, "Close list", "Close the list, and remove its marks from the timeline") {
            commands.push(Command::CloseExecutions);
        }
        let can_replay = list.request.needs_replay() && loaded.has_simulated_clock();
        if can_replay && button(ui, "Replay", "Build the tests, replay the run, and record this line") {
            commands.push(Command::ReplayExecutions);
        }
        let is_part = list.listed.time.is_some() || list.request.ready().is_some_and(|it| it.left_out > 0);
        if is_part && button(ui, "List visible range", "List the executions in the time that the timeline shows") {
            commands.push(Command::ListVisibleRange);
        }
        ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
            remark(ui, RichText::new(title(list)).strong(), ui.available_width());
        });
    });
}

/// `Last 100 000 of 250 000 executions of raft.go:40`.
fn title(list: &List) -> String {
    let number = match list.request.ready() {
        None => "Executions".to_owned(),
        Some(executions) if executions.left_out == 0 => names::count(executions.all.len(), "execution"),
        Some(Executions { all, left_out, .. }) => {
            format!("Last {} of {}", names::grouped(all.len()), names::count(all.len() + left_out, "execution"))
        }
    };
    let range =
        list.listed.time.map(|time| format!(" from {} to {} ms", time_of(time.begin.max(0)), time_of(time.end)));
    format!("{number} of {}{}", names::safe(&list.listed.src, 200), range.unwrap_or_default())
}

/// The field of the expression. Each list starts with the expression that it shows.
fn expression(ui: &mut Ui, list: &List, commands: &mut Vec<Command>) {
    let id = Id::unique("expression");
    let typed = ui.data(|data| data.get_temp::<(Listed, String)>(id)).filter(|(listed, _)| *listed == list.listed);
    let mut text = typed.map(|(_, text)| text).or_else(|| list.listed.expression.clone()).unwrap_or_default();
    let field = TextEdit::singleline(&mut text).id(id).font(FontId::monospace(12.0)).desired_width(f32::INFINITY);
    let field = ui.add(field.hint_text("Expression: Enter replays the run and prints it here"));
    field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "expression"));
    if field.lost_focus() && ui.input(|input| input.key_pressed(Key::Enter)) {
        commands.push(Command::Evaluate(text.clone()));
    }
    ui.data_mut(|data| data.insert_temp(id, (list.listed.clone(), text)));
}

fn notes(ui: &mut Ui, executions: &Executions) {
    if !executions.notes().is_empty() {
        let text = RichText::new(executions.notes().join("\n")).size(12.0).color(ui.visuals().warn_fg_color);
        scrolled(ui, "notes", ui.available_height() * SHARE, text);
    }
}

/// Wrapped text that scrolls if it is taller than `height`.
fn scrolled(ui: &mut Ui, name: &str, height: f32, text: RichText) {
    let area = ScrollArea::vertical().id_salt(name).auto_shrink([false, true]).min_scrolled_height(0.0);
    area.max_height(height).show(ui, |ui| ui.add(Label::new(text).wrap()));
}

fn table(
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    list: &List,
    executions: &Executions,
    commands: &mut Vec<Command>,
) {
    let Some(last) = executions.all.last() else { return };
    let columns = columns(executions, last);
    let selected = state.execution(loaded);
    if let Some(execution) = selected.map(|index| &executions.all[index])
        && !fits(execution, &columns, Rows::area_in(ui).width())
    {
        let frame = Frame::new().inner_margin(Margin::symmetric(0, 2));
        let panel = Panel::bottom("selected execution").resizable(false).exact_size(ui.available_height() * SHARE);
        panel.frame(frame).show(ui, |ui| scrolled(ui, "values", ui.available_height(), in_full(execution, "  ")));
    }
    let id = Id::unique("list of executions");
    let near_selection = || Some(executions.first_after(state.source_event(loaded)?).min(executions.all.len() - 1));
    let wanted = selected.or_else(near_selection).unwrap_or(0);
    let rows = Rows::around(ui, id, executions.all.len(), (list.number, wanted));
    let head = rows.area.with_max_y(rows.area.top() + ROW);
    let palette = Palette::of(ui.visuals());
    paint(ui, head, &columns, palette.text_weak(), |column| column.title.to_owned());
    ui.painter().hline(head.x_range(), head.bottom() - 0.5, ui.visuals().widgets.noninteractive.bg_stroke);
    for (index, area) in rows.lines() {
        let execution = &executions.all[index];
        let is_selected = selected == Some(index);
        let response = ui.interact(area, id.with(index), Sense::click());
        response.widget_info(|| WidgetInfo::selected(Role::Row, true, is_selected, label(execution, &columns)));
        if is_selected {
            ui.painter().rect_filled(area, 0.0, palette.selection_background());
        } else if response.hovered() || response.has_focus() {
            ui.painter().rect_filled(area, 0.0, palette.hovered());
        }
        let color = if is_selected { palette.text_strong() } else { palette.text() };
        paint(ui, area, &columns, color, |column| (column.text)(execution));
        if response.clicked() {
            commands.push(Command::SelectExecution(index));
        }
        if !is_selected && !fits(execution, &columns, area.width()) {
            response.on_hover_ui(|ui| drop(ui.label(in_full(execution, "\n"))));
        }
    }
}

struct Column {
    title: &'static str,
    /// Its width in characters, or 0 for the rest of the row.
    letters: usize,
    text: fn(&Execution) -> String,
}

impl Column {
    /// With the gap after it, in points.
    fn width(&self) -> f32 {
        (self.letters + 1) as f32 * LETTER + 4.0
    }
}

/// The columns that any of the executions has a text for.
fn columns(executions: &Executions, last: &Execution) -> Vec<Column> {
    let mut columns = vec![Column { title: "ms", letters: time_of(last.ts).len(), text: |it| time_of(it.ts) }];
    if executions.longest_author > 0 {
        let letters = executions.longest_author.clamp("peer".len(), MAX_AUTHOR);
        columns.push(Column { title: "peer", letters, text: |it| it.author.clone() });
    }
    if executions.has_terms {
        let text = |it: &Execution| it.term.map(|term| term.to_string()).unwrap_or_default();
        columns.push(Column { title: "term", letters: "term".len(), text });
    }
    if executions.has_outcomes {
        let text = |it: &Execution| it.outcome.map(|outcome| outcome.to_string()).unwrap_or_default();
        columns.push(Column { title: "outcome", letters: "outcome".len(), text });
    }
    columns.push(Column { title: "values", letters: 0, text: in_one_line });
    columns
}

/// Paints one row. A text that is too long for its column ends in `…`.
fn paint(ui: &Ui, area: Rect, columns: &[Column], color: Color32, text: impl Fn(&Column) -> String) {
    let mut left = area.left();
    for column in columns {
        let rest = area.right() - left;
        let mut job = LayoutJob::simple_singleline(text(column), FontId::monospace(FONT), color);
        job.wrap = TextWrapping::truncate_at_width(if column.letters == 0 { rest } else { column.width().min(rest) });
        let galley = ui.painter().layout_job(job);
        ui.painter().galley(pos2(left, area.center().y - galley.size().y / 2.0), galley, color);
        left += column.width();
        if left >= area.right() {
            break;
        }
    }
}

/// Whether a row of this width has room for all values.
fn fits(execution: &Execution, columns: &[Column], width: f32) -> bool {
    let letters = in_one_line(execution).chars().count();
    letters < MAX_LETTERS && columns.iter().map(Column::width).sum::<f32>() + letters as f32 * LETTER <= width
}

/// The row's label for screen readers.
fn label(execution: &Execution, columns: &[Column]) -> String {
    let cells = Vec::from_iter(columns.iter().map(|column| (column.text)(execution)).filter(|text| !text.is_empty()));
    cells.join(", ")
}

fn in_one_line(execution: &Execution) -> String {
    let mut line = String::new();
    for value in &execution.values {
        if line.chars().count() > MAX_LETTERS {
            break;
        }
        line.push_str(&clip(value, MAX_LETTERS));
        line.push_str("  ");
    }
    clip(line.trim_end(), MAX_LETTERS).into_owned()
}

fn in_full(execution: &Execution, separator: &str) -> RichText {
    let (shown, left_out) = execution.values.split_at(execution.values.len().min(MAX_VALUES));
    let mut text = shown.join(separator);
    if !left_out.is_empty() {
        text.push_str(&format!("{separator}and {} more", left_out.len()));
    }
    RichText::new(text).font(FontId::monospace(FONT))
}

/// Milliseconds to the microsecond, as in the log.
fn time_of(ns: i64) -> String {
    format!("{}.{:03}", ns / 1_000_000, ns / 1_000 % 1_000)
}
