//! The start screen, shown while no trace is open. It explains how to open a trace and how to record one.

use std::fs;
use std::path::PathBuf;

use eframe::egui::{ProgressBar, RichText, Ui};
use peerscope_detect::detect::registry;
use peerscope_report::report::explain;

use crate::control::command::Command;
use crate::control::state::State;
use crate::input::load::Progress;
use crate::input::remedy;
use crate::ui::panels::bar;

/// Shows the start screen, or the `progress` of a load if one is running.
pub(super) fn show(
    ui: &mut Ui,
    state: &State,
    progress: Option<Progress>,
    commands: &mut Vec<Command>,
) -> Result<(), String> {
    let height = ui.available_height();
    let recent = &state.settings.recent;
    ui.vertical_centered(|ui| {
        ui.add_space((height * if recent.is_empty() { 0.2 } else { 0.08 }).max(12.0));
        if let Some(progress) = progress {
            ui.label(bar::doing(progress));
            if let Some(share) = progress.share {
                ui.add(ProgressBar::new(share).desired_width(240.0));
            }
            return Ok(());
        }
        ui.label(RichText::new("Peerscope").size(26.0).strong());
        ui.label("peers, terms, RPCs, locks and findings of a trace on one timeline");
        ui.add_space(16.0);
        if ui.button(RichText::new("Open a trace…").size(15.0)).clicked() {
            commands.push(Command::AskForFiles);
        }
        if ui.button(RichText::new("Open a folder of traces or logs…").size(15.0)).clicked() {
            commands.push(Command::AskForFolder);
        }
        if ui.button("Open a sample: a Raft that counts a stale vote").clicked() {
            commands.push(Command::Open(vec![write_sample()?]));
        }
        ui.add_space(8.0);
        if !recent.is_empty() {
            ui.label("or a recent trace:");
            recent.iter().for_each(|recent| bar::recent(ui, recent, commands));
            ui.add_space(8.0);
        }
        ui.label("or drop traces, logs or a folder here");
        ui.label("or pass them on the command line:");
        ui.monospace("peerscope-viewer run.pscope");
        ui.add_space(16.0);
        ui.label("To find a bug, search your Go or Rust tests. They need no edits.");
        ui.monospace("peerscope search -- go test ./...");
        ui.monospace("peerscope search -- cargo test");
        ui.label("Then open what it has found:");
        ui.monospace("peerscope view");
        Ok(())
    })
    .inner
}

/// Saves the example of a detector beside the settings, and returns its path.
fn write_sample() -> Result<PathBuf, String> {
    let detector = registry::find(registry::STALE_REPLY_ACTED_ON).ok_or("this build has no sample")?;
    let folder = eframe::storage_dir(env!("CARGO_PKG_NAME")).ok_or("cannot save the sample: no home directory")?;
    let file = folder.join("stale-vote.jsonl");
    let written = fs::create_dir_all(folder).and_then(|()| fs::write(&file, explain::example(detector)));
    written.map_err(|error| remedy::describe(&file, &error))?;
    Ok(file)
}
