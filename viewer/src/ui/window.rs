//! Runs the viewer in a native window, using eframe. It also saves and restores the settings, and shows the native file
//! dialog.

use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;

use eframe::egui::{Context, Ui, ViewportBuilder, ViewportCommand};
use eframe::{CreationContext, Frame, NativeOptions, Storage};
use peerscope_report::report::escape::{clip, escape};

use crate::args::Wish;
use crate::control::state::Settings;
use crate::input::ask;
use crate::ui::app::App;

/// The application id, which also names the settings folder.
const APP_ID: &str = "peerscope-viewer";
/// The storage key of the settings.
const SETTINGS: &str = "settings";

/// Shows a window until it is closed.
///
/// # Errors
/// Returns a one-line message if there is no usable display.
pub fn run(wish: Wish) -> Result<(), String> {
    if !has_display() {
        return Err(no_display("neither DISPLAY nor WAYLAND_DISPLAY is set"));
    }
    crate::input::memory::reuse_between_frames();
    let viewport = ViewportBuilder::default()
        .with_app_id(APP_ID)
        .with_title(title(&wish.traces))
        .with_inner_size([1440.0, 900.0])
        .with_min_inner_size([640.0, 360.0]);
    let options = NativeOptions { viewport, ..NativeOptions::default() };
    let create = |context: &CreationContext<'_>| {
        let window: Box<dyn eframe::App> = Box::new(Window::new(context, wish));
        Ok(window)
    };
    eframe::run_native(APP_ID, options, Box::new(create)).map_err(|error| match error {
        // winit's message names its own source files rather than the display.
        eframe::Error::WinitEventLoop(_) => no_display(&format!("{} cannot be reached", displays())),
        other => no_display(&other.to_string()),
    })
}

fn no_display(why: &str) -> String {
    format!("no display: {} (--screenshot FILE.png works without one)", escape(why))
}

/// Whether a display is configured. This is checked only on Unix systems other than macOS.
fn has_display() -> bool {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    !cfg!(all(unix, not(target_os = "macos"))) || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY")
}

/// The displays that the environment names: "DISPLAY=:0".
fn displays() -> String {
    let named = |name: &str| Some(format!("{name}={}", std::env::var_os(name)?.to_string_lossy()));
    let all: Vec<String> = ["WAYLAND_DISPLAY", "DISPLAY"].into_iter().filter_map(named).collect();
    if all.is_empty() { "the display".into() } else { clip(&all.join(", "), 200).into_owned() }
}

fn title(traces: &[PathBuf]) -> String {
    match traces.first().and_then(|path| path.file_name()) {
        Some(name) => format!("{} - Peerscope", clip(&escape(&name.to_string_lossy()), 120)),
        None => "Peerscope".into(),
    }
}

struct Window {
    app: App,
    /// The native file dialog, while it is open.
    dialog: Option<Receiver<Option<Vec<PathBuf>>>>,
    title: String,
    /// Whether the causal past is on only because of `--past`. If so, it is not saved as on.
    is_past_from_flag: bool,
}

impl Window {
    fn new(context: &CreationContext<'_>, wish: Wish) -> Window {
        let Wish { traces, at, past, follow, .. } = wish.clone();
        let settings = context.storage.and_then(|storage| eframe::get_value(storage, SETTINGS));
        let mut settings: Settings = settings.unwrap_or_default();
        let is_past_from_flag = past && !settings.past;
        settings.past |= past;
        let mut app = App::new(settings);
        app.start_with(&wish);
        app.ask_with(ask::find_program());
        let title = title(&traces);
        if follow {
            app.follow(&context.egui_ctx, traces, at);
        } else if !traces.is_empty() {
            app.open(&context.egui_ctx, traces, at);
        }
        Window { app, dialog: None, title, is_past_from_flag }
    }

    /// Opens the native file dialog when it is requested, and handles its result.
    fn dialog(&mut self, context: &Context) {
        if self.app.takes_dialog() && self.dialog.is_none() {
            self.dialog = Some(show_dialog(context.clone(), self.app.wants_folder));
        }
        let Some(dialog) = &self.dialog else { return };
        let answer = match dialog.try_recv() {
            Err(TryRecvError::Empty) => return,
            Ok(paths) => paths,
            Err(TryRecvError::Disconnected) => None,
        };
        self.dialog = None;
        self.app.chose(context, answer);
    }
}

/// Shows the native file dialog on its own thread, because it blocks until it is closed.
fn show_dialog(context: Context, is_for_folder: bool) -> Receiver<Option<Vec<PathBuf>>> {
    let (answer, answers) = mpsc::channel();
    thread::spawn(move || {
        let dialog = rfd::FileDialog::new();
        let paths = if is_for_folder {
            dialog.set_title("Open a folder as one run").pick_folder().map(|folder| vec![folder])
        } else {
            // A log can have any name, so there is no filter.
            dialog.set_title("Open traces or logs as one run").pick_files()
        };
        // Sending fails only if the window was closed.
        let _ = answer.send(paths);
        context.request_repaint();
    });
    answers
}

impl eframe::App for Window {
    fn ui(&mut self, ui: &mut Ui, _frame: &mut Frame) {
        self.app.show(ui);
        self.dialog(ui.ctx());
        let title = match &self.app.loaded {
            Some(loaded) if let Some(test) = loaded.only_test() => format!("{test} - Peerscope"),
            Some(loaded) => title(&loaded.paths),
            None => self.title.clone(),
        };
        if title != self.title {
            ui.ctx().send_viewport_cmd(ViewportCommand::Title(title.clone()));
            self.title = title;
        }
    }

    fn save(&mut self, storage: &mut dyn Storage) {
        let mut settings = self.app.state.settings.clone();
        settings.past &= !self.is_past_from_flag;
        eframe::set_value(storage, SETTINGS, &settings);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::recent::Recent;
    use crate::control::state::Theme;

    /// Storage with only the settings.
    struct Stored(String);

    impl Storage for Stored {
        fn get_string(&self, key: &str) -> Option<String> {
            (key == "settings").then(|| self.0.clone())
        }
        fn set_string(&mut self, _: &str, text: String) {
            self.0 = text;
        }
        fn remove_string(&mut self, _: &str) {}
        fn flush(&mut self) {}
    }

    #[test]
    fn settings_stored_by_earlier_releases_load() {
        let first = include_str!("../../tests/stored/0.1.0.settings.ron");
        let with_dock = include_str!("../../tests/stored/dock.settings.ron");
        for text in [first, with_dock] {
            let stored: Settings = eframe::get_value(&Stored(text.into()), SETTINGS).expect("the settings parse");
            assert_eq!((stored.theme, stored.past, stored.timeline_share), (Theme::Light, true, None));
            assert_eq!(stored.recent, [Recent { paths: vec!["/tmp/traces/lab.jsonl".into()], is_gone: false }]);
        }
    }

    #[test]
    fn the_dividers_and_the_columns_of_the_log_are_stored() {
        let settings =
            Settings { timeline_share: Some(300), tabs_share: Some(700), is_log_merged: true, ..Settings::default() };
        let mut storage = Stored(String::new());
        eframe::set_value(&mut storage, SETTINGS, &settings);
        assert_eq!(eframe::get_value(&storage, SETTINGS), Some(settings));
    }
}
