//! Writes the results of a search for CI systems: as JUnit, as SARIF, or with annotations for GitHub Actions.

use std::io::{self, Write};

use peerscope_report::report::ci::suite::{self, Case, Outcome, Suite};
use peerscope_report::report::escape::{Escaped, clip};
use peerscope_run::cache;

use super::limits::MAX_MESSAGE;
use super::search::headline::{counts, headline, title};
use super::search::inversions::{self, Inversion};
use super::search::{Found, Standing, Summary, Test};
use super::{Results, text};
use crate::judge::account::Weight;
use crate::judge::test::TestResult;

/// Writes the text report, and then the annotations for GitHub Actions.
pub(super) fn write_github(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    // The text has the tests' own messages, which must not act as commands.
    let token = cache::key((summary.seed, summary.elapsed));
    writeln!(out, "::stop-commands::{token}")?;
    write!(out, "{}", text::plain(Results::Search(summary)))?;
    writeln!(out, "::{token}::")?;
    suite_of(summary).write_github(out)
}

/// Returns the results of a search as a suite with a case for each test, and one for each error.
pub(super) fn suite_of(summary: &Summary) -> Suite<'_> {
    let mut errors = summary.errors.clone();
    let mut gaps = Vec::new();
    for (weight, text) in summary.gaps.gaps() {
        match weight {
            // This gap changes the exit status. It becomes an error, so that a reader of JUnit does not show only passed tests.
            Weight::Unchecked(_) => errors.push(format!("not checked: {text}")),
            Weight::Lesser | Weight::NotAsked => gaps.push(text.to_owned()),
        }
    }

    let mut cases = Vec::from_iter(summary.tests.iter().map(case_of));
    cases.extend(summary.inversions.iter().filter(|inversion| inversion.counts).map(case_of_inversion));
    for (index, why) in errors.into_iter().enumerate() {
        cases.push(Case {
            package: "peerscope".into(),
            name: format!("error {}", index + 1),
            time: Default::default(),
            outcome: Outcome::Unfinished(why),
            failures: Vec::new(),
        });
    }
    Suite { cases, gaps, source_root: summary.source_root.as_deref() }
}

/// Returns the case of one test. A flaky test has passed, and has failures too.
fn case_of(test: &Test) -> Case {
    let outcome = match test.result {
        TestResult::Flaky | TestResult::Passed => Outcome::Passed,
        TestResult::Fails => Outcome::AlwaysFails,
        // Its failures are old or accepted, so it is not waiting for a verdict.
        TestResult::Undecided if test.is_known() => Outcome::AlwaysFails,
        TestResult::Undecided | TestResult::Unfinished => {
            Outcome::Unfinished(test.shortfall.clone().unwrap_or_default())
        }
        TestResult::Skipped => Outcome::Skipped,
    };
    Case {
        package: test.id.package.clone(),
        name: test.id.to_string(),
        time: test.spent,
        outcome,
        failures: test.failures.iter().map(|found| failure(test, found)).collect(),
    }
}

/// Returns the case of a lock order inversion that fails the search. It belongs to no single test.
fn case_of_inversion(inversion: &Inversion) -> Case {
    let mut lines = vec![inversion.title()];
    lines.extend(inversion.orders.iter().map(|order| format!("{} {}", order.test, inversions::describe(order))));
    lines.push(inversions::ADVICE.into());
    let escaped = Vec::from_iter(lines.iter().map(|line| Escaped(clip(line, MAX_MESSAGE)).to_string()));
    let failure = suite::Failure {
        rule: Inversion::DETECTOR.into(),
        headline: escaped[0].clone(),
        details: escaped.join("\n"),
        places: inversion.orders.iter().map(|order| order.wanted.src.clone()).collect(),
        fingerprint: cache::key(inversion.title()),
        counts: true,
    };
    Case {
        package: "peerscope".into(),
        name: escaped[0].clone(),
        time: Default::default(),
        outcome: Outcome::AlwaysFails,
        failures: vec![failure],
    }
}

/// Describes a failure of `test` for a CI system.
fn failure(test: &Test, found: &Found) -> suite::Failure {
    // Such as "flaky/pause".
    let mut rule = test.result.name().to_owned();
    if let Some(choice) = &found.run.verdict.deciding {
        rule += &format!("/{}", choice.kind.label().replace(' ', "-"));
    }

    // In the search of a change, the changed line that is closest to the failure comes first.
    let mut places = Vec::from_iter(found.changed_line.clone());
    places.extend(found.lines().map(String::from));

    let identity = found.saved.failure().map(|failure| failure.identity());
    suite::Failure {
        rule,
        headline: headline(test, &found.run),
        details: details(test, found),
        places,
        fingerprint: cache::key((&test.id.package, identity)),
        counts: found.standing == Standing::New && test.result.is_failure(),
    }
}

/// Describes a failure of `test` in a few escaped lines.
pub(super) fn details(test: &Test, found: &Found) -> String {
    let verdict = &found.run.verdict;
    let mut lines = vec![
        headline(test, &found.run),
        format!("{} ({}): {}", test.id, counts(test, found), verdict.cause()),
        title(&found.run),
    ];
    if let Some(choice) = &verdict.deciding
        && !choice.remedy.is_empty()
    {
        lines.push(format!("fix: {}", choice.remedy));
    }
    if let Some(label) = found.standing.label() {
        lines.push(format!("not counted: {label}"));
    }
    let escaped = Vec::from_iter(lines.iter().map(|line| Escaped(clip(line, MAX_MESSAGE)).to_string()));
    escaped.join("\n")
}
