//! Draws the parts of the screen of an open run, each in its place.

use eframe::egui::{Align, Layout, Margin, Rect, Ui, UiBuilder, vec2};

use super::places::Places;
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::tab::Tab;
use crate::input::search::Search;
use crate::render::colors::Palette;
use crate::render::story::Diagram;
use crate::ui::panels::statistics::{self, Topic};
use crate::ui::panels::{cluster, comparison, details, findings, log, source, story, tabs, waiting};
use crate::ui::timeline;

/// The margin around text.
const TEXT: Margin = Margin::symmetric(10, 5);
/// The greatest share of its column that the state at the cursor takes from the answer.
const STATE_SHARE: f32 = 0.62;

/// What a frame has found out about its parts.
pub(super) struct Measured {
    /// The size of the timeline's lanes.
    pub(super) strip: (f32, f32),
    pub(super) timeline: Rect,
    /// The content of the open tab.
    pub(super) tab: Rect,
}

/// The screen of an open run, for one frame.
pub(super) struct Panes<'a> {
    pub(super) state: &'a State,
    pub(super) loaded: &'a Loaded,
    pub(super) search: Option<&'a Search>,
    pub(super) commands: &'a mut Vec<Command>,
}

impl Panes<'_> {
    pub(super) fn show(mut self, ui: &mut Ui) -> Measured {
        let Panes { state, loaded, .. } = self;
        let whole = ui.available_rect_before_wrap();
        ui.painter().rect_filled(whole, 0.0, Palette::of(ui.visuals()).background());
        let places = Places::new(whole, state, findings::has_any(loaded));
        let strip = match state.is_enlarged {
            false => timeline::show(&mut part(ui, "timeline", places.timeline), state, loaded, self.commands),
            true if state.strip.1 > 0.0 => state.strip,
            // The first view needs a size, even if the timeline has never been drawn.
            true => places.timeline.size().into(),
        };
        if let Some(area) = places.findings {
            let cause = self.search.and_then(Search::cause);
            findings::show(&mut part(ui, "findings", area), state, loaded, cause, self.commands);
        }
        let (titles, tab) = places.tabs.split_top_bottom_at_y(places.tabs.top() + tabs::HEIGHT);
        tabs::show(&mut part(ui, "tabs", titles), state, loaded, self.commands);
        self.tab(&mut part(ui, state.tab.title(), tab - margin(state.tab)));
        if let Some(area) = places.side {
            self.side(ui, area);
        }
        places.dividers(ui, !state.is_enlarged, self.commands);
        ui.advance_cursor_after_rect(whole);
        Measured { strip, timeline: places.timeline, tab }
    }

    fn tab(&mut self, ui: &mut Ui) {
        let Panes { state, loaded, .. } = *self;
        match state.tab {
            Tab::Log => log::show(ui, state, loaded, self.commands),
            Tab::Story => self.story(ui),
            Tab::Source => source::show(ui, state, loaded, self.commands),
            Tab::Calls => statistics::show(ui, Topic::Calls, state, loaded, self.commands),
            Tab::Locks => statistics::show(ui, Topic::Locks, state, loaded, self.commands),
            Tab::Waiting => waiting::show(ui, state, loaded, self.commands),
            Tab::Comparison => comparison::show(ui, state, loaded, self.commands),
        }
    }

    fn story(&mut self, ui: &mut Ui) {
        story::caption(ui, self.state, self.loaded, self.commands);
        let Some(story) = self.state.story(self.loaded) else {
            let why = match self.state.question {
                Some(_) => "No event in this range matches the filter.",
                None => "Select a finding, or right-click an event and choose “What led to this?”.",
            };
            part(ui, "why", ui.available_rect_before_wrap() - TEXT).weak(why);
            return;
        };
        let ui = &mut part(ui, "diagram", ui.available_rect_before_wrap());
        let diagram = Diagram::new(ui.painter(), &story, ui.available_size(), Palette::of(ui.visuals()));
        story::show(ui, (&story, &diagram), self.state, self.loaded, self.commands);
    }

    /// Shows the cluster at the cursor, or else the tasks and locks, and below it the answer to the last click.
    fn side(&mut self, ui: &mut Ui, area: Rect) {
        let Panes { state, loaded, .. } = *self;
        if loaded.is_plain_log() {
            return details::show(&mut part(ui, "answer", area - TEXT), state, loaded, self.commands);
        }
        let most = area.height() * STATE_SHARE;
        let content = state.cluster_state(loaded);
        // An outline has no state yet, but its peers will need their rows.
        let peers = content.as_ref().map_or(loaded.run.trace().peers().len(), |cluster| cluster.rows.len());
        let height = if loaded.has_raft() { cluster::height(peers) + TEXT.sum().y } else { area.height() / 2.0 };
        let (upper, lower) = area.split_top_bottom_at_y((area.top() + height.min(most)).round());
        let upper_ui = &mut part(ui, "state", upper - TEXT);
        if loaded.has_raft() {
            cluster::show(upper_ui, content.as_ref(), state, loaded, self.commands);
        } else {
            waiting::show(upper_ui, state, loaded, self.commands);
        }
        ui.painter().hline(area.x_range(), lower.top(), (1.0, Palette::of(ui.visuals()).separator()));
        details::show(&mut part(ui, "answer", lower - TEXT), state, loaded, self.commands);
    }
}

/// A `Ui` for `area`. Its content neither paints outside it nor moves another part.
fn part(ui: &mut Ui, name: &str, area: Rect) -> Ui {
    // A tiny window leaves less than the margins need.
    let area = Rect::from_min_size(area.min, area.size().max(vec2(1.0, 1.0)));
    let mut part = ui.new_child(UiBuilder::new().id_salt(name).max_rect(area).layout(Layout::top_down(Align::Min)));
    part.shrink_clip_rect(area);
    part
}

/// Diagrams and the log reach to the edges of their tabs.
fn margin(tab: Tab) -> Margin {
    match tab {
        Tab::Log | Tab::Story | Tab::Comparison => Margin::ZERO,
        Tab::Source | Tab::Calls | Tab::Locks | Tab::Waiting => Margin { bottom: 0, ..TEXT },
    }
}
