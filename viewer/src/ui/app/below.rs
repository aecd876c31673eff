//! Lays out the panels below the timeline: the event table, the log, the wait-for graph and the statistics, side by
//! side, as well as the source pane, the cluster state and the twin of a flaky failure. Only enabled panels take space.

use eframe::egui::{Frame, Margin, Panel, Ui};

use super::places::{Places, whole};
use crate::control::command::Command;
use crate::control::source::SourceCommand;
use crate::control::state::{Loaded, Settings, State};
use crate::ui::panels::{cluster, events, log, source, statistics, twin, waiting};

/// One of the panels below the timeline.
struct Below {
    name: &'static str,
    is_on: fn(&Settings) -> bool,
    /// Whether it is a table, which is drawn without margins.
    is_table: bool,
    show: fn(&mut Ui, &State, &Loaded, &mut Vec<Command>),
}

/// The panels, from left to right.
const ALL: &[Below] = &[
    Below { name: "events", is_on: |settings| settings.events, is_table: true, show: events::show },
    Below { name: "log", is_on: |settings| settings.log, is_table: true, show: log::show },
    Below { name: "waiting", is_on: |settings| settings.waiting, is_table: false, show: waiting::show },
    Below { name: "statistics", is_on: |settings| settings.statistics, is_table: false, show: statistics::show },
];

/// The least and the greatest height of the source pane below a story, in points.
const SOURCE_HEIGHTS: (f32, f32) = (110.0, 320.0);

/// Shows the source and the cluster state in the space that a story of this `height` leaves. What the user has asked for
/// is shown even if the story then has to scroll.
pub(super) fn story(
    ui: &mut Ui,
    height: f32,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
    source_commands: &mut Vec<SourceCommand>,
) {
    let mut spare = ui.available_height() - height - 8.0;
    let content = state.shows_cluster(loaded).then(|| cluster::Content::new(ui, state, loaded));
    let content = content.filter(|it| state.cluster.is_some() || cluster::height(it.as_ref()) <= spare);
    spare -= content.as_ref().map_or(0.0, |content| cluster::height(content.as_ref()));
    if state.shows_source && state.source_location(loaded).is_some() {
        let (least, most) =
            if loaded.sources.is_any_found() { SOURCE_HEIGHTS } else { [source::HEADING + 4.0; 2].into() };
        if spare >= least || state.event.is_some() && state.question.is_none() {
            let panel = Panel::bottom("source, story").resizable(false).exact_size(spare.clamp(least, most));
            whole(panel, ui, |ui| source::show(ui, state, loaded, commands, source_commands));
        }
    }
    content.into_iter().for_each(|content| show_cluster(ui, content, loaded, commands));
}

/// The logs need the full width, and only as much height as there are peers.
fn show_cluster(ui: &mut Ui, content: Option<cluster::Content>, loaded: &Loaded, commands: &mut Vec<Command>) {
    let height = cluster::height(content.as_ref()).min(ui.available_height() / 2.0).max(0.0);
    let panel = Panel::bottom("cluster").resizable(false).exact_size(height);
    whole(panel, ui, |ui| cluster::show(ui, content.as_ref(), loaded, commands));
}

/// Shows the enabled panels below the timeline.
pub(super) fn timeline(
    places: Places,
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
    source_commands: &mut Vec<SourceCommand>,
) {
    // The size does not depend on what is selected, so that the lanes keep their places while the user clicks around.
    let has_list = loaded.answers.list().is_some();
    let is_wanted = state.shows_source && (state.event.is_some() || state.finding.is_some() || has_list);
    let has_text = is_wanted && (loaded.sources.is_any_found() || has_list);
    // A small window spends a line on the "no source" notice only once the user selects an event.
    if is_wanted && !has_text && (places.is_tall() || state.event.is_some()) {
        let panel = Panel::bottom("source, heading").resizable(false).exact_size(source::HEADING + 4.0);
        whole(panel, ui, |ui| source::show(ui, state, loaded, commands, source_commands));
        if loaded.sources.is_any_found() {
            ui.ctx().request_repaint();
        }
    }
    side_by_side(places, ui, state, loaded, commands, has_text.then_some(source_commands));
    // The marks of a list need the height that the twin would take from the timeline.
    if loaded.run.twin().is_some() && !has_list {
        let panel = places.twin().frame(Frame::side_top_panel(ui.style()).inner_margin(Margin::ZERO));
        whole(panel, ui, |ui| twin::show(ui, state, loaded, commands));
    }
    if state.shows_cluster(loaded) {
        let content = cluster::Content::new(ui, state, loaded);
        show_cluster(ui, content, loaded, commands);
    }
}

/// Shows the tables and drawings in one row, with the source pane on their right if it is given.
pub(super) fn side_by_side(
    places: Places,
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    commands: &mut Vec<Command>,
    source_commands: Option<&mut Vec<SourceCommand>>,
) {
    let shown: Vec<&Below> = ALL.iter().filter(|below| (below.is_on)(&state.settings)).collect();
    // The twin needs some of the height that the source would take.
    let tall = if loaded.run.twin().is_some() { places.events() } else { places.source() };
    let Some((first, others)) = shown.split_first() else {
        if let Some(source_commands) = source_commands {
            whole(tall, ui, |ui| source::show(ui, state, loaded, commands, source_commands));
        }
        return;
    };
    let frame = |below: &Below, ui: &Ui| {
        let frame = Frame::side_top_panel(ui.style());
        if below.is_table { frame.inner_margin(Margin::ZERO) } else { frame }
    };
    let row = if source_commands.is_some() { tall } else { places.events() };
    whole(row.frame(frame(first, ui)), ui, |ui| {
        // egui allocates right-hand panels from right to left.
        if let Some(source_commands) = source_commands {
            let panel = Places::beside(ui, "source, beside", shown.len());
            whole(panel, ui, |ui| source::show(ui, state, loaded, commands, source_commands));
        }
        for (left, below) in others.iter().enumerate().rev() {
            let panel = Places::beside(ui, below.name, left + 1).frame(frame(below, ui));
            whole(panel, ui, |ui| (below.show)(ui, state, loaded, commands));
        }
        (first.show)(ui, state, loaded, commands);
    });
}
