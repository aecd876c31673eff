//! Shared helpers for the viewer's end-to-end tests: example traces, a temporary folder for them, and a harness that
//! runs the UI without a window.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use eframe::egui::accesskit::Role;
use eframe::egui::os::OperatingSystem;
use eframe::egui::{Event, Key, Modifiers, Rect, Shape};
use egui_kittest::kittest::{NodeT, Queryable};
use egui_kittest::{Harness, Node};
use peerscope_viewer::app::App;
use peerscope_viewer::args::At;
use peerscope_viewer::state::Settings;

/// A trace with two leaders in one term, because a stale vote was counted, and a task that waits for its own lock.
pub(crate) const TWO_LEADERS: &str = include_str!("two_leaders.jsonl");
/// The same, as `peerscope convert` wrote it.
pub(crate) const TWO_LEADERS_PSCOPE: &[u8] = include_bytes!("two_leaders.pscope");
/// Five peers with log lines, events of their own kinds and messages with own fields. It has no findings.
pub(crate) const COMMIT: &str = include_str!("commit.jsonl");
/// A program that does nothing wrong.
pub(crate) const CLEAN: &str = r#"{"peerscope":1,"unit":"ns"}
{"ts":100,"peer":0,"task":1,"kind":"lock.acquire","lock":"state","seq":1}
{"ts":200,"peer":0,"task":1,"kind":"lock.release","lock":"state","seq":1}
{"ts":300,"kind":"process.end","how":"exit 0"}
"#;

/// A folder that is removed when the test is over.
pub(crate) struct Folder(tempfile::TempDir);

impl Folder {
    /// Creates an empty folder.
    pub(crate) fn new() -> Folder {
        Folder(tempfile::tempdir().expect("a folder can be made"))
    }

    /// The path of `name` in it.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Writes a file into it.
    pub(crate) fn file(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        fs::write(&path, content).expect("a file can be written");
        path
    }
}

/// The content of a window, driven by what a user would do.
pub(crate) struct Viewer(pub(crate) Harness<'static, App>);

impl Viewer {
    /// An empty window.
    pub(crate) fn empty() -> Viewer {
        Viewer::of_size([1400.0, 900.0])
    }

    /// An empty window of this width and height, in points.
    pub(crate) fn of_size(size: [f32; 2]) -> Viewer {
        let harness = Harness::builder().with_size(size).with_max_steps(64).with_os(OperatingSystem::Nix);
        Viewer(harness.build_ui_state(|ui, app: &mut App| app.show(ui), App::new(Settings::default())))
    }

    /// A window with these traces, loaded and checked.
    pub(crate) fn open(paths: &[&Path], at: Option<At>) -> Viewer {
        let mut viewer = Viewer::empty();
        viewer.load(paths, at);
        viewer
    }

    /// Opens these traces, and waits until they are loaded and checked, or have failed.
    pub(crate) fn load(&mut self, paths: &[&Path], at: Option<At>) {
        let context = self.0.ctx.clone();
        self.0.state_mut().open(&context, paths.iter().map(|path| path.to_path_buf()).collect(), at);
        self.settle();
    }

    /// Runs frames until all background work is done, instead of waiting for a fixed time.
    pub(crate) fn settle(&mut self) {
        for _ in 0..60_000 {
            self.0.step();
            if self.0.state().is_settled() {
                break;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        assert!(self.0.state().is_settled(), "the load never ends");
        self.0.run_ok();
    }

    /// Presses and releases a key, and runs the resulting frames.
    pub(crate) fn press(&mut self, key: Key) {
        self.0.key_press(key);
        self.0.run_ok();
    }

    /// Like [`Viewer::press`], with `modifiers` held.
    pub(crate) fn press_with(&mut self, modifiers: Modifiers, key: Key) {
        self.0.key_press_modifiers(modifiers, key);
        self.0.run_ok();
    }

    /// A window of 1280 × 720 with this trace.
    pub(crate) fn laptop(trace: &str) -> Viewer {
        let mut viewer = Viewer::of_size([1280.0, 720.0]);
        viewer.load(&[&Folder::new().file("lab.jsonl", trace)], None);
        viewer
    }

    /// Clicks the only widget whose label contains `label`.
    pub(crate) fn click(&mut self, label: &str) {
        self.0.get_by_label_contains(label).click();
        self.0.run_ok();
        self.settle();
    }

    /// Clicks the tab with this title.
    pub(crate) fn tab(&mut self, title: &str) {
        self.0.get_by_role_and_label(Role::Tab, title).click();
        self.0.run_ok();
        self.settle();
    }

    /// Clicks the only button with exactly this label, apart from the name of its key.
    pub(crate) fn button(&mut self, label: &str) {
        let is_wanted = |own: String| own == label || own.rsplit_once(' ').is_some_and(|(title, _key)| title == label);
        self.0.get_by(|node| node.role() == Role::Button && node.label().is_some_and(is_wanted)).click();
        self.0.run_ok();
        self.settle();
    }

    /// Clicks something in the log's popup, and closes that again.
    pub(crate) fn choose_lines(&mut self, label: &str) {
        for label in ["Lines ▾", label, "Lines ▾"] {
            self.click(label);
        }
    }

    /// Replaces the text of the filter, and leaves its field.
    pub(crate) fn filter(&mut self, text: &str) {
        self.press(Key::Slash);
        self.0.key_press_modifiers(Modifiers::COMMAND, Key::A);
        self.0.event(Event::Text(text.into()));
        self.press(Key::ArrowDown);
        self.settle();
    }

    /// The text field that has the focus.
    pub(crate) fn field(&self) -> Node<'_> {
        self.0.get_all_by_role(Role::TextInput).find(Node::is_focused).expect("a text field has the focus")
    }

    pub(crate) fn shows(&self, label: &str) -> bool {
        self.0.query_all_by_label_contains(label).next().is_some()
    }

    /// The labels of the rows of all lists and diagrams.
    pub(crate) fn rows(&self) -> Vec<String> {
        self.0.query_all_by_role(Role::Row).filter_map(|row| row.accesskit_node().label()).collect()
    }

    /// Where a text with this `start` is painted in full.
    pub(crate) fn painted(&self, start: &str) -> Option<Rect> {
        self.0.output().shapes.iter().rev().find_map(|clipped| match &clipped.shape {
            Shape::Text(text) if text.galley.text().starts_with(start) && !text.galley.elided => {
                Some(text.visual_bounding_rect()).filter(|rect| clipped.clip_rect.expand(1.0).contains_rect(*rect))
            }
            _ => None,
        })
    }

    /// The application under test.
    pub(crate) fn app(&self) -> &App {
        self.0.state()
    }
}
