//! Defines [`View`], what fills the middle of the window.

use crate::control::tab::Tab;

/// What fills the middle of the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum View {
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
