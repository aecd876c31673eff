//! Follows a run that is still being recorded, like `tail -f`.
//!
//! Each call to [`Follow::next`] returns the events committed since the previous call, as a small trace. Files that
//! appear later in the run's folder are picked up too.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use peerscope_format::wire::ReadError;

use super::content::MARK;
use super::runs::meant::{files_at, run_with};
use super::scan::Scan;
use super::tail::Tail;
use super::{Error, Unread, files};
use crate::model::{Dense, Trace};

/// Follows a `.pscope` file, or a folder of them. The path does not have to exist yet.
pub struct Follow {
    path: PathBuf,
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
    tail: Tail,
    /// Its writer has ended, and all that it wrote has been read.
    has_ended: bool,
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
    /// Creates a follower for the run at `path`.
    pub fn new(path: impl Into<PathBuf>) -> Follow {
        let path = path.into();
        let mut refused = BTreeSet::new();
        if path.is_file() {
            let files = files_at(&path);
            let own = run_with(&path, &files);
            refused.extend(files.into_iter().filter(|file| !own.contains(file)));
        }
        Follow { path, files: Vec::new(), order: Vec::new(), refused, origin: None, names: Names::default() }
    }

    /// Returns the events committed since the previous call, merged into one trace. `now` is the machine's monotonic
    /// clock, in ns.
    ///
    /// Peers and tasks keep the names that earlier events gave them. Event ids start at 0 in each returned trace.
    ///
    /// # Errors
    /// If the file is not a native trace, or can no longer be read.
    pub fn next(&mut self, now: Option<u64>) -> Result<Trace, Error> {
        self.next_of(self.paths(), now)
    }

    /// As [`Follow::next`], for a caller that knows which `files` belong to the run.
    ///
    /// # Errors
    /// As for [`Follow::next`].
    pub fn next_of(&mut self, files: Vec<PathBuf>, now: Option<u64>) -> Result<Trace, Error> {
        for path in files {
            self.begin(path)?;
        }
        for (path, followed) in self.order.iter().zip(&mut self.files).filter(|(_, file)| !file.has_ended) {
            // Check this before reading, so that the last events of a writer that exits are not missed.
            followed.has_ended = !followed.tail.is_being_written();
            let failed = |error: ReadError| Error { path: path.clone(), detail: format!("cannot be read: {error}") };
            followed.tail.look().map_err(failed)?;
        }
        // A file's start is known only once it has been read.
        if self.origin.is_none() {
            self.origin = self.files.iter().filter_map(|file| file.tail.header().monotonic_start()).min();
        }
        let mut images = Vec::new();
        for (path, followed) in self.order.iter().zip(&mut self.files) {
            let elapsed = now.and_then(|now| followed.tail.header().elapsed_ns(now));
            let until = match elapsed {
                Some(elapsed) if !followed.has_ended => elapsed.saturating_sub(HELD_BACK_NS),
                _ => u64::MAX,
            };
            let image = followed.tail.take(until);
            let start = followed.tail.header().monotonic_start();
            let begin_ns = self.origin.zip(start).map_or(0, |(origin, start)| start.saturating_sub(origin));
            images.push(Unread::new(path.display().to_string(), image, Vec::new(), begin_ns));
        }
        let mut trace = super::gathered(Scan::of_a_part(), images.into_iter()).trace;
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
        self.files.iter().any(|file| file.tail.has_missed())
    }

    /// Returns the files found so far, in order of discovery.
    pub fn files(&self) -> &[PathBuf] {
        &self.order
    }

    fn paths(&self) -> Vec<PathBuf> {
        match self.path.is_dir() {
            // A folder without traces is not an error, because they may appear later.
            true => files::in_folder(&self.path, &["pscope"]).unwrap_or_default(),
            false => files_at(&self.path),
        }
    }

    fn begin(&mut self, path: PathBuf) -> Result<(), Error> {
        // A new file gets its header at any moment, so that is checked first. Afterward, an error is final.
        let identity = files::identity(&path);
        let is_known = self.files.iter().any(|file| file.identity == identity);
        if is_known || self.refused.contains(&path) || begins_later(&path) {
            return Ok(());
        }
        let Ok(file) = File::open(&path) else { return Ok(()) };
        match Tail::open(file) {
            Ok(tail) => {
                self.order.push(path);
                self.files.push(Followed { identity, tail, has_ended: false });
            }
            Err(error) if self.path == path => {
                let hint = "only native traces (.pscope) can be followed";
                return Err(Error { path, detail: format!("cannot be followed: {error}; {hint}") });
            }
            Err(_) => drop(self.refused.insert(path)),
        }
        Ok(())
    }
}

/// Whether the file cannot be read yet, is still empty, or has zeros in place of its magic number.
fn begins_later(path: &Path) -> bool {
    use std::io::Read;
    let mut begin = [0; MARK.len()];
    let read = File::open(path).and_then(|mut file| file.read(&mut begin));
    read.ok().is_none_or(|read| begin[..read].iter().all(|byte| *byte == 0))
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
