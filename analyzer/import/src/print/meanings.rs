//! Derives events from the structured fields of a log line.
//!
//! For example, `node=1 term=2 role=Leader` becomes a Raft role change of peer 1.

use peerscope_format::vocabulary::Kind;

use crate::event::Event;
use crate::fields::{all_roles, role_named};
use crate::key::{Key, Meaning};
use crate::output::Output;
use crate::record::Record;
use crate::value::Value;

/// The fields of an event that tell peers with the same id apart, and what they mean in a log.
pub(super) const SCOPE: [(&str, Meaning); 3] =
    [("cluster", Meaning::Cluster), ("inc", Meaning::Incarnation), ("test", Meaning::Test)];

/// The value of the best key of `meaning`, in the spans of a line or else in its own fields.
pub(super) fn in_scope<'r>(record: &'r Record<'_>, meaning: Meaning) -> Option<&'r Value<'r>> {
    let mut keys = record.context.keys().with(record.fields.keys()).of(meaning);
    keys.find_map(|key| value_of(record, key))
}

/// The value of `key` in the spans of a line, or else in its own fields.
pub(super) fn value_of<'r>(record: &'r Record<'_>, key: Key) -> Option<&'r Value<'r>> {
    record.context.id_of(key).or_else(|| record.fields.id_of(key))
}

/// The standard kind of event that a line names.
pub(super) fn kind(record: &Record<'_>) -> Option<Kind> {
    record.fields.get("kind").and_then(Value::as_str).and_then(Kind::from_name)
}

/// The Raft role in a line's own fields.
pub(super) fn role(record: &Record<'_>) -> Option<&'static str> {
    role_named(record.fields.find(Meaning::Role)?.1.as_str()?.trim())
}

/// Whether a line has a string or a number for one of the keys of `meaning` with these `names`.
pub(super) fn has_any(record: &Record<'_>, meaning: Meaning, names: &[&str]) -> bool {
    let mut keys = record.fields.keys().of(meaning);
    keys.any(|key| names.contains(&key.name()) && record.fields.id_of(key).is_some())
}

/// Whether a line's own fields have a role or a vote, and its term.
pub(super) fn has_role_or_vote(record: &Record<'_>) -> bool {
    record.fields.find(Meaning::Term).is_some() && (role(record).is_some() || record.fields.contains("voted_for"))
}

/// What the peer of a line's events would be.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Named {
    Peer,
    /// The field for it is neither a string nor a number.
    Invalid,
    Nobody,
}

/// Whether the fields of a line may describe an event. Most lines have none of these.
pub(super) fn may_be_event(record: &Record<'_>) -> bool {
    record.fields.contains("kind") || record.fields.contains("voted_for") || record.fields.has(Meaning::Role)
}

/// The events that a line's own fields describe. A span's role or term may be out of date, and is not used.
pub(super) fn events<'r>(record: &'r Record<'_>, named: Named, is_raft: bool, out: &mut Output) -> Vec<Event<'r>> {
    let fields = &record.fields;
    if let Some(kind) = kind(record)
        && (kind.name().contains('.') || kind == Kind::Invariant || named == Named::Peer)
    {
        return vec![Vec::from_iter(fields.iter().map(|(name, value)| (name.into(), value.lent()))).into()];
    }
    let role = role(record);
    let vote = fields.get("voted_for").filter(|vote| vote.is_id());
    let vote = vote.map(|vote| vote.as_str().map_or_else(|| vote.clone(), Value::of_printed));
    let (Some((_, term)), Named::Peer) = (fields.find(Meaning::Term), named) else {
        if (role.is_some() || vote.is_some()) && fields.has(Meaning::Term) && named != Named::Nobody {
            out.lose("invalid peer or term of a role or vote; expected a number or a string");
        }
        return Vec::new();
    };
    let term = record.own_term().map_or_else(|| term.lent(), Value::from);
    if role.is_none() && has_any(record, Meaning::Role, &["newrole", "role"]) {
        let reason = format!("invalid `role`; expected one of {}; kept as text", all_roles());
        // Among Raft's roles, it may stand for a change that detectors need. Another protocol has its own roles.
        if is_raft { out.lose(&reason) } else { out.skip(&reason) }
    }
    let role = role.map(|role| Event::new("role").with("role", role));
    let vote = vote.filter(|vote| vote.as_str() != Some("None")).map(|vote| Event::new("vote").with("for", vote));
    role.into_iter().chain(vote).map(|event| event.with("term", term.clone())).collect()
}

/// Gives an event the text of its line. A role or a vote also gets the line's other fields, for rules and filters.
pub(super) fn attach_line<'r>(record: &'r Record<'_>, event: &mut Event<'r>) {
    if !event.is("role") && !event.is("vote") {
        return event.set_default("text", Some(&*record.message));
    }
    let is_new = |(name, value): &(&str, &Value<'_>)| {
        event.get(name).is_none_or(|own| !own.text().eq_ignore_ascii_case(&value.text()))
    };
    let others = Vec::from_iter(record.fields.iter().filter(is_new).map(|(name, value)| (name.into(), value.lent())));
    // In `args`, a field such as `task` or `line` is not taken for that of the event.
    event.set_default("args", (!others.is_empty()).then_some(Value::Map(others)));
    event.set_default("text", Some(record.prose()).filter(|prose| !prose.is_empty()));
}
