//! Defines [`Tab`], the panels of the window.

use serde::{Deserialize, Serialize};

/// A panel. Its name is part of the stored layout, and must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Tab {
    Story,
    Timeline,
    Log,
    /// The failing run beside a passing one.
    Comparison,
    Findings,
    Details,
    Events,
    Waiting,
    Statistics,
    /// A second log, for use beside the timeline.
    LogByPeer,
    Cluster,
    Source,
}

impl Tab {
    /// In the order of the menu.
    pub(crate) const ALL: [Tab; 12] = [
        Tab::Story,
        Tab::Timeline,
        Tab::Log,
        Tab::Comparison,
        Tab::Findings,
        Tab::Details,
        Tab::Events,
        Tab::Waiting,
        Tab::Statistics,
        Tab::LogByPeer,
        Tab::Cluster,
        Tab::Source,
    ];

    pub(crate) fn title(self) -> &'static str {
        match self {
            Tab::Story => "Story",
            Tab::Timeline => "Timeline",
            Tab::Log => "Log",
            Tab::Comparison => "Comparison",
            Tab::Findings => "Findings",
            Tab::Details => "Details",
            Tab::Events => "Events",
            Tab::Waiting => "Wait-for graph",
            Tab::Statistics => "Statistics",
            Tab::LogByPeer => "Log by peer",
            Tab::Cluster => "Cluster state",
            Tab::Source => "Source",
        }
    }

    /// The text of its tooltip.
    pub(crate) fn about(self) -> &'static str {
        match self {
            Tab::Story => "A sequence diagram of the finding, the event or the time range",
            Tab::Timeline => "Roles, messages, tasks and locks over time",
            Tab::Log => "The log, with a column for each peer",
            Tab::Comparison => "The failing run beside a passing one",
            Tab::Findings => "The bugs that were found, and what could not be checked",
            Tab::Details => "The fields of the selected event",
            Tab::Events => "A table of all events that match the filter",
            Tab::Waiting => "Which task waits for which, at the selected event",
            Tab::Statistics => "The durations of calls, and of waits for locks, with their holders",
            Tab::LogByPeer => "The log, below the timeline",
            Tab::Cluster => "Each peer's Raft variables and log, at the selected event",
            Tab::Source => "The code of the selected event or finding",
        }
    }
}
