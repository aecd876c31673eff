//! Describes one failure of a search in a line.

use super::{Found, Kept, Test};
use crate::Verdict;
use crate::course::{self, Symptom};
use crate::judge::test::TestResult;
use crate::report::escape::{Escaped, clip};
use crate::report::twin::CauseKind;

/// The first line of a failure of `test`. It is not escaped.
pub fn headline(test: &Test, run: &Kept) -> String {
    let label = if run.is_simulated { "" } else { " in real time" };
    let simulated = if test.is_confirmed { "" } else { " simulated" };
    let frequency = match test.result {
        TestResult::Undecided => return format!("undecided: {}", test.shortfall.as_deref().unwrap_or_default()),
        _ if test.is_scenario => "fails in a scenario".into(),
        TestResult::Fails if test.runs == 1 => format!("failed in its only{simulated} run{label}"),
        TestResult::Fails if test.failures.len() > 1 && run.verdict.is_proved() => "found in a failing test".into(),
        TestResult::Fails if test.failed == test.runs => format!("fails in every{simulated} run{label}"),
        TestResult::Fails => "has never passed by itself".into(),
        _ => format!("flaky{label}"),
    };
    match &run.verdict.deciding {
        _ if let Some(write) = run.verdict.lost_write() => format!("{frequency}: {}", clip(&write.text, 600)),
        _ if run.may_be_misread => {
            format!("{frequency}, unless Peerscope has misread the state (see `not checked`): {}", run.verdict.cause())
        }
        _ if test.is_scenario && !test.is_lab && run.verdict.is_proved() => {
            format!("{frequency}: {}: {}", run.verdict.cause(), title(run))
        }
        _ if is_named_by_finding(test, run) => {
            let request = run.request.as_ref().map(|request| format!("; {}", clip(request, 600)));
            format!("{frequency}: {}{}", run.verdict.cause(), request.unwrap_or_default())
        }
        Some(_) if is_named_by_request(test, run) => {
            format!("{frequency}: {}", clip(run.request.as_deref().unwrap_or_default(), 600))
        }
        Some(deciding) => clip(&deciding.headline(), 600).into(),
        None if let Some(wait) = &run.verdict.provocation.endless_wait => {
            format!("{frequency}: the test times out while {}", clip(wait, 600))
        }
        None if is_own_check(test, run) => {
            let line = run.verdict.failure.as_ref().and_then(|(cause, _)| cause.finding().1);
            // A failed check of nodes only has the line of one of the test's functions.
            let line = line.filter(|_| test.is_lab || run.verdict.cause().starts_with("task-panicked"));
            let at = line.map(|line| format!(" ({line})")).unwrap_or_default();
            format!("{frequency}: {}{at}", title(run).trim_start_matches(&format!("test `{}` failed: ", test.id)))
        }
        None if let Some(request) = &run.request => format!("{frequency}: {}", clip(request, 600)),
        None if test.result == TestResult::Flaky => format!("{frequency}, cause unknown"),
        None => frequency,
    }
}

/// Whether the line of its finding says more than its deciding choice. In a lab, a pause anywhere can lead to a panic.
pub(crate) fn is_named_by_finding(test: &Test, run: &Kept) -> bool {
    let (detector, line) = run.verdict.failure.as_ref().map(|(cause, _)| cause.finding()).unwrap_or_default();
    let is_panic = detector == Some("task-panicked") && line.is_some_and(|line| !course::is_tester_file(line));
    let is_vague = run.verdict.deciding.as_ref().is_none_or(|it| it.kind == CauseKind::Pause && it.order.is_none());
    let has_own_fix = run.verdict.deciding.as_ref().is_some_and(|it| !it.remedy.is_empty());
    run.verdict.is_proved() && !has_own_fix || test.is_lab && !test.is_scenario && is_panic && is_vague
}

/// Whether the failed request says more than the choices of its run. A lab's tester draws its faults at random, and a
/// solution must cope with any order of its tasks. A pause is still shown, because we have injected it.
pub(crate) fn is_named_by_request(test: &Test, run: &Kept) -> bool {
    let Verdict { deciding, paused_ns, .. } = &run.verdict;
    test.is_lab && !test.is_scenario && run.request.is_some() && deciding.is_some() && *paused_ns == 0
}

/// Whether the message of a failure is ours, and so states its cause.
fn is_own_check(test: &Test, run: &Kept) -> bool {
    test.is_scenario || course::classify(&title(run)) == Symptom::RemovedGroup
}

/// Says how many of the independent runs of `test` have failed.
pub fn counts(test: &Test, found: &Found) -> String {
    let runs = plural(test.runs, "run");
    let has_others = found.saved.failure().is_some_and(|failure| !failure.others.is_empty());
    let mut text = match (test.failed, test.runs) {
        _ if !found.saved.is_simulated && test.real_time.is_none() && test.plain_runs.1 > 0 => {
            let (all, among) =
                (plural(test.plain_runs.0, "plain run"), if has_others { " among other tests" } else { "" });
            format!("{} of {all} failed{among}, which has no replay", test.plain_runs.1)
        }
        (0, _) if has_others => format!("failed among other tests, but not in its own {runs}"),
        (0, _) => format!("failed in a replay or an experiment, but not in its own {runs}"),
        (1, 1) => "failed in its only run".into(),
        (failed, _) => format!("{failed} of {runs} failed"),
    };
    if (2..=test.failed).contains(&(test.failures.len() as u64)) {
        text += &format!(", in {} ways", test.failures.len());
    }
    let own_runs = test.sightings.of(&found.run.verdict).runs;
    if !found.run.verdict.beside.is_empty() && (1..test.failed).contains(&own_runs) {
        text += &format!(", {own_runs} of them with this bug");
    }
    if test.result == TestResult::Flaky && test.failed == test.runs {
        text += &match test.plain_runs {
            (all, failed) if (1..all).contains(&failed) => format!(", and {failed} of {all} in real time"),
            _ => "; it passed in an experiment".into(),
        };
    }
    if found.results.assertions_passed() {
        text += "; its assertions passed, but a detector found a bug";
    }
    text
}

/// The first line of a failure's message.
pub fn title(run: &Kept) -> String {
    let failure = run.verdict.failure.as_ref().map(|(_, title)| title);
    let title = failure.or(run.verdict.provocation.excused.as_ref()).and_then(|title| title.lines().next());
    Escaped(clip(title.unwrap_or_default(), 200)).to_string()
}

/// The same as [`headline`], with the finding if that does not name a cause.
pub(crate) fn with_cause(test: &Test, run: &Kept) -> String {
    let is_named = is_named_by_finding(test, run)
        || run.verdict.lost_write().is_some()
        || run.verdict.deciding.is_some()
        || run.verdict.provocation.endless_wait.is_some()
        || run.request.is_some()
        || is_own_check(test, run);
    if is_named { headline(test, run) } else { format!("{}: {}", headline(test, run), run.verdict.cause()) }
}

pub fn plural(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
