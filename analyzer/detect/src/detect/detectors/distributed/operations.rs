//! Extracts the history of client operations from a trace, for the linearizability check.
//!
//! It pairs each `op.call` event with its `op.return`, and groups the operations by the object that they access: a
//! register, key, lock or queue. Each object is checked separately. Keys that share a transaction form one object.

mod real_time;
pub(crate) mod search;
pub(crate) mod words;
pub(crate) mod wrong_read;

use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::{Body, Kind, OpCall};

pub(crate) use self::real_time::RealTime;
use std::collections::BTreeMap;

use peerscope_trace::model::{ClientId, ClusterId, EventId, TestId, Trace};
use rustc_hash::FxHashMap;

use crate::finding::Gap;
use crate::kinds::GapKind;

/// The kinds of object that the trace format defines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sort {
    Register,
    KeyValue,
    Lock,
    Queue,
}

impl Sort {
    fn of(model: &str) -> Option<Sort> {
        Some(match model {
            "register" => Sort::Register,
            "kv" => Sort::KeyValue,
            "lock" => Sort::Lock,
            "queue" => Sort::Queue,
            _ => return None,
        })
    }
}

/// A client operation that took effect, or may have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Operation<'t> {
    pub(crate) client: ClientId,
    pub(crate) call: EventId,
    pub(crate) asked: OpCall<'t>,
    /// The `op.return` that confirms the operation, or `None` if its outcome is unknown.
    pub(crate) returned: Option<EventId>,
    pub(crate) result: Option<ValueRef<'t>>,
}

/// A test and a cluster. An object is identified by its scope, its sort and its key.
type Scope = (Option<TestId>, Option<ClusterId>);

/// An object and all client operations on it.
#[derive(Debug)]
pub(crate) struct Object<'t> {
    pub(crate) sort: Sort,
    /// The object's key, or several keys if transactions join them. Empty if the object has no name.
    pub(crate) keys: Vec<String>,
    /// In the order of their calls.
    pub(crate) operations: Vec<Operation<'t>>,
}

/// All operations of a trace.
#[derive(Debug, Default)]
pub(crate) struct Operations<'t> {
    pub(crate) objects: Vec<Object<'t>>,
    /// The reasons why some operations cannot be checked.
    pub(crate) unreadable: Vec<Gap>,
}

impl<'t> Operations<'t> {
    pub(crate) fn new(trace: &'t Trace) -> Self {
        let (operations, unpaired) = pair(trace);
        if unpaired > 0 {
            let why = format!(
                "{unpaired} `op.call` or `op.return` without a client or a matching call: the history is incomplete"
            );
            return Operations { objects: Vec::new(), unreadable: vec![Gap::everywhere(why)] };
        }
        let mut stores: BTreeMap<(Scope, &str), Vec<Operation<'t>>> = BTreeMap::new();
        for operation in operations {
            let call = trace.event(operation.call);
            let model = operation.asked.model.unwrap_or_default();
            stores.entry(((call.test(), call.cluster()), model)).or_default().push(operation);
        }
        let mut found = Operations::default();
        for ((_, model), operations) in stores {
            let Some(sort) = Sort::of(model) else {
                let gap = if model.is_empty() {
                    Gap::everywhere("an `op.call` names no model")
                } else {
                    Gap::everywhere(format!("unknown model `{model}`")).about(GapKind::Unreadable("model"))
                };
                found.unreadable.push(gap);
                continue;
            };
            // An operation that cannot be parsed may have changed any of these objects.
            if let Some(strange) = operations.iter().find(|operation| !search::is_readable(sort, operation)) {
                let name = strange.asked.op.unwrap_or_default();
                let gap = Gap::everywhere(format!("invalid operation `{name}` for model `{model}`"));
                found.unreadable.push(gap.about(GapKind::Unreadable("op")));
                continue;
            }
            let reads = || operations.iter().filter(|operation| matches!(operation.asked.op, Some("read" | "get")));
            if reads().any(|read| read.returned.is_some() && read.result.is_none()) {
                let why = "missing `result` in `op.return` of a read; write it even if it is empty or null";
                found.unreadable.push(Gap::everywhere(why));
            }
            let is_argument = |args| match args {
                ValueRef::List(list) => !list.is_empty(),
                other => !matches!(other, ValueRef::Null | ValueRef::Text("")),
            };
            if reads().any(|read| read.asked.key.is_none() && read.asked.args.is_some_and(is_argument)) {
                let why = "`op.call` of a read has `args` but no `key`; write the key in `key`";
                found.unreadable.push(Gap::everywhere(why));
                continue;
            }
            found.objects.extend(by_key(sort, operations));
        }
        found.unreadable.sort_by(|one, other| one.why.cmp(&other.why));
        found.unreadable.dedup();
        found
    }
}

/// Pairs calls with their returns, in call order, and drops the operations that certainly failed. Also returns the
/// number of events that could not be paired.
fn pair(trace: &Trace) -> (Vec<Operation<'_>>, usize) {
    let mut operations: Vec<Option<Operation<'_>>> = Vec::new();
    let mut open: FxHashMap<ClientId, usize> = FxHashMap::default();
    let mut unpaired = 0;
    let client = |id| trace.tables().clients.get((), id);
    for event in trace.events_of(&[Kind::OpCall, Kind::OpReturn]) {
        match event.body() {
            Body::OpCall(asked) => {
                let Some(client) = asked.client.and_then(client) else {
                    unpaired += 1;
                    continue;
                };
                // If the client's previous operation has not returned, its outcome stays unknown.
                open.insert(client, operations.len());
                operations.push(Some(Operation { client, call: event.id(), asked, returned: None, result: None }));
            }
            Body::OpReturn(answer) => {
                let Some(place) = answer.client.and_then(client).and_then(|client| open.remove(&client)) else {
                    unpaired += 1;
                    continue;
                };
                match (answer.outcome.unwrap_or("ok"), &mut operations[place]) {
                    ("ok", Some(operation)) => {
                        (operation.returned, operation.result) = (Some(event.id()), answer.result)
                    }
                    ("fail", operation) => *operation = None,
                    _ => {}
                }
            }
            _ => {}
        }
    }
    (operations.into_iter().flatten().collect(), unpaired)
}

/// Groups the operations on one kind of object by key. The keys of a transaction go into one group.
fn by_key(sort: Sort, operations: Vec<Operation<'_>>) -> Vec<Object<'_>> {
    let keys: Vec<Vec<String>> = operations.iter().map(search::keys).collect();
    let mut names: Vec<&str> = keys.iter().flatten().map(String::as_str).collect();
    names.sort();
    names.dedup();
    let place = |key: &String| names.binary_search(&key.as_str()).unwrap_or_default();
    // A union-find forest over the key names: each entry is the index of its parent, or its own index.
    let mut joined: Vec<usize> = (0..names.len()).collect();
    for keys in keys.iter().filter(|keys| keys.len() > 1) {
        for key in keys {
            let (one, other) = (first_of(&mut joined, place(&keys[0])), first_of(&mut joined, place(key)));
            joined[one.max(other)] = one.min(other);
        }
    }
    let mut objects: BTreeMap<Option<usize>, Object<'_>> = BTreeMap::new();
    for (operation, keys) in operations.into_iter().zip(&keys) {
        let first = keys.first().map(|key| first_of(&mut joined, place(key)));
        let object = objects.entry(first).or_insert_with(|| Object { sort, keys: Vec::new(), operations: Vec::new() });
        object.operations.push(operation);
    }
    for (place, name) in names.iter().enumerate() {
        if let Some(object) = objects.get_mut(&Some(first_of(&mut joined, place))) {
            object.keys.push((*name).to_owned());
        }
    }
    objects.into_values().collect()
}

/// The union-find representative of `place`, which is the lowest index in its set.
fn first_of(joined: &mut [usize], mut place: usize) -> usize {
    while joined[place] != place {
        joined[place] = joined[joined[place]];
        place = joined[place];
    }
    place
}
