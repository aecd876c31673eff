//! Moves the traces of earlier runs out of the way of a new one, and finds them again.
//!
//! The folder `run.earlier` has the runs that were recorded as `run.pscope`, numbered from 1. Run 3 is `3.pscope`, and
//! its further processes are its [siblings](crate::wire::siblings), such as `3.4711.pscope`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::wire::{FILE_HEAD, FileHead};

/// The extension of the folder.
pub const EXTENSION: &str = "earlier";

/// The folder with the earlier runs of the trace `path`.
pub fn folder(path: &Path) -> PathBuf {
    path.with_extension(EXTENSION)
}

/// The files of each earlier run of the trace `path`, by the run's number.
pub fn runs(path: &Path) -> BTreeMap<u64, Vec<PathBuf>> {
    let mut runs: BTreeMap<u64, Vec<PathBuf>> = BTreeMap::new();
    for entry in fs::read_dir(folder(path)).into_iter().flatten().flatten() {
        if let Some(number) = entry.file_name().to_str().and_then(number_of_run) {
            runs.entry(number).or_default().push(entry.path());
        }
    }
    runs.values_mut().for_each(|files| files.sort());
    runs
}

/// Moves the trace `path`, and those of its `siblings` that a recorder has named. Returns the new path.
///
/// # Errors
/// If the folder cannot be created, or a file cannot be moved.
pub fn move_run(path: &Path, siblings: &[PathBuf]) -> io::Result<PathBuf> {
    let folder = folder(path);
    fs::create_dir_all(&folder)?;
    let number = runs(path).last_key_value().map_or(1, |(last, _)| last.saturating_add(1));
    for sibling in siblings {
        if let Some(suffix) = suffix_of_process(path, sibling) {
            fs::rename(sibling, folder.join(format!("{number}.{suffix}.pscope")))?;
        }
    }
    // This comes last, because another process may begin the new run as soon as the path is free.
    let moved = folder.join(format!("{number}.pscope"));
    fs::rename(path, &moved)?;
    Ok(moved)
}

/// Returns `4711.2` for `run.4711.2.pscope`, if process 4711 wrote it. A user may number traces too.
fn suffix_of_process(path: &Path, sibling: &Path) -> Option<String> {
    let mut head = Vec::new();
    File::open(sibling).ok()?.take(FILE_HEAD as u64).read_to_end(&mut head).ok()?;
    let id = FileHead::decode(&head).ok()?.header.pid?.to_string();
    let name = if path.extension().is_some() { sibling.file_stem() } else { sibling.file_name() };
    let suffix = name?.to_string_lossy().strip_prefix(&*path.file_stem()?.to_string_lossy())?.to_owned();
    suffix.split('.').any(|part| part == id).then(|| suffix.trim_start_matches('.').to_owned())
}

fn number_of_run(name: &str) -> Option<u64> {
    let mut numbers = name.strip_suffix(".pscope")?.split('.').map(|number| number.parse().ok());
    let run = numbers.next()?;
    run.filter(|_| numbers.all(|number| number.is_some()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_names_of_numbers_are_runs() {
        let names = ["3.pscope", "12.4711.2.pscope", "3.crash.pscope", "crash.pscope", "3.jsonl"];
        assert_eq!(names.map(super::number_of_run), [Some(3), Some(12), None, None, None]);
    }
}
