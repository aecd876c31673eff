//! Compile-time checks of the names of event kinds and fields.
//!
//! The JSON Lines reader ignores case and separators in names. These checks do too, so that a user's own kinds and
//! fields keep their meaning when a trace is converted.

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::{Common, Kind};

const ENVELOPE: &[&str] = &["ts", "kind", "test", "cluster", "peer", "inc", "term", "task"];

/// The reader strips these prefixes from a kind.
const KIND_PREFIXES: &[&str] = &["eventkind", "eventtype", "event", "kind", "ev"];

/// Returns the part of `kind` before its first dot.
pub const fn topic_of(kind: &str) -> &str {
    let mut end = 0;
    while end < kind.len() && kind.as_bytes()[end] != b'.' {
        end += 1;
    }
    kind.split_at(end).0
}

/// Whether `kind` has the form `topic.name`.
pub const fn is_kind_name(kind: &str) -> bool {
    let topic = topic_of(kind);
    let mut bytes = kind.as_bytes();
    while let [b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'-' | b'.' | 128.., rest @ ..] = bytes {
        bytes = rest;
    }
    bytes.is_empty() && !topic.is_empty() && kind.len() > topic.len() + 1
}

/// Whether a reader could take an event of the kind `name` with these `fields` for a standard one.
pub const fn resembles_standard(name: &str, fields: &[&str]) -> bool {
    let topic = topic_of(name);
    let unprefixed = if has(KIND_PREFIXES, topic) { name.split_at(topic.len()).1 } else { name };
    let mut kinds = Kind::ALL;
    while let [kind, rest @ ..] = kinds {
        let is_family = kind.topic().len() < kind.name().len();
        let is_close = match kind.fields() {
            _ if is_family => is_same(topic, kind.topic()),
            [first, ..] => strip_prefix(name, kind.name()).is_some() && has(fields, first.name),
            [] => false,
        };
        if is_close || is_same(unprefixed, kind.name()) {
            return true;
        }
        kinds = rest;
    }
    is_same(topic, PANIC_TOPIC)
}

/// Whether events of every kind can have a field called `name`.
pub const fn is_reserved(name: &str) -> bool {
    let mut common = Common::ALL;
    while let [(_, field), rest @ ..] = common {
        if is_same(field.name, name) {
            return true;
        }
        common = rest;
    }
    has(ENVELOPE, name)
}

/// Whether `name` spells a standard field of `kind`.
pub const fn is_standard(kind: Kind, name: &str) -> bool {
    let mut fields = kind.fields();
    while let [field, rest @ ..] = fields {
        if is_same(field.name, name) {
            return true;
        }
        fields = rest;
    }
    is_extension(kind, name)
}

const fn is_extension(kind: Kind, name: &str) -> bool {
    matches!(
        (kind, name.as_bytes()),
        (Kind::ReplyUsed, b"inferred") | (Kind::Fault, b"point" | b"for" | b"rule" | b"nth")
    )
}

pub(super) const fn check_names(kind: Kind, mut names: &[&str]) {
    while let [name, rest @ ..] = names {
        assert!(is_extension(kind, name) || kind.has_field(name), "unknown field for this event kind");
        names = rest;
    }
}

pub(super) const fn check_unique(mut names: &[&str]) {
    while let [name, rest @ ..] = names {
        assert!(!has(rest, name), "a field is specified more than once");
        names = rest;
    }
}

/// Whether the reader would take one of `names` for a misspelled `outcome`.
pub(super) const fn suggests_outcome(names: &[&str]) -> bool {
    !has(names, "outcome") && (has(names, "ok") || has(names, "status") || has(names, "err") || has(names, "error"))
}

pub(super) const fn has(mut names: &[&str], wanted: &str) -> bool {
    while let [name, rest @ ..] = names {
        if is_same(name, wanted) {
            return true;
        }
        names = rest;
    }
    false
}

const fn is_same(one: &str, other: &str) -> bool {
    matches!(strip_prefix(one, other), Some([]))
}

const fn strip_prefix<'a>(text: &'a str, prefix: &str) -> Option<&'a [u8]> {
    let (mut text, mut prefix) = (text.as_bytes(), prefix.as_bytes());
    loop {
        match (text, prefix) {
            ([b'_' | b'-' | b'.' | b':' | b' ', rest @ ..], _) => text = rest,
            (_, [b'_' | b'-' | b'.' | b':' | b' ', rest @ ..]) => prefix = rest,
            (_, []) => return Some(text),
            ([one, ones @ ..], [other, others @ ..]) if one.eq_ignore_ascii_case(other) => {
                (text, prefix) = (ones, others);
            }
            _ => return None,
        }
    }
}
