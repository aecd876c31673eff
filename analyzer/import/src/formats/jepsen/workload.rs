//! Infers which kind of object a Jepsen history tests: a register, a key-value store or a lock.
//!
//! The linearizability check needs this model, but the file does not name it, so it is inferred from the names and
//! values of the operations.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// An invocation or a completion.
pub(super) struct Entry {
    pub(super) line: u64,
    pub(super) index: Option<u64>,
    pub(super) time: Option<u64>,
    /// `None` for the nemesis.
    pub(super) client: Option<String>,
    pub(super) kind: Type,
    pub(super) name: String,
    pub(super) key: Value,
    pub(super) value: Value,
}

impl Entry {
    pub(super) fn is_read(&self) -> bool {
        matches!(&*self.name, "read" | "get")
    }

    /// Whether the value is an argument or a result. Other completions may carry anything.
    fn has_value(&self) -> bool {
        self.client.is_some() && (self.kind == Type::Invoke || self.kind == Type::Ok && self.is_read())
    }

    fn accepts(&self, value: &Value) -> bool {
        match &*self.name {
            "cas" => pair(value).is_some_and(|(old, new)| is_scalar(old) && is_scalar(new)),
            "append" => value.is_string(),
            _ => is_scalar(value),
        }
    }
}

fn is_scalar(value: &Value) -> bool {
    !value.is_array() && !value.is_object()
}

fn pair(value: &Value) -> Option<(&Value, &Value)> {
    value.as_array().filter(|items| items.len() == 2).map(|items| (&items[0], &items[1]))
}

/// Returns the model, and splits the `[key value]` tuples of `jepsen.independent`.
pub(super) fn infer(entries: &mut [Entry]) -> Result<&'static str, String> {
    const MODELS: [(&str, &[&str]); 3] = [
        ("register", &["read", "write", "cas"]),
        ("kv", &["get", "put", "append"]),
        ("lock", &["acquire", "release", "lock", "unlock"]),
    ];
    // Some tests write the `cas` of a key as `[key old new]`.
    for entry in entries.iter_mut().filter(|entry| entry.name == "cas") {
        if let Some(items) = entry.value.as_array_mut().filter(|items| items.len() == 3) {
            let values = items.split_off(1);
            items.push(values.into());
        }
    }
    let valued = || entries.iter().filter(|entry| entry.has_value());
    let names: BTreeSet<&str> = valued().map(|entry| &*entry.name).collect();
    let model = MODELS.iter().find(|(_, known)| names.iter().all(|name| known.contains(name)));
    let is_tuple =
        |entry: &Entry| pair(&entry.value).is_some_and(|(key, value)| is_scalar(key) && entry.accepts(value));
    match model {
        Some((model, _)) if valued().all(|entry| entry.accepts(&entry.value)) => Ok(model),
        Some((model, _)) if valued().all(is_tuple) => {
            for entry in entries.iter_mut().filter(|entry| entry.has_value()) {
                (entry.key, entry.value) = (entry.value[0].take(), entry.value[1].take());
            }
            Ok(model)
        }
        _ => Err(format!(
            "unsupported workload (:{}): expected read/write/cas or get/put/append of scalar values, or acquire/release",
            names.into_iter().take(8).collect::<Vec<_>>().join(", :")
        )),
    }
}

/// Whether a single register may start at 0: that is seen before any write completes, and nil never is.
///
/// Registers with keys start at nil, as in Maelstrom's `lin-kv`.
pub(super) fn may_start_at_zero(entries: &[Entry]) -> bool {
    let mut calls = BTreeMap::new();
    let (mut is_written, mut saw_zero) = (false, false);
    for entry in entries.iter().filter(|entry| entry.client.is_some()) {
        if entry.kind == Type::Invoke {
            calls.insert(&entry.client, (entry, !is_written));
        } else if let Some((call, is_early)) = calls.remove(&entry.client).filter(|_| entry.kind == Type::Ok) {
            let seen = if call.is_read() { Some(&entry.value) } else { call.value.get(0) };
            if seen == Some(&Value::Null) || !call.key.is_null() {
                return false;
            }
            saw_zero |= is_early && seen.is_some_and(|seen| seen == 0);
            is_written |= !call.is_read();
        }
    }
    saw_zero
}

/// Quotes strings if the history also has numbers, because `4` and `"4"` differ in Jepsen but not in a trace.
pub(super) fn quote_strings(entries: &mut [Entry]) {
    let values = entries.iter_mut().filter(|entry| entry.has_value()).flat_map(|entry| match &mut entry.value {
        Value::Array(items) => items.as_mut_slice(),
        value => std::slice::from_mut(value),
    });
    let values: Vec<_> = values.collect();
    if values.iter().any(|value| value.is_number()) {
        values.into_iter().filter(|value| value.is_string()).for_each(|value| *value = value.to_string().into());
    }
}
