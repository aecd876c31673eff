//! Runs the viewer in a native window, using eframe. It also saves and restores the settings, and shows the native file
//! dialog.

use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;

use eframe::egui::{Context, Ui, ViewportBuilder, ViewportCommand};
use eframe::{CreationContext, Frame, NativeOptions, Storage};
use peerscope_report::report::escape::{clip, escape};

use crate::args::Wish;
use crate::control::command::Command;
use crate::control::state::Settings;
use crate::control::tab::Tab;
use crate::input::ask;
use crate::ui::app::{App, Layout};

/// The application id, which also names the settings folder.
const APP_ID: &str = "peerscope-viewer";
/// The storage key of the settings.
const SETTINGS: &str = "settings";
/// The key for whether the source pane is shown.
const SOURCE_PANE: &str = "source pane";
/// The key of the places of the tabs.
const LAYOUT: &str = "layout";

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
    /// Whether the wait-for graph and the causal past are on only because of command-line flags. If so, they are not
    /// saved as on.
    from_flags: [bool; 2],
}

impl Window {
    fn new(context: &CreationContext<'_>, wish: Wish) -> Window {
        let Wish { traces, at, waiting, past, follow, .. } = wish.clone();
        let settings = context.storage.and_then(|storage| eframe::get_value(storage, SETTINGS));
        let mut settings: Settings = settings.unwrap_or_default();
        let from_flags = [waiting && !settings.waiting, past && !settings.past];
        settings.waiting |= waiting;
        settings.past |= past;
        let mut app = App::new(settings);
        app.restore(context.storage.map(stored_layout).unwrap_or_default());
        if waiting {
            app.state.tabs.raised.push(Tab::Waiting);
        }
        if context.storage.is_some_and(hides_source) {
            app.apply(&context.egui_ctx, &Command::ToggleSource);
        }
        app.start_with(&wish);
        app.ask_with(ask::find_program());
        let title = title(&traces);
        if follow {
            app.follow(&context.egui_ctx, traces, at);
        } else if !traces.is_empty() {
            app.open(&context.egui_ctx, traces, at);
        }
        Window { app, dialog: None, title, from_flags }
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

/// Whether the user closed the source pane. Earlier releases stored nothing about it.
fn hides_source(storage: &dyn Storage) -> bool {
    eframe::get_value(storage, SOURCE_PANE) == Some(false)
}

/// The stored layout, or the default one if there is none or it cannot be read.
fn stored_layout(storage: &dyn Storage) -> Layout {
    eframe::get_value(storage, LAYOUT).unwrap_or_default()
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
            Some(loaded) if let Some(test) = loaded.test_in_numbered_folder() => format!("{test} - Peerscope"),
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
        let [waiting, past] = self.from_flags;
        settings.waiting &= !waiting;
        settings.past &= !past;
        eframe::set_value(storage, SETTINGS, &settings);
        eframe::set_value(storage, SOURCE_PANE, &self.app.state.shows_source);
        eframe::set_value(storage, LAYOUT, &self.app.layout());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::recent::Recent;
    use crate::control::state::{Grouping, Theme};

    /// Storage with only a layout.
    struct StoredLayout(String);

    impl Storage for StoredLayout {
        fn get_string(&self, key: &str) -> Option<String> {
            (key == "layout").then(|| self.0.clone())
        }
        fn set_string(&mut self, _: &str, text: String) {
            self.0 = text;
        }
        fn remove_string(&mut self, _: &str) {}
        fn flush(&mut self) {}
    }

    const FIRST_LAYOUT: &str = include_str!("../../tests/stored/layout.ron");

    /// What a window that starts with this stored text would store.
    fn after_a_session(text: &str) -> String {
        let mut storage = StoredLayout(text.to_owned());
        let mut app = App::new(Settings::default());
        app.restore(stored_layout(&storage));
        eframe::set_value(&mut storage, LAYOUT, &app.layout());
        storage.0
    }

    #[test]
    fn a_stored_layout_is_kept_apart_from_its_second_log() {
        let kept = FIRST_LAYOUT.trim().replace("LogByPeer,", "");
        assert_eq!(after_a_session(FIRST_LAYOUT), kept);
        let in_front = FIRST_LAYOUT.replace("Some(Source)", "Some(LogByPeer)");
        assert_eq!(after_a_session(&in_front), kept.replace("Some(Source)", "Some(Events)"));
        let alone = kept.replace("(1.0,Group([Log]", "(1.0,Group([LogByPeer],Some(LogByPeer))),(1.0,Group([Log]");
        assert_eq!(after_a_session(&alone), kept);
    }

    #[test]
    fn a_log_of_one_column_is_stored() {
        let merged = after_a_session(FIRST_LAYOUT).replace("[Story])", "[Story],is_log_merged:true)");
        assert!(after_a_session(&merged).ends_with("is_log_merged:true)"));
    }

    #[test]
    fn a_tab_that_the_stored_layout_lacks_joins_the_timeline() {
        let stored = after_a_session(&FIRST_LAYOUT.replace("Statistics,", ""));
        assert!(stored.contains("[Story,Timeline,Comparison,Statistics]"), "{stored}");
    }

    #[test]
    fn a_damaged_layout_gives_way_to_the_default() {
        let default = after_a_session("");
        let whole = FIRST_LAYOUT.replace("closed:[Story]", "closed:[]");
        assert_ne!(after_a_session(&whole), default);
        let edits = [("0.5", "NaN"), ("0.5", "0.0"), ("0.5", "-1.0"), ("0.5", "1e30"), ("Findings", "Log")];
        let edits = edits.into_iter().chain([("Findings", "Unknown"), ("Timeline", ""), ("Story,Timeline", "Story")]);
        for (old, new) in edits {
            assert_eq!(after_a_session(&whole.replacen(old, new, 1)), default, "{old} as {new}");
        }
        assert_eq!(after_a_session(&whole[..whole.len() / 2]), default);
    }

    /// Read-only storage with what version 0.1.0 saved.
    struct Stored;

    impl Storage for Stored {
        fn get_string(&self, key: &str) -> Option<String> {
            (key == "settings").then(|| include_str!("../../tests/stored/0.1.0.settings.ron").into())
        }
        fn set_string(&mut self, _: &str, _: String) {}
        fn remove_string(&mut self, _: &str) {}
        fn flush(&mut self) {}
    }

    #[test]
    fn settings_stored_by_the_first_release_load() {
        let stored: Settings = eframe::get_value(&Stored, SETTINGS).expect("the settings parse");
        assert_eq!((stored.theme, stored.grouping), (Theme::Light, Grouping::Detector));
        assert_eq!([stored.findings, stored.details, stored.events, stored.edges], [false; 4]);
        assert_eq!([stored.waiting, stored.statistics, stored.log, stored.arrows, stored.past], [true; 5]);
        assert_eq!(stored.recent, [Recent { paths: vec!["/tmp/traces/lab.jsonl".into()], is_gone: false }]);
        assert!(!hides_source(&Stored));
        assert_eq!(stored_layout(&Stored), Layout::default());
    }
}
