//! Recomputes the causal past of the selected event (the events that happen before it) in the background whenever the
//! selection changes.

use std::sync::Arc;

use eframe::egui::Context;
use peerscope_analyzer::model::{Dense, EventId};

use super::App;
use crate::analysis::past::LookingBack;

impl App {
    /// Takes in the past that was worked out, and asks for that of another event if another is selected. Until it is there the
    /// one before stays, so that nothing flickers while one walks.
    pub(super) fn look_back(&mut self, context: &Context) {
        let wanted = self.wanted_past();
        let Some(loaded) = &mut self.loaded else { return };
        if wanted.is_none() {
            (loaded.past, self.looking_back) = (None, None);
            return;
        }
        let news = match &self.looking_back {
            Some(looking) if self.is_patient => Some(looking.wait()),
            Some(looking) => looking.poll(),
            None => None,
        };
        if let Some(past) = news {
            (loaded.past, self.looking_back) = (past, None);
        }
        let known = loaded.past.as_ref().map(|past| past.of());
        if let Some(event) = wanted.filter(|event| known != Some(*event) && self.looking_back.is_none()) {
            let wake = context.clone();
            let run = Arc::clone(&loaded.run);
            self.looking_back = Some(LookingBack::start(run, event, move || wake.request_repaint()));
        }
    }

    /// The event whose past is to be seen.
    fn wanted_past(&self) -> Option<EventId> {
        let loaded = self.loaded.as_ref().filter(|loaded| !loaded.is_outline())?;
        self.state.event.filter(|event| event.index() < loaded.run.trace().len())
    }
}
