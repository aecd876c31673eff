//! The per-user cache directory, which keeps generated files out of the user's sources.

use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::{env, fs, io};

use peerscope_trace::{parallel, read};

use super::captured::OUTPUT;
use super::private;
use crate::{Error, os};

/// The subdirectory with the copies of projects that `confirm` makes.
pub const COPIES: &str = "copies";

/// Stands for `/` in each copy. Cargo does not look for a workspace above a directory with this name, because
/// `cargo package` builds its copies there.
pub const CARGO_BOUNDARY: &str = "target/package";

/// Returns the path in the working tree that `path` stands for, if it is in one of the copies.
pub(super) fn original_of(path: &Path) -> Result<Option<PathBuf>, Error> {
    let inside = directory(COPIES)?.canonicalize().ok().and_then(|copies| path.strip_prefix(copies).ok());
    let below_key = inside.map(|it| PathBuf::from_iter(it.components().skip(1)));
    Ok(below_key.and_then(|it| Some(Path::new("/").join(it.strip_prefix(CARGO_BOUNDARY).ok()?))))
}

/// Creates the subdirectory `name` of the cache and returns its absolute path.
pub fn directory(name: &str) -> Result<PathBuf, Error> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let root = variable("PEERSCOPE_CACHE")
        .or_else(|| Some(variable("XDG_CACHE_HOME").filter(|path| path.is_absolute())?.join("peerscope")))
        .or_else(|| Some(env::home_dir()?.join(".cache/peerscope")))
        .ok_or_else(|| Error::Other("no home directory; set PEERSCOPE_CACHE to a writable directory".into()))?;
    let path = root.join(name);
    private::create_dir_all(&path).map_err(|error| unwritable(&path, &error))?;
    // Earlier releases let others read the cache. The root itself may be a directory that the user shares.
    private::restrict(&root.join(name.split('/').next().unwrap_or(name)));
    std::path::absolute(&path).map_err(|error| unwritable(&path, &error))
}

/// Waits for exclusive use of `directory`, which lasts until the file is dropped.
pub fn lock(directory: &Path) -> Result<fs::File, Error> {
    let locked = fs::File::create(directory.join(".lock")).and_then(|file| file.lock().map(|()| file));
    locked.map_err(|error| unwritable(directory, &error))
}

pub fn unwritable(path: &Path, error: &io::Error) -> Error {
    Error::Other(format!("cannot write to {}: {error}; set PEERSCOPE_CACHE to a writable directory", path.display()))
}

/// A word that is chosen once for each cache, and that nobody else can read.
pub(crate) fn owner() -> Result<String, Error> {
    let directory = directory("owner")?;
    let _lock = lock(&directory)?;
    let path = directory.join("token");
    if let Ok(token) = fs::read_to_string(&path) {
        return Ok(token);
    }
    let token = format!("{:016x}", RandomState::new().hash_one(&path));
    fs::write(&path, &token).map_err(|error| unwritable(&path, &error))?;
    Ok(token)
}

/// The name of an entry that depends on `value`.
pub fn key(value: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// Writes embedded files, by their relative paths.
pub(super) fn unpack(directory: &Path, files: &[(&str, &[u8])]) -> Result<(), Error> {
    let write = |(name, content): &(&str, &[u8])| {
        let path = directory.join(name);
        fs::create_dir_all(path.parent().unwrap_or(directory))?;
        fs::write(path, content)
    };
    files.iter().try_for_each(write).map_err(|error| unwritable(directory, &error))
}

/// A directory of this process in the cache, which is removed on drop.
pub struct Temporary {
    path: PathBuf,
    /// Shows other processes that it is in use.
    _lock: fs::File,
}

impl Temporary {
    /// Creates one below the subdirectory `parent`.
    pub fn new(parent: &str) -> Result<Temporary, Error> {
        let siblings = directory(parent)?;
        let _siblings_lock = lock(&siblings)?;
        // A process that was killed could not remove its directory.
        for old in fs::read_dir(&siblings).into_iter().flatten().flatten().map(|entry| entry.path()) {
            if fs::File::open(old.join(".lock")).is_ok_and(|lock| os::try_lock(&lock).is_ok()) {
                let _ = fs::remove_dir_all(old);
            }
        }
        let names = (0..).map(|number| format!("{}-{number}", std::process::id()));
        let name = names.into_iter().find(|name| !siblings.join(name).exists()).unwrap_or_default();
        let path = directory(&format!("{parent}/{name}"))?;
        Ok(Temporary { _lock: lock(&path)?, path })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// Removes all but the `kept` most recently locked directories beside `own`. Those in use stay.
pub fn remove_oldest_beside(own: &Path, kept: usize) {
    let siblings = own.parent().and_then(|parent| fs::read_dir(parent).ok()).into_iter().flatten().flatten();
    let mut all = Vec::from_iter(siblings.map(|entry| entry.path()));
    all.sort_by_cached_key(|it| std::cmp::Reverse(it.join(".lock").metadata().and_then(|it| it.modified()).ok()));
    for old in all.iter().skip(kept) {
        if let Some(_lock) = fs::File::open(old.join(".lock")).ok().filter(|lock| os::try_lock(lock).is_ok()) {
            let _ = fs::remove_dir_all(old);
        }
    }
}

/// The empty directory for the runs of a command: the one that `-o` names, or else a new one in the cache.
pub fn run_directory(output: Option<&Path>) -> Result<PathBuf, Error> {
    output.map_or_else(directory_in_cache, empty_directory)
}

/// Older traces in the directory would be checked as part of this run.
fn empty_directory(path: &Path) -> Result<PathBuf, Error> {
    match private::create_dir_all(path).and_then(|()| fs::read_dir(path)).map(Iterator::count) {
        Ok(0) => Ok(path.to_owned()),
        Ok(_) => Err(Error::Other(format!("{} is not empty; remove it or choose another -o", path.display()))),
        Err(error) => Err(Error::Other(format!("cannot create {}: {error}", path.display()))),
    }
}

/// Creates the next numbered directory in the cache, and removes the oldest finished runs.
fn directory_in_cache() -> Result<PathBuf, Error> {
    const KEPT: usize = 20;
    /// The lock on the directory of this command. A search has no output file of its own that could be locked.
    static IN_USE: Mutex<Option<fs::File>> = Mutex::new(None);
    let runs = directory("test-runs")?;
    let _lock = lock(&runs)?;
    let entries = fs::read_dir(&runs).into_iter().flatten().flatten();
    let mut numbers: Vec<u32> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    numbers.sort();
    for old in numbers.iter().rev().skip(KEPT).map(|number| runs.join(number.to_string())) {
        let is_locked =
            fs::File::open(&old).is_ok_and(|it| matches!(os::try_lock(&it), Err(fs::TryLockError::WouldBlock)));
        if !is_locked && !read::is_being_written(&old.join(OUTPUT)) {
            let _ = fs::remove_dir_all(old);
        }
    }
    let own = empty_directory(&runs.join(numbers.last().map_or(1, |last| u64::from(*last) + 1).to_string()))?;
    *parallel::lock(&IN_USE) = fs::File::open(&own).ok().filter(|it| os::try_lock(it).is_ok());
    Ok(own)
}
