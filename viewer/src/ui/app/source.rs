//! Executes each [`SourceCommand`], and the options of the command line that stand for one.

use eframe::egui::Context;

use super::App;
use super::dock::Dock;
use super::message::Message;
use crate::args::Extras;
use crate::control::source::SourceCommand;
use crate::control::state::Effect;
use crate::control::tab::Tab;

impl App {
    /// Takes the options of the command line, before a run is opened.
    pub(crate) fn start_with(&mut self, mut extras: Extras) {
        if let Some(text) = extras.filter.take() {
            self.type_filter(text);
        }
        self.extras = extras;
    }

    /// Goes to the view that `--view` names, once the initial selection is made. Returns whether it did.
    pub(super) fn go_to_view(&mut self, context: &Context) -> bool {
        let is_checked = self.loaded.as_ref().is_some_and(|loaded| loaded.report.is_some());
        if !is_checked || self.at.is_some() || self.has_new_report {
            return false;
        }
        let Some(view) = self.extras.view.take() else { return false };
        self.apply_source(context, &[SourceCommand::Show(view)]);
        true
    }

    /// Applies the commands, and shows why if one has no effect.
    pub(crate) fn apply_source(&mut self, context: &Context, commands: &[SourceCommand]) {
        for command in commands {
            if *command == SourceCommand::Toggle && self.uncovers(context, Tab::Source) {
                continue;
            }
            if *command == SourceCommand::AskForFolder {
                self.browse(true);
            }
            if *command == SourceCommand::ResetLayout {
                self.dock = Dock::default();
            }
            if let Some(Effect::Say(why)) = self.state.apply_source(command, self.loaded.as_ref()) {
                self.message = Some(Message::note(why));
            }
            self.ask_for(context, command);
            context.request_repaint();
        }
    }
}
