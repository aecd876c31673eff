//! Finds the run that a user means by one path.
//!
//! Processes that are all given `run.pscope` write several files, and the name stands for all of them. A folder may
//! hold several runs, and then stands for the latest.

use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_format::earlier;
use peerscope_format::header::{StopReason, TraceHeader};
use peerscope_format::wire::{FILE_HEAD, FileHead, siblings};
use peerscope_import::Rule;

use super::split::{self, Unrelated, has_same_mark, is_marked};
use super::{FAR_APART_S, apart, before, enumerate};
use crate::model::{SourceId, Trace};
use crate::read::{Error, Outline, ProblemKind, Progress, Reading, clocks, files, open_with, read, with_logs};
use crate::text::count;

/// The most files beside a trace whose headers are compared with its own.
const MAX_NEIGHBORS: usize = 200;

/// The run that a user means, and those that were left out.
pub struct Meant {
    /// The run. Its notes say which files were added or left out.
    pub reading: Reading,
    /// If the paths stand for several runs, which must be checked apart: the files of each, the earliest run first.
    pub runs: Vec<Vec<PathBuf>>,
}

/// As [`open_with`], but a single path stands for one whole run, and a folder without traces for its logs.
///
/// # Errors
/// As [`open_with`].
pub fn open_meant(
    paths: &[PathBuf],
    rules: &[Rule],
    progress: &Progress,
    outlined: Option<&mut dyn FnMut(Outline)>,
) -> Result<Meant, Error> {
    let mut notes = Vec::new();
    let files = with_logs(paths, rules, &mut notes);
    let single = if files == paths { paths } else { &[] };
    let [path] = single else {
        let mut reading = open_with(&files, rules, progress, outlined)?;
        reading.notes.extend(notes);
        let runs = match looks_like_several_runs(&reading) {
            true => runs_to_check(&reading, split::runs(&reading.trace, Unrelated::SameRun)),
            false => Vec::new(),
        };
        return Ok(Meant { reading, runs });
    };
    let is_folder = path.is_dir();
    let given = if is_folder { paths.to_vec() } else { family(path) };
    let mut reading = open_with(&given, rules, progress, outlined)?;
    let moved = before::candidates(&reading.trace);
    if !moved.is_empty() {
        drop(reading);
        reading = open_with(&[&given[..], &moved].concat(), rules, progress, None)?;
    }

    let trace = &reading.trace;
    let mut runs = split::runs(trace, if is_folder { Unrelated::SameRun } else { Unrelated::NextRun });
    runs.retain(|run| paths_of(trace, run).iter().any(|file| !moved.contains(file)));
    let latest = runs.len().saturating_sub(1);
    let index = runs.iter().position(|run| paths_of(trace, run).contains(path)).unwrap_or(latest);
    let own = runs.get(index).map(|run| paths_of(trace, run)).unwrap_or_default();
    if runs.len() > 1 && is_folder {
        notes.push(format!("holds {}; read only the latest: {}", count(runs.len(), "run"), names(&own)));
    } else if runs.len() > 1 {
        let skipped = count(given.iter().filter(|file| !own.contains(file)).count(), "file");
        let which =
            if index == latest { "earlier runs" } else { "other runs, of which one is newer; pass the folder for it" };
        notes.push(format!("skipped {skipped} of {which}"));
        // Without a mark, nothing ties the other files to this one. They are left from some earlier time.
        if !clocks::header(path).is_some_and(|header| is_marked(&header)) {
            runs = vec![runs.swap_remove(index)];
        }
    }
    let runs = runs_to_check(&reading, runs);
    if own.len() < trace.sources().len() {
        // A file that could not be read may be of any run.
        let mut unreadable = std::mem::take(&mut reading.problems);
        unreadable.retain(|problem| problem.kind == ProblemKind::Unreadable);
        drop(reading);
        reading = open_with(&own, rules, progress, None)?;
        reading.problems.extend(unreadable);
    }

    let (restarted, others): (Vec<_>, Vec<_>) =
        own.into_iter().filter(|file| file != path).partition(|file| moved.contains(file));
    if let Some(folder) = restarted.first().and_then(|file| file.parent()) {
        notes.push(format!("a peer restarts; also read {} in {}", names(&restarted), folder.display()));
    }
    if !is_folder {
        if others.is_empty() {
            reading.notes.extend(others_of_its_run(path));
        } else {
            let processes = if others.len() == 1 { "another process" } else { "the other processes" };
            notes.push(format!("also read {processes} of its run: {}", names(&others)));
        }
        let unread = earlier::runs(path).into_values().filter(|run| !restarted.contains(&run[0])).count();
        if unread > 0 {
            notes.push(format!("did not read {} in {}", count(unread, "earlier run"), earlier::folder(path).display()));
        }
    }
    reading.notes.extend(notes.iter().map(|note| format!("{}: {note}", path.display())));
    Ok(Meant { reading, runs })
}

fn looks_like_several_runs(reading: &Reading) -> bool {
    reading.problems.iter().any(|problem| problem.kind == ProblemKind::Unrelated)
}

/// The value of [`Meant::runs`], from the `runs` that the times of the processes show.
fn runs_to_check(reading: &Reading, mut runs: Vec<Vec<SourceId>>) -> Vec<Vec<PathBuf>> {
    if looks_like_several_runs(reading) {
        runs = apart::divide(&reading.trace, &runs);
    }
    if runs.len() < 2 {
        return Vec::new();
    }
    runs.iter().map(|run| paths_of(&reading.trace, run)).collect()
}

fn paths_of(trace: &Trace, run: &[SourceId]) -> Vec<PathBuf> {
    let mut run = run.to_vec();
    run.sort();
    run.into_iter().map(|source| PathBuf::from(&trace.source(source).name)).collect()
}

/// The files of each run in `trace`, the earliest run first.
fn runs_of(trace: &Trace, unrelated: Unrelated) -> Vec<Vec<PathBuf>> {
    split::runs(trace, unrelated).iter().map(|run| paths_of(trace, run)).collect()
}

/// The runs among the `files` of one folder, the earliest first. This reads all of their events.
pub(in crate::read) fn runs_among(files: &[PathBuf]) -> Option<Vec<Vec<PathBuf>>> {
    let (trace, _) = read(files).ok()?;
    Some(runs_of(&trace, Unrelated::SameRun))
}

/// The files that [`open_meant`] reads for the file `path`. If it has siblings or earlier runs, this reads their events.
pub(in crate::read) fn run_of_file(path: &Path) -> Vec<PathBuf> {
    let mut files = family(path);
    if earlier::folder(path).is_dir()
        && let Ok((trace, _)) = read(&files)
    {
        files.extend(before::candidates(&trace));
    }
    run_with(path, &files)
}

/// Those of `files` that are of the same run as `path`.
pub(in crate::read) fn run_with(path: &Path, files: &[PathBuf]) -> Vec<PathBuf> {
    let trace = (files.len() > 1).then(|| read(files).ok()).flatten();
    let runs = trace.map(|(trace, _)| runs_of(&trace, Unrelated::NextRun)).unwrap_or_default();
    runs.into_iter().find(|run| run.iter().any(|file| file == path)).unwrap_or_else(|| vec![path.to_owned()])
}

/// The native trace `path`, followed by the traces of other processes that may have been given the same path in its run.
fn family(path: &Path) -> Vec<PathBuf> {
    let mut family = vec![path.to_owned()];
    let others = if head(path).is_some() { siblings(path) } else { Vec::new() };
    if others.is_empty() {
        return family;
    }
    let Some(own) = clocks::header(path) else { return family };
    let began = path.metadata().and_then(|file| file.created()).ok();
    let long_ago = began.and_then(|began| began.checked_sub(Duration::from_secs(FAR_APART_S.unsigned_abs())));
    for other in others {
        let Some(header) = clocks::header(&other) else { continue };
        // A user may number traces too, as in `run.1.pscope`.
        let id = header.pid.map(|id| id.to_string());
        let has_own_id = other.to_string_lossy().split('.').any(|part| Some(part) == id.as_deref());
        let is_stale = other.metadata().and_then(|file| file.modified()).is_ok_and(|at| Some(at) < long_ago);
        if has_own_id && has_same_mark(&own, &header).unwrap_or(!is_stale || files::is_being_written(&other)) {
            family.push(other);
        }
    }
    family
}

/// Returns a note that names the other processes of its run, if the native trace `path` has any beside it.
pub fn others_of_its_run(path: &Path) -> Option<String> {
    head(path)?;
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut others = files::in_folder(folder, &["pscope"]).ok()?;
    others.retain(|other| !files::is_same_file(other, path));
    others.truncate(MAX_NEIGHBORS);
    let own = others.first().and_then(|_| clocks::header(path))?;
    others.retain(|other| {
        let Some(header) = clocks::header(other) else { return false };
        // A copy of the trace is no other process.
        header.pid != own.pid && has_same_mark(&own, &header).unwrap_or_else(|| overlap(&own, &header))
    });
    if others.is_empty() {
        return None;
    }
    let traces = count(others.len(), "trace");
    let why = if is_marked(&own) { "of the same run" } else { "from the same time" };
    let path = path.display();
    let folder = folder.display();
    Some(format!("{path}: did not read {traces} {why}: {}; to read them too, pass `{folder}`", names(&others)))
}

/// Whether the censuses show that both processes were alive at the same time.
fn overlap(one: &TraceHeader, other: &TraceHeader) -> bool {
    let lifetime = |header: &TraceHeader| {
        let (boot, begin) = clocks::moment(header)?;
        let length = header.census().map_or(0, |census| census.at_ns);
        Some((boot, begin, begin.saturating_add(length)))
    };
    let Some(((boot, begin, end), (other_boot, other_begin, other_end))) = lifetime(one).zip(lifetime(other)) else {
        return false;
    };
    boot == other_boot && begin <= other_end && other_begin <= end
}

/// The files that processes may be recording at `path`, which is a folder or the name that they were all given.
pub fn files_at(path: &Path) -> Vec<PathBuf> {
    match path.is_dir() {
        // A folder without traces is not an error, because they may appear later.
        true => files::in_folder(path, files::EXTENSIONS).unwrap_or_default(),
        false => family(path),
    }
}

/// Whether a process may still join the run at `path`, although all have ended. That is not to be expected of a single
/// program that has exited by itself, or of a run that a supervisor has stopped.
pub fn may_restart(path: &Path) -> bool {
    let heads: Vec<FileHead> = files_at(path).iter().filter_map(|file| head(file)).collect();
    let was_stopped = |head: &FileHead| head.header.stopped().is_some_and(|it| it.why != StopReason::Observed);
    let was_killed = |head: &FileHead| head.chunks.is_none();
    !heads.iter().any(was_stopped) && (heads.len() > 1 || heads.iter().any(was_killed))
}

/// The head of a native trace.
fn head(path: &Path) -> Option<FileHead> {
    use std::io::Read;
    // Reading from a pipe would use up its bytes.
    if !path.is_file() {
        return None;
    }
    let mut bytes = Vec::new();
    std::fs::File::open(path).ok()?.take(FILE_HEAD as u64).read_to_end(&mut bytes).ok()?;
    FileHead::decode(&bytes).ok()
}

fn names(files: &[PathBuf]) -> String {
    let name = |file: &PathBuf| file.file_name().unwrap_or_default().display().to_string();
    enumerate(&files.iter().map(name).collect::<Vec<_>>())
}
