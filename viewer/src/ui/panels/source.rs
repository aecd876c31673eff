//! The source pane, which shows the source file at the line of the selected event.
//!
//! If the trace is a detailed replay, which records every executed statement, the pane also shows values beside the
//! lines and can step through the statements.

mod lines;
#[cfg(test)]
mod tests;

use eframe::egui::{Align, Button, Label, Layout, RichText, Ui, vec2};

use crate::control::command::{Command, sign};
use crate::control::source::{IN_SHOW_MENU, SOURCE_COMMANDS, SourceCommand};
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::input::source::{SourceFile, split};

/// The height of the heading, in points.
pub(crate) const HEADING: f32 = 18.0;

/// Shows the pane in `ui`. Without a file to show, it is only a heading that gives the reason.
pub(crate) fn show(
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
    source_commands: &mut Vec<SourceCommand>,
) {
    let src = state.source_location(loaded);
    let place = src.as_deref().and_then(split);
    let file = place.and_then(|(name, _)| loaded.sources.file(name));
    ui.spacing_mut().interact_size.y = HEADING;
    ui.spacing_mut().button_padding = vec2(6.0, 0.0);
    ui.allocate_ui_with_layout(vec2(ui.available_width(), HEADING), Layout::right_to_left(Align::Center), |ui| {
        buttons(ui, state, loaded, commands, source_commands);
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
        lines::Lines::new(ui, state, loaded, (name, line), &file).show(ui, commands, source_commands);
    }
}

/// The Show and Code menus of the menu bar.
pub(crate) fn menu(ui: &mut Ui, state: &State, commands: &mut Vec<SourceCommand>) {
    let (views, code) = SOURCE_COMMANDS.split_at(IN_SHOW_MENU);
    for (name, entries) in [("Show", views), ("Code", code)] {
        ui.menu_button(name, |ui| {
            for (title, command, keys) in entries {
                let is_on = *command == SourceCommand::Toggle && state.shows_source;
                let button = Button::new(*title).shortcut_text(sign(&keys[0], ui.ctx().os().is_mac())).selected(is_on);
                if ui.add(button).clicked() {
                    commands.push(*command);
                    ui.close();
                }
            }
        });
    }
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
    let trace = loaded.run.trace();
    let event = trace.event(state.source_event(loaded)?);
    let task = event.task().map(|task| names::short_task(trace, task));
    let parts: Vec<String> = event.peer().map(|peer| names::peer(trace, peer)).into_iter().chain(task).collect();
    Some(parts.join(" · "))
}

/// The buttons for stepping, or one that opens the detailed replay. They are added from right to left.
fn buttons(
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
    source_commands: &mut Vec<SourceCommand>,
) {
    if loaded.run.replay().is_some() {
        let can_step = state.statement(loaded).is_some();
        let steps = [
            ("Step →", SourceCommand::NextStatement, "Go to this goroutine's next statement (F8)"),
            ("← Step back", SourceCommand::PreviousStatement, "Go to this goroutine's previous statement (F7)"),
        ];
        for (title, command, about) in steps {
            let button = ui.add_enabled(can_step, Button::new(RichText::new(title).size(12.0)));
            if button.on_hover_text(about).on_disabled_hover_text("The replay has no statement here").clicked() {
                source_commands.push(command);
            }
        }
    } else if let Some(folder) = loaded.run.replay_folder() {
        let button = ui.button(RichText::new("Show values").size(12.0));
        if button.on_hover_text("Open the detailed replay of the failed test").clicked() {
            commands.push(Command::Open(vec![folder.to_owned()]));
        }
    }
}
