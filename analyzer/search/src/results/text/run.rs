//! The text report of one run of a test command.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

use peerscope_report::report::escape::{Escaped, clip, quoted};
use peerscope_report::report::{Report, Style, verdicts};
use peerscope_run::captured::{OUTPUT, Tail};
use peerscope_run::supervisor::End;
use peerscope_trace::text::duration;

use crate::Verdict;
use crate::results::limits::{MAX_MESSAGE, MAX_NAME};
use crate::results::run::next::Next;
use crate::results::run::{Line, RunResults, Tested, Verbosity};

/// How many gaps of the detectors a report lists without `--verbose`.
const MAX_GAPS: usize = 5;

/// How the report of a run is written.
pub(crate) struct Options<'o> {
    pub(crate) style: Style,
    pub(crate) verbosity: Verbosity,
    /// The run's directory, unless it was removed.
    pub(crate) kept: Option<&'o Path>,
    /// The commands with which the report ends.
    pub(crate) next: Next,
}

/// Writes the report of `peerscope test`.
pub(super) fn write_tested(tested: &Tested, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let verbosity = if tested.is_verbose { Verbosity::Verbose } else { Verbosity::Normal };
    let kept = tested.kept.as_deref();
    let next = kept.map(|folder| tested.run.next_in(folder)).unwrap_or_default();
    out.write_all(&tested.before)?;
    write(&tested.run, &Options { style, verbosity, kept, next }, out)?;
    out.write_all(&tested.after)
}

/// Writes the report of a run: its tests, its findings, its summary, and what to do next.
pub(crate) fn write(results: &RunResults, options: &Options<'_>, out: &mut dyn Write) -> io::Result<()> {
    // With `--verbose`, the user has already seen the whole output.
    if options.verbosity == Verbosity::Normal {
        write_output(results, options.kept, out)?;
    }
    // A project may have thousands of tests that record nothing. The summary counts them.
    for line in results.lines.iter().filter(|line| line.first.is_some() || line.verdict == verdicts::Verdict::Failed) {
        write_test(line, out)?;
    }
    let reports = results.joined_reports();
    write_findings(results, &reports, options, out)?;
    super::last_lines::write(results, options.style, out)?;
    writeln!(out)?;
    write_gaps(results, options.verbosity, out)?;
    writeln!(out, "{}", results.summary())?;

    for replay in &results.replays {
        replay.write(out, "")?;
    }
    if let Some(directory) = options.kept {
        write_paths(results, directory, &reports, out)?;
    }
    options.next.write("next:   ", out)
}

/// Writes the compiler's errors, or the end of the command's output if no finding can explain the result.
fn write_output(results: &RunResults, kept: Option<&Path>, out: &mut dyn Write) -> io::Result<()> {
    if let Some(messages) = &results.outcome.build_failure {
        return messages.write(out);
    }
    let has_unexplained_failure = results.outcome.end != End::Status(0) && !results.is_explained();
    let has_failure_without_events =
        results.lines.iter().any(|it| it.first.is_none() && it.verdict == verdicts::Verdict::Failed);
    if results.outcome.is_untraced() || has_unexplained_failure || has_failure_without_events {
        let crash = kept.and_then(Tail::of_crash);
        crash.as_ref().unwrap_or(&results.tail).write(out)?;
    }
    Ok(())
}

/// Writes the result and the name of a test, and in parentheses its repetitions, its duration and its notes.
fn write_test(line: &Line, out: &mut dyn Write) -> io::Result<()> {
    let mut notes = Vec::new();
    if line.count > 1 {
        notes.push(format!("{} times", line.count));
    }
    notes.extend(range(&line.durations_ns));
    notes.extend_from_slice(&line.notes);

    write!(out, "{:<4}  {}", line.label(), Escaped(clip(&line.name, MAX_NAME)))?;
    if !notes.is_empty() {
        write!(out, " ({})", notes.join(", "))?;
    }
    writeln!(out)
}

/// Returns the shortest and the longest of some durations in words, or only one if both read the same.
fn range(durations_ns: &[u64]) -> Option<String> {
    let shortest = duration::format(*durations_ns.iter().min()?);
    let longest = duration::format(*durations_ns.iter().max()?);
    Some(if shortest == longest { shortest } else { format!("{shortest} to {longest}") })
}

/// Writes the end of the output of the run in `folder` and the provenance of its values, unless an error explains its failure.
pub(super) fn write_unexplained(
    results: &RunResults,
    folder: &Path,
    style: Style,
    out: &mut dyn Write,
) -> io::Result<()> {
    if results.is_explained() {
        return Ok(());
    }
    let crash = Tail::of_crash(folder);
    crash.as_ref().unwrap_or(&results.tail).write(out)?;
    if let Some(detailed) = &results.detailed {
        detailed.write(out, style)?;
    }
    Ok(())
}

/// Writes only what went wrong in the run in `folder`: the finding that `verdict` names, or the end of the output.
pub(super) fn write_cause(
    results: &RunResults,
    verdict: &Verdict,
    folder: &Path,
    style: Style,
    out: &mut dyn Write,
) -> io::Result<()> {
    if let Some(digest) = results.digest(verdict, "") {
        digest.write_title(out, style)?;
        digest.write(out, style)?;
    }
    write_unexplained(results, folder, style, out)
}

/// Writes the findings of the `reports`. The values that a replay has recorded go into the first report that they are about, or
/// else to the end.
fn write_findings(
    results: &RunResults,
    reports: &[Report],
    options: &Options<'_>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let style = options.style;
    let mut unwritten_values = results.detailed.as_ref();
    for report in reports {
        writeln!(out)?;
        let values = match unwritten_values.take_if(|values| values.is_about(report)) {
            Some(values) => values.text(style),
            None => String::new(),
        };
        // If the whole report ends with commands to run next, each part needs no suggestions of its own.
        if options.next.is_empty() {
            report.write_story_with(&values, out, style)?;
            write_next_steps(results, report, out)?;
        } else {
            report.write_story_before_questions(&values, out, style)?;
        }
    }
    if let Some(values) = unwritten_values {
        values.write(out, style)?;
    }
    Ok(())
}

/// Suggests commands that show the first finding of a `joined` report.
///
/// A report does that itself only if it has a single trace, because event numbers are relative to each test's trace.
fn write_next_steps(results: &RunResults, joined: &Report, out: &mut dyn Write) -> io::Result<()> {
    if joined.traces.len() <= 1 {
        return Ok(());
    }
    let groups = joined.groups();
    let Some(first_group) = groups.first() else { return Ok(()) };
    let Some(witness) = joined.findings[first_group.shown].witnesses.first() else { return Ok(()) };

    // The number of the event applies to this file only if the file was checked by itself.
    let path = &joined.traces[witness.trace].path;
    let has_only_that_trace = |report: &Report| report.traces.len() == 1 && report.traces[0].path == *path;
    if results.outcome.reports.iter().any(has_only_that_trace) {
        writeln!(out, "      peerscope view {} --at event:{}", quoted(path), witness.event)?;
    }
    Ok(())
}

/// Writes what the run has not checked: first whole tests, and then the gaps of the detectors.
pub(crate) fn write_gaps(results: &RunResults, verbosity: Verbosity, out: &mut dyn Write) -> io::Result<()> {
    let outcome = &results.outcome;
    for tests in &outcome.unrecorded {
        writeln!(out, "not recorded: {tests}")?;
    }
    for tests in &outcome.left_out {
        writeln!(out, "not run: {tests}")?;
    }
    for tests in &outcome.real_time {
        writeln!(out, "in real time: {tests}")?;
    }
    if let Some(tests) = &outcome.silent {
        writeln!(out, "not checked: {} without events", Escaped(tests))?;
    }
    for note in &outcome.notes {
        writeln!(out, "note: {}", Escaped(clip(note, MAX_MESSAGE)))?;
    }

    let gaps = results.gaps(verbosity);
    let most = if verbosity == Verbosity::Verbose { usize::MAX } else { MAX_GAPS };
    for gap in gaps.iter().take(most) {
        let separator = if gap.advice.is_empty() { "" } else { "; " };
        writeln!(out, "not checked: {}{separator}{}", Escaped(clip(&gap.why, MAX_MESSAGE)), gap.advice)?;
    }
    if gaps.len() > most {
        writeln!(out, "not checked: {} more (see --verbose)", gaps.len() - most)?;
    }
    Ok(())
}

/// Writes where the files of the run in `directory` are, and how to view its traces. `printed` are the reports above.
fn write_paths(results: &RunResults, directory: &Path, printed: &[Report], out: &mut dyn Write) -> io::Result<()> {
    let outcome = &results.outcome;
    writeln!(out, "output: {}", quoted(directory.join(OUTPUT)))?;
    for race in &outcome.races {
        writeln!(out, "races:  {}", quoted(race.with_extension("txt")))?;
    }

    // One command for the whole directory is enough if there is one report, or no finding to point to. A split run had a process
    // and a report for each test.
    let is_clean_suite = outcome.is_split && printed.is_empty();
    let needs_one_command = outcome.reports.len() == 1 || is_clean_suite;
    if needs_one_command && outcome.real_time.is_empty() {
        return writeln!(out, "open:   peerscope view {}", quoted(directory));
    }
    for report in reports_to_view(results, printed) {
        let files = Vec::from_iter(report.traces.iter().map(|trace| quoted(&trace.path)));
        writeln!(out, "open:   peerscope view {}", files.join(" "))?;
    }
    Ok(())
}

/// Returns the reports of a run whose traces are worth viewing, given the joined reports that were `printed`.
fn reports_to_view<'r>(results: &'r RunResults, printed: &[Report]) -> Vec<&'r Report> {
    let mut reports = Vec::from_iter(&results.outcome.reports);
    // A split run has a report for each test, and one bug can show in many. Only those of the root causes are named.
    if results.outcome.is_split && !printed.is_empty() {
        let paths = traces_of_root_causes(printed);
        reports.retain(|report| report.traces.iter().any(|trace| paths.contains(&trace.path)));
    } else if results.has_failure {
        reports.retain(|report| !report.findings.is_empty());
    }
    reports
}

/// Returns the paths of the traces from which the root causes in these `reports` come.
fn traces_of_root_causes(reports: &[Report]) -> BTreeSet<&String> {
    let mut paths = BTreeSet::new();
    for report in reports {
        let root_causes = report.groups().into_iter().filter(|group| group.depth == 0);
        for group in root_causes {
            for witness in &report.findings[group.shown].witnesses {
                paths.insert(&report.traces[witness.trace].path);
            }
        }
    }
    paths
}
