//! Which file a process gets: one that nobody else records into, and that nobody could miss.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use peerscope_format::header::RUN;
use peerscope_format::value::Value;
use peerscope_format::wire::{FILE_HEAD, FileHead, Image};

use super::os;
use super::settings::RUN_VARIABLE;

/// Under which key a trace says when its process began, as the system counts that: together with its id and the machine's boot it
/// names the process for good.
pub(super) const PROCESS_START: &str = "process_start";

/// A file of this process's own.
pub(super) struct Claimed {
    /// To be written and mapped.
    pub(super) file: File,
    /// Keeps it locked. It is opened for itself, since a forked child has the mappings as long as it lives, and what is mapped counts
    /// as open.
    pub(super) lock: File,
    pub(super) path: PathBuf,
}

/// Creates the file and locks it until the process ends, however it ends. A trace that is there already is replaced, unless
/// somebody would miss it; then ours gets the process id into its name, and a number if that is taken as well. Missed would be
/// - one that another process records into at this moment: that process has it mapped, and cutting it short would cost both;
/// - `of_parent`, an absolute path: that of the process from which this one was forked;
/// - one of this very process, which has become another program since (`exec`);
/// - one of an earlier process of this run with the same ID, which Windows reuses quickly.
pub(super) fn claim(path: &Path, of_parent: Option<&Path>, shared: bool) -> io::Result<Claimed> {
    let (mut path, mut names) = (path.to_owned(), 0);
    let names_from = path.clone();
    loop {
        if of_parent.is_some() && std::path::absolute(&path).ok().as_deref() == of_parent {
            path = other_name(&names_from, &mut names);
        }
        match os::create_private(&path, shared) {
            Ok(lock) => {
                os::lock(&lock)?;
                let file = File::options().read(true).write(true).open(&path);
                // Until it was locked, a process that began at the same moment could take it for an old one.
                if os::is_at(&lock, &path)
                    && let Ok(file) = file
                {
                    return Ok(Claimed { file, lock, path });
                }
            }
            // What is no plain file (a device, a link, a folder) is not ours to replace, nor to open: a pipe would block.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => match std::fs::symlink_metadata(&path) {
                Ok(found) if found.is_file() => match File::open(&path) {
                    Ok(other) if other.try_lock().is_err() => path = other_name(&names_from, &mut names),
                    // Removed under its lock, so that no two processes remove, and no new one is taken for it.
                    Ok(other) if os::is_at(&other, &path) => match Found::in_file(&other)? {
                        Found::OfThisRun => path = other_name(&names_from, &mut names),
                        Found::Old => std::fs::remove_file(&path)?,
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

/// What a file is that stands where ours shall be.
enum Found {
    /// Nothing that we wrote: somebody could miss it.
    NoTrace,
    /// A trace whose process is over, or nothing at all.
    Old,
    /// A trace of this process before `exec`, or of a process of this run that had the same ID.
    OfThisRun,
}

impl Found {
    fn in_file(mut file: &File) -> io::Result<Found> {
        let mut begin = Vec::new();
        file.take(FILE_HEAD as u64).read_to_end(&mut begin)?;
        if !begin.is_empty() && !FileHead::is_begin(&begin) {
            return Ok(Found::NoTrace);
        }
        let is_ours = FileHead::decode(&begin).is_ok_and(|head| {
            let (pid, boot) = (Some(u64::from(std::process::id())), os::boot());
            head.header.pid == pid && boot.is_some() && head.header.boot == boot
        });
        // Ids of processes are given again, in a container even the same one each time.
        let start = os::process_start().map(Value::U64);
        let run = std::env::var(RUN_VARIABLE).ok().map(Value::Text);
        file.seek(SeekFrom::Start(0))?;
        let is_same = is_ours
            && Image::read_slots(&mut file).is_ok_and(|(image, _)| {
                [(PROCESS_START, start), (RUN, run)]
                    .iter()
                    .any(|(key, own)| own.is_some() && image.header.meta(key) == own.as_ref())
            });
        Ok(if is_same { Found::OfThisRun } else { Found::Old })
    }
}

/// `trace.pscope` becomes `trace.4711.pscope`, then `trace.4711.2.pscope`; `run.4711.pscope` becomes `run.4711.2.pscope`.
fn other_name(path: &Path, names: &mut u32) -> PathBuf {
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    let id = std::process::id().to_string();
    if name.to_string_lossy().split('.').any(|part| part == id) {
        // The id alone tells nobody apart.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_names_are_told_apart_by_process_and_number() {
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
