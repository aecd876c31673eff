//! Parses the structured `key=value` fields of a log line, and derives trace events from them.
//!
//! For example, `node=1 term=2 role=Leader` becomes a Raft role change of peer 1.

use peerscope_format::vocabulary::Kind;
use serde_json::Value;

use super::{Fields, Record, set_default};
use crate::output::Output;
use crate::rules::scalar;

/// Names for the peer that logs. `peer` comes late because next to `node` it means the remote one.
const PEER: &[&str] = &["me", "node_id", "node", "raft_id", "server_id", "peer", "peer_id"];
const CLUSTER: &[&str] = &["cluster", "cluster_id", "group_id", "gid", "shard", "shard_id", "region_id"];
const TERM: &[&str] = &["current_term", "term"];
const ROLES: &[&str] = &["follower", "candidate", "precandidate", "leader", "learner"];

/// Parses the `key=value` pairs that end `text`. Values may contain spaces inside quotes or brackets.
pub(super) fn trailing(text: &str) -> Fields {
    let (mut depth, mut quoted, mut escaped) = (0usize, false, false);
    let words = text.split(|c| {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = quoted,
            '"' => quoted = !quoted,
            '(' | '[' | '{' if !quoted => depth += 1,
            ')' | ']' | '}' if !quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        c == ' ' && depth == 0 && !quoted
    });
    let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "_.".contains(c));
    let mut fields = Fields::new();
    for word in words {
        match word.split_once('=') {
            // A comma shows that the pair was formatted into the message.
            Some((name, value)) if is_name(name) && !value.ends_with(',') => {
                fields.insert(name.to_owned(), scalar(value));
            }
            // The body of a struct's `Debug` output.
            _ if word.starts_with('{') => {}
            _ => fields.clear(),
        }
    }
    fields
}

fn find<'a>(fields: &'a Fields, names: &[&str]) -> Option<&'a Value> {
    // The h2 crate, and so every gRPC program, has spans with `peer=Client` or `peer=Server`.
    let is_side = |name: &str, value: &Value| name == "peer" && (value == "Client" || value == "Server");
    let mut values = names.iter().filter_map(|&name| fields.get(name).filter(|value| !is_side(name, value)));
    values.find(|value| value.is_string() || value.is_number())
}

/// The fields that identify the peer that logged a line.
pub(super) fn scope(record: &Record<'_>) -> Fields {
    let mut scope = Fields::new();
    for (field, names) in [("peer", PEER), ("cluster", CLUSTER), ("inc", &["inc"]), ("test", &["test"])] {
        let value = names.iter().find_map(|name| find(&record.context, &[name]).or(find(&record.fields, &[name])));
        set_default(&mut scope, field, value.cloned());
    }
    scope
}

/// The events that a line's own fields describe. A span's role or term may be out of date, and is not used.
pub(super) fn events(record: &Record<'_>, out: &mut Output) -> Vec<Fields> {
    let fields = &record.fields;
    let has_peer = || scope(record).contains_key("peer");
    if let Some(kind) = fields.get("kind").and_then(Value::as_str).and_then(Kind::from_name)
        && (kind.name().contains('.') || kind == Kind::Invariant || has_peer())
    {
        return vec![fields.clone()];
    }
    let role = find(fields, &["new_role", "new_state", "role", "state"]).and_then(Value::as_str).and_then(|role| {
        ROLES.iter().find(|known| known.eq_ignore_ascii_case(role.trim())).map(|&known| Value::from(known))
    });
    let vote = find(fields, &["voted_for"]).map(|vote| vote.as_str().map_or_else(|| vote.clone(), scalar));
    let Some(term) = find(fields, TERM).filter(|_| has_peer()) else {
        let has =
            |names: &[&str]| names.iter().any(|&name| fields.contains_key(name) || record.context.contains_key(name));
        if (role.is_some() || vote.is_some()) && has(PEER) && TERM.iter().any(|&name| fields.contains_key(name)) {
            out.lose("invalid peer or term of a role or vote; expected a number or a string");
        }
        return Vec::new();
    };
    if role.is_none() && find(fields, &["new_role", "role"]).is_some() {
        out.lose(&format!("invalid `role`; expected one of {}", ROLES.join(", ")));
    }
    [("role", "role", role), ("vote", "for", vote.filter(|vote| vote != "None"))]
        .into_iter()
        .filter_map(|(kind, name, value)| Some([("kind", kind.into()), ("term", term.clone()), (name, value?)]))
        .map(|event| event.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
        .collect()
}
