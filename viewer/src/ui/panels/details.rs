//! The details panel, which describes the selection. For a finding it shows the evidence, and for an event its fields
//! and related events. If nothing is selected, it summarizes the whole trace.

mod event;
mod finding;
mod rows;
mod run;
mod statement;
#[cfg(test)]
pub(crate) mod tests;

use eframe::egui::{Frame, Id, Margin, Panel, ScrollArea, Ui};
use peerscope_trace::model::{Dense, EventId};

use self::finding::Proof;
use super::focus;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};

/// The share of a column's height that the selected event takes, and its height below the log, in points.
const EVENT_SHARE: f32 = 0.56;
const BELOW_LOG: f32 = 136.0;

/// Shows the details panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if let (Some(event), None) = (selected(state, loaded), state.finding) {
        return of_event(ui, event, state, loaded, commands);
    }
    pane(ui, state, loaded, commands);
    scrolled(ui, Id::unique(("details", state.finding)), |ui| contents(ui, state, loaded, commands));
}

/// Shows only the selected event, for a window whose list of findings has the other details.
pub(crate) fn of_selected_event(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    match selected(state, loaded) {
        Some(event) => of_event(ui, event, state, loaded, commands),
        None => _ = ui.weak("Select an event to see its fields."),
    }
}

/// Gives the selected event the lower part of a column, so that no list above it can push it out of view.
fn pane(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(event) = selected(state, loaded) else { return ui.skip_ahead_auto_ids(1) };
    let panel =
        Panel::bottom("selected event").resizable(false).exact_size(ui.available_height().max(0.0) * EVENT_SHARE);
    let frame = Frame::new().fill(ui.visuals().panel_fill).inner_margin(Margin { top: 6, ..Margin::ZERO });
    panel.frame(frame).show(ui, |ui| of_event(ui, event, state, loaded, commands));
}

/// Shows the selected event in a strip, which leaves the log its width.
pub(crate) fn below_log(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let (Some(event), true) = (selected(state, loaded), state.settings.details) else { return };
    Panel::bottom("event below the log").resizable(false).exact_size(BELOW_LOG).show(ui, |ui| {
        scrolled(ui, Id::unique(("strip", event)), |ui| {
            loaded.run.facts(|facts| event::strip(ui, facts, event, state, loaded, commands));
        });
    });
}

/// Shows the selected finding, or the summary, in the scroll area of the findings.
pub(super) fn below_findings(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if state.finding.is_some() || state.event.is_none() {
        ui.separator();
        ui.scope(|ui| contents(ui, state, loaded, commands));
        ui.separator();
    }
}

fn selected(state: &State, loaded: &Loaded) -> Option<EventId> {
    state.event.filter(|event| event.index() < loaded.run.trace().len())
}

fn of_event(ui: &mut Ui, event: EventId, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if let Some(step) = state.step_without_event(loaded) {
        let subject = Id::unique(("statement", event, &step.src));
        return scrolled(ui, subject, |ui| statement::show(ui, &step, event, loaded, commands));
    }
    scrolled(ui, Id::unique(("event", event)), |ui| {
        loaded.run.facts(|facts| event::show(ui, facts, event, state, loaded, commands));
    });
}

/// Shows `content`, from its top whenever its `subject` changes.
fn scrolled(ui: &mut Ui, subject: Id, content: impl FnOnce(&mut Ui)) {
    let id = ui.scope_id().with("subject");
    let before = ui.data_mut(|data| data.get_temp_mut_or_default::<Option<Id>>(id).replace(subject));
    let area = ScrollArea::vertical().id_salt("details").auto_shrink(false).animated(false);
    let area = if before == Some(subject) { area } else { area.vertical_scroll_offset(0.0) };
    area.show(ui, |ui| {
        tighten(ui);
        content(ui);
        focus::follow(ui);
    });
}

/// The panel has many short lines, so it has tighter spacing than buttons do.
fn tighten(ui: &mut Ui) {
    ui.spacing_mut().item_spacing.y = 2.0;
    ui.spacing_mut().interact_size.y = 17.0;
}

fn contents(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    tighten(ui);
    let report = loaded.report.as_ref();
    let before: Option<EventId> =
        ui.data_mut(|data| std::mem::replace(data.get_temp_mut_or_default(Id::unique("details")), state.event));
    let to_witness = before != state.event && state.touched;
    match state.finding.and_then(|place| Some((report?, place, report?.findings.get(place)?))) {
        Some((report, place, note)) => Proof { report, place, note, to_witness }.show(ui, state, loaded, commands),
        None => run::show(ui, loaded, !state.settings.findings),
    }
}
