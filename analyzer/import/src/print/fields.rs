//! Interprets the structured fields of a log line, and derives trace events from them.
//!
//! For example, `node=1 term=2 role=Leader` becomes a Raft role change of peer 1.

use peerscope_format::vocabulary::Kind;
use serde_json::Value;

use super::{Fields, Record, authors, set_default};
use crate::output::Output;
use crate::rules::scalar;

const CLUSTER: &[&str] = &["cluster", "clusterid", "groupid", "gid", "shard", "shardid", "regionid"];
/// The fields of an event that tell peers with the same id apart, and what logs call them.
pub(super) const SCOPE: &[(&str, &[&str])] = &[("cluster", CLUSTER), ("inc", &["inc"]), ("test", &["test"])];
const TERM: &[&str] = &["currentterm", "term"];
const ROLES: &[&str] = &["follower", "candidate", "precandidate", "leader", "learner"];

/// A value as it is printed: a string has no quotes.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The text of a line: its `message`, and then its `fields` as `key=value`.
pub(crate) fn after_message(message: &str, fields: &Fields) -> String {
    let mut line = message.to_owned();
    for (name, value) in fields {
        if !line.is_empty() {
            line.push(' ');
        }
        line.extend([name, "=", &text(value)]);
    }
    line
}

/// Whether `name` spells `plain`, which has only small letters. `node_id`, `nodeID` and `node.id` all spell `nodeid`.
pub(crate) fn is_named(name: &str, plain: &str) -> bool {
    let letters = name.bytes().filter(|byte| !matches!(byte, b'_' | b'-' | b'.'));
    letters.map(|byte| byte.to_ascii_lowercase()).eq(plain.bytes())
}

/// The first of the fields `names`, in any spelling, that is a string or a number.
pub(super) fn find<'a>(fields: &'a Fields, names: &[&str]) -> Option<&'a Value> {
    find_in(&[fields], names)
}

/// Like [`find`], from the first of `places` that has that field. It runs often for each line, so it makes one pass.
fn find_in<'a>(places: &[&'a Fields], names: &[&str]) -> Option<&'a Value> {
    let is_usable = |name: &str, value: &Value| {
        // The h2 crate, and so every gRPC program, has spans with `peer=Client` or `peer=Server`.
        let is_side = name == "peer" && (value == "Client" || value == "Server");
        !is_side && (value.is_string() || value.is_number())
    };
    let ranked = places.iter().copied().flatten().filter_map(|(name, value)| {
        let rank = names.iter().position(|plain| is_named(name, plain))?;
        is_usable(name, value).then_some((rank, value))
    });
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, value)| value)
}

/// The fields that tell the peer that logged a line from others with its id.
pub(super) fn scope(record: &Record<'_>) -> Fields {
    scope_in(&[&record.context, &record.fields])
}

/// Like [`scope`], from the first of `places` that has each field.
pub(super) fn scope_in(places: &[&Fields]) -> Fields {
    let mut scope = Fields::new();
    for &(field, names) in SCOPE {
        set_default(&mut scope, field, find_in(places, names).cloned());
    }
    scope
}

/// The term in a line's fields, or else in its spans.
pub(super) fn term(record: &Record<'_>) -> Option<u64> {
    term_number(find(&record.fields, TERM).or_else(|| find(&record.context, TERM))?)
}

/// The number of a term that is printed as `2`, `T2` or `Term(2)`.
fn term_number(value: &Value) -> Option<u64> {
    let text = text(value);
    let in_newtype = text.strip_prefix("Term(").and_then(|rest| rest.strip_suffix(')'));
    in_newtype.or(text.strip_prefix(['T', 't'])).unwrap_or(&text).parse().ok()
}

pub(super) fn is_term(name: &str) -> bool {
    TERM.iter().any(|plain| is_named(name, plain))
}

pub(super) fn is_role(value: &str) -> bool {
    ROLES.iter().any(|role| role.eq_ignore_ascii_case(value))
}

/// The standard kind of event that a line names.
pub(super) fn kind(record: &Record<'_>) -> Option<Kind> {
    record.fields.get("kind").and_then(Value::as_str).and_then(Kind::from_name)
}

/// The Raft role in a line's own fields.
pub(super) fn role(record: &Record<'_>) -> Option<&'static str> {
    let role = find(&record.fields, &["newrole", "newstate", "role", "state"])?.as_str()?.trim();
    ROLES.iter().copied().find(|known| known.eq_ignore_ascii_case(role))
}

/// Whether a line's own fields have a role or a vote, and its term.
pub(super) fn has_role_or_vote(record: &Record<'_>) -> bool {
    let has_vote = record.fields.contains_key("voted_for");
    (role(record).is_some() || has_vote) && find(&record.fields, TERM).is_some()
}

/// The events that a line's own fields describe. A span's role or term may be out of date, and is not used.
pub(super) fn events(record: &Record<'_>, has_peer: bool, is_raft: bool, out: &mut Output) -> Vec<Fields> {
    let fields = &record.fields;
    if let Some(kind) = kind(record)
        && (kind.name().contains('.') || kind == Kind::Invariant || has_peer)
    {
        return vec![fields.clone()];
    }
    let role = role(record).map(Value::from);
    let vote = fields.get("voted_for").filter(|vote| vote.is_string() || vote.is_number());
    let vote = vote.map(|vote| vote.as_str().map_or_else(|| vote.clone(), scalar));
    let (Some(term), true) = (find(fields, TERM), has_peer) else {
        let has_term = fields.keys().any(|name| is_term(name));
        if (role.is_some() || vote.is_some()) && has_term && (has_peer || authors::has_invalid_key(record)) {
            out.lose("invalid peer or term of a role or vote; expected a number or a string");
        }
        return Vec::new();
    };
    let term = term_number(term).map_or_else(|| term.clone(), Value::from);
    if role.is_none() && find(fields, &["newrole", "role"]).is_some() {
        let reason = format!("invalid `role`; expected one of {}; kept as text", ROLES.join(", "));
        // Among Raft's roles, it may stand for a change that detectors need. Another protocol has its own roles.
        if is_raft { out.lose(&reason) } else { out.skip(&reason) }
    }
    [("role", "role", role), ("vote", "for", vote.filter(|vote| vote != "None"))]
        .into_iter()
        .filter_map(|(kind, name, value)| Some([("kind", kind.into()), ("term", term.clone()), (name, value?)]))
        .map(|event| event.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
        .collect()
}

/// Gives an event the text of its line. A role or a vote also gets the line's other fields, for rules and filters.
pub(super) fn attach_line(record: &Record<'_>, event: &mut Fields) {
    let is_role_or_vote = event["kind"] == "role" || event["kind"] == "vote";
    if !is_role_or_vote {
        return set_default(event, "text", Some(&*record.message));
    }
    let mut others = record.fields.clone();
    others.retain(|name, value| event.get(name).is_none_or(|own| !text(own).eq_ignore_ascii_case(&text(value))));
    // In `args`, a field such as `task` or `line` is not taken for that of the event.
    set_default(event, "args", Some(others).filter(|others| !others.is_empty()));
    set_default(event, "text", Some(record.prose()).filter(|prose| !prose.is_empty()));
}
