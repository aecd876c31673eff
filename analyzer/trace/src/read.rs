//! Reads trace files and merges them into one trace.
//!
//! No other part of the analysis reads trace files. Damaged or missing data is returned as a [`Problem`] along with the
//! trace; an [`Error`] means that no trace could be read.

mod align;
mod clocks;
mod clusters;
mod content;
mod decode;
mod files;
mod follow;
mod freed;
mod gaps;
mod growth;
mod import;
mod listing;
mod lives;
mod merge;
mod of_test;
mod outline;
mod parts;
pub mod pinned;
mod problem;
mod progress;
mod runs;
mod scan;
mod slots;
mod tail;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use peerscope_format::wire::{self, Image};
pub use peerscope_import::Rule;

pub use self::content::as_utf8;
use self::files::{Input, inputs};
pub use self::files::{is_being_written, is_same_file};
pub use self::follow::{Follow, Writers};
pub use self::growth::{Grown, Growth};
use self::import::Siblings;
pub use self::import::stream::Stream;
pub use self::listing::{RunFiles, list_runs};
pub use self::of_test::{OfTest, Own};
pub use self::outline::Outline;
pub use self::outline::outline_of_images;
pub use self::problem::{Error, Problem, ProblemKind};
pub use self::progress::{Progress, Stage};
pub use self::runs::logs::with_logs;
pub use self::runs::meant::{Meant, files_at, may_restart, open_meant, others_of_its_run};
use self::scan::Scan;
pub use self::slots::slots;
use crate::model::Trace;

/// A trace with the diagnostics from reading it.
#[derive(Debug)]
pub struct Reading {
    /// The events of all files.
    pub trace: Trace,
    /// Damaged or missing data.
    pub problems: Vec<Problem>,
    /// Notes for the user that do not affect the analysis.
    pub notes: Vec<String>,
}

/// A file that is loaded into memory, but whose events have not been decoded yet.
struct Unread {
    name: String,
    /// Its contents, with timestamps shifted to count from the start of the first file.
    image: Image,
    /// The problems found while loading it.
    problems: Vec<wire::Problem>,
    /// When its clock began, in ns after that of the first file.
    begin_ns: u64,
    /// Whether its process is still recording.
    is_running: bool,
}

impl Unread {
    fn new(name: String, mut image: Image, problems: Vec<wire::Problem>, begin_ns: u64) -> Unread {
        clocks::shift(&mut image, begin_ns);
        Unread { name, image, problems, begin_ns, is_running: false }
    }
}

/// Reads files and directories as one run.
///
/// # Errors
/// If a path is unreadable or is not a trace. Damage within a trace is returned as a [`Problem`].
pub fn read(paths: &[PathBuf]) -> Result<(Trace, Vec<Problem>), Error> {
    open(paths).map(|Reading { trace, problems, .. }| (trace, problems))
}

/// As [`read`], and also returns notes. Each file is read once. A file in a directory that is not a trace is a [`Problem`].
///
/// # Errors
/// If a named file is unreadable or is not a trace, or a directory contains no trace.
pub fn open(paths: &[PathBuf]) -> Result<Reading, Error> {
    open_watched(paths, &Progress::new())
}

/// As [`open`], but other threads can watch and cancel the read through `progress`.
///
/// # Errors
/// As [`open`], and if the read was canceled ([`Progress::is_stopped`]).
pub fn open_watched(paths: &[PathBuf], progress: &Progress) -> Result<Reading, Error> {
    open_with(paths, &[], progress, None)
}

/// As [`open_watched`], but for a long run also passes a preview to `outlined`. That happens as soon as all files are
/// in memory, long before their events are ordered.
///
/// # Errors
/// As [`open_watched`].
pub fn open_outlined(
    paths: &[PathBuf],
    progress: &Progress,
    outlined: &mut dyn FnMut(Outline),
) -> Result<Reading, Error> {
    open_with(paths, &[], progress, Some(outlined))
}

/// Like [`open_outlined`], with the `rules` that map log lines to events. The path `-` is standard input.
///
/// # Errors
/// As [`open_watched`].
pub fn open_with(
    paths: &[PathBuf],
    rules: &[Rule],
    progress: &Progress,
    outlined: Option<&mut dyn FnMut(Outline)>,
) -> Result<Reading, Error> {
    let (inputs, mut notes) = inputs(paths, files::EXTENSIONS)?;
    let stopped = || Error { path: paths.first().cloned().unwrap_or_default(), detail: "reading was canceled".into() };
    // Each byte counts twice: once when it is loaded, and once when it is decoded.
    let sizes: Vec<u64> = inputs.iter().map(|input| input.path.metadata().map_or(0, |file| file.len())).collect();
    progress.begin(Stage::Reading, sizes.iter().sum::<u64>().saturating_mul(2));
    let mut before = 0_u64;
    let mut scan = Scan::new();
    let mut unusable: Vec<Error> = Vec::new();
    let mut empty: Vec<Error> = Vec::new();
    let mut files = Vec::new();
    let all = Siblings::new(inputs.iter().map(|input| input.path.clone()).collect());
    for (input, size) in inputs.into_iter().zip(sizes) {
        match import::import(&input.path, &all, rules, progress) {
            _ if progress.is_stopped() => return Err(stopped()),
            Ok(file) => files.push((input, file)),
            Err(error) if input.by_folder => unusable.push(error),
            Err(error) if error.detail == import::EMPTY => empty.push(error),
            Err(error) => return Err(error),
        }
        before = before.saturating_add(size);
        progress.reach(before);
    }
    // A node may have logged nothing, but a trace always has a header.
    let are_logs = !files.is_empty() && files.iter().all(|(_, file)| file.is_foreign);
    for error in empty {
        if !are_logs {
            return Err(error);
        }
        notes.push(format!("{}: skipped an empty file", error.path.display()));
    }
    let has_trace = files.iter().any(|(input, file)| input.by_folder && !file.is_foreign);
    files.retain(|(Input { path, by_folder }, file)| {
        let is_captured_output = has_trace && *by_folder && file.is_foreign;
        if is_captured_output {
            notes.push(format!("{}: skipped a log next to traces; pass it by name to include it", path.display()));
        }
        !is_captured_output
    });
    notes.extend(import::notes(files.iter().map(|(input, file)| (input.path.as_path(), file))));
    notes.extend(clusters::separate(files.iter_mut().map(|(_, file)| file)));
    let has_clocks = |image: &Image| image.header.meta("imported") == Some(&peerscope_import::VECTOR_CLOCKS.into());
    let are_vector_clocks = files.iter().all(|(_, file)| has_clocks(&file.image));
    let starts = clocks::begins_of_headers(files.iter().map(|(_, file)| &file.image.header));
    let offsets = parts::offsets(&Vec::from_iter(files.iter().map(|(_, file)| &file.image)));
    let begins = std::iter::zip(starts, offsets).map(|(begin, offset)| begin.saturating_add(offset));
    let unread: Vec<_> = std::iter::zip(files, begins)
        .map(|((input, file), begin_ns)| {
            // Opening a pipe again would block.
            let is_running = input.path.is_file() && is_being_written(&input.path);
            Unread { is_running, ..Unread::new(input.path.display().to_string(), file.image, file.problems, begin_ns) }
        })
        .collect();
    if unread.is_empty() && !unusable.is_empty() {
        let mut first = unusable.swap_remove(0);
        if !unusable.is_empty() {
            first.detail.push_str(&format!("; and {} similar", unusable.len()));
        }
        return Err(first);
    }
    if let Some(outlined) = outlined
        && let Some(outline) = outline::outline(&unread, progress)
    {
        outlined(outline);
    }
    unread.into_iter().for_each(|file| scan.image(file, progress));
    let mut reading = scan.finish(progress).ok_or_else(stopped)?;
    reading.problems.extend(unusable.into_iter().map(|error| Problem {
        source: None,
        kind: ProblemKind::Unreadable,
        offset: None,
        detail: format!("{error}; file skipped"),
    }));
    // The importer has ordered those files already, and may have invented their times.
    if !are_vector_clocks {
        notes.append(&mut reading.notes);
    }
    reading.notes = notes;
    Ok(reading)
}

/// Expands `paths` to a list of distinct files. Also returns notes about files that were given more than once.
///
/// # Errors
/// If a folder cannot be listed, or has no trace file.
pub fn files(paths: &[PathBuf]) -> Result<(Vec<PathBuf>, Vec<String>), Error> {
    let (inputs, notes) = inputs(paths, files::EXTENSIONS)?;
    Ok((inputs.into_iter().map(|input| input.path).collect(), notes))
}

/// Loads one file of any supported format, without building a trace from its events.
///
/// # Errors
/// If the file cannot be read or is not a trace.
pub fn image(path: &Path) -> Result<(Image, Vec<wire::Problem>), Error> {
    image_with(path, &[]).map(|(image, problems, _)| (image, problems))
}

/// Like [`image`], with the `rules` that map log lines to events. Also returns notes for the user.
///
/// # Errors
/// As [`image`].
pub fn image_with(path: &Path, rules: &[Rule]) -> Result<(Image, Vec<wire::Problem>, Vec<String>), Error> {
    import::import(path, &Siblings::default(), rules, &Progress::new())
        .map(|file| (file.image, file.problems, file.notes))
}

/// Builds a trace from files that are already in memory. Each image comes with its file name.
pub fn from_images(images: impl IntoIterator<Item = (String, Image)>) -> (Trace, Vec<Problem>) {
    let images: Vec<(String, Image)> = images.into_iter().collect();
    let begins = clocks::begins_of_headers(images.iter().map(|(_, image)| &image.header));
    let files = images.into_iter().zip(begins);
    let files = files.map(|((name, image), begin_ns)| Unread::new(name, image, Vec::new(), begin_ns));
    let Reading { trace, problems, .. } = gathered(Scan::new(), files);
    (trace, problems)
}

fn gathered(mut scan: Scan, files: impl Iterator<Item = Unread>) -> Reading {
    let progress = Progress::new();
    files.for_each(|file| scan.image(file, &progress));
    scan.finish(&progress).expect("this read cannot be canceled")
}
