//! Finds a recording that answers a question, or makes one by replaying the run.

use std::cmp::Reverse;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

use peerscope_replay::executions::Recording;
use peerscope_replay::executions::files::Extent;
use peerscope_replay::values::Replay;
use peerscope_report::words::names;
use peerscope_run::launcher::probe::{Original, Probe};
use peerscope_run::{cache, os, place, private, target};
use peerscope_trace::model::{TestId, Trace};

use super::run::{ASKED, Run};
use crate::cli::{Failure, input, progress, test};

/// How many recordings for questions a run keeps. Each can take a few hundred megabytes.
const KEPT: usize = 6;
/// How long to replay a run that the user or a search has cut off, and that may never end.
const ENDLESS_LIMIT: &str = "20s";

/// A recording, with the trace of its replay.
pub(super) struct Opened {
    pub(super) recording: Recording,
    pub(super) trace: Trace,
    /// The test of the question, and its subtests.
    pub(super) tests: Vec<TestId>,
    /// What the user must know about any answer from it.
    pub(super) notes: Vec<String>,
}

impl Run {
    /// The recordings that show the run itself, and whose line numbers still hold in these `files`; in all, if there is none.
    pub(super) fn current_recordings(&self, files: &[PathBuf]) -> Vec<Recording> {
        let is_current = |recording: &Recording| {
            let mut sources = recording.extent.sources.iter();
            sources.all(|(file, digest)| {
                let matters = files.is_empty() || self.sources.locate(file).is_some_and(|path| files.contains(&path));
                !matters || self.sources.digest(file) == Some(*digest)
            })
        };
        let mut all = self.recordings();
        let is_of_run = |extent: &Extent| extent.edited.is_empty() && extent.difference.is_none();
        all.retain(|recording| is_of_run(&recording.extent) && is_current(recording));
        // The user asks for what the replay of a report has concealed.
        all.retain(|recording| !(self.can_replay() && Replay::conceals(&recording.directory)));
        all
    }

    /// Returns a recording of all statements and values, which is made if needed. Only a Go test can have one.
    pub(super) fn with_all_values(&self) -> Result<Option<Recording>, Failure> {
        let mut recordings = self.current_recordings(&[]).into_iter();
        let recorded = recordings.find(|it| it.extent.counts_all && Replay::is_in(&it.directory));
        let is_go = self.traces().first().is_some_and(|trace| is_of_go(trace));
        if recorded.is_none() && is_go && self.can_replay() { self.record(None).map(Some) } else { Ok(recorded) }
    }

    /// Replays the run. Without a `probe`, it records all statements and values of a Go test.
    pub(super) fn record(&self, probe: Option<&Probe>) -> Result<Recording, Failure> {
        self.check_that_it_may_replay()?;
        let asked = std::path::absolute(self.folder.join(ASKED)).map_err(Failure::at(&self.folder))?;
        private::create_dir_all(&asked).map_err(Failure::at(&asked))?;
        let _lock = cache::lock(&asked)?;
        let name = cache::key((&self.test.id, probe));
        let directory = asked.join(&name);
        let _ = fs::remove_dir_all(&directory);
        remove_oldest(&asked);
        let result = self.replay(probe, &asked, &directory);
        if result.is_err() {
            let _ = fs::remove_dir_all(&directory);
        }
        result?;
        Recording::open(&self.folder.join(ASKED).join(name)).map_err(Failure::Input)
    }

    fn check_that_it_may_replay(&self) -> Result<(), Failure> {
        let recipe = &self.recipe;
        if !self.may_replay {
            return Err(Failure::Input(
                "nothing is recorded about this; without --recorded, the run is replayed".into(),
            ));
        }
        if !recipe.is_own() {
            let command = recipe.command_line();
            let schedule = if recipe.schedule.is_some() { "its `--schedule` and " } else { "" };
            return Err(Failure::Input(format!(
                "this run was made by another user or on another machine, so its command is not run unasked. If you trust it, \
                 run it with {schedule}`-o DIR`, and ask about DIR: {command}"
            )));
        }
        Ok(())
    }

    fn replay(&self, probe: Option<&Probe>, asked: &Path, directory: &Path) -> Result<(), Failure> {
        let recipe = &self.recipe;
        let mut arguments = recipe.arguments.clone();
        arguments.options.extend(["--output".into(), directory.into()]);
        if let Some(text) = &recipe.schedule {
            let path = asked.join("schedule.toml");
            let write = || private::file_options().truncate(true).open(&path)?.write_all(text.as_bytes());
            write().map_err(Failure::at(&path))?;
            arguments.options.extend(["--schedule".into(), path.into()]);
        }
        if recipe.was_stopped && !arguments.options.iter().any(|word| word == "--time-limit") {
            arguments.options.extend(["--time-limit".into(), ENDLESS_LIMIT.into()]);
        }

        let here = env::current_dir().map_err(Failure::at(Path::new(".")))?;
        let mut traces = Vec::from_iter(self.traces().iter().map(|trace| here.join(trace)));
        if recipe.was_stopped {
            traces.clear();
        }
        let edited = recipe.edited_files();
        let original = Original { test: &self.test.id, traces: &traces, edited: &edited };
        let alone = self.test.ran_alone.then_some(self.test.name.as_str());

        progress::show_when_redirected();
        os::directory::enter(recipe.directory.as_ref()).map_err(Failure::at(&recipe.directory))?;
        let result = test::with_run(&arguments, &|launcher, run| {
            let run = target::Run { test: run.test.or(alone), may_hang: recipe.has_hung, ..*run };
            launcher.probe(probe, &run, &original, directory)
        });
        os::directory::enter(&here).map_err(Failure::at(&here))?;
        result
    }

    /// What may have made a replay differ.
    fn suspects(&self, recording: &Recording) -> Vec<String> {
        let mut suspects = Vec::new();
        let variables = self.recipe.changed_variables();
        if !variables.is_empty() {
            suspects.push(format!("the environment, which has changed in {}", names::enumerate(&variables, 8)));
        }
        if recording.extent.probe.expressions.iter().any(|expression| expression.contains('(')) {
            suspects.push("a call in an expression".into());
        }
        suspects
    }

    /// Reads the trace of a recording.
    pub(super) fn open(&self, recording: Recording) -> Result<Opened, Failure> {
        let trace = input::open(&place::traces(&recording.directory))?.trace;
        let is_own = |id: &TestId| self.is_same_test(&trace.tests().id(*id).to_string());
        let tests = trace.tests().ids().filter(is_own).collect();

        let mut notes = Vec::new();
        // Only the events of a replay are compared with those of the run, and an edit can change a value but no event.
        if !recording.extent.edited.is_empty() {
            let files = names::enumerate(&recording.extent.edited, 8);
            notes.push(format!("this answer is about the edited code, not the run that failed: {files} changed since"));
        }
        let is_replay_for_question = recording.directory.starts_with(self.folder.join(ASKED));
        if is_replay_for_question && self.recipe.lacks_sources() {
            notes.push("an earlier release recorded this run, so an edit since then is not noticed".into());
        }
        if Replay::conceals(&recording.directory) {
            notes.push("the recording of a report hides values that may be secrets; only a new replay has them".into());
        }
        notes.extend(self.note_on_test());
        if let Some(difference) = &recording.extent.difference {
            let mut note = format!("the replay differs from the run, so this is about another run: {difference}");
            let suspects = self.suspects(&recording);
            if !suspects.is_empty() {
                note += &format!(". The cause can be {}", suspects.join(", or "));
            }
            notes.push(note);
        }
        if recording.extent.was_stopped {
            notes.push("the replay was stopped in real time, so it may end before or after the run".into());
        }
        if recording.extent.was_stopped || self.recipe.was_stopped {
            notes.push("a run that does not end by itself is not compared with its replay".into());
        }
        notes.extend(recording.table.notes.iter().cloned());
        Ok(Opened { recording, trace, tests, notes })
    }
}

fn is_of_go(trace: &Path) -> bool {
    peerscope_trace::read::image(trace).is_ok_and(|(image, _)| image.header.meta("language") == Some(&"go".into()))
}

/// Makes room for one more recording.
fn remove_oldest(asked: &Path) {
    let entries = fs::read_dir(asked).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut directories = Vec::from_iter(entries.filter(|path| path.is_dir()));
    directories.sort_by_cached_key(|path| Reverse(path.metadata().and_then(|it| it.modified()).ok()));
    for old in directories.iter().skip(KEPT - 1) {
        let _ = fs::remove_dir_all(old);
    }
}
