//! User-defined rules that map log lines to trace events: the `[[rule]]` tables of `peerscope.toml`.
//!
//! A rule has a regular expression and an event kind. The expression's named groups become the fields of the event.

use std::fmt;

use peerscope_format::value::FieldType;
use peerscope_format::vocabulary::Kind;
use regex::{Regex, RegexBuilder};
use serde_json::{Map, Value};

use crate::event::Event;
use crate::value::Value as Field;

/// The fields that a rule can set on an event of any kind.
const COMMON: &[&str] = &["peer", "term", "test", "cluster", "inc", "task", "src", "level", "topic", "restored"];

/// The fields that the importer or the trace format sets.
const RESERVED: &[&str] = &["kind", "ts", "sim", "line"];

const EXPECTED_KIND: &str =
    "expected an event kind such as role, vote, commit or apply, or your own with a dot, such as `2pc.decide`";

/// The limits on compiled patterns, in bytes: the least that one counts as, the most for one, and the most for all.
const MIN_SIZE: usize = 16 << 10;
const MAX_SIZE: usize = 10 << 20;
const MAX_TOTAL_SIZE: usize = 32 << 20;

/// Limits the total size of a set of rules, which bounds their memory and the time per byte of a log.
#[derive(Debug)]
pub struct RuleBudget {
    pub(crate) remaining: usize,
}

impl Default for RuleBudget {
    fn default() -> Self {
        Self { remaining: MAX_TOTAL_SIZE }
    }
}

impl RuleBudget {
    /// Like [`Rule::new`], but also fails if the rules so far are too large together.
    pub fn compile(&mut self, table: Map<String, Value>) -> Result<Rule, RuleError> {
        Rule::within(table, self)
    }

    /// `regex` does not report a pattern's size, so this charges the smallest limit that it fits.
    fn regex(&mut self, pattern: &str) -> Result<Regex, RuleError> {
        let mut size = MIN_SIZE;
        while size <= self.remaining {
            match RegexBuilder::new(pattern).size_limit(size).dfa_size_limit((8 * size).min(2 << 20)).build() {
                Ok(regex) => {
                    self.remaining -= size;
                    return Ok(regex);
                }
                Err(regex::Error::CompiledTooBig(_)) if size < MAX_SIZE => size = (2 * size).min(MAX_SIZE),
                Err(error) => return Err(RuleError(format!("invalid `pattern`: {error}"))),
            }
        }
        Err(RuleError(format!(
            "the rules together exceed {} MiB when compiled; use fewer rules or smaller repetition counts, \
             or write `[0-9A-Za-z_]` for `\\w`",
            MAX_TOTAL_SIZE >> 20
        )))
    }
}

/// A regular expression and the event that each matching line stands for.
#[derive(Clone, Debug)]
pub struct Rule {
    pattern: Regex,
    /// `None` for a kind of the user's own.
    kind: Option<Kind>,
    constants: Map<String, Value>,
}

/// Why a rule is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleError(String);

impl fmt::Display for RuleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for RuleError {}

impl PartialEq for Rule {
    fn eq(&self, other: &Self) -> bool {
        self.pattern.as_str() == other.pattern.as_str() && self.constants == other.constants
    }
}

impl Eq for Rule {}

impl Rule {
    /// Compiles a `[[rule]]` table. The named groups of its `pattern` and its other keys are the event's fields.
    ///
    /// # Errors
    /// If the pattern is invalid, or the fields do not fit the event's `kind`.
    pub fn new(table: Map<String, Value>) -> Result<Self, RuleError> {
        RuleBudget::default().compile(table)
    }

    fn within(mut table: Map<String, Value>, budget: &mut RuleBudget) -> Result<Self, RuleError> {
        let Some(Value::String(pattern)) = table.remove("pattern") else {
            return Err(RuleError("missing `pattern`: expected a regular expression in single quotes".into()));
        };
        let pattern = budget.regex(&pattern)?;
        let Some(name) = table.get("kind").and_then(Value::as_str) else {
            return Err(RuleError(format!("missing `kind`: {EXPECTED_KIND}")));
        };
        let kind = Kind::from_name(name);
        let keys = table.keys().map(String::as_str).filter(|&key| key != "kind");
        let fields = pattern.capture_names().flatten().chain(keys);
        if let Some(kind) = kind {
            check_standard(kind, fields)?;
        } else {
            let topic = check_own(name, fields)?.to_owned();
            table.entry("topic").or_insert(topic.into());
        }
        Ok(Self { pattern, kind, constants: table })
    }

    pub(crate) fn is_match(&self, line: &str) -> bool {
        self.pattern.is_match(line)
    }

    /// The event that `text` stands for, if it matches.
    pub(crate) fn apply<'a>(&'a self, text: &'a str) -> Option<Event<'a>> {
        let captures = self.pattern.captures(text)?;
        let fields = self.kind.map_or(&[][..], Kind::fields);
        let mut event = Event::from(self.constants.clone());
        for name in self.pattern.capture_names().flatten() {
            let Some(text) = captures.name(name).map(|group| group.as_str().trim()) else { continue };
            let value = match fields.iter().find(|field| field.name == name).map(|field| field.ty) {
                Some(FieldType::Text) => text.into(),
                Some(FieldType::Id) => Some(Field::of_printed(text)).filter(Field::is_id).unwrap_or(text.into()),
                Some(FieldType::Ids) => {
                    let ids = text.split([' ', ',', '[', ']']).filter(|id| !id.is_empty());
                    Field::List(ids.map(Field::of_printed).collect())
                }
                _ => Field::of_printed(text),
            };
            event.set(name, value);
        }
        Some(event)
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, '{}'", self.constants["kind"].as_str().unwrap_or_default(), self.pattern)
    }
}

fn check_standard<'a>(kind: Kind, mut fields: impl Iterator<Item = &'a str>) -> Result<(), RuleError> {
    let known: Vec<_> = kind.fields().iter().map(|field| field.name).chain(COMMON.iter().copied()).collect();
    let Some(name) = fields.find(|name| !known.contains(name)) else { return Ok(()) };
    let (kind, known) = (kind.name(), known.join(", "));
    Err(RuleError(format!("invalid field `{name}` for kind `{kind}`: expected one of {known}")))
}

/// Checks a kind of the user's own, and returns its topic.
fn check_own<'a>(kind: &'a str, mut fields: impl Iterator<Item = &'a str>) -> Result<&'a str, RuleError> {
    if let Some(meant) = similar_kind(kind) {
        return Err(RuleError(format!("invalid `kind` `{kind}`: did you mean `{meant}`?")));
    }
    let is_word = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_alphanumeric() || "_-".contains(c));
    let topic = match kind.split_once('.') {
        Some((topic, _)) if kind.split('.').all(is_word) => topic,
        _ => return Err(RuleError(format!("invalid `kind` `{kind}`: {EXPECTED_KIND}"))),
    };
    match fields.find(|name| RESERVED.contains(name)) {
        Some(name) => Err(RuleError(format!("invalid field `{name}`: the name is reserved; choose another"))),
        None => Ok(topic),
    }
}

/// The standard kind that `name` misspells. The initial must be right, because `2pc.send` is not `rpc.send`.
fn similar_kind(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_lowercase();
    let kinds = Kind::ALL.iter().map(|kind| kind.name()).filter(|kind| name.starts_with(&kind[..1]));
    let (edits, nearest) = kinds.map(|kind| (strsim::osa_distance(&name, kind), kind)).min()?;
    (edits <= 1 + nearest.len() / 8).then_some(nearest)
}
