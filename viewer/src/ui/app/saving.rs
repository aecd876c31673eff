//! Saves a picture or a shared report. It asks for a path, takes the shapes, and then renders and writes them on a
//! background thread.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;

use eframe::egui::{Context, Id, Key, Modal, TextEdit, Ui};
use peerscope_report::report::escape::escape;

use super::App;
use super::bookmarks::PATIENCE;
use super::files::expand_home;
use super::message::Message;
use crate::control::tab::Tab;
use crate::ui::page::Page;
use crate::ui::screenshot;

/// The kinds of files.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Saved {
    /// Of the timeline or the open tab.
    Picture,
    /// The HTML report with the whole screen.
    Report,
}

/// The progress of saving a file.
#[derive(Default)]
pub(super) enum Saving {
    /// No file is requested.
    #[default]
    No,
    /// The path that is being typed, and whether the field has had the focus.
    Asking(Saved, String, bool),
    /// The file is being written.
    Writing(Written),
}

/// Receives the outcome of writing a file. Dropping it waits for the write, so closing the window does not lose
/// the file.
pub(super) struct Written(Receiver<Result<String, String>>);

impl Drop for Written {
    fn drop(&mut self) {
        drop(self.0.recv_timeout(PATIENCE));
    }
}

impl App {
    /// Opens the dialog that asks for the path.
    pub(super) fn ask_to_save(&mut self, saved: Saved) {
        let is_checked = self.loaded.as_ref().is_some_and(|loaded| loaded.report.is_some());
        let obstacle = match saved {
            _ if self.measured.is_none() => Some("open a trace first"),
            // Two concurrent writes would corrupt each other.
            _ if self.is_saving() => Some("the previous file is still being saved"),
            Saved::Report if !is_checked => Some("a run can be shared once it has been checked"),
            Saved::Report | Saved::Picture => None,
        };
        if let Some(obstacle) = obstacle {
            self.message = Some(Message::note(obstacle));
            return;
        }
        // `.` and `..` have no file name from which to derive one.
        let first = self.loaded.as_ref().and_then(|loaded| loaded.paths.first());
        let first = first.filter(|first| first.file_name().is_some());
        let path = first.map_or(Path::new("peerscope"), PathBuf::as_path);
        let path = path.with_extension(if saved == Saved::Picture { "png" } else { "html" });
        self.saving = Saving::Asking(saved, unused(&path).to_string_lossy().into_owned(), false);
    }

    /// Whether the path dialog is open.
    pub(super) fn asks_for_path(&self) -> bool {
        matches!(self.saving, Saving::Asking(..))
    }

    /// Whether a file is being written.
    pub(super) fn is_saving(&self) -> bool {
        matches!(self.saving, Saving::Writing(_))
    }

    /// Advances the saving by one frame: shows the dialog, or reports the outcome.
    pub(super) fn poll_saving(&mut self, context: &Context) {
        self.saving = match std::mem::take(&mut self.saving) {
            Saving::No => Saving::No,
            Saving::Asking(saved, path, had_focus) => self.ask_for_path(context, saved, path, had_focus),
            Saving::Writing(written) => match written.0.try_recv() {
                Err(TryRecvError::Empty) => Saving::Writing(written),
                received => {
                    // The channel disconnects without a result if the thread failed to start or panicked.
                    let outcome = received.unwrap_or_else(|_| Err("cannot render the file".to_owned()));
                    self.message =
                        Some(outcome.map_or_else(|why| Message::refused(&why), |outcome| Message::note(&outcome)));
                    Saving::No
                }
            },
        };
    }

    /// Whether a picture is of the timeline. Unless the user has chosen, a diagram in the open tab comes first.
    fn is_picture_of_timeline(&self) -> bool {
        let is_diagram = matches!(self.state.tab, Tab::Story | Tab::Waiting | Tab::Comparison);
        !self.state.is_enlarged && self.pictures_timeline.unwrap_or(!is_diagram)
    }

    /// The picture of the timeline or of the open tab. Call it in a frame, after they are drawn.
    pub(crate) fn page(&self, context: &Context) -> Option<Page> {
        let (measured, loaded) = self.measured.as_ref().zip(self.loaded.as_ref())?;
        if self.is_picture_of_timeline() {
            return Some(Page::of_area(context, measured.timeline));
        }
        let Some(story) = self.state.story(loaded).filter(|_| self.state.tab == Tab::Story) else {
            return Some(Page::of_area(context, measured.tab));
        };
        let severity = self.state.finding_note(loaded).map(|finding| finding.severity);
        // A picture does not scroll, so its text need not shrink to fit the tab.
        Some(Page::of_story(context, &story, severity, measured.tab.union(measured.timeline).size()))
    }

    /// Lets the user choose between the timeline and the open tab.
    fn choose_picture(&mut self, ui: &mut Ui) {
        let now = self.is_picture_of_timeline();
        ui.add_enabled_ui(!self.state.is_enlarged, |ui| {
            for (is_timeline, title) in [(true, "Timeline"), (false, self.state.tab.title())] {
                if ui.radio(now == is_timeline, title).clicked() {
                    self.pictures_timeline = Some(is_timeline);
                }
            }
        });
    }

    fn ask_for_path(&mut self, context: &Context, saved: Saved, mut path: String, had_focus: bool) -> Saving {
        let modal = Modal::new(Id::unique("save a file")).show(context, |ui| {
            ui.set_width(480.0);
            let label = match saved {
                Saved::Picture => {
                    ui.heading("Save a picture");
                    ui.horizontal(|ui| self.choose_picture(ui));
                    ui.label("FILE.png for a bitmap, FILE.svg for vector graphics")
                }
                Saved::Report => {
                    ui.heading("Share this run");
                    ui.label("One file for any browser: the report, all that is on this screen, and your bookmarks")
                }
            };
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
            (true, _) => self.write(context, saved, expand_home(path.trim())).map_or(Saving::No, Saving::Writing),
            (_, true) => Saving::No,
            _ if modal.should_close() => Saving::No,
            _ => Saving::Asking(saved, path, true),
        }
    }

    fn write(&self, context: &Context, saved: Saved, file: PathBuf) -> Option<Written> {
        let traces = self.loaded.as_ref()?.paths.clone();
        Some(match saved {
            Saved::Picture => {
                let Page { shapes, size } = self.page(context)?;
                let window = context.clone();
                in_background(context, file, move |file| screenshot::save_page(&window, shapes, size, file, &traces))
            }
            Saved::Report => {
                let shared = self.shared(context)?;
                in_background(context, file, move |file| shared.save(file, &traces))
            }
        })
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

/// Calls `save` with `file` on a background thread.
fn in_background(
    context: &Context,
    file: PathBuf,
    save: impl FnOnce(&Path) -> Result<(), String> + Send + 'static,
) -> Written {
    let (sender, done) = channel();
    let wake = context.clone();
    let work = move || {
        let saved = save(&file);
        drop(sender.send(saved.map(|()| format!("saved as {}", escape(&Path::new(&file).to_string_lossy())))));
        // Disconnect, so that dropping `Written` does not wait for another result.
        drop(sender);
        wake.request_repaint();
    };
    drop(thread::Builder::new().name("saving".to_owned()).spawn(work));
    Written(done)
}
