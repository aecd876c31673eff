//! Turns the executions of lines into log events, so that filters, rules, tables and the viewer need nothing new.

use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_format::value::Value;
use peerscope_format::wire::{Context, EventHead, ImageBuilder};
use peerscope_trace::model::{Event, TestId, Trace};
use peerscope_trace::read;
use rustc_hash::FxHashMap;

use crate::executions::{Contexts, Execution, Operand, Who};
use peerscope_report::words::filter::{self, Fields, Matcher, Query};
use peerscope_report::words::names;

/// The topic of those events.
pub const TOPIC: &str = "print";
/// If a line both reads and assigns `x`, the name of the new value begins with this.
const NEW: &str = "new.";

/// Executions, each with its peer.
pub struct Answers<'t> {
    trace: &'t Trace,
    /// In the order of the run.
    pub rows: Vec<(Execution, Who)>,
}

impl Who {
    /// Such as `cluster 101, peer 0, term 3`. Without a peer, it is the task.
    pub fn describe(&self, trace: &Trace) -> String {
        let mut parts = Vec::new();
        // A lab's only cluster has a name that nobody has chosen.
        if let Some(cluster) = self.cluster.filter(|_| trace.clusters().len() > 1) {
            parts.push(format!("cluster {}", names::name(&trace.clusters().name(cluster))));
        }
        match (self.peer, self.task) {
            (Some(peer), _) => parts.push(names::peer(trace, peer)),
            (None, Some(task)) => parts.push(names::task(trace, task)),
            (None, None) => {}
        }
        parts.extend(self.term.map(|term| format!("term {}", term.0)));
        parts.join(", ")
    }
}

impl Execution {
    /// Its outcome and its values, such as `false  args.Num=2  kv.config.Num=2`.
    pub fn describe(&self) -> String {
        let mut parts = Vec::from_iter(self.outcome.map(|outcome| outcome.to_string()));
        for value in &self.values {
            let relation = if value.is_write { " becomes " } else { "=" };
            parts.push(format!("{}{relation}{}", value.name, value.text));
        }
        parts.join("  ")
    }

    fn fields(&self) -> [(&'static str, Value); 5] {
        let mut arguments = Vec::new();
        for value in &self.values {
            let is_also_read = value.is_write && self.values.iter().any(|it| !it.is_write && it.name == value.name);
            let name = if is_also_read { format!("{NEW}{}", value.name) } else { value.name.clone() };
            let name = field_name(&name);
            arguments.push((name, typed(&value.text)));
        }
        arguments.extend(self.outcome.map(|outcome| ("outcome".into(), Value::Bool(outcome))));
        let text = if arguments.is_empty() { format!("{} runs", self.src) } else { self.describe() };
        let template = text.replace('{', "{{").replace('}', "}}");
        [
            ("topic", TOPIC.into()),
            ("level", "info".into()),
            ("src", self.src.as_str().into()),
            ("msg", template.as_str().into()),
            ("args", Value::Map(arguments)),
        ]
    }
}

/// The name under which a filter finds an expression: `len(log)` is `len_log_`.
fn field_name(expression: &str) -> String {
    let allowed = |it: char| if it.is_alphanumeric() || it == '.' { it } else { '_' };
    let name = String::from_iter(expression.chars().map(allowed));
    if name.starts_with(|it: char| it.is_alphabetic() || it == '_') { name } else { format!("_{name}") }
}

/// The value that a filter compares: `key==k1` must match `"k1"`.
fn typed(text: &str) -> Value {
    if let Ok(number) = text.parse() {
        Value::U64(number)
    } else if let Ok(number) = text.parse() {
        Value::I64(number)
    } else if let Ok(flag) = text.parse() {
        Value::Bool(flag)
    } else {
        Value::Text(serde_json::from_str(text).unwrap_or_else(|_| text.into()))
    }
}

impl<'t> Answers<'t> {
    /// `trace` is that of the replay. The executions in other `tests` are left out.
    pub fn new(trace: &'t Trace, executions: Vec<Execution>, tests: &[TestId]) -> Answers<'t> {
        let mut contexts = Contexts::new(trace);
        let with_peer = |execution: Execution| contexts.at(execution.moment).map(|who| (execution, who));
        let rows = executions.into_iter().filter_map(with_peer).filter(|(_, who)| who.is_in(tests)).collect();
        Answers { trace, rows }
    }

    /// Parses a filter in which each value of the rows is a field, as the program spells it.
    pub fn parse(&self, filter: &str) -> Result<Query, String> {
        let mut fields = Fields::new();
        for name in BTreeSet::from_iter(self.values().map(|value| &value.name)) {
            for expression in [name.clone(), format!("{NEW}{name}")] {
                let field = field_name(&expression);
                fields.insert(expression, field);
            }
        }
        Query::parse_with_expressions(filter, &fields)
    }

    /// What the user must know about the rows that `query` selects.
    pub fn caveats(&self, query: &Query) -> Vec<String> {
        let mut caveats = Vec::new();
        let shortened = BTreeSet::from_iter(self.values().filter(|it| it.text.contains('…')).map(|it| &it.name));
        for name in shortened {
            if query.compares(&field_name(name)) || query.compares(&field_name(&format!("{NEW}{name}"))) {
                caveats.push(format!(
                    "--where compares `{name}` as it is shown, with its `…`; name it after the line to compare more"
                ));
            }
        }
        if query.has_term() {
            caveats.push(
                "a row has the last recorded term, which can lag inside a handler; print the field to be sure".into(),
            );
        }
        caveats
    }

    fn values(&self) -> impl Iterator<Item = &Operand> {
        self.rows.iter().flat_map(|(execution, _)| &execution.values)
    }

    /// Keeps the rows whose events match. If none does, it returns what a filter could ask for instead.
    pub fn keep_matching(&mut self, query: &Query) -> io::Result<Option<String>> {
        if query.is_empty() || self.rows.is_empty() {
            return Ok(None);
        }
        let mut copy = TraceCopy::new(self.trace)?;
        for (execution, who) in &self.rows {
            copy.add_row(execution.moment.ts, who, execution)?;
        }
        let (own, problems) = read::from_images([(TOPIC.into(), copy.builder.finish())]);
        let facts = Facts::new(&own, &problems);
        let mut matcher = Matcher::new(query, &facts, None);
        let mut events = own.events();
        self.rows.retain(|_| events.next().is_some_and(|event| matcher.matches(event)));
        Ok(if self.rows.is_empty() { filter::hints(query, &facts, None) } else { None })
    }

    /// Writes the trace of the replay, with the rows among its events.
    pub fn write_trace(&self, out: &mut impl Write) -> io::Result<()> {
        let mut copy = TraceCopy::new(self.trace)?;
        let mut rows = self.rows.iter().peekable();
        for event in self.trace.events() {
            while let Some((execution, who)) = rows.next_if(|row| row.0.moment.events <= event.id().0) {
                copy.add_row(execution.moment.ts.min(event.ts()), who, execution)?;
            }
            copy.add_event(event)?;
        }
        for (execution, who) in rows {
            copy.add_row(execution.moment.ts, who, execution)?;
        }
        copy.builder.finish().write_to(out)
    }
}

/// A new trace, with rows and with events of `trace`.
struct TraceCopy<'t> {
    trace: &'t Trace,
    /// It begins with the string table of the first file of `trace`.
    builder: ImageBuilder,
    /// The builder's numbers for the layouts of `trace`.
    shapes: FxHashMap<u32, u32>,
    /// The same for the tasks of its peers.
    writers: FxHashMap<Who, (u32, Option<u64>)>,
}

impl<'t> TraceCopy<'t> {
    fn new(trace: &'t Trace) -> io::Result<TraceCopy<'t>> {
        let source = trace.sources().first().ok_or_else(|| io::Error::other("the replay has no trace"))?;
        let builder = ImageBuilder::with_strings(source.header.clone(), source.strings().clone());
        Ok(TraceCopy { trace, builder, shapes: FxHashMap::default(), writers: FxHashMap::default() })
    }

    fn add_row(&mut self, ts: u64, who: &Who, execution: &Execution) -> io::Result<()> {
        self.encode(ts, who, "log", &execution.fields())
    }

    fn add_event(&mut self, event: Event<'t>) -> io::Result<()> {
        let who = Who::of(event);
        let record = event.record();
        self.builder.simulated(event.sim());
        // The bytes of another file refer to another string table.
        if event.source().0 != 0 {
            let fields = Vec::from_iter(record.fields().map(|(name, _, value)| (name, value.to_value())));
            return self.encode(event.ts(), &who, event.kind_name(), &fields);
        }
        let shape = *self.shapes.entry(event.shape_row()).or_insert_with(|| self.builder.shape(record.shape()));
        let writer = *self.writers.entry(who).or_insert_with(|| self.builder.writer(&context(self.trace, &who)));
        let written =
            record.encoded().and_then(|bytes| self.builder.push_as(event.ts(), writer, who.term, shape, bytes));
        written.map(drop).map_err(|corrupt| io::Error::other(corrupt.0))
    }

    fn encode(&mut self, ts: u64, who: &Who, kind: &str, fields: &[(&str, Value)]) -> io::Result<()> {
        let head = EventHead { ts, context: context(self.trace, who), term: who.term };
        self.builder.event(&head, kind, fields).map(drop).map_err(|corrupt| io::Error::other(corrupt.0))
    }
}

fn context(trace: &Trace, who: &Who) -> Context {
    Context {
        test: who.test.map(|test| trace.tests().id(test).into()),
        cluster: who.cluster.map(|cluster| trace.clusters().id(cluster).into()),
        peer: who.peer.map(|peer| trace.peers().id(peer).into()),
        incarnation: who.peer.map(|_| who.incarnation.into()),
        task: who.task.map(|task| trace.tasks().id(task).into()),
    }
}
