//! Chooses the runs of a search that are repeated with their values recorded.

use peerscope_detect::kinds::Check;
use peerscope_replay::values::obvious;
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::When;

use crate::judge::test::TestResult;
use crate::results::limits::MAX_DESCRIBED_BUGS;
use crate::results::run::repeat::Repeat;
use crate::results::search::{Found, Summary, Test, grouping};

/// How many tests that never end are replayed, until one of them has an explanation.
const MAX_ENDLESS_REPLAYS: usize = 5;

/// Adds the provenance of its values to each failure that needs one, and to a test that never ends. `asked` is the value of `--values`.
pub(super) fn add(summary: &mut Summary, launcher: &Launcher, asked: Option<When>) {
    add_to_failures(summary, launcher, asked);
    add_to_endless_test(summary, launcher, asked.unwrap_or(When::Auto));
}

/// Adds a provenance, which says where the wrong values came from, to each bug that the report describes in full and that needs
/// one.
///
/// If the user has given `--values`, which is `asked`, that applies to every failure instead.
fn add_to_failures(summary: &mut Summary, launcher: &Launcher, asked: Option<When>) {
    let mut wanted_folders = Vec::new();
    for bug in grouping::of(summary).entries.iter().take(MAX_DESCRIBED_BUGS) {
        let (test, found) = bug.first();
        if needs_provenance(test, found) {
            wanted_folders.push(found.run.folder.clone());
        }
    }

    for found in summary.tests.iter_mut().flat_map(|test| &mut test.failures) {
        if asked.is_some() || wanted_folders.contains(&found.run.folder) {
            found.results.add_provenance(&found.repeat, launcher, asked.unwrap_or(When::Auto));
            // The replay may also say what happened to the request that failed, which the headline then uses.
            found.run.request = found.results.provenance().and_then(|provenance| provenance.request.clone());
        }
    }
}

/// Saves the longest run of each unfinished test, so that `print` and `lines` can ask about it. Then replays those runs with
/// their values recorded, until one replay gives an explanation.
fn add_to_endless_test(summary: &mut Summary, launcher: &Launcher, values: When) {
    let mut endless = Vec::new();
    for stopped in &mut summary.stopped {
        let is_unfinished =
            summary.tests.iter().any(|test| test.id == stopped.id && test.result == TestResult::Unfinished);
        if is_unfinished {
            endless.push(stopped);
        }
    }

    for stopped in &endless {
        let run = &stopped.longest;
        if let Err(error) = Repeat::of(run).save(&run.outcome, launcher) {
            let observer = launcher.session().options.observer;
            observer.note(&format!("`print` and `lines` cannot ask about {}: {error}", stopped.id));
        }
    }

    // Tests that never end usually share one reason, and each replay takes several seconds.
    for stopped in endless.into_iter().take(MAX_ENDLESS_REPLAYS) {
        let run = &stopped.longest;
        stopped.detailed = Repeat::of(run).in_detail(&run.outcome, launcher, values);
        if stopped.detailed.is_some() {
            break;
        }
    }
}

/// Whether only the values of a replay can explain the failure `found` of `test`.
fn needs_provenance(test: &Test, found: &Found) -> bool {
    if let Some((report, index)) = found.finding() {
        // Only a replay shows which condition kept an expected step from happening, or which lines a stalled system runs.
        let finding = &report.findings[index];
        let lacks_guard = test.is_lab && obvious::is_absence(finding);
        let is_stalled_scenario = finding.check() == Some(Check::NoRecovery);
        if lacks_guard || is_stalled_scenario {
            return true;
        }
    }
    if has_blamed_line(test, found) {
        return false;
    }

    // A flaky test outside a lab needs no values. Its deciding choice, such as the order of two operations, explains it.
    let is_script = test.id.name.is_none();
    let always_fails = test.result == TestResult::Fails && found.run.verdict.deciding.is_none() && !test.is_scenario;
    test.is_lab || is_script || always_fails
}

/// Whether a detector has proved the failure `found` of `test`, and its report already leads to the line with the bug.
fn has_blamed_line(test: &Test, found: &Found) -> bool {
    if !found.run.verdict.is_proved() {
        return false;
    }
    let Some((report, index)) = found.finding() else { return true };
    // An error without a proven link to the failure need not have anything to do with it.
    let is_unexplained =
        report.groups_from_failure().first().is_some_and(|first| report.findings[first.shown].blames_no_line());
    // A rule of a service shows which request went wrong, but rarely the branch. In a scenario, the steps explain that.
    let is_symptom_in_service = report.findings[index].is_of_service() && !test.id.is_scenario();
    !is_unexplained && !is_symptom_in_service
}
