//! Finds the run, the test and the source files that a question is about.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use peerscope_replay::executions::files::Site;
use peerscope_replay::executions::{Recording, Sources, split};
use peerscope_report::report::escape::quoted;
use peerscope_report::report::twin;
use peerscope_report::words::names;
use peerscope_run::launcher::detailed;
use peerscope_run::os::listing;
use peerscope_run::place;
use peerscope_run::simulation::recipe::{Recipe, RecordedTest};

use super::Common;
use crate::cli::{Failure, input};

/// The subdirectory of a run with one recording for each question.
pub(super) const ASKED: &str = "asked";
/// How far below the folder of a search or a soak its runs are.
const MAX_DEPTH: usize = 4;

pub(super) struct Run {
    pub(super) folder: PathBuf,
    pub(super) recipe: Recipe,
    pub(super) test: RecordedTest,
    pub(super) sources: Sources,
    pub(super) may_replay: bool,
}

/// `path` is what the run in `args` names.
pub(super) fn find(path: &Path, args: &Common) -> Result<Run, Failure> {
    let folder = folder_around_or_below(path)?;
    let recipe = Recipe::load(&folder)?;
    let test = choose_test(&recipe, path, args)?;
    let root = if recipe.is_own() { &recipe.source_root } else { Path::new(".") };
    Ok(Run { sources: Sources::new(root), folder, test, recipe, may_replay: !args.recorded })
}

/// `path` can also be a trace of the run or of one of its replays, or the folder of a whole search.
fn folder_around_or_below(path: &Path) -> Result<PathBuf, Failure> {
    fs::metadata(path).map_err(Failure::at(path))?;
    if let Some(folder) = path.ancestors().take(MAX_DEPTH).find(|folder| Recipe::is_in(folder)) {
        if path.strip_prefix(folder).is_ok_and(|below| below.starts_with(twin::PASSING)) {
            let problem = "is the passing run beside a failure; only the failed run can be asked";
            return Err(Failure::Input(format!("{} {problem}", path.display())));
        }
        return Ok(if folder.as_os_str().is_empty() { ".".into() } else { folder.into() });
    }
    let mut below = Vec::new();
    collect_runs(path, MAX_DEPTH, &mut below)?;
    match &below[..] {
        [] => Err(cannot_replay(path)),
        [only] => Ok(only.clone()),
        several => {
            let listed = names::enumerate(&Vec::from_iter(several.iter().map(quoted)), 8);
            Err(Failure::Usage(format!("{} has several runs; name a bug's number, or one of {listed}", path.display())))
        }
    }
}

fn collect_runs(folder: &Path, depth: usize, runs: &mut Vec<PathBuf>) -> Result<(), Failure> {
    if Recipe::is_in(folder) {
        runs.push(folder.to_owned());
    } else if depth > 0 {
        let entries = listing::entries(folder).map_err(Failure::at(folder))?;
        for entry in entries.iter().filter(|entry| entry.is_dir() && !entry.is_symlink()) {
            collect_runs(entry, depth - 1, runs)?;
        }
    }
    Ok(())
}

fn cannot_replay(path: &Path) -> Failure {
    let traces = if path.is_dir() { place::traces(path) } else { vec![path.to_owned()] };
    let first = traces.first().and_then(|trace| peerscope_trace::read::image(trace).ok());
    let problem = match first.map(|(image, _)| image.header.meta("simulated").is_some()) {
        None => "it has no recorded run; record one with `peerscope test --simulate -o DIR -- CMD`".into(),
        Some(true) => {
            "its command was not kept; run the `replay:` command of its report with `-o DIR`, and ask about DIR".into()
        }
        Some(false) => format!(
            "it did not run in the simulator. If the test can be simulated, find the failure with `peerscope search`, and ask \
             about that bug. Otherwise add a print to the line, repeat the test with `peerscope soak`, and read the failed \
             run with `peerscope log`. The events of this one are in `peerscope log {}`",
            quoted(path)
        ),
    };
    Failure::Input(format!("cannot replay {}: {problem}", path.display()))
}

fn choose_test(recipe: &Recipe, path: &Path, args: &Common) -> Result<RecordedTest, Failure> {
    let all = &recipe.tests;
    let in_given_trace = |test: &&RecordedTest| test.traces.iter().any(|it| Some(it.as_os_str()) == path.file_name());
    let is_subtest =
        |test: &&RecordedTest| all.iter().any(|parent| test.name.starts_with(&format!("{}/", parent.name)));
    let whole = Vec::from_iter(all.iter().filter(|test| !is_subtest(test)));
    let chosen = match (&args.test, &whole[..]) {
        (Some(name), _) => whole
            .iter()
            .copied()
            .find(|test| name.split('/').next() == Some(&test.name))
            .or_else(|| all.iter().find(|test| test.name == *name)),
        (None, [only]) => Some(*only),
        (None, _) => {
            let given = whole.iter().copied().find(in_given_trace);
            given.or_else(|| whole.first().copied().filter(|test| test.has_failed))
        }
    };
    chosen.cloned().ok_or_else(|| {
        if all.is_empty() {
            return Failure::Input(format!("{} has recorded no test", path.display()));
        }
        let listed = names::enumerate(&Vec::from_iter(whole.iter().map(|test| test.name.clone())), 12);
        Failure::Usage(format!("choose a test with --test; this run has {listed}"))
    })
}

impl Run {
    /// The traces of its test.
    pub(super) fn traces(&self) -> Vec<PathBuf> {
        let names = self.test.traces.iter().filter_map(|trace| trace.file_name());
        names.map(|name| self.folder.join(name)).collect()
    }

    /// Says which test an answer is about, unless that is obvious.
    pub(super) fn note_on_test(&self) -> Option<String> {
        let is_other = |test: &RecordedTest| !test.name.starts_with(&self.test.name) && test.has_failed;
        let note = format!("this is about {}; --test chooses another failed test", self.test.name);
        self.recipe.tests.iter().any(is_other).then_some(note)
    }

    /// All finished recordings of its test.
    pub(super) fn recordings(&self) -> Vec<Recording> {
        let asked = fs::read_dir(self.folder.join(ASKED)).into_iter().flatten().flatten().map(|entry| entry.path());
        let mut directories = Vec::from_iter(asked);
        directories.sort();
        directories.push(self.folder.join(detailed::DIRECTORY));
        let all = directories.iter().filter_map(|directory| Recording::open(directory).ok());
        all.filter(|recording| self.is_same_test(&recording.extent.test)).collect()
    }

    /// The report may have replayed a subtest, which runs its whole test.
    pub(super) fn is_same_test(&self, id: &str) -> bool {
        id == self.test.id || id.strip_prefix(&self.test.id).is_some_and(|rest| rest.starts_with('/'))
    }

    pub(super) fn can_replay(&self) -> bool {
        self.may_replay && self.recipe.is_own()
    }

    /// The first site on each line of the file at `path`, with its number.
    pub(super) fn sites_in<'r>(
        &self,
        path: &Path,
        recording: &'r Recording,
    ) -> Result<BTreeMap<u32, (u32, &'r Site)>, Failure> {
        let mut is_own = BTreeMap::new();
        let mut sites = BTreeMap::new();
        for (number, site) in recording.sites() {
            let Some((file, line)) = split(&site.src) else { continue };
            if *is_own.entry(file).or_insert_with(|| self.sources.locate(file).as_deref() == Some(path)) {
                sites.entry(line).or_insert((number, site));
            }
        }
        if sites.is_empty() {
            let notes = String::from_iter(recording.table.notes.iter().map(|note| format!("; {note}")));
            let file = path.display();
            return Err(Failure::Usage(format!("{file} has no statement that is traced in this test{notes}")));
        }
        Ok(sites)
    }

    /// The canonical path of a source file. The user may give its path from here or from the project, or only its end.
    pub(super) fn source_file(&self, name: &str) -> Result<PathBuf, Failure> {
        if let Some(path) =
            fs::canonicalize(name).ok().filter(|path| path.is_file()).or_else(|| self.sources.locate(name))
        {
            return Ok(path);
        }
        let trace = input::open(&self.traces())?.trace;
        let in_trace = BTreeSet::from_iter(trace.events().filter_map(|event| Some(split(event.src()?)?.0)));
        let recordings = self.recordings();
        let in_recordings = recordings.iter().flat_map(|it| it.extent.sources.keys().map(String::as_str));
        let named = in_trace.into_iter().chain(in_recordings).filter(|file| Path::new(file).ends_with(name));
        let mut files = Vec::from_iter(named.map(str::to_owned));
        if files.is_empty() {
            // A file without locks, messages or prints is in no event.
            files = self.sources.ending_with(name);
        }
        let files = files.iter();
        let files =
            Vec::from_iter(BTreeMap::from_iter(files.filter_map(|file| Some((self.sources.locate(file)?, file)))));
        match &files[..] {
            [(path, _)] => Ok(path.clone()),
            [] => Err(Failure::Usage(format!("cannot find the source file `{name}`; give its path"))),
            several => {
                let listed = names::enumerate(&Vec::from_iter(several.iter().map(|it| it.1.clone())), 8);
                Err(Failure::Usage(format!("`{name}` can mean {listed}; give its path")))
            }
        }
    }
}
