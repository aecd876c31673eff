//! Finds the peer, the term and the role of a line in a group of fields, such as slog's `raft.term=2` or
//! `"raft":{"term":2}`.

use crate::fields::Fields;
use crate::text::is_named;
use crate::value::Value;

/// No group has a longer name. Each member repeats it.
const MAX_PATH: usize = 128;

/// The fields that mean the same in a group.
const LIFTED: &[&str] = &[
    "me",
    "node",
    "nodeid",
    "raftid",
    "serverid",
    "term",
    "currentterm",
    "role",
    "state",
    "newrole",
    "newstate",
    "votedfor",
];

/// Groups that describe a message, an entry or another peer.
const OTHERS: &[&str] = &[
    "args",
    "reply",
    "req",
    "request",
    "resp",
    "response",
    "msg",
    "message",
    "rpc",
    "vote",
    "entry",
    "log",
    "snapshot",
    "last",
    "prev",
    "old",
    "from",
    "to",
    "peer",
    "remote",
    "other",
    "target",
    "sender",
    "leader",
    "candidate",
    "follower",
    "client",
];

/// Copies each such field out of its group, unless the line has it outside too, or in several groups.
pub(super) fn lift(all: &mut Fields<'_>) {
    let mut found = Vec::new();
    for (name, value) in
        all.iter().filter(|(name, value)| matches!(value, Value::Map(_)) || name.as_bytes().contains(&b'.'))
    {
        collect(name, value, &mut found);
    }
    let is_unique = |name: &str| found.iter().filter(|(other, _)| other == name).count() == 1;
    // Each line has a few at most, so more belong to a table of peers.
    if found.len() > LIFTED.len() {
        return;
    }
    for (name, value) in &found {
        if is_unique(name) && !all.contains(name) {
            all.set(name.clone().into(), value.clone());
        }
    }
}

fn collect<'a>(path: &str, value: &Value<'a>, found: &mut Vec<(String, Value<'a>)>) {
    if path.len() > MAX_PATH {
        return;
    }
    if let Value::Map(members) = value {
        for (name, value) in members {
            collect(&format!("{path}.{name}"), value, found);
        }
        return;
    }
    let Some((groups, name)) = path.rsplit_once('.') else { return };
    let is_lifted = LIFTED.iter().any(|plain| is_named(name, plain));
    let is_of_other = |group: &str| {
        let is_numbered = group.ends_with(|c: char| c.is_ascii_digit());
        is_numbered || OTHERS.iter().any(|plain| is_named(group, plain))
    };
    if is_lifted && !groups.split('.').any(is_of_other) && value.is_id() {
        found.push((name.to_owned(), value.clone()));
    }
}
