//! Finds the run that an argument names: a path, the number of a bug, or by default the project's latest run.

use std::path::{Path, PathBuf};

use peerscope_report::report::escape::quoted;
use peerscope_run::latest::{self, Latest};
use peerscope_run::simulation::recipe::Recipe;
use peerscope_search::bugs::List;
use peerscope_search::soak::kept_runs;
use peerscope_trace::read::{self, RunFiles};

use super::{Failure, input, progress};

/// The arguments of a command that reads one run.
#[derive(clap::Args)]
pub(super) struct Traces {
    /// Traces, logs, directories of either, `-` for stdin, or the number of a bug; several are merged into one run [default:
    /// the latest run]
    #[arg(value_name = "RUN")]
    paths: Vec<PathBuf>,
}

impl Traces {
    pub(super) fn paths(&self) -> Result<Vec<PathBuf>, Failure> {
        if self.paths.iter().filter_map(|path| bug_number(path)).count() > 1 {
            return Err(Failure::Usage("the runs of different bugs cannot be merged; name one bug".into()));
        }
        all(&self.paths)
    }
}

/// Returns the paths that the `arguments` name, of which there is at least one.
pub(super) fn all(arguments: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    if arguments.is_empty() {
        return Ok(vec![one(None)?]);
    }
    arguments.iter().map(|argument| one(Some(argument))).collect()
}

/// Returns the path that the `argument` names.
pub(super) fn one(argument: Option<&Path>) -> Result<PathBuf, Failure> {
    match argument {
        Some(argument) => bug_number(argument).map_or_else(|| Ok(argument.into()), folder_of_bug),
        None => of_latest(|latest| latest.run),
    }
}

/// Returns all runs of the latest soak, or else the latest run.
pub(super) fn latest_soak_or_run() -> Result<PathBuf, Failure> {
    of_latest(|latest| if matches!(kept_runs(&latest.output), Ok(Some(_))) { Some(latest.output) } else { latest.run })
}

/// Returns all runs of the latest search or soak, or else the latest run.
pub(super) fn latest_output() -> Result<PathBuf, Failure> {
    of_latest(|latest| latest.run.and(Some(latest.output)))
}

fn of_latest(choose: fn(Latest) -> Option<PathBuf>) -> Result<PathBuf, Failure> {
    let Some(latest) = latest::get() else {
        return Err(Failure::Usage(
            "this project has no run yet; name a trace, or record one with `peerscope test`".into(),
        ));
    };
    // An older run is not taken instead, because it may be of other code.
    let Some(path) = choose(latest).filter(|path| path.exists()) else {
        let advice = "name a trace or a bug, or pass `--keep` to `test` or `soak`";
        return Err(Failure::Input(format!("the latest command of this project has kept no trace; {advice}")));
    };
    input::say(&[format!("reading the latest run, {}", quoted(&path))]);
    Ok(path)
}

/// Lists the runs in and below `path`. The replays in the folder of a simulated run are no runs of their own.
pub(super) fn list(path: &Path) -> Result<Vec<RunFiles>, Failure> {
    let mut runs = read::list_runs(path).map_err(|error| Failure::Input(error.to_string()))?;
    if Recipe::is_in(path) {
        runs.retain(|run| run.files.iter().any(|file| file.parent() == Some(path)));
    }
    Ok(runs)
}

/// Whether an `argument` that could also be a source file or a function is a bug, a folder or a trace.
pub(super) fn is_run(argument: &Path) -> bool {
    let is_trace = argument.extension().is_some_and(|it| it == "pscope" || it == "jsonl");
    is_trace || argument.is_dir() || bug_number(argument).is_some()
}

/// A file or a folder with the same name hides a bug, as the numbered runs of a soak do in its folder.
pub(super) fn bug_number(argument: &Path) -> Option<u32> {
    argument.to_str()?.parse().ok().filter(|_| !argument.exists())
}

fn folder_of_bug(number: u32) -> Result<PathBuf, Failure> {
    let (mut list, root) = list_of_bugs()?;
    let folder = List::runs(&root)?.folder(number);
    if list.get(number).ok_or_else(|| unknown_bug(number))?.is_closed {
        Err(Failure::Input(format!("bug {number} is closed, so its run is gone")))
    } else if !folder.is_dir() {
        Err(Failure::Input(format!("bug {number} has no run; `peerscope search` keeps one when it sees it again")))
    } else {
        Ok(folder)
    }
}

/// Returns the project's list, and the directory for which it was found.
pub(super) fn list_of_bugs() -> Result<(List, PathBuf), Failure> {
    let list = List::load(Path::new("."), progress::STDERR)?;
    // A search may have tested a module below this directory.
    if list.bugs.is_empty()
        && let Some(Latest { source_root, .. }) = latest::get()
    {
        return Ok((List::load(&source_root, progress::STDERR)?, source_root));
    }
    Ok((list, ".".into()))
}

pub(super) fn unknown_bug(number: u32) -> Failure {
    Failure::Input(format!("this project has no bug {number}; `peerscope bugs` lists the open ones"))
}
