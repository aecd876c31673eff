//! The lines of the text report of a search about what looks wrong, but is no new failure.

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_explore::fairness::Doubt;
use peerscope_report::report::Style;
use peerscope_report::report::escape::{Escaped, clip};
use peerscope_report::report::twin::CauseKind;

use super::write_list;
use crate::judge::test::{Blame, TestResult};
use crate::results::limits::MAX_REASON;
use crate::results::search::headline::{headline, plural, title};
use crate::results::search::{Found, Kept, Standing, Summary};
use crate::results::text::names::Names;

/// The doubts about a failure that have a label of their own, in the order of the report. Each has its remedy, unless
/// there is nothing to fix.
static LABELS: [(Doubt, &str, Option<&str>); 6] = [
    (Doubt::Shuffled, SHUFFLED, Some("Restore what a test changes when it ends.")),
    (Doubt::OneThread, "fails only with reordered tasks", Some("Await a task before you rely on its work.")),
    (Doubt::KilledPeer, "fails by a race in the course's tester", None),
    (
        Doubt::Leftovers,
        "fails only with the files of an earlier run",
        Some("Use a new temporary directory in each run."),
    ),
    (
        Doubt::Neighbors,
        "failed beside another test that writes files, and passes alone",
        Some("Give each test its own files."),
    ),
    (Doubt::Tmpdir, "fails only with a TMPDIR of its own", None),
];
const SHUFFLED: &str = "fails only when shuffled";
/// The label for all other doubts.
const WITH_DELAYS: &str = "fails only with delays";

/// Explains each test that was still waiting for a request when the time was over.
pub(super) fn write_endless(summary: &Summary, names: Names<'_>, style: Style, out: &mut dyn Write) -> io::Result<()> {
    for stopped in &summary.stopped {
        let Some(detailed) = &stopped.detailed else { continue };
        write!(out, "{} has not finished in the time of the search", names.of(&stopped.id))?;
        detailed.write(out, style)?;
        writeln!(out)?;
    }
    Ok(())
}

/// Writes the first new failure of each test that has failed only in our runs. A remedy follows the first test that needs it.
pub(super) fn write_undecided(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut written_remedies = BTreeSet::new();
    for test in summary.with(TestResult::Undecided) {
        let first_new = test.failures.iter().find(|found| found.standing == Standing::New);
        let Some(Found { run, .. }) = first_new else { continue };
        let is_blamed_on_us = matches!(test.blame, Some(Blame::Simulator | Blame::Recorder));
        let label = if is_blamed_on_us { "fails only under Peerscope" } else { "fails in simulation" };
        writeln!(out, "{label}: {}: {}", names.of(&test.id), title(run))?;
        writeln!(out, "  {}", headline(test, run))?;
        let remedy = if is_blamed_on_us {
            "This may be a rare bug. If the test depends on a real machine instead, add --accept once."
        } else {
            "To get a verdict, search this test alone, with a longer --for."
        };
        if written_remedies.insert(remedy) {
            writeln!(out, "  {remedy}")?;
        }
        if let Some(replay) = &run.verdict.replay {
            replay.write(out, "  ")?;
        }
    }
    Ok(())
}

/// Lists the failures that are old or accepted, and then the accepted ones that have not happened again.
pub(super) fn write_known(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut known = Vec::new();
    for test in &summary.tests {
        for Found { run, standing, .. } in &test.failures {
            let Some(label) = standing.label() else { continue };
            known.push(format!("{} ({}): {}", names.of(&test.id), Escaped(label), Escaped(headline(test, run))));
        }
    }
    write_list("known failure", &known, out)?;

    let advice = "delete the file if `peerscope confirm` shows that it is fixed";
    let mut gone = Vec::new();
    for (file, why) in &summary.gone {
        gone.push(format!("{}: {}; {advice}", Escaped(file), Escaped(why)));
    }
    write_list("gone", &gone, out)
}

/// Lists the failures that do not count, by their reason, and then the warnings of the detectors.
pub(super) fn write_doubts(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    for (_, label, remedy) in &LABELS {
        write_excused(summary, label, *remedy, names, out)?;
    }
    write_excused(summary, WITH_DELAYS, None, names, out)?;
    write_warnings(summary, names, out)
}

/// Lists the tests that have a failure with this `label`, and none that counts. One `remedy` follows them all.
fn write_excused(
    summary: &Summary,
    label: &str,
    remedy: Option<&str>,
    names: Names<'_>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut lines = Vec::new();
    let mut of_course = 0;
    for test in summary.tests.iter().filter(|test| test.failures.is_empty()) {
        let runs = test.excused.iter().filter(|run| label_of(run) == label);
        // A run with a known cause comes first. The one that needs the shortest delay is the likeliest to happen.
        let likeliest = runs.min_by_key(|run| (run.verdict.deciding.is_none(), run.verdict.paused_ns));
        let Some(run) = likeliest else { continue };
        if label == WITH_DELAYS && test.is_lab && !test.is_scenario {
            of_course += 1;
        } else {
            lines.push(describe_excused(names.of(&test.id), run));
        }
    }
    if of_course > 0 {
        let tests = plural(of_course, "test");
        writeln!(out, "not counted: delayed runs of {tests}, because the course's tester assumes that peers are fast")?;
    }
    write_list(label, &lines, out)?;
    match remedy {
        Some(remedy) if !lines.is_empty() => writeln!(out, "  fix: {remedy}"),
        _ => Ok(()),
    }
}

/// Returns the words for the reason why the failure of `run` does not count.
fn label_of(run: &Kept) -> &'static str {
    // The test fails only after another test, which is a matter of their order.
    let needs_other_test = run.verdict.deciding.as_ref().is_some_and(|choice| choice.kind == CauseKind::OtherTest);
    if needs_other_test {
        return SHUFFLED;
    }
    let doubt = run.verdict.provocation.doubt_kind.as_ref();
    LABELS.iter().find(|(labeled, ..)| Some(labeled) == doubt).map_or(WITH_DELAYS, |(_, label, _)| label)
}

/// Describes a failure that does not count by its deciding choice, or else by its message and its replay.
fn describe_excused(test_name: String, run: &Kept) -> String {
    if let Some(choice) = &run.verdict.deciding {
        return format!("{test_name}: {}", Escaped(clip(&choice.text, MAX_REASON)));
    }
    let mut text = test_name;
    let title = title(run);
    if !title.is_empty() {
        text += &format!(": {title}");
    }
    if let Some(replay) = &run.verdict.replay {
        text += &format!("\n  replay: {}", Escaped(&replay.command));
    }
    text
}

/// Lists the warnings in the tests that passed, once for each detector and line.
fn write_warnings(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut seen = BTreeSet::new();
    let mut lines = Vec::new();
    for test in summary.with(TestResult::Passed) {
        for warning in &test.warnings {
            let is_new = seen.insert((warning.detector, warning.src()));
            if is_new {
                let at = warning.src().map(|src| format!(" at {}", Escaped(src))).unwrap_or_default();
                lines.push(format!("{}: {}{at}", names.of(&test.id), warning.detector));
            }
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    write_list("warning", &lines, out)?;
    writeln!(out, "  `peerscope explain NAME` describes a warning, and --deny NAME makes it a failure.")
}
