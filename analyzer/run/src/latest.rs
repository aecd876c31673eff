//! Remembers the latest run of each project, which the commands that read a run take by default.

use std::path::{Path, PathBuf};
use std::{env, fs};

use serde::{Deserialize, Serialize};

use crate::cache;

/// What the latest command that has run a project's code has left. All paths are absolute, and may be gone.
#[derive(Deserialize, Serialize)]
pub struct Latest {
    /// The directory to which the source lines of its traces are relative.
    pub source_root: PathBuf,
    /// All that it has written, which is many runs for a search or a soak.
    pub output: PathBuf,
    /// The run that its report begins with.
    pub run: Option<PathBuf>,
}

/// Replaces the latest run of the project around the working directory. Errors are ignored, because the report names that
/// run too.
///
/// Without a `source_root`, the previous one stays, because it leads to the list of bugs of a module below this directory.
pub fn set(source_root: Option<&Path>, output: &Path, run: Option<&Path>) {
    let Ok(here) = env::current_dir() else { return };
    let Some(file) = file(&here) else { return };
    let source_root = source_root.map(|root| here.join(root)).or_else(|| Some(get()?.source_root));
    let latest = Latest {
        source_root: source_root.unwrap_or_else(|| here.clone()),
        output: here.join(output),
        run: run.map(|run| here.join(run)),
    };
    // JSON cannot hold a path that is not UTF-8. An older run must not pass for this one then.
    let _ = fs::write(file, serde_json::to_vec(&latest).unwrap_or_default());
}

/// Returns the latest run of the project around the working directory.
pub fn get() -> Option<Latest> {
    serde_json::from_slice(&fs::read(file(&env::current_dir().ok()?)?).ok()?).ok()
}

/// The project is the repository around `here`, or else its module or crate.
fn file(here: &Path) -> Option<PathBuf> {
    let with = |marker: &&str| here.ancestors().find(|folder| folder.join(marker).exists());
    let project = [".git", "go.mod", "Cargo.toml"].iter().find_map(with).unwrap_or(here);
    Some(cache::directory("latest-runs").ok()?.join(cache::key(project)))
}
