//! Saves the main view as a picture. It asks for a path, takes the view's shapes, and then renders and writes them on a
//! background thread.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;

use eframe::egui::{Context, Id, Key, Modal, TextEdit};
use peerscope_report::report::escape::escape;

use super::App;
use super::bookmarks::PATIENCE;
use super::files::expand_home;
use super::message::Message;
use crate::control::tab::Tab;
use crate::ui::page::Page;
use crate::ui::screenshot;

/// The progress of saving a screenshot.
#[derive(Default)]
pub(super) enum Saving {
    /// No screenshot is requested.
    #[default]
    No,
    /// The path that is being typed, and whether the field has had the focus.
    Asking(String, bool),
    /// The file is being written.
    Writing(Written),
}

/// Receives the outcome of writing a screenshot. Dropping it waits for the write, so closing the window does not lose
/// the file.
pub(super) struct Written(Receiver<Result<String, String>>);

impl Drop for Written {
    fn drop(&mut self) {
        drop(self.0.recv_timeout(PATIENCE));
    }
}

impl App {
    /// Opens the dialog that asks for the screenshot's path.
    pub(super) fn save_picture(&mut self) {
        if self.diagram.is_none() {
            self.message = Some(Message::note("open a trace to save a picture of it"));
            return;
        }
        if self.is_saving() {
            // Two concurrent writes would corrupt each other.
            self.message = Some(Message::note("the previous screenshot is still being saved"));
            return;
        }
        // `.` and `..` have no file name from which to derive one.
        let first = self.loaded.as_ref().and_then(|loaded| loaded.paths.first());
        let first = first.filter(|first| first.file_name().is_some());
        let path = first.map_or_else(|| PathBuf::from("peerscope.png"), |first| first.with_extension("png"));
        self.saving = Saving::Asking(unused(&path).to_string_lossy().into_owned(), false);
    }

    /// Whether the path dialog is open.
    pub(super) fn asks_for_picture(&self) -> bool {
        matches!(self.saving, Saving::Asking(..))
    }

    /// Whether a screenshot is being captured or written.
    pub(super) fn is_saving(&self) -> bool {
        matches!(self.saving, Saving::Writing(_))
    }

    /// Advances the saving by one frame: shows the dialog, or reports the outcome.
    pub(super) fn poll_saving(&mut self, context: &Context) {
        self.saving = match std::mem::take(&mut self.saving) {
            Saving::No => Saving::No,
            Saving::Asking(path, had_focus) => self.ask_for_path(context, path, had_focus),
            Saving::Writing(written) => match written.0.try_recv() {
                Err(TryRecvError::Empty) => Saving::Writing(written),
                received => {
                    // The channel disconnects without a result if the thread failed to start or panicked.
                    let outcome = received.unwrap_or_else(|_| Err("cannot render the screenshot".to_owned()));
                    self.message =
                        Some(outcome.map_or_else(|why| Message::refused(&why), |outcome| Message::note(&outcome)));
                    Saving::No
                }
            },
        };
    }

    /// The picture of the main view. Call it in a frame, after the tabs. While the dialog is open, nothing is hovered.
    pub(crate) fn page(&self, context: &Context) -> Option<Page> {
        let (tab, area) = self.diagram?;
        let loaded = self.loaded.as_ref()?;
        match self.state.story_of_tab(loaded) {
            Some(story) if tab == Tab::Story => {
                let severity = self.state.finding_note(loaded).map(|finding| finding.severity);
                Some(Page::of_story(context, &story, severity, area.size()))
            }
            _ => Some(Page::of_area(context, area)),
        }
    }

    fn ask_for_path(&self, context: &Context, mut path: String, had_focus: bool) -> Saving {
        let modal = Modal::new(Id::unique("save a picture")).show(context, |ui| {
            ui.set_width(480.0);
            ui.heading(format!("Save a picture: {}", self.diagram.map_or("", |(tab, _)| tab.title())));
            let label = ui.label("FILE.png for a bitmap, FILE.svg for vector graphics");
            let field = ui.add(TextEdit::singleline(&mut path).desired_width(f32::INFINITY)).labelled_by(label.id);
            if !had_focus {
                field.request_focus();
            }
            let enter = field.lost_focus() && ui.input(|input| input.key_pressed(Key::Enter));
            ui.horizontal(|ui| {
                let is_saved = ui.button("Save").clicked() || enter;
                (is_saved && !path.trim().is_empty(), ui.button("Cancel").clicked())
            })
            .inner
        });
        match modal.inner {
            (true, _) => {
                let (Some(page), Some(loaded)) = (self.page(context), &self.loaded) else { return Saving::No };
                Saving::Writing(write(context, page, expand_home(path.trim()), loaded.paths.clone()))
            }
            (_, true) => Saving::No,
            _ if modal.should_close() => Saving::No,
            _ => Saving::Asking(path, true),
        }
    }
}

/// Returns `path`, or the first unused numbered variant if it exists: "run-2.png".
fn unused(path: &Path) -> PathBuf {
    let numbered = |number: u32| {
        let (name, ending) = (path.file_stem().unwrap_or_default(), path.extension().unwrap_or_default());
        path.with_file_name(format!("{}-{number}.{}", name.to_string_lossy(), ending.to_string_lossy()))
    };
    let mut names = std::iter::once(path.to_owned()).chain((2..1_000).map(numbered));
    names.find(|name| !name.exists()).unwrap_or_else(|| path.to_owned())
}

/// Writes `page` to `file` on a background thread.
fn write(context: &Context, page: Page, file: PathBuf, traces: Vec<PathBuf>) -> Written {
    let (sender, done) = channel();
    let wake = context.clone();
    let work = move || {
        let saved = screenshot::save_page(&wake, page.shapes, page.size, &file, &traces);
        drop(sender.send(saved.map(|()| format!("saved as {}", escape(&Path::new(&file).to_string_lossy())))));
        // Disconnect, so that dropping `Written` does not wait for another result.
        drop(sender);
        wake.request_repaint();
    };
    drop(thread::Builder::new().name("picture".to_owned()).spawn(work));
    Written(done)
}
