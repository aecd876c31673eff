//! Names the traces of earlier runs, which a recorder moves out of the way of a new one.
//!
//! The folder `run.earlier` has the runs that were recorded as `run.pscope`, numbered from 1. Run 3 is `3.pscope`, and
//! its further processes are its [siblings](crate::wire::siblings), such as `3.4711.pscope`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The extension of the folder.
pub const EXTENSION: &str = "earlier";

/// The folder with the earlier runs of the trace `path`.
pub fn folder(path: &Path) -> PathBuf {
    path.with_extension(EXTENSION)
}

/// The files of each earlier run of the trace `path`, by the run's number.
pub fn runs(path: &Path) -> BTreeMap<u64, Vec<PathBuf>> {
    let mut runs: BTreeMap<u64, Vec<PathBuf>> = BTreeMap::new();
    for entry in std::fs::read_dir(folder(path)).into_iter().flatten().flatten() {
        if let Some(number) = entry.file_name().to_str().and_then(number_of_run) {
            runs.entry(number).or_default().push(entry.path());
        }
    }
    runs.values_mut().for_each(|files| files.sort());
    runs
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
