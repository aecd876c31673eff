//! Switches the timeline to another time axis: real, simulated, compressed or causal. The timeline data is rebuilt on a
//! background thread, and the same events stay in view.

use std::sync::Arc;

use eframe::egui::Context;

use super::message::Message;
use super::{App, drop_elsewhere};
use crate::data::scene::Scene;
use crate::input::load::Loading;
use crate::time::axis::Axis;

impl App {
    /// Sets the axis on which runs are shown from now on, if they support it.
    pub fn show_on(&mut self, axis: Axis) {
        self.axis = axis;
    }

    /// Switches to the next axis that the open run supports.
    pub(super) fn next_axis(&mut self, context: &Context) {
        let Some(loaded) = &self.loaded else { return };
        if loaded.is_outline() {
            self.message = Some(Message::note("other time axes are available once the trace has loaded"));
            return;
        }
        let mut round =
            Axis::ALL.into_iter().cycle().skip_while(|axis| *axis != self.axis).skip(1).take(Axis::ALL.len());
        if let Some(next) = round.find(|axis| loaded.has(*axis)) {
            self.draw_on(context, next);
        }
    }

    /// Starts rebuilding the scene for `axis`. If that axis is already shown, this cancels any pending switch.
    pub(super) fn draw_on(&mut self, context: &Context, axis: Axis) {
        let Some(loaded) = &self.loaded else { return };
        self.axis = axis;
        let is_shown = loaded.scene.axis() == axis;
        if is_shown {
            self.state.stays();
        }
        self.redrawing = (!is_shown).then(|| {
            let wake = context.clone();
            Loading::redraw(Arc::clone(&loaded.run), axis, move || wake.request_repaint())
        });
    }

    /// Cancels a requested axis switch that has not finished. Returns whether there was one.
    pub(super) fn stays_on_axis(&mut self) -> bool {
        let is_pending = self.redrawing.is_some() && !self.state.is_coming();
        if let Some(loaded) = self.loaded.as_ref().filter(|_| is_pending) {
            (self.axis, self.redrawing) = (loaded.scene.axis(), None);
        }
        is_pending
    }

    /// Replaces the open run's scene with the rebuilt one.
    pub(super) fn redrawn(&mut self, scene: Scene) {
        let Some(loaded) = &mut self.loaded else { return };
        let before = loaded.redraw(scene);
        self.state.redrawn(&before, loaded);
        drop_elsewhere(Some(before));
    }
}
