//! The first line of the filter bar: the query, and the number of its matches.

use eframe::egui::{Button, EventFilter, Key, Modifiers, TextEdit, Ui, WidgetInfo, accesskit::Role};

use super::prose;
use crate::control::command::Command;

/// The contents of the search bar.
#[derive(Clone, Debug, Default)]
pub struct Line {
    /// The query.
    pub text: String,
    /// The number of matches.
    pub result: String,
    /// Whether the field should take the focus.
    pub is_new: bool,
}

/// Shows the search bar in `ui`, and returns whether the query has changed.
pub fn show(ui: &mut Ui, line: &mut Line, commands: &mut Vec<Command>) -> bool {
    ui.horizontal(|ui| {
        let [back, on, close, leave] = [
            (Modifiers::SHIFT, Key::Enter),
            (Modifiers::NONE, Key::Enter),
            (Modifiers::NONE, Key::Escape),
            (Modifiers::NONE, Key::ArrowDown),
        ]
        .map(
            // Consume these keys only while the field has the focus. Otherwise they belong to the timeline.
            |(held, key)| {
                let is_here = ui.memory(|memory| memory.has_focus(ui.scope_id().with("query")));
                is_here && ui.input_mut(|input| input.consume_key(held, key))
            },
        );
        let field = TextEdit::singleline(&mut line.text)
            .id(ui.scope_id().with("query"))
            .desired_width(ui.available_width() * 0.45);
        let field =
            ui.add(field.hint_text("Any text, or  topic:vote  peer:0,1  term:3..5  index>7  -heartbeat  \"a phrase\""));
        field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "filter events"));
        if field.has_focus() {
            // Escape removes the filter. Without this filter it would only leave the field.
            let keeps = EventFilter { horizontal_arrows: true, vertical_arrows: true, escape: true, tab: false };
            ui.memory_mut(|memory| memory.set_focus_lock_filter(field.id, keeps));
        }
        if std::mem::take(&mut line.is_new) {
            field.request_focus();
        }
        if close || leave {
            field.surrender_focus();
        }
        commands.extend(back.then_some(Command::PreviousHit).or(on.then_some(Command::NextHit)));
        if ui.add(Button::new("previous").small()).clicked() {
            commands.push(Command::PreviousHit);
        }
        if ui.add(Button::new("next").small()).clicked() {
            commands.push(Command::NextHit);
        }
        if close || ui.add(Button::new("clear").small()).on_hover_text("Remove the filter (Esc)").clicked() {
            commands.push(Command::ToggleSearch);
        }
        ui.label(&line.result);
        field.changed()
    })
    .inner
}

/// Shows why a query is invalid, or why nothing matches.
pub(crate) fn problem(ui: &mut Ui, text: &str) {
    prose::label(ui, text, 12.0, ui.visuals().warn_fg_color);
}
