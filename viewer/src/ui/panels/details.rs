//! The details panel, which describes the selection. For a finding it shows the evidence, and for an event its fields
//! and related events. If nothing is selected, it summarizes the whole trace.

mod event;
mod finding;
mod rows;
mod run;
#[cfg(test)]
pub(crate) mod tests;

use eframe::egui::{Id, ScrollArea, Ui};
use peerscope_analyzer::model::EventId;

use self::finding::Proof;
use super::focus;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};

/// The event and finding shown in the last frame. A new selection scrolls back to the top.
type Shown = (Option<EventId>, Option<usize>);

/// Shows the details panel. If both a finding and an event are selected, each gets half the height and scrolls
/// separately, so the user can step through the witnesses and read each event.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    // The panel has many short lines, so use tighter spacing than for buttons.
    ui.spacing_mut().item_spacing.y = 2.0;
    ui.spacing_mut().interact_size.y = 17.0;
    let report = loaded.report.as_ref();
    let finding = state.finding.and_then(|place| Some((report?, place, report?.findings.get(place)?)));
    let event = state.event.filter(|event| (event.0 as usize) < loaded.run.trace().len());
    let now: Shown = (event, state.finding);
    let before =
        ui.data_mut(|data| std::mem::replace(data.get_temp_mut_or_default::<Shown>(Id::unique("details")), now));
    let scroll = |area: ScrollArea, is_new: bool| if is_new { area.vertical_scroll_offset(0.0) } else { area };
    let half = if event.is_some() { ui.available_height() * 0.5 } else { f32::INFINITY };
    if let Some((report, place, note)) = finding {
        let area = ScrollArea::vertical().id_salt("finding").max_height(half).auto_shrink([false, event.is_some()]);
        let proof = Proof { report, place, note, to_witness: before.0 != now.0 };
        scroll(area, before.1 != now.1).show(ui, |ui| {
            proof.show(ui, state, loaded, commands);
            focus::follow(ui);
        });
    }
    if let Some(event) = event {
        if finding.is_some() {
            ui.separator();
        }
        let area = ScrollArea::vertical().id_salt("event").auto_shrink(false);
        let show = |ui: &mut Ui| {
            loaded.run.facts(|facts| event::show(ui, facts, event, state, loaded, commands));
            focus::follow(ui);
        };
        scroll(area, before.0 != now.0).show(ui, show);
    }
    if finding.is_none() && event.is_none() {
        let area = ScrollArea::vertical().id_salt("run").auto_shrink(false);
        area.show(ui, |ui| {
            run::show(ui, loaded);
            focus::follow(ui);
        });
    }
}
