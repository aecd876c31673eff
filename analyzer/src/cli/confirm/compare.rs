//! Takes `confirm` through its steps, and builds each version only when a step needs it.

use std::path::Path;
use std::slice;

use super::answer::{Answer, NewFailure};
use super::build::{Setup, Version};
use super::open;
use crate::cli::args::launch::{self, When};
use crate::cli::versions::{Files, Versions};
use crate::cli::{Failure, progress};
use crate::engine::bugs::{self, List};
use crate::engine::campaign::Done;
use crate::engine::comparison::{Comparison, Evidence, Known, Races};
use crate::engine::judge::doubt::{self, FixDoubt};
use crate::engine::judge::fix::{self, Status};
use crate::engine::saved::{self, Saved};
use crate::explore::change::Change;
use crate::explore::tuning::confirm as tuning;
use crate::runner::session::was_any_interrupted;
use crate::runner::wrapper::Wrapper;
use crate::runner::{go, shell};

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
        let setup = Setup { command: launch::without_reports(&call.command), repeated, ..setup.clone() };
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
        if answer.is_interrupted || answer.evidence.are_versions_equal {
            return Ok(answer);
        }
        if !answer.evidence.known.is_empty() || !answer.failures.is_empty() {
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
    let here = go::Project::of(&setup.command).source_root();
    let list = if setup.uses_list { List::load(&here, progress::STDERR)? } else { List::default() };
    let searched = setup.has_default_old.then(|| versions.searched(&list.searched())).flatten();
    let versions = searched.as_ref().unwrap_or(versions);
    let answer = Answer {
        names: versions.names.clone(),
        pause: comparison.pause,
        advice: comparison.advice(),
        ..Answer::default()
    };
    let mut steps = Steps { setup, comparison: comparison.clone(), versions, answer };
    let result = steps.take_all(list, &here, given).and_then(|()| steps.repeat_with_race_detector(&here));
    // A signal can arrive during any step. It also makes a build fail, which is then no error of the user's.
    steps.answer.is_interrupted = was_any_interrupted();
    if steps.answer.is_interrupted { Ok(steps.answer) } else { result.map(|()| steps.answer) }
}

struct Steps<'s> {
    setup: &'s Setup,
    comparison: Comparison,
    versions: &'s Versions,
    answer: Answer,
}

impl<'s> Steps<'s> {
    /// `list` is that of the project around `here`.
    fn take_all(&mut self, mut list: List, here: &Path, given: Option<Saved>) -> Result<(), Failure> {
        let Steps { setup, versions, .. } = *self;
        if versions.new.is_empty() {
            self.answer.evidence.are_versions_equal = true;
            return Ok(());
        }
        let new = self.build_new(false)?;
        let (target, root) = (new.launcher.target(), new.source_root.clone());
        if setup.uses_list && bugs::project_of(&root) != bugs::project_of(here) {
            list = List::load(&root, progress::STDERR)?;
        }
        let listed = open::failures(&list, versions, target, &root)?;
        let runnable = Vec::from_iter(listed.iter().filter(|it| open::is_run(&it.0, target)).map(|it| it.1.clone()));
        let applies = |number| listed.iter().any(|it| it.0.bug == Some(number));
        self.answer.open = list.open().iter().map(|bug| (bug.number, bug.cause.clone(), applies(bug.number))).collect();
        let saved = match given {
            Some(given) => vec![given],
            None => {
                let open = listed.iter().map(|it| it.0.clone()).collect();
                [open, saved::find(target.session())?, saved::accepted(target.session())?].concat()
            }
        };
        let mut pending = self.replay(new, saved)?;

        let forms = versions.old_forms();
        let mut old = &forms[..];
        if (self.answer.evidence.recurred.is_empty() || !pending.is_empty()) && self.may_go_on() {
            let mut prepared = |form: &Files| {
                open::add_examinations(&mut pending, (&list, &listed), (versions, form), &root);
                pending.clone()
            };
            old = slice::from_ref(self.examine_old(&forms, &mut prepared)?);
        }
        let Evidence { known, recurred, .. } = &self.answer.evidence;
        let first = known.first().map(|it| &it.saved).or(recurred.first().map(|it| &it.saved.schedule));
        if let Some(first) = first.filter(|_| setup.save) {
            saved::save(&root, first, progress::STDERR)?;
        }
        let change = versions.change(&old[0], &root);
        if !known.is_empty() && self.may_go_on() {
            let new = self.build_new(true)?;
            let (target, evidence) = (new.launcher.target(), &mut self.answer.evidence);
            let failures = self.comparison.timed(target, |it| it.examine_new(target, &change, evidence))?;
            self.add_failures(new, failures)?;
            self.try_old_tests(&change)?;
            self.look_for_data_races(&change)?;
        }
        self.look_in_old(old, &change)?;
        for cost in fix::gone(&self.answer.evidence).flat_map(|known| known.costs(&change)) {
            if !self.answer.costs.contains(&cost) {
                self.answer.costs.push(cost);
            }
        }
        if setup.uses_list && !setup.is_patch && !was_any_interrupted() {
            open::update(&mut self.answer, &root, &runnable)?;
        }
        Ok(())
    }

    /// A simulation never splits two plain accesses. So if the old version passes, the change may fix a data race.
    fn repeat_with_race_detector(&mut self, here: &Path) -> Result<(), Failure> {
        let Answer { evidence, failures, names, pause, advice, .. } = &self.answer;
        let has_passed =
            matches!(doubt::of(evidence), Some(FixDoubt::OldVersionPasses { runs: 1.. })) && failures.is_empty();
        let change = self.versions.change(&self.versions.old, here);
        let is_due = has_passed && (!change.has_same_program() || change.edits_tests()) && self.may_go_on();
        let Some(command) = go::with_race_detector(&self.setup.command).filter(|_| is_due) else { return Ok(()) };
        // A later search without `-race` could not repeat what this finds.
        let setup = &Setup { command, uses_list: false, ..self.setup.clone() };
        if setup.try_build(self.versions, "new", slice::from_ref(&self.versions.new), false)?.is_err() {
            self.answer.evidence.notes.push("not checked: data races, because `-race` does not build here".into());
            return Ok(());
        }
        let answer = Answer { names: names.clone(), pause: *pause, advice, ..Answer::default() };
        let mut steps = Steps { setup, comparison: self.comparison.part("race", 1.0), versions: self.versions, answer };
        steps.take_all(List::default(), here, None)?;
        let note = if steps.answer.evidence.known.is_empty() {
            format!("the old version has also passed {} runs with `-race`", steps.answer.evidence.old_runs)
        } else {
            self.answer = Answer { open: std::mem::take(&mut self.answer.open), ..steps.answer };
            "the old version passed without `-race`, so these runs had that flag".into()
        };
        self.answer.evidence.notes.push(note);
        Ok(())
    }

    fn may_go_on(&self) -> bool {
        !was_any_interrupted() && !self.comparison.left().is_zero()
    }

    fn build_new(&self, runs_doc_tests: bool) -> Result<Version<'s>, Failure> {
        Ok(self.setup.build(self.versions, "new", slice::from_ref(&self.versions.new), runs_doc_tests)?.0)
    }

    /// Replays the `saved` failures in the `new` version. Returns those that the old version has to decide.
    fn replay(&mut self, new: Version<'_>, mut saved: Vec<Saved>) -> Result<Vec<Saved>, Failure> {
        let (target, change) = (new.launcher.target(), self.versions.change(&self.versions.old, &new.source_root));
        let (recurred, runs) = self.comparison.timed(target, |it| it.replay(target, &saved, &change))?;
        self.add_failures(new, runs)?;
        self.answer.evidence.has_same_program = change.has_same_program();
        self.answer.evidence.saved.clone_from(&saved);
        saved.retain(|it| !recurred.iter().any(|other| other.saved.is_same_bug(it)));
        self.answer.evidence.recurred = recurred;
        Ok(saved)
    }

    /// Adds failed runs of the `new` version, each with whether it was known before.
    fn add_failures(&mut self, new: Version<'_>, runs: Vec<(Done, bool)>) -> Result<(), Failure> {
        let mut added = Vec::<NewFailure>::new();
        for (done, is_known) in runs {
            // The later run may have been examined.
            self.answer.failures.retain(|it| !it.verdict.is_same_bug(&done.verdict));
            let usual =
                if is_known || done.verdict.is_proved() || !self.may_go_on() { When::Never } else { When::Auto };
            let is_first = added.iter().all(|it| it.is_known != is_known);
            let values = if is_first { self.setup.values.unwrap_or(usual) } else { When::Never };
            added.push(NewFailure::new(done, &new, values, is_known)?);
        }
        self.answer.failures.splice(..0, added);
        Ok(())
    }

    /// Measures the failures of the old version, and returns which of its `forms` has shown them. `saved` returns the
    /// failures to start from in a form.
    fn examine_old<'f>(
        &mut self,
        forms: &'f [Files],
        saved: &mut dyn FnMut(&Files) -> Vec<Saved>,
    ) -> Result<&'f Files, Failure> {
        let Steps { setup, versions, .. } = *self;
        let may_search = self.answer.evidence.recurred.is_empty();
        // A commit can change the program too, while its fix is in the tests.
        let with_old_tests = forms.iter().position(|it| *it == versions.old).filter(|at| *at > 0);
        let mut examine = |some: &'f [Files], is_brief: bool| {
            let (old, form) = setup.build(versions, "old", some, false)?;
            let (target, change) = (old.launcher.target(), versions.change(form, &old.source_root));
            let saved = saved(form);
            // If the new tests do not show an open bug, the old tests will.
            let has_second_try =
                with_old_tests.is_some() && *form == forms[0] && saved.iter().any(|it| it.bug.is_some());
            let may_search = may_search && !has_second_try;
            let mut evidence = self.comparison.timed(target, |whole| {
                let part = whole.part("old-tests", tuning::OLD_TESTS_SHARE);
                (if is_brief { &part } else { whole }).examine_old(target, &saved, may_search, &change)
            })?;
            evidence.unbuilt_tests =
                old.earlier_error.clone().filter(|_| with_old_tests.is_some() && *form == versions.old);
            Ok::<_, Failure>((form, evidence))
        };
        let (mut form, mut evidence) = examine(forms, false)?;
        // New tests that always fail with the old program may only need what the change adds for them, such as a fake clock.
        let is_unclear =
            evidence.known.first().is_none_or(|it| it.is_unconditional() && it.bug.is_none() && !it.is_in_lab());
        if let Some(at) = with_old_tests.filter(|_| is_unclear && *form == forms[0] && !was_any_interrupted()) {
            let mut other = examine(&forms[at..], true)?;
            if evidence.known.is_empty() || other.1.known.first().is_some_and(|it| !it.is_unconditional()) {
                other.1.passes_with_new_tests = evidence.known.is_empty();
                (form, evidence) = other;
            }
        }
        if let Some(error) = evidence.unbuilt_tests.as_ref().filter(|_| !evidence.known.is_empty() || !may_search) {
            evidence
                .notes
                .push(format!("the new tests do not build with the old program ({error}), so it ran with its own"));
        }
        evidence.saved.splice(..0, self.answer.evidence.saved.drain(..));
        evidence.recurred.append(&mut self.answer.evidence.recurred);
        self.answer.evidence = evidence;
        Ok(form)
    }

    /// Returns the positions of those failures that are gone and wanted, unless the user has interrupted.
    fn gone(&self, is_wanted: impl Fn(&Known) -> bool) -> Vec<usize> {
        let evidence = &self.answer.evidence;
        let is_due = |it: &Known| is_wanted(it) && fix::status(it, evidence) == Status::Gone && !was_any_interrupted();
        (0..evidence.known.len()).filter(|index| is_due(&evidence.known[*index])).collect()
    }

    /// A new test may simply avoid a race that the program still has, for example by turning on an option.
    fn try_old_tests(&mut self, change: &Change) -> Result<(), Failure> {
        let due = self.gone(|known| known.may_be_in_program() && (change.edits_tests() || known.is_race()));
        let Some(files) = self.versions.new_with_old_tests().filter(|_| !due.is_empty()) else { return Ok(()) };
        let Ok((mixed, _)) = self.setup.try_build(self.versions, "old", slice::from_ref(&files), false)? else {
            return Ok(());
        };
        for index in due {
            let (target, known) = (mixed.launcher.target(), &mut self.answer.evidence.known[index]);
            known.observed.fails_with_old_tests =
                self.comparison.timed(target, |it| it.recheck().has_failure(target, &known.saved, change))?;
        }
        Ok(())
    }

    fn look_for_data_races(&mut self, change: &Change) -> Result<(), Failure> {
        let due = self.gone(|known| known.is_race() && !change.has_same_program());
        let Some(command) = go::with_race_detector(&self.setup.command).filter(|_| !due.is_empty()) else {
            return Ok(());
        };
        let setup = Setup { command, ..self.setup.clone() };
        let built = setup.try_build(self.versions, "new", slice::from_ref(&self.versions.new), false)?;
        let Evidence { known, notes, .. } = &mut self.answer.evidence;
        for index in due {
            known[index].observed.races = match built.as_ref().map(|(new, _)| new.launcher.target()) {
                Ok(new) => self.comparison.timed(new, |it| it.data_race(new, &known[index], change))?,
                Err(_) => Races::Unchecked("`-race` does not build here"),
            };
            if let Races::Unchecked(why) = known[index].observed.races
                && !was_any_interrupted()
            {
                notes.push(format!("not checked: data races, because {why}"));
                break;
            }
        }
        Ok(())
    }

    /// Finds out whether the old version has the other failures of the new one too.
    fn look_in_old(&mut self, forms: &[Files], change: &Change) -> Result<(), Failure> {
        if self.answer.failures.iter().all(|it| it.is_known) || !self.may_go_on() {
            return Ok(());
        }
        let old = self.setup.build(self.versions, "old", forms, false)?.0;
        let (target, back) = (old.launcher.target(), change.reversed());
        for failure in self.answer.failures.iter_mut().filter(|it| !it.is_known).take(tuning::MAX_RECHECKS) {
            let Some(saved) = &failure.saved else { continue };
            failure.is_in_old =
                Some(self.comparison.timed(target, |it| it.recheck().has_failure(target, saved, &back))?);
            if failure.is_in_old == Some(false) {
                break;
            }
        }
        Ok(())
    }
}
