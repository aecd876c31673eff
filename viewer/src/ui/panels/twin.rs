//! The cause of a flaky failure, with the choice that decides it.

use eframe::egui::Ui;
use peerscope_report::report::search::Entry;
use peerscope_report::report::twin::Flaky;

use super::prose;
use crate::data::words::names;

const MAX_TEXT: usize = 400;

/// Shows the cause and its remedy. It leads with the same headline as the search, which prefers a proved finding.
pub(crate) fn cause(ui: &mut Ui, flaky: &Flaky, entry: Option<&Entry>) {
    let choice = names::safe(&flaky.cause.headline(), MAX_TEXT);
    let headline = entry.map_or(choice.clone(), |entry| names::safe(&entry.headline, MAX_TEXT));
    prose::label(ui, &headline, 13.0, ui.visuals().strong_text_color());
    if headline != choice {
        let trigger = format!("Trigger: {}", names::safe(&flaky.cause.text, MAX_TEXT));
        prose::label(ui, &trigger, 12.0, ui.visuals().weak_text_color());
    }
    if !flaky.cause.remedy.is_empty() {
        let fix = format!("Fix: {}", names::safe(&flaky.cause.remedy, MAX_TEXT));
        prose::label(ui, &fix, 12.0, ui.visuals().text_color());
    }
}
