//! Checks which of the recently opened traces still exist. The check runs on a background thread, so that an
//! unresponsive disk cannot block a frame.

use std::path::Path;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;

use eframe::egui::Context;

use super::App;
use crate::control::recent::Recent;

/// The look that goes on.
#[derive(Default)]
pub(super) struct Looking(Option<Receiver<Vec<Recent>>>);

impl Looking {
    /// Whether it is not known yet what is there.
    pub(super) fn is_busy(&self) -> bool {
        self.0.is_some()
    }
}

impl App {
    /// Remembers what was just opened.
    pub(super) fn remember(&mut self) {
        // What is read again is there already.
        if !self.is_patient && !self.attempt.again {
            self.state.settings.remember(&self.attempt.paths);
            self.look_for_recent();
        }
    }

    /// Asks which of them are there.
    pub(super) fn look_for_recent(&mut self) {
        let mut recent = self.state.settings.recent.clone();
        if recent.is_empty() || self.is_patient {
            return;
        }
        let ((tell, told), context) = (channel(), self.context.clone());
        let look = move || {
            for one in &mut recent {
                one.is_gone = one.paths.iter().any(|path| !Path::new(path).exists());
            }
            // Whoever closed the window does not want to know.
            drop(tell.send(recent));
            context.iter().for_each(Context::request_repaint);
        };
        // Without a thread they are taken to be there; opening them tells.
        drop(thread::Builder::new().name("recent".to_owned()).spawn(look));
        self.looking = Looking(Some(told));
    }

    /// Takes in what is there.
    pub(super) fn poll_recent(&mut self, context: &Context) {
        if self.context.is_none() {
            // It is the first frame.
            self.context = Some(context.clone());
            self.look_for_recent();
        }
        let Some(told) = &self.looking.0 else { return };
        match told.try_recv() {
            Err(TryRecvError::Empty) => return,
            Err(TryRecvError::Disconnected) => {}
            Ok(looked) => self.state.settings.has_looked(&looked),
        }
        self.looking = Looking::default();
    }
}
