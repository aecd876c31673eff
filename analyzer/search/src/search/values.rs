//! Chooses the runs of a search that are repeated with their values recorded.

use peerscope_report::report::values::obvious;
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::When;

use crate::judge::test::TestResult;
use crate::nodes;
use crate::results::run::repeat::Repeat;
use crate::results::search::{Found, Summary, Test, grouping};
use crate::results::text::search::MAX_STORIES;

/// Adds a story to each bug that the report describes in full and that needs one, and to a test that never ends. With
/// `asked`, the value of `--values`, that applies to every failure.
pub fn add(summary: &mut Summary, launcher: &Launcher, asked: Option<When>) {
    let values = asked.unwrap_or(When::Auto);
    let shown = grouping::of(summary).into_iter().take(MAX_STORIES).map(|bug| bug.first());
    let wanted = shown.filter(|(test, found)| needs_story(test, found));
    let folders = Vec::from_iter(wanted.map(|(_, found)| found.run.folder.clone()));
    for found in summary.tests.iter_mut().flat_map(|test| &mut test.failures) {
        if asked.is_some() || folders.contains(&found.run.folder) {
            found.results.add_story(&found.repeat, launcher, values);
            found.run.request = found.results.story().and_then(|story| story.request.clone());
        }
    }
    let tests = &summary.tests;
    let is_unfinished = |id: &_| tests.iter().any(|test| test.id == *id && test.result == TestResult::Unfinished);
    for stopped in summary.stopped.iter().filter(|stopped| is_unfinished(&stopped.id)) {
        if let Err(error) = Repeat::of(&stopped.longest).save(&stopped.longest.outcome, launcher) {
            launcher
                .session()
                .options
                .observer
                .note(&format!("`print` and `lines` cannot ask about {}: {error}", stopped.id));
        }
    }
    // Tests that never end usually share one reason, and each replay takes several seconds.
    for stopped in summary.stopped.iter_mut().filter(|stopped| is_unfinished(&stopped.id)).take(MAX_STORIES) {
        stopped.story = Repeat::of(&stopped.longest).in_detail(&stopped.longest.outcome, launcher, values);
        if stopped.story.is_some() {
            break;
        }
    }
}

/// A flaky test outside a lab is explained by its deciding choice.
fn needs_story(test: &Test, found: &Found) -> bool {
    let verdict = &found.run.verdict;
    let finding = verdict.failure.as_ref().and_then(|(cause, _)| found.results.finding(cause));
    if let Some((report, index)) = finding {
        let finding = &report.findings[index];
        // These findings raise a question that only a replay answers: which guard, or which lines.
        let lacks_guard = test.is_lab && obvious::is_absence(finding);
        if lacks_guard || test.is_scenario && nodes::is_stall(&finding.title) {
            return true;
        }
    }
    let lacks_line = !verdict.is_proved()
        || finding.is_some_and(|(report, index)| {
            // An error that has no proven link to the failure comes after it.
            let is_unexplained = report.groups().first().is_some_and(|it| report.findings[it.shown].blames_no_line());
            // A scenario has a story of its own.
            is_unexplained || report.findings[index].is_of_service() && !test.id.is_scenario()
        });
    let is_script = test.id.name.is_none();
    let always_fails = test.result == TestResult::Fails && verdict.deciding.is_none() && !test.is_scenario;
    lacks_line && (test.is_lab || is_script || always_fails)
}
