//! Opens the traces and settings that the arguments name, and prints notes about them to stderr.

use std::path::{Path, PathBuf};

use peerscope_detect::facts::Facts;
use peerscope_report::labels;
use peerscope_report::report::{ProblemNote, unexpected_problems};
use peerscope_report::settings::Settings;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Problem, ProblemKind, Progress, Reading};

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

/// Reads all `paths` as one run, which must have an event.
pub(crate) fn open_with(paths: &[PathBuf], settings: &Settings) -> Result<Reading, Failure> {
    let reading = open_even_if_empty(paths, settings)?;
    if let Some(path) = paths.first().filter(|_| reading.trace.is_empty()) {
        mention(&reading.trace, &reading.problems);
        return Err(Failure::Input(format!("{}: contains no usable event", path.display())));
    }
    Ok(reading)
}

/// The path for `--follow`.
pub(crate) fn followed(paths: &[PathBuf]) -> Result<&Path, Failure> {
    match paths {
        [path] if path.as_os_str() != "-" => Ok(path),
        _ => Err(Failure::Usage("--follow takes one .pscope file or one directory".into())),
    }
}

pub(crate) fn open_even_if_empty(paths: &[PathBuf], settings: &Settings) -> Result<Reading, Failure> {
    let watched = Progress::new();
    let how_far = || format!("{}: {:.0} %", watched.stage().name(), watched.share() * 100.0);
    let reading = progress::shown(how_far, || read::open_with(paths, settings.rules(), &watched, None));
    let mut reading = reading.map_err(|error| Failure::Input(error.to_string()))?;
    labels::attach(&mut reading.trace, Path::new("."));
    say(&reading.notes);
    Ok(reading)
}

/// Prints the trace's read problems to stderr, for commands whose output has no section for them.
pub(crate) fn mention(trace: &Trace, problems: &[Problem]) {
    let problems = unexpected_problems(trace, problems);
    let words = |problem: &Problem| {
        let file = problem.source.map_or_else(String::new, |source| format!("{}: ", trace.source(source).name));
        let note = ProblemNote { what: problem.kind.name(), detail: problem.detail.clone() };
        format!("{file}{}", note.sentence())
    };
    // A tester that runs one process per peer kills hundreds of them.
    const MAX_TRUNCATED: usize = 3;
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
