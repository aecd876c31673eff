//! Connects a search with the project's list of open bugs.

mod announce;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, Observer};

pub(super) use self::announce::announcer;
use crate::bugs::{self, List, Occurrence, Revision};
use crate::results::search::bug::Bug;
use crate::results::search::{Found, Standing, Summary, Test, grouping, keys};
use crate::results::text;
use crate::saved::Saved;
use crate::{identity, schedules};

/// The steps of a scenario bring about their failure with most seeds.
const RUNS_PER_FAILURE_OF_SCENARIO: f64 = 2.0;

/// Returns the failures of the open bugs in these `tests`. `options` is a key of what decides whether a failure counts.
///
/// A failure that was found with faults is left out if that search had other options. Without a source root, there are none.
pub(super) fn failures(target: &dyn Target, tests: &[TestId], options: &str) -> Result<Vec<Saved>, Error> {
    let session = target.session();
    let Some(root) = session.source_root() else { return Ok(Vec::new()) };
    let list = List::load(root, session.options.observer)?;

    let mut failures = Vec::new();
    for (saved, occurrence) in bugs::failures_in(&list.open(), target, root)? {
        // A failure that needs faults counts only with the options that have allowed them.
        if occurrence.options.as_ref().is_some_and(|its_options| its_options != options) {
            continue;
        }
        let name = occurrence.test().unwrap_or_default();
        if tests.iter().any(|test| runs_test_of(test, &saved, &name, target)) {
            failures.push(saved);
        }
    }
    Ok(failures)
}

/// Whether a run of `test` includes the test or subtest of this `name`, in which the `saved` failure has happened.
fn runs_test_of(test: &TestId, saved: &Saved, name: &str, target: &dyn Target) -> bool {
    let without_subtests = name.split('/').next();
    // An ID without a name stands for all tests of its package.
    let has_name = test.name.is_none() || test.name.as_deref() == without_subtests;
    has_name && identity::is_in_package_of(saved.schedule.failure(), test, target)
}

/// Adds the bugs of a search of this `revision` to the list. The report then calls them by their numbers in that list.
/// It does nothing if the search has no source root.
///
/// `options` and `circumstances` are keys of how the search has run, which the list keeps with each failure.
pub(super) fn update(
    summary: &mut Summary,
    revision: Option<&Revision>,
    options: &str,
    circumstances: &str,
    observer: &dyn Observer,
) -> Result<(), Error> {
    let Some(root) = summary.source_root.clone() else { return Ok(()) };
    let runs = List::runs(&root)?;
    List::update(&root, observer, |list| {
        // 1. Add the bugs, which gives them their numbers.
        let listing = grouping::of(summary);
        let bugs = listing.all();
        let mut entries = Vec::from_iter(bugs.iter().map(|bug| entry(bug, options, circumstances)));
        for without_entry in &mut entries[listing.entries.len()..] {
            without_entry.is_folded = true;
        }
        let numbers = list.add(&root, entries, revision);

        // 2. Keep the clearest run of each, and its whole description.
        let mut number_by_folder = BTreeMap::new();
        for (bug, &number) in bugs.into_iter().zip(&numbers) {
            let (_, found) = bug.first();
            if let Some(listed) = list.get(number) {
                listed.details = text::written(|out| text::search::write_details(summary, bug, number, out));
                listed.keep_run(&runs, &found.run.folder, observer);
            }
            number_by_folder.insert(found.run.folder.clone(), number);
        }

        // 3. Give the report those numbers.
        set_numbers(summary, &number_by_folder);

        // 4. Close the bugs that are now accepted, and note the open ones that the search has tried in vain.
        let known = recognize_known(summary, list, &numbers);
        let seen = [numbers, known].concat();
        note_missed(summary, list, &seen);
    })
}

/// Gives each failure the number that `number_by_folder` has for its run.
fn set_numbers(summary: &mut Summary, number_by_folder: &BTreeMap<PathBuf, u32>) {
    for test in &mut summary.tests {
        for found in &mut test.failures {
            found.number = number_by_folder.get(&found.run.folder).copied();
        }
    }
}

/// Returns the numbers of the bugs that the search has seen as old or accepted failures, and closes the accepted ones.
///
/// An old failure is one that the compared revision has too. `new` has the numbers of the bugs that the search has also seen as
/// new failures. Those are skipped, and so stay open.
fn recognize_known(summary: &Summary, list: &mut List, new: &[u32]) -> Vec<u32> {
    let mut numbers = Vec::new();
    for test in &summary.tests {
        for found in test.failures.iter().filter(|found| found.standing != Standing::New) {
            let mut occurrence = Occurrence::new(&found.root, &found.saved, &found.origin);
            occurrence.package = test.id.package.clone();
            let Some(number) = list.number_of(&occurrence) else { continue };
            if new.contains(&number) {
                continue;
            }
            let Some(bug) = list.get(number) else { continue };
            if matches!(found.standing, Standing::Accepted(_)) {
                bug.is_closed = true;
            }
            numbers.push(number);
        }
    }
    numbers
}

/// Notes in `summary` the open bugs that the search has tried but not `seen`. For each, it adds the runs of its tests to the
/// count of runs since the bug was last seen.
fn note_missed(summary: &mut Summary, list: &mut List, seen: &[u32]) {
    let tried = BTreeSet::from_iter(summary.tried.iter().copied());
    for number in tried {
        if seen.contains(&number) {
            continue;
        }
        let Some(bug) = list.get(number) else { continue };
        for test in &summary.tests {
            if bug.failures.iter().any(|failure| failure.is_of(&test.id)) {
                bug.runs_since = bug.runs_since.saturating_add(test.runs);
            }
        }
        summary.missed.push(bug.clone());
    }
}

/// Returns the entry of `bug` for the list. The failure that is the quickest to repeat comes first.
fn entry(bug: &Bug<'_>, options: &str, circumstances: &str) -> bugs::Bug {
    let mut failures = bug.own_failures();
    failures.sort_by_key(|(test, found)| time_per_failure(test, found));
    let failures = failures.iter().map(|(test, found)| occurrence(test, found, options, circumstances)).collect();

    let (_, clearest) = bug.first();
    let verdict = &clearest.run.verdict;
    // If an experiment has traced the failure to a write that a loss of power has undone, that write is the cause.
    let cause = match verdict.lost_write() {
        Some(write) => write.text.clone(),
        None => verdict.cause(),
    };
    bugs::Bug { cause, group: bug.group(), failures, ..bugs::Bug::default() }
}

/// Returns how long `test` must run on average to show the failure `found`.
fn time_per_failure(test: &Test, found: &Found) -> Duration {
    let runs_per_failure = if test.is_scenario {
        RUNS_PER_FAILURE_OF_SCENARIO
    } else {
        test.sightings.runs_per_failure(&found.run.verdict)
    };
    test.spent.mul_f64(runs_per_failure / test.runs.max(1) as f64)
}

/// Returns what the list keeps of one failure of `test`.
fn occurrence(test: &Test, found: &Found, options: &str, circumstances: &str) -> Occurrence {
    let verdict = &found.run.verdict;
    let mut saved = found.saved.clone();
    // The name of the deciding choice lets the list recognize the bug even if it breaks another assertion next time.
    if let Some(mut failure) = saved.failure().cloned() {
        let sources = schedules::sources(Some(&found.root));
        failure.decided_by = keys::choice(verdict, &sources).map(|choice| choice.name);
        saved = saved.with_failure(failure);
    }
    Occurrence {
        package: test.id.package.clone(),
        // A failure without faults counts with any options.
        options: if verdict.provocation.has_faults { Some(options.into()) } else { None },
        examination: Some(test.sightings.examination(verdict)),
        circumstances: Some(circumstances.into()),
        ..Occurrence::new(&found.root, &saved, &found.origin)
    }
}
