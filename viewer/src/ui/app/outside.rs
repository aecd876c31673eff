//! Passes the selection to other programs. It copies the selected event or finding to the clipboard, and opens the
//! selected source line in the user's editor.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use eframe::egui::Context;
use eframe::egui::text_selection::LabelSelectionState;
use peerscope_report::report::{Style, source_place};
use peerscope_trace::model::Dense;

use super::App;
use super::editor::{self, Refusal};
use super::message::Message;
use crate::control::state::Loaded;
use crate::data::words::{self, names};

/// The editor to use, and the outcome of its last launch.
#[derive(Default)]
pub(super) struct Editing {
    /// An override for the editor that the environment names.
    editor: Option<String>,
    /// Receives an error message if the last launched editor fails.
    failure: Option<Receiver<String>>,
}

impl Editing {
    /// The editor command: the override, else `$VISUAL`, else `$EDITOR`.
    fn editor(&self) -> String {
        let named = |name: &str| std::env::var(name).ok().filter(|editor| !editor.trim().is_empty());
        self.editor.clone().or_else(|| named("VISUAL")).or_else(|| named("EDITOR")).unwrap_or_default()
    }
}

impl App {
    /// Sets the editor for source files, overriding the environment.
    pub fn edit_with(&mut self, editor: &str) {
        self.editing.editor = Some(editor.to_owned());
    }

    /// Copies the selected event with all its fields, or else the selected finding as `peerscope check` prints it.
    pub(super) fn copy(&self, context: &Context) {
        // If text is selected in a panel, egui copies that instead.
        if context.plugin_opt::<LabelSelectionState>().is_some_and(|labels| labels.lock().has_selection()) {
            return;
        }
        if let Some(text) = self.loaded.as_ref().and_then(|loaded| self.selected_as_text(loaded)) {
            context.copy_text(text);
        }
    }

    fn selected_as_text(&self, loaded: &Loaded) -> Option<String> {
        if let Some(step) = self.state.step_without_event(loaded) {
            return Some(format!("{}\n{}\n", words::plain(&step.sentence()), step.src.unwrap_or_default()));
        }
        if let Some(event) = self.state.event.filter(|event| event.index() < loaded.run.trace().len()) {
            return Some(loaded.run.facts(|facts| words::event_as_text(facts, loaded.scene.clock(), event)));
        }
        let mut text = Vec::new();
        loaded.report.as_ref()?.write_finding(self.state.finding?, &mut text, Style::Plain).ok()?;
        String::from_utf8(text).ok()
    }

    /// Opens the line that the source pane shows. If that is not possible, copies its location and shows the reason.
    pub(super) fn open_source(&mut self, context: &Context) {
        let Some(src) = self.loaded.as_ref().and_then(|loaded| self.state.source_location(loaded)) else {
            self.message = Some(Message::note("select an event that has a source location"));
            return;
        };
        let editor = self.editing.editor();
        let opened = match place(&src) {
            None => Err(Refusal::Unfit(
                "source file not found under the working directory; start the viewer in the project's folder".into(),
            )),
            Some((file, line)) => editor::open(&editor, &file, line),
        };
        let why = match opened {
            Ok(mut child) => {
                let (sender, failure) = channel();
                let wake = context.clone();
                let end = move || {
                    let failed = match child.wait() {
                        Ok(status) if status.success() => return,
                        Ok(status) => format!("the editor `{editor}` failed with {status}"),
                        Err(error) => format!("the editor `{editor}`: {error}"),
                    };
                    drop(sender.send(failed));
                    wake.request_repaint();
                };
                drop(thread::Builder::new().name("editor".to_owned()).spawn(end));
                self.editing.failure = Some(failure);
                return;
            }
            Err(Refusal::None) => "neither $VISUAL nor $EDITOR is set".to_owned(),
            Err(Refusal::Unfit(why)) => why,
        };
        let src = names::safe(&src, 300);
        self.message = Some(Message::note(&format!("{why}; copied {src} to the clipboard")));
        context.copy_text(src);
    }

    /// Shows the error message if the editor has failed.
    pub(super) fn poll_editor(&mut self) {
        if let Some(why) = self.editing.failure.as_ref().and_then(|failure| failure.try_recv().ok()) {
            (self.editing.failure, self.message) = (None, Some(Message::refused(&why)));
        }
    }
}

/// Resolves `src` to a file and a line, by the same rule as the source excerpts in the details panel.
fn place(src: &str) -> Option<(PathBuf, usize)> {
    source_place(&std::env::current_dir().ok()?, src)
}
