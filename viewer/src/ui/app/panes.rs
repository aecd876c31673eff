//! Draws the content of each tab, and the window without a run.

use eframe::egui::{CentralPanel, Frame, Margin, Panel, Rect, ScrollArea, Ui};

use super::dock::Dock;
use super::welcome;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::tab::Tab;
use crate::control::view::View;
use crate::input::load::Progress;
use crate::input::search::Search;
use crate::render::colors::Palette;
use crate::render::story::Diagram;
use crate::ui::panels::{
    causes, cluster, comparison, details, events, findings, focus, log, source, statistics, story, toggles, twin,
    waiting,
};
use crate::ui::timeline;

/// The width of the list of causes in a window without a run, in points.
const CAUSES_WIDTH: f32 = 330.0;

/// What a frame has found out about its tabs.
#[derive(Default)]
pub(super) struct Measured {
    /// The size of the timeline's lanes, if they can be seen.
    pub(super) strip: Option<(f32, f32)>,
    /// The tab in the place of the main view, and the area of its content.
    pub(super) diagram: Option<(Tab, Rect)>,
    /// The height that the cluster state needs.
    cluster: Option<f32>,
}

/// The tabs of an open run, for one frame.
pub(super) struct Panes<'a> {
    pub(super) state: &'a State,
    pub(super) loaded: &'a Loaded,
    pub(super) search: Option<&'a Search>,
    /// Whether the toggles of peers and topics are shown.
    pub(super) has_toggles: bool,
    pub(super) commands: &'a mut Vec<Command>,
}

impl Panes<'_> {
    pub(super) fn show(mut self, ui: &mut Ui, dock: &mut Dock) -> Measured {
        let is_alone = self.state.is_alone(self.loaded);
        let is_all_log = is_alone && self.state.main_view(self.loaded) == View::Log;
        if let Some(explained) = &self.loaded.run.explained
            && !is_all_log
        {
            Panel::top("cause").show(ui, |ui| twin::cause(ui, explained, self.search.and_then(Search::cause)));
        }
        self.source_notice(ui);
        let diagram = dock.front_of(self.state.main_view(self.loaded).tab());
        let has_log = dock.is_in_front(Tab::Log);
        // They are inside a tab, so that no tab moves when they appear.
        let above_toggles = if has_log { Some(Tab::Log) } else { diagram };
        let mut measured = Measured::default();
        let mut from_tabs = Vec::new();
        dock.show(ui, is_alone, &mut from_tabs, &mut |ui, tab| {
            if self.has_toggles && above_toggles == Some(tab) {
                let show = |ui: &mut Ui| toggles::show(ui, self.state, self.loaded, has_log, self.commands);
                Panel::top("toggles").show(ui, show);
            }
            let area = self.content(ui, tab, &mut measured);
            if diagram == Some(tab) {
                measured.diagram = Some((tab, area));
            }
        });
        self.commands.append(&mut from_tabs);
        if measured.cluster.and_then(|height| dock.fit(Tab::Cluster, height)).is_some() {
            ui.ctx().request_repaint();
        }
        measured
    }

    /// Until a source file is found, the source pane is only a line that gives the location.
    fn source_notice(&mut self, ui: &mut Ui) {
        let is_shown = self.state.shows(Tab::Source, self.loaded, ui.ctx().content_rect().height());
        if is_shown || !self.state.wants_source(self.loaded) || self.loaded.sources.is_any_found() {
            return;
        }
        let panel = Panel::bottom("source, heading").resizable(false).exact_size(source::HEADING + 4.0);
        panel.show(ui, |ui| source::show(ui, self.state, self.loaded, self.commands));
        if self.loaded.sources.is_any_found() {
            ui.ctx().request_repaint();
        }
    }

    /// Draws one tab, and returns the area that a picture of it has.
    fn content(&mut self, ui: &mut Ui, tab: Tab, measured: &mut Measured) -> Rect {
        let Panes { state, loaded, .. } = *self;
        if tab == state.main_view(loaded).tab() && state.is_alone(loaded) {
            details::below_log(ui, state, loaded, self.commands);
        }
        let area = ui.available_rect_before_wrap();
        let frame = Frame::new().fill(ui.visuals().panel_fill).inner_margin(margin(tab));
        CentralPanel::default().frame(frame).show(ui, |ui| match tab {
            Tab::Story => self.story(ui),
            Tab::Timeline => {
                measured.strip = Some(timeline::show(ui, state, loaded, self.commands));
            }
            Tab::Log => log::show(ui, state, loaded, self.commands),
            Tab::Comparison => comparison::show(ui, state, loaded, self.commands),
            Tab::Findings => self.findings(ui),
            Tab::Details if state.settings.findings => {
                details::of_selected_event(ui, state, loaded, self.commands);
            }
            Tab::Details => details::show(ui, state, loaded, self.commands),
            Tab::Events => events::show(ui, state, loaded, self.commands),
            Tab::Waiting => waiting::show(ui, state, loaded, self.commands),
            Tab::Statistics => statistics::show(ui, state, loaded, self.commands),
            Tab::Cluster => {
                let content = cluster::Content::new(ui, state, loaded);
                measured.cluster = Some(cluster::height(content.as_ref()));
                cluster::show(ui, content.as_ref(), loaded, self.commands);
            }
            Tab::Source => source::show(ui, state, loaded, self.commands),
            Tab::Retired => {}
        });
        area
    }

    fn story(&mut self, ui: &mut Ui) {
        story::caption(ui, self.state, self.loaded, self.commands);
        let Some(story) = self.state.story_of_tab(self.loaded) else {
            let why = match self.state.question {
                Some(_) => "No event in this range matches the filter.",
                None => "Select a finding, or right-click an event and choose “What led to this?”.",
            };
            CentralPanel::default().show(ui, |ui| ui.weak(why));
            return;
        };
        let diagram = Diagram::new(ui.painter(), &story, ui.available_size(), Palette::of(ui.visuals()));
        let show = |ui: &mut Ui| story::show(ui, (&story, &diagram), self.state, self.loaded, self.commands);
        CentralPanel::no_frame().show(ui, show);
    }

    fn findings(&mut self, ui: &mut Ui) {
        scrolled(ui, |ui| {
            if let Some(search) = self.search.filter(|search| search.index.causes.len() > 1) {
                causes::show(ui, search, self.commands);
            }
            findings::contents(ui, self.state, self.loaded, self.state.settings.details, self.commands);
        });
    }
}

/// Diagrams and tables reach to the edges of their tabs.
fn margin(tab: Tab) -> Margin {
    match tab {
        Tab::Story | Tab::Timeline | Tab::Log | Tab::Comparison | Tab::Events | Tab::Retired => Margin::ZERO,
        Tab::Findings | Tab::Details => Margin::symmetric(8, 4),
        Tab::Waiting | Tab::Statistics | Tab::Cluster | Tab::Source => Margin::symmetric(8, 2),
    }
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
        let panel = Panel::left("causes").resizable(false).exact_size(CAUSES_WIDTH.min(ui.available_width() / 2.0));
        panel.show(ui, |ui| scrolled(ui, |ui| causes::show(ui, search, commands)));
    }
    CentralPanel::default().show(ui, |ui| welcome::show(ui, state, progress, commands)).inner
}

fn scrolled(ui: &mut Ui, content: impl FnOnce(&mut Ui)) {
    ScrollArea::vertical().id_salt("sidebar").auto_shrink(false).animated(false).show(ui, |ui| {
        content(ui);
        focus::follow(ui);
    });
}
