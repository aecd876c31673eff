//! Divides the window between the sidebar, the story, the timeline or the log, and the panels below those.

use eframe::egui::{CentralPanel, Panel, ScrollArea, Ui};

use super::places::{Places, whole};
use super::{below, welcome};
use crate::control::command::Command;
use crate::control::source::{SourceCommand, View};
use crate::control::state::{Loaded, State};
use crate::input::load::Progress;
use crate::input::search::Search;
use crate::render::colors::Palette;
use crate::render::story::Diagram;
use crate::ui::panels::{causes, details, findings, focus, log, story, twin};
use crate::ui::timeline;

/// Shows an open run. Returns the size of the timeline's lanes, unless another view is in their place.
pub(super) fn show(
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    search: Option<&Search>,
    commands: &mut Vec<Command>,
    source_commands: &mut Vec<SourceCommand>,
) -> Option<(f32, f32)> {
    let view = state.main_view(loaded);
    if view == View::Log {
        details::below_log(ui, state, loaded, commands, source_commands);
        CentralPanel::no_frame().show(ui, |ui| log::show(ui, state, loaded, commands));
        return None;
    }
    if let Some(explained) = &loaded.run.explained {
        Panel::top("cause").show(ui, |ui| twin::cause(ui, explained, search.and_then(Search::cause)));
    }
    let places = Places::of(ui);
    let is_joined = state.settings.findings && state.settings.details && places.is_one_column();
    if state.settings.findings {
        whole(if is_joined { places.column() } else { places.findings() }, ui, |ui| {
            if is_joined {
                details::pane(ui, state, loaded, commands, source_commands);
            }
            scrolled(ui, |ui| {
                search.filter(|it| it.index.causes.len() > 1).into_iter().for_each(|it| causes::show(ui, it, commands));
                findings::contents(ui, state, loaded, is_joined, commands);
            });
        });
    }
    if state.settings.details && !is_joined {
        whole(places.details(), ui, |ui| details::show_all(ui, state, loaded, commands, source_commands));
    }
    if view == View::Timeline {
        below::timeline(places, ui, state, loaded, commands, source_commands);
        let timeline = |ui: &mut Ui| timeline::show_all(ui, state, loaded, commands, source_commands);
        return Some(CentralPanel::no_frame().show(ui, timeline).inner);
    }
    below::side_by_side(places, ui, state, loaded, commands, None);
    story::caption(ui, state, loaded, source_commands);
    let Some(story) = state.story(loaded) else {
        CentralPanel::default().show(ui, |ui| ui.weak("No event in this range matches the filter."));
        return None;
    };
    let diagram = Diagram::new(ui.painter(), &story, ui.available_size(), Palette::of(ui.visuals()));
    below::story(ui, diagram.size.y, state, loaded, commands, source_commands);
    CentralPanel::no_frame().show(ui, |ui| story::show(ui, (&story, &diagram), state, loaded, commands));
    None
}

/// Shows the window without a run. The other causes of a search stay within reach if one has no trace.
pub(super) fn start_screen(
    ui: &mut Ui,
    state: &State,
    search: Option<&Search>,
    progress: Option<Progress>,
    commands: &mut Vec<Command>,
) -> Result<(), String> {
    if let Some(search) = search {
        whole(Places::of(ui).column(), ui, |ui| scrolled(ui, |ui| causes::show(ui, search, commands)));
    }
    CentralPanel::default().show(ui, |ui| welcome::show(ui, state, progress, commands)).inner
}

fn scrolled(ui: &mut Ui, content: impl FnOnce(&mut Ui)) {
    ScrollArea::vertical().id_salt("sidebar").auto_shrink(false).animated(false).show(ui, |ui| {
        content(ui);
        focus::follow(ui);
    });
}
