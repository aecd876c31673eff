//! Finds the run that a user means by one path.
//!
//! Processes that are all given `run.pscope` write several files, and the name stands for all of them. A folder may
//! hold several runs, and then stands for the latest.

use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_format::header::{StopReason, TraceHeader};
use peerscope_format::wire::{FILE_HEAD, FileHead, siblings};
use peerscope_import::Rule;

use super::split::{self, MARKS, Unrelated};
use super::{FAR_APART_S, enumerate};
use crate::model::Trace;
use crate::read::{Error, Outline, Progress, Reading, clocks, files, open_with};
use crate::text::count;

/// The most files beside a trace whose headers are compared with its own.
const MAX_NEIGHBORS: usize = 200;

/// The run that a user means, and those that were left out.
#[non_exhaustive]
pub struct Meant {
    /// The run. Its notes say which files were added or left out.
    pub reading: Reading,
    /// If the path is a folder with several runs: the files of each, the earliest run first.
    pub runs: Vec<Vec<PathBuf>>,
}

/// As [`open_with`], but a single path stands for one whole run.
///
/// # Errors
/// As [`open_with`].
pub fn open_meant(
    paths: &[PathBuf],
    rules: &[Rule],
    progress: &Progress,
    outlined: Option<&mut dyn FnMut(Outline)>,
) -> Result<Meant, Error> {
    let [path] = paths else {
        return Ok(Meant { reading: open_with(paths, rules, progress, outlined)?, runs: Vec::new() });
    };
    if path.is_dir() {
        let mut reading = open_with(paths, rules, progress, outlined)?;
        let mut runs = runs_of(&reading.trace, Unrelated::SameRun);
        match &runs[..] {
            [_, .., latest] => {
                drop(reading);
                reading = open_with(latest, rules, progress, None)?;
                let runs = count(runs.len(), "run");
                reading.notes.push(format!(
                    "{}: holds {runs}; read only the latest: {}",
                    path.display(),
                    names(latest)
                ));
            }
            _ => runs.clear(),
        }
        return Ok(Meant { reading, runs });
    }

    let family = family(path);
    let mut reading = open_with(&family, rules, progress, outlined)?;
    let mut own = family.clone();
    let mut is_latest = true;
    if family.len() > 1 {
        let runs = runs_of(&reading.trace, Unrelated::NextRun);
        is_latest = runs.last().is_none_or(|latest| latest.contains(path));
        own.retain(|file| runs.iter().any(|run| run.contains(path) && run.contains(file)));
    }
    if own.len() < family.len() && !own.is_empty() {
        drop(reading);
        reading = open_with(&own, rules, progress, None)?;
        let skipped = count(family.len() - own.len(), "file");
        let which =
            if is_latest { "earlier runs" } else { "other runs, of which one is newer; pass the folder for it" };
        reading.notes.push(format!("{}: skipped {skipped} of {which}", path.display()));
    }
    match &own[..] {
        [_, others @ ..] if !others.is_empty() => {
            let processes = if others.len() == 1 { "another process" } else { "the other processes" };
            reading.notes.push(format!("{}: also read {processes} of its run: {}", path.display(), names(others)));
        }
        _ => reading.notes.extend(others_of_its_run(path)),
    }
    Ok(Meant { reading, runs: Vec::new() })
}

/// The files of each run in `trace`, the earliest run first.
fn runs_of(trace: &Trace, unrelated: Unrelated) -> Vec<Vec<PathBuf>> {
    if trace.sources().len() < 2 {
        return vec![trace.sources().iter().map(|source| PathBuf::from(&source.name)).collect()];
    }
    let files = |mut run: Vec<_>| {
        run.sort();
        run.into_iter().map(|source| PathBuf::from(&trace.source(source).name)).collect()
    };
    split::runs(trace, unrelated).into_iter().map(files).collect()
}

/// The runs among the `files` of one folder, the earliest first. This reads all of their events.
pub(in crate::read) fn runs_among(files: &[PathBuf]) -> Option<Vec<Vec<PathBuf>>> {
    let (trace, _) = crate::read::read(files).ok()?;
    Some(runs_of(&trace, Unrelated::SameRun))
}

/// The files that [`open_meant`] reads for the file `path`. If it has siblings, this reads all of their events.
pub(in crate::read) fn run_of_file(path: &Path) -> Vec<PathBuf> {
    let family = family(path);
    let trace = (family.len() > 1).then(|| crate::read::read(&family).ok()).flatten();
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

/// Whether both traces have the same mark of a run; `None` if neither has one.
fn has_same_mark(one: &TraceHeader, other: &TraceHeader) -> Option<bool> {
    let marks = MARKS.map(|key| (one.meta(key), other.meta(key)));
    let is_marked = marks.iter().any(|(one, other)| one.is_some() || other.is_some());
    is_marked.then(|| marks.iter().any(|(one, other)| one.is_some() && one == other))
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
    let why = if MARKS.iter().any(|key| own.meta(key).is_some()) { "of the same run" } else { "from the same time" };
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
