//! Passes the selection to other programs. It copies the selected event or finding to the clipboard, and opens the
//! selected source line in the user's editor.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use eframe::egui::Context;
use eframe::egui::text_selection::LabelSelectionState;
use peerscope_analyzer::model::Dense;
use peerscope_analyzer::report::{Style, source_place};

use super::App;
use super::editor::{self, Refusal};
use super::message::Message;
use crate::control::state::Loaded;
use crate::data::words::{self, names};

/// The editor, and what it came to.
#[derive(Default)]
pub(super) struct Editing {
    /// What is used in the place of what the environment names.
    editor: Option<String>,
    /// Why the one that was started last has failed, as soon as it has.
    failure: Option<Receiver<String>>,
}

impl Editing {
    /// `$VISUAL`, else `$EDITOR`, as other programs have it.
    fn editor(&self) -> String {
        let named = |name: &str| std::env::var(name).ok().filter(|editor| !editor.trim().is_empty());
        self.editor.clone().or_else(|| named("VISUAL")).or_else(|| named("EDITOR")).unwrap_or_default()
    }
}

impl App {
    /// Opens sources with this editor from now on, whatever the environment names.
    pub fn edit_with(&mut self, editor: &str) {
        self.editing.editor = Some(editor.to_owned());
    }

    /// Copies what is selected: the event with all that it says, else the finding as a check tells it.
    pub(super) fn copy(&self, context: &Context) {
        // Whoever has marked words in a panel wants those, and egui copies them.
        if context.plugin_opt::<LabelSelectionState>().is_some_and(|labels| labels.lock().has_selection()) {
            return;
        }
        if let Some(text) = self.loaded.as_ref().and_then(|loaded| self.selected_as_text(loaded)) {
            context.copy_text(text);
        }
    }

    fn selected_as_text(&self, loaded: &Loaded) -> Option<String> {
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
                let (tell, failure) = channel();
                let wake = context.clone();
                let end = move || {
                    let failed = match child.wait() {
                        Ok(status) if status.success() => return,
                        Ok(status) => format!("the editor `{editor}` failed with {status}"),
                        Err(error) => format!("the editor `{editor}`: {error}"),
                    };
                    drop(tell.send(failed));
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

    /// Says why an editor has failed.
    pub(super) fn poll_editor(&mut self) {
        if let Some(why) = self.editing.failure.as_ref().and_then(|failure| failure.try_recv().ok()) {
            (self.editing.failure, self.message) = (None, Some(Message::refused(&why)));
        }
    }
}

/// The file and the line that `src` names, by the rule after which the details quote it.
fn place(src: &str) -> Option<(PathBuf, usize)> {
    source_place(&std::env::current_dir().ok()?, src)
}
