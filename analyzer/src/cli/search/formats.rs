//! Chooses the reports of a search, and writes those for CI systems and for pull requests.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

use clap::ValueEnum;
use peerscope_run::cache;
use peerscope_search::judge::account::Weight;
use peerscope_search::judge::test::TestResult;

use super::summary::{Found, Standing, Summary, Test};
use super::{causes, json, page, text};
use crate::cli::Failure;
use crate::report::ci::suite::{self, Case, Outcome, Suite};
use crate::report::escape::{Escaped, clip};
use crate::report::markdown;

/// A summary of a job should fit on a few pages.
const MAX_DETAILS: usize = 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Format {
    #[default]
    Text,
    Json,
    Markdown,
    /// One page with a diagram of each cause
    Html,
    Junit,
    Sarif,
    /// The text, and then annotations for GitHub Actions
    Github,
}

/// Parses `FORMAT=FILE`.
pub(super) fn report(text: &str) -> Result<(Format, PathBuf), &'static str> {
    let parts = text.split_once('=').filter(|(_, file)| !file.is_empty());
    let report = parts.and_then(|(name, file)| Some((Format::from_str(name, false).ok()?, file.into())));
    report.ok_or("expected FORMAT=FILE with a value of --format, such as junit=report.xml")
}

/// The further reports. Their files are created first, so that a wrong path does not cost a search.
pub(super) struct Files(Vec<(Format, PathBuf, File)>);

impl Files {
    pub(super) fn create(reports: &[(Format, PathBuf)]) -> Result<Files, Failure> {
        let create = |(format, path): (Format, PathBuf)| {
            let file = File::create(&path).map_err(Failure::at(&path))?;
            Ok((format, path, file))
        };
        reports.iter().cloned().map(create).collect::<Result<_, _>>().map(Files)
    }

    pub(super) fn write(&self, summary: &Summary) -> Result<(), Failure> {
        self.0.iter().try_for_each(|(format, path, file)| {
            let mut out = BufWriter::new(file);
            format.write(summary, &mut out).and_then(|()| out.flush()).map_err(Failure::at(path))
        })
    }
}

impl Format {
    pub(super) fn write(self, summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
        match self {
            Format::Text => text::write(summary, out),
            Format::Json => json::write(summary, out),
            Format::Markdown => write_markdown(summary, out),
            Format::Html => page::write_html(summary, out),
            Format::Junit => for_ci(summary).write_junit(out),
            Format::Sarif => for_ci(summary).write_sarif(out),
            Format::Github => {
                // The text has the tests' own messages, which must not act as commands.
                let token = cache::key((summary.seed, summary.elapsed));
                writeln!(out, "::stop-commands::{token}")?;
                text::write(summary, out)?;
                writeln!(out, "::{token}::")?;
                for_ci(summary).write_github(out)
            }
        }
    }
}

fn for_ci(summary: &Summary) -> Suite<'_> {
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

fn failure(test: &Test, found: &Found) -> suite::Failure {
    let (verdict, headline) = (&found.run.verdict, super::headline::headline(test, &found.run));
    let deciding = verdict.deciding.as_ref();
    let lines = [
        Some(headline.clone()),
        Some(format!("{} ({}): {}", test.id, super::headline::counts(test, found), verdict.cause())),
        Some(super::headline::title(&found.run)),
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

fn write_markdown(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "# Peerscope: {}\n", text::total(summary))?;
    for bug in causes::of(summary).iter().take(MAX_DETAILS) {
        let (test, found) = bug.first();
        writeln!(out, "## {}\n", markdown::code(&test.id.to_string()))?;
        markdown::block(out, "text", |out| writeln!(out, "{}", failure(test, found).details))?;
        if found.saved.is_simulated {
            writeln!(out, "<details><summary>Replay</summary>\n")?;
            writeln!(out, "Save this as `failure.toml`, and run {}.\n", markdown::code(&found.replay_of_file))?;
            markdown::block(out, "toml", |out| write!(out, "{}", found.saved.to_text()))?;
            writeln!(out, "</details>\n")?;
        }
    }
    writeln!(out, "<details><summary>The whole report</summary>\n")?;
    markdown::block(out, "text", |out| text::write(summary, out))?;
    writeln!(out, "</details>")
}
