//! Builds the stuck report (the wait-for graph) of programs that are still running.

use std::path::{Path, PathBuf};

use peerscope_report::labels;
use peerscope_report::report::stuck::{Evidence, StuckReport};
use peerscope_trace::model::Source;
use peerscope_trace::read::{self, Reading};

use super::os;

/// Returns the stuck report of the programs that write `files`, or `None` if they have not started recording.
///
/// # Errors
/// Returns a message if the files cannot be read.
pub fn report(files: &[PathBuf]) -> Result<Option<StuckReport>, String> {
    const ATTEMPTS: usize = 4;
    if files.is_empty() {
        return Ok(None);
    }
    let with_events = !is_large(files);
    let mut report = snapshot(files, with_events)?;
    // Threads are read one after the other, so a hang counts once a second snapshot confirms it.
    for _ in 1..ATTEMPTS {
        if !report.may_hang() {
            break;
        }
        let again = snapshot(files, with_events)?;
        if again.confirms(&report) {
            break;
        }
        report = again;
    }
    Ok(Some(report))
}

/// Whether reading all events would take a noticeable time.
pub(crate) fn is_large(files: &[PathBuf]) -> bool {
    const LARGE: u64 = 16 << 20;
    files.iter().filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum::<u64>() > LARGE
}

/// Reads the events if they are wanted and none is lost, otherwise the slots if the files have them.
fn reading(files: &[PathBuf], with_events: bool) -> Result<(Reading, Evidence), String> {
    let slots = || Some((read::slots(files).ok()??, Evidence::Slots));
    if !with_events && let Some(slots) = slots() {
        return Ok(slots);
    }
    let events = read::open(files).map_err(|error| error.to_string())?;
    let is_incomplete = events.trace.sources().iter().any(|source| source.lost_events > 0);
    Ok(is_incomplete.then(slots).flatten().unwrap_or((events, Evidence::Events)))
}

/// The IDs of the processes that write `files`, as each process sees its own ID. In a container, that differs from
/// ours.
pub fn processes(files: &[PathBuf]) -> Vec<os::ProcessId> {
    let Ok((reading, _)) = reading(files, false) else { return Vec::new() };
    let ids = reading.trace.sources().iter().filter_map(|source| source.header.pid);
    ids.filter_map(|id| id.try_into().ok()).collect()
}

/// One unconfirmed report on the running programs.
pub fn snapshot(files: &[PathBuf], with_events: bool) -> Result<StuckReport, String> {
    let clock = os::monotonic_ns();
    let (Reading { mut trace, problems, .. }, evidence) = reading(files, with_events)?;
    clock.into_iter().for_each(|clock| trace.observe(clock));
    labels::attach(&mut trace, Path::new("."));
    let now: Vec<_> = trace.sources().iter().map(Source::stopped_ns).collect();
    Ok(StuckReport::live(&trace, &problems, &now, evidence))
}
