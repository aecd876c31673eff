//! Defines [`Tab`], the panels of the window.

use serde::{Deserialize, Serialize};

/// A panel. Its name is part of the stored layout, and must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Tab {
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
    Cluster,
    Source,
    /// A tab that earlier releases had. It is removed from a stored layout, and never shown.
    #[serde(rename = "LogByPeer")]
    Retired,
}

impl Tab {
    /// In the order of the menu.
    pub(crate) const ALL: [Tab; 11] = [
        Tab::Story,
        Tab::Timeline,
        Tab::Log,
        Tab::Comparison,
        Tab::Findings,
        Tab::Details,
        Tab::Events,
        Tab::Waiting,
        Tab::Statistics,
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
            Tab::Cluster => "Cluster state",
            Tab::Source => "Source",
            Tab::Retired => "",
        }
    }

    /// The text of its tooltip.
    pub(crate) fn about(self) -> &'static str {
        match self {
            Tab::Story => "A sequence diagram of the finding, the event or the time range",
            Tab::Timeline => "Roles, messages, tasks and locks over time",
            Tab::Log => "What the peers have printed, in one column or in one for each",
            Tab::Comparison => "The failing run beside a passing one",
            Tab::Findings => "The bugs that were found, and what could not be checked",
            Tab::Details => "The fields of the selected event",
            Tab::Events => "A table of all events that match the filter",
            Tab::Waiting => "Which task waits for which, at the selected event",
            Tab::Statistics => "The slowest calls, and the longest holds of locks and waits for them",
            Tab::Cluster => "Each peer's Raft variables and log, at the selected event",
            Tab::Source => "The code of the selected event or finding",
            Tab::Retired => "",
        }
    }
}
