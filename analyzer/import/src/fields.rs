//! The named values of a log line, in the logger's order.

use std::borrow::Cow;

use serde::de::{Deserializer, MapAccess, Visitor};

use crate::key::{Key, Keys, Meaning, Sieve};
use crate::text::{owned, trim_end};
use crate::value::{Pairs, Value, next_member};

/// A search looks only at this many fields, so that a huge line takes linear time. Later ones are kept and shown.
const MAX_SEARCHED: usize = 256;

const ROLES: &[&str] = &["follower", "candidate", "precandidate", "leader", "learner"];

/// The standard name of a role of Raft.
pub(crate) fn role_named(name: &str) -> Option<&'static str> {
    ROLES.iter().copied().find(|role| role.eq_ignore_ascii_case(name))
}

/// The names of all roles, for a message.
pub(crate) fn all_roles() -> String {
    ROLES.join(", ")
}

#[derive(Clone, Debug)]
struct Field<'a> {
    name: Cow<'a, str>,
    key: Option<Key>,
    value: Value<'a>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Fields<'a> {
    all: Vec<Field<'a>>,
    /// The keys that have been added, so that the search for any other ends at once.
    keys: Keys,
    /// The same for their names.
    names: Sieve,
}

impl<'a> Fields<'a> {
    /// Parses a JSON object that has at least one field.
    #[inline]
    pub(crate) fn of_json(line: &'a str) -> Option<Self> {
        if line.starts_with('{') { Fields::of_object(line) } else { None }
    }

    fn of_object(line: &'a str) -> Option<Self> {
        let mut parser = serde_json::Deserializer::from_str(trim_end(line));
        let fields = parser.deserialize_map(Object).ok()?;
        (parser.end().is_ok() && !fields.is_empty()).then_some(fields)
    }

    /// Has room for the fields of most lines.
    pub(crate) fn with_room() -> Self {
        const USUAL: usize = 12;
        Fields { all: Vec::with_capacity(USUAL), ..Fields::default() }
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &Value<'a>)> {
        self.all.iter().map(|field| (&*field.name, &field.value))
    }

    pub(crate) fn into_pairs(self) -> Pairs<'a> {
        self.all.into_iter().map(|field| (field.name, field.value)).collect()
    }

    pub(crate) fn into_owned(self) -> Fields<'static> {
        let own = |Field { name, key, value }| Field { name: owned(name), key, value: value.into_owned() };
        Fields { all: self.all.into_iter().map(own).collect(), keys: self.keys, names: self.names }
    }

    fn searched(&self) -> std::slice::Iter<'_, Field<'a>> {
        self.all[..self.all.len().min(MAX_SEARCHED)].iter()
    }

    #[inline]
    fn position(&self, name: &str) -> Option<usize> {
        if !self.names.may_contain(name) {
            return None;
        }
        self.searched().position(|field| field.name == name)
    }

    #[inline]
    pub(crate) fn get(&self, name: &str) -> Option<&Value<'a>> {
        self.position(name).map(|at| &self.all[at].value)
    }

    #[inline]
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.position(name).is_some()
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<Value<'a>> {
        self.position(name).map(|at| self.all.remove(at).value)
    }

    /// Sets a field, and returns the value that it had.
    pub(crate) fn set(&mut self, name: Cow<'a, str>, value: Value<'a>) -> Option<Value<'a>> {
        if let Some(at) = self.position(&name) {
            return Some(std::mem::replace(&mut self.all[at].value, value));
        }
        self.push(name, value);
        None
    }

    /// Adds a field. Loggers write their own fields before those of the call, so the first of a name keeps it, and
    /// another value of `term` becomes `term_2`.
    #[inline(always)]
    pub(crate) fn add(&mut self, name: Cow<'a, str>, value: Value<'a>) {
        match self.get(&name) {
            None => self.push(name, value),
            Some(_) => self.add_second(&name, value),
        }
    }

    #[cold]
    fn add_second(&mut self, name: &str, value: Value<'a>) {
        if self.get(name) != Some(&value) {
            self.set(format!("{name}_2").into(), value);
        }
    }

    #[inline(always)]
    fn push(&mut self, name: Cow<'a, str>, value: Value<'a>) {
        self.names.insert(&name);
        let key = Key::of(&name);
        key.into_iter().for_each(|key| self.keys.insert(key));
        self.all.push(Field { name, key, value });
    }

    /// A superset of the keys of its fields.
    pub(crate) fn keys(&self) -> Keys {
        self.keys
    }

    /// The values of the fields that spell `key`.
    pub(crate) fn values_of(&self, key: Key) -> impl Iterator<Item = &Value<'a>> {
        let fields = if self.keys.contains(key) { self.searched() } else { [].iter() };
        fields.filter(move |field| field.key == Some(key)).map(|field| &field.value)
    }

    /// Whether it has a field of this `meaning`, with any value.
    pub(crate) fn has(&self, meaning: Meaning) -> bool {
        self.keys.of(meaning).any(|key| self.values_of(key).next().is_some())
    }

    /// The string or number that `key` has.
    pub(crate) fn id_of(&self, key: Key) -> Option<&Value<'a>> {
        // The h2 crate, and so every gRPC program, has spans with `peer=Client` or `peer=Server`.
        let is_side = |value: &Value<'_>| matches!(value.as_str(), Some("Client" | "Server")) && key.name() == "peer";
        self.values_of(key).find(|value| value.is_id() && !is_side(value))
    }

    /// The string or number of the first key of `meaning` that has one, with that key.
    pub(crate) fn find(&self, meaning: Meaning) -> Option<(Key, &Value<'a>)> {
        self.keys.of(meaning).find_map(|key| Some((key, self.id_of(key)?)))
    }

    /// Removes the first field of `meaning`, and returns its value.
    pub(crate) fn take_any(&mut self, meaning: Meaning) -> Option<Value<'a>> {
        let at = self.keys.of(meaning).find_map(|key| self.searched().position(|field| field.key == Some(key)))?;
        Some(self.all.remove(at).value)
    }

    /// Removes the first field of `meaning` that `read` understands, and returns what it has read.
    pub(crate) fn take<T>(&mut self, meaning: Meaning, read: impl Fn(&Value<'a>) -> Option<T>) -> Option<T> {
        let (at, found) = self.keys.of(meaning).find_map(|key| {
            let at = self.searched().position(|field| field.key == Some(key))?;
            Some((at, read(&self.all[at].value)?))
        })?;
        self.all.remove(at);
        Some(found)
    }

    /// The text of a line: its `message`, and then these fields as `key=value`.
    pub(crate) fn after<'m>(&self, message: Cow<'m, str>) -> Cow<'m, str> {
        /// Enough for most fields, so that the text does not grow.
        const USUAL_LENGTH: usize = 24;
        if self.is_empty() {
            return message;
        }
        let mut line = String::with_capacity(message.len() + USUAL_LENGTH * self.len());
        line.push_str(&message);
        for (name, value) in self.iter() {
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(name);
            line.push('=');
            value.print(&mut line);
        }
        line.into()
    }
}

impl<'a> From<Pairs<'a>> for Fields<'a> {
    fn from(pairs: Pairs<'a>) -> Self {
        let mut fields = Fields::with_room();
        pairs.into_iter().for_each(|(name, value)| fields.add(name, value));
        fields
    }
}

/// Reads the members of a JSON object as fields.
struct Object;

impl<'de> Visitor<'de> for Object {
    type Value = Fields<'de>;

    fn expecting(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Fields<'de>, M::Error> {
        let mut fields = Fields::with_room();
        while let Some((name, value)) = next_member(&mut map, 0)? {
            fields.add(name, value);
        }
        Ok(fields)
    }
}
