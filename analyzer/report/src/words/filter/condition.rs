//! What one word of a filter requires of an event.

use std::cmp::Ordering;
use std::ops::RangeInclusive;

use peerscope_detect::facts::Facts;
use peerscope_format::value::{MapRef, ValueRef};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

use crate::words::field::{self, Scalar};
use crate::words::names;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    /// Any of these values, which are in lower case.
    Key(Key, Vec<String>),
    Term(Vec<RangeInclusive<u64>>),
    Field(Comparison),
    /// The wait, hold or RPC that the event begins is longer or shorter than this many ns.
    Lasts(Ordering, u64),
    /// A part of the event's description, in lower case.
    Text(String),
}

/// What stands before the colon of a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Key {
    /// The event's kind, or a dotted prefix of it: `lock` matches all lock events.
    Kind,
    Topic,
    /// The peer's name or id.
    Peer,
    /// The task's id, or a part of its name.
    Task,
    /// A part of the test's name.
    Test,
    /// Whole parts of `directory/file:line`.
    Source,
}

pub(super) const KEYS: [(&str, Key); 6] = [
    ("kind", Key::Kind),
    ("topic", Key::Topic),
    ("peer", Key::Peer),
    ("task", Key::Task),
    ("test", Key::Test),
    ("src", Key::Source),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Comparison {
    pub(super) field: String,
    pub(super) test: Test,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Test {
    /// The value is one of these, or equals the field that they name.
    AnyOf(Vec<Scalar<'static>>, Option<String>),
    NoneOf(Vec<Scalar<'static>>, Option<String>),
    /// The value is in one of these relations to a number.
    Number([Ordering; 2], Scalar<'static>),
    /// The same for another field.
    Field([Ordering; 2], String),
    /// Another field has the same value.
    SameAs(String),
    /// Another field has a different value.
    OtherThan(String),
}

impl Condition {
    /// Ranks it by the time that it takes.
    pub(super) fn cost(&self) -> u8 {
        match self {
            Condition::Key(..) | Condition::Term(_) => 0,
            Condition::Field(_) => 1,
            Condition::Lasts(..) => 2,
            Condition::Text(_) => 3,
        }
    }

    /// See [`super::Query::may_match_unseen`]. The description is in lower case.
    pub(super) fn may_hold_for_unseen(&self, description: &str) -> bool {
        let mentions = |text: &str| description.is_empty() || description.contains(&text.to_lowercase());
        let has_field = |name: &str| matches!(name, "msg" | "level") || mentions(&format!("{name}="));
        match self {
            Condition::Key(key @ (Key::Kind | Key::Topic), values) => values.iter().any(|it| key.accepts("log", it)),
            // A trace has only the files of the program.
            Condition::Key(Key::Source, _) | Condition::Lasts(..) => false,
            Condition::Key(..) | Condition::Term(_) => true,
            Condition::Field(comparison) => has_field(&comparison.field),
            Condition::Text(text) => mentions(text),
        }
    }

    pub(super) fn may_hold_for_log(&self) -> bool {
        match self {
            Condition::Key(Key::Kind, values) => values.iter().any(|it| Key::Kind.accepts("log", it)),
            _ => true,
        }
    }

    /// `has_text` searches the descriptions of `event`.
    pub(super) fn holds<'t>(&self, facts: &Facts<'t>, event: Event<'t>, has_text: &dyn Fn(&str) -> bool) -> bool {
        match self {
            Condition::Key(key, values) => values.iter().any(|value| key.has(event, value)),
            Condition::Term(ranges) => term_of(event).is_some_and(|term| ranges.iter().any(|it| it.contains(&term))),
            Condition::Field(comparison) => comparison.holds(facts, event),
            Condition::Lasts(relation, ns) => lasts(facts, event).is_some_and(|own| own.cmp(ns) == *relation),
            Condition::Text(text) => has_text(text),
        }
    }
}

/// The term of the event's peer, or else the one that an imported line shows.
pub(super) fn term_of(event: Event<'_>) -> Option<u64> {
    event.term().or_else(|| event.guessed_term()).map(|term| term.0)
}

impl Key {
    fn has(self, event: Event<'_>, wanted: &str) -> bool {
        let trace = event.trace();
        match self {
            Key::Kind => self.accepts(event.kind_name(), wanted),
            Key::Topic => self.accepts(field::topic(event), wanted),
            Key::Source => event.src().is_some_and(|src| self.accepts(src, wanted)),
            Key::Test => event.test().is_some_and(|test| self.accepts(&trace.tests().name(test), wanted)),
            Key::Peer => event.peer().is_some_and(|peer| {
                self.accepts(&trace.peers().name(peer), wanted)
                    || self.accepts(&trace.peers().id(peer).to_string(), wanted)
            }),
            Key::Task => event.task().is_some_and(|task| {
                // A number is an id. The full name of another task may have it as the line that spawned that task.
                let is_name = wanted.parse::<u64>().is_err();
                trace.tasks().id(task).to_string() == wanted
                    || is_name && self.accepts(&names::task(trace, task), wanted)
            }),
        }
    }

    /// Whether an event with this `value` of the key matches.
    pub(super) fn accepts(self, value: &str, wanted: &str) -> bool {
        match self {
            Key::Kind => value.split_at_checked(wanted.len()).is_some_and(|(start, rest)| {
                is_same(start, wanted) && (rest.is_empty() || rest.starts_with('.') || wanted.ends_with('.'))
            }),
            Key::Topic | Key::Peer => is_same(value, wanted),
            Key::Task => contains_unsplit(value, wanted, |it| it.is_ascii_digit()),
            Key::Source => contains_unsplit(value, wanted, |it| it.is_alphanumeric() || matches!(it, '_' | '-')),
            // The labs join unrelated numbers: `TestFigure83C` is the test `Figure8` of part `3C`.
            Key::Test => value.to_lowercase().contains(wanted),
        }
    }
}

/// Whether `value` contains `wanted`, which is in lower case, without splitting a run of characters that `belong` together.
fn contains_unsplit(value: &str, wanted: &str, belong: fn(char) -> bool) -> bool {
    let value = value.to_lowercase();
    let splits = |at: usize| value[..at].ends_with(belong) && value[at..].starts_with(belong);
    value.match_indices(wanted).any(|(start, _)| !splits(start) && !splits(start + wanted.len()))
}

/// Compares without regard to case.
fn is_same(one: &str, other: &str) -> bool {
    if one.is_ascii() { one.eq_ignore_ascii_case(other) } else { one.to_lowercase() == other.to_lowercase() }
}

impl Comparison {
    pub(super) fn reads(&self, name: &str) -> bool {
        match &self.test {
            Test::Field(_, other) | Test::SameAs(other) | Test::OtherThan(other) if other == name => true,
            _ => self.field == name,
        }
    }

    /// An event without the field fails every comparison.
    fn holds<'t>(&self, facts: &Facts<'t>, event: Event<'t>) -> bool {
        let Some(value) = field::get(facts, event, &self.field) else { return false };
        let equals = |wanted: &Scalar<'_>| match (&value, wanted) {
            (Scalar::Text(own), Scalar::Text(wanted)) => is_same(own, wanted),
            (_, Scalar::Text(wanted)) => self.constant(event).is_some_and(|name| is_same(name, wanted)),
            _ => value == *wanted,
        };
        let relates = |by: &[Ordering], other: &Scalar<'_>| value.compare(other).is_some_and(|it| by.contains(&it));
        let equals_field = |name: &String| field::get(facts, event, name).is_some_and(|other| other == value);
        match &self.test {
            Test::AnyOf(all, name) => all.iter().any(equals) || name.iter().any(equals_field),
            Test::NoneOf(all, name) => !all.iter().any(equals) && !name.iter().any(equals_field),
            Test::Number(by, number) => relates(by, number),
            Test::Field(by, name) => field::get(facts, event, name).is_some_and(|other| relates(by, &other)),
            Test::SameAs(name) => equals_field(name),
            Test::OtherThan(name) => field::get(facts, event, name).is_some_and(|other| other != value),
        }
    }

    /// Returns the name of the Go constant that the field holds.
    fn constant<'t>(&self, event: Event<'t>) -> Option<&'t str> {
        match event.field::<MapRef<'t>>("constants")?.get(&self.field)? {
            ValueRef::Text(name) => Some(name),
            _ => None,
        }
    }
}

/// The duration of the wait, RPC or hold that `event` begins, in ns. If it never ends, it is measured up to the end of
/// the trace.
fn lasts(facts: &Facts<'_>, event: Event<'_>) -> Option<u64> {
    let trace = event.trace();
    let wait = facts.waits().began_at(event.id()).map(|wait| wait.end);
    let call = || {
        let send = Some(event).filter(|event| event.kind() == Some(Kind::RpcSend))?;
        Some(facts.rpcs().get(names::rpc_of(send)?)).filter(|rpc| !rpc.ambiguous).map(|rpc| rpc.return_)
    };
    let end = wait.or_else(call).or_else(|| facts.holds().began_at(event.id()).map(|hold| hold.release))?;
    let last = || trace.events().next_back().map_or(0, |last| last.ts());
    Some(end.map_or_else(last, |end| trace.event(end).ts()).saturating_sub(event.ts()))
}
