//! Takes `confirm` through its steps, and builds each version only when a step needs it.

pub mod build;
mod open;
mod thorough;
mod wrapped;

use std::path::Path;
use std::slice;
use std::time::Duration;

use peerscope_explore::change::Change;
use peerscope_explore::schedule::Schedule;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_run::launcher::detailed::When;
use peerscope_run::session::was_any_interrupted;
use peerscope_run::{Error, cache, go, wrapper};

use self::build::Version;
use super::results::fix::{Answer, NewFailure};
use crate::bugs::{self, List};
use crate::compare::{Comparison, Evidence, FailedRuns, Progress};
use crate::judge::fix::{self, Status};
use crate::saved::{self, Saved};
use crate::versions::{Files, Versions};

pub use self::build::Setup;

/// Compares two versions of the tests. `given` is a failure to start from, in place of the open bugs.
pub fn run(setup: &Setup, comparison: &Comparison, versions: Versions, given: Option<Saved>) -> Result<Answer, Error> {
    // The MapReduce lab's script is itself the test.
    let is_wrapper = wrapper::is_wrapper(&setup.command) && !go::map_reduce::is_command(&setup.command);
    if is_wrapper {
        wrapped::compare(setup, comparison, versions, given)
    } else {
        compare(setup, comparison, &versions, given)
    }
}

fn compare(setup: &Setup, comparison: &Comparison, versions: &Versions, given: Option<Saved>) -> Result<Answer, Error> {
    let here = go::Project::of(&setup.command).source_root();
    let list = if setup.uses_list { List::load(&here, setup.observer)? } else { List::default() };
    let searched = setup.has_default_old.then(|| versions.searched(&list.searched())).flatten();
    let versions = searched.as_ref().unwrap_or(versions);
    let answer = Answer { names: versions.names.clone(), pause: comparison.pause, ..Answer::default() };
    let mut steps = Steps { setup, comparison: comparison.clone(), versions, answer };
    let mut result = steps.take_all(list, &here, given);
    if setup.is_thorough && result.is_ok() {
        result = steps.repeat_with_race_detector(&here);
    }
    steps.answer.took = steps.comparison.used;
    // A signal can arrive during any step. It also makes a build fail, which is then no error of the user's.
    steps.answer.is_interrupted = was_any_interrupted();
    if steps.answer.is_interrupted { Ok(steps.answer) } else { result.map(|()| steps.answer) }
}

pub struct Steps<'s> {
    pub setup: &'s Setup,
    pub comparison: Comparison,
    pub versions: &'s Versions,
    pub answer: Answer,
}

impl<'s> Steps<'s> {
    /// `list` is that of the project around `here`.
    pub(crate) fn take_all(&mut self, mut list: List, here: &Path, given: Option<Saved>) -> Result<(), Error> {
        let Steps { setup, versions, .. } = *self;
        if versions.new.is_empty() {
            self.answer.evidence.are_versions_equal = true;
            return Ok(());
        }
        let new = self.build_new(false)?;
        let (target, root) = (new.launcher.target(), new.source_root.clone());
        if setup.uses_list && bugs::project_of(&root) != bugs::project_of(here) {
            list = List::load(&root, setup.observer)?;
        }
        let listed = open::failures(&list, versions, target, &root)?;
        let runnable = Vec::from_iter(listed.iter().filter(|it| open::is_run(&it.0, target)).map(|it| it.1.clone()));
        let applies = |number| listed.iter().any(|it| it.0.bug == Some(number));
        self.answer.open = list.open().iter().map(|bug| (bug.number, bug.cause.clone(), applies(bug.number))).collect();
        let mut saved = match given {
            Some(given) => vec![given],
            None => {
                let open = listed.iter().map(|it| it.0.clone()).collect();
                [open, saved::find(target.session())?, saved::accepted(target.session())?].concat()
            }
        };
        let circumstances = bugs::circumstances(&setup.command);
        let progress = self.progress(&root, &circumstances)?;
        if let Some(progress) = &progress {
            progress.add_to(&mut saved);
        }

        // Step 1.
        let mut pending = self.replay(new, saved)?;

        // Step 2.
        let forms = versions.old_forms();
        let mut old = &forms[..];
        let have_all_recurred = pending.is_empty() && !self.answer.evidence.recurred.is_empty();
        if !have_all_recurred && self.may_go_on() {
            let mut prepared = |form: &Files| {
                open::add_examinations(&mut pending, (&list, &listed), (versions, form), &root, &circumstances);
                let mut saved = pending.clone();
                // Only the runs of the first form are kept between calls.
                if *form != forms[0] {
                    saved.iter_mut().for_each(|it| it.counted = None);
                }
                saved
            };
            old = slice::from_ref(self.examine_old(&forms, &mut prepared)?);
        }
        let Evidence { known, recurred, .. } = &self.answer.evidence;
        let first = known.first().map(|it| &it.saved).or(recurred.first().map(|it| &it.saved.schedule));
        if let Some(first) = first.filter(|_| setup.save) {
            saved::save(&root, first, setup.observer)?;
        }

        // Step 3.
        let change = versions.change(&old[0], &root);
        if !known.is_empty() && self.may_go_on() {
            let new = self.build_new(true)?;
            let (target, evidence) = (new.launcher.target(), &mut self.answer.evidence);
            let failures = self.comparison.timed(target, |it| it.examine_new(target, &change, evidence))?;
            self.add_failures(new, failures)?;
            if setup.is_thorough {
                self.try_old_tests(&change)?;
                self.look_for_data_races(&change)?;
            }
        }
        self.look_in_old(old, &change)?;

        self.add_facts(&change);
        self.advise(progress.as_ref().filter(|_| old[0] == forms[0] && !was_any_interrupted()))?;
        if setup.uses_list && !setup.is_patch && !was_any_interrupted() {
            open::update(&mut self.answer, versions, &root, &runnable, setup.observer)?;
        }
        Ok(())
    }

    /// Returns the place for the runs of these two versions. With a seed, the result must not depend on earlier runs.
    fn progress(&self, root: &Path, circumstances: &str) -> Result<Option<Progress>, Error> {
        let Steps { setup, versions, comparison, .. } = self;
        // `versions` has only the files that differ.
        let Some(revision) = crate::versions::revision().filter(|_| setup.uses_list) else { return Ok(None) };
        let options = (&setup.repeated, comparison.pause, &comparison.faults);
        let subject = cache::key((circumstances, root, options, revision, &versions.old, &versions.new));
        Ok(Some(Progress::of(&bugs::project_of(root), subject)?))
    }

    /// Adds what the change may cost or hide, and what only `--thorough` would check.
    fn add_facts(&mut self, change: &Change) {
        let Answer { evidence, costs, may_be_data_race, .. } = &mut self.answer;
        for cost in fix::gone(evidence).flat_map(|known| known.costs(change)) {
            if !costs.contains(&cost) {
                costs.push(cost);
            }
        }
        *may_be_data_race = !self.setup.is_thorough && go::with_race_detector(&self.setup.command).is_some();
        let has_fixed_race = fix::gone(evidence).any(|known| known.is_race()) && !change.has_same_program();
        if has_fixed_race && *may_be_data_race {
            evidence.notes.push("not checked: data races in the new code; --thorough looks for them".into());
        }
    }

    /// Says how to get more runs. If those are all that is missing, keeps the runs so far for the next call.
    fn advise(&mut self, progress: Option<&Progress>) -> Result<(), Error> {
        let Answer { evidence, advice, failures, .. } = &mut self.answer;
        *advice = self.comparison.advice().into();
        let lacks_runs = evidence.known.iter().any(|it| fix::status(it, evidence) == Status::TOO_FEW_RUNS);
        let is_unfinished = lacks_runs && failures.is_empty() && fix::gone(evidence).next().is_none();
        let needed = self.comparison.time_still_needed(&evidence.known).filter(|_| is_unfinished);
        match (needed, progress) {
            (Some(needed), Some(progress)) => {
                progress.keep(&evidence.known)?;
                *advice = format!("they need about {} more, and the same command continues from here", roughly(needed));
            }
            (Some(needed), None) if self.comparison.most_runs == usize::MAX => {
                *advice = format!("they need about --for {}", roughly(needed + self.comparison.used));
            }
            (None, Some(progress)) => progress.forget(),
            _ => {}
        }
        Ok(())
    }

    pub(crate) fn may_go_on(&self) -> bool {
        !was_any_interrupted() && !self.comparison.left().is_zero()
    }

    fn build_new(&self, runs_doc_tests: bool) -> Result<Version<'s>, Error> {
        Ok(self.setup.build(self.versions, "new", slice::from_ref(&self.versions.new), runs_doc_tests)?.0)
    }

    /// Replays the `saved` failures in the `new` version. Returns those that the old version has to decide.
    fn replay(&mut self, new: Version<'_>, mut saved: Vec<Saved>) -> Result<Vec<Saved>, Error> {
        let (target, change) = (new.launcher.target(), self.versions.change(&self.versions.old, &new.source_root));
        let evidence = &mut self.answer.evidence;
        let runs = self.comparison.timed(target, |it| it.replay(target, &saved, &change, evidence))?;
        self.add_failures(new, runs)?;
        self.answer.evidence.has_same_program = change.has_same_program();
        self.answer.evidence.saved.clone_from(&saved);
        saved.retain(|it| !self.answer.evidence.recurred.iter().any(|other| other.saved.is_same_bug(it)));
        Ok(saved)
    }

    /// Adds failed runs of the `new` version, each with whether it was known before.
    fn add_failures(&mut self, new: Version<'_>, runs: FailedRuns) -> Result<(), Error> {
        let mut added = Vec::<NewFailure>::new();
        for (done, is_known) in runs {
            // The later run may have been examined.
            self.answer.failures.retain(|it| !it.verdict.is_same_bug(&done.verdict));
            let usual =
                if is_known || done.verdict.is_proved() || !self.may_go_on() { When::Never } else { When::Auto };
            let is_first = added.iter().all(|it| it.is_known != is_known);
            let values = if is_first { self.setup.values.unwrap_or(usual) } else { When::Never };
            let describe = |_: &Comparison| NewFailure::new(done, &new, values, is_known);
            added.push(self.comparison.timed(new.launcher.target(), describe)?);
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
    ) -> Result<&'f Files, Error> {
        let Steps { setup, versions, .. } = *self;
        let may_search = self.answer.evidence.recurred.is_empty();
        // A commit can change the program too, while its fix is in the tests.
        let with_old_tests = forms.iter().position(|it| *it == versions.old).filter(|at| *at > 0);
        // If the old tests may get a search too, the two share its time.
        let searches = if with_old_tests.is_some() { 2 } else { 1 };
        let search_time = self.comparison.time.mul_f64(tuning::FIND_SHARE) / searches;
        let mut examine = |some: &'f [Files], name: &str| {
            let (old, form) = setup.build(versions, "old", some, false)?;
            let (target, change) = (old.launcher.target(), versions.change(form, &old.source_root));
            let saved = saved(form);
            // If the new tests do not show an open bug, the old tests will.
            let has_second_try =
                with_old_tests.is_some() && *form == forms[0] && saved.iter().any(|it| it.bug.is_some());
            let search_time = if may_search && !has_second_try { search_time } else { Duration::ZERO };
            let examine = |whole: &Comparison| whole.within(name).examine_old(target, &saved, search_time, &change);
            let mut evidence = self.comparison.timed(target, examine)?;
            evidence.unbuilt_tests =
                old.earlier_error.clone().filter(|_| with_old_tests.is_some() && *form == versions.old);
            Ok::<_, Error>((form, evidence))
        };
        let (mut form, mut evidence) = examine(forms, "")?;
        // New tests that always fail with the old program may only need what the change adds for them, such as a fake clock.
        let is_unclear =
            evidence.known.first().is_none_or(|it| it.is_unconditional() && it.bug.is_none() && !it.is_in_lab());
        if let Some(at) = with_old_tests.filter(|_| is_unclear && *form == forms[0] && !was_any_interrupted()) {
            let mut other = examine(&forms[at..], "old-tests")?;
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
        evidence.added_waits.append(&mut self.answer.evidence.added_waits);
        evidence.set_aside[1] = std::mem::take(&mut self.answer.evidence.set_aside[1]);
        self.answer.evidence = evidence;
        Ok(form)
    }

    /// Finds out whether the old version has the other failures of the new one too.
    fn look_in_old(&mut self, forms: &[Files], change: &Change) -> Result<(), Error> {
        // If a test has failed in every run of the old version, that hides whatever would have come later in it.
        let test_of = |saved: &Schedule| saved.failure().map(|failure| failure.test.clone());
        let always_failed = self.answer.evidence.known.iter().filter(|known| known.is_unconditional());
        let ended_early =
            Vec::from_iter(always_failed.filter(|known| known.ends_its_test()).map(|it| test_of(&it.saved)));
        let is_due =
            |it: &NewFailure| !it.is_known && it.saved.as_ref().is_some_and(|it| !ended_early.contains(&test_of(it)));
        if !self.answer.failures.iter().any(is_due) || !self.may_go_on() {
            return Ok(());
        }
        let old = self.setup.build(self.versions, "old", forms, false)?.0;
        let (target, back) = (old.launcher.target(), change.reversed());
        for failure in self.answer.failures.iter_mut().filter(|it| is_due(it)) {
            let Some(saved) = failure.saved.as_ref().filter(|_| !self.comparison.left().is_zero()) else { continue };
            failure.is_in_old = self.comparison.timed(target, |it| it.has_failure(target, saved, &back))?;
            if failure.is_in_old == Some(false) {
                break;
            }
        }
        Ok(())
    }
}

/// Rounds up to a time that `--for` accepts.
fn roughly(time: Duration) -> String {
    let seconds = time.as_secs() + 1;
    if seconds <= 90 { format!("{}s", seconds.next_multiple_of(10)) } else { format!("{}min", seconds.div_ceil(60)) }
}
