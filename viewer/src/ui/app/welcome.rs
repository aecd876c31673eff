//! The start screen, shown while no trace is open. It explains how to open a trace and how to record one.

use eframe::egui::{ProgressBar, RichText, Ui};

use crate::control::command::Command;
use crate::control::state::State;
use crate::input::load::Progress;
use crate::ui::panels::bar;

/// Shows the start screen, or the `progress` of a load if one is running.
pub(super) fn show(ui: &mut Ui, state: &State, progress: Option<Progress>, commands: &mut Vec<Command>) {
    let height = ui.available_height();
    let recent = &state.settings.recent;
    ui.vertical_centered(|ui| {
        ui.add_space((height * if recent.is_empty() { 0.28 } else { 0.14 }).max(12.0));
        if let Some(progress) = progress {
            ui.label(bar::doing(progress));
            if let Some(share) = progress.share {
                ui.add(ProgressBar::new(share).desired_width(240.0));
            }
            return;
        }
        ui.label(RichText::new("Peerscope").size(26.0).strong());
        ui.label("peers, terms, RPCs, locks and findings of a trace on one timeline");
        ui.add_space(16.0);
        if ui.button(RichText::new("Open a trace…").size(15.0)).clicked() {
            commands.push(Command::AskForFiles);
        }
        ui.add_space(8.0);
        if !recent.is_empty() {
            ui.label("or a recent trace:");
            recent.iter().for_each(|recent| bar::recent(ui, recent, commands));
            ui.add_space(8.0);
        }
        ui.label("or drop .pscope or .jsonl files here");
        ui.label("or pass them on the command line:");
        ui.monospace("peerscope-viewer run.pscope");
        ui.add_space(16.0);
        ui.weak("To record a trace, use Peerscope's locks and threads in your tests (see the README) and run:");
        ui.monospace("PEERSCOPE_TRACE=run.%p.pscope cargo test");
    });
}
