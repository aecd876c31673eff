//! What clients do, in words.

use peerscope_format::value::ValueRef;

use super::judge::shown;
use super::{Object, Operation, Sort};
use crate::model::Trace;

/// `client 3`.
pub(crate) fn client(trace: &Trace, operation: &Operation<'_>) -> String {
    format!("client {}", trace.tables().clients.name(operation.client))
}

/// ``register `x` ``, or `the register` if it has no name.
pub(crate) fn object(object: &Object<'_>) -> String {
    let sort = match object.sort {
        Sort::Register => "register",
        Sort::KeyValue if object.keys.len() > 1 => "keys",
        Sort::KeyValue => "key",
        Sort::Lock => "lock",
        Sort::Queue => "queue",
    };
    match &object.keys[..] {
        [] => format!("the {}", if object.sort == Sort::KeyValue { "store" } else { sort }),
        [first, .., last] if object.keys.len() > 3 => format!("{sort} `{first}` to `{last}`"),
        keys => format!("{sort} {}", keys.iter().map(|key| format!("`{key}`")).collect::<Vec<_>>().join(", ")),
    }
}

fn value(value: Option<ValueRef<'_>>) -> String {
    match value {
        None => "something".into(),
        Some(ValueRef::Null) => shown(None),
        Some(other) => shown(Some(&other.to_string())),
    }
}

/// The two values of a `cas`.
fn pair(args: Option<ValueRef<'_>>) -> (String, String) {
    let mut values = match args {
        Some(ValueRef::List(values)) => values.iter().take(2).collect(),
        _ => Vec::new(),
    }
    .into_iter();
    (value(values.next()), value(values.next()))
}

/// What the client asks for: `asks to write 4`.
pub(crate) fn call(operation: &Operation<'_>) -> String {
    let args = operation.asked.args;
    match operation.asked.op.unwrap_or_default() {
        "read" | "get" => "asks what is there".into(),
        "write" | "put" => format!("asks to write {}", value(args)),
        "append" => format!("asks to append {}", value(args)),
        "cas" => {
            let (old, new) = pair(args);
            format!("asks to replace {old} by {new}")
        }
        "lock" => "asks for the lock".into(),
        "unlock" => "begins to release the lock".into(),
        "enqueue" => format!("asks to put in {}", value(args)),
        "dequeue" => "asks to take the first out".into(),
        other => format!("asks for `{other}`"),
    }
}

/// What the client is told: `is told that 4 is there`.
pub(crate) fn answer(operation: &Operation<'_>) -> String {
    let result = operation.result;
    match (operation.asked.op.unwrap_or_default(), result) {
        ("read" | "get", _) => format!("is told that {} is there", value(result)),
        ("write" | "put" | "append" | "enqueue", _) => "is told that it is done".into(),
        ("cas", Some(ValueRef::Bool(false))) => {
            format!("is told that it is not {} that is there", pair(operation.asked.args).0)
        }
        ("cas", _) => "is told that it is done".into(),
        ("lock", _) => "has the lock".into(),
        ("unlock", _) => "has released the lock".into(),
        ("dequeue", Some(ValueRef::Null)) => "is told that there is nothing".into(),
        ("dequeue", _) => format!("gets {}", value(result)),
        _ => "has its answer".into(),
    }
}

/// What the client did to `object`, as the begin of a title: ``reads 4 from register `x` ``.
pub(crate) fn deed(operation: &Operation<'_>, object: &str) -> String {
    let args = operation.asked.args;
    match (operation.asked.op.unwrap_or_default(), operation.result) {
        ("read" | "get", result) => format!("reads {} from {object}", value(result)),
        ("cas", Some(ValueRef::Bool(false))) => format!("is told that {} is not in {object}", pair(args).0),
        ("cas", _) => format!("replaces {} in {object}", pair(args).0),
        ("lock", _) => format!("gets {object}"),
        ("unlock", _) => format!("releases {object}"),
        ("dequeue", Some(ValueRef::Null)) => format!("finds nothing in {object}"),
        ("dequeue", result) => format!("takes {} out of {object}", value(result)),
        (other, _) => format!("has the answer to `{other}` on {object}"),
    }
}
