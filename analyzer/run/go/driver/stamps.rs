//! Gives the files that a simulated Go program has written a real time again. Their virtual time is in the future, which
//! would confuse `make`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::place::Place;

pub(super) const VARIABLE: &str = "PEERSCOPE_STAMPED";

/// Returns the file in which the simulator lists those paths.
pub(super) fn list(place: &Place) -> PathBuf {
    super::races::log_prefix(place).with_file_name(format!(".stamped-{}", std::process::id()))
}

pub fn restore(place: &Place) {
    let Ok(paths) = fs::read(list(place)) else { return };
    let _ = fs::remove_file(list(place));
    for path in BTreeSet::from_iter(String::from_utf8_lossy(&paths).split_terminator('\0')) {
        restore_below(Path::new(path));
    }
}

/// A file keeps its time when it is renamed, so the entries of a directory are checked too.
fn restore_below(path: &Path) {
    let Ok(metadata) = path.symlink_metadata() else { return };
    let now = SystemTime::now();
    if (metadata.is_file() || metadata.is_dir()) && metadata.modified().is_ok_and(|time| time > now) {
        let _ =
            File::open(path).and_then(|file| file.set_times(fs::FileTimes::new().set_modified(now).set_accessed(now)));
        fs::read_dir(path).into_iter().flatten().flatten().for_each(|entry| restore_below(&entry.path()));
    }
}
