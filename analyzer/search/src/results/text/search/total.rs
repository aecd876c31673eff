//! The last line of the text report of a search.

use crate::judge::test::TestResult;
use crate::results::search::headline::plural;
use crate::results::search::{Summary, account};

/// Returns the last line of the report: the results, the runs, and what was not checked.
pub(crate) fn total(summary: &Summary) -> String {
    let mut parts = Vec::new();
    parts.extend(count_tests(summary));
    parts.extend(count_scenarios(summary));
    if !summary.inversions.is_empty() {
        parts.push(plural(summary.inversions.len() as u64, "lock order inversion"));
    }
    if !summary.missed.is_empty() {
        parts.push(format!("{} did not recur", plural(summary.missed.len() as u64, "open bug")));
    }
    if parts.is_empty() {
        parts.push("no tests".into());
    }

    let runs: u64 = summary.tests.iter().map(|test| test.runs).sum();
    let end = if summary.is_interrupted { ", then interrupted" } else { "" };
    parts.push(format!("{} in {:.1} s{end}", plural(runs, "run"), summary.elapsed.as_secs_f64()));
    parts.extend(account::totals(summary));
    parts.join("; ")
}

/// Says how many tests have each result, such as "1 flaky, 3 passed". Returns `None` if there is nothing to count.
fn count_tests(summary: &Summary) -> Option<String> {
    let known = summary.tests.iter().filter(|test| test.is_known()).count();
    let stubs = summary.tests.iter().filter(|test| test.stub.is_some() && !test.is_scenario).count();
    // Tests with only old or accepted failures, tests that reach unimplemented code, and scenarios are counted apart.
    let with =
        |result| summary.with(result).filter(|test| !test.is_known() && test.stub.is_none() && !test.is_scenario);
    let counts = [
        (with(TestResult::Flaky).count(), "flaky"),
        (with(TestResult::Fails).count(), "failing"),
        (known, "with known failures"),
        (with(TestResult::Undecided).count(), TestResult::Undecided.name()),
        (with(TestResult::Unfinished).count(), TestResult::Unfinished.name()),
        (with(TestResult::Passed).count(), TestResult::Passed.name()),
        (with(TestResult::Skipped).count(), TestResult::Skipped.name()),
        (stubs, "not implemented"),
        (summary.errors.len(), "not searched after an error"),
    ];

    let mut parts = Vec::new();
    for (count, label) in counts {
        if count > 0 {
            parts.push(format!("{count} {label}"));
        }
    }
    if parts.is_empty() { None } else { Some(parts.join(", ")) }
}

/// Says how many scenarios have failed. Returns `None` if no test runs scenarios.
fn count_scenarios(summary: &Summary) -> Option<String> {
    let tests = Vec::from_iter(summary.scenario_tests());
    if tests.is_empty() {
        return None;
    }
    let failed: u64 = tests.iter().map(|test| test.failed_scenarios()).sum();
    let runs: u64 = tests.iter().map(|test| test.runs).sum();
    Some(format!("{failed} of {} failed", plural(runs.max(failed), "scenario")))
}
