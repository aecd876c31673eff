//! Synchronizes bookmarks with their file on a background thread, so that a slow disk delays no frame. Changes that
//! cannot be saved stay in the window and are retried with the next change or reload.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use eframe::egui::{Context, Event};

use super::App;
use super::message::Message;
use crate::control::bookmarks::{Bookmark, file};
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::run::Run;
use crate::data::words::names;
use crate::input::remedy::describe;
use crate::ui::timeline;

/// How long closing the window waits for each pending write.
pub(super) const PATIENCE: Duration = Duration::from_secs(3);

type All = Arc<Vec<Bookmark>>;

/// A request to save the window's changes, read the file and locate each bookmark in `run`.
struct Job {
    traces: Vec<PathBuf>,
    run: Arc<Run>,
    /// The window's bookmarks before the change; `None` for a run that was just opened.
    before: Option<All>,
    after: All,
}

/// The bookmarks to show, and the reason if they are not saved.
type Done = (Vec<Bookmark>, Option<String>);

/// The background thread and its progress.
#[derive(Default)]
pub(super) struct Keeper {
    thread: Option<(Sender<Job>, Receiver<Done>)>,
    pending: usize,
    /// The window's bookmarks as last sent to or received from the thread.
    known: All,
    /// Whether the run was reloaded during a job.
    is_stale: bool,
    /// Whether to report problems again, because the user has opened or reloaded the run.
    reports: bool,
    /// The text of the error that was shown last.
    error: Option<String>,
}

impl Keeper {
    /// Whether a job is pending.
    pub(super) fn is_busy(&self) -> bool {
        self.pending > 0
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        let Some((_, done)) = &self.thread else { return };
        while self.pending > 0 && done.recv_timeout(PATIENCE).is_ok() {
            self.pending -= 1;
        }
    }
}

fn start(context: Option<Context>) -> (Sender<Job>, Receiver<Done>) {
    let ((jobs, todo), (results, done)) = (channel::<Job>(), channel());
    let work = move || {
        // The window's bookmarks before the first change that could not be saved.
        let mut unsaved_since: Option<All> = None;
        for job in todo {
            let before = job.before.map(|before| unsaved_since.take().unwrap_or(before)).unwrap_or_default();
            let saved = save(&job.traces, &before, &job.after);
            unsaved_since = saved.is_err().then_some(before);
            let (mut all, error) = saved.map_or_else(|why| (job.after.to_vec(), Some(why)), |all| (all, None));
            all.sort_by_key(|bookmark| bookmark.at);
            all.iter_mut().for_each(|bookmark| bookmark.find(job.run.trace()));
            // The remaining changes are saved even if the window has closed.
            drop(results.send((all, error)));
            context.iter().for_each(Context::request_repaint);
        }
    };
    // Without a thread, sending a job fails.
    drop(thread::Builder::new().name("bookmarks".to_owned()).spawn(work));
    (jobs, done)
}

fn save(traces: &[PathBuf], before: &[Bookmark], after: &[Bookmark]) -> Result<Vec<Bookmark>, String> {
    let Some(first) = traces.first() else { return Ok(after.to_vec()) };
    let file = file::of(traces).map_err(|error| describe(first, &error))?;
    file::update(&file, before, after).map_err(|error| describe(&file, &error))
}

impl App {
    /// Requests the bookmarks of the run that was just opened or reloaded.
    pub(super) fn find_bookmarks(&mut self) {
        self.keeper.reports |= !self.attempt.is_live;
        // A growing run may be reloaded faster than jobs finish.
        self.keeper.is_stale = self.keeper.is_busy();
        if !self.keeper.is_stale {
            self.keep_bookmarks();
        }
    }

    /// Saves the user's changes, if any, and picks up those of other windows.
    pub(super) fn keep_bookmarks(&mut self) {
        let Some(loaded) = self.loaded.as_ref().filter(|_| !self.is_patient) else { return };
        let after = self.state.bookmarks.clone().unwrap_or_default();
        let before = std::mem::replace(&mut self.keeper.known, Arc::clone(&after));
        let before = self.state.bookmarks.is_some().then_some(before);
        let job = Job { traces: loaded.paths.clone(), run: Arc::clone(&loaded.run), before, after };
        let (jobs, _) = self.keeper.thread.get_or_insert_with(|| start(self.context.clone()));
        self.keeper.pending += usize::from(jobs.send(job).is_ok());
    }

    /// Bookmarks the time under the pointer, or else the center of the view.
    pub(super) fn bookmark_time(&mut self, context: &Context) {
        let view = self.state.view;
        let at = timeline::pointed_at(context).unwrap_or(view.begin.saturating_add(view.length() / 2));
        self.apply(context, &Command::BookmarkAt(at));
    }

    /// Processes the thread's results, and reads the file again when the window gains focus.
    pub(super) fn poll_bookmarks(&mut self, context: &Context) {
        if context.input(|input| input.events.contains(&Event::WindowFocused(true))) {
            self.keep_bookmarks();
        }
        while let Some(done) = self.keeper.thread.as_ref().and_then(|(_, done)| done.try_recv().ok()) {
            self.keeper.pending -= 1;
            // Only the last result has all changes. An outline has no bookmarks; the full run asks for its own.
            if self.keeper.is_busy() || self.loaded.as_ref().is_some_and(Loaded::is_outline) {
                continue;
            }
            if self.keeper.is_stale { self.find_bookmarks() } else { self.found_bookmarks(done) }
        }
    }

    fn found_bookmarks(&mut self, (all, error): Done) {
        let lost = all.iter().filter(|bookmark| bookmark.is_lost()).count();
        // A note that is being typed survives another window's change to its bookmark.
        let edited = self.state.noting.and_then(|noting| self.keeper.known.get(noting.place));
        if edited.is_none_or(|edited| all.iter().any(|bookmark| bookmark.is_stored_as(edited))) {
            self.state.has_bookmarks(all);
        }
        self.keeper.known = self.state.bookmarks.clone().unwrap_or_default();
        let error = error.map(|why| Message::refused(&format!("bookmarks will not be saved: {why}, then press F5")));
        let previous = std::mem::replace(&mut self.keeper.error, error.as_ref().map(|error| error.text.clone()));
        let reports = std::mem::take(&mut self.keeper.reports);
        if error.is_none() {
            self.message.take_if(|shown| previous.as_ref() == Some(&shown.text));
        } else if reports || previous != self.keeper.error {
            self.message = error;
        }
        if lost > 0 && reports && self.message.is_none() {
            let lost = names::count(lost, "bookmark");
            let why = "the trace has changed and no longer contains the bookmarked event";
            self.message = Some(Message::note(&format!("{lost} without an event: {why}")));
        }
    }
}
