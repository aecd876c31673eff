//! Connects `confirm` with the project's list of open bugs.

use std::path::Path;

use peerscope_run::target::{Presence, Target};
use peerscope_run::{Error, Observer};

use crate::bugs::{self, List, Occurrence, Revision, Runs};
use crate::identity;
use crate::results::fix::Answer;
use crate::saved::{Examination, Saved};
use crate::versions::{self, Files, Versions};

/// The failures on the project's list that concern one command.
pub(super) struct Listed<'l> {
    list: &'l List,
    /// The source root of the command, in the working tree.
    root: &'l Path,
    /// Each failure in the current source, with its entry in the list.
    failures: Vec<(Saved, &'l Occurrence)>,
}

impl<'l> Listed<'l> {
    /// Selects the failures of the open bugs in the packages of `new`, whose source root in the working tree is `root`.
    /// Without any, it takes those of the closed bugs of the old version, so that a repeated command has the same answer.
    pub(crate) fn new(
        list: &'l List,
        versions: &Versions,
        new: &dyn Target,
        root: &'l Path,
    ) -> Result<Listed<'l>, Error> {
        let mut failures = bugs::failures_in(&list.open(), new, root)?;
        if failures.is_empty() {
            // Of the closed bugs, only those of the latest searched revision apply, and only if that is the old version.
            failures = bugs::failures_in(&Vec::from_iter(&list.bugs), new, root)?;
            let latest = failures.last().and_then(|(_, entry)| list.revision_of(entry));
            let is_old_version = latest.is_some_and(|revision| versions.is_revision(&versions.old, revision));
            failures.retain(|(_, entry)| is_old_version && list.revision_of(entry) == latest);
        }
        // Drop the failures of the tests that the command leaves out. With Cargo they stay, because it does not say whether such
        // a test still exists.
        if new.session().is_go() {
            failures.retain(|(saved, _)| is_run(saved, new));
        }
        // How rare a failure is only decides how long to search, so a count from another revision will do.
        for (saved, entry) in &mut failures {
            saved.runs_to_find = entry.examination.as_ref().map_or(0, |examination| examination.runs_to_find);
        }
        Ok(Listed { list, root, failures })
    }

    pub(crate) fn saved(&self) -> Vec<Saved> {
        self.failures.iter().map(|(saved, _)| saved.clone()).collect()
    }

    /// Returns the entries of the failures whose tests the command of `new` runs.
    pub(crate) fn run_by(&self, new: &dyn Target) -> Vec<Occurrence> {
        let run = self.failures.iter().filter(|(saved, _)| is_run(saved, new));
        run.map(|(_, entry)| Occurrence::clone(entry)).collect()
    }

    /// Returns the number and the cause of each open bug, and whether the command may run one of its tests.
    pub(crate) fn open_bugs(&self) -> Vec<(u32, String, bool)> {
        let applies = |number| self.failures.iter().any(|(saved, _)| saved.bug == Some(number));
        self.list.open().iter().map(|bug| (bug.number, bug.cause.clone(), applies(bug.number))).collect()
    }

    /// Adds to the `saved` failures what a search has learned, if it has tested the version with these `files`.
    /// Its counts of runs hold only in the same `circumstances`.
    pub(crate) fn add_examinations(
        &self,
        saved: &mut [Saved],
        versions: &Versions,
        files: &Files,
        circumstances: &str,
    ) {
        let mut revisions = Vec::from_iter(self.failures.iter().filter_map(|(_, entry)| self.list.revision_of(entry)));
        revisions.dedup();
        revisions.retain(|revision| versions.is_revision(files, revision));
        // A failure with counts from an earlier comparison already has that comparison's examination.
        for saved in saved.iter_mut().filter(|saved| saved.counted.is_none()) {
            saved.examination = self.examination_of(saved, &revisions, circumstances);
        }
    }

    /// Returns what a search has learned about a `saved` failure, if it has tested one of these `revisions`.
    ///
    /// Returns `None` if the failure is not on the list, or was found in another source root. If the command or its environment,
    /// the `circumstances`, were different, the result lacks the counts of runs.
    fn examination_of(&self, saved: &Saved, revisions: &[&Revision], circumstances: &str) -> Option<Examination> {
        let (_, entry) = self.failures.iter().find(|(listed, _)| listed.schedule == saved.schedule)?;
        let revision = self.list.revision_of(entry)?;
        if entry.root != self.root || !revisions.contains(&revision) {
            return None;
        }
        let examination = entry.examination.clone()?;
        let has_same_circumstances = entry.circumstances.as_deref() == Some(circumstances);
        Some(if has_same_circumstances { examination } else { examination.without_runs() })
    }
}

/// Whether the command runs the test of a failure, or would if that still existed.
fn is_run(saved: &Saved, new: &dyn Target) -> bool {
    identity::presence(saved.schedule.failure(), new) != Some(Presence::LeftOut)
}

/// Closes the bugs that are gone from the working tree, and numbers its failures that are not on the list yet.
/// The command has run the tests of the `checked` failures.
pub(crate) fn update(
    answer: &mut Answer,
    versions: &Versions,
    root: &Path,
    checked: &[Occurrence],
    observer: &dyn Observer,
) -> Result<(), Error> {
    let runs = List::runs(root)?;
    List::update(root, observer, |list| {
        close_gone_bugs(list, answer, versions, checked);
        number_failures(list, answer, root, &runs, observer);
    })
}

/// Closes each bug that `answer` shows to be gone, for the tests of the `checked` failures. If a bug stays open, the
/// answer gets a note with the reason.
fn close_gone_bugs(list: &mut List, answer: &mut Answer, versions: &Versions, checked: &[Occurrence]) {
    let gone = Vec::from_iter(answer.gone().iter().filter_map(|known| known.bug));
    let notes = &mut answer.evidence.notes;
    for number in gone {
        if is_of_other_branch(list, number, versions) {
            notes.push(format!("bug {number} stays open, because it was found on another branch"));
            continue;
        }
        let Some(bug) = list.get(number) else { continue };
        bug.close_in(checked);
        if !bug.is_closed {
            let tests = bug.tests().join(", ");
            notes.push(format!("bug {number} stays open for {tests}, which this command does not run"));
        }
    }
}

/// Whether the bug with this `number` has been seen only on other branches.
fn is_of_other_branch(list: &List, number: u32, versions: &Versions) -> bool {
    let failures = list.bugs.iter().filter(|bug| bug.number == number).flat_map(|bug| &bug.failures);
    let revisions = Vec::from_iter(failures.filter_map(|failure| list.revision_of(failure)));
    !revisions.is_empty() && revisions.iter().all(|revision| versions.is_on_other_branch(revision))
}

/// Gives each failure of the new version the number of its open bug. Adds it to the `list` if it has none.
fn number_failures(list: &mut List, answer: &mut Answer, root: &Path, runs: &Runs, observer: &dyn Observer) {
    for failure in &mut answer.failures {
        let Some(entry) = failure.entry.take() else { continue };
        // A run can show a known failure beside another root cause. Its entry describes that other cause, so it is skipped.
        let has_cause_of_recurred = answer.evidence.recurred.iter().any(|recurred| recurred.cause == failure.cause);
        if failure.is_known && !has_cause_of_recurred {
            continue;
        }
        let number = entry.failures.first().and_then(|first| list.number_of(first));
        let is_open = number.and_then(|number| list.get(number)).is_some_and(|bug| !bug.is_closed);
        if is_open {
            failure.bug = number;
            continue;
        }
        failure.bug = list.add(root, vec![entry], versions::revision().as_ref()).pop();
        if let Some(added) = failure.bug.and_then(|number| list.get(number)) {
            added.keep_run(runs, &failure.folder, observer);
        }
    }
}
