//! Writes the results of a search for CI systems: as JUnit, as SARIF, or with annotations for GitHub Actions.

use std::io::{self, Write};

use peerscope_run::cache;

use super::search::{Found, Standing, Summary, Test};
use super::{Results, text};
use crate::judge::account::Weight;
use crate::judge::test::TestResult;
use crate::report::ci::suite::{self, Case, Outcome, Suite};
use crate::report::escape::{Escaped, clip};

pub(super) fn write_github(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    // The text has the tests' own messages, which must not act as commands.
    let token = cache::key((summary.seed, summary.elapsed));
    writeln!(out, "::stop-commands::{token}")?;
    write!(out, "{}", text::plain(Results::Search(summary)))?;
    writeln!(out, "::{token}::")?;
    suite_of(summary).write_github(out)
}

pub(super) fn suite_of(summary: &Summary) -> Suite<'_> {
    let case = |test: &Test| Case {
        package: test.id.package.clone(),
        name: test.id.to_string(),
        time: test.spent,
        outcome: match test.result {
            TestResult::Flaky | TestResult::Passed => Outcome::Passed,
            TestResult::Fails => Outcome::AlwaysFails,
            TestResult::Undecided if test.is_known() => Outcome::AlwaysFails,
            TestResult::Undecided | TestResult::Unfinished => {
                Outcome::Unfinished(test.shortfall.clone().unwrap_or_default())
            }
            TestResult::Skipped => Outcome::Skipped,
        },
        failures: test.failures.iter().map(|found| failure(test, found)).collect(),
    };
    let error = |(why, number): (&String, u32)| Case {
        package: "peerscope".into(),
        name: format!("error {number}"),
        time: Default::default(),
        outcome: Outcome::Unfinished(why.clone()),
        failures: Vec::new(),
    };
    let mut cases = Vec::from_iter(summary.tests.iter().map(case));
    let mut errors = summary.errors.clone();
    let mut gaps = Vec::new();
    for (weight, text) in summary.gaps.gaps() {
        match weight {
            // A reader of JUnit must not show only passed tests.
            Weight::Unchecked(_) => errors.push(format!("not checked: {text}")),
            Weight::Lesser | Weight::NotAsked => gaps.push(text.to_owned()),
        }
    }
    cases.extend(errors.iter().zip(1..).map(error));
    Suite { cases, gaps, source_root: summary.source_root.as_deref() }
}

pub(super) fn failure(test: &Test, found: &Found) -> suite::Failure {
    let (verdict, headline) = (&found.run.verdict, super::search::headline::headline(test, &found.run));
    let deciding = verdict.deciding.as_ref();
    let lines = [
        Some(headline.clone()),
        Some(format!("{} ({}): {}", test.id, super::search::headline::counts(test, found), verdict.cause())),
        Some(super::search::headline::title(&found.run)),
        deciding.map(|it| &it.remedy).filter(|it| !it.is_empty()).map(|remedy| format!("fix: {remedy}")),
        found.standing.label().map(|label| format!("not counted: {label}")),
    ];
    let kind = deciding.map(|it| format!("/{}", it.kind.label().replace(' ', "-"))).unwrap_or_default();
    suite::Failure {
        rule: format!("{}{kind}", test.result.name()),
        headline,
        details: Vec::from_iter(lines.iter().flatten().map(|it| Escaped(clip(it, 600)).to_string())).join("\n"),
        places: found.changed_line.iter().cloned().chain(found.lines().map(Into::into)).collect(),
        fingerprint: cache::key((&test.id.package, found.saved.failure().map(|it| it.identity()))),
        counts: found.standing == Standing::New && test.result.is_failure(),
    }
}
