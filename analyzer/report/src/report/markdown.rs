//! The Markdown report, which is meant to be pasted into an issue, a pull request or a chat.
//!
//! All text from a trace or a source file is inside code spans and code blocks. It can therefore never become a link, an
//! image, HTML, or a mention of a user.

use std::io::{self, Write};
use std::path::Path;

use super::escape::{Escaped, clip, escape};
use super::excerpt::{self, Excerpts};
use super::{Format, Invocation, Report, ci, text};

pub(super) const FORMAT: Format =
    Format { name: "markdown", write: |report, out, _| write(report, out, &Invocation::default()) };

/// These limits keep the report to a few pages.
const MAX_BUGS: usize = 3;
const MAX_LISTED: usize = 5;
const CONTEXT_LINES: usize = 4;

pub(super) fn write(report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
    findings(report, out, invocation.options.source_root.as_deref())?;
    let gaps = ci::gaps(report);
    block(out, "text", |out| {
        invocation
            .unreadable
            .iter()
            .chain(gaps.iter().take(MAX_LISTED))
            .try_for_each(|it| writeln!(out, "{}", Escaped(it)))?;
        if gaps.len() > MAX_LISTED { writeln!(out, "and {} more gaps", gaps.len() - MAX_LISTED) } else { Ok(()) }
    })
}

/// Writes the first root causes of `report`, each with its events and the source around it, from below `root`.
pub fn findings(report: &Report, out: &mut dyn Write, root: Option<&Path>) -> io::Result<()> {
    let groups = report.groups();
    let mut excerpts = Excerpts::new(root).unchanged_since(report.traces.first().map(|trace| &*trace.path));
    writeln!(out, "## {}\n", code(&text::headline(report, &groups)))?;
    let bugs = Vec::from_iter(groups.chunk_by(|_, next| next.depth > 0));
    for bug in bugs.iter().take(MAX_BUGS) {
        let finding = &report.findings[bug[0].shown];
        let at = finding.src().map(|src| format!(" at {}", code(src))).unwrap_or_default();
        let unrelated = bug[0].missing_link().map(|note| format!(" ({note})")).unwrap_or_default();
        writeln!(out, "### {} {}{at}{unrelated}\n", finding.severity.name(), code(finding.detector))?;
        if let Some((file, line)) = finding.src().and_then(excerpt::split) {
            block(out, if file.ends_with(".go") { "go" } else { "rust" }, |out| {
                for (number, text) in excerpts.around(file, line, CONTEXT_LINES) {
                    let mark = if number == line { '>' } else { ' ' };
                    writeln!(out, "{mark}{number:>5}  {}", Escaped(text.replace('\t', "    ")))?;
                }
                Ok(())
            })?;
        }
        block(out, "text", |out| text::bug(report, bug, out))?;
    }
    match bugs.len().saturating_sub(MAX_BUGS) {
        0 => Ok(()),
        more => writeln!(out, "`peerscope check --verbose` shows {more} more.\n"),
    }
}

/// `text` as a code span of bounded length.
pub fn code(text: &str) -> String {
    let (text, ticks) = (clip(text, 300), "`".repeat(longest_run_of_backticks(text) + 1));
    let space = if ticks.len() > 1 { " " } else { "" };
    format!("{ticks}{space}{}{space}{ticks}", escape(&text))
}

/// Writes what `content` writes as a code block, unless that is nothing.
pub fn block(
    out: &mut dyn Write,
    language: &str,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let mut bytes = Vec::new();
    content(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    let (text, fence) = (text.trim_matches('\n'), "`".repeat(longest_run_of_backticks(&text).max(2) + 1));
    if text.is_empty() { Ok(()) } else { writeln!(out, "{fence}{language}\n{text}\n{fence}\n") }
}

fn longest_run_of_backticks(text: &str) -> usize {
    text.split(|character| character != '`').map(str::len).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_leave_its_span_or_block() {
        assert_eq!(code("a.go:1"), "`a.go:1`");
        assert_eq!(code("`` @all\n# x"), "``` `` @all\\n# x ```");
        let mut out = Vec::new();
        block(&mut out, "text", |out| writeln!(out, "```\n<img>")).unwrap();
        block(&mut out, "text", |_| Ok(())).unwrap();
        assert_eq!(String::from_utf8(out).unwrap(), "````text\n```\n<img>\n````\n\n");
    }

    #[test]
    fn a_finding_has_its_events_and_source() {
        let root = tempfile::tempdir().unwrap();
        let trace = peerscope_trace::testing::trace_from_jsonl(
            r#"{"ts":1,"peer":2,"term":3,"kind":"vote","for":0,"src":"lib.rs:1"}
            {"ts":2,"peer":2,"term":3,"kind":"vote","for":1,"src":"lib.rs:1"}"#,
        );
        let report = crate::report::check(&trace, &[], &crate::report::Options::default());
        let written = |root: &Path| {
            let mut out = Vec::new();
            findings(&report, &mut out, Some(root)).unwrap();
            String::from_utf8(out).unwrap()
        };
        let text = written(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
        for part in ["### error `double-vote` at `lib.rs:1`", "```rust\n>    1  //! Turns", "votes for peer 1"] {
            assert!(text.contains(part), "{text}");
        }
        assert!(!written(root.path()).contains("```rust"));
    }
}
