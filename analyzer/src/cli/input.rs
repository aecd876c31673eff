//! Opens the traces and settings that the arguments name, and prints notes about them to stderr.

use std::path::{Path, PathBuf};

use peerscope_detect::facts::Facts;
use peerscope_report::labels;
use peerscope_report::report::{ProblemNote, unexpected_problems};
use peerscope_report::settings::Settings;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Meant, Problem, ProblemKind, Progress, Reading};

use super::{Failure, progress};

pub(crate) use super::progress::say;

/// The settings in the file at `path`, or else those of the project in the working directory.
pub(crate) fn read_settings(path: Option<PathBuf>) -> Result<Settings, Failure> {
    let settings = match path {
        Some(path) if path.as_os_str() == "none" => Ok(Settings::default()),
        Some(path) => Settings::read(&path),
        // If the working directory is gone, there is no project.
        None => std::env::current_dir().map_or_else(|_| Ok(Settings::default()), |folder| Settings::nearest(&folder)),
    };
    settings.map_err(|error| Failure::Input(error.to_string()))
}

/// The project's settings, for commands that need only the rules and can continue without them.
pub(crate) fn project_settings() -> Settings {
    read_settings(None).inspect_err(super::complain).unwrap_or_default()
}

/// Reads all `paths` as one run, with the project's rules.
pub(crate) fn open(paths: &[PathBuf]) -> Result<Reading, Failure> {
    open_with(paths, &project_settings())
}

/// Reads the run that the user means by `paths`, which must have an event.
pub(crate) fn open_with(paths: &[PathBuf], settings: &Settings) -> Result<Reading, Failure> {
    let Meant { reading, .. } = open_meant(paths, settings)?;
    say(&reading.notes);
    with_events(reading, paths)
}

/// Reads exactly these `files` as one run, which must have an event.
pub(crate) fn open_files(files: &[PathBuf], settings: &Settings) -> Result<Reading, Failure> {
    with_events(open_even_if_empty(files, settings)?, files)
}

fn with_events(reading: Reading, paths: &[PathBuf]) -> Result<Reading, Failure> {
    if let Some(path) = paths.first().filter(|_| reading.trace.is_empty()) {
        mention(&reading.trace, &reading.problems);
        return Err(Failure::Input(format!("{}: contains no usable event", path.display())));
    }
    Ok(reading)
}

/// The path for `stuck --follow`.
pub(crate) fn followed(paths: &[PathBuf]) -> Result<&Path, Failure> {
    match paths {
        [path] if path.as_os_str() != "-" => Ok(path),
        _ => Err(Failure::Usage("--follow takes one .pscope file or one directory".into())),
    }
}

/// Reads the run that the user means by `paths`. The caller prints its notes.
pub(crate) fn open_meant(paths: &[PathBuf], settings: &Settings) -> Result<Meant, Failure> {
    let mut meant = with_progress(|watched| read::open_meant(paths, settings.rules(), watched, None))?;
    labels::attach(&mut meant.reading.trace, Path::new("."));
    Ok(meant)
}

/// Reads exactly these `files` as one run.
pub(crate) fn open_even_if_empty(files: &[PathBuf], settings: &Settings) -> Result<Reading, Failure> {
    let mut reading = with_progress(|watched| read::open_with(files, settings.rules(), watched, None))?;
    labels::attach(&mut reading.trace, Path::new("."));
    say(&reading.notes);
    Ok(reading)
}

fn with_progress<T: Send>(open: impl FnOnce(&Progress) -> Result<T, read::Error> + Send) -> Result<T, Failure> {
    let watched = Progress::new();
    let how_far = || format!("{}: {:.0} %", watched.stage().name(), watched.share() * 100.0);
    progress::shown(how_far, || open(&watched)).map_err(|error| Failure::Input(error.to_string()))
}

/// Prints the trace's read problems to stderr, for commands whose output has no section for them.
pub(crate) fn mention(trace: &Trace, problems: &[Problem]) {
    let problems = unexpected_problems(trace, problems);
    let words = |problem: &Problem| {
        let file = problem.source.map_or_else(String::new, |source| format!("{}: ", trace.source(source).name));
        let note = ProblemNote { what: problem.kind.name(), detail: problem.detail.clone() };
        format!("{file}{}", note.sentence())
    };
    // A cluster is usually killed as a whole, and a tester may kill hundreds of processes.
    const MAX_TRUNCATED: usize = 2;
    let truncated = problems.iter().filter(|problem| problem.kind == ProblemKind::CutOff).count();
    let total = (truncated > MAX_TRUNCATED)
        .then(|| format!("{truncated} files are truncated: their processes were killed or are still running"));
    let listed = problems.into_iter().filter(|problem| total.is_none() || problem.kind != ProblemKind::CutOff);
    say(&listed.map(words).chain(total.clone()).collect::<Vec<_>>());
}

/// Warns on stderr about RPC events that cannot be paired.
pub(crate) fn mention_unpaired_rpcs(facts: &Facts<'_>) {
    let count: usize = facts.rpcs().nameless().values().sum();
    if count > 0 {
        say(&[format!("RPC events without an `rpc` id cannot be paired; {count} omitted")]);
    }
}
