//! The commands of the source pane, the story, the log and the filter. They are a separate type because
//! [`Command`](super::command::Command) was released as an exhaustive enum.

use eframe::egui::{Key, KeyboardShortcut, Modifiers};
use peerscope_report::report::provenance::StepId;

use crate::analysis::filter::Facet;
use crate::control::command::COMMAND_SHIFT;
use crate::control::tab::Tab;
use crate::data::comparison::Position;

/// What fills the middle of the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum View {
    Story,
    Timeline,
    Log,
    Comparison,
}

impl View {
    pub(crate) fn tab(self) -> Tab {
        match self {
            View::Story => Tab::Story,
            View::Timeline => Tab::Timeline,
            View::Log => Tab::Log,
            View::Comparison => Tab::Comparison,
        }
    }

    /// Whether it has columns for peers or runs, which need the width of the window.
    pub(crate) fn is_wide(self) -> bool {
        matches!(self, View::Log | View::Comparison)
    }

    /// The view that a tab shows, if it is one.
    pub(crate) fn of(tab: Tab) -> Option<View> {
        [View::Story, View::Timeline, View::Log, View::Comparison].into_iter().find(|view| view.tab() == tab)
    }
}

/// A change of the tabs, the main view, the filter, the source pane or the selected statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SourceCommand {
    /// Asks for a folder of traces or logs, and opens it.
    AskForFolder,
    /// Shows or hides the pane.
    Toggle,
    /// Switches between the story and the timeline.
    ToggleStory,
    /// Switches between the log in the whole window and the timeline.
    ToggleFullLog,
    /// Switches between the comparison with the passing run and the timeline.
    ToggleComparison,
    /// Goes to other events of that comparison.
    Compare(Position),
    NextDifference,
    PreviousDifference,
    Show(View),
    /// Opens a tab, and brings it to the front.
    Open(Tab),
    Close(Tab),
    /// Returns to the default tabs, in their default places.
    ResetLayout,
    /// Gives the log or the comparison the whole window, or shows the other panels again.
    Alone(bool),
    /// Shows the selection in the log, with all events if it is not one of the user's lines.
    ShowInLog,
    /// Switches off the peer or topic with this name, or all others.
    Hide(Facet, String),
    KeepOnly(Facet, String),
    /// Draws what led to the selected event.
    DrawPast,
    /// Draws the marked range, or else the visible one.
    DrawRange,
    /// Goes to a page of such a diagram.
    Page(usize),
    /// Adds locks and tasks to it, or removes them.
    ToggleInternals,
    /// Switches the log between the user's lines and all events.
    ToggleOwnLines,
    /// Switches the log between one column and a column for each peer.
    ToggleColumns,
    /// Restricts the filter to one term, or to none.
    KeepTerm(Option<u64>),
    /// Switches the peer or topic with this index on or off.
    Switch(Facet, usize),
    /// Switches all others off.
    Solo(Facet, usize),
    SwitchAllOn(Facet),
    /// Selects the next statement of the same goroutine.
    NextStatement,
    /// Selects the previous one.
    PreviousStatement,
    /// Selects a statement.
    Select(StepId),
    /// Selects the step in this row of the finding's story. It is a statement or an operation, which has no event.
    SelectStep(usize),
    /// Selects the statement that wrote a value, given as its statement and its index there.
    GoToWriter(StepId, usize),
    /// Selects the line with this number in the pane's file.
    SelectLine(usize),
    /// Lists the recorded executions of the selected line.
    ListExecutions,
    /// Restricts that list to the visible range.
    ListVisibleRange,
    CloseExecutions,
    /// Selects the execution with this index in the list.
    SelectExecution(usize),
    NextExecution,
    PreviousExecution,
    /// Replays the run to print this expression at the listed line. An empty one returns to the recorded values.
    Evaluate(String),
    /// Replays the run to record the listed line.
    ReplayExecutions,
    /// Replays the run to count the lines of the pane's file.
    ReplayCounts,
    CancelReplay,
}

/// How many of [`SOURCE_COMMANDS`] are in the File menu, and then in the Show menu. The others are in the Code menu.
pub(crate) const IN_FILE_MENU: usize = 1;
pub(crate) const IN_SHOW_MENU: usize = 9;

/// A title, its command and its keys.
pub(crate) type Entry = (&'static str, SourceCommand, &'static [KeyboardShortcut]);

/// The entries in the menus and the help. A key with Shift precedes the same key without.
pub(crate) const SOURCE_COMMANDS: &[Entry] = &[
    ("Open a folder…", SourceCommand::AskForFolder, &[KeyboardShortcut::new(COMMAND_SHIFT, Key::O)]),
    ("Failing and passing run", SourceCommand::ToggleComparison, &[KeyboardShortcut::new(Modifiers::SHIFT, Key::Y)]),
    ("Previous difference between the runs", SourceCommand::PreviousDifference, &[shift_alt(Key::D)]),
    ("Next difference between the runs", SourceCommand::NextDifference, &[alt(Key::D)]),
    ("Story or timeline", SourceCommand::ToggleStory, &[key(Key::Y)]),
    ("Diagram of the time range", SourceCommand::DrawRange, &[KeyboardShortcut::new(Modifiers::SHIFT, Key::Z)]),
    ("Diagram of what led to the event", SourceCommand::DrawPast, &[key(Key::Z)]),
    ("Log in the whole window", SourceCommand::ToggleFullLog, &[key(Key::Num9)]),
    (
        "Your lines or all events in the log",
        SourceCommand::ToggleOwnLines,
        &[KeyboardShortcut::new(Modifiers::SHIFT, Key::L)],
    ),
    ("One column or one per peer in the log", SourceCommand::ToggleColumns, &[alt(Key::L)]),
    ("Source pane", SourceCommand::Toggle, &[key(Key::Num8)]),
    ("Close the list of executions", SourceCommand::CloseExecutions, &[shift_alt(Key::E)]),
    ("List the executions of the line", SourceCommand::ListExecutions, &[alt(Key::E)]),
    ("Previous execution", SourceCommand::PreviousExecution, &[KeyboardShortcut::new(Modifiers::SHIFT, Key::F7)]),
    ("Next execution", SourceCommand::NextExecution, &[KeyboardShortcut::new(Modifiers::SHIFT, Key::F8)]),
    ("Previous statement", SourceCommand::PreviousStatement, &[key(Key::F7), alt(Key::K)]),
    ("Next statement", SourceCommand::NextStatement, &[key(Key::F8), alt(Key::J)]),
];

const fn key(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::NONE, key)
}

const fn alt(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::ALT, key)
}

const fn shift_alt(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::SHIFT.plus(Modifiers::ALT), key)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::command::NAMED;

    #[test]
    fn no_key_is_taken_by_another_command() {
        for key in SOURCE_COMMANDS.iter().flat_map(|(.., keys)| *keys) {
            assert!(NAMED.iter().all(|named| !named.keys.contains(key)), "{key:?}");
        }
    }
}
