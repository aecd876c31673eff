//! Connects `confirm` with the project's list of open bugs.

use std::path::Path;

use peerscope_run::target::{Presence, Target};
use peerscope_run::{Error, Observer};

use crate::bugs::{self, List, Occurrence};
use crate::identity;
use crate::results::fix::Answer;
use crate::saved::Saved;
use crate::versions::{self, Files, Versions};

/// Returns the failures of the open bugs in the packages of `new`, whose source root in the working tree is `root`.
/// Without any, it returns those of the closed bugs of the old version, so that a repeated command has the same answer.
pub fn failures<'l>(
    list: &'l List,
    versions: &Versions,
    new: &dyn Target,
    root: &Path,
) -> Result<Vec<(Saved, &'l Occurrence)>, Error> {
    let mut all = bugs::failures_in(&list.open(), new, root)?;
    if all.is_empty() {
        all = bugs::failures_in(&Vec::from_iter(&list.bugs), new, root)?;
        let latest =
            all.last().and_then(|it| list.revision_of(it.1)).filter(|it| versions.is_revision(&versions.old, it));
        all.retain(|it| latest.is_some() && list.revision_of(it.1) == latest);
    }
    // Cargo does not say whether a test that it leaves out still exists.
    all.retain(|(saved, _)| !new.session().is_go() || is_run(saved, new));
    Ok(all)
}

/// Whether the command runs the test of a failure, or would if that still existed.
pub(crate) fn is_run(saved: &Saved, new: &dyn Target) -> bool {
    identity::presence(saved.schedule.failure(), new) != Some(Presence::LeftOut)
}

/// Adds to the `saved` failures what a search has learned, if it has tested the version with these `files`.
/// Its counts of runs hold only in the same `circumstances`.
pub(crate) fn add_examinations(
    saved: &mut [Saved],
    (list, failures): (&List, &[(Saved, &Occurrence)]),
    (versions, files): (&Versions, &Files),
    root: &Path,
    circumstances: &str,
) {
    let mut revisions = Vec::from_iter(failures.iter().filter_map(|it| list.revision_of(it.1)));
    revisions.dedup();
    revisions.retain(|revision| versions.is_revision(files, revision));
    // An earlier comparison has brought its own examination.
    for saved in saved.iter_mut().filter(|it| it.counted.is_none()) {
        let failure = failures.iter().find(|it| it.0.schedule == saved.schedule).map(|it| it.1);
        let is_of_version =
            |it: &&Occurrence| it.root == root && list.revision_of(it).is_some_and(|it| revisions.contains(&it));
        saved.examination = failure.filter(is_of_version).and_then(|it| {
            let examination = it.examination.clone()?;
            let has_same_circumstances = it.circumstances.as_deref() == Some(circumstances);
            Some(if has_same_circumstances { examination } else { examination.without_runs() })
        });
    }
}

/// Closes the bugs that are gone from the working tree, and numbers its failures that are not on the list yet.
/// The command has run the tests of the `checked` failures.
pub fn update(
    answer: &mut Answer,
    versions: &Versions,
    root: &Path,
    checked: &[Occurrence],
    observer: &dyn Observer,
) -> Result<(), Error> {
    List::update(root, observer, |list| {
        for number in Vec::from_iter(answer.gone().iter().filter_map(|known| known.bug)) {
            let failures = list.bugs.iter().filter(|bug| bug.number == number).flat_map(|bug| &bug.failures);
            let revisions = Vec::from_iter(failures.filter_map(|it| list.revision_of(it)));
            if !revisions.is_empty() && revisions.iter().all(|it| versions.is_on_other_branch(it)) {
                answer.evidence.notes.push(format!("bug {number} stays open, because it was found on another branch"));
                continue;
            }
            let Some(bug) = list.get(number) else { continue };
            bug.close_in(checked);
            if !bug.is_closed {
                let tests = bug.tests().join(", ");
                answer
                    .evidence
                    .notes
                    .push(format!("bug {number} stays open for {tests}, which this command does not run"));
            }
        }
        for failure in &mut answer.failures {
            let is_beside_known =
                failure.is_known && answer.evidence.recurred.iter().all(|it| it.cause != failure.cause);
            let Some(entry) = failure.entry.take().filter(|_| !is_beside_known) else { continue };
            let number = entry.failures.first().and_then(|it| list.number_of(it));
            let open = number.filter(|number| list.get(*number).is_some_and(|bug| !bug.is_closed));
            failure.bug = open.or_else(|| list.add(root, vec![entry], versions::revision().as_ref()).pop());
        }
    })
}
