//! Says why a test of a search has had few runs or no verdict, and how much time it still needs.

use std::time::Duration;

use peerscope_explore::shares::Share;
use peerscope_explore::tuning::suite::{CATCH_UP, FEW_RUNS};
use peerscope_run::supervisor::ns;
use peerscope_trace::text::duration;

use crate::judge::test::TestResult;
use crate::suite::test::Searched;

pub(crate) const NO_TURN: &str = "the time was over before its turn";

/// Says why the search knows little about `test`. Returns `None` if the test has had all the runs that it needs.
///
/// `share` has the time that the test was given, and how long its runs take.
pub(super) fn of(test: &Searched, share: &Share, is_interrupted: bool) -> Option<String> {
    if let Some(reason) = obstacle(test) {
        return Some(reason);
    }

    let runs = test.verdict().runs;
    let has_enough_runs = runs + share.earlier_runs >= FEW_RUNS;
    // A test without choices, such as the order of tasks, does the same in every run.
    let needs_one_run = !test.has_choices || test.result() == TestResult::Skipped || test.has_left_time_to_scenarios;
    if has_enough_runs || needs_one_run {
        return None;
    }

    // The time was too short.
    if runs > 0
        && let Some(usual) = share.usual()
    {
        return Some(format!("a run takes {}", in_whole_ms(usual)));
    }
    if is_interrupted {
        return Some("the search was interrupted".into());
    }
    match share.too_short {
        Some(limit) => Some(format!("a run takes longer than {}", in_whole_ms(limit))),
        None => Some(NO_TURN.into()),
    }
}

/// Says what stands in the way of a clear result for `test`, apart from too few runs.
fn obstacle(test: &Searched) -> Option<String> {
    if let Some(line) = test.stub() {
        return Some(format!("it reaches code that is not implemented, at {line}"));
    }
    if let Some(obstacle) = &test.obstacle {
        return Some(obstacle.clone());
    }
    let verdict = test.verdict();
    // Something is still open, so the test cannot be said to pass.
    if let Some(question) = verdict.question {
        return Some(question.reason().into());
    }
    // A part of Peerscope may have caused its failures.
    if let Some(blame) = verdict.blame {
        return Some(blame.reason().into());
    }
    if verdict.runs >= FEW_RUNS && verdict.result == TestResult::Unfinished {
        return Some("no simulated run has passed".into());
    }
    None
}

/// Formats `time`, rounded down to milliseconds.
fn in_whole_ms(time: Duration) -> String {
    const NS_PER_MS: u64 = 1_000_000;
    duration::format(ns(time) / NS_PER_MS * NS_PER_MS)
}

/// Returns the time of one worker that `test` needs in the next search, to have [`FEW_RUNS`] runs in all.
pub(super) fn time_for_more(test: &Searched, share: &Share) -> Duration {
    let is_open = test.has_choices && test.ledger.failures.is_empty() && test.result() != TestResult::Skipped;
    let can_be_searched = test.stub().is_none() && test.obstacle.is_none();
    let runs_so_far = test.verdict().runs + share.earlier_runs;
    let needs_runs = is_open && can_be_searched && !test.has_left_time_to_scenarios;
    let missing_runs = if needs_runs { FEW_RUNS.saturating_sub(runs_so_far) } else { 0 };

    // Every test gets a first run.
    let runs = missing_runs.max(1) as u32;
    let time_per_run = share.usual().or(share.too_short).unwrap_or_default();
    let own_time = time_per_run * runs;
    // While a test with few runs catches up, the others still get a smaller share of the time, which comes on top.
    own_time + own_time / CATCH_UP
}
