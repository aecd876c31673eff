//! Completes the account of a search with the results of its tests, for its exit status and its last line.

#[cfg(test)]
mod tests;

use super::headline::plural;
use super::{Summary, Test};
use crate::judge::account::{Account, Weight};
use crate::judge::search::{self, SearchVerdict};
use crate::judge::test::TestResult;
use crate::report::escape::{Escaped, clip};
use crate::results::Exit;

/// The last line names this many of the things that could not be checked.
const MAX_NAMED: usize = 3;
const FEW_RUNS: &str = " had few runs: ";

impl Summary {
    pub fn exit(&self) -> Exit {
        let has_new_failure = self.tests.iter().any(|test| !test.is_known() && test.result_for_exit().is_failure());
        match search::verdict(has_new_failure, self.is_interrupted, &of(self)) {
            SearchVerdict::Failed => Exit::Found,
            SearchVerdict::Interrupted => Exit::INTERRUPTED,
            SearchVerdict::Unchecked => Exit::Unusable,
            SearchVerdict::PassedWithGaps if self.is_strict => Exit::Unchecked,
            SearchVerdict::PassedWithGaps | SearchVerdict::Passed => Exit::Clean,
        }
    }
}

/// Returns the whole account. The text report has lines of their own for the entries that this adds.
pub fn of(summary: &Summary) -> Account {
    let mut account = summary.gaps.clone();
    for error in &summary.errors {
        account.add(Weight::Unchecked("some tests".into()), error);
    }
    for test in &summary.tests {
        enter_test(test, &mut account);
    }
    account
}

fn enter_test(test: &Test, account: &mut Account) {
    let name = match &*test.id.package {
        "" => test.id.to_string(),
        package => format!("{} in {package}", test.id),
    };
    let shortfall = test.shortfall.as_deref();
    match test.result_for_exit() {
        TestResult::Undecided | TestResult::Unfinished if !test.is_known() => {
            let why = shortfall.unwrap_or("it has no verdict");
            account.add(Weight::Unchecked(name.clone()), format!("{name}: {why}"));
            return;
        }
        // The user's own code has skipped it.
        TestResult::Skipped => return,
        TestResult::Passed => account.add_lesser(shortfall.map(|why| format!("{name}{FEW_RUNS}{why}"))),
        _ => {}
    }
    account.add_lesser(test.real_time.as_ref().map(|cause| format!("{name} ran only in real time: {cause}")));
    if let Some(lost) = &test.lost.unusable {
        account.add(Weight::Lesser, format!("{} of {name} {}", plural(lost.runs, "run"), lost.first.describe()));
    }
    if test.lost.too_long > 0 {
        account.add(Weight::Lesser, format!("{} of {name} took too long", plural(test.lost.too_long, "run")));
    }
}

/// Returns the parts of the last line that say what was not checked. That line already counts the unfinished tests.
pub(crate) fn totals(summary: &Summary) -> Vec<String> {
    let mut parts = Vec::new();
    let unchecked = summary.gaps.unchecked();
    if !unchecked.is_empty() {
        let mut names = Vec::from_iter(unchecked.iter().take(MAX_NAMED).map(|it| Escaped(clip(it, 100)).to_string()));
        if unchecked.len() > MAX_NAMED {
            names.push(format!("{} more", unchecked.len() - MAX_NAMED));
        }
        parts.push(format!("could not check {}", names.join(", ")));
    }
    let account = of(summary);
    let lesser = account.count_lesser();
    if lesser > 0 {
        let are_all_few_runs = account.texts().filter(|text| text.contains(FEW_RUNS)).count() == lesser;
        let kind = if are_all_few_runs { " (few runs)" } else { "" };
        parts.push(format!("{}{kind}", plural(lesser as u64, "coverage gap")));
    }
    parts
}
