//! Executes the commands of the source pane, the panel that shows source code, and displays the reason if one has no
//! effect.

use eframe::egui::Context;

use super::App;
use super::message::Message;
use crate::control::source::SourceCommand;
use crate::control::state::Effect;

impl App {
    /// Applies the commands, and shows why if one has no effect.
    pub(crate) fn apply_source(&mut self, context: &Context, commands: &[SourceCommand]) {
        for command in commands {
            if let Some(Effect::Say(why)) = self.state.apply_source(*command, self.loaded.as_ref()) {
                self.message = Some(Message::note(why));
            }
            context.request_repaint();
        }
    }
}
