//! Applies a filter to a whole trace.
//!
//! Most words depend only on an event's layout, scope or task. They are evaluated once for each of those, and the events
//! of a layout that cannot match are never decoded.

use peerscope_detect::facts::Facts;
use peerscope_format::shape::{Encoding, ResolvedShape};
use peerscope_format::value::FromValue;
use peerscope_format::varint::Cursor;
use peerscope_trace::model::{Dense, Event, EventsOf, Trace};

use super::condition::{Condition, Key};
use super::{Query, Texts, Word};
use crate::words::field;

/// A filter that is prepared for one trace. It has the results of [`Query::matches`].
pub struct Matcher<'a, 't> {
    query: &'a Query,
    facts: &'a Facts<'t>,
    texts: Option<&'a Texts>,
    /// For each word, its results so far.
    known: Vec<(By, Vec<Option<bool>>)>,
}

/// What the results of a word are indexed by.
#[derive(Clone, Copy, PartialEq, Eq)]
enum By {
    /// A layout without a result has events that may differ.
    Shape,
    Scope,
    Task,
}

impl<'a, 't> Matcher<'a, 't> {
    /// `texts` must be those of the same trace.
    pub fn new(query: &'a Query, facts: &'a Facts<'t>, texts: Option<&'a Texts>) -> Self {
        Matcher { query, facts, texts, known: query.words.iter().map(|word| prepare(word, facts.trace())).collect() }
    }

    /// Returns the events that may match, in order.
    pub fn candidates(&self) -> EventsOf<'t> {
        self.facts.trace().events_of_shapes(|row| self.may_match(row))
    }

    /// Whether the events with the layout in `row` may match.
    pub(crate) fn may_match(&self, row: usize) -> bool {
        self.known.iter().all(|(by, results)| *by != By::Shape || results[row] != Some(false))
    }

    /// Whether `event` matches every word.
    #[inline]
    pub fn matches(&mut self, event: Event<'t>) -> bool {
        self.query.words.iter().zip(&mut self.known).all(|(word, (by, results))| {
            let evaluate = || word.accepts(self.facts, event, self.texts);
            match by {
                By::Shape => results[event.shape_row() as usize].unwrap_or_else(evaluate),
                By::Scope => *results[event.base_index()].get_or_insert_with(evaluate),
                By::Task => *results[event.task().map_or(0, |task| task.index() + 1)].get_or_insert_with(evaluate),
            }
        })
    }

    /// Returns the events that match, in order.
    pub fn events(mut self) -> impl Iterator<Item = Event<'t>> {
        self.candidates().filter(move |event| self.matches(*event))
    }
}

fn prepare(word: &Word, trace: &Trace) -> (By, Vec<Option<bool>>) {
    let results: Vec<Option<bool>> = match &word.condition {
        // Each line of a log has its own term.
        Condition::Term(_) if trace.sources().iter().any(|it| it.is_imported()) => vec![None; trace.shapes().count()],
        Condition::Key(Key::Peer | Key::Test, _) | Condition::Term(_) => {
            return (By::Scope, vec![None; trace.base_scopes().len()]);
        }
        Condition::Key(Key::Task, _) => return (By::Task, vec![None; trace.tasks().len() + 1]),
        Condition::Key(key, values) => trace.shapes().map(|shape| of_shape(*key, values, shape)).collect(),
        Condition::Field(comparison) => {
            let shapes = field::shapes_with(trace, &comparison.field).into_iter();
            shapes.map(|may_have| if may_have { None } else { Some(false) }).collect()
        }
        Condition::Lasts(..) | Condition::Text(_) => trace.shapes().map(|_| None).collect(),
    };
    (By::Shape, results.into_iter().map(|result| result.map(|holds| holds != word.is_negated)).collect())
}

/// Whether the events of `shape` have one of these values, if they all have the same.
fn of_shape(key: Key, values: &[String], shape: &ResolvedShape) -> Option<bool> {
    let accepts = |own: &str| values.iter().any(|wanted| key.accepts(own, wanted));
    let (name, default) = match key {
        Key::Kind => return Some(accepts(&shape.shape.kind)),
        Key::Topic => ("topic", accepts(field::topic_of_kind(&shape.shape.kind))),
        _ => ("src", false),
    };
    match shape.shape.fields.iter().rfind(|field| *field.name == *name).map(|field| &field.encoding) {
        None => Some(default),
        Some(constant @ Encoding::Const(_)) => {
            <&str>::from_value(constant.decode(&mut Cursor::new(&[]), &Default::default()).ok()?).map(accepts)
        }
        Some(_) => None,
    }
}
