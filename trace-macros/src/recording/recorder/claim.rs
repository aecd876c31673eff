//! Creates and locks the trace file of this process, without overwriting another file.
//!
//! If the trace at the requested path belongs to the current run, this process adds its id to the file name. The traces
//! of an earlier run are moved into a folder.

mod earlier;

use std::fs::{File, TryLockError};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_format::header::{RUN, TraceHeader};
use peerscope_format::marks::{CARGO_RUN, NEXTEST_RUN};
use peerscope_format::value::Value;
use peerscope_format::wire::{FILE_HEAD, FileHead, Image, siblings};

use super::os;
use super::settings::RUN_VARIABLE;

/// The metadata key for the process's start time, in the operating system's units. Together with the process id and the
/// boot id, it identifies the process uniquely.
pub(super) const PROCESS_START: &str = "process_start";

/// The metadata that names the run of this process. A trace that has any of it belongs to the same run.
pub(super) fn run_marks() -> impl Iterator<Item = (String, Value)> {
    let variable = |name| std::env::var_os(name).filter(|mark| !mark.is_empty());
    let [run, nextest] =
        [RUN_VARIABLE, "NEXTEST_RUN_ID"].map(|name| Some(variable(name)?.to_string_lossy().into_owned()));
    let cargo = if run.is_none() && nextest.is_none() { os::cargo_run() } else { None };
    let marks = [(RUN, run), (NEXTEST_RUN, nextest), (CARGO_RUN, cargo)];
    marks.into_iter().filter_map(|(key, mark)| Some((key.to_owned(), Value::Text(mark?))))
}

/// A trace file that belongs to this process.
pub(super) struct Claimed {
    /// The handle for writing and mapping.
    pub(super) file: File,
    /// The handle that holds the file lock. It is opened separately from `file`: a mapping keeps its file open, and a
    /// forked child inherits the mappings for its whole life, so it would keep the lock too.
    pub(super) lock: File,
    pub(super) path: PathBuf,
}

/// Creates the file and locks it until the process ends, however it ends.
///
/// If the path has a trace of this run, the process id is added to the new file's name, and then a number if that name is
/// taken too. `of_parent` is the absolute path of the trace of the process that forked this one.
pub(super) fn claim(path: &Path, of_parent: Option<&Path>, shared: bool) -> io::Result<Claimed> {
    let (mut path, mut names) = (path.to_owned(), 0);
    let names_from = path.clone();
    // A process with a name of its own, as in a search, has nothing to decide and must not wait for others.
    let _turn = path.exists().then(|| Turn::take(&path));
    loop {
        if is_of_parent(&path, of_parent) {
            path = other_name(&names_from, &mut names);
        }
        match os::create_private(&path, shared) {
            Ok(lock) => {
                os::lock(&lock)?;
                let file = File::options().read(true).write(true).open(&path);
                // Before we locked it, another starting process could have mistaken it for an old trace and removed it.
                if os::is_at(&lock, &path)
                    && let Ok(file) = file
                {
                    return Ok(Claimed { file, lock, path });
                }
            }
            // Never replace or open anything but a regular file. Opening a pipe would block.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => match std::fs::symlink_metadata(&path) {
                Ok(found) if found.is_file() => match File::open(&path) {
                    Ok(other) if other.try_lock().is_err() => path = other_name(&names_from, &mut names),
                    // Move it while holding its lock, so that only one process does, and no newer file is moved by
                    // mistake.
                    Ok(other) if os::is_at(&other, &path) => match Found::in_file(&other, &path, of_parent)? {
                        Found::Empty => std::fs::remove_file(&path)?,
                        // A name with the process id is for one process only. In a container, each gets the same id.
                        Found::OfEarlierRun if has_id(&path, os::process_id()) => {
                            path = other_name(&names_from, &mut names);
                        }
                        Found::OfEarlierRun => {
                            if let Err(error) = earlier::move_run(&path, &siblings(&path)) {
                                os::warn(format_args!("{}: cannot move the earlier run: {error}", path.display()));
                                path = other_name(&names_from, &mut names);
                            }
                        }
                        Found::OfThisRun => path = other_name(&names_from, &mut names),
                        Found::NoTrace => {
                            return Err(io::Error::other("refusing to overwrite a file that is not a trace"));
                        }
                    },
                    Ok(_) => {}
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    Err(error) => return Err(error),
                },
                Ok(found) if found.is_dir() => return Err(io::Error::other("is a directory; expected a file")),
                Ok(_) => return Err(io::Error::other("not a regular file; refusing to overwrite it")),
                Err(_) => {}
            },
            Err(error) => return Err(error),
        }
    }
}

/// The right to claim a file in a folder, which one process has at a time.
///
/// A process locks an old trace while it decides about it. Without turns, another that starts at the same moment would
/// take that for a live writer, and both would leave the old trace in place.
struct Turn(File);

impl Turn {
    /// Returns `None` where a folder cannot be locked, or if another program keeps it locked.
    fn take(path: &Path) -> Option<Turn> {
        const TRIES: u32 = 1000;
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let folder = File::open(folder).ok()?;
        for _ in 0..TRIES {
            match folder.try_lock() {
                Ok(()) => return Some(Turn(folder)),
                Err(TryLockError::WouldBlock) => std::thread::sleep(Duration::from_millis(1)),
                Err(TryLockError::Error(_)) => break,
            }
        }
        None
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        // Closing is not enough, because a child that another thread has forked meanwhile shares the lock.
        let _ = self.0.unlock();
    }
}

/// What an existing file at the trace's path turns out to be.
enum Found {
    /// Not a trace, so it must not be overwritten.
    NoTrace,
    Empty,
    OfThisRun,
    /// A trace of processes that have all ended. If this process turns out to restart one of them, readers find it again.
    OfEarlierRun,
}

impl Found {
    fn in_file(mut file: &File, path: &Path, of_parent: Option<&Path>) -> io::Result<Found> {
        let mut begin = Vec::new();
        file.take(FILE_HEAD as u64).read_to_end(&mut begin)?;
        if begin.is_empty() {
            return Ok(Found::Empty);
        }
        if !FileHead::is_begin(&begin) {
            return Ok(Found::NoTrace);
        }
        file.seek(SeekFrom::Start(0))?;
        let is_related = Image::read_slots(&mut file).is_ok_and(|(image, _)| {
            run_marks().any(|mark| image.header.meta.contains(&mark)) || is_of_this_process(&image.header)
        });
        let is_running = |other: &PathBuf| File::open(other).is_ok_and(|other| other.try_lock_shared().is_err());
        let continues_run = |other: &PathBuf| is_running(other) || is_of_parent(other, of_parent);
        Ok(if is_related || siblings(path).iter().any(continues_run) { Found::OfThisRun } else { Found::OfEarlierRun })
    }
}

fn is_of_parent(path: &Path, of_parent: Option<&Path>) -> bool {
    of_parent.is_some() && std::path::absolute(path).ok().as_deref() == of_parent
}

/// Whether this process wrote the trace with this header, before it called `exec`.
fn is_of_this_process(header: &TraceHeader) -> bool {
    let has_same_id = header.pid == Some(u64::from(os::process_id()));
    let has_same_boot = header.boot.is_some() && header.boot == os::boot();
    // Process ids are reused. In a container, every run may even get the same one.
    let has_same_start =
        os::process_start().is_some_and(|start| header.meta(PROCESS_START) == Some(&Value::U64(start)));
    has_same_id && has_same_boot && has_same_start
}

/// `trace.pscope` becomes `trace.4711.pscope`, then `trace.4711.2.pscope`; `run.4711.pscope` becomes
/// `run.4711.2.pscope`.
fn other_name(path: &Path, names: &mut u32) -> PathBuf {
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    let id = os::process_id();
    if has_id(path, id) {
        // The name already contains the id, so a number is needed to make it unique.
        *names = (*names).max(1);
    } else {
        name.push(format!(".{id}"));
    }
    *names += 1;
    if *names > 1 {
        name.push(format!(".{names}"));
    }
    if let Some(extension) = path.extension() {
        name.push(".");
        name.push(extension);
    }
    path.with_file_name(name)
}

fn has_id(path: &Path, id: u32) -> bool {
    path.file_stem().unwrap_or_default().to_string_lossy().split('.').any(|part| part == id.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alternative_names_add_the_process_id_and_a_number() {
        let id = std::process::id();
        for (path, others) in [
            ("/a/trace.pscope", [format!("trace.{id}.pscope"), format!("trace.{id}.2.pscope")]),
            ("/a/trace", [format!("trace.{id}"), format!("trace.{id}.2")]),
            (&format!("/a/run.{id}.pscope"), [format!("run.{id}.2.pscope"), format!("run.{id}.3.pscope")]),
        ] {
            let mut names = 0;
            for other in others {
                assert_eq!(other_name(Path::new(path), &mut names), Path::new("/a").join(other));
            }
        }
    }
}
