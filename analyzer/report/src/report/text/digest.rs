//! The body of one bug in the report of a search: its steps, its consequences and its advice, in a few lines.
//!
//! The caller has written the headline. Each fact becomes a part with a priority. `room` then drops the least important
//! parts until the rest fits, and the caller says where the whole is.

mod relatives;
mod room;
#[cfg(test)]
mod tests;

use std::io::{self, Write};

use peerscope_detect::finding::{Severity, TEST_FAILED};
use peerscope_trace::text::enumerate;

use self::relatives::Relatives;
use self::room::{Link, Parts, Priority};
use super::steps::{EventNumbers, Steps, stamp};
use super::{MAX_TITLE, UNLINKED, WIDTH, finding, has_proven_error};
use crate::report::escape::clip;
use crate::report::provenance::{Place, Provenance, is_symptom};
use crate::report::style::{Ink, Style};
use crate::report::{FindingNote, Group, Report};

const INDENT: usize = 2;
/// How many findings one line names.
const MAX_NAMED: usize = 3;
/// A headline may have cut a long sentence. Its start is enough to recognize it.
const RECOGNIZED_BY: usize = 120;

/// What to write about one bug.
pub struct Digest<'a> {
    /// The report of its run.
    pub report: &'a Report,
    /// The index of its finding there.
    pub finding: usize,
    /// The statements that led to it.
    pub provenance: Option<&'a Provenance>,
    /// What the caller has written about it. The digest does not repeat that.
    pub said: &'a str,
    /// Whether to name the other findings of the run. The caller may have entries of their own for them.
    pub names_others: bool,
    /// The most lines to write. What is essential is written even if it needs more.
    pub room: usize,
}

/// What a digest had no room for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeftOut {
    /// The number of witnesses.
    pub steps: usize,
    /// The number of places of its provenance.
    pub statements: usize,
}

impl Digest<'_> {
    /// Writes the sentence that states the bug, unless the caller has said it.
    pub fn write_title(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let groups = self.report.groups();
        let mut parts = Parts::new(style);
        let note = &self.report.findings[self.finding];
        // A finding that follows its cause has its title beside its steps.
        let comes_first = self.bug(&groups).first().is_none_or(|first| first.occurrences.contains(&self.finding));
        if comes_first && self.leading(&groups).is_none() && self.is_new(note.message()) {
            let title = clip(&note.title, MAX_TITLE);
            parts.add(Priority::Essential, |pen| pen.paragraph(Ink::Strong, INDENT, WIDTH, &title))?;
        }
        parts.write(out, usize::MAX).map(drop)
    }

    /// Writes what follows the title.
    pub fn write(&self, out: &mut dyn Write, style: Style) -> io::Result<LeftOut> {
        let groups = self.report.groups();
        let bug = self.bug(&groups);
        let own = bug.iter().position(|group| group.occurrences.contains(&self.finding)).unwrap_or(0);
        let note = &self.report.findings[self.finding];
        let mut parts = Parts::new(style);

        let cause = bug.first().filter(|_| own > 0).map(|group| &self.report.findings[group.shown]);
        if let Some(cause) = cause {
            let label = if cause.severity == Severity::Error { "caused by" } else { "possibly caused by" };
            self.add_heading(&mut parts, label, cause)?;
            self.add_steps(&mut parts, cause)?;
            self.add_heading(&mut parts, "then", note)?;
        }
        let leading = self.leading(&groups);
        if let Some(first) = leading.map(|group| &self.report.findings[group.shown]) {
            self.add_heading(&mut parts, "first", first)?;
            self.add_steps(&mut parts, first)?;
            self.add_heading(&mut parts, &format!("{UNLINKED},"), note)?;
        }
        // A failed assertion that follows its cause has nothing to add to its message.
        if cause.is_none() || note.detector != TEST_FAILED {
            self.add_steps(&mut parts, note)?;
        }
        if let Some(provenance) = self.provenance {
            self.add_provenance(&mut parts, provenance)?;
        }
        if let Some(own) = bug.get(own) {
            let relatives = Relatives::of(self.report, &groups, own, leading.unwrap_or(&bug[0]));
            self.add_consequences(&mut parts, &relatives.consequences, has_proven_error(self.report, bug))?;
            self.add_others(&mut parts, relatives)?;
        }
        // The advice for a proven cause covers its consequences.
        let advised = cause.filter(|it| it.severity == Severity::Error || finding::advice(note).is_none());
        self.add_advice(&mut parts, advised.unwrap_or(note))?;
        parts.write(out, self.room)
    }

    fn add_advice(&self, parts: &mut Parts, note: &FindingNote) -> io::Result<()> {
        // What is known about a failure without a cause may be the headline.
        let is_said = note.is_cause_unknown() && finding::advice(note).is_some_and(|fact| !self.is_new(fact));
        if is_said {
            return parts.add(Priority::Essential, |pen| pen.paragraph(Ink::Plain, INDENT, WIDTH, "cause unknown"));
        }
        parts.add(Priority::Essential, |pen| finding::fix(pen, note, INDENT))
    }

    /// Returns the findings that belong together, beginning with the one that leads.
    fn bug<'g>(&self, groups: &'g [Group]) -> &'g [Group] {
        let has_it = |group: &Group| group.occurrences.contains(&self.finding);
        let mut bugs = groups.chunk_by(|_, next| next.depth > 0);
        let Some(bug) = bugs.find(|bug| bug.iter().any(has_it)) else { return &[] };
        let root = &self.report.findings[bug[0].shown];
        // An error above a proven error is a bug with an entry of its own.
        if root.severity == Severity::Error && !is_symptom(&self.report.findings[self.finding]) {
            let own = bug.iter().position(has_it).unwrap_or(0);
            let consequences = bug[own + 1..].iter().take_while(|group| group.depth > bug[own].depth).count();
            return &bug[own..=own + consequences];
        }
        bug
    }

    /// Returns the finding that goes before its own, if that is a failure which nothing explains.
    fn leading<'g>(&self, groups: &'g [Group]) -> Option<&'g Group> {
        let note = &self.report.findings[self.finding];
        let is_unexplained = note.detector == TEST_FAILED && note.caused_by.is_empty();
        if is_unexplained && self.names_others { groups.iter().find(|group| group.precedes_failure) } else { None }
    }

    fn is_new(&self, sentence: &str) -> bool {
        let start = String::from_iter(sentence.lines().next().unwrap_or_default().chars().take(RECOGNIZED_BY));
        !self.said.contains(&start)
    }

    fn add_heading(&self, parts: &mut Parts, label: &str, note: &FindingNote) -> io::Result<()> {
        let name = named(note);
        let text = match (self.is_new(&name), self.is_new(note.message())) {
            (true, true) => format!("{label} {name}: {}", note.title),
            (true, false) => format!("{label} {name}:"),
            (false, true) => format!("{label} {}", note.title),
            (false, false) => return Ok(()),
        };
        parts.add(Priority::Essential, |pen| pen.hanging(Ink::Strong, INDENT, WIDTH, &clip(&text, MAX_TITLE)))
    }

    fn add_steps(&self, parts: &mut Parts, note: &FindingNote) -> io::Result<()> {
        let steps = Steps::new(self.report, &note.witnesses, INDENT, EventNumbers::Hidden);
        let Some(last) = note.witnesses.len().checked_sub(1) else { return Ok(()) };
        let blamed = note.witnesses.iter().rposition(|witness| witness.is_responsible).unwrap_or(last);
        // The events before a failure of unknown cause say less than the statements that led to it.
        let has_places = self.provenance.is_some_and(|provenance| !provenance.is_empty());
        let are_context = has_places && note.detector == TEST_FAILED;

        for (index, witness) in note.witnesses.iter().enumerate() {
            // The first step sets the scene, so it ranks with the neighbors of the blamed one.
            let distance = if index == 0 { 1 } else { index.abs_diff(blamed) };
            let (step, quote) = if index == blamed {
                (Priority::Essential, Priority::Essential)
            } else if are_context {
                (Priority::Nearby(distance), Priority::Quote(distance))
            } else {
                (Priority::Step(distance, Link::Direct), Priority::Quote(distance))
            };
            parts.add(Priority::LeadUp, |pen| steps.write_lead_up(pen, index))?;
            if index == blamed && note.detector == TEST_FAILED && witness.text.contains(note.message()) {
                // The title has the message already.
                parts.add(step, |pen| {
                    let at = witness.src.as_deref().map(|src| format!(" at {}", clip(src, 120))).unwrap_or_default();
                    let time = stamp(self.report, witness.ts, witness.sim);
                    pen.line(Ink::Plain, format_args!("{:INDENT$}the test fails{at}, after {time}", ""))
                })?;
                continue;
            }
            parts.add_witness(step, |pen| steps.write_step(pen, index))?;
            // The blamed line is quoted at the blamed step, which is never dropped.
            let quoted = Vec::from_iter((0..index).chain([blamed]).filter(|_| index != blamed));
            parts.add(quote, |pen| steps.write_quote(pen, index, &quoted))?;
            parts.add(quote, |pen| steps.write_calls(pen, index, &quoted))?;
        }
        let counts = if are_context { Priority::Nearby(0) } else { Priority::Step(0, Link::Direct) };
        parts.add(counts, |pen| crate::report::counts::write(pen, note, INDENT))
    }

    fn add_provenance(&self, parts: &mut Parts, provenance: &Provenance) -> io::Result<()> {
        let line = |parts: &mut Parts, priority: Priority, ink: Ink, text: &str| {
            parts.add(priority, |pen| pen.hanging(ink, INDENT, WIDTH, &clip(text, MAX_TITLE)))
        };
        let title = &self.report.findings[self.finding].title;
        let request = provenance.request.as_deref().filter(|request| request != title && self.is_new(request));
        match request {
            Some(request) => line(parts, Priority::Essential, Ink::Strong, request)?,
            None if provenance.places.is_empty() => {}
            None => line(parts, Priority::Step(0, Link::Direct), Ink::Strong, "values from a replay of this run:")?,
        }
        let ranked = provenance.places.iter().map(|place| (place.rank, place));
        add_places(parts, prioritize(ranked, Link::Direct))?;
        if let Some(health) = &provenance.raft {
            line(parts, Priority::Step(1, Link::Direct), Ink::Faint, health)?;
        }
        for message in &provenance.log {
            line(parts, Priority::LeadUp, Ink::Faint, &format!("last logged: {message}"))?;
        }
        if provenance.incomplete {
            line(parts, Priority::Essential, Ink::Faint, Provenance::INCOMPLETE)?;
        }
        if let Some(stall) = &provenance.stall {
            let places = prioritize_stall(&stall.places, &provenance.places);
            let heading = places.iter().map(|(priority, _)| *priority).min().unwrap_or(Priority::Essential);
            line(parts, heading, Ink::Strong, &format!("stall: {}", stall.summary))?;
            add_places(parts, places)?;
        }
        Ok(())
    }

    /// Names what the finding has led to. A failed test is quoted, because the reader knows its message.
    fn add_consequences(&self, parts: &mut Parts, notes: &[&FindingNote], is_proven: bool) -> io::Result<()> {
        let (failures, others): (Vec<_>, Vec<_>) = notes.iter().copied().partition(|note| note.detector == TEST_FAILED);
        let label = if is_proven { "which led to" } else { "which may have led to" };
        let failure = failures.first().map(|note| format!("{}: {}", named(note), note.message()));
        let text = match (names(&others), failure) {
            (Some(others), Some(failure)) => format!("{label} {others}, and then {failure}"),
            (Some(only), None) | (None, Some(only)) => format!("{label} {only}"),
            (None, None) => return Ok(()),
        };
        parts.add(Priority::Essential, |pen| pen.hanging(Ink::Plain, INDENT, WIDTH, &clip(&text, MAX_TITLE)))
    }

    /// Names the other errors and warnings of the run.
    fn add_others(&self, parts: &mut Parts, Relatives { linked, mut unlinked, .. }: Relatives<'_>) -> io::Result<()> {
        unlinked.retain(|note| self.names_others && note.severity != Severity::Info);
        let (failures, mut others): (Vec<_>, Vec<_>) = unlinked.into_iter().partition(|it| it.detector == TEST_FAILED);
        others.sort_by_key(|note| note.severity);
        let failure = failures.first().filter(|note| self.is_new(note.message()));
        let lines = [
            names(&linked).map(|names| format!("also in this chain of causes: {names}")),
            failure.map(|note| format!("with no proven link to this, {}", note.title)),
            names(&others).map(|names| format!("also found in this run, with no proven link to this: {names}")),
        ];
        for line in lines.into_iter().flatten() {
            parts.add(Priority::Essential, |pen| pen.hanging(Ink::Faint, INDENT, WIDTH, &clip(&line, MAX_TITLE)))?;
        }
        Ok(())
    }
}

fn add_places(parts: &mut Parts, places: Vec<(Priority, &Place)>) -> io::Result<()> {
    places.into_iter().try_for_each(|(priority, place)| parts.add_place(priority, |pen| place.write(pen)))
}

/// Gives each place the priority of its rank.
fn prioritize<'p>(places: impl Iterator<Item = (usize, &'p Place)>, link: Link) -> Vec<(Priority, &'p Place)> {
    let mut prioritized = Vec::new();
    let mut has_line_of_test = false;
    for (rank, place) in places {
        // One line of the test shows the reader what it was doing, however far that is from the failure.
        let is_first_of_test = place.src.contains("_test.go:") && !has_line_of_test;
        has_line_of_test |= is_first_of_test;
        let rank = if is_first_of_test { rank.min(1) } else { rank };
        let priority = if rank == 0 { Priority::Essential } else { Priority::Step(rank, link) };
        prioritized.push((priority, place));
    }
    prioritized
}

/// The same for the lines of a `stall`. One that the `values` above it show about as soon must not displace a new line.
fn prioritize_stall<'p>(stall: &'p [Place], values: &[Place]) -> Vec<(Priority, &'p Place)> {
    let mut places = prioritize(stall.iter().enumerate(), Link::Stall);
    for (rank, (priority, place)) in places.iter_mut().enumerate() {
        let is_repeated = values.iter().any(|above| above.src == place.src && above.rank <= rank + 1);
        if is_repeated {
            *priority = Priority::Repeated;
        }
    }
    places
}

/// Returns `double-vote at raft.go:88`.
fn named(note: &FindingNote) -> String {
    match note.src() {
        Some(src) => format!("{} at {}", note.detector, clip(src, 120)),
        None => note.detector.into(),
    }
}

/// Names the first few of `notes`, and counts the rest.
fn names(notes: &[&FindingNote]) -> Option<String> {
    let mut names = Vec::from_iter(notes.iter().take(MAX_NAMED).map(|note| named(note)));
    if notes.len() > MAX_NAMED {
        names.push(format!("{} more", notes.len() - MAX_NAMED));
    }
    (!names.is_empty()).then(|| enumerate(&names))
}
