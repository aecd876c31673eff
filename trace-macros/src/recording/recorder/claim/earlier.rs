//! Moves the traces of a run that has ended into the folder of [earlier runs](peerscope_format::earlier).

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use peerscope_format::earlier;
use peerscope_format::wire::{FILE_HEAD, FileHead};

use crate::recording::recorder::os;

/// The latest runs are kept whatever their size, so that a crash outlasts the restarts that follow it.
const ALWAYS_KEPT: usize = 5;
/// Older runs are deleted while the folder is larger than this, so that a server in a crash loop cannot fill the disk.
const MAX_BYTES: u64 = 1 << 30;

/// Moves the trace `path`, and those of its `siblings` that a recorder has named.
pub(super) fn move_run(path: &Path, siblings: &[PathBuf]) -> io::Result<()> {
    let folder = earlier::folder(path);
    fs::create_dir_all(&folder)?;
    let number = earlier::runs(path).last_key_value().map_or(1, |(last, _)| last.saturating_add(1));
    for sibling in siblings {
        if let Some(suffix) = suffix_of_process(path, sibling) {
            fs::rename(sibling, folder.join(format!("{number}.{suffix}.pscope")))?;
        }
    }
    // This comes last, because another process may begin the new run as soon as the path is free.
    fs::rename(path, folder.join(format!("{number}.pscope")))?;
    prune(path, MAX_BYTES);
    Ok(())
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
