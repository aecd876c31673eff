//! Converts the entries of a Jepsen history to trace events for the calls and returns of client operations.
//!
//! The whole history is collected and validated first. If it is damaged or its workload is unsupported, it is still
//! converted, but not checked for linearizability.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::edn::{INVALID, Parsed};
use super::workload::{self, Entry, Type};
use crate::output::Output;

#[derive(Default)]
pub(super) struct History {
    entries: Vec<Entry>,
    /// One missing write would make correct reads look wrong, so a damaged history is not checked.
    is_damaged: bool,
}

fn entry(mut map: Value, line: u64) -> Option<Entry> {
    let kind = match map["type"].as_str()? {
        "invoke" => Type::Invoke,
        "ok" => Type::Ok,
        "fail" => Type::Fail,
        "info" => Type::Info,
        _ => return None,
    };
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let client = Some(text(map.get("process")?)).filter(|process| process != "nemesis");
    let (index, time, name) = (map["index"].as_u64(), map["time"].as_u64(), text(map.get("f")?));
    Some(Entry { line, index, time, client, kind, name, key: map["key"].take(), value: map["value"].take() })
}

impl History {
    pub(super) fn push(&mut self, map: Parsed, line: u64, out: &mut Output) {
        match map.and_then(|map| entry(map, line).ok_or(INVALID)) {
            Ok(entry) => self.entries.push(entry),
            Err(reason) => {
                self.is_damaged = true;
                out.skip(reason);
            }
        }
    }

    /// Orders the entries and returns their model, or the reason why they cannot be checked.
    fn prepare(&mut self) -> Result<&'static str, String> {
        if self.is_damaged {
            return Err("the history has invalid operations".into());
        }
        if self.entries.iter().all(|entry| entry.index.is_some()) {
            self.entries.sort_by_key(|entry| entry.index);
            if let Some(pair) = self.entries.windows(2).find(|pair| pair[0].index == pair[1].index) {
                return Err(format!("line {}: duplicate `:index`: expected one history per file", pair[1].line));
            }
        }
        let mut open = BTreeMap::new();
        for entry in self.entries.iter().filter(|entry| entry.client.is_some()) {
            if entry.kind == Type::Invoke {
                open.insert(&entry.client, entry);
                continue;
            }
            let Some(call) = open.remove(&entry.client).filter(|call| call.name == entry.name) else {
                return Err(format!("line {}: completion without an `:invoke`", entry.line));
            };
            let is_write = entry.kind == Type::Ok && matches!(&*entry.name, "write" | "put");
            if is_write && !entry.value.is_null() && entry.value != call.value {
                return Err(format!("line {}: the written value differs from that of the `:invoke`", entry.line));
            }
        }
        workload::infer(&mut self.entries)
    }

    pub(super) fn finish(&mut self, out: &mut Output) {
        let model = self.prepare().unwrap_or_else(|reason| {
            out.gap(format!("{reason}; linearizability is not checked"));
            "unsupported"
        });
        if model == "register" {
            workload::quote_strings(&mut self.entries);
        }
        if model == "register" && workload::may_start_at_zero(&self.entries) {
            out.gap(
                "the register holds 0 before any write completes, so it is assumed to start at 0; \
                begin the history with a write of its initial value",
            );
            let mut write = call(model, "write", &Value::Null, &0.into());
            (write["client"], write["line"]) = ("initial".into(), 1.into());
            out.event(write);
            out.event(json!({"kind": "op.return", "client": "initial", "outcome": "ok", "line": 1}));
        }
        // The order of the history is real time. Threads take `:time` before they append, so it may disagree.
        let mut time = 0;
        for entry in std::mem::take(&mut self.entries) {
            time = time.max(entry.time.unwrap_or(0));
            out.set_time(time);
            let mut event = event(model, &entry);
            event["line"] = entry.line.into();
            out.event(event);
        }
        // A history has no end marker, and every prefix of one is a complete history.
        out.event(json!({"kind": "process.end", "how": "exit 0"}));
    }
}

fn call(model: &str, name: &str, key: &Value, value: &Value) -> Value {
    let name = match (model, name) {
        ("lock", "acquire") => "lock",
        ("lock", "release") => "unlock",
        _ => name,
    };
    let mut event = json!({"kind": "op.call", "model": model, "op": name});
    for (field, value) in [("key", key), ("args", value)].into_iter().filter(|(_, value)| !value.is_null()) {
        event[field] = value.clone();
    }
    if matches!(name, "write" | "put") {
        event["args"] = value.clone();
    }
    event
}

fn event(model: &str, entry: &Entry) -> Value {
    let Some(client) = &entry.client else {
        return json!({"kind": "log", "topic": "nemesis", "msg": format!("nemesis {} {}", entry.name, entry.value)});
    };
    let mut event = match entry.kind {
        Type::Invoke => call(model, &entry.name, &entry.key, &entry.value),
        Type::Ok if entry.name == "cas" => json!({"kind": "op.return", "outcome": "ok", "result": true}),
        Type::Ok if entry.is_read() || model == "unsupported" => {
            json!({"kind": "op.return", "outcome": "ok", "result": entry.value})
        }
        Type::Ok => json!({"kind": "op.return", "outcome": "ok"}),
        Type::Fail => json!({"kind": "op.return", "outcome": "fail"}),
        Type::Info => json!({"kind": "op.return", "outcome": "unknown"}),
    };
    event["client"] = client.as_str().into();
    event
}
