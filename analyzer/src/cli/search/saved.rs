//! Saves failures as small files in the user's project, and finds them again for later runs.
//!
//! The paths in a file are relative to the directory that holds `peerscope-failures`. A command that runs in another
//! directory of the project, such as `go test ./...`, therefore translates them.

use std::fs;
use std::path::{Component, Path, PathBuf};

use peerscope_analyzer::explore::schedule::{self, Schedule};

use super::causes::Cause;
use super::schedules;
use crate::cli::launch::cache;
use crate::cli::launch::launcher::Launcher;
use crate::cli::launch::outcome::Outcome;
use crate::cli::{Failure, input};

const DIRECTORY: &str = "peerscope-failures";

/// Adds to the `schedule` of a run how it failed.
pub(crate) fn describe(schedule: Schedule, failure: (Cause, String), launcher: &Launcher, run: &Outcome) -> Schedule {
    let (cause, title) = failure;
    let test = run.failed_tests(&launcher.checker().settings.options).next().map(|test| test.name.clone());
    let title = if title.is_empty() { cause.to_string() } else { title };
    let (detector, at) = cause.finding();
    let sources = schedules::sources(launcher.source_root());
    let failure = schedule::Failure::new(test, detector.map(Into::into), at.map(Into::into), title, &sources);
    schedule.with_failure(failure)
}

/// Writes a saved failure below `source_root`. The same failure gets the same file, even after its line has moved.
pub(crate) fn save(source_root: &Path, saved: &Schedule) -> Result<PathBuf, Failure> {
    let test = saved.failure().and_then(|it| it.test.as_deref()).unwrap_or("run");
    let name = String::from_iter(test.chars().take(80).map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }));
    let key = cache::key(saved.failure().map(schedule::Failure::identity));
    let (directory, file) = (source_root.join(DIRECTORY), format!("{name}-{}.toml", &key[..8]));
    let path = directory.join(file);
    fs::create_dir_all(&directory).and_then(|()| fs::write(&path, saved.to_text())).map_err(Failure::at(&path))?;
    input::say(&[format!("saved the failure as {}; commit it, and later runs try it first", path.display())]);
    Ok(path)
}

/// The saved failures that may concern the command, with paths that are relative to its source root.
pub(crate) fn find(launcher: &Launcher) -> Result<Vec<(PathBuf, Schedule)>, Failure> {
    let Some(root) = launcher.source_root() else { return Ok(Vec::new()) };
    let module = root.ancestors().position(|directory| directory.join("go.mod").is_file()).unwrap_or(0);
    let mut holders = Vec::from_iter(root.ancestors().take(module + 1));
    holders.extend(launcher.package_directories().filter(|it| it.starts_with(root) && *it != root));
    let mut all = Vec::new();
    for holder in holders {
        let entries = fs::read_dir(holder.join(DIRECTORY)).into_iter().flatten().flatten().map(|entry| entry.path());
        let mut files = Vec::from_iter(entries.filter(|file| file.extension().is_some_and(|it| it == "toml")));
        files.sort();
        for file in files {
            let mut saved = schedules::load(&file)?;
            saved.rename_files(|name| relative(root, &holder.join(name)));
            all.push((file.strip_prefix(root).unwrap_or(&file).to_owned(), saved));
        }
    }
    Ok(all)
}

/// The path that leads from the directory `from` to `to`. Both are absolute, and no link is followed.
pub(crate) fn relative(from: &Path, to: &Path) -> String {
    let mut target = Vec::new();
    for part in to.components() {
        if part == Component::ParentDir { _ = target.pop() } else { target.push(part) }
    }
    let shared = from.components().zip(&target).take_while(|(one, other)| one == *other).count();
    let up = from.components().skip(shared).map(|_| Component::ParentDir);
    PathBuf::from_iter(up.chain(target[shared..].iter().copied())).to_string_lossy().into_owned()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn paths_are_translated_between_packages() {
        for (from, to, expected) in
            [("/m", "/m/kv/../raft/a.go", "raft/a.go"), ("/m/kv", "/m/raft/a.go", "../raft/a.go"), ("/m", "/m/a", "a")]
        {
            assert_eq!(relative(Path::new(from), Path::new(to)), expected);
        }
    }
}
