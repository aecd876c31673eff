//! Checks which of the recently opened traces still exist. The check runs on a background thread, so that an
//! unresponsive disk cannot block a frame.

use std::path::Path;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;

use eframe::egui::Context;

use super::App;
use crate::control::recent::Recent;

/// The check in progress, if any.
#[derive(Default)]
pub(super) struct Looking(Option<Receiver<Vec<Recent>>>);

impl Looking {
    /// Whether a check is in progress.
    pub(super) fn is_busy(&self) -> bool {
        self.0.is_some()
    }
}

impl App {
    /// Adds the run that was just opened to the recent list.
    pub(super) fn remember(&mut self) {
        // A reloaded run is already in the list.
        if !self.is_patient && !self.attempt.again {
            self.state.settings.remember(&self.attempt.paths);
            self.look_for_recent();
        }
    }

    /// Starts checking which recent traces still exist.
    pub(super) fn look_for_recent(&mut self) {
        let mut recent = self.state.settings.recent.clone();
        if recent.is_empty() || self.is_patient {
            return;
        }
        let ((sender, receiver), context) = (channel(), self.context.clone());
        let check = move || {
            for one in &mut recent {
                one.is_gone = one.paths.iter().any(|path| !Path::new(path).exists());
            }
            // Sending fails only if the result is no longer needed.
            drop(sender.send(recent));
            context.iter().for_each(Context::request_repaint);
        };
        // If the thread cannot be spawned, the entries keep their state. Opening a missing one reports the error.
        drop(thread::Builder::new().name("recent".to_owned()).spawn(check));
        self.looking = Looking(Some(receiver));
    }

    /// Applies the result of a finished check.
    pub(super) fn poll_recent(&mut self, context: &Context) {
        if self.context.is_none() {
            // This is the first frame.
            self.context = Some(context.clone());
            self.look_for_recent();
        }
        let Some(receiver) = &self.looking.0 else { return };
        match receiver.try_recv() {
            Err(TryRecvError::Empty) => return,
            Err(TryRecvError::Disconnected) => {}
            Ok(looked) => self.state.settings.has_looked(&looked),
        }
        self.looking = Looking::default();
    }
}
