//! The per-user cache directory, which keeps generated files out of the user's sources.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use super::private;
use crate::cli::Failure;

/// Creates the subdirectory `name` of the cache and returns its absolute path.
pub(crate) fn directory(name: &str) -> Result<PathBuf, Failure> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let root = variable("PEERSCOPE_CACHE")
        .or_else(|| Some(variable("XDG_CACHE_HOME").filter(|path| path.is_absolute())?.join("peerscope")))
        .or_else(|| Some(env::home_dir()?.join(".cache/peerscope")))
        .ok_or_else(|| Failure::Input("no home directory; set PEERSCOPE_CACHE to a writable directory".into()))?;
    let path = root.join(name);
    private::create_dir_all(&path).map_err(|error| unwritable(&path, &error))?;
    // Earlier releases let others read the cache. The root itself may be a directory that the user shares.
    private::restrict(&root.join(name.split('/').next().unwrap_or(name)));
    std::path::absolute(&path).map_err(|error| unwritable(&path, &error))
}

/// Waits for exclusive use of `directory`, which lasts until the file is dropped.
pub(crate) fn lock(directory: &Path) -> Result<fs::File, Failure> {
    let locked = fs::File::create(directory.join(".lock")).and_then(|file| file.lock().map(|()| file));
    locked.map_err(|error| unwritable(directory, &error))
}

pub(crate) fn unwritable(path: &Path, error: &io::Error) -> Failure {
    Failure::Input(format!("cannot write to {}: {error}; set PEERSCOPE_CACHE to a writable directory", path.display()))
}
