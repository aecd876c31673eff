//! Opens the variants, tags and envelopes around a message, and collects their names and fields.

use crate::recording::arg::debug_text::{Compound, labeled_number, unquoted};

/// The most wrappers around a message or a number that are opened. It bounds the time.
const MAX_DEPTH: usize = 6;
const LONGEST_NAME: usize = 64;

// These names are in lower case, without separators.
/// Types and variants that say nothing about a message. They may begin with one of [`WRAPPER_PREFIXES`].
const WRAPPERS: &[&str] =
    &["", "some", "ok", "message", "msg", "rpc", "envelope", "packet", "frame", "request", "response", "reply"];
const WRAPPER_PREFIXES: &[&str] = &["raft", "peer", "node", "network", "net", "wire", "protocol", "proto"];
pub(super) const TERMS: &[&str] = &["term", "currentterm", "leaderterm", "candidateterm"];
/// The fields of an envelope.
const ADDRESSES: &[&str] = &["from", "to", "src", "dst", "dest", "sender", "source", "target"];
const BODIES: &[&str] =
    &["message", "msg", "body", "payload", "rpc", "kind", "content", "data", "event", "inner", "oneof", "union"];
/// The fields in which a message names itself.
const TAGS: &[&str] = &["type", "msgtype", "messagetype", "rpctype"];
/// These do so only in a message that has no other name.
const WEAK_TAGS: &[&str] = &["kind", "tag", "t", "method", "rpc", "op", "cmd", "action", "variant"];
/// These hold the body only if all other fields are a tag or a header.
const CONTENTS: &[&str] = &["content", "c", "value", "params", "args"];

pub(super) fn simplified(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

fn is_wrapper(name: &str) -> bool {
    let simple = simplified(name);
    let rest = WRAPPER_PREFIXES.iter().find_map(|prefix| simple.strip_prefix(prefix));
    WRAPPERS.contains(&rest.unwrap_or(&simple))
}

fn names_log_entry(name: &str) -> bool {
    let simple = simplified(name);
    simple.ends_with("entry") && !simple.starts_with("append")
}

/// Returns the text without its quotes, if it is a short name such as `Heartbeat`, `"request-vote"` or `"raft.vote"`.
fn name_in(text: &str) -> Option<&str> {
    let name = unquoted(text.trim());
    let is_part = |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | '-' | '.' | '/');
    let is_name = name.len() <= LONGEST_NAME && name.starts_with(char::is_alphabetic) && name.chars().all(is_part);
    is_name.then_some(name)
}

fn is_object(text: &str) -> bool {
    Compound::parse(text).is_some_and(|value| value.bracket == b'{')
}

/// Whether it is an object or a variant, whose name may be in any case.
fn may_be_message(text: &str) -> bool {
    let is_keyword = matches!(text, "None" | "null" | "true" | "false");
    let name = text.split(['(', '{']).next().unwrap_or_default();
    let has_name = !text.starts_with('"') && !is_keyword && name_in(name).is_some();
    has_name || text.starts_with('{')
}

/// Whether it has the form of prost's `oneof`: `Some(Variant(Struct { .. }))`.
fn is_oneof(text: &str) -> bool {
    let Some(option) = Compound::parse(text).filter(|option| option.name == "Some") else { return false };
    let variant = option.only_value().and_then(Compound::parse).filter(|variant| variant.bracket == b'(');
    variant.and_then(|variant| variant.only_value()).is_some_and(is_object)
}

struct Field<'a> {
    key: &'a str,
    simple_key: String,
    value: &'a str,
}

impl<'a> Field<'a> {
    fn parse(item: &'a str) -> Option<Self> {
        let (key, value) = item.split_once(':')?;
        // Tags have such prefixes: `r#type` in Rust, and `@type` in JSON.
        let key = name_in(unquoted(key.trim()).trim_start_matches("r#").trim_start_matches(['@', '$', '_']))?;
        Some(Field { key, simple_key: simplified(key), value: value.trim() })
    }

    fn is_one_of(&self, names: &[&str]) -> bool {
        names.contains(&self.simple_key.as_str())
    }

    /// Whether it may belong to an envelope. With `#[serde(flatten)]`, such fields are beside a variant or its tag.
    fn is_header(&self) -> bool {
        let is_id = self.simple_key.ends_with("id") && !is_object(self.value);
        is_id || self.is_one_of(ADDRESSES) || self.is_one_of(TERMS)
    }
}

/// A struct, or a map or JSON object, whose name is empty.
struct Object<'a> {
    name: &'a str,
    fields: Vec<Field<'a>>,
}

impl<'a> Object<'a> {
    fn named(&self, names: &[&str]) -> impl Iterator<Item = &'a str> {
        self.fields.iter().filter(move |field| field.is_one_of(names)).map(|field| field.value)
    }

    fn has_address(&self) -> bool {
        self.named(ADDRESSES).next().is_some()
    }

    fn tag(&self) -> Option<&'a str> {
        let weak_tags = if is_wrapper(self.name) { WEAK_TAGS } else { &[] };
        self.named(TAGS)
            .chain(self.named(weak_tags))
            .filter(|value| !matches!(*value, "None" | "null"))
            .find_map(name_in)
    }

    /// The message in an envelope.
    fn body(&self) -> Option<&'a str> {
        let is_envelope = is_wrapper(self.name) || self.has_address();
        if is_envelope && let Some(body) = self.named(BODIES).find(|value| may_be_message(value)) {
            return Some(body);
        }
        let is_tag_and_content =
            self.fields.iter().filter(|field| !field.is_header()).count() == 2 && self.tag().is_some();
        if is_tag_and_content && let Some(content) = self.named(CONTENTS).find(|value| may_be_message(value)) {
            return Some(content);
        }
        let names_message = self.name.ends_with("Message") || self.name.ends_with("Msg");
        let is_wrapper = is_envelope || self.fields.len() == 1;
        let may_be_body = |field: &&Field<'_>| is_wrapper || names_message && field.is_one_of(BODIES);
        self.fields.iter().filter(may_be_body).map(|field| field.value).find(|value| is_oneof(value))
    }

    /// JSON writes a variant as `{"Name": content}`. A key in lower case looks like that of a struct, so it counts only
    /// if the message still `needs_name`.
    fn variant(&self, needs_name: bool) -> Option<&Field<'a>> {
        if !self.name.is_empty() {
            return None;
        }
        let mut others = self.fields.iter().filter(|field| !field.is_header());
        let (Some(field), None) = (others.next(), others.next()) else { return None };
        let has_object = needs_name && is_object(field.value) && !field.is_one_of(BODIES);
        let is_variant = match self.fields.len() {
            1 => has_object || field.key.starts_with(char::is_uppercase),
            _ => has_object && self.has_address(),
        };
        is_variant.then_some(field)
    }
}

/// The names and fields of a message and of the variants and envelopes around it, from the outside in.
#[derive(Default)]
pub(super) struct Layers<'a> {
    names: Vec<&'a str>,
    fields: Vec<Field<'a>>,
    /// Whether the whole text is a map. Serde writes a struct as one if it has `#[serde(flatten)]`.
    is_map: bool,
}

impl<'a> Layers<'a> {
    pub(super) fn of(text: &'a str) -> Self {
        let mut layers = Layers { is_map: text.starts_with('{'), ..Layers::default() };
        let mut inner = Some(text);
        for _ in 0..MAX_DEPTH {
            inner = inner.and_then(|text| layers.open(text));
        }
        layers
    }

    /// Adds one layer, and returns the text of the next.
    fn open(&mut self, text: &'a str) -> Option<&'a str> {
        let Some(value) = Compound::parse(text) else {
            // A variant without data is a name, but a string is content.
            if !text.starts_with('"') {
                self.names.extend(name_in(text));
            }
            return None;
        };
        if value.bracket != b'{' {
            self.names.extend(name_in(value.name));
            return value.only_value();
        }
        let object =
            Object { name: value.name, fields: value.items.iter().copied().filter_map(Field::parse).collect() };
        // An object of JSON has only the name of the variant around it.
        let type_name = if object.name.is_empty() { self.names.last().copied() } else { Some(object.name) };
        let (name, inner) = match (object.variant(self.telling_name().is_none()), object.body()) {
            (Some(variant), _) => (Some(variant.key), Some(variant.value)),
            (None, Some(body)) => (object.tag(), Some(body)),
            (None, None) => (object.tag().or(name_in(object.name)), None),
        };
        self.names.extend(name);
        // The term of a log entry is not that of the message.
        if !type_name.is_some_and(names_log_entry) {
            self.fields.extend(object.fields);
        }
        inner
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'a str> {
        self.names.iter().copied()
    }

    fn telling_name(&self) -> Option<&'a str> {
        self.names().find(|name| !is_wrapper(name))
    }

    /// The name that the program has given the message, whose type has `own_name`.
    pub(super) fn name(&self, own_name: &'a str) -> Option<&'a str> {
        let is_real_map = own_name.ends_with("Map") || own_name == "Value";
        let has_lost_its_name = self.is_map && !is_real_map && !is_wrapper(own_name);
        let name_of_type = if has_lost_its_name { name_in(own_name) } else { None };
        self.telling_name().or(name_of_type)
    }

    /// Reads the field with one of these names. If there are several, they must agree.
    pub(super) fn field<T: PartialEq>(&self, names: &[&str], read: impl Fn(&str) -> Option<T>) -> Option<T> {
        let fields = self.fields.iter().filter(|field| field.is_one_of(names));
        let mut values = fields.map(|field| read(field.value));
        let first = values.next()?;
        if values.all(|other| other == first) { first } else { None }
    }

    pub(super) fn flag(&self, names: &[&str]) -> Option<bool> {
        self.field(names, |text| text.parse().ok())
    }

    pub(super) fn number(&self, names: &[&str]) -> Option<u64> {
        self.field(names, |mut text| {
            // The number may be in a newtype or an `Option`.
            for _ in 0..MAX_DEPTH {
                let Some(wrapper) = Compound::parse(text) else { break };
                text = wrapper.only_value()?;
            }
            // The JSON of protobuf has a 64-bit number in quotes.
            labeled_number(text).or_else(|| unquoted(text).parse().ok())
        })
    }
}
