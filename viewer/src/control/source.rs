//! The commands of the source pane and the story. They are a separate type because [`Command`](super::command::Command)
//! was released as an exhaustive enum.

use eframe::egui::{Key, KeyboardShortcut, Modifiers};
use peerscope_report::report::values::StepId;

/// A change to the source pane, or to the selected statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SourceCommand {
    /// Shows or hides the pane.
    Toggle,
    /// Switches between the story and the timeline.
    ToggleStory,
    /// Selects the next statement of the same goroutine.
    NextStatement,
    /// Selects the previous one.
    PreviousStatement,
    /// Selects a statement.
    Select(StepId),
    /// Selects the statement that wrote a value, given as its statement and its index there.
    GoToWriter(StepId, usize),
}

/// The title, command and keys of each entry in the Code menu and in the help.
pub(crate) const SOURCE_COMMANDS: &[(&str, SourceCommand, &[KeyboardShortcut])] = &[
    ("Story or timeline", SourceCommand::ToggleStory, &[key(Key::Y)]),
    ("Source pane", SourceCommand::Toggle, &[key(Key::Num8)]),
    ("Previous statement", SourceCommand::PreviousStatement, &[key(Key::F7), alt(Key::K)]),
    ("Next statement", SourceCommand::NextStatement, &[key(Key::F8), alt(Key::J)]),
];

const fn key(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::NONE, key)
}

const fn alt(key: Key) -> KeyboardShortcut {
    KeyboardShortcut::new(Modifiers::ALT, key)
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
