//! Formats the report that the `checked()` guard prints when a test fails or hangs. The report lists the detected bugs,
//! root cause first, and the command with which to inspect the saved trace.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use peerscope_detect::finding::{Severity, TEST_FAILED};
use peerscope_report::report::escape::quoted;
use peerscope_report::report::stuck::{Evidence, StuckReport, WIDTH};
use peerscope_report::report::{FindingNote, Style};
use peerscope_trace::model::Source;

use super::places::shown;
use super::run::{CheckedRun, Run};

/// The report for a test that has ended. `has_failed` means that the test failed by itself and has printed its own
/// message. `unkept` is the error, if its trace could not be saved.
pub(super) fn of_end(run: &Run, checked_run: &CheckedRun, has_failed: bool, unkept: Option<io::Error>) -> String {
    let name = &run.name;
    let explains = |finding: &FindingNote| match finding.detector {
        TEST_FAILED => !finding.caused_by.is_empty(),
        _ => finding.severity == Severity::Error,
    };
    let matters = !has_failed || checked_run.report.findings.iter().any(explains);
    let heading = match (has_failed, matters) {
        (false, _) => format!("peerscope: test `{name}` ran to completion, but its trace has findings"),
        (true, true) => format!("peerscope: test `{name}` failed; these findings precede the failure"),
        (true, false) => {
            format!("peerscope: test `{name}` failed; no finding explains the failure")
        }
    };
    text(|out| {
        writeln!(out, "\n{heading}\n")?;
        checked_run.report.write_story(out, style())?;
        if checked_run.report.findings.is_empty() {
            writeln!(out, "more: peerscope log {}", quoted(shown(run.kept_at())))?;
        }
        write_unkept(out, run.kept_at(), unkept)
    })
}

/// The report for a test that is aborted for the reason `why`. `beside` lists the other tests of the process.
pub(super) fn of_hang(
    run: &Run,
    why: &str,
    checked_run: &CheckedRun,
    unkept: Option<io::Error>,
    beside: &Beside,
) -> String {
    text(|out| {
        writeln!(out, "\n\npeerscope: test `{}` {why}; aborting the process\n", run.name)?;
        let now: Vec<_> = checked_run.trace.sources().iter().map(Source::stopped_ns).collect();
        let stuck = StuckReport::live(&checked_run.trace, &checked_run.problems, &now, Evidence::Events);
        checked_run.report.write_story(out, style())?;
        writeln!(out)?;
        stuck.write_text(out, style(), WIDTH)?;
        write_unkept(out, run.kept_at(), unkept)?;
        // The harness would have listed these failures at the end, but the abort prevents that.
        if !beside.failed.is_empty() {
            writeln!(out, "\nearlier failures:")?;
        }
        for trace in &beside.failed {
            writeln!(out, "  peerscope check {}", quoted(shown(trace)))?;
        }
        match &beside.cut_short[..] {
            [] => Ok(()),
            tests => writeln!(out, "\nalso aborted: {}", tests.join(", ")),
        }
    })
}

/// Other tests of the process that is aborted.
pub(super) struct Beside {
    /// The names of the tests that are still running.
    pub(super) cut_short: Vec<String>,
    /// The traces of those that have failed.
    pub(super) failed: Vec<PathBuf>,
}

fn write_unkept(out: &mut dyn Write, path: &Path, unkept: Option<io::Error>) -> io::Result<()> {
    match unkept {
        None => Ok(()),
        Some(error) => writeln!(out, "{}: the trace could not be saved: {error}", path.display()),
    }
}

fn style() -> Style {
    Style::of(&io::stderr())
}

fn text(write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> String {
    let mut text = Vec::new();
    // Writing to a vector cannot fail.
    let _ = write(&mut text);
    String::from_utf8_lossy(&text).into_owned()
}
