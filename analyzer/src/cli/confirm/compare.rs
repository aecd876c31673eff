//! Builds the two versions for `confirm`, one at a time, and hands each to the comparison.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{io, mem, slice};

use peerscope_analyzer::settings::Settings;

use super::answer::{Answer, NewFailure};
use crate::cli::versions::{Entered, Files, Versions};
use crate::cli::{Failure, args, progress};
use crate::engine::comparison::{Comparison, Known, Races};
use crate::engine::judge::doubt;
use crate::engine::saved::{self, Saved};
use crate::explore::schedule::Date;
use crate::explore::tuning::confirm as tuning;
use crate::runner::captured::Tail;
use crate::runner::launcher::Launcher;
use crate::runner::session::{Options, was_any_interrupted};
use crate::runner::wrapper::Wrapper;
use crate::runner::{go, shell};

/// How to build and report both versions.
#[derive(Clone)]
pub(super) struct Setup {
    pub(super) command: Vec<OsString>,
    pub(super) go: args::launch::Go,
    pub(super) settings: Settings,
    pub(super) repeated: Vec<OsString>,
    pub(super) date: Date,
    pub(super) stall: Duration,
    pub(super) time_limit: Duration,
    /// Whether to try the failure of the latest search. With a given seed, the result must not depend on the cache.
    pub(super) uses_latest: bool,
    pub(super) values: args::launch::When,
    pub(super) save: bool,
}

/// Why a version does not build, with the messages of its compiler.
type NotBuilt = (Failure, Option<Tail>);

/// A version that is built and ready to run.
struct Version<'v> {
    launcher: Launcher,
    /// The directory in the working tree to which its source lines are relative.
    source_root: PathBuf,
    _entered: Entered<'v>,
}

impl Drop for Version<'_> {
    fn drop(&mut self) {
        // This takes a signal that is still pending, which would otherwise end the process without an answer.
        self.launcher.session().is_interrupted();
        self.launcher.release();
    }
}

/// Compares under each test command of a wrapper such as `make`, until the old version fails under one.
pub(super) fn inside_wrapper(
    setup: &Setup,
    comparison: &Comparison,
    mut versions: Versions,
    given: Option<Saved>,
) -> Result<Answer, Failure> {
    let mut wrapper = Wrapper::start(&setup.command, progress::STDERR)?;
    let mut answer = Answer::default();
    while let Some(call) = wrapper.next_call() {
        let line = shell::line(&call.command);
        let repeated = [setup.repeated.clone(), wrapper.replay_options(&call)].concat();
        let setup = Setup { command: args::launch::without_reports(&call.command), repeated, ..setup.clone() };
        let comparison = Comparison {
            directory: comparison.directory.join(format!("call-{}", wrapper.calls)),
            ..comparison.clone()
        };
        answer = call.enter(|| {
            versions.follow_working_directory()?;
            compare(&setup, &comparison, &versions, given.clone())
        })??;
        if wrapper.calls > 1 {
            answer.evidence.notes.push(format!("the new version has run only `{line}`"));
        }
        if answer.is_interrupted || versions.new.is_empty() {
            return Ok(answer);
        }
        if !answer.evidence.known.is_empty() {
            answer.evidence.notes.push(format!("not checked: any test command after `{line}`"));
            return Ok(answer);
        }
        wrapper.pass_on();
    }
    answer.is_interrupted = wrapper.is_interrupted();
    if !answer.is_interrupted && !wrapper.finish(wrapper.calls > 0)? {
        answer.evidence.notes.push(format!("not checked: the rest of `{}`, which has failed", wrapper.line));
    }
    Ok(answer)
}

pub(super) fn compare(
    setup: &Setup,
    comparison: &Comparison,
    versions: &Versions,
    given: Option<Saved>,
) -> Result<Answer, Failure> {
    let advice = comparison.advice();
    let mut answer = Answer { names: versions.names.clone(), pause: comparison.pause, advice, ..Answer::default() };
    let result = gather(setup, comparison, versions, given, &mut answer);
    // A signal can arrive during any step. It also makes a build fail, which is then no error of the user's.
    answer.is_interrupted = was_any_interrupted();
    if answer.is_interrupted { Ok(answer) } else { result.map(|()| answer) }
}

/// Adds the runs of both versions to `answer`.
fn gather(
    setup: &Setup,
    comparison: &Comparison,
    versions: &Versions,
    given: Option<Saved>,
    answer: &mut Answer,
) -> Result<(), Failure> {
    if versions.new.is_empty() {
        answer.evidence.observed.are_versions_equal = true;
        return Ok(());
    }
    // A new version that does not compile should not cost a search first.
    let new = setup.build(versions, "new", slice::from_ref(&versions.new), false)?.0;
    let mut saved = match given {
        Some(given) => vec![given],
        None => {
            let latest = if setup.uses_latest { saved::latest(&new.source_root) } else { Vec::new() };
            [latest, saved::find(new.launcher.session())?, saved::accepted(new.launcher.session())?].concat()
        }
    };
    let remaining = comparison.take_remaining(new.launcher.target(), &mut saved)?;
    drop(new);

    let forms = versions.old_forms();
    let examine = |forms, comparison: &Comparison, answer: &mut Answer| {
        let (old, form) = setup.build(versions, "old", forms, false)?;
        let change = versions.change(form, &old.source_root);
        answer.evidence = comparison.examine_old(old.launcher.target(), &saved, &change)?;
        Ok::<_, Failure>((form, change, old.source_root.clone()))
    };
    let (mut form, mut change, source_root) = examine(&forms, comparison, answer)?;
    // A commit can change the program too, while its fix is in the tests.
    let with_old_tests = forms.iter().position(|it| *it == versions.old).filter(|at| *at > 0 && *form == forms[0]);
    // New tests that always fail with the old program may only need what the change adds for them, such as a fake clock.
    let is_unclear = answer.evidence.known.first().is_none_or(Known::is_unconditional);
    if let Some(at) = with_old_tests.filter(|_| is_unclear && !was_any_interrupted()) {
        let with_new_tests = mem::take(&mut answer.evidence);
        let old = examine(&forms[at..], &comparison.part("old-tests", tuning::OLD_TESTS_SHARE), answer)?;
        if with_new_tests.known.is_empty() || answer.evidence.known.first().is_some_and(|it| !it.is_unconditional()) {
            answer.evidence.passes_with_new_tests = with_new_tests.known.is_empty();
            (form, change, _) = old;
        } else {
            answer.evidence = with_new_tests;
        }
    }
    if let Some(known) = answer.evidence.known.first().filter(|_| setup.save) {
        saved::save(&source_root, &known.saved, progress::STDERR)?;
    }
    if answer.evidence.known.is_empty() || was_any_interrupted() {
        return Ok(());
    }

    let new = setup.build(versions, "new", slice::from_ref(&versions.new), true)?.0;
    answer.evidence.add_remaining(remaining);
    let failures = comparison.examine_new(new.launcher.target(), &change, &mut answer.evidence)?;
    let mut unknown = Vec::new();
    for (index, (done, is_in_old)) in failures.into_iter().enumerate() {
        unknown.extend(done.to_any_saved(new.launcher.session())?.filter(|_| !is_in_old).map(|saved| (index, saved)));
        let values = if index == 0 { setup.values } else { args::launch::When::Never };
        answer.failures.push(NewFailure::new(done, &new.launcher, values, is_in_old)?);
    }
    drop(new);
    let recheck = comparison.recheck(&answer.evidence);

    // A new test may simply avoid a race that the program still has, for example by turning on an option.
    let race = answer.evidence.known.first().filter(|known| known.needs_other_program());
    let is_open = answer.failures.is_empty() && doubt::of(&answer.evidence).is_none() && !was_any_interrupted();
    if let Some((race, files)) = race.zip(versions.new_with_old_tests()).filter(|_| is_open)
        && let Ok((mixed, _)) = setup.try_build(versions, "old", slice::from_ref(&files), false)?
        && recheck.has_failure(mixed.launcher.target(), &race.saved, &change)?
    {
        answer.evidence.observed.fails_with_old_tests = true;
    }
    let is_open =
        is_open && doubt::of(&answer.evidence).is_none() && !change.has_same_program() && !was_any_interrupted();
    let known = &answer.evidence.known[0];
    if let Some(command) = go::with_race_detector(&setup.command).filter(|_| is_open && known.is_race()) {
        let setup = Setup { command, ..setup.clone() };
        answer.evidence.observed.races =
            match setup.try_build(versions, "new", slice::from_ref(&versions.new), false)? {
                Ok((new, _)) => comparison.data_race(new.launcher.target(), known, &change)?,
                Err(_) => Races::Unchecked("`-race` does not build here"),
            };
        if let Races::Unchecked(why) = answer.evidence.observed.races
            && !was_any_interrupted()
        {
            answer.evidence.notes.push(format!("not checked: data races, because {why}"));
        }
    }
    if !unknown.is_empty() && !was_any_interrupted() {
        let old = setup.build(versions, "old", slice::from_ref(form), false)?.0;
        for (index, saved) in unknown.iter().take(tuning::MAX_RECHECKS) {
            let is_in_old = recheck.has_failure(old.launcher.target(), saved, &change.reversed())?;
            answer.failures[*index].is_in_old = Some(is_in_old);
            if !is_in_old {
                break;
            }
        }
    }
    Ok(())
}

impl Setup {
    /// As [`Setup::try_build`], but prints the compiler's messages if no form builds.
    fn build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        runs_doc_tests: bool,
    ) -> Result<(Version<'v>, &'f Files), Failure> {
        self.try_build(versions, role, forms, runs_doc_tests)?.map_err(|(failure, messages)| {
            let _ = messages.map(|messages| messages.write(&mut io::stderr()));
            failure
        })
    }

    /// Builds the first of the `forms` of a version that compiles.
    fn try_build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        runs_doc_tests: bool,
    ) -> Result<Result<(Version<'v>, &'f Files), NotBuilt>, Failure> {
        let mut failure = Failure::Input(format!("the {role} version does not build; fix the errors above"));
        let mut messages = None;
        for form in forms {
            let entered = versions.enter(role, form, &self.command)?;
            let (stall, time_limit, repeated) = (self.stall, Some(self.time_limit), self.repeated.clone());
            let options = Options {
                stall,
                time_limit,
                first: None,
                simulate: true,
                date: self.date,
                repeated,
                runs_doc_tests,
                observer: progress::STDERR,
            };
            let mut settings = self.settings.clone();
            settings.options.predict |= self.go.project(&self.command).is_none();
            let launcher = match Launcher::new(self.command.clone(), self.go.instrument(), settings, options) {
                Ok(launcher) => launcher,
                Err(error) => {
                    (failure, messages) = (error.into(), None);
                    continue;
                }
            };
            let source_root = entered.original(launcher.session().source_root().unwrap_or(Path::new(".")))?;
            let version = Version { launcher, source_root, _entered: entered };
            match version.launcher.build_failure()? {
                None => return Ok(Ok((version, form))),
                own => messages = own,
            }
        }
        Ok(Err((failure, messages)))
    }
}
