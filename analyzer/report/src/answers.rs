//! Turns the executions of lines into log events, so that filters, rules, tables and the viewer need nothing new.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::io::{self, Write};

use peerscope_format::value::Value;
use peerscope_format::wire::{Context, EventHead, ImageBuilder};

use crate::executions::{Contexts, Execution, Operand, Who};
use crate::facts::Facts;
use crate::model::{TestId, Trace};
use crate::read;
use crate::words::filter::{self, Matcher, Query};
use crate::words::names;

/// The topic of those events.
pub const TOPIC: &str = "print";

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
            let name = if is_also_read { format!("new.{}", value.name) } else { value.name.clone() };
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

    /// Turns a filter that is written like a condition of the program into the words of a [`Query`].
    pub fn with_field_names(&self, filter: &str) -> String {
        let names = BTreeSet::from_iter(self.values().map(|value| value.name.as_str()));
        let mut names = Vec::from_iter(names);
        // One expression can be a part of another.
        names.sort_by_key(|name| Reverse(name.len()));
        let mut filter = filter.replace(" && ", " ");
        for relation in ["==", "!=", "<=", ">=", "<", ">"] {
            filter = filter.replace(&format!(" {relation} "), relation);
        }
        for name in names {
            let field = field_name(name);
            for relation in ["=", "!=", "<", ">"] {
                filter = filter.replace(&format!("{name}{relation}"), &format!("{field}{relation}"));
                filter = filter.replace(&format!("{relation}{name}"), &format!("{relation}{field}"));
            }
        }
        filter
    }

    /// Applies the words of `filter` that say whether two values of a row are equal, and returns the other words. In a
    /// [`Query`], the right side of `==` is always a constant.
    pub fn keep_by_equality(&mut self, filter: &str) -> String {
        let fields = BTreeSet::from_iter(self.values().map(|value| field_name(&value.name)));
        let mut others = Vec::new();
        for word in filter::split_words(filter) {
            let sides = word.split_once("==").or_else(|| word.split_once("!="));
            let Some((left, right)) = sides.filter(|(left, right)| fields.contains(*left) && fields.contains(*right))
            else {
                others.push(word);
                continue;
            };
            self.rows.retain(|(execution, _)| {
                let text =
                    |field: &str| execution.values.iter().find(|it| field_name(&it.name) == field).map(|it| &it.text);
                text(left).zip(text(right)).is_some_and(|(left, right)| (left == right) == word.contains("=="))
            });
        }
        others.join(" ")
    }

    /// A value that `filter` names, and that is not whole in some row.
    pub fn shortened_in(&self, filter: &str) -> Option<&str> {
        let is_named = |name: &str| filter.split(['=', '!', '<', '>', ' ', '-']).any(|word| word == field_name(name));
        let shortened = BTreeSet::from_iter(self.values().filter(|it| it.text.contains('…')).map(|it| &*it.name));
        shortened.into_iter().find(|name| is_named(name))
    }

    fn values(&self) -> impl Iterator<Item = &Operand> {
        self.rows.iter().flat_map(|(execution, _)| &execution.values)
    }

    /// Keeps the rows whose events match. If none does, it returns what a filter could ask for instead.
    pub fn keep_matching(&mut self, query: &Query) -> io::Result<Option<String>> {
        if query.is_empty() || self.rows.is_empty() {
            return Ok(None);
        }
        let mut builder = self.builder()?;
        for (execution, who) in &self.rows {
            self.add(&mut builder, execution.moment.ts, who, "log", &execution.fields())?;
        }
        let (own, problems) = read::from_images([(TOPIC.into(), builder.finish())]);
        let facts = Facts::new(&own, &problems);
        let mut matcher = Matcher::new(query, &facts, None);
        let mut events = own.events();
        self.rows.retain(|_| events.next().is_some_and(|event| matcher.matches(event)));
        Ok(if self.rows.is_empty() { filter::hints(query, &facts, None) } else { None })
    }

    /// Writes the trace of the replay, with the rows among its events.
    pub fn write_trace(&self, out: &mut impl Write) -> io::Result<()> {
        let mut builder = self.builder()?;
        let mut rows = self.rows.iter().peekable();
        for event in self.trace.events() {
            while let Some((execution, who)) = rows.next_if(|row| row.0.moment.events <= event.id().0) {
                self.add(&mut builder, execution.moment.ts.min(event.ts()), who, "log", &execution.fields())?;
            }
            let fields = Vec::from_iter(event.record().fields().map(|(name, _, value)| (name, value.to_value())));
            builder.simulated(event.sim());
            self.add(&mut builder, event.ts(), &Who::of(event), event.kind_name(), &fields)?;
        }
        for (execution, who) in rows {
            self.add(&mut builder, execution.moment.ts, who, "log", &execution.fields())?;
        }
        builder.finish().write_to(out)
    }

    fn builder(&self) -> io::Result<ImageBuilder> {
        let source = self.trace.sources().first().ok_or_else(|| io::Error::other("the replay has no trace"))?;
        Ok(ImageBuilder::new(source.header.clone()))
    }

    fn add(&self, to: &mut ImageBuilder, ts: u64, who: &Who, kind: &str, fields: &[(&str, Value)]) -> io::Result<()> {
        let trace = self.trace;
        let context = Context {
            test: who.test.map(|test| trace.tests().id(test).into()),
            cluster: who.cluster.map(|cluster| trace.clusters().id(cluster).into()),
            peer: who.peer.map(|peer| trace.peers().id(peer).into()),
            incarnation: who.peer.map(|_| who.incarnation.into()),
            task: who.task.map(|task| trace.tasks().id(task).into()),
        };
        let written = to.event(&EventHead { ts, context, term: who.term }, kind, fields);
        written.map(drop).map_err(|corrupt| io::Error::other(corrupt.0))
    }
}
