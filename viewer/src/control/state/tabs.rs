//! Decides which tabs the window has. Where they are is up to the user's layout.

use std::collections::BTreeSet;

use super::{Effect, Loaded, Settings, State};
use crate::control::tab::Tab;
use crate::control::view::View;

/// The height of a step that keeps a story easy to read, in points.
const STEP_HEIGHT: f32 = 26.0;
/// The height of the bars and headings above a story's first step, in points.
const ABOVE_STORY: f32 = 120.0;
/// The share of the window's height that a panel below the story is taken to need.
const PANEL_SHARE: f32 = 0.32;

/// The user's choices about tabs, apart from those in [`Settings`].
#[derive(Clone, Debug)]
pub(crate) struct Tabs {
    /// The closed ones among the tabs that have no setting of their own.
    pub(crate) closed: BTreeSet<Tab>,
    /// The tabs that the user has opened in this run. They are shown even while they are empty.
    pinned: BTreeSet<Tab>,
    /// The tabs to bring to the front in the next frame. A view stands for the main view.
    pub(crate) raised: Vec<Tab>,
    /// Whether a wide main view hides the panels.
    pub(crate) is_alone: bool,
    /// Whether the log has one column for all peers, rather than one for each.
    pub(crate) is_log_merged: bool,
}

impl Default for Tabs {
    fn default() -> Tabs {
        Tabs {
            closed: BTreeSet::new(),
            pinned: BTreeSet::new(),
            raised: vec![Tab::Timeline],
            is_alone: true,
            is_log_merged: false,
        }
    }
}

impl Tabs {
    /// What carries over to another run.
    pub(super) fn for_next_run(&self) -> Tabs {
        let mut next = Tabs { closed: self.closed.clone(), is_log_merged: self.is_log_merged, ..Tabs::default() };
        next.raised.extend(&self.raised);
        next
    }
}

impl State {
    /// Whether the main view has the whole window.
    pub(crate) fn is_alone(&self, loaded: &Loaded) -> bool {
        self.tabs.is_alone && self.main_view(loaded).is_wide()
    }

    /// Whether a window of this `height` has the tab. It may be behind another.
    pub(crate) fn shows(&self, tab: Tab, loaded: &Loaded, height: f32) -> bool {
        let is_closed = self.tabs.closed.contains(&tab);
        let is_pinned = self.tabs.pinned.contains(&tab);
        match tab {
            _ if !loaded.offers(tab) => false,
            Tab::Story | Tab::Timeline | Tab::Log | Tab::Comparison => {
                !is_closed || self.main_view(loaded).tab() == tab
            }
            _ if self.is_alone(loaded) => false,
            Tab::Findings => self.settings.findings,
            // The details of a finding are in the list of findings, while that is open.
            Tab::Details => self.settings.details && (is_pinned || self.event.is_some() || !self.settings.findings),
            Tab::Events => self.settings.events,
            Tab::Waiting => self.settings.waiting,
            Tab::Statistics => self.settings.statistics,
            Tab::Cluster => {
                let is_chosen = self.cluster.is_some();
                self.shows_cluster(loaded) && (is_chosen || self.story_leaves_room(1, loaded, height))
            }
            Tab::Source => self.shows_source && (is_pinned || self.has_source_to_show(loaded, height)),
            Tab::Retired => false,
        }
    }

    /// Whether the source pane is on, and something is selected for it.
    pub(crate) fn wants_source(&self, loaded: &Loaded) -> bool {
        let is_selected = self.event.is_some() || self.finding.is_some() || loaded.answers.list().is_some();
        self.shows_source && is_selected && !self.is_alone(loaded)
    }

    /// Once any file is found, the pane stays for every selection, so that the lanes keep their places.
    fn has_source_to_show(&self, loaded: &Loaded, height: f32) -> bool {
        let has_text = loaded.sources.is_any_found() || loaded.answers.list().is_some();
        let is_step_selected = self.event.is_some() && self.question.is_none();
        let panels = 1 + usize::from(self.shows(Tab::Cluster, loaded, height));
        self.wants_source(loaded) && has_text && (is_step_selected || self.story_leaves_room(panels, loaded, height))
    }

    /// Panels that open by themselves must not make a story scroll.
    fn story_leaves_room(&self, panels: usize, loaded: &Loaded, height: f32) -> bool {
        let Some(story) = self.story(loaded) else { return true };
        let needed = ABOVE_STORY + story.steps.len() as f32 * STEP_HEIGHT;
        needed + panels as f32 * PANEL_SHARE * height <= height
    }

    /// Opens a tab, and brings it to the front.
    pub(super) fn open_tab(&mut self, tab: Tab, loaded: &Loaded) -> Option<Effect> {
        self.set_open(tab, true);
        self.tabs.pinned.insert(tab);
        self.tabs.raised.push(tab);
        let Some(view) = View::of(tab) else {
            self.tabs.is_alone = false;
            return None;
        };
        if self.main_view(loaded) == view {
            return None;
        }
        let effect = self.show(view, loaded);
        // A click on a tab must not move the tab away from under the pointer.
        self.tabs.is_alone = false;
        effect
    }

    /// Switches between the log and the timeline. The other panels stay.
    pub(super) fn toggle_log(&mut self, loaded: Option<&Loaded>) -> Option<Effect> {
        let Some(loaded) = loaded else {
            self.settings.log ^= true;
            return None;
        };
        self.settings.log = self.main_view(loaded) != View::Log;
        self.open_tab(if self.settings.log { Tab::Log } else { Tab::Timeline }, loaded)
    }

    /// Closes a tab. Another view takes the place of the main view.
    pub(super) fn close_tab(&mut self, tab: Tab, loaded: &Loaded) -> Option<Effect> {
        if self.main_view(loaded).tab() != tab {
            self.set_open(tab, false);
            return None;
        }
        let others = [Tab::Timeline, Tab::Log, Tab::Story];
        let Some(other) = others.into_iter().find(|other| *other != tab && !self.tabs.closed.contains(other)) else {
            return Some(Effect::Say("one of the story, the timeline and the log stays open"));
        };
        self.set_open(tab, false);
        self.open_tab(other, loaded)
    }

    pub(crate) fn restore_tabs(&mut self, closed: BTreeSet<Tab>, is_log_merged: bool) {
        self.tabs.closed = closed;
        self.tabs.is_log_merged = is_log_merged;
    }

    /// Opens the tabs that a new user has, and closes the others.
    pub(super) fn reset_tabs(&mut self) {
        let Settings { findings, details, events, waiting, statistics, log, .. } = Settings::default();
        self.settings = Settings { findings, details, events, waiting, statistics, log, ..self.settings.clone() };
        self.cluster = None;
        self.shows_source = true;
        self.tabs = Tabs { is_alone: false, ..Tabs::default() };
    }

    fn set_open(&mut self, tab: Tab, is_open: bool) {
        match tab {
            Tab::Findings => self.settings.findings = is_open,
            Tab::Details => self.settings.details = is_open,
            Tab::Events => self.settings.events = is_open,
            Tab::Waiting => self.settings.waiting = is_open,
            Tab::Statistics => self.settings.statistics = is_open,
            Tab::Retired => {}
            Tab::Cluster => self.cluster = Some(is_open),
            Tab::Source => self.shows_source = is_open,
            Tab::Story | Tab::Timeline | Tab::Log | Tab::Comparison if is_open => _ = self.tabs.closed.remove(&tab),
            Tab::Story | Tab::Timeline | Tab::Log | Tab::Comparison => _ = self.tabs.closed.insert(tab),
        }
    }
}
