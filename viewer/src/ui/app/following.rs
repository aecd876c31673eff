//! Follows a trace that is still being written, by reloading it whenever it has grown. The view and the selection are
//! kept across reloads.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use eframe::egui::Context;
use peerscope_report::report::Report;

use super::message::Message;
use super::{App, Attempt};
use crate::args::At;
use crate::data::run::Run;
use crate::data::scene::Scene;
use crate::input::follow::Watch;

/// The pause after a reload, as a multiple of the reload's duration. It leaves most of the CPU to the traced program.
const REST: u32 = 2;

/// The state of following a growing run.
pub(super) struct Following {
    paths: Vec<PathBuf>,
    watch: Watch,
    /// The run's size in bytes at the last load.
    read: u64,
    /// When the last load began, and how long it took.
    begun: Instant,
    took: Duration,
    /// A reloaded run that is waiting for its report. Both are shown together, to avoid flicker.
    held_back: Option<(Arc<Run>, Box<Scene>)>,
}

impl Following {
    fn new(context: &Context, paths: Vec<PathBuf>) -> Following {
        let wake = context.clone();
        let watch = Watch::start(&paths, move || wake.request_repaint());
        let read = watch.now().bytes;
        Following { paths, watch, read, begun: Instant::now(), took: Duration::ZERO, held_back: None }
    }

    /// Whether the run has not grown since the last load.
    pub(super) fn is_up_to_date(&self) -> bool {
        self.watch.now().bytes == self.read
    }
}

impl App {
    /// Opens `paths` as one run and follows its end as it grows. The files need not exist yet.
    pub fn follow(&mut self, context: &Context, paths: Vec<PathBuf>, at: Option<At>) {
        let following = Following::new(context, paths.clone());
        if following.read > 0 {
            self.open(context, paths, at);
        } else {
            self.at = at;
            self.message = Some(Message::note(&format!("waiting for {}", names(&paths))));
        }
        self.state.set_live(true);
        self.following = Some(following);
    }

    /// Starts or stops following the end of the open run.
    pub(super) fn toggle_follow(&mut self, context: &Context) {
        let Some(loaded) = &self.loaded else { return };
        if self.following.is_none() {
            let following = Following::new(context, loaded.paths.clone());
            if !following.watch.now().goes_on {
                self.message = Some(Message::note("the program has exited: nothing to follow"));
                return;
            }
            // Force a reload, because the run may have grown since it was opened.
            self.following = Some(Following { read: 0, ..following });
        }
        self.state.toggle_follow(loaded);
    }

    /// Follows the end of the open run, unless its program has exited.
    pub(super) fn follow_if_growing(&mut self) {
        let Some((loaded, context)) = self.loaded.as_ref().zip(self.context.clone()) else { return };
        let is_growing = self.following.is_some() || Following::new(&context, loaded.paths.clone()).watch.now().goes_on;
        if is_growing && !self.state.at_end {
            self.toggle_follow(&context);
        }
    }

    /// Reloads the run if it has grown.
    pub(super) fn keep_up(&mut self, context: &Context) {
        if self.loading.is_some() || self.redrawing.is_some() {
            return;
        }
        let Some(following) = &mut self.following else { return };
        let now = following.watch.now();
        if now.bytes == following.read {
            if !now.goes_on {
                self.following = None;
                self.state.set_live(false);
            }
            return;
        }
        let rest = (following.took * (REST + 1)).saturating_sub(following.begun.elapsed());
        if !rest.is_zero() {
            context.request_repaint_after(rest);
            return;
        }
        (following.read, following.begun) = (now.bytes, Instant::now());
        let (paths, again) = (following.paths.clone(), self.loaded.is_some());
        let at = self.at.take();
        self.load(context, Attempt { paths, at, again, is_live: again, ..Attempt::default() });
    }

    /// Records that a load begins, even one that the user requested, and discards any run held back from an earlier
    /// load.
    pub(super) fn reads_again(&mut self) {
        if let Some(following) = &mut self.following {
            (following.begun, following.held_back) = (Instant::now(), None);
        }
    }

    /// Holds back a reloaded run until its report arrives.
    pub(super) fn hold_back(&mut self, run: Arc<Run>, scene: Box<Scene>) {
        if let Some(following) = &mut self.following {
            following.held_back = Some((run, scene));
        }
    }

    /// Shows the held-back run now that its report has arrived, and returns the report. Returns `None` if the user has
    /// switched the axis in the meantime.
    pub(super) fn caught_up(&mut self, report: Box<Report>) -> Option<Box<Report>> {
        let Some(following) = &mut self.following else { return Some(report) };
        following.took = following.begun.elapsed();
        let Some((run, scene)) = following.held_back.take() else { return Some(report) };
        if self.redrawing.is_some() || self.axis != self.attempt.axis {
            // The scene was built for the previous axis, so load it again.
            (following.read, self.loading) = (0, None);
            return None;
        }
        self.opened(run, *scene, &[]);
        Some(report)
    }
}

fn names(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| path.to_string_lossy()).collect::<Vec<_>>().join(", ")
}
