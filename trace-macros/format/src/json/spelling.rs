//! Maps the alternative spellings that a JSON Lines trace may use to Peerscope's standard names of event kinds, fields
//! and enumeration values. For example, `StateLeader` and `Role.LEADER` both mean `leader`.
//!
//! It also finds near misses, such as typos. Those are only suggested to the user, not applied.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::vocabulary::{Kind, rules};

/// Longer text is not a spelling of any name.
const MAX_NAME: usize = 64;

/// Words that enum constants are prefixed with. Stripping any prefix would read `NotLeader` as `leader`.
const AFFIXES: &[&str] = &[
    "raft",
    "node",
    "peer",
    "server",
    "state",
    "status",
    "role",
    "outcome",
    "result",
    "verdict",
    "operation",
    "op",
    "kind",
    "event",
    "ev",
    "type",
    "model",
    "mode",
    "lock",
    "level",
    "fault",
    "snapshot",
    "err",
];

/// Names and their synonyms. A synonym counts only where the name is a valid value.
const SYNONYMS: &[(&str, &[&str])] = &[
    ("ok", &["success", "succeeded"]),
    ("pass", &["passed", "ok", "success"]),
    ("fail", &["failed", "failure"]),
    ("skip", &["skipped"]),
    ("error", &["err", "fail", "failed"]),
    ("unknown", &["timeout", "timedout", "maybe", "info"]),
    ("timeout", &["timedout"]),
    ("cancelled", &["canceled"]),
    ("shared", &["read", "r"]),
    ("exclusive", &["write", "w"]),
    ("restarted", &["restart"]),
    ("crashed", &["crash"]),
    ("warn", &["warning"]),
];

/// Fields, and names that suggest them without certainly meaning the same.
const LOOKALIKES: &[(&str, &[&str])] = &[
    ("peer", &["node", "nodeid", "peerid", "serverid", "me", "replica"]),
    ("term", &["currentterm"]),
    ("inc", &["incarnation"]),
    ("task", &["goroutine", "goid", "gid", "tid", "threadid", "taskid"]),
    ("digest", &["command", "cmd"]),
    ("vote", &["votedfor"]),
    ("granted", &["votegranted"]),
    ("match", &["matchindex"]),
    ("next", &["nextindex"]),
    ("prev_index", &["prevlogindex"]),
    ("prev_term", &["prevlogterm"]),
    ("last_index", &["lastlogindex"]),
    ("last_term", &["lastlogterm"]),
    ("outcome", &["status", "ok", "err", "error"]),
    ("verdict", &["status", "result", "outcome", "ok", "passed", "failed"]),
];

fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars()
        .filter(|letter| !matches!(letter, '_' | '-' | '.' | ':' | ' '))
        .map(|letter| letter.to_ascii_lowercase())
}

/// Whether two names differ only in letter case and separators.
pub(super) fn same(one: &str, other: &str) -> bool {
    match (one.as_bytes(), other.as_bytes()) {
        ([a, ..], [b, ..]) => a.eq_ignore_ascii_case(b) && (one == other || letters(one).eq(letters(other))),
        _ => false,
    }
}

/// The one of `names` that `text` spells: `LEADER`, `StateLeader` and `Role.LEADER` all spell `leader`.
pub(super) fn variant(text: &str, names: impl Iterator<Item = &'static str> + Clone) -> Option<&'static str> {
    if text.len() > MAX_NAME {
        return None;
    }
    if let Some(name) = names.clone().find(|name| name.eq_ignore_ascii_case(text)) {
        return Some(name);
    }
    let find = |text: &str| {
        let mut meant = SYNONYMS.iter().filter(|(_, synonyms)| synonyms.contains(&text)).map(|(name, _)| *name);
        names.clone().find(|name| same(name, text)).or_else(|| meant.find(|it| names.clone().any(|name| name == *it)))
    };
    let strip = |text: &str| {
        let folded: String = letters(text).collect();
        let mut stems = std::iter::successors(Some(&folded[..]), |rest| {
            AFFIXES.iter().find_map(|affix| rest.strip_prefix(affix)).or_else(|| rest.strip_suffix("state"))
        });
        stems.find_map(find)
    };
    strip(text).or_else(|| {
        let (path, name) = text.rsplit_once("::").or_else(|| text.rsplit_once('.'))?;
        strip(name).filter(|_| !path.contains(' '))
    })
}

/// The kind that `name` spells. A custom kind in a namespace, such as `2pc.vote` or `op.commit`, spells none.
pub(super) fn kind(name: &str) -> Option<Kind> {
    static KINDS: LazyLock<HashMap<String, Kind>> = LazyLock::new(|| {
        let synonyms = [
            ("lockacquired", Kind::LockAcquire),
            ("lockreleased", Kind::LockRelease),
            ("lockunlock", Kind::LockRelease),
        ];
        let names = Kind::ALL.iter().map(|kind| (kind.name(), *kind)).chain(synonyms);
        names.map(|(name, kind)| (letters(name).collect(), kind)).collect()
    });
    let folded: String = letters(name).take(MAX_NAME).collect();
    let prefixes = ["eventkind", "eventtype", "event", "kind", "ev"];
    KINDS.get(prefixes.iter().find_map(|prefix| folded.strip_prefix(prefix)).unwrap_or(&folded)).copied()
}

fn is_typo(text: &str, name: &str) -> bool {
    let edits = 1 + name.len() / 8;
    text.len().abs_diff(name.len()) <= edits && strsim::osa_distance(&text.to_ascii_lowercase(), name) <= edits
}

/// The kind that the unknown `name` was probably meant to be: it is similar, and the event `has` its required fields.
pub(super) fn similar_kind(name: &str, has: impl Fn(&str) -> bool) -> Option<Kind> {
    let initial = name.bytes().next()?.to_ascii_lowercase();
    Kind::ALL.iter().copied().filter(|kind| kind.name().as_bytes()[0] == initial).find(|kind| {
        let required = rules::required(*kind);
        let extends = || name.get(..kind.name().len()).is_some_and(|start| same(start, kind.name()));
        required.iter().all(|field| has(field.name))
            && (!required.is_empty() && extends()
                || name.contains('.') == kind.name().contains('.') && is_typo(name, kind.name()))
    })
}

/// The declared field that the undeclared field `name` was probably meant to be.
pub(super) fn similar_field(kind: Kind, name: &str) -> Option<&'static str> {
    let listed = LOOKALIKES.iter().filter(|(_, others)| others.iter().any(|other| same(other, name)));
    listed
        .map(|(field, _)| *field)
        .find(|field| match *field {
            "task" => !rules::requires_peer(kind) && kind.topic() != "op",
            "term" | "inc" => rules::requires_peer(kind),
            "peer" => matches!(kind.topic(), "rpc" | "msg"),
            _ => kind.has_field(field),
        })
        .or_else(|| kind.fields().iter().map(|field| field.name).find(|field| field.len() > 4 && is_typo(name, field)))
}

/// Whether `text` is a way to print "no value".
pub(super) fn is_none(text: &str) -> bool {
    ["", "none", "null", "nil", "<nil>", "undefined", "nobody", "n/a", "nan", "-"]
        .iter()
        .any(|none| text.trim().eq_ignore_ascii_case(none))
}
