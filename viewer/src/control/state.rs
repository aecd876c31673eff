//! The view state of the viewer: the visible time range, the selection, the open tab and the saved settings.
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
mod loaded;
mod navigation;
mod picking;
mod screen;
mod selection;
mod stepping;
mod story;
#[cfg(test)]
pub(crate) mod tests;
mod visiting;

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
pub use self::loaded::Loaded;
use self::navigation::History;
use self::stepping::Stepped;
use self::visiting::Visited;
use crate::analysis::filter::Filter;
use crate::analysis::found::Found;
use crate::analysis::statistics::Counted;
use crate::control::bookmarks::Bookmark;
use crate::control::command::Command;
use crate::control::recent::Recent;
use crate::control::tab::Tab;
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

/// The settings that are saved between sessions. Stored fields that are not among these are ignored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Light or dark.
    pub theme: Theme,
    /// The recently opened traces, most recent first.
    pub recent: Vec<Recent>,
    /// Whether everything outside the selected event's causal past is dimmed.
    pub past: bool,
    /// The timeline's thousandths of the height, once the user has dragged its divider.
    pub timeline_share: Option<u16>,
    /// The same for the tabs and the width.
    pub tabs_share: Option<u16>,
    /// Whether the log has one column for all peers, rather than one for each.
    pub is_log_merged: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            theme: Theme::System,
            past: false,
            recent: Vec::new(),
            timeline_share: None,
            tabs_share: None,
            is_log_merged: false,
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
    /// The index of the lane on which the event was selected. The event alone does not determine it, because a lock
    /// event appears on both its task's lane and the lock's.
    pub lane: Option<usize>,
    /// The index of the selected finding in the report.
    pub finding: Option<usize>,
    /// The place of the cursor on the axis, in ns, if it is not at the selection.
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
    /// Whether the trace is still being written.
    pub live: bool,
    /// Whether the view follows the end of the growing trace.
    pub at_end: bool,
    /// Whether the command palette is shown.
    pub palette: bool,
    /// Whether the list of keyboard shortcuts is shown.
    pub help: bool,
    /// Whether the legend is shown.
    pub legend: bool,
    /// The pointer's position at the last key press, in points. No tooltip is shown until the pointer moves away.
    pub resting: Option<(f32, f32)>,
    /// Whether the user has navigated or selected anything since the run was opened.
    pub touched: bool,
    /// The open tab.
    pub tab: Tab,
    /// Whether that also has the timeline's space.
    pub is_enlarged: bool,
    /// The height that the timeline of this run asks for, in points.
    pub(crate) wanted_height: f32,
    /// The event that the cursor was put on, among all that share the time of `moment`.
    exact_cursor: Option<(i64, EventId)>,
    /// The log index that the user has picked. It counts while the event that wrote its entry is selected.
    entry: Option<(EventId, u64)>,
    /// The diagram that the user has asked for. It takes the place of the finding's story.
    pub(crate) question: Option<Question>,
    /// The page of the comparison with the passing run.
    pub(crate) comparison: Position,
    pub(crate) filter: Filter,
    /// Whether the log has only the user's lines. Until the user chooses, it does if any of them match.
    wants_printed_lines: Option<bool>,
    stepped: Option<Stepped>,
    visited: Option<Visited>,
    /// Whether the range was marked more recently than anything was selected.
    is_range_last: bool,
    folding: Folding,
    history: History,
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
    /// Ask where to save a picture of the timeline or of the open tab.
    SavePicture,
    /// Open these files or folders.
    Open(Vec<PathBuf>),
    /// Reload the open files, or retry those that could not be opened.
    Reload,
    /// Save the run as one file for someone else.
    Share,
    /// Give the filter's field the focus.
    EditFilter,
    /// Remove the filter, and the text of its field.
    ClearFilter,
    /// Go to the next or previous search match.
    Hit {
        /// Whether to go to the next match rather than the previous one.
        forward: bool,
    },
    /// Start or stop following the end of a growing trace.
    Follow,
    /// Start following it, if the trace is still growing.
    FollowIfGrowing,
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
            live: false,
            at_end: false,
            palette: false,
            help: false,
            legend: false,
            resting: None,
            touched: false,
            tab: Tab::default(),
            is_enlarged: false,
            wanted_height: 0.0,
            exact_cursor: None,
            entry: None,
            question: None,
            comparison: Position::default(),
            filter: Filter::default(),
            wants_printed_lines: None,
            stepped: None,
            visited: None,
            is_range_last: false,
            folding: Folding::default(),
            history: History::default(),
            axis: Axis::default(),
            coming: None,
            around: Vec::new(),
        }
    }

    /// Resets the state for a newly opened run: the whole time range is visible and nothing is selected. If the rows do
    /// not fit the strip, the peers are collapsed as soon as its height is known.
    pub fn opened(&mut self, loaded: &Loaded) {
        let (settings, strip, help, legend) = (self.settings.clone(), self.strip, self.help, self.legend);
        let live = self.live;
        let at_end = self.at_end;
        let palette = self.palette;
        let axis = loaded.scene.axis();
        let filter = Filter { query: self.filter.query.clone(), ..Filter::default() };
        *self = State {
            tab: Tab::default(),
            is_enlarged: self.is_enlarged,
            wanted_height: screen::wanted_height(loaded),
            filter,
            strip,
            help,
            legend,
            palette,
            live,
            at_end,
            axis,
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
            Command::OpenTab(tab) => return self.open_tab(*tab, loaded?),
            Command::NextTab => return self.open_next_tab(loaded?),
            Command::ToggleEnlarged => self.is_enlarged ^= true,
            Command::ResizeTimeline(share) => self.settings.timeline_share = Some(*share),
            Command::ResizeTabs(share) => self.settings.tabs_share = Some(*share),
            Command::MoveCursor(place) => self.drag_cursor(*place, loaded?),
            Command::SelectEntry(written, index) => self.select_entry(*written, *index, loaded?),
            Command::CursorTo(event) => self.put_cursor_on(*event, loaded?),
            Command::NextEvent
            | Command::PreviousEvent
            | Command::NextPage
            | Command::PreviousPage
            | Command::FirstLine
            | Command::LastLine => return self.step_in_list(command, loaded?),
            Command::ShowInLog => return self.show_in_log(loaded?),
            Command::HideAlike => self.hide_alike(loaded?),
            Command::ShowHiddenLines => self.show_hidden_lines(),
            Command::HideNamed(facet, name) => self.hide_named(*facet, name),
            Command::KeepOnly(facet, name) => self.keep_only(*facet, name, loaded?),
            Command::Compare(position) => self.comparison = *position,
            Command::NextDifference => return self.step_difference(1, loaded?),
            Command::PreviousDifference => return self.step_difference(-1, loaded?),
            Command::SelectStep(row) => self.select_step(*row, loaded?),
            Command::DrawPast => return self.draw_past(loaded?),
            Command::DrawRange => return self.draw_range(loaded?),
            Command::Page(page) => self.question.as_mut()?.page = *page,
            Command::ToggleInternals => {
                let question = self.question.as_mut()?;
                (question.has_internals, question.page) = (!question.has_internals, 0);
            }
            Command::TogglePrintedLines => self.wants_printed_lines = Some(!self.shows_printed_lines(loaded?)),
            Command::ToggleColumns => self.settings.is_log_merged ^= true,
            Command::KeepTerm(term) => self.set_filter(Filter { term: *term, ..self.filter.clone() }),
            Command::Switch(facet, _) | Command::Solo(facet, _) | Command::SwitchAllOn(facet) => {
                self.switch(command, *facet, loaded?.filtered.as_ref()?);
            }
            Command::SelectLine(line) => self.select_line(*line, loaded?),
            Command::ListExecutions => return self.show_executions(loaded?),
            Command::SelectExecution(index) => self.select_execution(*index, loaded?),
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
            Command::AskForFiles => return Some(Effect::AskForFiles),
            Command::SavePicture => return Some(Effect::SavePicture),
            Command::Open(paths) => return Some(Effect::Open(paths.clone())),
            Command::Reload => return Some(Effect::Reload),
            Command::Quit => return Some(Effect::Quit),
            Command::Share => return loaded.map(|_| Effect::Share),
            Command::EditFilter => return loaded.map(|_| Effect::EditFilter),
            Command::ClearFilter => return loaded.map(|_| Effect::ClearFilter),
            Command::NextHit => return loaded.map(|_| Effect::Hit { forward: true }),
            Command::PreviousHit => return loaded.map(|_| Effect::Hit { forward: false }),
            Command::ToggleFollow => return loaded.map(|_| Effect::Follow),
            Command::AskForLanes => return loaded.map(|_| Effect::AskForLanes),
            Command::NextAxis => return loaded.map(|_| Effect::NextAxis),
            Command::Copy => return loaded.map(|_| Effect::Copy),
            Command::OpenSource => return loaded.map(|_| Effect::OpenSource),
            Command::Count(counted) => self.counted = *counted,
            Command::ShowFound(found) => self.found = found.clone(),
            Command::TogglePast => self.toggle_past(loaded),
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
