//! The entry of one bug in the text report of a search: its headline, its steps, and what to run next.

use std::io::{self, Write};

use peerscope_report::report::digest::{Digest, LeftOut};
use peerscope_run::captured::OUTPUT;

use super::names::Names;
use crate::Verdict;
use crate::detect::registry;
use crate::diagnose::finding::{TASK_PANICKED, TEST_FAILED};
use crate::report::Style;
use crate::report::escape::{Escaped, clip, quoted};
use crate::report::twin::Cause;
use crate::results::run::next::Next;
use crate::results::search::grouping::Bug;
use crate::results::search::headline::{counts, is_named_by_finding, is_named_by_request, plural, title, with_cause};
use crate::results::search::{Found, Kept, Test};

/// An entry fits on a small screen, unless what is essential needs more.
const MAX_LINES: usize = 30;
/// How many of a bug's tests a short entry names.
const MAX_TESTS: usize = 2;

/// How much an entry says.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// Its first lines, and the replay, which prints the rest.
    Headline,
    /// What fits into [`MAX_LINES`].
    Short,
    /// Every test and every step, for `peerscope bugs N`.
    Whole,
}

pub struct Entry<'e> {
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
    pub fn new(bug: &'e Bug<'e>, names: Names<'e>, detail: Detail, style: Style) -> Entry<'e> {
        let (test, found) = bug.first();
        Entry { bug, names, detail, style, test, found, run: &found.run }
    }

    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let headline = with_cause(self.test, self.run);
        let mut digest = self.digest(&headline);

        let mut top = Vec::new();
        writeln!(top, "{}", Escaped(&headline))?;
        match &digest {
            Some(digest) => digest.write_title(&mut top, self.style)?,
            None => self.write_message(&mut top, &headline)?,
        }
        self.write_tests(&mut top, &headline)?;
        self.write_conditions(&mut top)?;
        out.write_all(&top)?;

        let mut bottom = Vec::new();
        self.write_advice(&mut bottom)?;
        self.write_number(&mut bottom)?;
        self.write_commands(&mut bottom)?;

        if let Some(digest) = &mut digest {
            if self.detail == Detail::Short {
                // One more line may have to say what was left out.
                digest.room = MAX_LINES.saturating_sub(count_lines(&top) + count_lines(&bottom) + 1);
            }
            let left_out = digest.write(out, self.style)?;
            self.write_left_out(out, left_out)?;
        }
        if self.has_steps() {
            super::run::write_unexplained(&self.found.results, self.style, out, &self.run.folder)?;
        }
        out.write_all(&bottom)?;
        writeln!(out)
    }

    /// The choice that decides the failure, unless the failed request says more.
    fn deciding(&self) -> Option<&'e Cause> {
        self.run.verdict.deciding.as_ref().filter(|_| !is_named_by_request(self.test, self.run))
    }

    fn is_proved(&self) -> bool {
        is_named_by_finding(self.test, self.run)
    }

    /// A failed assertion whose deciding choice is known needs no steps.
    fn has_steps(&self) -> bool {
        let needs_steps = self.is_proved() || self.deciding().is_none() || self.found.results.story().is_some();
        needs_steps && self.detail != Detail::Headline
    }

    fn digest<'d>(&self, said: &'d str) -> Option<Digest<'d>>
    where
        'e: 'd,
    {
        self.found.results.digest(&self.run.verdict, said).filter(|_| self.has_steps())
    }

    fn write_message(&self, out: &mut dyn Write, headline: &str) -> io::Result<()> {
        let title = title(self.run);
        let message = title.split_once(": ").map_or(&*title, |(_, message)| message);
        if headline.contains(message) { Ok(()) } else { writeln!(out, "  {title}") }
    }

    fn write_tests(&self, out: &mut dyn Write, headline: &str) -> io::Result<()> {
        let most = if self.detail == Detail::Whole { usize::MAX } else { MAX_TESTS };
        let mut named = vec![headline.to_owned()];
        let mut previous = None;
        for (test, found) in self.bug.failures.iter().take(most) {
            let cause = found.run.verdict.cause();
            if previous.replace(&test.id) == Some(&test.id) {
                writeln!(out, "  it also shows there as {}", Escaped(cause))?;
                continue;
            }
            write!(out, "  {}", self.names.of(&test.id))?;
            let counts = counts(test, found);
            if !headline.starts_with(&counts) {
                write!(out, " ({counts})")?;
            }
            // What follows from a lost write is among its consequences.
            let is_consequence = found.run.verdict.lost_write().is_some();
            if !is_consequence && !named.iter().any(|text| text.contains(&cause)) {
                write!(out, ": {}", Escaped(&cause))?;
                named.push(cause);
            }
            writeln!(out)?;
        }
        match self.bug.failures.len().saturating_sub(most) {
            0 => Ok(()),
            more => writeln!(out, "  and {} (see --format json)", plural(more as u64, "more failure")),
        }
    }

    /// Writes what the failure needs: a choice, delays, or the steps of a scenario.
    fn write_conditions(&self, out: &mut dyn Write) -> io::Result<()> {
        if is_named_by_request(self.test, self.run) {
            return Ok(());
        }
        let Verdict { deciding, provocation, .. } = &self.run.verdict;
        // Otherwise the choice is the headline.
        if let Some(cause) = deciding.as_ref().filter(|_| self.is_proved()) {
            writeln!(out, "  {}: {}", cause.kind.label(), Escaped(clip(&cause.text, 600)))?;
        }
        let is_scenario = provocation.story.is_some();
        let is_explained = self.run.verdict.is_proved() || deciding.is_some() || is_scenario;
        let named_by_choice = usize::from(deciding.is_some());
        if provocation.needed > named_by_choice || is_scenario {
            provocation.write_conditions(out, "  ", is_explained)?;
        }
        if provocation.lacked_time && !is_explained {
            writeln!(
                out,
                "  The time ran out before the cause was found. Search this test alone, with a longer --for."
            )?;
        }
        Ok(())
    }

    fn write_left_out(&self, out: &mut dyn Write, LeftOut { steps, statements }: LeftOut) -> io::Result<()> {
        let folder = quoted(&self.run.folder);
        let mut parts = Vec::new();
        for (count, noun, command) in [(steps, "more step", "check"), (statements, "more statement", "why")] {
            if count > 0 {
                parts.push(format!("{}: peerscope {command} {folder}", plural(count as u64, noun)));
            }
        }
        match self.listed_number() {
            _ if parts.is_empty() => Ok(()),
            Some(number) => {
                writeln!(out, "  {}: peerscope bugs {number}", plural((steps + statements) as u64, "more step"))
            }
            None => writeln!(out, "  {}", parts.join("; ")),
        }
    }

    fn write_advice(&self, out: &mut dyn Write) -> io::Result<()> {
        match self.deciding() {
            Some(cause) if !cause.remedy.is_empty() && !self.is_proved() => {
                writeln!(out, "  fix: {}", Escaped(&cause.remedy))
            }
            _ => Ok(()),
        }
    }

    fn write_number(&self, out: &mut dyn Write) -> io::Result<()> {
        write!(out, "  This is bug {}.", self.bug.number)?;
        if let Some(impact) = &self.bug.impact {
            write!(out, " {}", Escaped(clip(&impact.sentence, 300)))?;
        }
        writeln!(out)
    }

    fn write_commands(&self, out: &mut dyn Write) -> io::Result<()> {
        let line = self.run.verdict.root_cause().and_then(|cause| cause.finding().1);
        // A framework such as Ginkgo, or a panic hook, prints its message itself, so the trace lacks that.
        let needs_output = !self.is_proved() && (self.deciding().is_none() || line.is_none());
        let output = self.run.folder.join(OUTPUT);
        if needs_output && output.is_file() {
            writeln!(out, "  output: {}", quoted(output))?;
        }
        if let Some(replay) = &self.run.verdict.replay {
            replay.write(out, "  ")?;
        }
        writeln!(out, "  next: peerscope view {}", quoted(&self.run.folder))?;
        if self.detail == Detail::Headline {
            return Ok(());
        }
        self.questions().write(out, "        ")?;
        match self.detector_without_advice() {
            Some(name) => writeln!(out, "        peerscope explain {name}"),
            None => Ok(()),
        }
    }

    /// If the run does not show which advice applies, `explain` lists the common causes.
    fn detector_without_advice(&self) -> Option<&'static str> {
        let (report, index) = self.found.results.finding(self.run.verdict.root_cause()?)?;
        let finding = &report.findings[index];
        let detector = registry::find(finding.detector)?.name;
        (finding.fix.is_empty() && detector != TEST_FAILED && detector != TASK_PANICKED).then_some(detector)
    }

    fn questions(&self) -> Next {
        if !self.run.is_simulated {
            return Next::default();
        }
        let run = self.listed_number().map_or_else(|| quoted(&self.run.folder), |number| number.to_string());
        self.found.results.next_for(&self.run.verdict, &run)
    }

    /// A search with a seed numbers its bugs from 1, and the same number can mean another bug to other commands.
    fn listed_number(&self) -> Option<u32> {
        let is_listed = self.detail == Detail::Whole || self.found.number.is_some();
        is_listed.then_some(self.bug.number)
    }
}

fn count_lines(text: &[u8]) -> usize {
    text.iter().filter(|byte| **byte == b'\n').count()
}
