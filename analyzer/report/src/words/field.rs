//! Reads the fields of an event by name, in the same way for every emitter. Filters and rules compare them.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;

use peerscope_detect::facts::Facts;
use peerscope_format::shape::{Encoding, ResolvedShape, Slot};
use peerscope_format::value::{FromValue, Id, MapRef, ValueRef};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Trace};

use super::names;
use crate::plumbing::{is_recorder_field, is_search_field};

/// The fields whose entries count as fields themselves.
const MAPS: [&str; 5] = ["args", "request", "reply", "values", "fields"];
/// The parts of an event's context that can be read like fields.
const CONTEXT: [&str; 8] = ["peer", "term", "task", "test", "cluster", "inc", "kind", "topic"];

/// A value in the form in which it is compared. The number 7 and the text "7" are the same.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Scalar<'t> {
    Natural(u64),
    Negative(i64),
    Text(Cow<'t, str>),
}

impl<'t> Scalar<'t> {
    /// Text is a number only if that prints as the same text, so "007" and "7" differ.
    pub(crate) fn of_text(text: impl Into<Cow<'t, str>>) -> Self {
        let text = text.into();
        let number = match text.as_bytes() {
            [b'0'] | [b'1'..=b'9', ..] => text.parse().ok().map(Scalar::Natural),
            [b'-', b'1'..=b'9', ..] => text.parse().ok().map(Scalar::Negative),
            _ => None,
        };
        number.unwrap_or(Scalar::Text(text))
    }

    #[inline(always)]
    fn of(value: ValueRef<'t>) -> Self {
        match value {
            ValueRef::U64(number) => Scalar::Natural(number),
            ValueRef::I64(number) => Scalar::Negative(number),
            ValueRef::Bool(flag) => Scalar::Text(if flag { "true" } else { "false" }.into()),
            ValueRef::Text(text) => Scalar::of_text(text),
            other => Scalar::of_text(other.to_string()),
        }
    }

    #[inline]
    fn of_id(id: Id<'t>) -> Self {
        match id {
            Id::Number(number) => Scalar::Natural(number),
            Id::Negative(number) => Scalar::Negative(number),
            Id::Text(text) => Scalar::of_text(text),
        }
    }

    pub(crate) fn number(&self) -> Option<f64> {
        match self {
            Scalar::Natural(number) => Some(*number as f64),
            Scalar::Negative(number) => Some(*number as f64),
            Scalar::Text(text) => text.parse().ok().filter(|number: &f64| number.is_finite()),
        }
    }

    /// Orders two numbers. Other values have no order.
    #[inline]
    pub(crate) fn compare(&self, other: &Scalar<'_>) -> Option<Ordering> {
        match (self, other) {
            (Scalar::Natural(one), Scalar::Natural(other)) => Some(one.cmp(other)),
            (Scalar::Negative(one), Scalar::Negative(other)) => Some(one.cmp(other)),
            _ => self.number()?.partial_cmp(&other.number()?),
        }
    }
}

impl fmt::Display for Scalar<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Scalar::Natural(number) => number.fmt(f),
            Scalar::Negative(number) => number.fmt(f),
            Scalar::Text(text) if text.is_empty() || text.contains(' ') => write!(f, "\"{text}\""),
            Scalar::Text(text) => text.fmt(f),
        }
    }
}

/// Whether `text` can name a field. A dot leads into a nested map.
pub(crate) fn is_name(text: &str) -> bool {
    // A hyphen joins two words, so `last-1` and the start of `S0->S1` are not names.
    text.split('-').all(|word| {
        word.starts_with(|it: char| it.is_alphabetic() || it == '_')
            && word.chars().all(|it| it.is_alphanumeric() || matches!(it, '_' | '.'))
    })
}

/// Returns the field `name` of `event`. A recorded field hides the part of the context with its name, except `peer`.
#[inline(always)]
pub(crate) fn get<'t>(facts: &Facts<'t>, event: Event<'t>, name: &str) -> Option<Scalar<'t>> {
    if let ("peer", Some(peer)) = (name, event.peer()) {
        let id = event.trace().peers().id(peer);
        return Some(logged_peer(event, id).unwrap_or_else(|| Scalar::of_id(id)));
    }
    if let Some(value) = recorded(event, name) {
        return Some(Scalar::of(value));
    }
    if let Some(value) = context(event, name) {
        return Some(value);
    }
    recorded(send_of(facts, event, name)?, name).map(Scalar::of)
}

/// A Go line's own name for a peer that is inferred from a listener. The node's lines outside its server have only that.
#[inline]
fn logged_peer<'t>(event: Event<'t>, id: Id<'t>) -> Option<Scalar<'t>> {
    let Id::Text(_) = id else { return None };
    let name = argument(event, "peer")?;
    let language = event.trace().source(event.source()).header.meta("language")?;
    (*language == "go".into()).then_some(name)
}

/// Returns the named argument of a log line.
fn argument<'t>(event: Event<'t>, name: &str) -> Option<Scalar<'t>> {
    arguments(event)?.get(name).map(Scalar::of)
}

fn arguments(event: Event<'_>) -> Option<MapRef<'_>> {
    if event.kind() == Some(Kind::Log) { event.field("args") } else { None }
}

fn recorded<'t>(event: Event<'t>, name: &str) -> Option<ValueRef<'t>> {
    // An argument hides a field of the line itself, such as `msg` or `level`.
    if let Some(value) = arguments(event).and_then(|arguments| arguments.get(name)) {
        return Some(value);
    }
    let record = event.record();
    if let Some(value) = record.field(name) {
        return Some(value);
    }
    // A rule asks each event for names of its context, such as `term`. Most events have no map that could hide those.
    let has_map = record.shape().fields.iter().any(|field| MAPS.contains(&&*field.name));
    if has_map || name.contains('.') { nested(&|outer| record.field(outer), name) } else { None }
}

fn nested<'t>(get: &dyn Fn(&str) -> Option<ValueRef<'t>>, name: &str) -> Option<ValueRef<'t>> {
    let mut paths =
        name.split_once('.').filter(|(outer, _)| !MAPS.contains(outer)).into_iter().chain(MAPS.map(|map| {
            let inner = name.strip_prefix(map).and_then(|rest| rest.strip_prefix('.'));
            (map, inner.unwrap_or(name))
        }));
    paths.find_map(|(outer, inner)| {
        let map = MapRef::from_value(get(outer)?)?;
        map.get(inner).or_else(|| nested(&|outer| map.get(outer), inner))
    })
}

#[inline(always)]
fn context<'t>(event: Event<'t>, name: &str) -> Option<Scalar<'t>> {
    let trace = event.trace();
    Some(match name {
        "term" => Scalar::Natural(event.term()?.0),
        "task" => Scalar::of_id(trace.tasks().id(event.task()?)),
        "test" => Scalar::of_id(trace.tests().label(event.test()?)),
        "cluster" => Scalar::of_id(trace.clusters().id(event.cluster()?)),
        "inc" => Scalar::Natural(event.incarnation()),
        "kind" => Scalar::of_text(event.kind_name()),
        "topic" => Scalar::of_text(topic(event)),
        _ => return None,
    })
}

/// Returns the event's topic. As for the standard kinds, that of `2pc.decide` is `2pc` unless it records another.
pub fn topic(event: Event<'_>) -> &str {
    event.topic().unwrap_or_else(|| topic_of_kind(event.kind_name()))
}

pub(crate) fn topic_of_kind(kind: &str) -> &str {
    kind.split_once('.').map_or(kind, |(topic, _)| topic)
}

/// Whether an event of `kind` takes the field `name` from the send of its message. A reply has its own standard fields.
fn inherits(kind: Option<Kind>, name: &str) -> bool {
    matches!(kind, Some(Kind::RpcRecv | Kind::RpcReply | Kind::RpcReturn | Kind::MsgRecv))
        && (name == "method" || !Kind::MsgSend.has_field(name))
}

fn send_of<'t>(facts: &Facts<'t>, event: Event<'t>, name: &str) -> Option<Event<'t>> {
    if !inherits(event.kind(), name) {
        return None;
    }
    let trace = event.trace();
    if let Some(rpc) = names::rpc_of(event).map(|rpc| facts.rpcs().get(rpc)) {
        return if rpc.ambiguous { None } else { rpc.send.map(|send| trace.event(send)) };
    }
    let edges = trace.follows_from(event.id()).take_while(|(_, to)| *to == event.id());
    edges.map(|(from, _)| trace.event(from)).find(|from| from.kind() == Some(Kind::MsgSend))
}

/// For each layout of the trace, whether its events may have the field `name`.
pub(crate) fn shapes_with(trace: &Trace, name: &str) -> Vec<bool> {
    let is_way = |field: &str| name.starts_with(field) || MAPS.contains(&field);
    let records = |shape: &ResolvedShape| {
        shape.shape.fields.iter().any(|field| match &field.encoding {
            Encoding::Map(inner) if !name.starts_with(&*field.name) => inner.iter().any(|it| is_way(&it.name)),
            _ => is_way(&field.name),
        })
    };
    let is_sent = trace.shapes().any(|it| matches!(it.kind, Some(Kind::RpcSend | Kind::MsgSend)) && records(it));
    trace.shapes().map(|it| CONTEXT.contains(&name) || records(it) || is_sent && inherits(it.kind, name)).collect()
}

/// Returns the fields that the program has named itself, and with `standard` also those of the vocabulary.
pub(crate) fn all(event: Event<'_>, standard: bool) -> Vec<(&str, Scalar<'_>)> {
    let mut fields = Vec::new();
    for (name, slot, value) in event.record().fields() {
        match (value, slot) {
            (ValueRef::Map(map), _) if MAPS.contains(&name) => fields.extend(map.iter()),
            (_, Slot::Extra) => fields.push((name, value)),
            (_, Slot::Own(_)) if standard => fields.push((name, value)),
            _ => {}
        }
    }
    fields.retain(|(name, _)| {
        let is_ours = is_search_field(event, name) || is_recorder_field(event, name);
        is_name(name) && !is_ours && !matches!(*name, "via" | "constants" | "protocol")
    });
    fields.into_iter().map(|(name, value)| (name, Scalar::of(value))).collect()
}
