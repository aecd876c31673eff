//! The contents that source files had when a search built them. Whatever quotes or locates a line asks here first, so an
//! edit during the search changes neither its report nor its saved failures.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use crate::parallel::lock;

/// By canonical path. A file stays until the process ends, because reports are written after the search.
static FILES: Mutex<BTreeMap<PathBuf, Pinned>> = Mutex::new(BTreeMap::new());

struct Pinned {
    content: Arc<[u8]>,
    /// Whether the search that has built it is still running.
    is_in_use: bool,
    /// Whether an earlier test command of the same script has built another version.
    is_ambiguous: bool,
}

/// Pins the file with this canonical path. Returns whether that replaces another version.
pub fn insert(path: &Path, content: &Arc<[u8]>) -> bool {
    let mut files = lock(&FILES);
    let differs = files.get(path).is_some_and(|earlier| earlier.content != *content);
    let is_ambiguous = differs || files.get(path).is_some_and(|earlier| earlier.is_ambiguous);
    files.insert(path.to_owned(), Pinned { content: content.clone(), is_in_use: true, is_ambiguous });
    differs
}

/// Notes that the search of this file is over.
pub fn release(path: &Path) {
    if let Some(pinned) = lock(&FILES).get_mut(path) {
        pinned.is_in_use = false;
    }
}

/// Returns the text of a file if it is pinned, even if it has been deleted since.
pub fn text(path: &Path) -> Option<io::Result<String>> {
    if lock(&FILES).is_empty() {
        return None;
    }
    let path = canonical(path)?;
    let files = lock(&FILES);
    let pinned = files.get(&path)?;
    if pinned.is_ambiguous && !pinned.is_in_use {
        return Some(Err(io::Error::other("several versions of it were searched")));
    }
    Some(String::from_utf8(pinned.content.to_vec()).map_err(io::Error::other))
}

/// Resolves the part of `path` that exists.
fn canonical(path: &Path) -> Option<PathBuf> {
    fs::canonicalize(path).ok().or_else(|| Some(canonical(path.parent()?)?.join(path.file_name()?)))
}
