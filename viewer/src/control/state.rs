//! The view state of the viewer: the visible time range, the selection, the open panels and the saved settings.
//!
//! User input changes it only through commands, which [`State::apply`] executes. A command that needs more than a state
//! change, such as a file dialog, returns an [`Effect`] for the application to perform.

mod again;
mod arranging;
mod bookmarking;
mod causes;
mod cursor;
mod filtering;
mod first_view;
mod folding;
mod following;
mod grouping;
mod loaded;
mod navigation;
mod picking;
mod selection;
mod stepping;
mod story;
mod tabs;
#[cfg(test)]
pub(crate) mod tests;
mod visiting;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use peerscope_report::words::story::Question;
use peerscope_trace::model::EventId;
use serde::{Deserialize, Serialize};

use self::again::Around;
pub use self::bookmarking::Noting;
#[cfg(test)]
pub(crate) use self::causes::tests::finding;
pub use self::causes::{Chains, Told, told};
use self::folding::Folding;
pub use self::grouping::{FindingGroup, Grouping, Line, lines};
pub use self::loaded::Loaded;
use self::navigation::History;
use self::stepping::Stepped;
use self::tabs::Tabs;
use self::visiting::Visited;
use crate::analysis::filter::Filter;
use crate::analysis::found::Found;
use crate::analysis::statistics::Counted;
use crate::control::bookmarks::Bookmark;
use crate::control::command::Command;
use crate::control::recent::Recent;
use crate::control::view::View;
use crate::data::comparison::Position;
use crate::render::arrangement::Arrangement;
use crate::render::layout::{Folded, Layout};
use crate::time::axis::Axis;
use crate::time::timescale::Span;

/// The color theme.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Theme {
    /// Follow the system's preference.
    #[default]
    System,
    /// Light.
    Light,
    /// Dark.
    Dark,
}

/// The settings that are saved between sessions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Light or dark.
    pub theme: Theme,
    /// Whether the findings are shown.
    pub findings: bool,
    /// Whether the details are shown.
    pub details: bool,
    /// Whether the table of events is shown.
    pub events: bool,
    /// Whether the wait-for graph is shown.
    pub waiting: bool,
    /// Whether the statistics on the durations of calls, waits and holds are shown.
    pub statistics: bool,
    /// Whether the user has switched the log on. A run without a story then opens on it.
    pub log: bool,
    /// Whether the arrows of messages are shown.
    pub arrows: bool,
    /// Whether the arrows include routine heartbeats.
    pub heartbeats: bool,
    /// The recently opened traces, most recent first.
    pub recent: Vec<Recent>,
    /// Whether everything outside the selected event's causal past is dimmed.
    pub past: bool,
    /// Whether the edges between tasks (spawns, wakeups and handoffs) are shown.
    pub edges: bool,
    /// The property by which findings are grouped.
    pub grouping: Grouping,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            theme: Theme::System,
            findings: true,
            details: true,
            events: false,
            waiting: false,
            statistics: false,
            log: false,
            arrows: true,
            heartbeats: true,
            past: false,
            recent: Vec::new(),
            edges: true,
            grouping: Grouping::Cause,
        }
    }
}

/// The view state: what is visible, selected and open.
#[derive(Clone, Debug)]
pub struct State {
    /// The settings that are saved between sessions.
    pub settings: Settings,
    /// The visible time.
    pub view: Span,
    /// How far the lanes are scrolled down, in points.
    pub scroll: f64,
    /// The size of the strip, the area in which lanes are drawn, in points, as measured in the last frame.
    pub strip: (f32, f32),
    /// The selected event.
    pub event: Option<EventId>,
    /// The index of the lane on which the event was selected. The arrow keys move along it. The event alone does not
    /// determine it, because a lock event appears on both its task's lane and the lock's.
    pub lane: Option<usize>,
    /// The index of the selected finding in the report.
    pub finding: Option<usize>,
    /// The titles of the collapsed groups of findings.
    pub folded_findings: Arc<BTreeSet<String>>,
    /// The marked position on the axis, in ns.
    pub moment: Option<i64>,
    /// The range that the user marked for measuring or zooming.
    pub range: Option<Span>,
    /// For a range measured between two events: its extent on the axis, and its extent in clock time. On the causal
    /// axis, the second cannot be derived from the first.
    pub between: Option<(Span, Span)>,
    /// The bookmarks in time order, or `None` until they have been loaded.
    pub bookmarks: Option<Arc<Vec<Bookmark>>>,
    /// The bookmark whose note is being written.
    pub noting: Option<Noting>,
    /// The highlighted events, such as search matches.
    pub found: Found,
    /// Which calls, waits and holds are counted.
    pub counted: Counted,
    /// The collapsed groups.
    pub collapsed: Folded,
    /// The hidden lanes and the order of the groups.
    pub arranged: Arrangement,
    /// The rows that result from the folding and the arrangement.
    pub layout: Layout,
    /// Whether only the lanes of the selected finding are shown.
    pub alone: bool,
    /// Whether the trace is still being written.
    pub live: bool,
    /// Whether the view follows the end of the growing trace.
    pub at_end: bool,
    /// Whether the command palette is shown.
    pub palette: bool,
    /// Whether the user has opened or closed the cluster state; until then, the selected finding decides.
    pub cluster: Option<bool>,
    /// Whether the list of keyboard shortcuts is shown.
    pub help: bool,
    /// Whether the legend is shown.
    pub legend: bool,
    /// The pointer's position at the last key press, in points. No tooltip is shown until the pointer moves away.
    pub resting: Option<(f32, f32)>,
    /// Whether the user has navigated or selected anything since the run was opened.
    pub touched: bool,
    /// Whether the source pane is shown. It is remembered separately, because fields cannot be added to [`Settings`].
    pub(crate) shows_source: bool,
    pub(crate) tabs: Tabs,
    /// What the user wants in the middle of the window. [`State::main_view`] returns what is there.
    preferred: View,
    /// The diagram that the user has asked for. It takes the place of the finding's story.
    pub(crate) question: Option<Question>,
    /// The page of the comparison with the passing run.
    pub(crate) comparison: Position,
    pub(crate) filter: Filter,
    /// Whether the log has only the user's lines. Until the user chooses, it does if any of them match.
    wants_own_lines: Option<bool>,
    stepped: Option<Stepped>,
    visited: Option<Visited>,
    /// Whether the range was marked more recently than anything was selected.
    is_range_last: bool,
    folding: Folding,
    history: History,
    /// The steps taken with [`Command::CameFrom`], as pairs of origin and destination, so that they can be retraced.
    trail: Vec<(EventId, EventId)>,
    /// The axis that `view` refers to.
    axis: Axis,
    /// The view to restore once the scene for its axis is ready, after history navigation to another axis.
    coming: Option<Around>,
    /// The view on each axis since the user last navigated, so that cycling through the axes returns to the same view.
    around: Vec<Around>,
}

/// An action that a command asks the application to perform, because it is more than a change of [`State`].
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Ask for files.
    AskForFiles,
    /// Ask for a folder, and open it.
    AskForFolder,
    /// Ask where to save a picture of the main view.
    SavePicture,
    /// Open these files or folders.
    Open(Vec<PathBuf>),
    /// Reload the open files, or retry those that could not be opened.
    Reload,
    /// Show or hide the search bar.
    ToggleSearch,
    /// Go to the next or previous search match.
    Hit {
        /// Whether to go to the next match rather than the previous one.
        forward: bool,
    },
    /// Start or stop following the end of a growing trace.
    Follow,
    /// Open the input field of the lane filter.
    AskForLanes,
    /// Bookmark the time under the pointer.
    BookmarkTime,
    /// Save the bookmarks, which have changed.
    KeepBookmarks,
    /// Show a message that explains why the command had no effect.
    Say(&'static str),
    /// Switch to the next axis that is available for the run.
    NextAxis,
    /// Switch to this axis.
    DrawOn(Axis),
    /// Copy what is selected.
    Copy,
    /// Open the source of what is selected.
    OpenSource,
    /// Close the window.
    Quit,
}

impl State {
    /// The state of a window without a trace.
    pub fn new(settings: Settings) -> State {
        State {
            settings,
            view: Span::new(0, 1),
            scroll: 0.0,
            strip: (0.0, 0.0),
            event: None,
            lane: None,
            finding: None,
            folded_findings: Arc::default(),
            moment: None,
            range: None,
            between: None,
            bookmarks: None,
            noting: None,
            found: Found::default(),
            counted: Counted::default(),
            collapsed: Folded::default(),
            arranged: Arrangement::default(),
            layout: Layout::default(),
            alone: false,
            live: false,
            at_end: false,
            palette: false,
            cluster: None,
            help: false,
            legend: false,
            resting: None,
            touched: false,
            shows_source: true,
            tabs: Tabs::default(),
            preferred: View::Timeline,
            question: None,
            comparison: Position::default(),
            filter: Filter::default(),
            wants_own_lines: None,
            stepped: None,
            visited: None,
            is_range_last: false,
            folding: Folding::default(),
            history: History::default(),
            trail: Vec::new(),
            axis: Axis::default(),
            coming: None,
            around: Vec::new(),
        }
    }

    /// Resets the state for a newly opened run: the whole time range is visible and nothing is selected. If the rows do
    /// not fit the strip, the peers are collapsed as soon as its height is known.
    pub fn opened(&mut self, loaded: &Loaded) {
        let (settings, strip, help, legend) = (self.settings.clone(), self.strip, self.help, self.legend);
        let (live, at_end, palette, shows_source) = (self.live, self.at_end, self.palette, self.shows_source);
        let axis = loaded.scene.axis();
        let filter = Filter { query: self.filter.query.clone(), ..Filter::default() };
        let tabs = self.tabs.for_next_run();
        *self = State {
            tabs,
            filter,
            strip,
            help,
            legend,
            palette,
            live,
            at_end,
            axis,
            shows_source,
            ..State::new(settings)
        };
        self.view = navigation::whole(&loaded.scene);
        self.lay_out(loaded);
    }

    /// Updates the state when the report arrives, and opens the initial view unless the user has already navigated.
    /// `again` is the id of the finding that was selected before a reload.
    pub fn judged(&mut self, loaded: &Loaded, again: Option<&str>) {
        let Some(report) = &loaded.report else { return };
        if let Some(id) = again {
            self.finding = report.findings.iter().position(|finding| finding.id == id);
        } else if !self.touched && !self.live {
            self.open_first_view(loaded);
            self.choose_first_view(loaded);
        }
        self.update_rows(loaded);
    }

    /// Records the size of the timeline's strip, in points. Returns whether the rows changed.
    pub fn measured(&mut self, strip: (f32, f32), loaded: &Loaded) -> bool {
        let before = std::mem::replace(&mut self.strip, strip);
        before.1 != strip.1 && self.update_rows(loaded)
    }

    /// Whether history navigation is waiting for the scene of another axis.
    pub fn is_coming(&self) -> bool {
        self.coming.is_some()
    }

    /// Records the pointer's position, in points, when the user navigates with the keyboard.
    pub fn led_by_keys(&mut self, pointer: Option<(f32, f32)>) {
        self.resting = pointer;
    }

    /// Changes the state. Without a run, commands that need one do nothing.
    pub fn apply(&mut self, command: &Command, loaded: Option<&Loaded>) -> Option<Effect> {
        match command {
            Command::AskForFolder => return Some(Effect::AskForFolder),
            Command::ToggleSource => self.shows_source ^= true,
            Command::ToggleStory => return self.toggle_view(View::Story, loaded?),
            Command::ToggleFullLog if self.preferred == View::Log && self.is_alone(loaded?) => {
                return self.show(View::Timeline, loaded?);
            }
            Command::ToggleFullLog => return self.show(View::Log, loaded?),
            Command::OpenTab(tab) => return self.open_tab(*tab, loaded?),
            Command::CloseTab(tab) => return self.close_tab(*tab, loaded?),
            Command::ResetLayout => self.reset_tabs(),
            Command::Alone(is_alone) => self.tabs.is_alone = *is_alone,
            Command::ShowInLog => return self.show_in_log(loaded?),
            Command::HideNamed(facet, name) => self.hide_named(*facet, name),
            Command::KeepOnly(facet, name) => self.keep_only(*facet, name, loaded?),
            Command::ToggleComparison => return self.toggle_view(View::Comparison, loaded?),
            Command::Compare(position) => self.comparison = *position,
            Command::NextDifference => return self.step_difference(1, loaded?),
            Command::PreviousDifference => return self.step_difference(-1, loaded?),
            Command::SelectStep(row) => self.select_step(*row, loaded?),
            Command::ShowView(view) => return self.show(*view, loaded?),
            Command::DrawPast => return self.draw_past(loaded?),
            Command::DrawRange => return self.draw_range(loaded?),
            Command::Page(page) => self.question.as_mut()?.page = *page,
            Command::ToggleInternals => {
                let question = self.question.as_mut()?;
                (question.has_internals, question.page) = (!question.has_internals, 0);
            }
            Command::ToggleOwnLines => self.wants_own_lines = Some(!self.shows_own_lines(loaded?)),
            Command::ToggleColumns => self.tabs.is_log_merged ^= true,
            Command::KeepTerm(term) => self.set_filter(Filter { term: *term, ..self.filter.clone() }),
            Command::Switch(facet, _) | Command::Solo(facet, _) | Command::SwitchAllOn(facet) => {
                self.switch(command, *facet, loaded?.filtered.as_ref()?);
            }
            Command::SelectLine(line) => self.select_line(*line, loaded?),
            Command::ListExecutions => return self.show_executions(loaded?),
            Command::SelectExecution(index) => self.select_execution(*index, loaded?),
            Command::NextExecution => return self.step_to_execution(loaded?, true),
            Command::PreviousExecution => return self.step_to_execution(loaded?, false),
            // These only start or end a process, which the application does.
            Command::ListVisibleRange
            | Command::CloseExecutions
            | Command::Evaluate(_)
            | Command::ReplayExecutions
            | Command::ReplayCounts
            | Command::CancelReplay => {}
            Command::NextStatement
            | Command::PreviousStatement
            | Command::SelectStatement(_)
            | Command::GoToWriter(..) => return self.go_to_statement(command, loaded?),
            _ => return self.apply_in_view(command, loaded),
        }
        None
    }

    /// Executes a command whose meaning depends on the main view, or that may need another one.
    fn apply_in_view(&mut self, command: &Command, loaded: Option<&Loaded>) -> Option<Effect> {
        if loaded.is_some_and(|loaded| self.step_in_list(command, loaded)) {
            return None;
        }
        self.choose_view_for(command);
        match command {
            Command::AskForFiles => return Some(Effect::AskForFiles),
            Command::SavePicture => return Some(Effect::SavePicture),
            Command::Open(paths) => return Some(Effect::Open(paths.clone())),
            Command::Reload => return Some(Effect::Reload),
            Command::Quit => return Some(Effect::Quit),
            Command::ToggleSearch => return loaded.map(|_| Effect::ToggleSearch),
            Command::NextHit => return loaded.map(|_| Effect::Hit { forward: true }),
            Command::PreviousHit => return loaded.map(|_| Effect::Hit { forward: false }),
            Command::ToggleFollow => return loaded.map(|_| Effect::Follow),
            Command::AskForLanes => return loaded.map(|_| Effect::AskForLanes),
            Command::NextAxis => return loaded.map(|_| Effect::NextAxis),
            Command::Copy => return loaded.map(|_| Effect::Copy),
            Command::OpenSource => return loaded.map(|_| Effect::OpenSource),
            Command::ToggleFindings => self.settings.findings ^= true,
            Command::ToggleDetails => self.settings.details ^= true,
            Command::ToggleEvents => self.settings.events ^= true,
            Command::ToggleWaiting => self.settings.waiting ^= true,
            Command::ToggleStatistics => self.settings.statistics ^= true,
            Command::ToggleLog => return self.toggle_log(loaded),
            Command::ToggleCluster => self.cluster = Some(!self.shows_cluster(loaded?)),
            Command::Count(counted) => self.counted = *counted,
            Command::ShowFound(found) => self.found = found.clone(),
            Command::ToggleArrows => self.settings.arrows ^= true,
            Command::ToggleHeartbeats => self.settings.heartbeats ^= true,
            Command::TogglePast => self.toggle_past(loaded),
            Command::ToggleEdges => self.settings.edges ^= true,
            Command::NextGrouping => self.group_findings(self.settings.grouping.next()),
            Command::GroupFindings(by) => self.group_findings(*by),
            Command::ToggleFindingGroup(group) => self.toggle_findings_of(group),
            // Only one overlay is open at a time.
            Command::ToggleHelp => (self.help, self.legend, self.palette) = (!self.help, false, false),
            Command::ToggleLegend => (self.help, self.legend, self.palette) = (false, !self.legend, false),
            Command::TogglePalette => (self.help, self.legend, self.palette) = (false, false, !self.palette),
            Command::NextTheme => {
                self.settings.theme = match self.settings.theme {
                    Theme::System => Theme::Light,
                    Theme::Light => Theme::Dark,
                    Theme::Dark => Theme::System,
                }
            }
            Command::Bookmark
            | Command::BookmarkAt(_)
            | Command::NextBookmark
            | Command::PreviousBookmark
            | Command::GoToBookmark(_)
            | Command::EditNote(_)
            | Command::WriteNote(_)
            | Command::DropBookmark(_) => {
                let loaded = loaded?;
                self.touched = true;
                let effect = self.bookmark(command, loaded);
                self.went(loaded);
                return effect;
            }
            run_command => {
                if let Some(loaded) = loaded {
                    self.touched = true;
                    let effect = self.navigate(run_command, loaded);
                    self.went(loaded);
                    return effect;
                }
            }
        }
        None
    }
}
