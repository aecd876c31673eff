//! Temporary directories for one run, so that what a killed command could not clean up can be removed.

use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, fs, io, thread};

use super::private;

#[derive(Default)]
pub(super) struct Scratch(Vec<PathBuf>);

impl Scratch {
    /// Redirects the temporary files of `command`. A directory that is not writable is left for the command to report.
    pub(super) fn apply(command: &mut Command) -> Scratch {
        let system = (if cfg!(windows) { "TMP" } else { "TMPDIR" }, env::temp_dir());
        let go = env::var_os("GOTMPDIR").filter(|path| !path.is_empty()).map(|path| ("GOTMPDIR", path.into()));
        let directories = [system].into_iter().chain(go).filter_map(|(variable, parent)| {
            let directory = create_in(&std::path::absolute(parent).ok()?)?;
            command.env(variable, &directory);
            Some(directory)
        });
        Scratch(directories.collect())
    }

    /// Removes everything that the command left.
    pub(super) fn clear(&self) {
        for directory in &self.0 {
            // A killed process can still complete a system call that creates a file.
            for _ in 0..10 {
                if fs::remove_dir_all(directory).is_ok() || !directory.exists() {
                    break;
                }
                thread::sleep(Duration::from_millis(20));
            }
        }
    }
}

impl Drop for Scratch {
    /// Keeps the files of a command that ended by itself, because its output may refer to them.
    fn drop(&mut self) {
        for directory in &self.0 {
            let _ = fs::remove_dir(directory);
        }
    }
}

/// The name is as short as possible, because tests create Unix sockets here, whose paths are limited to about 100 bytes.
fn create_in(parent: &Path) -> Option<PathBuf> {
    let random = RandomState::new();
    for attempt in 0..64_usize {
        let digits = format!("{:016x}", random.hash_one(attempt));
        let path = parent.join(format!("p{}", &digits[..2 + attempt / 8]));
        match private::directory_builder().create(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result.ok().map(|()| path),
        }
    }
    None
}
