//! Questions about a detailed replay, and the stories that answer them.

use std::io::{self, Write};
use std::path::Path;

use peerscope_format::vocabulary::Kind;
use serde::Serialize;

use super::links::{self, Links};
use super::log::Number;
use super::search::{Ask, DETOUR, Found, Search, Trail};
use super::{Replay, StepId, Value};
use crate::course;
use crate::detect::finding::{Class, Severity};
use crate::facts::Facts;
use crate::model::EventId;
use crate::report::escape::{Escaped, clip};
use crate::report::excerpt::Excerpts;
use crate::report::log::describe;
use crate::report::style::{Ink, Pen};
use crate::report::{Report, Style, duration};

/// How many places a story has, unless more are asked for.
pub const PLACES: usize = 12;
const MAX_VALUES: usize = 6;
const MAX_LOG_LINES: usize = 3;
const MAX_INDENT: usize = 6;
/// The cost of places that nothing connects with the failure.
const LAST_RESORT: u32 = 100 * DETOUR;

/// What a story starts from.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Question {
    /// The first violated invariant of a report, or else its failed assertion, panic or hang.
    Failure,
    /// The statement that recorded an event.
    Event(EventId),
    /// The last execution of a line (`file:line`), or why there was none. With a variable, only its value there.
    Line(String, Option<String>),
    /// The last value that was read or written under this name, such as `rf.commitIndex`.
    Variable(String),
}

/// A statement that ran, and what it saw.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Place {
    /// Its `file:line`.
    pub src: String,
    /// Its source line.
    pub excerpt: Option<String>,
    /// How many places lie between it and the question.
    pub depth: usize,
    /// Its time in the trace, in nanoseconds.
    pub ts: u64,
    /// The peer that ran it.
    pub peer: Option<String>,
    /// What it read and wrote.
    pub values: Vec<Value>,
    /// What else is known, such as how often a condition was false.
    pub notes: Vec<String>,
}

/// The statements that led to something. It states facts, and claims no cause.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Story {
    /// Each place follows the one that it explains.
    pub places: Vec<Place>,
    /// The program's last log messages.
    pub log: Vec<String>,
    /// Whether there are further places.
    pub continues: bool,
    /// Whether a value was last written before the recorded part of the run.
    pub incomplete: bool,
}

/// The event from which the story of a failure starts, and whether it is a symptom and not a broken rule.
pub fn start_of_failure(facts: &Facts<'_>, report: &Report) -> Option<(EventId, bool)> {
    let root = report.groups().first().map(|group| &report.findings[group.shown])?;
    let is_symptom = root.severity != Severity::Error
        || ["test-failed", "task-panicked"].contains(&root.detector)
        || root.class != Class::Happened;
    let witness = root.witnesses.iter().find(|it| it.is_responsible).or(root.witnesses.last());
    let trace = facts.trace();
    let panic = facts.panics().first().map(|it| it.said.unwrap_or(it.end));
    let failure = facts.failures().first().map(|it| it.event).into_iter().chain(panic).min();
    match is_symptom {
        true => Some((failure.unwrap_or(EventId((trace.len() as u32).checked_sub(1)?)), true)),
        false => Some((EventId(witness?.event), false)),
    }
}

impl Replay {
    /// Answers `question` with its nearest places, leaving out the first `places.start`.
    ///
    /// `facts` and `report` are of the replay's own trace. Source lines are quoted from below `root`.
    pub fn story(
        &self,
        (facts, report): (&Facts<'_>, &Report),
        question: &Question,
        places: std::ops::Range<usize>,
        root: Option<&Path>,
    ) -> Result<Story, String> {
        let (log, trace, is_lab) = (&self.log, facts.trace(), course::is_lab(facts.trace()));
        let is_tester = |src: &str| src.contains("_test.go:") || is_lab && course::is_tester_file(src);
        let mut search = Search::new(log, Links::new(log, trace), &is_tester);
        let moment = self.ask(&mut search, (facts, report), question)?;
        let mut found = search.run(places.end.saturating_add(1));
        let continues = found.len() > places.end;
        found.truncate(places.end);
        let mut excerpts = Excerpts::new(root);
        let place = |(index, depth): (usize, usize)| {
            let (Found { step, notes, .. }, links) = (&found[index], &search.links);
            let super::Step { src, ts, mut values, .. } = self.step(StepId(*step));
            values.truncate(MAX_VALUES);
            Place {
                excerpt: excerpts.line(&src),
                src,
                depth,
                ts,
                peer: links.peer(*step),
                values,
                notes: notes.clone(),
            }
        };
        let places = in_tree_order(&found).into_iter().filter(|(index, _)| places.contains(index)).map(place).collect();
        let end = log.get(moment.saturating_sub(1)).map_or(0, |record| record.events());
        let messages = trace.events_of(&[Kind::Log]).filter(|it| it.id().0 < end && !it.src().is_some_and(is_tester));
        let messages = Vec::from_iter(messages.filter_map(|event| Some(event).filter(|_| event.src().is_some())));
        let last = &messages[messages.len().saturating_sub(MAX_LOG_LINES)..];
        let log = last.iter().map(|message| clip(describe(*message).trim_end(), 200).into_owned()).collect();
        Ok(Story { places, log, continues, incomplete: search.is_cut_off })
    }

    /// The ranges of statements that another replay can leave out, so that its log reaches further back. They are in
    /// other packages than the tester and the first place in the user's code.
    #[doc(hidden)]
    pub fn unrelated_to(&self, story: &Story) -> Vec<(u32, u32)> {
        let Some(first) = story.places.iter().find(|place| !course::is_tester_file(&place.src)) else {
            return Vec::new();
        };
        let statements = Vec::from_iter(self.log.program.statements());
        let packages = statements.chunk_by(|one, other| one.1.package() == other.1.package());
        let has_run = |id| !self.log.steps_of_statement(id, 0..Number::MAX).is_empty();
        let others =
            packages.filter(|all| !all[0].1.package().is_empty() && all.iter().all(|it| it.1.src != first.src));
        others.filter(|all| all.iter().any(|it| has_run(it.0))).map(|all| (all[0].0, all[all.len() - 1].0)).collect()
    }

    /// Adds the first leads, and returns the record that the question is about.
    fn ask(
        &self,
        search: &mut Search<'_>,
        (facts, report): (&Facts<'_>, &Report),
        question: &Question,
    ) -> Result<Number, String> {
        let (log, trace, trail) = (search.log, facts.trace(), Trail::default());
        let start = |search: &mut Search<'_>, step| {
            // What an assertion prints matters less than what it tested.
            let is_message = log.statement(step).is_some_and(|it| search.is_tester(step) && !it.guards.is_empty());
            search.lead(step, Ask::Inputs, trail.plus(if is_message { 3 * DETOUR } else { 0 }));
            search.lead(step, Ask::Guards, trail);
            step + 1
        };
        let named = |step, name: &str| {
            let is_named = |id| log.program.operand(id).is_some_and(|it| it.text == name);
            log.values(step).filter(|(_, record)| is_named(record.id())).last()
        };
        let (step, name) = match question {
            Question::Failure => {
                let (event, is_symptom) =
                    start_of_failure(facts, report).ok_or("the run has no failure; ask about a line")?;
                let (event, moment) = (trace.event(event), log.after_events(event.0 + 1));
                let asserted = event.src().filter(|_| event.kind() == Some(Kind::TestEnd));
                // A run that was stopped ends at an event like any other.
                let is_telling = !is_symptom || !facts.panics().is_empty() || event.kind() == Some(Kind::TestEnd);
                let step = asserted.and_then(|src| self.last_step_at(src, moment));
                let step = step.or_else(|| links::cause_of(log, event).filter(|_| is_telling));
                let moment =
                    step.map_or(moment, |step| start(search, step).max(if asserted.is_some() { 0 } else { moment }));
                // What else was going on has little bearing on a wrong value, and none on a panic.
                if step.is_none_or(|step| search.is_tester(step)) {
                    let has_waited = step.is_none_or(|step| !is_symptom || search.has_waited(step));
                    search.follow_unfinished(moment, trail.plus(if has_waited { 0 } else { 6 * DETOUR }));
                }
                search.follow_recent(moment, trail.plus(LAST_RESORT));
                return Ok(moment);
            }
            Question::Event(id) => {
                let event = Some(*id).filter(|id| (id.0 as usize) < trace.len()).map(|id| trace.event(id));
                let step = event.and_then(|event| links::cause_of(log, event));
                return step
                    .map(|step| start(search, step))
                    .ok_or(format!("no recorded statement belongs to event {}", id.0));
            }
            Question::Line(src, name) => match (self.last_step_at(src, log.end()), name) {
                (Some(step), None) => return Ok(start(search, step)),
                (Some(step), Some(name)) => {
                    let mut line = log
                        .back_in_call(step)
                        .take_while(|it| log.statement(*it).is_some_and(|it| is_at(&it.src, src)));
                    (line.find(|step| named(*step, name).is_some()), name)
                }
                (None, _) => {
                    let mut statements = log.program.statements();
                    let (id, _) = statements
                        .find(|(_, it)| is_at(&it.src, src))
                        .ok_or(format!("no statement begins at {src}"))?;
                    search.follow_absent(id, 0..log.end(), None, trail, 0);
                    return Ok(log.end());
                }
            },
            Question::Variable(name) => {
                let is_use = |step: &Number| log.statement(*step).is_some() && named(*step, name).is_some();
                ((log.first()..log.end()).rev().find(is_use), name)
            }
        };
        let value = step.and_then(|step| named(step, name));
        let (number, record) =
            value.ok_or(format!("no value of `{name}` was recorded there; spell it as the source does"))?;
        search.show(record.step(), Ask::Nothing, trail, format!("`{name}` is used here"));
        match record.is_write() {
            true => search.lead(record.step(), Ask::Write(number, Vec::new()), trail),
            false => _ = search.follow_record(number, record, &[], trail.plus(1)),
        }
        Ok(number)
    }

    fn last_step_at(&self, src: &str, moment: Number) -> Option<Number> {
        let statements = self.log.program.statements().filter(|(_, statement)| is_at(&statement.src, src));
        statements.filter_map(|(id, _)| self.log.steps_of_statement(id, 0..moment).last().copied()).max()
    }
}

/// Whether `src` is `asked`, which may leave out folders.
fn is_at(src: &str, asked: &str) -> bool {
    src.strip_suffix(asked).is_some_and(|folders| folders.is_empty() || folders.ends_with('/'))
}

/// The indexes and depths of the places, each before those that explain it.
fn in_tree_order(found: &[Found]) -> Vec<(usize, usize)> {
    let children = |parent| (0..found.len()).rev().filter(move |index| found[*index].parent == parent);
    let (mut ordered, mut stack) = (Vec::new(), Vec::from_iter(children(None).map(|index| (index, 0))));
    while let Some((index, depth)) = stack.pop() {
        ordered.push((index, depth));
        stack.extend(children(Some(index)).map(|child| (child, depth + 1)));
    }
    ordered
}

impl Place {
    /// Its notes and values, in words.
    pub fn facts(&self) -> String {
        let values = Vec::from_iter(self.values.iter().map(Value::to_string)).join(", ");
        Vec::from_iter(self.notes.iter().cloned().chain(Some(values).filter(|it| !it.is_empty()))).join("; ")
    }
}

impl Story {
    /// Writes the places and the log messages for a terminal.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let mut pen = Pen::new(out, style);
        for place in &self.places {
            let indent = " ".repeat(2 + 2 * place.depth.min(MAX_INDENT));
            pen.put(Ink::Strong, format_args!("{indent}{}", Escaped(&place.src)))?;
            pen.plain(format_args!("  {}", Escaped(clip(place.excerpt.as_deref().unwrap_or_default(), 100))))?;
            pen.end()?;
            let peer = place.peer.as_ref().map(|peer| format!(", peer {}", Escaped(peer))).unwrap_or_default();
            let facts = Some(place.facts()).filter(|it| !it.is_empty()).map(|it| format!(": {}", Escaped(it)));
            pen.line(
                Ink::Faint,
                format_args!("{indent}  at {}{peer}{}", duration::format(place.ts), facts.unwrap_or_default()),
            )?;
        }
        self.log
            .iter()
            .try_for_each(|message| pen.line(Ink::Faint, format_args!("  last logged: {}", Escaped(message))))?;
        if self.incomplete {
            pen.line(Ink::Faint, "  some values were written before the recorded part of the run")?;
        }
        Ok(())
    }
}
