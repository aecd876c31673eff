//! How to repeat a run, so that `print` and `lines` need only its folder.
//!
//! Users upload that folder. Its recipe therefore lacks the arguments and the environment, and names the whole one in the cache.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::hash::{BuildHasher, BuildHasherDefault, RandomState};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::Duration;
use std::{env, fs};

use peerscope_report::report::escape::Escaped;
use rustc_hash::FxHasher;
use serde::{Deserialize, Serialize};

use crate::outcome::{Outcome, Test};
use crate::session::Session;
use crate::session::snapshot::Digests;
use crate::supervisor::End;
use crate::{Error, cache, private, shell};

/// Its extension is not `json`, because it would then be taken for a log.
const FILE: &str = "run.recipe";
const MAX_BYTES: u64 = 64 << 20;
/// The subdirectory of the cache with the whole recipes.
const RECIPES: &str = "recipes";
const KEPT_FOR: Duration = Duration::from_hours(180 * 24);

/// The arguments of `peerscope test` that repeat a run.
#[derive(Clone, Default, Deserialize, Serialize)]
pub struct Arguments {
    pub options: Vec<OsString>,
    pub command: Vec<OsString>,
}

#[derive(Deserialize, Serialize)]
pub struct Recipe {
    /// The name of the whole recipe in the cache. Only the one in a run's folder has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    whole: Option<u64>,
    /// Identifies the cache of the user who made the run. Only a whole recipe has it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    owner: String,
    /// The working directory of the command, and the one to which the paths in the traces are relative.
    pub directory: PathBuf,
    pub source_root: PathBuf,
    /// They lack `--schedule`, because that file may be gone by the time of a question.
    #[serde(default)]
    pub arguments: Arguments,
    /// The same as a command line that can be shared.
    #[serde(default)]
    line: Option<String>,
    /// The text of the schedule.
    pub schedule: Option<String>,
    /// A digest of each variable of the environment.
    #[serde(default)]
    environment: BTreeMap<String, u16>,
    /// The version of the source that has run. Release 0.1.5 did not record it.
    #[serde(default)]
    sources: Option<Digests>,
    /// Whether real time has ended the run.
    pub was_stopped: bool,
    pub has_hung: bool,
    /// Those that failed come first.
    pub tests: Vec<RecordedTest>,
}

#[derive(Clone, Deserialize, Serialize)]
pub struct RecordedTest {
    pub name: String,
    /// Its ID in the trace.
    pub id: String,
    pub has_failed: bool,
    /// Whether it had a process of its own, so that it repeats without the other tests.
    pub ran_alone: bool,
    /// Their names in the run's folder.
    pub traces: Vec<PathBuf>,
}

impl Recipe {
    /// Writes the recipe of the simulated run in `folder`.
    pub fn save(folder: &Path, arguments: &Arguments, outcome: &Outcome, session: &Session) -> Result<(), Error> {
        let mut arguments = arguments.clone();
        let mut schedule = None;
        if let Some(index) = arguments.options.iter().position(|word| word == "--schedule") {
            let path = PathBuf::from(&arguments.options[index + 1]);
            schedule = Some(fs::read_to_string(&path).map_err(Error::at(&path))?);
            arguments.options.drain(index..=index + 1);
        }

        let failed = Vec::from_iter(outcome.failed_tests(session.checks()));
        let recorded = |test: &Test| {
            let traces = &outcome.reports[test.findings.0].traces;
            RecordedTest {
                name: test.name.clone(),
                id: test.id.clone(),
                has_failed: failed.iter().any(|it| std::ptr::eq(*it, test)),
                ran_alone: test.ran_alone,
                traces: traces.iter().filter_map(|it| Some(Path::new(&it.path).file_name()?.into())).collect(),
            }
        };
        let mut tests = Vec::from_iter(outcome.tests.iter().map(recorded));
        tests.sort_by_key(|test| !test.has_failed);

        let sources = match &session.snapshot {
            Some(snapshot) => Some(Digests::of(snapshot)),
            None => session.built.as_ref().map(Digests::read).transpose()?,
        };
        let directory = env::current_dir().map_err(Error::at(Path::new(".")))?;
        let recipe = Recipe {
            whole: None,
            owner: cache::owner()?,
            line: Some(shell::command("test", &arguments.options, &arguments.command)),
            source_root: directory.join(session.source_root().unwrap_or(Path::new(""))),
            directory,
            arguments,
            schedule,
            environment: environment(),
            sources,
            was_stopped: matches!(outcome.end, End::Interrupted | End::TookTooLong(_)),
            has_hung: matches!(outcome.end, End::Hung(_)),
            tests,
        };
        let recipes = cache::directory(RECIPES)?;
        remove_old(&recipes);
        let name = RandomState::new().hash_one(folder);
        recipe.write(&recipes.join(name.to_string()))?;

        let shared = Recipe {
            whole: Some(name),
            owner: String::new(),
            arguments: Arguments::default(),
            environment: BTreeMap::new(),
            sources: None,
            ..recipe
        };
        shared.write(&folder.join(FILE))
    }

    fn write(&self, path: &Path) -> Result<(), Error> {
        let write = || private::create(path)?.write_all(&serde_json::to_vec(self)?);
        write().map_err(Error::at(path))
    }

    pub fn is_in(folder: &Path) -> bool {
        folder.join(FILE).is_file()
    }

    /// Reads the recipe of the run in `folder`. It is the whole one if this cache has that.
    pub fn load(folder: &Path) -> Result<Recipe, Error> {
        let shared = Recipe::read(&folder.join(FILE))?;
        let in_cache = |name: u64| Recipe::read(&cache::directory(RECIPES).ok()?.join(name.to_string())).ok();
        Ok(shared.whole.and_then(in_cache).unwrap_or(shared))
    }

    fn read(path: &Path) -> Result<Recipe, Error> {
        let mut bytes = Vec::new();
        fs::File::open(path).and_then(|file| file.take(MAX_BYTES).read_to_end(&mut bytes)).map_err(Error::at(path))?;
        serde_json::from_slice(&bytes)
            .map_err(|error| Error::Other(format!("{}: {error}; record the run again", path.display())))
    }

    /// The command that repeats the run, without its private arguments.
    pub fn command_line(&self) -> String {
        match &self.line {
            Some(line) => Escaped(line).to_string(),
            None => shell::command("test", &self.arguments.options, &self.arguments.command),
        }
    }

    /// The names of the variables that have changed since the run.
    pub fn changed_variables(&self) -> Vec<String> {
        if !self.is_own() {
            return Vec::new();
        }
        let now = environment();
        let names = BTreeSet::from_iter(now.keys().chain(self.environment.keys()));
        names.into_iter().filter(|name| now.get(*name) != self.environment.get(*name)).cloned().collect()
    }

    /// The files that have changed since the run, named from its source root if they are below that.
    pub fn edited_files(&self) -> Vec<String> {
        // A folder from elsewhere must not decide which files are read.
        if !self.is_own() {
            return Vec::new();
        }
        let name = |path: &Path| path.strip_prefix(&self.source_root).unwrap_or(path).display().to_string();
        self.sources.iter().flat_map(Digests::edited).map(|path| name(&path)).collect()
    }

    pub fn lacks_sources(&self) -> bool {
        self.sources.is_none() && self.whole.is_none()
    }

    /// Whether this user has made the run. A folder from elsewhere must not decide which command a question runs.
    pub fn is_own(&self) -> bool {
        cache::owner().is_ok_and(|owner| owner == self.owner)
    }
}

fn environment() -> BTreeMap<String, u16> {
    // A shell changes these by itself.
    let is_of_shell = |name: &OsString| ["_", "PWD", "OLDPWD", "SHLVL"].iter().any(|own| name == own);
    let digest = |value: OsString| BuildHasherDefault::<FxHasher>::default().hash_one(value) as u16;
    let variables = env::vars_os().filter(|(name, _)| !is_of_shell(name));
    variables.map(|(name, value)| (name.to_string_lossy().into_owned(), digest(value))).collect()
}

/// Removes the recipes in the cache that are too old for a question, once in each process.
fn remove_old(directory: &Path) {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let age = entry.metadata().and_then(|it| it.modified()).ok().and_then(|time| time.elapsed().ok());
            if age.is_some_and(|age| age > KEPT_FOR) {
                let _ = fs::remove_file(entry.path());
            }
        }
    });
}
