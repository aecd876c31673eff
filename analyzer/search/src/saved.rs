//! Saves failures as small files in the user's project, and finds them again for later runs.
//!
//! The paths in a file are relative to the directory that holds `peerscope-failures`. A command that runs in another
//! directory of the project, such as `go test ./...`, therefore translates them.

use std::fs;
use std::path::{Path, PathBuf};

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::evidence::Count;
use peerscope_explore::schedule::{self, Schedule};
use peerscope_report::report::twin;
use peerscope_run::os::listing;
use peerscope_run::os::paths::relative;
use peerscope_run::session::Session;
use peerscope_run::target::Run;
use peerscope_run::{Error, Observer, cache};
use serde::{Deserialize, Serialize};

use super::causes::Cause;
use super::identity::Owner;
use super::schedules;

pub const DIRECTORY: &str = "peerscope-failures";
/// The failures in this one do not fail a search.
const ACCEPTED: &str = "peerscope-failures/accepted";
/// The plan that found a failure of a suite's search, beside its schedule.
pub(crate) const ORIGIN: &str = "origin.toml";
/// How many characters of a test's name and of a failure's key the name of a file has.
const MAX_NAME: usize = 80;
const KEY_LENGTH: usize = 8;

/// A failure that an earlier command has found.
#[derive(Clone)]
pub struct Saved {
    /// What a report calls it.
    pub name: String,
    pub schedule: Schedule,
    /// The plan that found it, if that is known.
    pub origin: Option<Schedule>,
    /// Its number in the project's list of bugs.
    pub bug: Option<u32>,
    pub(crate) examination: Option<Examination>,
    /// The directed runs of an earlier comparison of the same two versions.
    pub(crate) counted: Option<Counted>,
    /// How many runs a search has needed for it on average, or 0 if that is not known.
    pub(crate) runs_to_find: u64,
}

#[derive(Clone, Copy, Default, Deserialize, Serialize)]
pub(crate) struct Counted {
    pub old: Counts,
    pub new: Counts,
}

/// How many runs have failed in any way, and how many with one known failure.
#[derive(Clone, Copy, Default, Deserialize, Serialize)]
pub struct Counts {
    pub any: Count,
    pub same: Count,
    pub(crate) skipped: u64,
    #[serde(default)]
    pub(crate) time_per_run: std::time::Duration,
}

/// What a search has learned about a failure. It holds only for the version that was searched.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Examination {
    deciding: Option<twin::Cause>,
    /// The serialized cause lacks this.
    is_race_in_program: bool,
    /// The number of independent runs of its test if all of them had it, or else 0.
    pub(crate) certain_runs: u64,
    /// How many runs of its test the search has had for each that showed it. Earlier releases did not store this.
    #[serde(default)]
    pub(crate) runs_to_find: u64,
}

impl Examination {
    pub(crate) fn new(deciding: Option<twin::Cause>, certain_runs: u64) -> Examination {
        let is_race_in_program = deciding.as_ref().is_some_and(|it| it.is_race_in_program);
        Examination { deciding, is_race_in_program, certain_runs, runs_to_find: 0 }
    }

    pub(crate) fn found_in(self, runs_to_find: u64) -> Examination {
        Examination { runs_to_find, ..self }
    }

    /// Forgets how often it has failed, because that depends on the command and its environment.
    pub(crate) fn without_runs(self) -> Examination {
        Examination { certain_runs: 0, ..self }
    }

    pub(crate) fn deciding(&self) -> Option<twin::Cause> {
        let mut cause = self.deciding.clone()?;
        cause.is_race_in_program = self.is_race_in_program;
        Some(cause)
    }
}

impl Saved {
    pub fn new(name: String, schedule: Schedule, origin: Option<Schedule>) -> Saved {
        Saved { name, schedule, origin, bug: None, examination: None, counted: None, runs_to_find: 0 }
    }

    /// Whether both have one number in the list of bugs, or one schedule.
    pub(crate) fn is_same_bug(&self, other: &Saved) -> bool {
        let has_same_number = self.bug.is_some() && self.bug == other.bug;
        has_same_number || self.schedule == other.schedule
    }

    /// Reads a failure from its file. The schedule of a failed run may have the plan that found it beside it.
    pub fn load(path: &Path) -> Result<Saved, Error> {
        let is_of_run = path.ends_with(schedules::SCHEDULE);
        let origin = if is_of_run { schedules::load(&path.with_file_name(ORIGIN)).ok() } else { None };
        let schedule = schedules::load(path)?;
        Ok(Saved::new(format!("saved failure {}", path.display()), schedule, origin))
    }
}

/// Returns the aim of each of the `saved` failures, which is that failure with its lines found in the current source.
pub fn aims(saved: &[Saved], session: &Session) -> Vec<Aim> {
    let sources = schedules::sources(session.source_root());
    let aim = |failure: &Saved| {
        Aim::new(&failure.schedule, &sources, &Change::default()).found_by(failure.origin.as_ref(), &sources)
    };
    saved.iter().map(aim).collect()
}

/// Adds to the `schedule` of a run how it failed.
pub fn describe(
    schedule: Schedule,
    failure: (Cause, String),
    session: &Session,
    run: &Run<'_>,
    owner: &Owner,
) -> Schedule {
    let (cause, title) = failure;
    let test = run.test.or(owner.test.as_deref()).map(str::to_owned);
    // A failure without a message is described by its cause.
    let title = if title.is_empty() { cause.to_string() } else { title };
    let (detector, at) = cause.finding();
    let sources = schedules::sources(session.source_root());
    let mut failure = schedule::Failure::new(test, detector.map(Into::into), at.map(Into::into), title, &sources);
    // A replay needs the same other tests, in the same order.
    failure.others = run.others.to_vec();
    failure.shuffle = run.shuffle;
    failure.package.clone_from(&owner.package);
    schedule.on(session.date(run)).with_failure(failure)
}

/// Writes a saved failure below `source_root`. The same failure gets the same file, even after its line has moved.
pub fn save(source_root: &Path, saved: &Schedule, observer: &dyn Observer) -> Result<PathBuf, Error> {
    let path = write(&source_root.join(DIRECTORY), saved)?;
    observer.note(&format!("saved the failure as {}; commit it, and later runs try it first", path.display()));
    Ok(path)
}

/// Writes a failure that later searches are to tolerate below `source_root`, and returns its relative path.
pub fn accept(source_root: &Path, saved: &Schedule) -> Result<String, Error> {
    write(&source_root.join(ACCEPTED), saved).map(|path| relative(source_root, &path))
}

/// Writes a failure to `directory`. The file is named after its test, and a key of what identifies the failure.
fn write(directory: &Path, saved: &Schedule) -> Result<PathBuf, Error> {
    let test = saved.failure().and_then(|failure| failure.test.as_deref()).unwrap_or("run");
    let harmless = |character: char| if character.is_ascii_alphanumeric() { character } else { '_' };
    let name = String::from_iter(test.chars().take(MAX_NAME).map(harmless));
    let key = cache::key(saved.failure().map(|failure| (&failure.package, failure.identity(), &failure.rows)));
    let path = directory.join(format!("{name}-{}.toml", &key[..KEY_LENGTH]));
    fs::create_dir_all(directory).map_err(Error::at(&path))?;
    fs::write(&path, saved.to_text()).map_err(Error::at(&path))?;
    Ok(path)
}

/// The saved failures that may concern the command, with paths that are relative to its source root.
pub fn find(session: &Session) -> Result<Vec<Saved>, Error> {
    let named = |saved: Saved| Saved { name: format!("saved failure {}", saved.name), ..saved };
    Ok(find_in(DIRECTORY, session)?.into_iter().map(named).collect())
}

/// The accepted failures that may concern the command. Their names are their paths.
pub(crate) fn accepted(session: &Session) -> Result<Vec<Saved>, Error> {
    find_in(ACCEPTED, session)
}

/// Reads the failures in each `directory` of that name that may concern the command. Their names are their paths.
fn find_in(directory: &str, session: &Session) -> Result<Vec<Saved>, Error> {
    let Some(root) = session.source_root() else { return Ok(Vec::new()) };
    // They can be in the source root, above it up to the root of its Go module, or in a package below it.
    let levels_to_module = root.ancestors().position(|folder| folder.join("go.mod").is_file()).unwrap_or(0);
    let mut holders = Vec::from_iter(root.ancestors().take(levels_to_module + 1));
    let packages = session.checker.packages.iter().flat_map(|packages| packages.directories());
    holders.extend(packages.filter(|package| package.starts_with(root) && *package != root));

    let mut all = Vec::new();
    for holder in holders {
        for file in schedule_files(&holder.join(directory))? {
            let schedule = located(schedules::load(&file)?, holder, root);
            let name = file.strip_prefix(root).unwrap_or(&file).display().to_string();
            all.push(Saved::new(name, schedule, None));
        }
    }
    Ok(all)
}

/// Returns the schedule files in `directory`, sorted by name.
fn schedule_files(directory: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut files = listing::entries(directory).map_err(Error::at(directory))?;
    // macOS and some editors leave hidden files with the same extension.
    files.retain(|file| !listing::is_hidden(file) && file.extension().is_some_and(|extension| extension == "toml"));
    Ok(files)
}

/// Adapts a schedule whose paths are relative to `holder` to the current source, and to a command in `root`.
pub(crate) fn located(mut schedule: Schedule, holder: &Path, root: &Path) -> Schedule {
    schedule.rename_files(
        |name| if Path::new(name).is_absolute() { name.into() } else { relative(root, &holder.join(name)) },
    );
    let package = schedule.failure().and_then(|failure| failure.package.as_ref());
    if package.is_some_and(|package| !root.join(&package.directory).is_dir()) {
        // The package has been moved, so only the name can identify the test.
        schedule = schedule.in_package(None);
    }
    schedule.follow_renames(&schedules::sources(Some(root)), |gone| schedules::files_like(root, gone));
    schedule.follow_failing_line(&schedules::sources(Some(root)));
    schedule
}
