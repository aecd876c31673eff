//! Collects the problems that the JSON Lines reader finds, such as invalid lines and missing fields.
//!
//! Repeated problems are summarized as a count and a first line number, so the report stays short however many lines
//! are affected.

use std::collections::BTreeMap;

use super::lines::Place;
use crate::value::Value;
use crate::vocabulary::Kind;
use crate::wire::{Problem, ProblemKind, damage};

/// The number of skipped lines that are reported individually. Further ones are only counted.
const DETAILED_LINES: usize = 20;

/// A description and its remedy.
type Advice = (String, String);

/// Collects the problems to report.
#[derive(Default)]
pub(super) struct Troubles {
    lines: Vec<Problem>,
    more_lines: Option<Tally>,
    without_ts: Option<Tally>,
    backwards: Option<Tally>,
    guessed_unit: Option<Tally>,
    /// By kind and field: the first occurrence's description and remedy.
    ambiguous: BTreeMap<(Kind, &'static str), (Tally, Advice)>,
    unexpected: Vec<(&'static str, String, Option<Tally>)>,
}

/// The number of occurrences of a problem, and the position of the first.
#[derive(Clone, Copy)]
struct Tally {
    first: Place,
    count: u64,
}

impl Tally {
    fn add(tally: &mut Option<Tally>, place: Place) {
        tally.get_or_insert(Tally { first: place, count: 0 }).count += 1;
    }
}

impl Troubles {
    /// Reports that the line at `place` was skipped.
    #[cold]
    pub(super) fn line(&mut self, kind: ProblemKind, place: Place, why: String) {
        // Always report a truncated last line, because it shows that the file is incomplete.
        if self.lines.len() >= DETAILED_LINES && kind != ProblemKind::CutOff {
            return Tally::add(&mut self.more_lines, place);
        }
        let detail = format!("line {} {why}; skipped", place.number);
        self.lines.push(Problem { kind, offset: place.offset, detail });
    }

    /// Reports that the meaning of `field` is unclear. `why` returns a description and a remedy.
    pub(super) fn ambiguous(
        &mut self,
        kind: Kind,
        field: &'static str,
        place: Place,
        why: impl FnOnce() -> (String, String),
    ) {
        self.ambiguous.entry((kind, field)).or_insert_with(|| (Tally { first: place, count: 0 }, why())).0.count += 1;
    }

    /// The value of [`crate::header::AMBIGUOUS`], if anything was ambiguous.
    pub(super) fn ambiguities(&self) -> Option<Value> {
        let entries = self.ambiguous.iter().map(|((kind, field), (Tally { first, count }, (what, remedy)))| {
            let more = if *count > 1 { format!(" and {} more", count - 1) } else { String::new() };
            let why = format!("line {}{more}: {what}; {remedy}", first.number);
            (format!("{} {field}", kind.name()), Value::Text(why))
        });
        (!self.ambiguous.is_empty()).then(|| Value::Map(entries.collect()))
    }

    /// Reports that the fractional `ts` at `place` was read as seconds.
    pub(super) fn guessed_unit(&mut self, place: Place) {
        Tally::add(&mut self.guessed_unit, place);
    }

    /// Reports that one of several runs has no end.
    pub(super) fn truncated_run(&mut self, run: u32) {
        if self.lines.len() < DETAILED_LINES {
            let detail = format!("run {run} of the file has no `process.end`");
            self.lines.push(Problem { kind: ProblemKind::CutOff, offset: 0, detail });
        }
    }

    /// Reports that the recorder has dropped this many events.
    pub(super) fn dropped(&mut self, events: u64) {
        self.lines.push(Problem { kind: ProblemKind::Lost, offset: 0, detail: damage::dropped(events) });
    }

    /// Reports that the event at `place` has no time.
    pub(super) fn without_ts(&mut self, place: Place) {
        Tally::add(&mut self.without_ts, place);
    }

    /// Reports that the event at `place` has an earlier time than its predecessor.
    pub(super) fn backwards(&mut self, place: Place) {
        Tally::add(&mut self.backwards, place);
    }

    /// Returns an id for the problem "`field` of `whose` has the wrong type". Only fields of the vocabulary get one, so
    /// there are few.
    pub(super) fn unexpected(&mut self, whose: &'static str, field: &str) -> u32 {
        let known = self.unexpected.iter().position(|(a, b, _)| *a == whose && b == field);
        known.unwrap_or_else(|| {
            self.unexpected.push((whose, field.to_owned(), None));
            self.unexpected.len() - 1
        }) as u32
    }

    /// Counts an occurrence of the problem `number` at `place`.
    pub(super) fn met_unexpected(&mut self, number: u32, place: Place) {
        Tally::add(&mut self.unexpected[number as usize].2, place);
    }

    /// Returns all problems, in file order.
    pub(super) fn into_problems(self) -> Vec<Problem> {
        let mut problems = self.lines;
        let mut report = |kind, tally: Option<Tally>, what: &dyn Fn(String) -> String| {
            if let Some(Tally { first, count }) = tally {
                let lines = match count {
                    1 => format!("line {}", first.number),
                    _ => format!("{count} lines (the first is line {})", first.number),
                };
                problems.push(Problem { kind, offset: first.offset, detail: what(lines) });
            }
        };
        report(ProblemKind::Corrupt, self.more_lines, &|lines| format!("also skipped {lines}"));
        report(ProblemKind::Unexpected, self.without_ts, &|lines| {
            format!("missing or invalid `ts` in {lines}; using the time of the previous event")
        });
        report(ProblemKind::Unexpected, self.backwards, &|lines| {
            format!("`ts` goes backwards in {lines}; using the time of the previous event")
        });
        report(ProblemKind::Unexpected, self.guessed_unit, &|lines| {
            format!(
                "`ts` has a fraction in {lines}; assuming seconds (set `unit` in the header to \"s\", \"ms\" or \"us\")"
            )
        });
        for (whose, field, tally) in self.unexpected {
            report(ProblemKind::Unexpected, tally, &|lines| {
                format!("`{field}` of {whose} has the wrong type in {lines}; kept as an untyped field")
            });
        }
        problems.sort_by_key(|problem| problem.offset);
        problems
    }
}
