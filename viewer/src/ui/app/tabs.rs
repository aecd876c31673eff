//! Stores and restores the layout, and lets a panel's key bring its tab to the front.

use std::collections::BTreeSet;

use eframe::egui::Context;
use serde::{Deserialize, Serialize};

use super::App;
use super::dock::{Dock, Plan};
use crate::control::command::Command;
use crate::control::tab::Tab;

/// What is stored about the tabs, apart from the settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Layout {
    plan: Plan,
    closed: BTreeSet<Tab>,
    /// Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_log_merged: bool,
}

impl App {
    pub(crate) fn layout(&self) -> Layout {
        let tabs = &self.state.tabs;
        Layout { plan: self.dock.plan(), closed: tabs.closed.clone(), is_log_merged: tabs.is_log_merged }
    }

    pub(crate) fn restore(&mut self, layout: Layout) {
        self.dock = Dock::new(layout.plan);
        self.state.restore_tabs(layout.closed, layout.is_log_merged);
    }

    /// Call it before a key toggles `tab`. If the tab is only out of sight, this shows it and returns `true`, and the key
    /// must not close it.
    pub(super) fn uncovers(&mut self, context: &Context, tab: Tab) -> bool {
        let is_alone = self.loaded.as_ref().is_some_and(|loaded| self.state.is_alone(loaded));
        // The log in the whole window has the details below it.
        let is_out_of_sight = self.dock.is_covered(tab) || is_alone && tab != Tab::Details;
        if is_out_of_sight {
            self.state.apply(&Command::OpenTab(tab), self.loaded.as_ref());
            context.request_repaint();
        } else {
            self.state.tabs.raised.push(tab);
        }
        is_out_of_sight
    }
}
