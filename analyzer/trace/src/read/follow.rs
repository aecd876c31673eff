//! Follows a run that is still being recorded, like `tail -f`.
//!
//! Each call to [`Follow::next`] returns the events committed since the previous call, as a small trace. Files that
//! appear later in the run's folder are picked up too.

mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use peerscope_format::wire::{Image, ReadError};
use peerscope_import::{Origin, Rule};

use self::text::Text;
use super::content::MARK;
use super::runs::logs::logs_in;
use super::runs::meant::{files_at, run_with};
use super::scan::Scan;
use super::tail::Tail;
use super::{Error, Unread, clocks, files};
use crate::model::{Dense, Trace};

/// Follows files, or folders of them. The paths do not have to exist yet.
pub struct Follow {
    paths: Vec<PathBuf>,
    /// The rules for logs, or `None` if only `.pscope` files are followed.
    rules: Option<Vec<Rule>>,
    /// The files in order of discovery, which is the order of the sources in the returned traces.
    files: Vec<Followed>,
    /// The path of each of `files`, when it was found.
    order: Vec<PathBuf>,
    /// The files that turned out not to be traces, or belong to an earlier run. They are ignored.
    refused: BTreeSet<PathBuf>,
    /// When the earliest of the first files began, by the monotonic clock in ns. Times count from there.
    origin: Option<u64>,
    names: Names,
}

struct Followed {
    /// A restarted process may move the file aside, and take its path.
    identity: Option<files::Identity>,
    content: Content,
    /// Its writer has ended, and all that it wrote has been read.
    has_ended: bool,
}

enum Content {
    Native(Box<Tail>),
    Text(Box<Text>),
}

impl Followed {
    fn take(&mut self, now: Option<u64>) -> Result<Image, ReadError> {
        let tail = match &mut self.content {
            Content::Native(tail) => tail,
            Content::Text(text) => {
                let image = text.take()?;
                self.has_ended = text.has_ended;
                return Ok(image);
            }
        };
        if !self.has_ended {
            // Check this before reading, so that the last events of a writer that exits are not missed.
            self.has_ended = !tail.is_being_written();
            tail.look()?;
        }
        let until = match now.and_then(|now| tail.header().elapsed_ns(now)) {
            Some(elapsed) if !self.has_ended => elapsed.saturating_sub(HELD_BACK_NS),
            _ => u64::MAX,
        };
        Ok(tail.take(until))
    }
}

/// The state of the processes that record a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writers {
    /// No file exists yet.
    NotYet,
    /// At least one process is still recording.
    Running,
    /// All processes have ended, and all their events have been returned.
    Ended,
}

/// How long events are held back, in ns, in case an event with an earlier timestamp is still to be committed.
const HELD_BACK_NS: u64 = 50_000_000;

impl Follow {
    /// Creates a follower for the `.pscope` files of the run at `path`.
    pub fn new(path: impl Into<PathBuf>) -> Follow {
        Follow { rules: None, ..Follow::with_logs(&[path.into()], &[]) }
    }

    /// Creates a follower that also takes logs and JSON Lines. A log never counts as ended.
    pub fn with_logs(paths: &[PathBuf], rules: &[Rule]) -> Follow {
        let mut refused = BTreeSet::new();
        for path in paths.iter().filter(|path| path.is_file()) {
            let files = files_at(path);
            let own = run_with(path, &files);
            refused.extend(files.into_iter().filter(|file| !own.contains(file) && !paths.contains(file)));
        }
        let (paths, rules) = (paths.to_vec(), Some(rules.to_vec()));
        Follow { paths, rules, files: Vec::new(), order: Vec::new(), refused, origin: None, names: Names::default() }
    }

    /// Returns the events committed since the previous call, merged into one trace. `now` is the machine's monotonic
    /// clock, in ns.
    ///
    /// Peers and tasks keep the names that earlier events gave them. Event ids start at 0 in each returned trace.
    ///
    /// # Errors
    /// If a file that was named cannot be followed, or one can no longer be read.
    pub fn next(&mut self, now: Option<u64>) -> Result<Trace, Error> {
        self.next_of(self.paths.iter().flat_map(|path| self.files_at(path)).collect(), now)
    }

    /// As [`Follow::next`], for a caller that knows which `files` belong to the run.
    ///
    /// # Errors
    /// As for [`Follow::next`].
    pub fn next_of(&mut self, files: Vec<PathBuf>, now: Option<u64>) -> Result<Trace, Error> {
        // Rotation may copy a log to such a name, and its lines have been shown.
        let is_rotated =
            |path: &Path| path.extension().is_some_and(|it| it.as_encoded_bytes().iter().all(u8::is_ascii_digit));
        let is_copy = |path: &&PathBuf| is_rotated(path) && self.order.contains(&path.with_extension(""));
        for path in Vec::from_iter(files.iter().filter(|path| !is_copy(path))) {
            self.begin(path, &files)?;
        }
        let mut images = Vec::new();
        for (path, followed) in self.order.iter().zip(&mut self.files) {
            let failed = |error: ReadError| Error { path: path.clone(), detail: format!("cannot be read: {error}") };
            images.push(followed.take(now).map_err(failed)?);
        }
        // A file's start is known only once it has been read.
        if self.origin.is_none() {
            self.origin = images.iter().filter_map(|image| image.header.monotonic_start()).min();
        }
        let by_dates = clocks::begins_of_headers(images.iter().map(|image| &image.header));
        let images = self.order.iter().zip(images).zip(by_dates).map(|((path, image), by_date)| {
            let since_origin = self.origin.zip(image.header.monotonic_start());
            let begin_ns = since_origin.map_or(by_date, |(origin, start)| start.saturating_sub(origin));
            Unread::new(path.display().to_string(), image, Vec::new(), begin_ns)
        });
        let mut trace = super::gathered(Scan::of_a_part(), images).trace;
        self.names.exchange(&mut trace);
        Ok(trace)
    }

    /// Returns whether any process is still recording.
    pub fn writers(&self) -> Writers {
        match self.files.iter().any(|file| !file.has_ended) {
            true => Writers::Running,
            false if self.files.is_empty() => Writers::NotYet,
            false => Writers::Ended,
        }
    }

    /// Returns whether a trace that keeps only its latest events (a ring buffer) overwrote some before they were read.
    pub fn has_missed(&self) -> bool {
        self.files.iter().any(|file| matches!(&file.content, Content::Native(tail) if tail.has_missed()))
    }

    /// Returns the files found so far, in order of discovery.
    pub fn files(&self) -> &[PathBuf] {
        &self.order
    }

    fn files_at(&self, path: &Path) -> Vec<PathBuf> {
        match &self.rules {
            Some(rules) => logs_in(path, rules, &mut Vec::new()).unwrap_or_else(|| files_at(path)),
            // A folder without traces is not an error, because they may appear later.
            None if path.is_dir() => files::in_folder(path, &["pscope"]).unwrap_or_default(),
            None => files_at(path),
        }
    }

    /// Begins to follow `path`, which is one of `all` files, unless that has happened or must wait.
    fn begin(&mut self, path: &Path, all: &[PathBuf]) -> Result<(), Error> {
        let identity = files::identity(path);
        if self.files.iter().any(|file| file.identity == identity) || self.refused.contains(path) {
            return Ok(());
        }
        // A new file gets its header at any moment, so that is checked first. Afterward, an error is final.
        let Some((file, first)) = opened_once_begun(path) else { return Ok(()) };
        let content = match &self.rules {
            Some(rules) if first[0] != MARK[0] => Text::open(file, Origin::new(path, all), rules)
                .map(|text| Content::Text(text.into()))
                .map_err(Into::into),
            _ => Tail::open(file).map(|tail| Content::Native(tail.into())),
        };
        match content {
            Ok(content) => {
                self.order.push(path.to_owned());
                self.files.push(Followed { identity, content, has_ended: false });
            }
            Err(error) if self.paths.iter().any(|named| named == path) => {
                return Err(Error { path: path.to_owned(), detail: format!("cannot be followed: {error}") });
            }
            Err(_) => drop(self.refused.insert(path.to_owned())),
        }
        Ok(())
    }
}

/// The file and its first bytes, unless it cannot be read yet, is still empty, or has zeros in place of its magic number.
fn opened_once_begun(path: &Path) -> Option<(File, [u8; MARK.len()])> {
    let mut first = [0; MARK.len()];
    let length = File::open(path).ok()?.read(&mut first).ok()?;
    let has_begun = first[..length].iter().any(|byte| *byte != 0);
    has_begun.then_some((File::open(path).ok()?, first))
}

/// Remembers the names of tasks and peers between calls, because only a few events carry them.
#[derive(Default)]
struct Names {
    /// By file and id.
    tasks: BTreeMap<(usize, String), String>,
    peers: BTreeMap<String, String>,
}

impl Names {
    /// Stores the names in `trace`, and fills in those that it lacks. The names of tasks that have ended are forgotten.
    fn exchange(&mut self, trace: &mut Trace) {
        for task in trace.tasks().ids() {
            let tasks = trace.tasks();
            let key = (tasks.scope(task).index(), tasks.id(task).to_string());
            let name = tasks.name(task).into_owned();
            if name != key.1 {
                self.tasks.insert(key.clone(), name);
            } else if let Some(name) = self.tasks.get(&key) {
                trace.name_task(task, name);
            }
            if trace.lifetime(task).end.is_some() {
                self.tasks.remove(&key);
            }
        }
        for peer in trace.peers().ids() {
            let (peers, scope) = (trace.peers(), trace.peers().scope(peer));
            let (id, name) = (peers.id(peer).to_string(), peers.name(peer).into_owned());
            let cluster = scope.cluster.map(|cluster| trace.clusters().name(cluster));
            let key = format!("{id:?} {cluster:?} {:?}", scope.test.map(|test| trace.tests().name(test)));
            if name != id {
                self.peers.insert(key, name);
            } else if let Some(name) = self.peers.get(&key) {
                trace.name_peer(peer, name);
            }
        }
    }
}

#[cfg(test)]
mod tests;
