//! Applies the options of the command line that take effect while a run is opened.

use eframe::egui::Context;

use super::App;
use crate::args::Wish;
use crate::control::command::Command;

impl App {
    /// Takes the options of the command line, before a run is opened.
    pub(crate) fn start_with(&mut self, wish: &Wish) {
        self.show_on(wish.axis);
        if let Some(text) = &wish.filter {
            self.type_filter(text.clone());
        }
        self.wish = wish.clone();
    }

    /// Goes to the view that `--view` names, once the initial selection is made. Returns whether it did.
    pub(super) fn go_to_view(&mut self, context: &Context) -> bool {
        let is_checked = self.loaded.as_ref().is_some_and(|loaded| loaded.report.is_some());
        if !is_checked || self.at.is_some() || self.has_new_report {
            return false;
        }
        let Some(view) = self.wish.view.take() else { return false };
        self.apply(context, &Command::ShowView(view));
        true
    }
}
