//! Reads what each task of a running program currently holds and waits for.
//!
//! Besides the event log, the recorder keeps this state in a *slot* per task. Reading the slots instead of the log is
//! as fast for a trace of gigabytes as for a short one.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::PathBuf;

use peerscope_format::wire::{FILE_HEAD, FileHead, Image, ReadError};

use super::progress::Progress;
use super::scan::Scan;
use super::{Error, ProblemKind, Reading, Unread, clocks};

/// Returns a trace with the latest wait, the holds and the first event of each live task in `files`.
///
/// Returns `None` if a file is not a native trace or has no slots, like those of older recorders. Lost events and a
/// missing `process.end` are irrelevant here, and are not reported.
///
/// # Errors
/// If a file cannot be read.
pub fn slots(files: &[PathBuf]) -> Result<Option<Reading>, Error> {
    let (mut scan, progress) = (Scan::new(), Progress::new());
    let begins = clocks::begins(files.iter().map(PathBuf::as_path));
    for (path, begin_ns) in files.iter().zip(begins) {
        let failed = |error: ReadError| Error { path: path.clone(), detail: format!("cannot be read: {error}") };
        let mut file = File::open(path).map_err(|error| failed(error.into()))?;
        if !keeps_slots(&mut file) {
            return Ok(None);
        }
        let (mut image, mut problems) = Image::read_slots(&mut file).map_err(failed)?;
        let lost = std::mem::take(&mut image.lost_events);
        // The slots stay valid when events are dropped for lack of space.
        problems.retain(|problem| lost == 0 || problem.offset != peerscope_format::wire::LOST_EVENTS_OFFSET as u64);
        let unread = Unread::new(path.display().to_string(), image, problems, begin_ns);
        scan.image(Unread { is_running: super::files::is_locked(&file), ..unread }, &progress);
    }
    let mut reading = scan.finish(&progress).expect("this read cannot be canceled");
    reading.problems.retain(|problem| problem.kind != ProblemKind::CutOff);
    Ok(Some(reading))
}

fn keeps_slots(file: &mut File) -> bool {
    let mut head = Vec::new();
    let read = file.seek(SeekFrom::Start(0)).and_then(|_| file.by_ref().take(FILE_HEAD as u64).read_to_end(&mut head));
    read.is_ok() && FileHead::decode(&head).is_ok_and(|head| head.is_chained)
}
