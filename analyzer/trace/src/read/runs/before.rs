//! Finds the processes that ran before a restart.
//!
//! When a process starts and no other is alive, its recorder cannot know yet whether it restarts a peer. It moves the old
//! traces among the [earlier runs](earlier). They are candidates for the same run if a peer then restores its state.

use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use peerscope_format::earlier;
use peerscope_format::header::TraceHeader;

use super::split::has_same_mark;
use super::starts::Starts;
use super::{FAR_APART_S, seconds};
use crate::model::Trace;
use crate::read::{clocks, read};

/// The files of the earlier runs that `trace` may continue.
pub(super) fn candidates(trace: &Trace) -> Vec<PathBuf> {
    let mut sources = trace.sources().iter().map(|source| (earlier::runs(Path::new(&source.name)), &source.header));
    let Some((mut runs, header)) = sources.find(|(runs, _)| !runs.is_empty()) else { return Vec::new() };
    let mut files = Vec::new();
    let mut next = Starts::new(trace).lacks_beginning.then(|| header.clone());
    while let Some(header) = next
        && let Some((_, run)) = runs.pop_last()
        && run.iter().any(|file| may_precede(file, &header))
        && let Ok((trace, _)) = read(&run)
    {
        let first = trace.sources().iter().min_by_key(|source| source.begin_ns);
        next = first.filter(|_| Starts::new(&trace).lacks_beginning).map(|source| source.header.clone());
        files.extend(run);
    }
    files
}

/// Whether the process of `file` may have ended shortly before that of `next` began, in the same run.
fn may_precede(file: &Path, next: &TraceHeader) -> bool {
    let Some(header) = clocks::header(file) else { return false };
    let modified = file.metadata().and_then(|file| file.modified()).ok();
    let ended = modified.and_then(|at| i64::try_from(at.duration_since(UNIX_EPOCH).ok()?.as_secs()).ok());
    let pause = next.start.as_deref().and_then(seconds).zip(ended).map(|(began, ended)| began - ended);
    // No clock orders the events of two boots.
    let has_same_clock = header.boot == next.boot;
    has_same_clock && has_same_mark(&header, next) != Some(false) && pause.is_none_or(|pause| pause <= FAR_APART_S)
}
