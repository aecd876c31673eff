//! The text report of `confirm`.

use std::io::{self, Write};

use crate::Provocation;
use crate::judge::doubt::FixDoubt;
use crate::judge::fix::FixVerdict as Verdict;
use crate::report::escape::{Escaped, clip, quoted};
use crate::report::{Style, twin};
use crate::results::fix::{Answer, NewFailure, lines, reasons, title};

/// The short form is for a terminal. It has one finding at most.
pub fn write(answer: &Answer, is_short: bool, style: Style, out: &mut dyn Write) -> io::Result<()> {
    for (headline, subject) in answer.first_lines() {
        writeln!(out, "{headline}: {}", Escaped(subject))?;
    }
    write_evidence(answer, out)?;
    if !is_short || answer.evidence.known.iter().any(|known| known.bug.is_none()) {
        write_old(answer, out)?;
    }
    if let Some(NewFailure { cause, results, verdict, folder, bug, .. }) = answer.failure() {
        // The reader is working on the bug that is gone, and has seen the report of this one.
        if let Some(bug) = bug.filter(|_| is_short && answer.first_lines().len() > 1) {
            return writeln!(out, "all details of a bug: peerscope bugs {bug}");
        }
        writeln!(out, "\nin the new version: {}", Escaped(cause))?;
        write_choice(out, verdict.deciding.as_ref(), &verdict.provocation)?;
        super::run::write_cause(results, style, out, folder, verdict)?;
        verdict.replay.iter().try_for_each(|replay| replay.write(out, ""))?;
        writeln!(out, "next: peerscope view {}", quoted(folder))?;
    }
    write_excused(answer, out)
}

/// A line for each bug, and what the runs say about the change as a whole.
pub(crate) fn write_evidence(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    lines::of(answer).iter().try_for_each(|line| writeln!(out, "  {}", Escaped(clip(&line.to_string(), 600))))?;
    if matches!(answer.verdict(), Verdict::Fixed(_)) && answer.evidence.suite_runs > 0 {
        writeln!(
            out,
            "  A search of the selected tests found no failure in {} further runs.",
            answer.evidence.suite_runs
        )?;
    }
    answer.margins().iter().try_for_each(|margins| writeln!(out, "  {margins}"))?;
    for cost in answer.facts() {
        let mut lines = cost.lines().map(|line| Escaped(clip(line, 300)));
        lines.next().iter().try_for_each(|first| writeln!(out, "  but: {first}"))?;
        lines.try_for_each(|line| writeln!(out, "       {line}"))?;
    }
    if matches!(answer.verdict(), Verdict::NotShown(FixDoubt::OldVersionPasses { runs: 1.. })) {
        for way in reasons::what_would_show_it(answer.may_be_data_race) {
            writeln!(out, "  next: {way}")?;
        }
    }
    writeln!(out, "  old version: {}; new version: {}", Escaped(&answer.names[0]), Escaped(&answer.names[1]))?;
    answer.evidence.notes.iter().try_for_each(|note| writeln!(out, "  note: {}", Escaped(note)))
}

pub(crate) fn write_old(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    for known in &answer.evidence.known {
        writeln!(out, "\nin the old version: {}", Escaped(&known.cause))?;
        writeln!(out, "  {}", Escaped(clip(title(known), 600)))?;
        write_choice(out, known.deciding.as_ref(), &known.provocation)?;
    }
    Ok(())
}

pub fn write_excused(answer: &Answer, out: &mut dyn Write) -> io::Result<()> {
    if !answer.evidence.excused.is_empty() {
        let version = if answer.evidence.known.is_empty() { "old" } else { "new" };
        writeln!(
            out,
            "\nThe search's own delays can explain these failures of the {version} version, so they do not count."
        )?;
    }
    super::write_excused(&answer.evidence.excused, out)
}

pub(crate) fn write_choice(
    out: &mut dyn Write,
    deciding: Option<&twin::Cause>,
    provocation: &Provocation,
) -> io::Result<()> {
    match deciding {
        Some(cause) => writeln!(out, "  {}", Escaped(clip(&cause.headline(), 600))),
        None => provocation.write(out, "  "),
    }
}
