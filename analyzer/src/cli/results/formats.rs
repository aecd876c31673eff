//! Writes the results of a test command as Markdown, for people, and as JSON, for programs.

use std::io::{self, Write};
use std::path::Path;

use peerscope_analyzer::report::escape::{Escaped, clip};
use peerscope_analyzer::report::verdicts::Verdict;
use peerscope_analyzer::report::{Report, Style, markdown};
use peerscope_run::captured::Tail;
use peerscope_run::supervisor::End;
use serde_json::{Value, json};

use super::Results;

/// A report to paste should fit on a few pages, even if a whole suite fails.
const MAX_TESTS: usize = 10;
const MAX_REPORTS: usize = 2;

impl Results {
    /// `kept` is the run's directory, unless it was removed.
    pub(crate) fn write_markdown(&self, out: &mut dyn Write, kept: Option<&Path>) -> io::Result<()> {
        markdown::block(out, "text", |out| {
            for line in self.lines.iter().filter(|line| line.verdict == Verdict::Failed).take(MAX_TESTS) {
                writeln!(out, "FAIL  {}", Escaped(clip(&line.name, 200)))?;
            }
            self.write_gaps(out, false)?;
            writeln!(out, "{}", self.summary())
        })?;
        let stories = self.stories();
        if stories.is_empty() && self.outcome.end != End::Status(0) {
            let crash = kept.and_then(Tail::of_crash);
            let output = self.outcome.build_failure.as_ref().or(crash.as_ref()).unwrap_or(&self.tail);
            markdown::block(out, "text", |out| output.write(out))?;
        }
        for report in stories.iter().take(MAX_REPORTS) {
            markdown::findings(report, out, self.source_root.as_deref())?;
        }
        if let Some(detailed) = &self.detailed {
            writeln!(out, "### Values\n")?;
            markdown::block(out, "text", |out| detailed.write(out, Style::Plain))?;
        }
        if !self.replays.is_empty() {
            writeln!(out, "### Replay\n")?;
            markdown::block(out, "text", |out| self.replays.iter().try_for_each(|replay| replay.write(out, "")))?;
        }
        Ok(())
    }

    pub(crate) fn to_json(&self, kept: Option<&Path>) -> Value {
        let report = |report: &Report| {
            let mut text = Vec::new();
            report.write_json(&mut text).ok().and_then(|()| serde_json::from_slice::<Value>(&text).ok())
        };
        let tests = self.lines.iter().map(|it| json!({ "name": it.name, "result": it.words().1, "notes": it.notes }));
        let path = |path: &Path| path.to_string_lossy().into_owned();
        json!({
            "status": self.exit().status(), "summary": self.summary(), "tests": Vec::from_iter(tests),
            "reports": Vec::from_iter(self.outcome.reports.iter().filter(|it| !it.findings.is_empty()).map(report)),
            "story": self.detailed.as_ref().and_then(|detailed| detailed.story()), "replays": self.replays,
            "folder": kept.map(path), "source_root": self.source_root.as_deref().map(path),
        })
    }
}
