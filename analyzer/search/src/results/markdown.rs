//! Writes results as Markdown, to paste into an issue, a pull request or a chat.

use std::io::{self, Write};
use std::path::Path;

use peerscope_report::report::escape::{Escaped, clip};
use peerscope_report::report::verdicts::Verdict;
use peerscope_report::report::{Style, markdown};
use peerscope_run::captured::Tail;
use peerscope_run::supervisor::End;

use super::fix::{Answer, Headline, NewFailure};
use super::limits::MAX_NAME;
use super::run::{RunResults, Tested, Verbosity};
use super::search::{Summary, grouping};
use super::{Results, ci, text};

/// A report to paste should fit on a few pages, even if a whole suite fails.
const MAX_TESTS: usize = 10;
const MAX_REPORTS: usize = 2;
const MAX_DETAILS: usize = 10;

pub(super) fn write(results: Results<'_>, out: &mut dyn Write) -> io::Result<()> {
    match results {
        Results::Test(tested) => write_tested(tested, out),
        Results::Search(summary) => write_search(summary, out),
        Results::Confirm(answer) => write_fix(answer, out),
        Results::Soak(_) => Err(io::ErrorKind::Unsupported.into()),
    }
}

/// Writes the report of `peerscope test`.
fn write_tested(tested: &Tested, out: &mut dyn Write) -> io::Result<()> {
    markdown::block(out, "text", |out| out.write_all(&tested.before))?;
    write_run(&tested.run, tested.kept.as_deref(), out)?;
    markdown::block(out, "text", |out| out.write_all(&tested.after))
}

/// Writes the results of a run, its findings, and how to replay it. `kept` is its directory, unless that was removed.
fn write_run(results: &RunResults, kept: Option<&Path>, out: &mut dyn Write) -> io::Result<()> {
    markdown::block(out, "text", |out| write_overview(results, out))?;

    let reports = results.joined_reports();
    // Without a finding, only the output can explain a failure.
    if reports.is_empty() && results.outcome.end != End::Status(0) {
        let crash = kept.and_then(Tail::of_crash);
        let output = results.outcome.build_failure.as_ref().or(crash.as_ref()).unwrap_or(&results.tail);
        markdown::block(out, "text", |out| output.write(out))?;
    }
    for report in reports.iter().take(MAX_REPORTS) {
        markdown::findings(report, out, results.source_root.as_deref())?;
    }

    if let Some(detailed) = &results.detailed {
        writeln!(out, "### Values\n")?;
        markdown::block(out, "text", |out| detailed.write(out, Style::Plain))?;
    }
    if !results.replays.is_empty() {
        writeln!(out, "### Replay\n")?;
        markdown::block(out, "text", |out| results.replays.iter().try_for_each(|replay| replay.write(out, "")))?;
    }
    Ok(())
}

/// Writes the first failed tests of a run, its gaps and its summary, as plain text.
fn write_overview(results: &RunResults, out: &mut dyn Write) -> io::Result<()> {
    let failed = results.lines.iter().filter(|line| line.verdict == Verdict::Failed);
    for line in failed.take(MAX_TESTS) {
        writeln!(out, "FAIL  {}", Escaped(clip(&line.name, MAX_NAME)))?;
    }
    text::run::write_gaps(results, Verbosity::Normal, out)?;
    writeln!(out, "{}", results.summary())
}

/// Writes a section for each of the worst bugs of a search, and then its whole text report.
fn write_search(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "# Peerscope: {}\n", text::search::total(summary))?;
    for bug in grouping::of(summary).entries.iter().take(MAX_DETAILS) {
        let (test, found) = bug.first();
        writeln!(out, "## {}\n", markdown::code(&test.id.to_string()))?;
        markdown::block(out, "text", |out| writeln!(out, "{}", ci::details(test, found)))?;
        if found.saved.is_simulated {
            writeln!(out, "<details><summary>Replay</summary>\n")?;
            writeln!(out, "Save this as `failure.toml`, and run {}.\n", markdown::code(&found.replay_of_file))?;
            markdown::block(out, "toml", |out| write!(out, "{}", found.saved.to_text()))?;
            writeln!(out, "</details>\n")?;
        }
    }
    writeln!(out, "<details><summary>The whole report</summary>\n")?;
    markdown::block(out, "text", |out| text::search::write(summary, Style::Plain, out))?;
    writeln!(out, "</details>")
}

/// Writes the answer of `confirm`, its evidence, and the failures of both versions.
fn write_fix(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    let describe = |Headline { result, subject }: &Headline| format!("{result}: {}", markdown::code(subject));
    writeln!(out, "# {}\n", Vec::from_iter(answer.first_line().iter().map(describe)).join("; "))?;
    markdown::block(out, "text", |out| {
        text::fix::write_evidence(answer, out)?;
        text::fix::write_old(answer, out)
    })?;
    if let Some(NewFailure { results, verdict, folder, .. }) = answer.failure() {
        writeln!(out, "## The failure of the new version\n")?;
        markdown::block(out, "text", |out| {
            text::fix::write_choice(verdict.deciding.as_ref(), &verdict.provocation, out)
        })?;
        write_run(results, Some(folder), out)?;
    }
    markdown::block(out, "text", |out| text::fix::write_excused(answer, out))
}
