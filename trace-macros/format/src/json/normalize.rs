//! Normalizes an event from a JSON Lines trace: it converts alternative spellings and value types to the standard ones
//! of the event vocabulary. It reports fields that are missing or that it cannot interpret.
//!
//! Normalizing is slow, so [`Checks`] first tests cheaply whether a line is already canonical. Such lines never reach
//! [`event`].

use super::lines::Place;
use super::plan::element_type;
use super::scan::{Fields, Line, Raw};
use super::spelling::{self, is_none, same};
use super::time::{self, Clock};
use super::trouble::Troubles;
use crate::shape::fits;
use crate::value::{FieldType, Value, ValueRef};
use crate::varint::Cursor;
use crate::vocabulary::{FieldInfo, Kind, rules};
use crate::wire::Strings;

/// The conditions under which a line with a given signature is canonical.
pub(super) struct Checks {
    requires_peer: bool,
    has_duration: bool,
    values: Box<[(usize, Check)]>,
}

enum Check {
    Variant(&'static [&'static str]),
    NotEmpty,
    Candidate,
    Elements(FieldType),
}

impl Checks {
    /// `None` if no line with the signature of `line` is canonical.
    pub(super) fn new(line: &Line) -> Option<Checks> {
        let name = line.kind()?;
        let kind = Kind::from_name(name);
        let has = |wanted: &str| line.fields().any(|(name, raw)| name == wanted && raw != Raw::Null);
        let is_complete = match kind {
            Some(Kind::ReplyUsed) => !(has("rpc") && has("msg")),
            Some(kind) => rules::required(kind).iter().all(|field| has(field.name)),
            None => spelling::kind(name).or_else(|| spelling::similar_kind(name, has)).is_none() && !is_garbled(name),
        };
        let (mut values, mut has_duration) = (Vec::new(), false);
        for (at, (name, raw)) in line.fields().enumerate() {
            use FieldType::{Any, Count, Entries, Flag, Id, IdSets, Ids, Index, Map, Nanos, Signed, Term, Text};
            let Some(field) = rules::declared(kind).find(|field| same(field.name, name)) else {
                if kind.and_then(|kind| spelling::similar_field(kind, name)).is_some() {
                    return None;
                }
                continue;
            };
            if field.name != name || rules::ENVELOPE.contains(field) {
                return None;
            }
            has_duration |= field.ty == Nanos;
            let check = match (field.ty, raw) {
                (Text, Raw::Text | Raw::NumberText | Raw::NegativeText) => {
                    rules::variants(kind, name).map(|variants| Check::Variant(variants.names))
                }
                (Id, Raw::Text) => Some(if rules::is_vote(field) { Check::Candidate } else { Check::NotEmpty }),
                (Ids | IdSets | Entries, Raw::List) => Some(Check::Elements(field.ty)),
                (Id | Count | Term | Index | Nanos, Raw::U64 | Raw::BigU64 | Raw::NumberText)
                | (Id, Raw::I64 | Raw::NegativeText)
                | (Signed, Raw::U64 | Raw::I64)
                | (Flag, Raw::Bool)
                | (Map, Raw::Map)
                | (Any, _)
                | (_, Raw::Null) => None,
                _ => return None,
            };
            values.extend(check.map(|check| (at, check)));
        }
        let requires_peer = kind.is_some_and(rules::requires_peer);
        is_complete.then(|| Checks { requires_peer, has_duration, values: values.into() })
    }

    #[inline]
    pub(super) fn pass(&self, line: &Line, clock: &Clock) -> bool {
        let passes = |(at, check): &(usize, Check)| {
            let value = line.value(*at);
            match check {
                // A short text has one length byte.
                Check::Variant(names) => names.iter().any(|name| name.as_bytes() == &value[1..]),
                Check::NotEmpty => value.len() > 1,
                Check::Candidate => {
                    Cursor::new(value).text().is_ok_and(|text| !is_none(text) && unwrapped(text) == text)
                }
                Check::Elements(ty) => {
                    ValueRef::decode(&mut Cursor::new(value), &Strings::default()).is_ok_and(|it| is_canonical(it, *ty))
                }
            }
        };
        (!self.requires_peer || line.has_peer())
            && (!self.has_duration || clock.declared.is_none_or(|unit| unit == 1))
            && self.values.iter().all(passes)
    }
}

fn is_canonical(value: ValueRef<'_>, ty: FieldType) -> bool {
    match (value, ty) {
        (ValueRef::List(list), FieldType::Ids | FieldType::IdSets | FieldType::Entries) => {
            list.iter().all(|item| is_canonical(item, element_type(ty, None)))
        }
        (ValueRef::Map(entry), FieldType::Entries) => entry
            .iter()
            .all(|(name, value)| matches!(name, "term" | "digest") && fits(value, element_type(ty, Some(name)))),
        _ => fits(value, ty),
    }
}

fn get<'f>(fields: &'f Fields, name: &str) -> Option<&'f Value> {
    fields.iter().rfind(|(other, _)| other == name).map(|(_, value)| value)
}

/// Renames the field that matches `is_meant` to `name`, unless a field already has that name.
fn rename(fields: &mut Fields, name: &str, is_meant: impl Fn(&str, &Value) -> bool) {
    if get(fields, name).is_none_or(|value| *value == Value::Null)
        && let Some(at) = fields.iter().rposition(|(other, value)| other != name && is_meant(other, value))
    {
        let (_, value) = fields.remove(at);
        fields.push((name.to_owned(), value));
    }
}

/// Finds the event's kind, which may be under another key, and returns its name as written.
pub(super) fn kind_name(fields: &mut Fields) -> Option<String> {
    rename(fields, "kind", |name, _| same(name, "kind"));
    rename(fields, "kind", |name, value| {
        ["event", "type"].iter().any(|key| same(key, name))
            && matches!(value, Value::Text(text) if spelling::kind(text).is_some())
    });
    if let Value::Text(name) = get(fields, "kind")? { Some(name.clone()) } else { None }
}

/// Normalizes the event of the kind `name`. Afterward a valid `ts` is in ns.
pub(super) fn event(name: &str, fields: &mut Fields, clock: &mut Clock, place: Place, troubles: &mut Troubles) {
    let kind = spelling::kind(name);
    rename(fields, "ts", |name, _| ["ts", "time", "timestamp", "@timestamp", "t"].iter().any(|key| same(key, name)));
    if fields.iter().any(|(name, _)| is_extra(kind, name)) {
        rules::declared(kind).for_each(|field| rename(fields, field.name, |name, _| same(name, field.name)));
    }
    if kind == Some(Kind::ReplyUsed)
        && ["rpc", "level"].iter().all(|name| get(fields, name).is_some_and(|it| *it != Value::Null))
    {
        // Structured loggers add a `msg` to every line; here it would name a second reply.
        rename(fields, "message", |name, value| {
            name == "msg" && matches!(value, Value::Text(text) if !text.contains(char::is_numeric))
        });
    }
    for (name, value) in fields.iter_mut() {
        if name == "ts" {
            *value = clock.read(value).map_or(Value::Null, Value::U64);
        } else if let ("kind", Some(kind)) = (&name[..], kind) {
            *value = kind.name().into();
        } else if let Some(field) = rules::declared(kind).find(|field| field.name == name)
            && let Err(expected) = field_value(kind, field, value, clock.declared.unwrap_or(1))
            && let Some(kind) = kind
        {
            let why =
                || (format!("invalid `{name}` {} in `{}`", shown(value), kind.name()), format!("expected {expected}"));
            troubles.ambiguous(kind, field.name, place, why);
        }
    }
    match kind {
        Some(kind) => report_missing(kind, fields, place, troubles),
        None => {
            if let Some(kind) = spelling::similar_kind(name, |field| get(fields, field).is_some()) {
                let why =
                    || (format!("unknown `kind` {}", shown(&name.into())), format!("did you mean `{}`?", kind.name()));
                troubles.ambiguous(kind, "kind", place, why);
            } else if is_garbled(name) {
                let why =
                    || (format!("invalid `kind` {}", shown(&name.into())), "expected a name such as `role`".into());
                troubles.ambiguous(Kind::Lost, "kind", place, why);
            }
        }
    }
}

/// Whether `name` is neither a standard kind of any version, nor one of the user's own, which has a dot. The event may
/// have had any kind, so it is as good as lost.
fn is_garbled(name: &str) -> bool {
    name.is_empty() || !name.is_ascii() && !name.contains('.')
}

fn is_extra(kind: Option<Kind>, name: &str) -> bool {
    !matches!(name, "ts" | "kind") && rules::declared(kind).all(|field| field.name != name)
}

fn report_missing(kind: Kind, fields: &Fields, place: Place, troubles: &mut Troubles) {
    let is_unset = |name| get(fields, name).is_none_or(|value| *value == Value::Null);
    let is_empty =
        |value: &Value| matches!(value, Value::Null) || matches!(value, Value::Text(text) if text.is_empty());
    let extras = || fields.iter().filter(|(name, value)| is_extra(Some(kind), name) && !is_empty(value));
    let required =
        rules::required(kind).iter().filter(|field| match rules::is_vote(field) || field.ty == FieldType::Entries {
            true => get(fields, field.name).is_none(),
            false => is_unset(field.name),
        });
    let peer = (rules::requires_peer(kind) && is_unset("peer")).then_some("peer");
    let suggested = extras().filter_map(|(name, _)| spelling::similar_field(kind, name));
    let mut missing: Vec<_> = required.map(|field| field.name).chain(peer).chain(suggested).collect();
    missing.sort_unstable();
    missing.dedup();
    for field in missing.into_iter().filter(|field| is_unset(field)) {
        troubles.ambiguous(kind, field, place, || {
            let others: Vec<_> = extras().take(3).map(|(name, _)| format!("`{name:.40}`")).collect();
            let remedy = match others.is_empty() {
                true => "write it even if it is 0 or false (in Go, remove `omitempty`)".to_owned(),
                false => format!("add it, or rename {}", others.join(" or ")),
            };
            (format!("missing `{field}` in `{}`", kind.name()), remedy)
        });
    }
}

fn shown(value: &Value) -> String {
    let (bytes, strings) = (value.to_bytes(), Strings::default());
    let text = ValueRef::decode(&mut Cursor::new(&bytes), &strings).map(|value| value.to_string()).unwrap_or_default();
    if matches!(value, Value::Text(_)) { format!("{:?}", format!("{text:.40}")) } else { format!("{text:.40}") }
}

/// The content of a Rust `Some(..)`.
fn unwrapped(text: &str) -> &str {
    text.strip_prefix("Some(").and_then(|text| text.strip_suffix(')')).unwrap_or(text)
}

/// Converts `value` to the type of `field`, or returns what was expected.
fn field_value(kind: Option<Kind>, field: &FieldInfo, value: &mut Value, unit: u64) -> Result<(), String> {
    let variants = rules::variants(kind, field.name);
    let is_free = matches!(field.ty, FieldType::Text | FieldType::Any) && variants.is_none() || field.name == "digest";
    if let Value::Text(text) = value
        && !is_free
    {
        // A lock or a peer may be called "none".
        if text.is_empty() || is_none(text) && (field.ty != FieldType::Id || rules::is_vote(field)) {
            *value = Value::Null;
        } else if rules::is_vote(field) {
            *value = unwrapped(text).into();
        } else if let Some(name) = variants.and_then(|it| spelling::variant(text, it.names.iter().copied())) {
            *value = name.into();
            return Ok(());
        }
    }
    if let Some(variants) = variants.filter(|variants| !variants.is_open && *value != Value::Null) {
        return Err(format!("one of {}", variants.names.join(", ")));
    }
    match (convert(value, field.ty, unit), field.ty) {
        _ if is_free => Ok(()),
        (Some(()), _) | (_, FieldType::Text | FieldType::Any | FieldType::Map) => Ok(()),
        (_, FieldType::Id) => Err("a string or an integer".into()),
        (_, FieldType::Flag) => Err("true or false".into()),
        (_, FieldType::Signed) => Err("an integer".into()),
        (_, FieldType::Count | FieldType::Term | FieldType::Index) => Err("an integer of at least 0".into()),
        (_, FieldType::Nanos) => Err("nanoseconds, or text such as \"150ms\"".into()),
        (_, FieldType::Ids) => Err("a list of ids".into()),
        (_, FieldType::IdSets) => Err("a list of lists of ids".into()),
        (_, FieldType::Entries) => Err("a list of objects with `term` and `digest`".into()),
    }
}

fn integer(value: &Value) -> Option<Value> {
    match value {
        Value::U64(_) | Value::I64(_) => Some(value.clone()),
        // Larger floats have lost digits.
        Value::F64(float) if float.fract() == 0.0 && float.abs() <= (1_u64 << 53) as f64 => {
            Some((*float as i64).into())
        }
        Value::Text(text) => integer(&time::number(text)?),
        _ => None,
    }
}

fn convert(value: &mut Value, ty: FieldType, unit: u64) -> Option<()> {
    use FieldType::{Any, Count, Entries, Flag, Id, IdSets, Ids, Index, Nanos, Signed, Term, Text};
    *value = match (ty, &mut *value) {
        (Any, _) | (_, Value::Null) | (Id | Text, Value::Text(_)) | (Flag, Value::Bool(_)) => return Some(()),
        (Id | Signed, value) => integer(value)?,
        (Count | Term | Index, value) => integer(value).filter(|number| matches!(number, Value::U64(_)))?,
        (Nanos, value) => time::duration(value, unit)?.into(),
        (Text, Value::U64(number)) => Value::Text(number.to_string()),
        (Flag, value) => {
            match shown(&integer(value).unwrap_or(value.clone())).to_lowercase().trim_matches(['"', ' ']) {
                "true" | "t" | "yes" | "y" | "on" | "1" => true.into(),
                "false" | "f" | "no" | "n" | "off" | "0" => false.into(),
                _ => return None,
            }
        }
        (Ids | IdSets, Value::List(items)) => {
            return items.iter_mut().try_for_each(|item| convert(item, element_type(ty, None), unit));
        }
        (Entries, Value::List(entries)) => {
            return (entries.iter_mut().filter_map(entry).count() == entries.len()).then_some(());
        }
        _ => return None,
    };
    Some(())
}

fn entry(entry: &mut Value) -> Option<()> {
    let Value::Map(fields) = entry else { return (*entry == Value::Null).then_some(()) };
    ["term", "digest"].into_iter().for_each(|field| rename(fields, field, |name, _| same(name, field)));
    for (name, value) in fields.iter_mut() {
        if convert(value, element_type(FieldType::Entries, Some(name)), 1).is_none() && name == "term" {
            return None;
        }
    }
    let has_command = fields.iter().any(|(name, _)| spelling::similar_field(Kind::Apply, name) == Some("digest"));
    (!has_command || get(fields, "digest").is_some()).then_some(())
}
