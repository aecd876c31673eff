//! Defines [`Command`], the user actions that change the viewer's state, with their menu titles and keyboard shortcuts.
//!
//! Keys, menus, the mouse, the `--at` option and tests all issue the same commands. The help is generated from the list
//! here.

use std::path::PathBuf;

use eframe::egui::{Key, KeyboardShortcut, ModifierNames, Modifiers};
use peerscope_report::report::provenance::StepId;
use peerscope_trace::model::{EventId, TestId};

use crate::analysis::filter::Facet;
use crate::analysis::found::Found;
use crate::analysis::statistics::Counted;
use crate::control::state::Grouping;
use crate::control::tab::Tab;
use crate::control::view::View;
use crate::data::comparison::Position;
use crate::render::layout::RowOf;
use crate::time::timescale::Span;

/// A change of state.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Ask for files and open them.
    AskForFiles,
    /// Ask where to save a picture of the main view.
    SavePicture,
    /// Open files or folders as one run.
    Open(Vec<PathBuf>),
    /// Reload the open files, or retry the last files that could not be opened.
    Reload,
    /// Close the window.
    Quit,
    /// Zoom in around the selected event if it is visible, and otherwise around the center.
    ZoomIn,
    /// Zoom out.
    ZoomOut,
    /// Zoom by `factor`, keeping the time `at` at the same position on the screen.
    ZoomAt {
        /// The moment, in ns.
        at: i64,
        /// More than 1 shows more time, less than 1 less.
        factor: f64,
    },
    /// Show this time range.
    Show(Span),
    /// Show earlier time.
    PanLeft,
    /// Show later time.
    PanRight,
    /// Shift the visible range by this many ns.
    PanBy(i64),
    /// Scroll the lanes by this many points. Positive values scroll down.
    ScrollBy(f64),
    /// Scroll the lanes up.
    ScrollUp,
    /// Scroll the lanes down.
    ScrollDown,
    /// Show the whole trace.
    Fit,
    /// Frame the selected finding's witnesses, or the selected event's block.
    FitSelection,
    /// Select an event, and bring it into view if it is not.
    Select(EventId),
    /// Select an event on `lane`, an index into the scene's lanes. The arrow keys then move along that lane.
    SelectOnLane {
        /// The event.
        event: EventId,
        /// The lane.
        lane: usize,
    },
    /// Select a clicked event without moving the view. The arrow keys then move along `lane`, an index into the scene's
    /// lanes. A click on empty space deselects the event, but keeps the selected finding.
    Click {
        /// The clicked event, or `None` for empty space.
        event: Option<EventId>,
        /// The lane on which it was reached, if that is known.
        lane: Option<usize>,
    },
    /// Select the latest event of another task that the selected event depends on, such as a send, a spawn or a lock
    /// release.
    CameFrom,
    /// Select the first event of another task that depends on the selected event.
    LedTo,
    /// Select the next event on the selected lane.
    NextOnLane,
    /// Select the previous event on the selected lane.
    PreviousOnLane,
    /// Select the next event of the trace.
    NextEvent,
    /// Select the previous event of the trace.
    PreviousEvent,
    /// Select the nearest event on the lane below.
    LaneBelow,
    /// Select the nearest event on the lane above.
    LaneAbove,
    /// Select a finding by its index in the report, and zoom to its witnesses.
    SelectFinding(usize),
    /// Select the next finding.
    NextFinding,
    /// Select the previous finding.
    PreviousFinding,
    /// Switch to the next way of grouping findings.
    NextGrouping,
    /// Group the findings by this property.
    GroupFindings(Grouping),
    /// Collapse or expand the group of findings with this title.
    ToggleFindingGroup(String),
    /// Show only the lanes of the selected finding, or all again.
    ToggleAlone,
    /// Select the next witness of the selected finding.
    NextWitness,
    /// Select the previous witness.
    PreviousWitness,
    /// Center the view on this time, in ns.
    GoTo(i64),
    /// Center the view on this time, in ns, and mark it until something is selected.
    Mark(i64),
    /// Clear the marked range, or else the selected event, or else the selected finding and the search matches.
    ClearSelection,
    /// Return to the previous view and selection.
    Back,
    /// Undo [`Command::Back`].
    Forward,
    /// Mark this time range for measuring, or clear the range.
    Measure(Option<Span>),
    /// Mark the time between the selected event and the one that was selected before it.
    MeasureSince,
    /// Bookmark the selected event, or else the time under the pointer, and ask for a note.
    Bookmark,
    /// Put a bookmark on this moment (ns).
    BookmarkAt(i64),
    /// Go to the next bookmark.
    NextBookmark,
    /// Go to the previous bookmark.
    PreviousBookmark,
    /// Go to the bookmark with this index.
    GoToBookmark(usize),
    /// Let the user write the note of a bookmark.
    EditNote(usize),
    /// Finish editing a bookmark's note: save this text, or cancel with `None`.
    WriteNote(Option<String>),
    /// Remove a bookmark.
    DropBookmark(usize),
    /// Hide a lane, or all lanes of a group.
    Hide(RowOf),
    /// Hide all lanes but this one, or those of this group.
    HideOthers(RowOf),
    /// Hide the lane of the selected event, or its group if that is folded.
    HideSelected,
    /// Hide all lanes but that of the selected event, or all groups but its own if that is folded.
    HideRest,
    /// Show all lanes again, whatever hid them.
    ShowAllLanes,
    /// Open the input field of the lane filter.
    AskForLanes,
    /// Show only the lanes whose names contain all these words. A word with a leading minus excludes lanes.
    FilterLanes(String),
    /// Move a group (an index into the scene's groups) above another one, or to the bottom.
    PutGroup {
        /// The group to move.
        group: usize,
        /// The group to place it above; `None` for the bottom.
        before: Option<usize>,
    },
    /// Move a group past the adjacent visible group.
    MoveGroup {
        /// The group to move.
        group: usize,
        /// Whether to move it down rather than up.
        down: bool,
    },
    /// Move the selected event's group up.
    MoveUp,
    /// Move the selected event's group down.
    MoveDown,
    /// Collapse or expand the group with this index in the scene.
    ToggleGroup(usize),
    /// Fold or unfold the tasks that this lane summarizes.
    ToggleSite(usize),
    /// Show one test, at its first error or warning, or all tests.
    PickTest(Option<TestId>),
    /// Collapse or expand all groups.
    ToggleAllGroups,
    /// Show or hide the findings.
    ToggleFindings,
    /// Show or hide the details.
    ToggleDetails,
    /// Show or hide the table of events.
    ToggleEvents,
    /// Show or hide the wait-for graph.
    ToggleWaiting,
    /// Switch between the log and the timeline.
    ToggleLog,
    /// Shows or hides the cluster state.
    ToggleCluster,
    /// Selects the next event that changes the cluster state.
    NextChange,
    /// Selects the previous one.
    PreviousChange,
    /// Show or hide the statistics on the durations of calls, waits and holds.
    ToggleStatistics,
    /// Choose which calls, waits and holds the statistics count.
    Count(Counted),
    /// Show or hide the arrows of messages.
    ToggleArrows,
    /// Show or hide routine heartbeats.
    ToggleHeartbeats,
    /// Start or stop keeping the end of a growing trace in view.
    ToggleFollow,
    /// Turn on or off the dimming of everything outside the selected event's causal past.
    TogglePast,
    /// Switch to the next time axis: simulated, compressed (without idle time), causal, and then real time again.
    NextAxis,
    /// Show or hide the edges between tasks: spawns, wakeups and handoffs.
    ToggleEdges,
    /// Switch to the next theme: light, dark, or the system's.
    NextTheme,
    /// Show or hide the legend.
    ToggleLegend,
    /// Show or hide the search bar.
    ToggleSearch,
    /// Select the next search match.
    NextHit,
    /// Select the previous search match.
    PreviousHit,
    /// Highlight these events.
    ShowFound(Found),
    /// Copy what is selected as text.
    Copy,
    /// Open the source line that recorded the selected event in an editor.
    OpenSource,
    /// Show or hide the command palette.
    TogglePalette,
    /// Show or hide the list of keyboard shortcuts.
    ToggleHelp,
    /// Ask for a folder of traces or logs, and open it.
    AskForFolder,
    /// Put this view in the middle of the window.
    ShowView(View),
    /// Switch between the story and the timeline.
    ToggleStory,
    /// Switch between the log in the whole window and the timeline.
    ToggleFullLog,
    /// Switch between the comparison with the passing run and the timeline.
    ToggleComparison,
    /// Go to other events of that comparison.
    Compare(Position),
    /// Go to the next difference between the runs.
    NextDifference,
    /// Go to the previous one.
    PreviousDifference,
    /// Open a tab, and bring it to the front.
    OpenTab(Tab),
    /// Close a tab.
    CloseTab(Tab),
    /// Return to the default tabs, in their default places.
    ResetLayout,
    /// Give the log or the comparison the whole window, or show the other panels again.
    Alone(bool),
    /// Show the selection in the log, with all events if it is not one of the user's lines.
    ShowInLog,
    /// Draw what led to the selected event.
    DrawPast,
    /// Draw the marked range, or else the visible one.
    DrawRange,
    /// Go to a page of such a diagram.
    Page(usize),
    /// Add locks and tasks to it, or remove them.
    ToggleInternals,
    /// Switch the log between the user's lines and all events.
    ToggleOwnLines,
    /// Switch the log between one column and a column for each peer.
    ToggleColumns,
    /// Restrict the filter to one term, or to none.
    KeepTerm(Option<u64>),
    /// Switch off the peer or topic with this name.
    HideNamed(Facet, String),
    /// Switch off all peers or topics but the one with this name.
    KeepOnly(Facet, String),
    /// Switch the peer or topic with this index on or off.
    Switch(Facet, usize),
    /// Switch all others off.
    Solo(Facet, usize),
    /// Switch all peers or all topics on.
    SwitchAllOn(Facet),
    /// Show or hide the source pane.
    ToggleSource,
    /// Select the next statement of the same goroutine.
    NextStatement,
    /// Select the previous one.
    PreviousStatement,
    /// Select a statement.
    SelectStatement(StepId),
    /// Select the step in this row of the finding's story. It is a statement or an operation, which has no event.
    SelectStep(usize),
    /// Select the statement that wrote a value, given as its statement and its index there.
    GoToWriter(StepId, usize),
    /// Select the line with this number in the source pane's file.
    SelectLine(usize),
    /// List the recorded executions of the selected line.
    ListExecutions,
    /// Restrict that list to the visible range.
    ListVisibleRange,
    /// Close that list.
    CloseExecutions,
    /// Select the execution with this index in the list.
    SelectExecution(usize),
    /// Select the next execution.
    NextExecution,
    /// Select the previous one.
    PreviousExecution,
    /// Replay the run to print this expression at the listed line. An empty one returns to the recorded values.
    Evaluate(String),
    /// Replay the run to record the listed line.
    ReplayExecutions,
    /// Replay the run to count the lines of the source pane's file.
    ReplayCounts,
    /// Stop the replay.
    CancelReplay,
}

/// A command that appears in the menus and the help, with its name and shortcuts.
pub struct Named {
    /// The machine-readable name, such as `zoom-in`.
    pub name: &'static str,
    /// The title in menus and the help, such as "Zoom in".
    pub title: &'static str,
    /// The command.
    pub command: Command,
    /// Its keys.
    pub keys: &'static [KeyboardShortcut],
}

const fn key(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::NONE, key)
}

const fn with(modifiers: Modifiers, key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(modifiers, key)
}

/// Ctrl and Shift, or Cmd and Shift.
const COMMAND_SHIFT: Modifiers = Modifiers::COMMAND.plus(Modifiers::SHIFT);
const SHIFT_ALT: Modifiers = Modifiers::SHIFT.plus(Modifiers::ALT);

macro_rules! named {
    ($($name:literal $title:literal $command:ident [$($keys:expr),*])+) => {
        &[$(Named { name: $name, title: $title, command: Command::$command, keys: &[$($keys),*] }),+]
    };
}

/// All named commands, in the order of the help.
pub const NAMED: &[Named] = named! {
    "open" "Open…" AskForFiles [with(Modifiers::COMMAND, Key::O)]
    "save-picture" "Save the diagram as a picture…" SavePicture [with(Modifiers::COMMAND, Key::S)]
    "reload" "Reload" Reload [with(Modifiers::COMMAND, Key::R), key(Key::F5)]
    "quit" "Quit" Quit [with(Modifiers::COMMAND, Key::Q)]
    "zoom-in" "Zoom in" ZoomIn [key(Key::W), key(Key::Plus), key(Key::Equals)]
    "zoom-out" "Zoom out" ZoomOut [key(Key::S), key(Key::Minus)]
    "pan-left" "Pan left" PanLeft [key(Key::A), with(Modifiers::SHIFT, Key::ArrowLeft)]
    "pan-right" "Pan right" PanRight [key(Key::D), with(Modifiers::SHIFT, Key::ArrowRight)]
    "scroll-up" "Scroll up" ScrollUp [key(Key::PageUp), with(Modifiers::SHIFT, Key::ArrowUp)]
    "scroll-down" "Scroll down" ScrollDown [key(Key::PageDown), with(Modifiers::SHIFT, Key::ArrowDown)]
    "fit" "Show the whole trace" Fit [key(Key::Num0), key(Key::Home)]
    "fit-selection" "Zoom to selection" FitSelection [key(Key::F), key(Key::Enter)]
    "measure-since" "Measure from the previous selection" MeasureSince [key(Key::Q)]
    "next-finding" "Next finding" NextFinding [key(Key::N)]
    "previous-finding" "Previous finding" PreviousFinding [key(Key::P)]
    "next-grouping" "Change how findings are grouped" NextGrouping [key(Key::B)]
    "toggle-alone" "Show only the finding's lanes" ToggleAlone [key(Key::I)]
    "next-witness" "Next witness of the finding" NextWitness [key(Key::Period)]
    "previous-witness" "Previous witness of the finding" PreviousWitness [key(Key::Comma)]
    "next-on-lane" "Next on the lane" NextOnLane [key(Key::ArrowRight)]
    "previous-on-lane" "Previous on the lane" PreviousOnLane [key(Key::ArrowLeft)]
    "lane-above" "Lane above" LaneAbove [key(Key::ArrowUp)]
    "lane-below" "Lane below" LaneBelow [key(Key::ArrowDown)]
    "came-from" "Go to the cause on another task" CameFrom [key(Key::OpenBracket)]
    "led-to" "Go to the effect on another task" LedTo [key(Key::CloseBracket)]
    "next-event" "Next event of the trace" NextEvent [key(Key::J)]
    "previous-event" "Previous event of the trace" PreviousEvent [key(Key::K)]
    "next-change" "Next change of the cluster state" NextChange [with(Modifiers::SHIFT, Key::J)]
    "previous-change" "Previous change of the cluster state" PreviousChange [with(Modifiers::SHIFT, Key::K)]
    "back" "Go back" Back
        [key(Key::Backspace), with(Modifiers::COMMAND, Key::Z), with(Modifiers::ALT, Key::ArrowLeft)]
    "forward" "Go forward" Forward
        [with(Modifiers::SHIFT, Key::Backspace), with(Modifiers::COMMAND, Key::Y), with(COMMAND_SHIFT, Key::Z),
        with(Modifiers::ALT, Key::ArrowRight)]
    "bookmark" "Bookmark…" Bookmark [key(Key::M)]
    "next-bookmark" "Next bookmark" NextBookmark [with(Modifiers::SHIFT, Key::M)]
    "previous-bookmark" "Previous bookmark" PreviousBookmark [with(COMMAND_SHIFT, Key::M)]
    "clear-selection" "Clear selection" ClearSelection [key(Key::Escape)]
    "hide-lane" "Hide the lane" HideSelected [key(Key::X)]
    "hide-other-lanes" "Hide all other lanes" HideRest [with(Modifiers::ALT, Key::X)]
    "show-all-lanes" "Show all lanes" ShowAllLanes [with(Modifiers::SHIFT, Key::X)]
    "filter-lanes" "Filter lanes…" AskForLanes [key(Key::V)]
    "move-up" "Move the peer up" MoveUp [with(Modifiers::ALT, Key::ArrowUp)]
    "move-down" "Move the peer down" MoveDown [with(Modifiers::ALT, Key::ArrowDown)]
    "toggle-all-groups" "Collapse or expand all peers" ToggleAllGroups [key(Key::U)]
    "toggle-findings" "Findings" ToggleFindings [key(Key::Num1)]
    "toggle-details" "Details" ToggleDetails [key(Key::Num2)]
    "toggle-events" "Events" ToggleEvents [key(Key::Num3)]
    "toggle-waiting" "Wait-for graph" ToggleWaiting [key(Key::Num4)]
    "toggle-statistics" "Statistics" ToggleStatistics [key(Key::Num5)]
    "toggle-log" "Log" ToggleLog [key(Key::Num6)]
    "toggle-cluster" "Cluster state" ToggleCluster [key(Key::Num7)]
    "toggle-arrows" "Messages" ToggleArrows [key(Key::R)]
    "toggle-heartbeats" "Routine heartbeats" ToggleHeartbeats [with(Modifiers::SHIFT, Key::R)]
    "toggle-follow" "Follow new events" ToggleFollow [key(Key::End)]
    "toggle-past" "Highlight the causal past" TogglePast [key(Key::H)]
    "next-axis" "Next time axis" NextAxis [key(Key::C)]
    "toggle-edges" "Causal edges between tasks" ToggleEdges [key(Key::E)]
    "next-theme" "Switch theme" NextTheme [key(Key::T)]
    "toggle-search" "Filter events…" ToggleSearch [key(Key::Slash), with(Modifiers::COMMAND, Key::F)]
    "next-hit" "Next match" NextHit [key(Key::F3)]
    "previous-hit" "Previous match" PreviousHit [with(Modifiers::SHIFT, Key::F3)]
    "copy" "Copy selection" Copy [with(Modifiers::COMMAND, Key::C)]
    "open-source" "Open source in editor" OpenSource [key(Key::O)]
    "toggle-palette" "Go to…" TogglePalette [key(Key::G), with(Modifiers::COMMAND, Key::P)]
    "toggle-legend" "Legend" ToggleLegend [key(Key::L)]
    "toggle-help" "Keyboard shortcuts" ToggleHelp [key(Key::Questionmark), key(Key::F1)]
    "open-folder" "Open a folder…" AskForFolder [with(COMMAND_SHIFT, Key::O)]
    "toggle-comparison" "Failing and passing run" ToggleComparison [with(Modifiers::SHIFT, Key::Y)]
    "previous-difference" "Previous difference between the runs" PreviousDifference [with(SHIFT_ALT, Key::D)]
    "next-difference" "Next difference between the runs" NextDifference [with(Modifiers::ALT, Key::D)]
    "toggle-story" "Story or timeline" ToggleStory [key(Key::Y)]
    "draw-range" "Diagram of the time range" DrawRange [with(Modifiers::SHIFT, Key::Z)]
    "draw-past" "Diagram of what led to the event" DrawPast [key(Key::Z)]
    "toggle-full-log" "Log in the whole window" ToggleFullLog [key(Key::Num9)]
    "toggle-own-lines" "Your lines or all events in the log" ToggleOwnLines [with(Modifiers::SHIFT, Key::L)]
    "toggle-columns" "One column or one per peer in the log" ToggleColumns [with(Modifiers::ALT, Key::L)]
    "toggle-source" "Source pane" ToggleSource [key(Key::Num8)]
    "close-executions" "Close the list of executions" CloseExecutions [with(SHIFT_ALT, Key::E)]
    "list-executions" "List the executions of the line" ListExecutions [with(Modifiers::ALT, Key::E)]
    "previous-execution" "Previous execution" PreviousExecution [with(Modifiers::SHIFT, Key::F7)]
    "next-execution" "Next execution" NextExecution [with(Modifiers::SHIFT, Key::F8)]
    "previous-statement" "Previous statement" PreviousStatement [key(Key::F7), with(Modifiers::ALT, Key::K)]
    "next-statement" "Next statement" NextStatement [key(Key::F8), with(Modifiers::ALT, Key::J)]
};

/// Formats a shortcut for display, such as `?` or `Shift+←`, using only symbols that the window's fonts have. `is_mac`
/// selects the macOS names of the modifiers.
pub fn sign(key: &KeyboardShortcut, is_mac: bool) -> String {
    let held = ModifierNames::NAMES.format(&key.modifiers, is_mac);
    let sign = match key.logical_key {
        Key::ArrowLeft => "←",
        Key::ArrowRight => "→",
        Key::ArrowUp => "↑",
        Key::ArrowDown => "↓",
        Key::Plus => "+",
        Key::Minus => "−",
        Key::Equals => "=",
        Key::Slash => "/",
        Key::OpenBracket => "[",
        Key::CloseBracket => "]",
        Key::Period => ".",
        Key::Comma => ",",
        Key::Questionmark => "?",
        Key::Escape => "Esc",
        Key::PageUp => "Page ↑",
        Key::PageDown => "Page ↓",
        other => other.name(),
    };
    if held.is_empty() { sign.to_owned() } else { format!("{held}+{sign}") }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_kebab_case() {
        let mut names = BTreeSet::new();
        for named in NAMED {
            let kebab = named.name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
            assert!(kebab && !named.name.starts_with('-') && !named.name.ends_with('-'), "{}", named.name);
            assert!(names.insert(named.name), "{} is there twice", named.name);
            assert!(!named.title.is_empty(), "{} has no title", named.name);
        }
    }

    #[test]
    fn each_key_has_one_meaning_and_tab_stays_free() {
        let mut keys = BTreeSet::new();
        for named in NAMED {
            assert!(!named.keys.is_empty(), "{} cannot be reached by keys", named.name);
            for key in named.keys {
                assert!(keys.insert(format!("{key:?}")), "{key:?} of {} is there twice", named.name);
                assert_ne!(key.logical_key, Key::Tab, "Tab moves the focus");
            }
        }
    }

    #[test]
    fn keys_are_written_as_on_a_keyboard() {
        let first = |name: &str| {
            let named = NAMED.iter().find(|named| named.name == name).expect(name);
            named.keys.iter().map(|key| sign(key, false)).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(first("toggle-help"), "? F1");
        assert_eq!(first("zoom-in"), "W + =");
        assert_eq!(first("pan-left"), "A Shift+←");
        assert_eq!(first("open"), "Ctrl+O");
        assert_eq!(first("forward"), "Shift+Backspace Ctrl+Y Ctrl+Shift+Z Alt+→");
        // All shortcut labels are distinct, and none uses a key's Rust identifier.
        let all: Vec<String> = NAMED.iter().flat_map(|named| named.keys).map(|key| sign(key, false)).collect();
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len());
        for odd in ["Questionmark", "Period", "Comma", "Plus", "Minus", "Equals", "Left", "PageUp", "Bracket", "Slash"]
        {
            assert!(!all.iter().any(|sign| sign.contains(odd)), "{odd}");
        }
    }

    #[test]
    fn every_command_without_an_argument_has_a_name_or_a_button() {
        // Compare the enum's unit variants, read from this file, with the `Debug` names of the named commands.
        let source = include_str!("command.rs");
        let body = source.split("pub enum Command {").nth(1).and_then(|rest| rest.split("\n}\n").next());
        let variants = body.expect("the enum is in this file").lines().map(str::trim);
        let unit = variants.filter(|line| line.ends_with(',') && line.chars().all(|c| c.is_alphanumeric() || c == ','));
        let named: BTreeSet<String> = NAMED.iter().map(|named| format!("{:?}", named.command)).collect();
        let all: BTreeSet<String> = unit.map(|line| line.trim_end_matches(',').to_owned()).collect();
        let only_buttons = [
            "CancelReplay",
            "ListVisibleRange",
            "ReplayCounts",
            "ReplayExecutions",
            "ResetLayout",
            "ShowInLog",
            "ToggleInternals",
        ];
        assert_eq!(Vec::from_iter(all.difference(&named)), only_buttons);
    }
}
