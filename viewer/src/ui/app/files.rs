//! Lets the user open traces, logs and folders by dropping them on the window, by typing a path, or with the native file dialog.

use std::path::PathBuf;

use eframe::egui::{Align2, Context, FontId, Id, LayerId, Modal, Order, TextEdit};

use super::App;
use crate::control::command::Command;
use crate::render::colors::Palette;

/// Opens the files that were dropped.
pub(super) fn dropped(context: &Context, commands: &mut Vec<Command>) {
    let paths: Vec<PathBuf> =
        context.input(|input| input.raw.dropped_files.iter().map(|file| file.path().to_owned()).collect());
    if !paths.is_empty() {
        commands.push(Command::Open(paths));
    }
}

/// Shows a hint while files are dragged over the window.
pub(super) fn hovered(context: &Context) {
    let held = context.input(|input| input.raw.hovered_files.len());
    if held == 0 {
        return;
    }
    let palette = Palette::of(&context.global_style().visuals);
    let painter = context.layer_painter(LayerId::new(Order::Foreground, Id::unique("drop")));
    let area = context.content_rect();
    painter.rect_filled(area, 0.0, palette.veil());
    let text = if held == 1 { "drop to open" } else { "drop to open as one run" };
    painter.text(area.center(), Align2::CENTER_CENTER, text, FontId::proportional(28.0), palette.text_strong());
}

/// The state of the "Open a trace" dialog.
#[derive(Default)]
pub(super) struct Asking {
    path: String,
    /// Whether the field has received the focus, which it requests only when it appears.
    focused: bool,
    no_dialog: bool,
}

/// The outcome of the dialog in this frame.
pub(super) enum Answer {
    /// It is still open.
    None,
    /// It was closed.
    Closed,
    /// The user requested the native file dialog.
    Dialog { is_for_folder: bool },
    /// The user entered this path.
    Open(PathBuf),
}

/// Expands a leading `~` or `~/` in a typed path to the home folder.
pub(super) fn expand_home(path: &str) -> PathBuf {
    let rest = if path == "~" { Some("") } else { path.strip_prefix("~/") };
    let home = rest.and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    home.unwrap_or_else(|| PathBuf::from(path))
}

impl App {
    /// Requests the native dialog, which chooses either files or a folder.
    pub(super) fn browse(&mut self, is_for_folder: bool) {
        self.wants_dialog = true;
        self.wants_folder = is_for_folder;
    }

    /// Shows the "Open a trace" dialog while it is open.
    pub(super) fn ask(&mut self, context: &Context, commands: &mut Vec<Command>) {
        let Some(asking) = &mut self.asking else { return };
        match asking.show(context) {
            Answer::None => {}
            Answer::Closed => self.asking = None,
            Answer::Dialog { is_for_folder } => self.browse(is_for_folder),
            Answer::Open(path) => {
                self.asking = None;
                commands.push(Command::Open(vec![path]));
            }
        }
    }
}

impl Asking {
    /// Records that the native file dialog returned no files.
    pub(super) fn no_dialog(&mut self) {
        self.no_dialog = true;
        self.focused = false;
    }

    /// Shows the dialog. The path can always be typed, so this works by keyboard and without a native file dialog.
    pub(super) fn show(&mut self, context: &Context) -> Answer {
        let modal = Modal::new(Id::unique("open")).show(context, |ui| {
            ui.set_width(480.0);
            ui.heading("Open a trace");
            let label = ui.label("Path of a trace or a log, or of a folder of them");
            let field = ui.add(TextEdit::singleline(&mut self.path).desired_width(f32::INFINITY));
            let field = field.labelled_by(label.id);
            if !self.focused {
                field.request_focus();
                self.focused = true;
            }
            let enter = field.lost_focus() && ui.input(|input| input.key_pressed(eframe::egui::Key::Enter));
            if self.no_dialog {
                ui.label("Nothing was selected. If no file dialog appeared, type the path instead.");
            }
            let mut answer = Answer::None;
            ui.horizontal(|ui| {
                let path = self.path.trim();
                if (ui.button("Open").clicked() || enter) && !path.is_empty() {
                    answer = Answer::Open(expand_home(path));
                }
                if ui.button("Browse…").clicked() {
                    answer = Answer::Dialog { is_for_folder: false };
                }
                if ui.button("Browse for a folder…").clicked() {
                    answer = Answer::Dialog { is_for_folder: true };
                }
                if ui.button("Cancel").clicked() {
                    answer = Answer::Closed;
                }
            });
            answer
        });
        match &modal.inner {
            Answer::None if modal.should_close() => Answer::Closed,
            _ => modal.inner,
        }
    }
}
