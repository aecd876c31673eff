//! Defines [`Tab`], what the pane below the timeline can show.

/// A page of the pane below the timeline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Tab {
    /// The events, in a column for each peer.
    #[default]
    Log,
    /// A sequence diagram.
    Story,
    /// The code of the selection.
    Source,
    /// The table of calls.
    Calls,
    /// The tables of holds and waits.
    Locks,
    /// What each task waits for.
    Waiting,
    /// The failing run beside a passing one.
    Comparison,
}

impl Tab {
    /// From left to right.
    pub(crate) const ALL: [Tab; 7] =
        [Tab::Log, Tab::Story, Tab::Source, Tab::Calls, Tab::Locks, Tab::Waiting, Tab::Comparison];

    pub(crate) fn title(self) -> &'static str {
        match self {
            Tab::Log => "Log",
            Tab::Story => "Story",
            Tab::Source => "Source",
            Tab::Calls => "Calls",
            Tab::Locks => "Locks",
            Tab::Waiting => "Tasks",
            Tab::Comparison => "Comparison",
        }
    }

    /// The text of its tooltip.
    pub(crate) fn about(self) -> &'static str {
        match self {
            Tab::Log => "What the peers did and printed",
            Tab::Story => "A sequence diagram of the finding, the event or the time range",
            Tab::Source => "The code of the selected event or finding",
            Tab::Calls => "The slowest calls, and those that failed",
            Tab::Locks => "The longest holds of locks, and the longest waits for them",
            Tab::Waiting => "What each task is stuck on, at the cursor",
            Tab::Comparison => "The failing run beside a passing one",
        }
    }
}
