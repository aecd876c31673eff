//! Moves the traces of a run that has ended into the folder of [earlier runs](peerscope_format::earlier).

use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_format::earlier;

use crate::recording::recorder::os;

/// The latest runs are kept whatever their size, so that a crash outlasts the restarts that follow it.
const ALWAYS_KEPT: usize = 5;
/// Older runs are deleted while the folder is larger than this, so that a server in a crash loop cannot fill the disk.
const MAX_BYTES: u64 = 1 << 30;

/// Moves the run of the trace `path`, and makes room in the folder.
pub(super) fn move_run(path: &Path, siblings: &[PathBuf]) -> io::Result<()> {
    earlier::move_run(path, siblings)?;
    prune(path, MAX_BYTES);
    Ok(())
}

/// Deletes the oldest runs until the rest fit in `max_bytes`, and says so.
fn prune(path: &Path, max_bytes: u64) {
    let size = |file: &PathBuf| file.metadata().map_or(0, |file| file.len());
    let runs = earlier::runs(path);
    let mut total: u64 = runs.values().flatten().map(size).sum();
    for files in runs.values().take(runs.len().saturating_sub(ALWAYS_KEPT)) {
        if total <= max_bytes {
            break;
        }
        total = total.saturating_sub(files.iter().map(size).sum());
        for file in files.iter().filter(|file| fs::remove_file(file).is_ok()) {
            os::warn(format_args!("deleted {}: the earlier runs take more than 1 GiB", file.display()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_runs_of_a_full_folder_are_deleted() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("run.pscope");
        for _ in 0..11 {
            fs::write(&path, [0; 10]).unwrap();
            move_run(&path, &[]).unwrap();
        }
        let notes = earlier::folder(&path).join("notes.txt");
        fs::write(&notes, [0; 1000]).unwrap();
        for (max_bytes, oldest) in [(110, 1), (80, 4), (0, 7)] {
            prune(&path, max_bytes);
            assert!(earlier::runs(&path).into_keys().eq(oldest..=11), "{max_bytes}");
        }
        assert!(notes.exists());
    }
}
