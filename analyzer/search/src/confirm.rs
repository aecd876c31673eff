//! Takes `confirm` through its steps, and builds each version only when a step needs it.

pub mod build;
mod old_tests;
mod old_version;
mod open;
mod thorough;
mod wrapped;

use std::path::Path;
use std::slice;
use std::time::Duration;

use peerscope_explore::change::Change;
use peerscope_explore::schedule::Schedule;
use peerscope_run::launcher::detailed::When;
use peerscope_run::session::{Session, was_any_interrupted};
use peerscope_run::{Error, cache, go, wrapper};

use self::build::{DocTests, Version};
use self::old_version::OldVersion;
use self::open::Listed;
use super::results::fix::{Answer, NewFailure};
use crate::bugs::{self, List};
use crate::campaign::Done;
use crate::compare::{Comparison, FailedRuns, Known, Progress};
use crate::judge::fix::{self, Status};
use crate::saved::{self, Saved};
use crate::versions::{Files, Versions};

pub use self::build::Setup;

/// An estimate of up to this many seconds is given in seconds, and a longer one in minutes.
const MOST_SECONDS: u64 = 90;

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

/// Compares two versions under one `go test` or `cargo test` command.
fn compare(setup: &Setup, comparison: &Comparison, versions: &Versions, given: Option<Saved>) -> Result<Answer, Error> {
    let here = go::Project::of(&setup.command).source_root();
    let list = if setup.uses_list { List::load(&here, setup.observer)? } else { List::default() };
    // Unless the user has named the old version, it is the one in which a search saw the open bugs.
    let searched = if setup.has_default_old { versions.searched(&list.searched()) } else { None };
    let versions = searched.as_ref().unwrap_or(versions);

    let answer = Answer { names: versions.names.clone(), pause: comparison.pause, ..Answer::default() };
    let mut steps = Steps { setup, comparison: comparison.clone(), versions, answer };
    let mut result = steps.take_all(list, &here, given);
    if setup.is_thorough && result.is_ok() {
        result = steps.repeat_with_race_detector(&here);
    }

    let mut answer = steps.answer;
    answer.took = steps.comparison.used;
    // A signal can arrive during any step. It also makes a build fail, which is then no error of the user's.
    answer.is_interrupted = was_any_interrupted();
    if !answer.is_interrupted {
        result?;
    }
    Ok(answer)
}

/// One comparison on its way. Each step adds to its `answer`.
pub struct Steps<'s> {
    pub setup: &'s Setup,
    pub comparison: Comparison,
    pub versions: &'s Versions,
    pub answer: Answer,
}

impl<'s> Steps<'s> {
    /// Takes all steps of a comparison. `list` has the bugs of the project around `here`, and `given` is a failure to
    /// start from in their place.
    pub(crate) fn take_all(&mut self, mut list: List, here: &Path, given: Option<Saved>) -> Result<(), Error> {
        let Steps { setup, versions, .. } = *self;
        // `versions` has only the files that differ.
        if versions.new.is_empty() {
            self.answer.evidence.are_versions_equal = true;
            return Ok(());
        }

        // Build the new version. Only that shows in which project the command runs, so the list may have to be loaded again.
        let new = self.build_new(DocTests::Skip)?;
        let target = new.launcher.target();
        let root = new.source_root.clone();
        if setup.uses_list && bugs::project_of(&root) != bugs::project_of(here) {
            list = List::load(&root, setup.observer)?;
        }

        // Collect the known failures, with the runs that an unfinished comparison has had for them.
        let listed = Listed::new(&list, versions, target, &root)?;
        let checked = listed.run_by(target);
        self.answer.open = listed.open_bugs();
        let mut saved = match given {
            Some(given) => vec![given],
            None => known_failures(&listed, target.session())?,
        };
        let circumstances = bugs::circumstances(&setup.command);
        let progress = self.progress(&root, &circumstances)?;
        if let Some(progress) = &progress {
            progress.add_to(&mut saved);
        }

        // Step 1: replay them in the new version.
        let pending = self.replay(new, saved)?;

        // Step 2: measure the old version, unless all known failures have recurred. That also decides which of its forms is
        // used: the old program with the new tests, or with its own.
        let all_forms = versions.old_forms();
        let mut forms = &all_forms[..];
        let have_all_recurred = pending.is_empty() && !self.answer.evidence.recurred.is_empty();
        if !have_all_recurred && self.may_go_on() {
            let old = OldVersion { forms, pending, listed: &listed, circumstances: &circumstances };
            forms = slice::from_ref(self.examine_old(old)?);
        }
        if setup.save {
            self.save_first_failure(&root)?;
        }

        // Step 3: try the new version. If it has other failures, the old one may have those too.
        let change = versions.change(&forms[0], &root);
        if !self.answer.evidence.known.is_empty() && self.may_go_on() {
            self.examine_new(&change)?;
            self.try_old_tests(&forms[0])?;
            if setup.is_thorough {
                self.look_for_data_races(&change)?;
            }
        }
        self.look_in_old(forms, &change)?;

        // Complete the answer, and leave its results to later commands. Only the runs of the first form are kept.
        self.add_facts(&change);
        let may_keep_runs = forms[0] == all_forms[0] && !was_any_interrupted();
        self.advise(if may_keep_runs { progress.as_ref() } else { None })?;
        // A patch is not in the working tree, so its result must not close or add any bug.
        if setup.uses_list && !setup.is_patch && !was_any_interrupted() {
            open::update(&mut self.answer, versions, &root, &checked, setup.observer)?;
        }
        Ok(())
    }

    /// Carries out `--save`: saves the first failure of the old version below `root`, or else the first that has recurred.
    fn save_first_failure(&self, root: &Path) -> Result<(), Error> {
        let evidence = &self.answer.evidence;
        let measured = evidence.known.first().map(|known| &known.saved);
        let recurred = evidence.recurred.first().map(|recurred| &recurred.saved.schedule);
        if let Some(first) = measured.or(recurred) {
            saved::save(root, first, self.setup.observer)?;
        }
        Ok(())
    }

    /// Builds the new version with all its tests, and tries the measured failures there.
    fn examine_new(&mut self, change: &Change) -> Result<(), Error> {
        let new = self.build_new(DocTests::Run)?;
        let target = new.launcher.target();
        let evidence = &mut self.answer.evidence;
        let failures = self.comparison.timed(target, |comparison| comparison.examine_new(target, change, evidence))?;
        self.add_failures(new, failures)
    }

    /// Returns the positions of those failures that are gone and wanted, unless the user has interrupted.
    fn gone(&self, is_wanted: impl Fn(&Known) -> bool) -> Vec<usize> {
        let evidence = &self.answer.evidence;
        let is_due =
            |known: &Known| is_wanted(known) && fix::status(known, evidence) == Status::Gone && !was_any_interrupted();
        (0..evidence.known.len()).filter(|index| is_due(&evidence.known[*index])).collect()
    }

    /// Returns the place in the cache that keeps the runs of these two versions, so that a repeated `confirm` continues there.
    ///
    /// Returns `None` if the revision of the working tree is unknown, or if a given seed must make the result independent of
    /// earlier runs.
    fn progress(&self, root: &Path, circumstances: &str) -> Result<Option<Progress>, Error> {
        let Steps { setup, versions, comparison, .. } = self;
        // The key needs the revision too, because `versions` has only the files that differ.
        let Some(revision) = crate::versions::revision() else { return Ok(None) };
        if !setup.uses_list {
            return Ok(None);
        }
        let options = (&setup.repeated, comparison.pause, &comparison.faults);
        let subject = cache::key((circumstances, root, options, revision, &versions.old, &versions.new));
        Ok(Some(Progress::of(&bugs::project_of(root), subject)?))
    }

    /// Adds what the change may cost or hide, and what only `--thorough` would check.
    fn add_facts(&mut self, change: &Change) {
        let Answer { evidence, costs, may_be_data_race, .. } = &mut self.answer;
        for cost in fix::gone(evidence).flat_map(Known::costs) {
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

    /// Sets the advice on how to get more runs.
    ///
    /// If more runs are all that the answer lacks, `progress` keeps the runs so far for the next `confirm`. Otherwise it forgets
    /// them.
    fn advise(&mut self, progress: Option<&Progress>) -> Result<(), Error> {
        self.answer.advice = self.comparison.advice().into();
        let Some(needed) = self.time_for_missing_runs() else {
            if let Some(progress) = progress {
                progress.forget();
            }
            return Ok(());
        };
        let has_limit_of_runs = self.comparison.most_runs != usize::MAX;
        // The next call counts the kept runs as those of the first form.
        let known = Vec::from_iter(self.answer.evidence.known.iter().filter(|known| !known.is_missed_by_new_tests));
        if let Some(progress) = progress {
            progress.keep(&known)?;
        }
        // Repeating the command helps only if this call has added runs. Each call begins with replays, and if those have taken
        // all its time, they would do so again.
        let has_advanced = known.iter().any(|known| known.old.has_grown() || known.new.has_grown());
        if progress.is_some() && has_advanced {
            self.answer.advice =
                format!("they need about {} more, and the same command continues from here", roughly(needed));
        } else if !has_limit_of_runs {
            self.answer.advice = format!("they need about --for {}", roughly(needed + self.comparison.used));
        }
        Ok(())
    }

    /// Estimates the time for more runs, if the lack of those is the only reason why there is no answer.
    fn time_for_missing_runs(&self) -> Option<Duration> {
        let Answer { evidence, failures, .. } = &self.answer;
        let lacks_runs = evidence.known.iter().any(|known| fix::status(known, evidence) == Status::TOO_FEW_RUNS);
        let has_answer = !failures.is_empty() || fix::gone(evidence).next().is_some();
        if has_answer || !lacks_runs {
            return None;
        }
        self.comparison.time_still_needed(&evidence.known)
    }

    pub(crate) fn may_go_on(&self) -> bool {
        !was_any_interrupted() && !self.comparison.left().is_zero()
    }

    fn build_new(&self, doc_tests: DocTests) -> Result<Version<'s>, Error> {
        let (version, _form) =
            self.setup.build(self.versions, "new", slice::from_ref(&self.versions.new), doc_tests)?;
        Ok(version)
    }

    /// Replays the `saved` failures in the `new` version. Returns those that have not recurred, and so must be measured in the
    /// old version.
    fn replay(&mut self, new: Version<'_>, mut saved: Vec<Saved>) -> Result<Vec<Saved>, Error> {
        let target = new.launcher.target();
        let change = self.versions.change(&self.versions.old, &new.source_root);
        let evidence = &mut self.answer.evidence;
        let runs = self.comparison.timed(target, |comparison| comparison.replay(target, &saved, &change, evidence))?;
        self.add_failures(new, runs)?;

        let evidence = &mut self.answer.evidence;
        evidence.has_same_program = change.has_same_program();
        evidence.saved.clone_from(&saved);
        saved.retain(|failure| !evidence.has_recurred(failure));
        Ok(saved)
    }

    /// Adds failed runs of the `new` version to the front of the answer, each with whether it was known before.
    fn add_failures(&mut self, new: Version<'_>, runs: FailedRuns) -> Result<(), Error> {
        let mut added = Vec::<NewFailure>::new();
        for (done, is_known) in runs {
            // The later run of a bug replaces the earlier one, because it may have been examined.
            self.answer.failures.retain(|earlier| !earlier.verdict.is_same_bug(&done.verdict));
            // Only the first known failure and the first unknown one can get a replay with values.
            let is_first_of_kind = added.iter().all(|earlier| earlier.is_known != is_known);
            let values = if is_first_of_kind { self.values_for(&done, is_known) } else { When::Never };
            let describe = |_: &Comparison| NewFailure::new(done, &new, values, is_known);
            added.push(self.comparison.timed(new.launcher.target(), describe)?);
        }
        self.answer.failures.splice(..0, added);
        Ok(())
    }

    /// Returns when to replay a failed run with its values. Unless the user has chosen, that is only for an unknown
    /// failure that no detector has proved, and only if there is time.
    fn values_for(&self, done: &Done, is_known: bool) -> When {
        if let Some(chosen) = self.setup.values {
            return chosen;
        }
        let is_explained = is_known || done.verdict.is_proved();
        if is_explained || !self.may_go_on() { When::Never } else { When::Auto }
    }

    /// Finds out whether the old version, in the first of these `forms` that builds, has the other failures of the new one.
    ///
    /// Those are the failures that were not known before. It skips one that has no schedule to try.
    fn look_in_old(&mut self, forms: &[Files], change: &Change) -> Result<(), Error> {
        // The runs that the old version has had so far may already show a failure, beside their own root cause.
        let Answer { evidence, failures, .. } = &mut self.answer;
        for failure in failures.iter_mut().filter(|failure| !failure.is_known) {
            let root = failure.saved.as_ref().and_then(Schedule::failure);
            if root.is_some_and(|root| evidence.is_proved_in_old(root)) {
                failure.is_in_old = Some(true);
            }
        }

        // If a test has failed in every run of the old version, that hides whatever would have come later in it.
        let test_of = |saved: &Schedule| saved.failure().map(|failure| failure.test.clone());
        let mut ended_early = Vec::new();
        for known in &self.answer.evidence.known {
            if known.is_unconditional() && known.ends_its_test() {
                ended_early.push(test_of(&known.saved));
            }
        }
        let needs_look = |failure: &NewFailure| {
            let Some(saved) = &failure.saved else { return false };
            !failure.is_known && failure.is_in_old.is_none() && !ended_early.contains(&test_of(saved))
        };
        if !self.answer.failures.iter().any(needs_look) || !self.may_go_on() {
            return Ok(());
        }

        let (old, _form) = self.setup.build(self.versions, "old", forms, DocTests::Skip)?;
        let target = old.launcher.target();
        let back = change.reversed();
        for failure in self.answer.failures.iter_mut().filter(|failure| needs_look(failure)) {
            if self.comparison.left().is_zero() {
                break;
            }
            let Some(saved) = &failure.saved else { continue };
            failure.is_in_old =
                self.comparison.timed(target, |comparison| comparison.has_failure(target, saved, &back))?;
            // One failure that the old version lacks already decides the answer.
            if failure.is_in_old == Some(false) {
                break;
            }
        }
        Ok(())
    }
}

/// Returns the failures of the open bugs, and then those that the user has saved or accepted.
fn known_failures(listed: &Listed<'_>, session: &Session) -> Result<Vec<Saved>, Error> {
    Ok([listed.saved(), saved::find(session)?, saved::accepted(session)?].concat())
}

/// Rounds up to a time that `--for` accepts.
fn roughly(time: Duration) -> String {
    let seconds = time.as_secs() + 1;
    if seconds <= MOST_SECONDS {
        format!("{}s", seconds.next_multiple_of(10))
    } else {
        format!("{}min", seconds.div_ceil(60))
    }
}
