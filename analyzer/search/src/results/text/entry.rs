//! The entry of one bug in the text report of a search: its headline, its steps, and what to run next.

use std::io::{self, Write};

use peerscope_detect::detect::registry;
use peerscope_detect::finding::{TASK_PANICKED, TEST_FAILED};
use peerscope_report::report::Style;
use peerscope_report::report::digest::{Digest, LeftOut};
use peerscope_report::report::escape::{Escaped, clip, quoted};
use peerscope_report::report::twin::Cause;
use peerscope_run::captured::OUTPUT;

use super::names::{Names, quote_one};
use super::provocation::{self, Role};
use crate::Verdict;
use crate::bugs::Group;
use crate::results::limits::{MAX_MESSAGE, MAX_NAME, MAX_REASON};
use crate::results::run::next::Next;
use crate::results::search::bug::Bug;
use crate::results::search::headline::{
    counts, is_named_by_finding, is_named_by_request, message, of_entry, plural, title,
};
use crate::results::search::{Found, Kept, Test};

/// An entry fits on a small screen, unless what is essential needs more.
const MAX_LINES: usize = 30;
/// How many of a bug's tests a short entry names.
const MAX_TESTS: usize = 2;

/// How much an entry says.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// Its first lines, and the replay, which prints the rest.
    Headline,
    /// What fits into [`MAX_LINES`].
    Short,
    /// Every test and every step, for `peerscope bugs N`. The bug has this `number` in the project's list.
    Whole { number: u32 },
}

pub(super) struct Entry<'e> {
    bug: &'e Bug<'e>,
    names: Names<'e>,
    detail: Detail,
    style: Style,
    /// The clearest failure of the bug.
    test: &'e Test,
    found: &'e Found,
    run: &'e Kept,
}

impl<'e> Entry<'e> {
    pub(super) fn new(bug: &'e Bug<'e>, names: Names<'e>, detail: Detail, style: Style) -> Entry<'e> {
        let (test, found) = bug.first();
        Entry { bug, names, detail, style, test, found, run: &found.run }
    }

    /// Writes the entry: what has failed, the steps that led there, and what to do next.
    pub(super) fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let headline = of_entry(self.test, self.found).to_string();
        // The digest has the steps that led to the finding.
        let mut digest = self.digest(&headline);

        // The top and the bottom are prepared first, because the steps get only the lines that those leave.
        let mut top = Vec::new();
        writeln!(top, "{}", Escaped(&headline))?;
        match &digest {
            Some(digest) => digest.write_title(&mut top, self.style)?,
            None => self.write_message(&headline, &mut top)?,
        }
        self.write_tests(&headline, &mut top)?;
        self.write_conditions(&mut top)?;

        let mut bottom = Vec::new();
        self.write_advice(&mut bottom)?;
        self.write_number(&mut bottom)?;
        self.write_commands(&mut bottom)?;

        out.write_all(&top)?;
        if let Some(digest) = &mut digest {
            if self.detail == Detail::Short {
                // One more line may have to say what was left out.
                digest.room = MAX_LINES.saturating_sub(count_lines(&top) + count_lines(&bottom) + 1);
            }
            let left_out = digest.write(out, self.style)?;
            self.write_left_out(left_out, out)?;
        }
        if self.has_steps() {
            super::run::write_unexplained(&self.found.results, &self.run.folder, self.style, out)?;
        }
        out.write_all(&bottom)?;
        writeln!(out)
    }

    /// Returns the choice that decides the failure, unless the failed request says more.
    fn deciding(&self) -> Option<&'e Cause> {
        if is_named_by_request(self.test, self.run) { None } else { self.run.verdict.deciding.as_ref() }
    }

    /// Whether the headline names the finding, because that says more than the deciding choice.
    fn is_named_by_finding(&self) -> bool {
        is_named_by_finding(self.test, self.run)
    }

    /// Whether the entry shows the steps that led to the failure. A failed assertion whose deciding choice is known needs none,
    /// unless a replay has recorded its values.
    fn has_steps(&self) -> bool {
        if self.detail == Detail::Headline {
            return false;
        }
        let is_explained_by_choice = !self.is_named_by_finding() && self.deciding().is_some();
        let has_recorded_values = self.found.results.provenance().is_some();
        has_recorded_values || !is_explained_by_choice
    }

    /// Returns the steps of the finding, if the entry shows any. They do not repeat what the `headline` says.
    fn digest<'d>(&'d self, headline: &'d str) -> Option<Digest<'d>> {
        if self.has_steps() { self.found.results.digest(&self.run.verdict, headline) } else { None }
    }

    /// Writes the message of the failure, unless the `headline` already has it.
    fn write_message(&self, headline: &str, out: &mut dyn Write) -> io::Result<()> {
        // The headline may have more of a long message.
        let is_said = headline.contains(message(self.run, MAX_NAME).trim_end_matches('…'));
        if is_said { Ok(()) } else { writeln!(out, "  {}", title(self.run)) }
    }

    /// Writes a line for each failure of the bug: its test, how often that fails, and its finding. Nothing is said twice.
    fn write_tests(&self, headline: &str, out: &mut dyn Write) -> io::Result<()> {
        let failures = &self.bug.failures;
        let most = if matches!(self.detail, Detail::Whole { .. }) { usize::MAX } else { MAX_TESTS };
        let mut already_said = vec![headline.to_owned()];
        let mut previous_test = None;
        for (test, found) in failures.iter().take(most) {
            let cause = found.run.verdict.cause();
            let other_number = self.other_number(found);
            if previous_test == Some(&test.id) {
                writeln!(out, "  it also shows there as {}{other_number}", Escaped(cause))?;
                continue;
            }
            previous_test = Some(&test.id);

            write!(out, "  {}", self.names.of(&test.id))?;
            let counts = counts(test, found);
            if !headline.starts_with(&counts) {
                write!(out, " ({counts})")?;
            }
            // If the cause is a write that a loss of power has undone, the finding is only one of its consequences.
            let is_consequence = found.run.verdict.lost_write().is_some();
            let is_said = already_said.iter().any(|text| text.contains(&cause));
            if !is_consequence && !is_said {
                write!(out, ": {}", Escaped(&cause))?;
                already_said.push(cause);
            }
            writeln!(out, "{other_number}")?;
        }
        if failures.len() > most {
            writeln!(out, "  and {} (see --format json)", plural((failures.len() - most) as u64, "more failure"))?;
        }
        if !self.bug.included.is_empty() {
            writeln!(out, "  the same finding comes with {}", self.names.count_others(&self.bug.included))?;
            writeln!(out, "    {}", quote_one(&self.bug.included))?;
        }
        Ok(())
    }

    /// Returns the end of the line of a failure that only resembles the first one, and so has a number of its own.
    fn other_number(&self, found: &Found) -> String {
        match (self.bug.similar_with(found), self.detail) {
            (None, _) => String::new(),
            // The list has not given the report its numbers yet.
            (Some(_), Detail::Whole { .. }) => "; this may be another defect".into(),
            (Some(similar), _) => format!("; this may be another defect, bug {}", similar.number),
        }
    }

    /// Writes what the failure needs: a choice, delays, or the steps of a scenario.
    fn write_conditions(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.run.verdict.provocation.did_not_repeat {
            writeln!(
                out,
                "  A second run of this scenario did not fail in this way, so it was not shortened, and its replay may pass."
            )?;
        } else if self.run.verdict.is_unexamined() {
            writeln!(
                out,
                "  The search ended before it had examined this scenario, so it may be too long or lack its cause. Search again."
            )?;
        }
        // The headline then says what happened to the failed request, which says more than the choice.
        if is_named_by_request(self.test, self.run) {
            return Ok(());
        }
        let Verdict { deciding, provocation, .. } = &self.run.verdict;
        // If the headline does not name the finding, it already names the choice.
        if self.is_named_by_finding()
            && let Some(choice) = deciding
        {
            writeln!(out, "  {}: {}", choice.kind.label(), Escaped(clip(&choice.text, MAX_MESSAGE)))?;
        }

        let is_scenario = provocation.outline.is_some();
        let is_explained = self.run.verdict.is_proved() || deciding.is_some() || is_scenario;
        // A deciding choice already describes one injection, so the list is needed only if the failure has more.
        let described_injections = if deciding.is_some() { 1 } else { 0 };
        if is_scenario || provocation.needed > described_injections {
            // Faults are no condition of a bug that other runs have without any.
            let happens_without_faults = matches!(self.bug.group(), Some(Group::FailsTest | Group::BreaksRule));
            let has_needless_faults = provocation.has_faults && happens_without_faults;
            let role = if is_explained && !has_needless_faults { Role::Cause } else { Role::Unknown };
            provocation::write_conditions(provocation, role, "  ", out)?;
        }
        if provocation.lacked_time && !is_explained {
            writeln!(
                out,
                "  The time ran out before the cause was found. Search this test alone, with a longer --for."
            )?;
        }
        Ok(())
    }

    /// Writes how many steps and statements did not fit into the entry, and the command that shows them.
    fn write_left_out(&self, left_out: LeftOut, out: &mut dyn Write) -> io::Result<()> {
        let steps = left_out.steps as u64;
        let statements = left_out.statements as u64;
        if steps + statements == 0 {
            return Ok(());
        }
        if let Some(number) = self.listed_number() {
            return writeln!(out, "  {}: peerscope bugs {number}", plural(steps + statements, "more step"));
        }

        let folder = quoted(&self.run.folder);
        let mut parts = Vec::new();
        if steps > 0 {
            parts.push(format!("{}: peerscope check {folder}", plural(steps, "more step")));
        }
        if statements > 0 {
            parts.push(format!("{}: peerscope why {folder}", plural(statements, "more statement")));
        }
        writeln!(out, "  {}", parts.join("; "))
    }

    /// Writes the remedy for the deciding choice, if the headline names that choice.
    fn write_advice(&self, out: &mut dyn Write) -> io::Result<()> {
        match self.deciding() {
            Some(cause) if !cause.remedy.is_empty() && !self.is_named_by_finding() => {
                writeln!(out, "  fix: {}", Escaped(&cause.remedy))
            }
            _ => Ok(()),
        }
    }

    /// Writes the number of the bug and, in a lab, what it does to the course's tests.
    fn write_number(&self, out: &mut dyn Write) -> io::Result<()> {
        write!(out, "  This is bug {}.", self.listed_number().unwrap_or(self.bug.number))?;
        if let Some(impact) = &self.bug.impact {
            write!(out, " {}", Escaped(clip(&impact.sentence, MAX_REASON)))?;
        }
        writeln!(out)
    }

    /// Writes where the output is, and the commands that replay the failure and show more of it.
    fn write_commands(&self, out: &mut dyn Write) -> io::Result<()> {
        let (_, line) = self.run.verdict.finding();
        let has_choice_and_line = self.deciding().is_some() && line.is_some();
        // A framework such as Ginkgo, or a panic hook, prints its message itself, so the trace lacks that.
        let needs_output = !self.is_named_by_finding() && !has_choice_and_line;
        let output = self.run.folder.join(OUTPUT);
        if needs_output && output.is_file() {
            writeln!(out, "  output: {}", quoted(output))?;
        }
        if let Some(replay) = &self.run.verdict.replay {
            replay.write(out, "  ")?;
        }
        writeln!(out, "  next: peerscope view {}", self.name_of_run())?;
        if self.detail == Detail::Headline {
            return Ok(());
        }
        self.questions().write("        ", out)?;
        if let Some(name) = self.detector_without_advice() {
            writeln!(out, "        peerscope explain {name}")?;
        }
        Ok(())
    }

    /// Returns the name of the detector, if the run does not show which advice applies. `explain` lists its common causes.
    fn detector_without_advice(&self) -> Option<&'static str> {
        let (report, index) = self.found.finding()?;
        let finding = &report.findings[index];
        let detector = registry::find(finding.detector)?.name;
        // These two report any failed assertion or panic, so `explain` has nothing specific to say.
        let is_generic = detector == TEST_FAILED || detector == TASK_PANICKED;
        if finding.fix.is_empty() && !is_generic { Some(detector) } else { None }
    }

    /// Returns the commands that ask about the failed run. They replay it, so a run in real time has none.
    fn questions(&self) -> Next {
        if !self.run.is_simulated {
            return Next::default();
        }
        self.found.results.next_for(&self.run.verdict, &self.name_of_run())
    }

    /// Returns the argument by which other commands find the failed run.
    fn name_of_run(&self) -> String {
        self.listed_number().map_or_else(|| quoted(&self.run.folder), |number| number.to_string())
    }

    /// Returns the number of the bug in the project's list. It has none if that list could not be updated.
    fn listed_number(&self) -> Option<u32> {
        match self.detail {
            Detail::Whole { number } => Some(number),
            Detail::Headline | Detail::Short => self.found.number,
        }
    }
}

fn count_lines(text: &[u8]) -> usize {
    text.iter().filter(|byte| **byte == b'\n').count()
}
