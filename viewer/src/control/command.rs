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
use crate::control::tab::Tab;
use crate::data::comparison::Position;
use crate::render::layout::RowOf;
use crate::time::timescale::Span;

/// A change of state.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Ask for files and open them.
    AskForFiles,
    /// Ask where to save a picture of the timeline or of the open tab.
    SavePicture,
    /// Save the run as one file for someone else.
    Share,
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
    /// Show the whole trace.
    Fit,
    /// Frame the selected finding's witnesses, or the selected event's block.
    FitSelection,
    /// Select an event, and bring its time into view. No row moves.
    Select(EventId),
    /// Select an event on `lane`, an index into the scene's lanes, and bring that lane into view too.
    SelectOnLane {
        /// The event.
        event: EventId,
        /// The lane.
        lane: usize,
    },
    /// Select a clicked event without moving the view. A click on empty space deselects the event, but keeps the
    /// selected finding.
    Click {
        /// The clicked event, or `None` for empty space.
        event: Option<EventId>,
        /// The lane on which it was reached, if that is known.
        lane: Option<usize>,
    },
    /// Select the next line of the open tab.
    NextEvent,
    /// Select the previous line.
    PreviousEvent,
    /// Select the line one page further down.
    NextPage,
    /// Select the line one page further up.
    PreviousPage,
    /// Select the first line.
    FirstLine,
    /// Select the last line, and follow a run that is still growing.
    LastLine,
    /// Select a finding by its index in the report, and zoom to its witnesses.
    SelectFinding(usize),
    /// Select the next finding.
    NextFinding,
    /// Select the previous finding.
    PreviousFinding,
    /// Center the view on this time, in ns.
    GoTo(i64),
    /// Center the view on this time, in ns, and put the cursor there.
    Mark(i64),
    /// Put the cursor at this place of the axis, in ns. The view, the rows and the selection stay.
    MoveCursor(i64),
    /// Put the cursor on this event, and keep the selection.
    CursorTo(EventId),
    /// Select the entry at this log index, with the event that wrote it. The cursor stays.
    SelectEntry(EventId, u64),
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
    /// Collapse or expand the group with this index in the scene.
    ToggleGroup(usize),
    /// Fold or unfold the tasks that this lane summarizes.
    ToggleSite(usize),
    /// Show one test, at its first error or warning, or all tests.
    PickTest(Option<TestId>),
    /// Collapse or expand all groups.
    ToggleAllGroups,
    /// Choose which calls, waits and holds the statistics count.
    Count(Counted),
    /// Start or stop keeping the end of a growing trace in view.
    ToggleFollow,
    /// Turn on or off the dimming of everything outside the selected event's causal past.
    TogglePast,
    /// Switch to the next time axis: simulated, compressed (without idle time), causal, and then real time again.
    NextAxis,
    /// Switch to the next theme: light, dark, or the system's.
    NextTheme,
    /// Show or hide the legend.
    ToggleLegend,
    /// Give the filter's field the focus.
    EditFilter,
    /// Remove the filter.
    ClearFilter,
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
    /// Go to other events of that comparison.
    Compare(Position),
    /// Go to the next difference between the runs.
    NextDifference,
    /// Go to the previous one.
    PreviousDifference,
    /// Bring a tab to the front.
    OpenTab(Tab),
    /// Bring the next tab to the front.
    NextTab,
    /// Give the open tab the timeline's space, or return it.
    ToggleEnlarged,
    /// Give the timeline this many thousandths of the height.
    ResizeTimeline(u16),
    /// Give the tabs this many thousandths of the width.
    ResizeTabs(u16),
    /// Show the selection in the log, with all events if it is not a printed line.
    ShowInLog,
    /// Draw what led to the selected event.
    DrawPast,
    /// Draw the marked range, or else the visible one.
    DrawRange,
    /// Go to a page of such a diagram.
    Page(usize),
    /// Add locks and tasks to it, or remove them.
    ToggleInternals,
    /// Switch the log between the printed lines and all events.
    TogglePrintedLines,
    /// Leave the lines like the selected one out of the log.
    HideAlike,
    /// Bring all such lines back.
    ShowHiddenLines,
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

macro_rules! named {
    ($($title:literal $command:ident [$($keys:expr),*])+) => {
        &[$(Named { title: $title, command: Command::$command, keys: &[$($keys),*] }),+]
    };
}

/// The menus, each with its title and its sections.
pub const MENUS: &[(&str, &[&[Named]])] = &[("File", FILE), ("View", VIEW), ("Go", GO), ("Help", HELP)];

const FILE: &[&[Named]] = &[
    named! {
        "Open…" AskForFiles [with(Modifiers::COMMAND, Key::O)]
        "Open a folder…" AskForFolder [with(COMMAND_SHIFT, Key::O)]
        "Reload" Reload [with(Modifiers::COMMAND, Key::R), key(Key::F5)]
    },
    named! {
        "Save a picture…" SavePicture [with(Modifiers::COMMAND, Key::S)]
        "Copy selection" Copy [with(Modifiers::COMMAND, Key::C)]
        "Open source in editor" OpenSource [key(Key::O)]
    },
    named! { "Quit" Quit [with(Modifiers::COMMAND, Key::Q)] },
];

const VIEW: &[&[Named]] = &[
    named! {
        "Zoom in" ZoomIn [key(Key::W), key(Key::Plus), key(Key::Equals)]
        "Zoom out" ZoomOut [key(Key::S), key(Key::Minus)]
        "Zoom to selection" FitSelection [key(Key::F), key(Key::Enter)]
        "Show the whole trace" Fit [key(Key::Num0)]
    },
    named! {
        "Next tab" NextTab [key(Key::Y)]
        "Enlarge the tab" ToggleEnlarged [key(Key::E)]
        "Diagram of what led to the event" DrawPast [key(Key::Z)]
        "Diagram of the time range" DrawRange [with(Modifiers::SHIFT, Key::Z)]
    },
    named! {
        "Collapse or expand all peers" ToggleAllGroups [key(Key::U)]
        "Highlight the causal past" TogglePast [key(Key::H)]
        "Next time axis" NextAxis [key(Key::C)]
        "Switch theme" NextTheme [key(Key::T)]
    },
];

const GO: &[&[Named]] = &[
    named! {
        "Go to…" TogglePalette [key(Key::G), with(Modifiers::COMMAND, Key::P)]
        "Filter events…" EditFilter [key(Key::Slash), with(Modifiers::COMMAND, Key::F)]
    },
    named! {
        "Next finding" NextFinding [key(Key::N)]
        "Previous finding" PreviousFinding [key(Key::P)]
        "Next statement" NextStatement [key(Key::F8)]
        "Previous statement" PreviousStatement [key(Key::F7)]
    },
    named! {
        "Bookmark…" Bookmark [key(Key::M)]
        "Next bookmark" NextBookmark [with(Modifiers::SHIFT, Key::M)]
    },
    named! {
        "Go back" Back [key(Key::Backspace), with(Modifiers::COMMAND, Key::Z), with(Modifiers::ALT, Key::ArrowLeft)]
        "Go forward" Forward
            [with(Modifiers::SHIFT, Key::Backspace), with(Modifiers::COMMAND, Key::Y), with(COMMAND_SHIFT, Key::Z),
            with(Modifiers::ALT, Key::ArrowRight)]
    },
];

const HELP: &[&[Named]] = &[named! {
    "Legend" ToggleLegend [key(Key::L)]
    "Keyboard shortcuts" ToggleHelp [key(Key::Questionmark), key(Key::F1)]
}];

/// The keys that do what they do in any list or picture, and need no menu.
const USUAL_KEYS: &[Named] = named! {
    "Next line" NextEvent [key(Key::ArrowDown), key(Key::J)]
    "Previous line" PreviousEvent [key(Key::ArrowUp), key(Key::K)]
    "Next page" NextPage [key(Key::PageDown)]
    "Previous page" PreviousPage [key(Key::PageUp)]
    "First line" FirstLine [key(Key::Home)]
    "Last line; follow a growing trace" LastLine [key(Key::End)]
    "Pan left" PanLeft [key(Key::ArrowLeft), key(Key::A)]
    "Pan right" PanRight [key(Key::ArrowRight), key(Key::D)]
    "Clear selection" ClearSelection [key(Key::Escape)]
};

/// All named commands, in the order of the help.
pub fn named() -> impl Iterator<Item = &'static Named> {
    let sections = MENUS.iter().flat_map(|(_, sections)| *sections);
    sections.copied().flatten().chain(USUAL_KEYS)
}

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
    fn there_are_at_most_four_short_menus() {
        assert!(MENUS.len() <= 4);
        for (title, sections) in MENUS {
            assert!(sections.iter().copied().flatten().count() <= 12, "{title}");
        }
    }

    #[test]
    fn each_key_has_one_meaning_and_tab_stays_free() {
        let mut keys = BTreeSet::new();
        for named in named() {
            assert!(!named.keys.is_empty(), "{} cannot be reached by keys", named.title);
            for key in named.keys {
                assert!(keys.insert(format!("{key:?}")), "{key:?} of {} is there twice", named.title);
                assert_ne!(key.logical_key, Key::Tab, "Tab moves the focus");
            }
        }
    }

    #[test]
    fn keys_are_written_as_on_a_keyboard() {
        let first = |name: &str| {
            let named = named().find(|named| named.title == name).expect(name);
            named.keys.iter().map(|key| sign(key, false)).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(first("Keyboard shortcuts"), "? F1");
        assert_eq!(first("Zoom in"), "W + =");
        assert_eq!(first("Open…"), "Ctrl+O");
        assert_eq!(first("Go forward"), "Shift+Backspace Ctrl+Y Ctrl+Shift+Z Alt+→");
        // All shortcut labels are distinct, and none uses a key's Rust identifier.
        let all: Vec<String> = named().flat_map(|named| named.keys).map(|key| sign(key, false)).collect();
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len());
        for odd in ["Questionmark", "Period", "Comma", "Plus", "Minus", "Equals", "Left", "PageUp", "Bracket", "Slash"]
        {
            assert!(!all.iter().any(|sign| sign.contains(odd)), "{odd}");
        }
    }
}
