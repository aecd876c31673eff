//! Completes the account of a search with the results of its tests, for its exit status and its last line.

#[cfg(test)]
mod tests;

use peerscope_explore::fairness::Doubt;
use peerscope_report::report::escape::{Escaped, clip};

use super::headline::plural;
use super::{Kept, Summary, Test};
use crate::judge::account::{Account, Weight};
use crate::judge::search::{self, SearchVerdict};
use crate::judge::test::TestResult;
use crate::results::Exit;

/// The last line names this many of the things that could not be checked.
const MAX_NAMED: usize = 3;
/// The characters of each of those names.
const MAX_NAME_LENGTH: usize = 100;

impl Summary {
    /// Returns the exit status of the search.
    pub fn exit(&self) -> Exit {
        let has_new_failure = self.tests.iter().any(|test| !test.is_known() && test.result_for_exit().is_failure());
        let has_denied_inversion = self.inversions.iter().any(|inversion| inversion.counts);
        match search::verdict(has_new_failure || has_denied_inversion, self.is_interrupted, &of(self)) {
            SearchVerdict::Failed => Exit::Found,
            SearchVerdict::Interrupted => Exit::INTERRUPTED,
            SearchVerdict::Unchecked => Exit::Unusable,
            SearchVerdict::PassedWithGaps if self.is_strict => Exit::Unchecked,
            SearchVerdict::PassedWithGaps | SearchVerdict::Passed => Exit::Clean,
        }
    }
}

/// Returns all that a search has not checked: its gaps, its errors, and what is missing for each test.
///
/// The text report has lines of their own for the last two.
pub(crate) fn of(summary: &Summary) -> Account {
    let mut account = summary.gaps.clone();
    for error in &summary.errors {
        account.add(Weight::Unchecked("some tests".into()), error);
    }
    for test in &summary.tests {
        enter_test(test, &mut account);
    }
    account
}

/// Adds to `account` what the search has not checked of `test`. A test without a verdict is unchecked as a whole, and all else
/// is a lesser gap.
fn enter_test(test: &Test, account: &mut Account) {
    let name = match &*test.id.package {
        "" => test.id.to_string(),
        package => format!("{} in {package}", test.id),
    };
    let result = test.result_for_exit();
    // The user's own code has skipped it, so it is no gap of the search.
    if result == TestResult::Skipped {
        return;
    }
    // The detectors have checked each run up to that race, and no solution can take the test further.
    if result == TestResult::Unfinished && test.excused.iter().any(ends_by_testers_race) {
        account.add(Weight::Lesser, format!("{name}: no run has got past a race in the course's tester"));
        return;
    }
    let lacks_verdict = matches!(result, TestResult::Undecided | TestResult::Unfinished);
    // A test whose failures are all old or accepted needs no verdict.
    if lacks_verdict && !test.is_known() {
        let why = test.shortfall.as_deref().unwrap_or("it has no verdict");
        account.add(Weight::Unchecked(name.clone()), format!("{name}: {why}"));
        return;
    }

    if result == TestResult::Passed
        && let Some(why) = &test.shortfall
    {
        account.add_lesser([format!("{name} had few runs: {why}")]);
        account.with_few_runs += 1;
    }
    if let Some(cause) = &test.real_time {
        account.add_lesser([format!("{name} ran only in real time: {cause}")]);
    }
    if let Some(lost) = &test.lost.unusable {
        account.add(Weight::Lesser, format!("{} of {name} {}", plural(lost.runs, "run"), lost.first.describe()));
    }
    if test.lost.too_long > 0 {
        account.add(Weight::Lesser, format!("{} of {name} took too long", plural(test.lost.too_long, "run")));
    }
}

fn ends_by_testers_race(run: &Kept) -> bool {
    run.verdict.provocation.doubt_kind == Some(Doubt::KilledPeer)
}

/// Returns the parts of the last line that say what was not checked. That line already counts the unfinished tests.
pub(crate) fn totals(summary: &Summary) -> Vec<String> {
    let mut parts = Vec::new();
    let unchecked = summary.gaps.unchecked();
    if !unchecked.is_empty() {
        let mut names = Vec::new();
        for name in unchecked.iter().take(MAX_NAMED) {
            names.push(Escaped(clip(name, MAX_NAME_LENGTH)).to_string());
        }
        if unchecked.len() > MAX_NAMED {
            names.push(format!("{} more", unchecked.len() - MAX_NAMED));
        }
        parts.push(format!("could not check {}", names.join(", ")));
    }
    let account = of(summary);
    let lesser = account.count_lesser();
    if lesser > 0 {
        let kind = if account.with_few_runs == lesser { " (few runs)" } else { "" };
        parts.push(format!("{}{kind}", plural(lesser as u64, "coverage gap")));
    }
    parts
}
