//! The text report of a search: the failures, the tests that passed, and then what was not searched well.

mod clean;
mod coverage;
mod inversions;
mod total;
mod uncounted;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Write};

use peerscope_report::report::Style;
use peerscope_report::report::escape::{Escaped, clip, quoted};

pub(crate) use self::total::total;

use super::entry::{Detail, Entry};
use super::names::Names;
use crate::bugs::Group;
use crate::results::limits::{MAX_DESCRIBED_BUGS, MAX_MESSAGE, MAX_NAME};
use crate::results::search::bug::Bug;
use crate::results::search::folding::Listing;
use crate::results::search::grouping;
use crate::results::search::headline::{self, plural};
use crate::results::search::{Found, Summary, Test, impact};

/// The length of each list. JSON has all entries.
const MAX_LINES: usize = 15;

/// Writes the whole report.
pub(crate) fn write(summary: &Summary, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let names = Names::new(summary);

    // The bugs.
    let listing = grouping::of(summary);
    for (index, bug) in listing.entries.iter().enumerate() {
        let detail = if index < MAX_DESCRIBED_BUGS { Detail::Short } else { Detail::Headline };
        Entry::new(bug, names, detail, style).write(out)?;
    }
    write_folded(&listing, names, out)?;

    // The tests without a new failure.
    uncounted::write_endless(summary, names, style, out)?;
    uncounted::write_undecided(summary, names, out)?;
    uncounted::write_known(summary, names, out)?;
    coverage::write_unconcerned(summary, out)?;
    coverage::write_passed(summary, names, out)?;
    coverage::write_thin(summary, names, out)?;
    coverage::write_stubs(summary, out)?;
    uncounted::write_doubts(summary, names, out)?;
    inversions::write(summary, names, out)?;

    // The search as a whole.
    for gap in summary.gaps.texts() {
        writeln!(out, "not checked: {}", Escaped(clip(gap, MAX_MESSAGE)))?;
    }
    write_errors(summary, out)?;
    write_missed(summary, out)?;
    if clean::is_clean(summary) {
        clean::write(summary, names, out)?;
        return writeln!(out, "{}", total(summary));
    }
    coverage::write_progress(summary, out)?;
    write_totals(summary, out)
}

/// Writes the report for a terminal: the worst bug, and a list of the others.
///
/// It writes the whole report instead if there is no bug, or if no file has that report.
pub(super) fn write_short(summary: &Summary, style: Style, out: &mut dyn Write) -> io::Result<()> {
    let Some(file) = &summary.whole_report else { return write(summary, style, out) };
    let listing = grouping::of(summary);
    let Some((worst, others)) = listing.entries.split_first() else { return write(summary, style, out) };

    let names = Names::new(summary);
    Entry::new(worst, names, Detail::Short, style).write(out)?;
    write_other_bugs(others, names, out)?;
    write_folded(&listing, names, out)?;
    write_missed(summary, out)?;
    write_errors(summary, out)?;
    write!(out, "the whole report")?;
    let gaps = summary.gaps.texts().count() as u64;
    if gaps > 0 {
        write!(out, ", with {} on what was not checked", plural(gaps, "note"))?;
    }
    writeln!(out, ": {}", quoted(file))?;
    write_totals(summary, out)
}

/// Writes all that the report can say about one bug, which has this `number` in the project's list.
pub(crate) fn write_details(summary: &Summary, bug: &Bug<'_>, number: u32, out: &mut dyn Write) -> io::Result<()> {
    Entry::new(bug, Names::new(summary), Detail::Whole { number }, Style::Plain).write(out)
}

/// Lists the failures that have no entry. Each may be another defect, so each test keeps a line with its own message.
fn write_folded(listing: &Listing<'_>, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut by_test = BTreeMap::<_, Vec<_>>::new();
    for bug in &listing.folded {
        for &(test, found) in &bug.failures {
            let number = bug.similar_with(found).unwrap_or(bug).number;
            by_test.entry(&test.id).or_default().push((test, found, number));
        }
    }
    if by_test.is_empty() {
        return Ok(());
    }
    let count = plural(by_test.values().map(Vec::len).sum::<usize>() as u64, "other failure");
    let entries = if listing.entries.len() == 1 { "the bug" } else { "the bugs" };
    writeln!(out, "and {count}, with no proven link to {entries} above:")?;
    for mut failures in by_test.into_values() {
        // Users look for the failure that they know from their own runs of a test.
        failures
            .sort_by_key(|(test, found, _)| (Reverse(plain_runs_with(test, found)), found.results.assertions_passed()));
        let (test, found, number) = failures[0];
        write!(out, "  {}: {} (bug {number}", names.of(&test.id), headline::message_of_test(found))?;
        let failed = plain_runs_with(test, found);
        // A scenario has faults in its own steps, so none of its runs is plain.
        if failed > 0 && !test.is_scenario {
            write!(out, ", in {failed} of {}", plural(test.sightings.unfaulted.runs, "plain run"))?;
        }
        if failures.len() > 1 {
            write!(out, "; and {} more", failures.len() - 1)?;
        }
        writeln!(out, ")")?;
    }
    writeln!(out)
}

/// Counts the runs without faults in which `test` itself has had the failure `found`.
fn plain_runs_with(test: &Test, found: &Found) -> u64 {
    test.sightings.of(&found.run.verdict).failed_runs.unwrap_or(0)
}

/// Lists the `bugs` that a short report does not describe, one in a line. In a lab, each group has a heading.
fn write_other_bugs(bugs: &[Bug<'_>], names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let Some(next) = bugs.first() else { return Ok(()) };
    let count = plural(bugs.len() as u64, "more bug");
    writeln!(out, "The search found {count}; `peerscope bugs {}` shows the next.", next.number)?;

    let listed = &bugs[..bugs.len().min(MAX_LINES)];
    for of_one_group in listed.chunk_by(|bug, next_bug| bug.group() == next_bug.group()) {
        if let Some(group) = of_one_group[0].group() {
            writeln!(out, "{}:", group.heading())?;
        }
        for bug in of_one_group {
            writeln!(out, "{}. {}", bug.number, line_of_bug(bug, names))?;
        }
    }
    if bugs.len() > MAX_LINES {
        writeln!(out, "and {} more; `peerscope bugs` lists all", bugs.len() - MAX_LINES)?;
    }
    writeln!(out)
}

/// Describes a bug for a list: its headline, and then its tests in brackets.
fn line_of_bug(bug: &Bug<'_>, names: Names<'_>) -> String {
    let (test, found) = bug.first();
    let parts = headline::of_entry(test, found);
    let headline = parts.to_string();

    // In a lab, the heading and the count of runs say more than the frequency with which the headline begins.
    if let Some(impact) = &bug.impact
        && impact.group != Group::NeedsFaults
    {
        let cause = match &parts.cause {
            // The warning that the state may be misread must stay.
            Some(cause) if !found.run.may_be_misread => cause,
            _ => &headline,
        };
        return format!("{} [{}]", Escaped(cause), Escaped(clip(&impact.evidence, MAX_NAME)));
    }

    let name = names.of(&test.id);
    match bug.tests().len() - 1 {
        0 => format!("{} [{name}]", Escaped(&headline)),
        more => format!("{} [{name} and {more} more]", Escaped(&headline)),
    }
}

/// Writes why some tests could not be searched.
fn write_errors(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    for error in &summary.errors {
        for line in error.lines() {
            writeln!(out, "error: {}", Escaped(clip(line, MAX_MESSAGE)))?;
        }
    }
    Ok(())
}

/// Names the open bugs that the search has not seen again, in one line.
fn write_missed(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let Some((first, others)) = summary.missed.split_first() else { return Ok(()) };
    let cause = Escaped(clip(&first.cause, MAX_NAME));
    write!(out, "did not recur: bug {}, {cause} ({} since)", first.number, plural(first.runs_since, "run"))?;
    if !others.is_empty() {
        write!(out, ", and {} more that `peerscope bugs` lists", others.len())?;
    }
    writeln!(out, "; `peerscope confirm` closes a bug that is fixed")
}

/// Writes the last line. In a lab, a line on the course's tests comes before it.
fn write_totals(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    if let Some(line) = impact::of_all(summary) {
        writeln!(out, "{}", Escaped(clip(&line, MAX_MESSAGE)))?;
    }
    writeln!(out, "{}", total(summary))
}

/// Writes the first of the `lines`, each after `label`, and then how many are left out.
fn write_list(label: &str, lines: &[String], out: &mut dyn Write) -> io::Result<()> {
    for line in lines.iter().take(MAX_LINES) {
        writeln!(out, "{label}: {line}")?;
    }
    if lines.len() > MAX_LINES {
        writeln!(out, "{label}: {} more (see --format json)", lines.len() - MAX_LINES)?;
    }
    Ok(())
}
