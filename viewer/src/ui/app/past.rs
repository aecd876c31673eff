//! Recomputes the causal past of the selected event (the events that happen before it) in the background whenever the
//! selection changes.

use std::sync::Arc;

use eframe::egui::Context;
use peerscope_trace::model::{Dense, EventId};

use super::App;
use crate::analysis::past::LookingBack;

impl App {
    /// Collects a finished causal past, and starts a new computation if another event is selected. The previous result
    /// stays until the new one is ready, so stepping through events does not flicker.
    pub(super) fn look_back(&mut self, context: &Context) {
        let wanted = self.wanted_past();
        let Some(loaded) = &mut self.loaded else { return };
        if wanted.is_none() {
            (loaded.past, self.looking_back) = (None, None);
            return;
        }
        let result = match &self.looking_back {
            Some(looking) if self.is_patient => Some(looking.wait()),
            Some(looking) => looking.poll(),
            None => None,
        };
        if let Some(past) = result {
            (loaded.past, self.looking_back) = (past, None);
        }
        let known = loaded.past.as_ref().map(|past| past.of());
        if let Some(event) = wanted.filter(|event| known != Some(*event) && self.looking_back.is_none()) {
            let wake = context.clone();
            let run = Arc::clone(&loaded.run);
            self.looking_back = Some(LookingBack::start(run, event, move || wake.request_repaint()));
        }
    }

    /// The event whose causal past is needed.
    fn wanted_past(&self) -> Option<EventId> {
        let loaded = self.loaded.as_ref().filter(|loaded| !loaded.is_outline())?;
        self.state.event.filter(|event| event.index() < loaded.run.trace().len())
    }
}
