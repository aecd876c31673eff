//! Applies the options of the command line that take effect while a run is opened.

use eframe::egui::Context;

use super::App;
use crate::args::{View, Wish};
use crate::control::command::Command;
use crate::control::tab::Tab;
use crate::time::axis::Axis;

impl App {
    /// Takes the options of the command line, before a run is opened.
    pub(crate) fn start_with(&mut self, wish: &Wish) {
        self.show_on(wish.axis);
        if let Some(text) = &wish.filter {
            self.type_filter(text.clone());
        }
        // A tab that is asked for by name starts enlarged, and so does a comparison.
        if wish.view.map_or(!wish.compare.is_empty(), |view| view.tab().is_some()) {
            self.state.apply(&Command::ToggleEnlarged, None);
        }
        let is_about_timeline = wish.past || wish.axis != Axis::Real;
        self.pictures_timeline = match wish.view {
            _ if wish.waiting => Some(false),
            Some(view) => Some(view == View::Timeline),
            None => is_about_timeline.then_some(true),
        };
        self.wish = wish.clone();
    }

    /// Goes to the tab that `--view` or `--waiting` names, once the initial selection is made. Returns whether it did.
    pub(super) fn go_to_view(&mut self, context: &Context) -> bool {
        let is_checked = self.loaded.as_ref().is_some_and(|loaded| loaded.report.is_some());
        if !is_checked || self.at.is_some() || self.has_new_report {
            return false;
        }
        let waiting = std::mem::take(&mut self.wish.waiting).then_some(Tab::Waiting);
        let Some(tab) = waiting.or(self.wish.view.take().and_then(View::tab)) else { return false };
        if let Some(finding) = self.first_deadlock().filter(|_| tab == Tab::Waiting && self.wish.at.is_none()) {
            self.apply(context, &Command::SelectFinding(finding));
        }
        self.apply(context, &Command::OpenTab(tab));
        true
    }

    /// The finding that is a deadlock or has led to one: the selected one, or else the first that is listed.
    fn first_deadlock(&self) -> Option<usize> {
        let loaded = self.loaded.as_ref()?;
        let mut findings = self.state.finding.into_iter().chain(loaded.told().iter().map(|told| told.finding));
        findings.find(|finding| loaded.deadlock_of(*finding).is_some())
    }
}
