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
use peerscope_run::os::paths::relative;
use peerscope_run::session::Session;
use peerscope_run::target::Run;
use peerscope_run::{Error, Observer, cache};
use serde::{Deserialize, Serialize};

use super::causes::Cause;
use super::identity::Owner;
use super::schedules;
use crate::report::twin;

pub const DIRECTORY: &str = "peerscope-failures";
/// The failures in this one do not fail a search.
const ACCEPTED: &str = "peerscope-failures/accepted";
/// The plan that found a failure of a suite's search, beside its schedule.
pub(crate) const ORIGIN: &str = "origin.toml";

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
}

/// What a search has learned about a failure. It holds only for the version that was searched.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Examination {
    deciding: Option<twin::Cause>,
    /// The serialized cause lacks this.
    is_race_in_program: bool,
    /// The number of independent runs of its test if all of them had it, or else 0.
    pub(crate) certain_runs: u64,
}

impl Examination {
    pub fn new(deciding: Option<twin::Cause>, certain_runs: u64) -> Examination {
        let is_race_in_program = deciding.as_ref().is_some_and(|it| it.is_race_in_program);
        Examination { deciding, is_race_in_program, certain_runs }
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
        Saved { name, schedule, origin, bug: None, examination: None, counted: None }
    }

    pub(crate) fn is_same_bug(&self, other: &Saved) -> bool {
        self.bug.is_some() && self.bug == other.bug || self.schedule == other.schedule
    }

    pub fn load(path: &Path) -> Result<Saved, Error> {
        let origin = path.ends_with(schedules::SCHEDULE).then(|| schedules::load(&path.with_file_name(ORIGIN)).ok());
        let (name, schedule) = (format!("saved failure {}", path.display()), schedules::load(path)?);
        Ok(Saved::new(name, schedule, origin.flatten()))
    }
}

/// Locates each of the `saved` failures in the current source.
pub fn aims(saved: &[Saved], session: &Session) -> Vec<Aim> {
    let sources = schedules::sources(session.source_root());
    let aim = |it: &Saved| Aim::new(&it.schedule, &sources, &Change::default()).found_by(it.origin.as_ref(), &sources);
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
    let title = if title.is_empty() { cause.to_string() } else { title };
    let (detector, at) = cause.finding();
    let sources = schedules::sources(session.source_root());
    let mut failure = schedule::Failure::new(test, detector.map(Into::into), at.map(Into::into), title, &sources);
    (failure.others, failure.shuffle) = (run.others.to_vec(), run.shuffle);
    failure.package.clone_from(&owner.package);
    schedule.on(session.date(run)).with_failure(failure)
}

/// Writes a saved failure below `source_root`. The same failure gets the same file, even after its line has moved.
pub fn save(source_root: &Path, saved: &Schedule, observer: &dyn Observer) -> Result<PathBuf, Error> {
    let path = write(&source_root.join(DIRECTORY), saved)?;
    observer.note(&format!("saved the failure as {}; commit it, and later runs try it first", path.display()));
    Ok(path)
}

/// As [`save`], for a failure that later searches are to tolerate.
pub fn accept(source_root: &Path, saved: &Schedule) -> Result<String, Error> {
    write(&source_root.join(ACCEPTED), saved).map(|path| relative(source_root, &path))
}

fn write(directory: &Path, saved: &Schedule) -> Result<PathBuf, Error> {
    let test = saved.failure().and_then(|it| it.test.as_deref()).unwrap_or("run");
    let name = String::from_iter(test.chars().take(80).map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }));
    let key = cache::key(saved.failure().map(|it| (&it.package, it.identity(), &it.rows)));
    let path = directory.join(format!("{name}-{}.toml", &key[..8]));
    fs::create_dir_all(directory).and_then(|()| fs::write(&path, saved.to_text())).map_err(Error::at(&path))?;
    Ok(path)
}

/// The saved failures that may concern the command, with paths that are relative to its source root.
pub fn find(session: &Session) -> Result<Vec<Saved>, Error> {
    let named = |saved: Saved| Saved { name: format!("saved failure {}", saved.name), ..saved };
    Ok(find_in(DIRECTORY, session)?.into_iter().map(named).collect())
}

/// The same for the accepted ones. Their names are their paths.
pub(crate) fn accepted(session: &Session) -> Result<Vec<Saved>, Error> {
    find_in(ACCEPTED, session)
}

fn find_in(directory: &str, session: &Session) -> Result<Vec<Saved>, Error> {
    let Some(root) = session.source_root() else { return Ok(Vec::new()) };
    let module = root.ancestors().position(|directory| directory.join("go.mod").is_file()).unwrap_or(0);
    let mut holders = Vec::from_iter(root.ancestors().take(module + 1));
    let packages = session.checker.packages.iter().flat_map(|packages| packages.directories());
    holders.extend(packages.filter(|it| it.starts_with(root) && *it != root));
    let mut all = Vec::new();
    for holder in holders {
        let entries = fs::read_dir(holder.join(directory)).into_iter().flatten().flatten().map(|entry| entry.path());
        // macOS and some editors leave hidden files with the same extension.
        let is_hidden = |file: &Path| file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        let mut files =
            Vec::from_iter(entries.filter(|it| it.extension().is_some_and(|it| it == "toml") && !is_hidden(it)));
        files.sort();
        for file in files {
            let schedule = located(schedules::load(&file)?, holder, root);
            let name = file.strip_prefix(root).unwrap_or(&file).display().to_string();
            all.push(Saved::new(name, schedule, None));
        }
    }
    Ok(all)
}

/// Adapts a schedule whose paths are relative to `holder` to the current source, and to a command in `root`.
pub(crate) fn located(mut schedule: Schedule, holder: &Path, root: &Path) -> Schedule {
    schedule.rename_files(
        |name| if Path::new(name).is_absolute() { name.into() } else { relative(root, &holder.join(name)) },
    );
    let package = schedule.failure().and_then(|it| it.package.as_ref());
    if package.is_some_and(|it| !root.join(&it.directory).is_dir()) {
        // The package has been moved, so only the name can identify the test.
        schedule = schedule.in_package(None);
    }
    schedule.follow_renames(&schedules::sources(Some(root)), |gone| schedules::files_like(root, gone));
    schedule.follow_failing_line(&schedules::sources(Some(root)));
    schedule
}
