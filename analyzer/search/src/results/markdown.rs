//! Writes results as Markdown, to paste into an issue, a pull request or a chat.

use std::io::{self, Write};
use std::path::Path;

use peerscope_run::captured::Tail;
use peerscope_run::supervisor::End;

use super::fix::{Answer, NewFailure};
use super::run::{RunResults, Tested};
use super::search::{Summary, grouping};
use super::{Results, ci, text};
use crate::report::escape::{Escaped, clip};
use crate::report::verdicts::Verdict;
use crate::report::{Style, markdown};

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

fn write_tested(tested: &Tested, out: &mut dyn Write) -> io::Result<()> {
    markdown::block(out, "text", |out| out.write_all(&tested.before))?;
    write_run(&tested.run, out, tested.kept.as_deref())?;
    markdown::block(out, "text", |out| out.write_all(&tested.after))
}

/// `kept` is the run's directory, unless it was removed.
fn write_run(results: &RunResults, out: &mut dyn Write, kept: Option<&Path>) -> io::Result<()> {
    markdown::block(out, "text", |out| {
        for line in results.lines.iter().filter(|line| line.verdict == Verdict::Failed).take(MAX_TESTS) {
            writeln!(out, "FAIL  {}", Escaped(clip(&line.name, 200)))?;
        }
        text::run::write_gaps(results, out, false)?;
        writeln!(out, "{}", results.summary())
    })?;
    let stories = results.stories();
    if stories.is_empty() && results.outcome.end != End::Status(0) {
        let crash = kept.and_then(Tail::of_crash);
        let output = results.outcome.build_failure.as_ref().or(crash.as_ref()).unwrap_or(&results.tail);
        markdown::block(out, "text", |out| output.write(out))?;
    }
    for report in stories.iter().take(MAX_REPORTS) {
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

fn write_search(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "# Peerscope: {}\n", text::search::total(summary))?;
    for bug in grouping::of(summary).iter().take(MAX_DETAILS) {
        let (test, found) = bug.first();
        writeln!(out, "## {}\n", markdown::code(&test.id.to_string()))?;
        markdown::block(out, "text", |out| writeln!(out, "{}", ci::failure(test, found).details))?;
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

fn write_fix(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    for (headline, subject) in answer.first_lines().iter().take(1) {
        writeln!(out, "# {headline}: {}\n", markdown::code(subject))?;
    }
    markdown::block(out, "text", |out| {
        text::fix::write_evidence(answer, out).and_then(|()| text::fix::write_old(answer, out))
    })?;
    if let Some(NewFailure { results, verdict, folder, .. }) = answer.failure() {
        writeln!(out, "## The failure of the new version\n")?;
        markdown::block(out, "text", |out| {
            text::fix::write_choice(out, verdict.deciding.as_ref(), &verdict.provocation)
        })?;
        write_run(results, out, Some(folder))?;
    }
    markdown::block(out, "text", |out| text::fix::write_excused(answer, out))
}
