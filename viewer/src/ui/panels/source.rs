//! The source pane, which shows the source file at the line of the selected event.
//!
//! If the trace is a detailed replay, which records every executed statement, the pane also shows values beside the
//! lines and can step through the statements. The margin has the count of each line, and a click on a line lists its
//! executions.

mod counts;
mod executions;
mod lines;
#[cfg(test)]
mod tests;

use eframe::egui::{Align, Button, Frame, Label, Layout, Margin, Panel, Response, RichText, Ui, vec2};

use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::input::source::{SourceFile, split};

/// The height of the heading, in points.
const HEADING: f32 = 18.0;
/// The share of the pane's width that the list of executions takes, unless it is resized, and its least and greatest.
const LIST: f32 = 0.56;
const LEAST_LIST: f32 = 0.25;
const MOST_LIST: f32 = 0.85;

/// Shows the pane in `ui`. Without a file to show, it is only a heading that gives the reason.
pub(crate) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let src = state.source_location(loaded);
    let place = src.as_deref().and_then(split);
    let file = place.and_then(|(name, _)| loaded.sources.file(name));
    ui.spacing_mut().interact_size.y = HEADING;
    ui.spacing_mut().button_padding = vec2(6.0, 0.0);
    if let Some(list) = loaded.answers.list() {
        let width = ui.available_width();
        let panel =
            Panel::right("executions").resizable(true).frame(Frame::new().inner_margin(Margin::symmetric(6, 0)));
        panel.default_size(width * LIST).size_range(width * LEAST_LIST..=width * MOST_LIST).show(ui, |ui| {
            // Otherwise the panel would shrink to its content.
            ui.expand_to_include_rect(ui.available_rect_before_wrap());
            executions::show(ui, state, loaded, list, commands);
        });
    }
    ui.allocate_ui_with_layout(vec2(ui.available_width(), HEADING), Layout::right_to_left(Align::Center), |ui| {
        buttons(ui, state, loaded, commands);
        if let Some(request) = place.and_then(|(name, _)| state.counts(loaded, name)) {
            counts::status(ui, request, commands);
        }
        ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
            if let Some(src) = &src {
                let title = format!("Source: {}", names::safe(src, 200));
                ui.add(Label::new(RichText::new(title).size(12.0).strong()).truncate());
            }
            let is_selected = state.event.is_some() || state.finding.is_some();
            let note = match (&src, place, &file) {
                (None, ..) if is_selected => weak("Source: the selection has no source location"),
                (None, ..) => weak("Source: select an event or a finding"),
                (_, Some((_, line)), Some(file)) => match warning(file, line) {
                    Some(warning) => RichText::new(warning).color(ui.visuals().warn_fg_color),
                    None => weak(&author(state, loaded).unwrap_or_default()),
                },
                _ => weak("file not found under the working directory; start the viewer in the project's folder"),
            };
            ui.add(Label::new(note.size(12.0)).truncate());
        });
    });
    if let Some(((name, line), file)) = place.zip(file) {
        lines::Lines::new(ui, state, loaded, (name, line), &file).show(ui, commands);
    }
}

/// A button of a heading. Returns whether it was clicked.
fn button(ui: &mut Ui, title: &str, about: &str) -> bool {
    ui.button(RichText::new(title).size(12.0)).on_hover_text(about).clicked()
}

/// One line of at most this width. If that truncates it, the tooltip has the rest.
fn remark(ui: &mut Ui, text: RichText, width: f32) -> Response {
    let size = vec2(width.min(ui.available_width()), HEADING);
    ui.allocate_ui(size, |ui| ui.add(Label::new(text.size(12.0)).truncate())).inner
}

/// A button that cancels the running replay, and what that last reported.
fn progress(ui: &mut Ui, status: Option<String>, width: f32, commands: &mut Vec<Command>) {
    if button(ui, "Cancel", "Stop the replay") {
        commands.push(Command::CancelReplay);
    }
    remark(ui, RichText::new(status.unwrap_or_else(|| "starting the replay…".to_owned())), width);
}

fn weak(text: &str) -> RichText {
    RichText::new(text).weak()
}

/// Why the line may not be the one that ran.
fn warning(file: &SourceFile, line: usize) -> Option<String> {
    if line > file.len() {
        return Some(format!("the file has changed since the run: it has only {}", names::count(file.len(), "line")));
    }
    file.is_changed.then(|| "the file was modified after the run, so lines may have moved".to_owned())
}

/// The peer and task that ran the line.
fn author(state: &State, loaded: &Loaded) -> Option<String> {
    if state.is_visiting() {
        return None;
    }
    let trace = loaded.run.trace();
    let event = trace.event(state.source_event(loaded)?);
    let task = event.task().map(|task| names::short_task(trace, task));
    let parts: Vec<String> = event.peer().map(|peer| names::peer(trace, peer)).into_iter().chain(task).collect();
    Some(parts.join(" · "))
}

/// The buttons for stepping, or one that opens the detailed replay. They are added from right to left.
fn buttons(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if loaded.run.replay().is_some() {
        let can_step = state.statement(loaded).is_some();
        let steps = [
            ("Step →", Command::NextStatement, "Go to this goroutine's next statement (F8)"),
            ("← Step back", Command::PreviousStatement, "Go to this goroutine's previous statement (F7)"),
        ];
        for (title, command, about) in steps {
            let button = ui.add_enabled(can_step, Button::new(RichText::new(title).size(12.0)));
            if button.on_hover_text(about).on_disabled_hover_text("The replay has no statement here").clicked() {
                commands.push(command);
            }
        }
    } else if let Some(folder) = loaded.run.replay_folder()
        && button(ui, "Show values", "Open the detailed replay of the failed test")
    {
        commands.push(Command::Open(vec![folder.to_owned()]));
    }
}
