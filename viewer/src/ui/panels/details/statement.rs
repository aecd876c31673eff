//! Shows the selected statement of a story in the details panel: its code, its values and its place among the events.

use eframe::egui::Ui;
use peerscope_report::words::story::{Step, StepKind};
use peerscope_trace::model::EventId;

use super::event::{link, source};
use super::rows::{heading, text, title, weak};
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::words::names;

/// `nearest` is the last event of the statement's task before it, or else the task's first.
pub(super) fn show(ui: &mut Ui, step: &Step, nearest: EventId, loaded: &Loaded, commands: &mut Vec<Command>) {
    title(ui, &step.text);
    let what = if step.kind == StepKind::Statement { "statement" } else { "operation" };
    weak(ui, &format!("{what} · {}", names::author(loaded.run.trace(), nearest)));
    if !step.fields.is_empty() {
        heading(ui, "Values");
        text(ui, &step.fields);
    }
    if source(ui, loaded, step.src.as_deref()) {
        commands.push(Command::OpenSource);
    }
    ui.add_space(4.0);
    if ui.small_button("What led to this?").on_hover_text("Draw its causal past as a sequence diagram (Z)").clicked() {
        commands.push(Command::DrawPast);
    }
    heading(ui, "Nearest event of its task");
    let relation = if nearest < step.event { "after" } else { "before" };
    loaded.run.facts(|facts| link(ui, facts, loaded, relation, nearest, commands));
}
