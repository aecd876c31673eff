//! An error or a notice in the corner of the window, with buttons to dismiss it and, after a failed load, to try again.
//! It floats, so that nothing moves when it appears.

use eframe::egui::{Align2, Area, Context, Frame, Id, RichText, Ui, vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::report::escape::{clip, escape};

use crate::control::command::Command;
use crate::render::colors::Palette;

/// Longer messages are truncated to this many characters.
const MAX: usize = 600;
/// The greatest width, and the distance from the window's edges, in points.
const WIDTH: f32 = 460.0;
const MARGIN: f32 = 10.0;

/// A message for the user.
pub(super) struct Message {
    /// The text, on one line and escaped for display.
    pub(super) text: String,
    severity: Severity,
    /// Whether to offer a "Try again" button.
    can_retry: bool,
}

impl Message {
    /// An error for a failed load, which can be retried.
    pub(super) fn failed(why: &str) -> Message {
        Message { text: safe(why), severity: Severity::Error, can_retry: true }
    }

    /// An error for a request that could not be carried out.
    pub(super) fn refused(why: &str) -> Message {
        Message { text: safe(why), severity: Severity::Error, can_retry: false }
    }

    /// Whether the message is an error.
    pub(super) fn is_failure(&self) -> bool {
        self.severity == Severity::Error
    }

    /// A notice that is not an error.
    pub(super) fn note(text: &str) -> Message {
        Message { text: safe(text), severity: Severity::Warning, can_retry: false }
    }

    /// Shows the message. Returns `false` if the user dismissed it.
    pub(super) fn show(&self, context: &Context, commands: &mut Vec<Command>) -> bool {
        let area = Area::new(Id::unique("message")).anchor(Align2::RIGHT_BOTTOM, vec2(-MARGIN, -MARGIN));
        area.show(context, |ui| Frame::popup(ui.style()).show(ui, |ui| self.contents(ui, commands)).inner).inner
    }

    fn contents(&self, ui: &mut Ui, commands: &mut Vec<Command>) -> bool {
        let color = Palette::of(ui.visuals()).severity(self.severity);
        let mut stays = true;
        ui.set_max_width(WIDTH);
        ui.label(RichText::new(&self.text).color(color));
        ui.horizontal(|ui| {
            if self.can_retry && ui.button("Try again").clicked() {
                commands.push(Command::Reload);
            }
            if ui.button("Dismiss").clicked() {
                stays = false;
            }
        });
        stays
    }
}

fn safe(text: &str) -> String {
    clip(&escape(text), MAX).into_owned()
}
