//! Bookmarks are read and written by a thread of their own: a slow disk stops no frame. What cannot be kept lasts as long as the window.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Duration;

use eframe::egui::Context;
use peerscope_analyzer::report::escape::escape;

use super::App;
use super::message::Message;
use crate::control::bookmarks::{Bookmark, file};
use crate::control::command::Command;
use crate::control::state::Loaded;
use crate::data::run::Run;
use crate::data::words::names;
use crate::ui::timeline;

/// How long whoever closes the window waits for what is being written.
pub(super) const PATIENCE: Duration = Duration::from_secs(3);

type All = Arc<Vec<Bookmark>>;

/// What the thread is to do.
enum Job {
    /// Read those of `traces`, add what could not be written, and find the events of all.
    Find { traces: Vec<PathBuf>, run: Arc<Run>, unwritten: All },
    /// Write all of them.
    Write(PathBuf, All),
}

/// What came of it. Errors are sentences.
enum Done {
    /// Where they are kept, if they can be, and all of them.
    Found(Result<PathBuf, String>, Vec<Bookmark>),
    Written(PathBuf, Result<(), String>),
}

/// The thread, and what it is at.
#[derive(Default)]
pub(super) struct Keeper {
    thread: Option<(Sender<Job>, Receiver<Done>)>,
    /// How many jobs go on of each sort.
    finding: usize,
    writing: usize,
    /// Where bookmarks are kept; `None` if they cannot be.
    file: Option<PathBuf>,
    /// Whether all are there.
    is_written: bool,
    /// Whether those of the open run are to be asked for once more: the user has changed some, or it is another run.
    is_changed: bool,
    /// Whether it was said that they cannot be written.
    has_failed: bool,
}

impl Keeper {
    /// Whether something is being read or written.
    pub(super) fn is_busy(&self) -> bool {
        self.finding + self.writing > 0
    }

    fn give(&mut self, context: Option<&Context>, job: Job) {
        let (jobs, _) = self.thread.get_or_insert_with(|| start(context.cloned()));
        let count = if matches!(job, Job::Find { .. }) { &mut self.finding } else { &mut self.writing };
        // Without a thread nothing is kept; there is no list to add to either.
        *count += usize::from(jobs.send(job).is_ok());
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        let Some((_, done)) = &self.thread else { return };
        while self.writing > 0 {
            match done.recv_timeout(PATIENCE) {
                Ok(Done::Written(..)) => self.writing -= 1,
                Ok(Done::Found(..)) => {}
                Err(_) => return,
            }
        }
    }
}

fn start(context: Option<Context>) -> (Sender<Job>, Receiver<Done>) {
    let ((jobs, todo), (tell, done)) = (channel::<Job>(), channel());
    let work = move || {
        for job in todo {
            // Who is gone wants to know nothing, but what he wrote is still written.
            drop(tell.send(carry_out(job)));
            context.iter().for_each(Context::request_repaint);
        }
    };
    // If there is no thread, whoever sends it something hears of that.
    drop(thread::Builder::new().name("bookmarks".to_owned()).spawn(work));
    (jobs, done)
}

fn carry_out(job: Job) -> Done {
    match job {
        Job::Write(file, all) => {
            let written = file::write(&file, &all).map_err(|error| not_kept(&file, &error));
            Done::Written(file, written)
        }
        Job::Find { traces, run, unwritten } => {
            let file = file::of(&traces)
                .map_err(|error| not_kept(traces.first().map_or(Path::new(""), |first| first), &error));
            let read = file.and_then(|file| match file::read(&file) {
                Ok(all) => Ok((file, all)),
                Err(error) => Err(not_kept(&file, &error)),
            });
            let (file, mut all) = match read {
                Ok((file, all)) => (Ok(file), all),
                Err(why) => (Err(why), Vec::new()),
            };
            let is_of = |one: &Bookmark, other: &Bookmark| (one.at, &one.what) == (other.at, &other.what);
            all.retain(|old| !unwritten.iter().any(|new| is_of(old, new)));
            all.extend(unwritten.iter().cloned());
            all.sort_by_key(|bookmark| bookmark.at);
            all.iter_mut().for_each(|bookmark| bookmark.find(run.trace()));
            Done::Found(file, all)
        }
    }
}

fn not_kept(file: &Path, why: &io::Error) -> String {
    format!("{}: {why}; bookmarks will not be saved", escape(&file.to_string_lossy()))
}

impl App {
    /// Asks for the bookmarks of the run that was just opened, or read again.
    pub(super) fn find_bookmarks(&mut self) {
        let Some(loaded) = self.loaded.as_ref().filter(|_| !self.is_patient) else { return };
        if self.state.bookmarks.is_none() {
            // It is another run.
            (self.keeper.file, self.keeper.is_written, self.keeper.has_failed) = (None, true, false);
        }
        if self.keeper.finding > 0 {
            // One at a time: a run that grows may be read faster than its events are found.
            self.keeper.is_changed = true;
            return;
        }
        let unwritten = self.state.bookmarks.clone().filter(|_| !self.keeper.is_written).unwrap_or_default();
        let (traces, run) = (loaded.paths.clone(), Arc::clone(&loaded.run));
        self.keeper.is_changed = false;
        self.keeper.give(self.context.as_ref(), Job::Find { traces, run, unwritten });
    }

    /// Writes them, since the user changed them.
    pub(super) fn keep_bookmarks(&mut self) {
        (self.keeper.is_changed, self.keeper.is_written) = (true, false);
        if let (Some(file), Some(all)) = (self.keeper.file.clone(), self.state.bookmarks.clone()) {
            self.keeper.give(self.context.as_ref(), Job::Write(file, all));
        }
    }

    /// Marks the time under the pointer, or else in the middle.
    pub(super) fn bookmark_time(&mut self, context: &Context) {
        let view = self.state.view;
        let at = timeline::pointed_at(context).unwrap_or(view.begin.saturating_add(view.length() / 2));
        self.apply(context, &Command::BookmarkAt(at));
    }

    /// Takes in what the thread has done.
    pub(super) fn poll_bookmarks(&mut self) {
        while let Some(done) = self.keeper.thread.as_ref().and_then(|(_, done)| done.try_recv().ok()) {
            match done {
                Done::Written(file, written) => {
                    self.keeper.writing -= 1;
                    // What was open before is no concern any more.
                    if self.keeper.file.as_ref() == Some(&file) {
                        self.keeper.is_written = written.is_ok() && self.keeper.writing == 0;
                        let is_said = std::mem::replace(&mut self.keeper.has_failed, written.is_err());
                        if let Err(why) = written {
                            self.keeper.file = None;
                            // It is said once, not each time that a run has grown.
                            if !is_said || !self.attempt.is_live {
                                self.message = Some(Message::refused(&why));
                            }
                        }
                    }
                }
                Done::Found(file, all) => {
                    self.keeper.finding -= 1;
                    // The last one that was asked for is that of the open run.
                    if self.keeper.finding == 0 {
                        self.found_bookmarks(file, all);
                    }
                }
            }
        }
    }

    fn found_bookmarks(&mut self, file: Result<PathBuf, String>, all: Vec<Bookmark>) {
        if self.loaded.as_ref().is_some_and(Loaded::is_outline) {
            // They are those of the run before; the whole asks for its own.
            return;
        }
        if self.keeper.is_changed {
            // What the user did meanwhile is in the file by now, or not to be kept there: the events are looked for once more.
            return self.find_bookmarks();
        }
        let lost = all.iter().filter(|bookmark| bookmark.is_lost()).count();
        let is_of_files = self.loaded.as_ref().is_some_and(|loaded| !loaded.paths.is_empty());
        self.state.has_bookmarks(all);
        // Of a run that grows it is said when it is opened, or when it is news.
        let is_news = !self.attempt.is_live || self.keeper.file.is_some();
        match &file {
            Err(why) if is_of_files && is_news => self.message = Some(Message::refused(why)),
            _ if lost > 0 && self.message.is_none() && !self.attempt.is_live => {
                let lost = names::count(lost, "bookmark");
                let why = "the trace has changed and no longer contains the bookmarked event";
                self.message = Some(Message::note(&format!("{lost} without an event: {why}")));
            }
            _ => {}
        }
        self.keeper.file = file.ok();
        if !self.keeper.is_written {
            self.keep_bookmarks();
        }
    }
}
