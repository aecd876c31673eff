//! The text report of one run of a test command.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;

use peerscope_run::captured::{OUTPUT, Tail};
use peerscope_run::supervisor::End;

use crate::Verdict;
use crate::report::escape::{Escaped, clip, quoted};
use crate::report::{Report, Style};
use crate::results::run::next::Next;
use crate::results::run::{Line, RunResults, Tested};
use crate::text::duration;

pub(super) fn write_tested(tested: &Tested, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let kept = tested.kept.as_deref();
    let next = kept.map(|folder| tested.run.next_in(folder)).unwrap_or_default();
    out.write_all(&tested.before)?;
    write(&tested.run, style, out, kept, tested.is_verbose, &next)?;
    out.write_all(&tested.after)
}

/// `kept` is the run's directory, unless it was removed. The commands for the `next` questions come last.
pub fn write(
    results: &RunResults,
    style: Style,
    out: &mut dyn Write,
    kept: Option<&Path>,
    verbose: bool,
    next: &Next,
) -> io::Result<()> {
    if let Some(messages) = results.outcome.build_failure.as_ref().filter(|_| !verbose) {
        messages.write(out)?;
    } else if !verbose
        && (results.outcome.is_untraced() || results.outcome.end != End::Status(0) && !results.is_explained())
    {
        kept.and_then(Tail::of_crash).as_ref().unwrap_or(&results.tail).write(out)?;
    }
    for line @ Line { name, notes, count, durations_ns, .. } in &results.lines {
        let mut range = Vec::from_iter(
            [durations_ns.iter().min(), durations_ns.iter().max()]
                .into_iter()
                .flatten()
                .map(|ns| duration::format(*ns)),
        );
        range.dedup();
        let figures = [(*count > 1).then(|| format!("{count} times")), (!range.is_empty()).then(|| range.join(" to "))];
        let notes: Vec<_> = figures.into_iter().flatten().chain(notes.iter().cloned()).collect();
        let notes = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join(", ")) };
        writeln!(out, "{:<4}  {}{notes}", line.words().0, Escaped(clip(name, 200)))?;
    }
    let stories = results.stories();
    write_findings(results, style, out, &stories, next)?;
    writeln!(out)?;
    write_gaps(results, out, verbose)?;
    writeln!(out, "{}", results.summary())?;
    results.replays.iter().try_for_each(|replay| replay.write(out, ""))?;
    kept.map_or(Ok(()), |directory| write_paths(results, out, directory, &stories))?;
    next.write(out, "next:   ")
}

/// Writes the end of the output of the run in `folder`, unless an error explains its failure.
pub(crate) fn write_unexplained(
    results: &RunResults,
    style: Style,
    out: &mut dyn Write,
    folder: &Path,
) -> io::Result<()> {
    if results.is_explained() {
        return Ok(());
    }
    Tail::of_crash(folder).as_ref().unwrap_or(&results.tail).write(out)?;
    results.detailed.iter().try_for_each(|detailed| detailed.write(out, style))
}

/// Writes only what went wrong in the run in `folder`: the finding that `verdict` names, or the end of the output.
pub fn write_cause(
    results: &RunResults,
    style: Style,
    out: &mut dyn Write,
    folder: &Path,
    verdict: &Verdict,
) -> io::Result<()> {
    if let Some(digest) = results.digest(verdict, "") {
        digest.write_title(out, style)?;
        digest.write(out, style)?;
    }
    write_unexplained(results, style, out, folder)
}

fn write_findings(
    results: &RunResults,
    style: Style,
    out: &mut dyn Write,
    stories: &[Report],
    next: &Next,
) -> io::Result<()> {
    let mut detailed = results.detailed.as_ref();
    for report in stories {
        writeln!(out)?;
        let aside = detailed.take_if(|it| it.is_about(report)).map(|it| it.text(style)).unwrap_or_default();
        if next.is_empty() {
            report.write_story_with(&aside, out, style)?;
            write_next_steps(results, out, report)?;
        } else {
            report.write_story_before_questions(&aside, out, style)?;
        }
    }
    detailed.iter().try_for_each(|detailed| detailed.write(out, style))
}

/// Suggests follow-up commands for a joined report. A report does that itself only if it has a single trace,
/// because event numbers are relative to each test's trace.
fn write_next_steps(results: &RunResults, out: &mut dyn Write, story: &Report) -> io::Result<()> {
    let root = story.groups().first().and_then(|group| story.findings[group.shown].witnesses.first());
    let Some(first) = root.filter(|_| story.traces.len() > 1) else { return Ok(()) };
    let path = &story.traces[first.trace].path;
    if results.outcome.reports.iter().any(|report| matches!(&report.traces[..], [only] if only.path == *path)) {
        writeln!(out, "      peerscope log {} --around {}", quoted(path), first.event)?;
        writeln!(out, "      peerscope view {} --at event:{}", quoted(path), first.event)?;
    }
    Ok(())
}

pub(crate) fn write_gaps(results: &RunResults, out: &mut dyn Write, verbose: bool) -> io::Result<()> {
    const MAX_GAPS: usize = 5;
    results.outcome.unrecorded.iter().try_for_each(|tests| writeln!(out, "not recorded: {tests}"))?;
    results.outcome.left_out.iter().try_for_each(|tests| writeln!(out, "not run: {tests}"))?;
    results.outcome.real_time.iter().try_for_each(|tests| writeln!(out, "in real time: {tests}"))?;
    if let Some(tests) = &results.outcome.silent {
        writeln!(out, "not checked: {} without events", Escaped(tests))?;
    }
    results.outcome.notes.iter().try_for_each(|note| writeln!(out, "note: {}", Escaped(clip(note, 600))))?;
    let mut gaps = results.gaps(verbose).into_iter();
    for gap in gaps.by_ref().take(if verbose { usize::MAX } else { MAX_GAPS }) {
        let separator = if gap.advice.is_empty() { "" } else { "; " };
        writeln!(out, "not checked: {}{separator}{}", Escaped(clip(&gap.why, 600)), gap.advice)?;
    }
    match gaps.count() {
        0 => Ok(()),
        more => writeln!(out, "not checked: {more} more (see --verbose)"),
    }
}

fn write_paths(results: &RunResults, out: &mut dyn Write, directory: &Path, stories: &[Report]) -> io::Result<()> {
    writeln!(out, "output: {}", quoted(directory.join(OUTPUT)))?;
    for race in &results.outcome.races {
        writeln!(out, "races:  {}", quoted(race.with_extension("txt")))?;
    }
    let is_clean_suite = results.outcome.is_split && stories.is_empty();
    if (results.outcome.reports.len() == 1 || is_clean_suite) && results.outcome.real_time.is_empty() {
        return writeln!(out, "open:   peerscope view {}", quoted(directory));
    }
    // For a split suite, list only the traces that the printed root causes come from.
    let mut shown = BTreeSet::new();
    for story in stories {
        let roots = story.groups().into_iter().filter(|group| group.depth == 0);
        let witnesses = roots.flat_map(|group| &story.findings[group.shown].witnesses);
        shown.extend(witnesses.map(|witness| &story.traces[witness.trace].path));
    }
    let is_listed = |report: &&Report| match results.outcome.is_split && !stories.is_empty() {
        true => report.traces.iter().any(|trace| shown.contains(&trace.path)),
        false => !results.has_failure || !report.findings.is_empty(),
    };
    for report in results.outcome.reports.iter().filter(is_listed) {
        let files: Vec<_> = report.traces.iter().map(|trace| quoted(Path::new(&trace.path))).collect();
        writeln!(out, "open:   peerscope view {}", files.join(" "))?;
    }
    Ok(())
}
