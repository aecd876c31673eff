//! Saves a screenshot of the open window. It asks for a path, captures the shapes of the next frame, and then renders
//! and writes them on a background thread.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread;

use eframe::egui::epaint::ClippedShape;
use eframe::egui::{Context, FullOutput, Id, Key, Modal, Plugin, TextEdit};
use peerscope_report::report::escape::escape;

use super::App;
use super::bookmarks::PATIENCE;
use super::files::expand_home;
use super::message::Message;
use crate::ui::screenshot;

/// The progress of saving a screenshot.
#[derive(Default)]
pub(super) enum Saving {
    /// No screenshot is requested.
    #[default]
    No,
    /// The path that is being typed, and whether the field has had the focus.
    Asking(String, bool),
    /// The next frame will be saved to this file. The current frame still shows the dialog.
    Due(PathBuf),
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

/// An egui plugin that captures the output shapes of one frame.
#[derive(Default)]
struct Catcher {
    wanted: Option<Sender<Vec<ClippedShape>>>,
}

impl Plugin for Catcher {
    fn debug_name(&self) -> &'static str {
        "pictures"
    }

    fn output_hook(&mut self, _: &Context, output: &mut FullOutput) {
        // Sending fails only if the writing thread is gone.
        self.wanted.take().into_iter().for_each(|wanted| drop(wanted.send(output.shapes.clone())));
    }
}

impl App {
    /// Opens the dialog that asks for the screenshot's path.
    pub(super) fn save_picture(&mut self) {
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
        matches!(self.saving, Saving::Due(_) | Saving::Writing(_))
    }

    /// Advances the saving by one frame: shows the dialog, captures the frame, or reports the outcome.
    pub(super) fn poll_saving(&mut self, context: &Context) {
        self.saving = match std::mem::take(&mut self.saving) {
            Saving::No => Saving::No,
            Saving::Asking(path, had_focus) => ask(context, path, had_focus),
            Saving::Due(file) => {
                let traces = self.loaded.as_ref().map_or_else(Vec::new, |loaded| loaded.paths.clone());
                Saving::Writing(catch(context, file, traces))
            }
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

fn ask(context: &Context, mut path: String, had_focus: bool) -> Saving {
    let modal = Modal::new(Id::unique("save a picture")).show(context, |ui| {
        ui.set_width(480.0);
        ui.heading("Save a screenshot of the window");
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
            context.request_repaint();
            Saving::Due(expand_home(path.trim()))
        }
        (_, true) => Saving::No,
        _ if modal.should_close() => Saving::No,
        _ => Saving::Asking(path, true),
    }
}

/// Captures the current frame, and writes it to `file` on a background thread.
fn catch(context: &Context, file: PathBuf, traces: Vec<PathBuf>) -> Written {
    let ((wanted, caught), (sender, done)) = (channel(), channel());
    context.add_plugin(Catcher::default());
    context.with_plugin(|catcher: &mut Catcher| catcher.wanted = Some(wanted));
    let wake = context.clone();
    let work = move || {
        // The window was closed before the frame was captured.
        let Ok(shapes) = caught.recv() else { return };
        let saved = screenshot::save(&wake, shapes, &file, &traces);
        drop(sender.send(saved.map(|()| format!("saved as {}", escape(&Path::new(&file).to_string_lossy())))));
        // Disconnect, so that dropping `Written` does not wait for another result.
        drop(sender);
        wake.request_repaint();
    };
    drop(thread::Builder::new().name("picture".to_owned()).spawn(work));
    Written(done)
}
