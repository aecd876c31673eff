//! Runs the linearizability check on one object, such as a register or a key.
//!
//! It translates the recorded calls and results of clients into operations of a model in [`crate::linearizability`],
//! runs the search for a valid order, and maps the result back to the recorded operations.

use std::rc::Rc;

use peerscope_format::value::ValueRef;

use super::{Object, Operation, RealTime, Sort};
use crate::linearizability::models::{
    KeyValue, KeyValueOperation, Lock, LockOperation, Queue, QueueOperation, Register, RegisterOperation, Text,
};
use crate::linearizability::{Budget, Call, Model, Verdict, explain};

/// A value as text, because emitters write both 4 and "4" for the same value. `None` is null.
type Content = Option<Rc<str>>;

/// The result of the search for a valid order.
pub(crate) enum SearchResult {
    Fits,
    Violated(Violated),
    Unknown,
}

/// Explains why no valid order exists. Operations are given as indexes into [`Object::operations`].
pub(crate) struct Violated {
    /// The operation that cannot be linearized.
    pub(crate) operation: usize,
    /// How many of the operations that returned before it can be linearized.
    pub(crate) fitted: usize,
    /// The operations that contradict each other.
    pub(crate) core: Vec<usize>,
    /// The states that the object could have had when the operation returned.
    pub(crate) states: Vec<StateWords>,
}

/// What an object can have done.
pub(crate) enum StateWords {
    /// It has held these values.
    Held(String),
    /// It has been like this, such as `empty`.
    Been(&'static str),
}

/// Searches for a valid order of all operations on the object.
pub(crate) fn evaluate(object: &Object<'_>, time: &RealTime<'_>, budget: &mut Budget) -> SearchResult {
    match object.sort {
        Sort::Register => search(&Register { initial: None }, object, time, budget, register, |state: &Content| {
            StateWords::Held(shown(state.as_deref()))
        }),
        Sort::KeyValue => {
            let store = KeyValue { keys: object.keys.len().max(1) };
            let place = |key: &str| object.keys.binary_search_by(|other| other.as_str().cmp(key)).unwrap_or(0);
            let describe = |state: &Vec<Text>| {
                let texts = state.iter().map(|text| shown(Some(&text.to_string())));
                StateWords::Held(texts.collect::<Vec<_>>().join(", "))
            };
            search(&store, object, time, budget, |operation| key_value(operation, &place), describe)
        }
        Sort::Lock => search(&Lock, object, time, budget, lock, |is_held| {
            StateWords::Been(if *is_held { "held" } else { "free" })
        }),
        Sort::Queue => search(&Queue::new(), object, time, budget, queue, |state: &Vec<Content>| {
            let first: Vec<_> = state.iter().take(3).map(|value| shown(value.as_deref())).collect();
            match state.len() {
                0 => StateWords::Been("empty"),
                1..=3 => StateWords::Held(first.join(", ")),
                _ => StateWords::Held(format!("{} and {} more", first.join(", "), state.len() - 3)),
            }
        }),
    }
}

fn search<M: Model>(
    model: &M,
    object: &Object<'_>,
    time: &RealTime<'_>,
    budget: &mut Budget,
    read: impl Fn(&Operation<'_>) -> Option<Option<M::Operation>>,
    describe: impl Fn(&M::State) -> StateWords,
) -> SearchResult {
    let mut places = Vec::new();
    let mut history = Vec::new();
    for (place, operation) in object.operations.iter().enumerate() {
        let Some(recorded) = read(operation).flatten() else { continue };
        places.push(place);
        let clock = time.clock(time.event(operation.call));
        // A return on another clock shows that the operation took effect, but not when on this clock.
        let returned = operation
            .returned
            .map(|returned| if time.clock(time.event(returned)) == clock { time.number(returned) } else { u64::MAX });
        let (called, after) = (time.number(operation.call), time.before(operation.call));
        history.push(Call { operation: recorded, clock, called, returned, after });
    }
    leave_out_silent_clocks(&mut history);
    let violation = match explain(model, &history, budget) {
        Ok(violation) => violation,
        Err(Verdict::Linearizable(_)) => return SearchResult::Fits,
        Err(_) => return SearchResult::Unknown,
    };
    SearchResult::Violated(Violated {
        operation: places[violation.operation],
        fitted: violation.prefix.iter().filter(|place| history[**place].returned.is_some()).count(),
        core: violation.core.iter().map(|place| places[*place]).collect(),
        states: violation.states.iter().map(describe).collect(),
    })
}

/// Renumbers the clocks, leaving out those without a call. With a single clock, the search is faster and explains more.
fn leave_out_silent_clocks<O>(history: &mut [Call<O>]) {
    let mut clocks: Vec<usize> = history.iter().map(|call| call.clock).collect();
    clocks.sort();
    clocks.dedup();
    for call in history {
        call.clock = clocks.partition_point(|clock| *clock < call.clock);
        call.after.retain_mut(|(clock, _)| match clocks.binary_search(clock) {
            Ok(place) => {
                *clock = place;
                true
            }
            Err(_) => false,
        });
    }
}

/// Formats a value: numbers are unchanged, text is quoted, and the middle of a long value is elided.
pub(crate) fn shown(value: Option<&str>) -> String {
    const ENDS: usize = 16;
    let Some(text) = value else { return "null".into() };
    if text.parse::<f64>().is_ok() || matches!(text, "true" | "false") {
        return text.into();
    }
    let letters = text.chars().count();
    if letters <= 3 * ENDS {
        return format!("{text:?}");
    }
    let (begin, end): (String, String) =
        (text.chars().take(ENDS).collect(), text.chars().skip(letters - ENDS).collect());
    format!("{:?}", format!("{begin}...{end}"))
}

/// Whether the model for `sort` can parse the operation.
pub(crate) fn is_readable(sort: Sort, operation: &Operation<'_>) -> bool {
    match sort {
        Sort::Register => register(operation).is_some(),
        Sort::KeyValue => key_value(operation, &|_| 0).is_some(),
        Sort::Lock => lock(operation).is_some(),
        Sort::Queue => queue(operation).is_some(),
    }
}

/// The keys of the objects that the operation touches.
pub(crate) fn keys(operation: &Operation<'_>) -> Vec<String> {
    match (operation.asked.op, operation.asked.args) {
        (Some("txn"), Some(ValueRef::List(steps))) => {
            let key = |step| match step {
                ValueRef::List(step) => step.iter().nth(1).map(|key| key.to_string()),
                _ => None,
            };
            steps.iter().filter_map(key).collect()
        }
        _ => operation.asked.key.map(|key| key.to_string()).into_iter().collect(),
    }
}

fn content(value: ValueRef<'_>) -> Content {
    match value {
        ValueRef::Null => None,
        // A single argument may be written as a list of one.
        ValueRef::List(list) if list.len() == 1 => list.iter().next().and_then(content),
        other => Some(other.to_string().into()),
    }
}

/// The text under a key: an unwritten one may be read as null or as "".
fn text(value: ValueRef<'_>) -> Rc<str> {
    content(value).unwrap_or_else(|| "".into())
}

// The parsers below return `None` if the model has no such operation, and `Some(None)` if the operation says nothing
// about the object's state.

fn register(operation: &Operation<'_>) -> Option<Option<RegisterOperation<Content>>> {
    Some(match (operation.asked.op?, operation.asked.args) {
        ("read", _) => operation.result.map(|value| RegisterOperation::Read { value: Some(content(value)) }),
        ("write", Some(value)) => Some(RegisterOperation::Write { value: content(value) }),
        ("cas", Some(ValueRef::List(values))) if values.len() == 2 => {
            let mut values = values.iter().map(content);
            let done = match operation.result {
                Some(ValueRef::Bool(done)) => Some(done),
                _ => None,
            };
            Some(RegisterOperation::CompareAndSet { old: values.next()?, new: values.next()?, done })
        }
        _ => return None,
    })
}

fn lock(operation: &Operation<'_>) -> Option<Option<LockOperation>> {
    match operation.asked.op? {
        // A failed attempt did not acquire the lock.
        _ if matches!(operation.result, Some(ValueRef::Bool(false))) => Some(None),
        "lock" => Some(Some(LockOperation::Lock)),
        "unlock" => Some(Some(LockOperation::Unlock)),
        _ => None,
    }
}

fn queue(operation: &Operation<'_>) -> Option<Option<QueueOperation<Content>>> {
    match (operation.asked.op?, operation.asked.args) {
        ("enqueue", Some(value)) => Some(Some(QueueOperation::Enqueue { value: content(value) })),
        ("dequeue", _) => Some(Some(match operation.result.map(content) {
            Some(None) => QueueOperation::Dequeue { value: None },
            Some(taken) => QueueOperation::Dequeue { value: Some(taken) },
            None => QueueOperation::DequeueSomething,
        })),
        _ => None,
    }
}

fn key_value(operation: &Operation<'_>, place: &dyn Fn(&str) -> usize) -> Option<Option<KeyValueOperation>> {
    let key = || operation.asked.key.map_or(0, |key| place(&key.to_string()));
    let args = operation.asked.args;
    match operation.asked.op? {
        "get" => Some(operation.result.map(|value| KeyValueOperation::Get { key: key(), value: Some(text(value)) })),
        "txn" => transaction(args?, operation.result, place).map(Some),
        name => change(name, key(), args?).map(Some),
    }
}

fn change(name: &str, key: usize, value: ValueRef<'_>) -> Option<KeyValueOperation> {
    match name {
        "put" => Some(KeyValueOperation::Put { key, value: text(value) }),
        "append" => Some(KeyValueOperation::Append { key, value: text(value) }),
        _ => None,
    }
}

/// Parses a transaction. Its result has one value per step, or one per step that reads.
fn transaction(
    steps: ValueRef<'_>,
    result: Option<ValueRef<'_>>,
    place: &dyn Fn(&str) -> usize,
) -> Option<KeyValueOperation> {
    let ValueRef::List(steps) = steps else { return None };
    let results: Option<Vec<ValueRef<'_>>> = match result {
        Some(ValueRef::List(values)) => Some(values.iter().collect()),
        Some(_) => return None,
        None => None,
    };
    let has_all = results.as_ref().is_some_and(|results| results.len() == steps.len());
    let mut read = 0;
    let mut operations = Vec::new();
    for (number, step) in steps.iter().enumerate() {
        let ValueRef::List(step) = step else { return None };
        let mut parts = step.iter();
        let (Some(ValueRef::Text(name)), Some(key)) = (parts.next(), parts.next()) else { return None };
        let key = place(&key.to_string());
        if name != "get" {
            operations.push(change(name, key, parts.next()?)?);
            continue;
        }
        let value = match &results {
            Some(results) => Some(text(*results.get(if has_all { number } else { read })?)),
            None => None,
        };
        read += 1;
        operations.push(KeyValueOperation::Get { key, value });
    }
    Some(KeyValueOperation::Transaction(operations))
}
