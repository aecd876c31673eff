//! The line that sums up a run of a test command.

use std::collections::BTreeMap;

use peerscope_detect::kinds::GapKind;
use peerscope_run::supervisor::End;
use peerscope_trace::text::duration;

use super::{RunResults, Verbosity};

impl RunResults {
    /// Returns the counts of tests and the result of the run, such as "3 passed; no errors found".
    pub(crate) fn summary(&self) -> String {
        let counts = count_tests(self);
        let conclusion = conclusion(self);
        if counts.is_empty() { conclusion } else { format!("{}; {conclusion}", counts.join(", ")) }
    }
}

/// Says how many tests have each result, such as "3 passed".
fn count_tests(results: &RunResults) -> Vec<String> {
    let outcome = &results.outcome;
    // The verdict is part of the key to order the results.
    let mut by_result = BTreeMap::<_, usize>::new();
    for line in &results.lines {
        *by_result.entry((line.verdict, line.result())).or_default() += line.count;
    }
    let mut counts = Vec::new();
    for ((_, result), count) in by_result {
        counts.push(format!("{count} {result}"));
    }

    let unrecorded: usize = outcome.unrecorded.iter().map(|group| group.tests.len()).sum();
    if unrecorded > 0 {
        counts.push(format!("{unrecorded} not recorded"));
    }
    // The time follows the last of the tests that have run.
    if outcome.simulated_ns > 0
        && let Some(last) = counts.last_mut()
    {
        *last += &format!(" in {} of simulated time", duration::format(outcome.simulated_ns));
    }
    let left_out: usize = outcome.left_out.iter().map(|group| group.tests.len()).sum();
    if left_out > 0 {
        counts.push(format!("{left_out} not run"));
    }
    counts
}

/// Says how the run as a whole has ended.
fn conclusion(results: &RunResults) -> String {
    if let Some(obstacle) = results.obstacle() {
        return obstacle.into();
    }
    let outcome = &results.outcome;
    let end = outcome.end;
    match end {
        End::Status(0) if results.has_failure => "the command passed, but the check failed".into(),
        End::Status(0) if results.is_irreproducible() => "the command passed, but its replay differed".into(),
        End::Status(0) => match count_gaps(results) {
            0 => "no errors found".into(),
            1 => "no errors found; 1 coverage gap".into(),
            count => format!("no errors found; {count} coverage gaps"),
        },
        End::Status(_) if outcome.reports.is_empty() => format!("the command failed ({end}) and recorded nothing"),
        End::Status(_) => format!("the command failed ({end})"),
        _ if outcome.has_run_all => format!("a test was stopped ({end})"),
        _ => format!("the command was stopped ({end}), so any later tests did not run"),
    }
}

/// Counts the lesser gaps of a run, as the last line of a search does.
fn count_gaps(results: &RunResults) -> usize {
    // Only the locks of our crate ask for the checks of risky uses, so their lack for other locks is not counted.
    let of_detectors = results.gaps(Verbosity::Normal).iter().filter(|gap| gap.kind != GapKind::InferredLocks).count();
    let in_real_time = results.outcome.real_time.len();
    let without_events = usize::from(results.outcome.silent.is_some());
    of_detectors + in_real_time + without_events
}
