//! The details panel, which describes the selection. For a finding it shows the evidence, and for an event its fields
//! and related events. If nothing is selected, it summarizes the whole trace.

mod event;
mod finding;
mod rows;
mod run;
#[cfg(test)]
pub(crate) mod tests;

use eframe::egui::{Id, Rect, ScrollArea, Ui, vec2};
use peerscope_trace::model::EventId;

use self::finding::Proof;
use super::focus;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};

/// How much of a newly selected event is scrolled into view, in points.
const IN_VIEW: f32 = 240.0;

/// Shows the details panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    ScrollArea::vertical().id_salt(("details", state.finding)).auto_shrink(false).animated(false).show(ui, |ui| {
        contents(ui, state, loaded, commands);
        focus::follow(ui);
    });
}

/// Shows the same in the scroll area of the findings.
pub(super) fn below_findings(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    ui.separator();
    ui.scope(|ui| contents(ui, state, loaded, commands));
    ui.separator();
}

fn contents(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    // The panel has many short lines, so use tighter spacing than for buttons.
    ui.spacing_mut().item_spacing.y = 2.0;
    ui.spacing_mut().interact_size.y = 17.0;
    let report = loaded.report.as_ref();
    let finding = state.finding.and_then(|place| Some((report?, place, report?.findings.get(place)?)));
    let event = state.event.filter(|event| (event.0 as usize) < loaded.run.trace().len());
    let before: Option<EventId> =
        ui.data_mut(|data| std::mem::replace(data.get_temp_mut_or_default(Id::unique("details")), event));
    let is_new = before != event && state.touched;
    if let Some((report, place, note)) = finding {
        Proof { report, place, note, to_witness: is_new }.show(ui, state, loaded, commands);
    }
    match event {
        Some(event) => {
            if finding.is_some() {
                ui.separator();
            }
            // The list of witnesses stays in view while the user steps through it.
            if is_new && !finding.is_some_and(|(.., note)| note.witnesses.iter().any(|it| it.event == event.0)) {
                ui.scroll_to_rect(
                    Rect::from_min_size(ui.cursor().min, vec2(1.0, IN_VIEW.min(ui.clip_rect().height() / 2.0))),
                    None,
                );
            }
            loaded.run.facts(|facts| event::show(ui, facts, event, state, loaded, commands));
        }
        None if finding.is_none() => run::show(ui, loaded),
        None => {}
    }
}
