//! Keeps the previous version of an output file as `NAME.N.bak`, a name that is never read as part of a run.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use crate::cli::{Failure, input};

/// Backs up the file at `path`, if there is one. The caller must then replace or remove it, not write into it.
pub(crate) fn keep(path: &Path) -> Result<Option<PathBuf>, Failure> {
    if !path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0) {
        return Ok(None);
    }
    let failed = |error| Failure::Input(format!("cannot back up {}: {error}", path.display()));
    let mut names = (1_u64..).map(|number| path.with_added_extension(format!("{number}.bak")));
    let backup = names.find(|name| name.symlink_metadata().is_err()).expect("a directory is finite");
    fs::hard_link(path, &backup).or_else(|_| fs::copy(path, &backup).map(drop)).map_err(failed)?;
    input::say(&[format!("kept the previous {} as {}", path.display(), backup.display())]);
    Ok(Some(backup))
}

pub(crate) fn have_same_content(one: &Path, other: &Path) -> bool {
    let size = |path: &Path| path.metadata().ok().filter(fs::Metadata::is_file).map(|file| file.len());
    let bytes = |path| File::open(path).map(|file| BufReader::new(file).bytes().map_while(io::Result::ok));
    size(one) == size(other) && bytes(one).is_ok_and(|one| bytes(other).is_ok_and(|other| one.eq(other)))
}
