//! The text report of `confirm`.

use std::io::{self, Write};

use peerscope_report::report::escape::{Escaped, clip, quoted};
use peerscope_report::report::{Style, twin};

use crate::Provocation;
use crate::judge::fix::FixVerdict;
use crate::results::fix::{Answer, Headline, NewFailure, lines, reasons, title};
use crate::results::limits::{MAX_MESSAGE, MAX_REASON};
use crate::results::search::headline::plural;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    Whole,
    /// For a terminal. It has one finding at most.
    Short,
}

/// Writes the answer, its evidence, and the failures of both versions.
pub(super) fn write(answer: &Answer, length: Length, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let describe = |Headline { result, subject }: &Headline| format!("{result}: {}", Escaped(subject));
    writeln!(out, "{}", Vec::from_iter(answer.first_line().iter().map(describe)).join("; "))?;
    write_evidence(answer, out)?;

    // `peerscope bugs` has the details of each failure with a number.
    let are_all_listed = answer.evidence.known.iter().all(|known| known.bug.is_some());
    if length == Length::Whole || !are_all_listed {
        write_old(answer, out)?;
    }

    if let Some(failure) = answer.failure() {
        // The reader is working on the bug that is gone, and has seen the report of this one.
        if length == Length::Short
            && answer.is_repair()
            && let Some(bug) = failure.bug
        {
            return writeln!(out, "all details of a bug: peerscope bugs {bug}");
        }
        write_new(failure, style, out)?;
        write_other_new(answer, failure, out)?;
    }
    write_excused(answer, out)
}

/// Writes a line for each bug, and what the runs say about the change as a whole.
pub(crate) fn write_evidence(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    for line in lines::of(answer) {
        writeln!(out, "  {}", Escaped(clip(&line.to_string(), MAX_MESSAGE)))?;
    }
    write_searches(answer, out)?;
    if let Some(margins) = answer.margins() {
        writeln!(out, "  {margins}")?;
    }
    for fact in answer.facts() {
        write_fact(&fact, out)?;
    }

    if let FixVerdict::NotShown(doubt) = answer.verdict() {
        for step in reasons::next_steps(doubt, answer.may_be_data_race) {
            writeln!(out, "  next: {step}")?;
        }
    }

    let [old_name, new_name] = &answer.names;
    writeln!(out, "  old version: {}; new version: {}", Escaped(old_name), Escaped(new_name))?;
    for note in &answer.evidence.notes {
        writeln!(out, "  note: {}", Escaped(note))?;
    }
    Ok(())
}

/// Writes how many further runs the new version has passed, and how rare a remainder of each flaky failure could be.
fn write_searches(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    let is_fixed = matches!(answer.verdict(), FixVerdict::Fixed(_));
    let reordered_runs = answer.evidence.reordered_runs;
    if is_fixed && reordered_runs > 0 {
        writeln!(out, "  Other orders of the tasks near the failure passed in {}.", plural(reordered_runs, "run"))?;
    }
    let nothing = if answer.evidence.has_excused_suite_run { "nothing that counts as a failure" } else { "no failure" };
    let mut described_runs = 0;
    for remainder in answer.gone().iter().filter_map(|known| known.observed.remainder.as_ref()) {
        let Some(one_in) = remainder.rarer_than() else { continue };
        described_runs += remainder.runs;
        writeln!(
            out,
            "  A search of {} found {nothing} in {} runs. One that is rarer than 1 in {one_in} such runs could remain.",
            Escaped(&remainder.test),
            remainder.runs,
        )?;
    }
    let all_runs = answer.evidence.suite_runs;
    if is_fixed && all_runs > described_runs {
        let further_runs = plural(all_runs - described_runs, "further run");
        writeln!(out, "  A search of the selected tests found {nothing} in {further_runs}.")?;
    }
    Ok(())
}

/// Writes something that the change may cost or hide after `but:`, with its further lines indented.
fn write_fact(fact: &str, out: &mut dyn Write) -> io::Result<()> {
    for (index, line) in fact.lines().enumerate() {
        let label = if index == 0 { "but:" } else { "    " };
        writeln!(out, "  {label} {}", Escaped(clip(line, MAX_REASON)))?;
    }
    Ok(())
}

/// Writes each known failure of the old version.
pub(crate) fn write_old(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    for known in &answer.evidence.known {
        writeln!(out, "\nin the old version: {}", Escaped(&known.cause))?;
        writeln!(out, "  {}", Escaped(clip(title(known), MAX_MESSAGE)))?;
        write_choice(known.deciding.as_ref(), &known.provocation, out)?;
    }
    Ok(())
}

/// Writes a failure of the new version, with its steps and its replay.
fn write_new(failure: &NewFailure, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let NewFailure { cause, results, verdict, folder, .. } = failure;
    writeln!(out, "\nin the new version: {}", Escaped(cause))?;
    write_choice(verdict.deciding.as_ref(), &verdict.provocation, out)?;
    super::run::write_cause(results, verdict, folder, style, out)?;
    if let Some(replay) = &verdict.replay {
        replay.write(out, "")?;
    }
    writeln!(out, "next: peerscope view {}", quoted(folder))
}

/// Writes the message of each failure that the change may have brought in, apart from the one that is `described`.
fn write_other_new(answer: &Answer, described: &NewFailure, out: &mut dyn Write) -> io::Result<()> {
    for failure in answer.failures.iter().filter(|failure| failure.is_new() && failure.cause != described.cause) {
        writeln!(out, "\nalso in the new version: {}", Escaped(&failure.cause))?;
        writeln!(out, "  {}", Escaped(clip(failure.verdict.message().unwrap_or_default(), MAX_MESSAGE)))?;
        writeln!(out, "next: peerscope view {}", quoted(&failure.folder))?;
    }
    Ok(())
}

/// Writes the failures that our delays may have caused.
pub(crate) fn write_excused(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    if answer.evidence.excused.is_empty() {
        return Ok(());
    }
    // The new version is searched only once the old one has a known failure.
    let version = if answer.evidence.known.is_empty() { "old" } else { "new" };
    writeln!(
        out,
        "\nThe search's own delays can explain these failures of the {version} version, so they do not count."
    )?;
    super::write_excused(&answer.evidence.excused, out)
}

/// Writes the choice that decides a failure. If that is unknown, it writes the injections of its run.
pub(crate) fn write_choice(
    deciding: Option<&twin::Cause>,
    provocation: &Provocation,
    out: &mut dyn Write,
) -> io::Result<()> {
    match deciding {
        Some(choice) => writeln!(out, "  {}", Escaped(clip(&choice.headline(), MAX_MESSAGE))),
        None => provocation.write(out, "  "),
    }
}
