//! Explains a failed test by the statements that led to it.
//!
//! After a simulated Go test fails, `peerscope test` runs it again and records each statement with the values that it
//! read and wrote. [`Replay`] reads that recording. [`Replay::story`] follows values and branches back from the failure,
//! or from any line, and returns a [`Provenance`] of a few source lines. A run without such a recording only gets
//! [`Provenance::of_loops`]. `analyzer/replay/DESIGN.md` describes the design.

mod branches;
mod breaches;
mod contrast;
mod costs;
pub(crate) mod files;
mod lines;
pub(crate) mod links;
pub(crate) mod log;
mod loops;
pub mod obvious;
mod origins;
pub(crate) mod program;
mod provenance;
mod questions;
mod requests;
mod restores;
mod search;
mod sizes;
mod stalls;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use peerscope_trace::model::{EventId, Trace};

pub use self::files::{collect, package_of, sites};
use self::links::Links;
use self::log::{Kind, Log, Number, Record};
use self::program::StatementKind;
pub use self::provenance::Question;
use self::search::{Search, Trail};
use peerscope_report::report::provenance::{Place, Provenance, StepId, Value};

/// Longer expressions are not shown as values; their parts are.
const MAX_NAME: usize = 48;

/// The last statements of a run.
pub struct Replay {
    pub(crate) log: Log,
    /// It also has the steps of the whole run.
    pub(crate) directory: PathBuf,
}

/// One execution of a statement.
#[derive(Clone, Debug, Default)]
pub struct Step {
    /// Its `file:line`.
    pub src: String,
    /// Its time in the trace, in nanoseconds.
    pub ts: u64,
    /// The ID of its task in the trace.
    pub task: u64,
    /// What it read and wrote, in that order.
    pub values: Vec<Value>,
    /// Whether its condition held, if it has one.
    pub outcome: Option<bool>,
}

impl Replay {
    /// Reads the replay in `directory`. The error names the file that is missing or damaged.
    pub fn open(directory: &Path) -> Result<Replay, String> {
        files::load(directory).map(|log| Replay { log, directory: directory.to_owned() })
    }

    /// The replay that recorded this trace, if there is one and it is readable.
    pub fn beside(trace_file: &Path) -> Option<Replay> {
        Replay::open(trace_file.parent().filter(|directory| files::exist(directory))?).ok()
    }

    /// Whether `directory` has a replay.
    pub fn is_in(directory: &Path) -> bool {
        files::exist(directory)
    }

    /// Whether the replay in `directory` has left out values that may be secrets.
    pub fn conceals(directory: &Path) -> bool {
        files::conceal(directory)
    }

    /// Whether the statements that ran before `event` were recorded. Only the last two million records are kept.
    pub fn covers(&self, event: EventId) -> bool {
        let (first, end) = (self.log.first(), self.log.end());
        first == 1 || self.log.after_events(event.0) >= first + (end - first) / 2
    }

    /// The step that recorded `event`.
    pub fn step_of(&self, trace: &Trace, event: EventId) -> Option<StepId> {
        links::cause_of(&self.log, trace.event(event)).map(StepId)
    }

    /// The details of a step. They are empty if there is no such step.
    pub fn step(&self, id: StepId) -> Step {
        let Some((record, statement)) = self.log.get(id.0).zip(self.log.statement(id.0)) else {
            return Step::default();
        };
        let has_condition = matches!(statement.kind, StatementKind::If | StatementKind::Round);
        let condition =
            statement.flows.first().filter(|_| has_condition).and_then(|it| self.log.value(id.0, it.operand));
        let values = self.shown_values(id.0).into_iter().map(|(_, value)| value).collect();
        let outcome = condition.map(|(_, record)| record.summary() != 0);
        Step { src: statement.src.clone(), ts: record.ts(), task: record.task(), values, outcome }
    }

    /// The next step of the same goroutine.
    pub fn next(&self, id: StepId) -> Option<StepId> {
        self.log.steps_of_task(self.log.get(id.0)?.task(), id.0 + 1..Number::MAX).first().copied().map(StepId)
    }

    /// The previous step of the same goroutine.
    pub fn previous(&self, id: StepId) -> Option<StepId> {
        self.log.steps_of_task(self.log.get(id.0)?.task(), 0..id.0).last().copied().map(StepId)
    }

    /// The step that the value with this index in [`Step::values`] came from.
    pub fn writer(&self, trace: &Trace, id: StepId, index: usize) -> Option<StepId> {
        let (number, _) = *self.shown_values(id.0).get(index)?;
        let record = self.log.get(number)?;
        let mut search = Search::new(&self.log, Links::new(&self.log, trace), &|_| false);
        if record.is_write() {
            search.follow_write(number, &[], Trail::default());
        } else if search.follow_record(number, record, &[], Trail::default()).is_none() {
            search.follow(id.0, self.flow_of(id.0, record.id())?, &[], Trail::default());
        }
        let sources = search.fresh.iter().filter(|lead| lead.is_value() && lead.step != id.0);
        sources.min_by_key(|lead| lead.trail.cost()).map(|lead| StepId(lead.step))
    }

    /// The flow of an operand that `step` read.
    fn flow_of(&self, step: Number, operand: u32) -> Option<&program::Flow> {
        let (statement, program) = (self.log.statement(step)?, &self.log.program);
        let stored = self.log.values(step).filter_map(|(_, record)| program.operand(record.id())?.flow.as_ref());
        let mut flows = Vec::from_iter(statement.expressions().chain(stored));
        while let Some(flow) = flows.pop() {
            if flow.operand == operand {
                return Some(flow);
            }
            flows.extend(&flow.parts);
        }
        None
    }

    /// The values of a step that mean something to a reader, each once, with their records.
    fn shown_values(&self, step: Number) -> Vec<(Number, Value)> {
        self.shown_values_among(step, 0..=u32::MAX)
    }

    /// The same, of these `operands` only.
    fn shown_values_among(&self, step: Number, operands: RangeInclusive<u32>) -> Vec<(Number, Value)> {
        let statement = self.log.statement(step);
        let has_condition = statement.is_some_and(|it| matches!(it.kind, StatementKind::If | StatementKind::Round));
        let condition = statement.filter(|_| has_condition).and_then(|it| it.flows.first()).map(|it| it.operand);
        let mut shown = Vec::<(Number, Value)>::new();
        let is_wanted = |operand: u32| operands.contains(&operand) && Some(operand) != condition;
        for (number, record) in self.log.values(step).filter(|(_, record)| is_wanted(record.id())) {
            let operand = self.log.program.operand(record.id());
            let name = operand.map_or("", |it| &it.text);
            let is_key = record.is(Kind::ReadEntry) || record.is(Kind::WriteEntry);
            let name = if name.len() > MAX_NAME { "" } else { name };
            let Some(text) = self.text(record).filter(|it| !name.is_empty() && it != name && !is_key) else { continue };
            let is_write = record.is_write() || operand.is_some_and(|it| it.is_assigned);
            let value = Value { name: name.into(), text, is_write };
            let is_known = |it: &Value| it.name == value.name && it.is_write == value.is_write;
            if !shown.iter().any(|(_, it)| is_known(it)) {
                shown.push((number, value));
            }
        }
        // The length of a slice is in the way beside one of its elements.
        let names = Vec::from_iter(shown.iter().map(|(_, it)| it.name.clone()));
        let is_part = |name: &str| {
            names
                .iter()
                .any(|it| it.strip_prefix(name).is_some_and(|it| it.starts_with('[')) || *it == format!("len({name})"))
        };
        shown.retain(|(_, it)| it.is_write || !is_part(&it.name));
        shown
    }

    /// Is `None` for a value whose summary says nothing, such as an address.
    fn text(&self, record: Record) -> Option<String> {
        let (program, plain) = (&self.log.program, self.plain_text(record));
        let is_interface = |id| program.type_of(id).is_some_and(|it| it.kind == "interface");
        if !is_interface(record.declared_type()) {
            return plain;
        }
        let has_content = !is_interface(record.shown_type());
        let content = if has_content { record.shown_type() } else { record.elements() as u16 };
        match (program.type_of(content).filter(|it| content != 0 && !it.name.is_empty()), plain) {
            (None, plain) => plain,
            (Some(content), Some(plain)) if has_content => Some(format!("{plain} ({})", content.name)),
            (Some(content), _) => Some(format!("a {}", content.name)),
        }
    }

    /// As [`Replay::text`], without the type in an interface.
    pub(crate) fn plain_text(&self, record: Record) -> Option<String> {
        let (kind, number) = (&*self.log.program.type_of(record.shown_type())?.kind, record.summary());
        // The record of an entry has its key, and its operand is the value.
        let is_key = record.is(Kind::ReadEntry) || record.is(Kind::WriteEntry);
        let is_integer = kind.contains("int") && kind != "interface";
        if is_integer
            && !is_key
            && let Some(name) = self.log.program.constant(record.id(), number)
        {
            return Some(name.clone());
        }
        Some(match kind {
            "concealed" => "<hidden>".into(),
            "bool" => (number != 0).to_string(),
            "slice" => format!("[{number} {}]", if number == 1 { "element" } else { "elements" }),
            "string" => {
                let (bytes, length) = (record.text(), (number >> 32) as usize);
                let part = |range| String::from_utf8_lossy(&bytes[range]).into_owned();
                format!(
                    "{:?}",
                    if length > bytes.len() { format!("{}…{}", part(0..7), part(7..14)) } else { part(0..length) }
                )
            }
            _ if kind.starts_with("float") => f64::from_bits(number).to_string(),
            _ if kind.starts_with("uint") => number.to_string(),
            "interface" | "ptr" | "map" | "chan" | "func" if number == 0 => "nil".into(),
            "interface" => "not nil".into(),
            _ if kind.starts_with("int") => (number as i64).to_string(),
            _ => return None,
        })
    }
}
