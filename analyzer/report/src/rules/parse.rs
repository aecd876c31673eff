//! Reads a rule from its table in the settings file.

use serde_json::{Map, Value};

use super::selector::Selector;
use super::{Form, Quorum, Rule};
use crate::report::{custom, duration};
use crate::words::field;

const COMMON: [&str; 4] = ["name", "each", "per", "fix"];
const FORMS: [&str; 5] = ["same", "never_decreases", "at_most", "followed_by", "preceded_by"];
/// The keys that refine another, each with that other.
const REFINEMENTS: [(&str, &str); 3] = [("within", "followed_by"), ("peers", "preceded_by"), ("distinct", "peers")];

/// What is wrong with a rule, and the key at which to report it.
#[derive(Debug)]
pub(crate) struct Invalid {
    pub(crate) key: String,
    pub(crate) message: String,
}

fn invalid(key: &str, message: String) -> Invalid {
    Invalid { key: key.into(), message }
}

/// Whether `table` is meant as a rule to check. The other `[[rule]]` tables map log lines to events.
pub(crate) fn is_check(table: &Map<String, Value>) -> bool {
    table.contains_key("each") || !table.contains_key("pattern") && !table.contains_key("kind")
}

/// `is_taken` says whether an earlier rule has a name.
pub(crate) fn rule(table: &Map<String, Value>, is_taken: &dyn Fn(&str) -> bool) -> Result<Rule, Invalid> {
    let table = Table(table);
    table.check_keys()?;
    let name = table.get("name", "a name in quotes, such as \"one-decision\"", Value::as_str)?;
    Ok(Rule {
        name: custom::new_name(name, is_taken).map_err(|why| invalid("name", format!("invalid `name`: {why}")))?,
        each: table.filter("each")?,
        per: table.optional("per", |key| table.fields(key, 0))?.unwrap_or_default(),
        form: table.form()?,
        fix: table.optional("fix", |key| table.get(key, "advice in quotes", Value::as_str))?.map(str::to_owned),
    })
}

struct Table<'a>(&'a Map<String, Value>);

impl<'a> Table<'a> {
    fn check_keys(&self) -> Result<(), Invalid> {
        let known = [&COMMON[..], &FORMS, &REFINEMENTS.map(|(key, _)| key)].concat();
        if let Some(key) = self.0.keys().find(|key| !known.contains(&key.as_str())) {
            let remedy = match known.iter().find(|it| strsim::normalized_damerau_levenshtein(key, it) >= 0.7) {
                Some(meant) => format!("did you mean `{meant}`?"),
                None => format!("expected one of {}", known.join(", ")),
            };
            return Err(invalid(key, format!("unknown key `{key}` in [[rule]]: {remedy}")));
        }
        match REFINEMENTS.iter().find(|(key, base)| self.0.contains_key(*key) && !self.0.contains_key(*base)) {
            Some((key, base)) => Err(invalid(key, format!("`{key}` needs `{base}`: add that, or remove `{key}`"))),
            None => Ok(()),
        }
    }

    fn form(&self) -> Result<Form, Invalid> {
        Ok(match Vec::from_iter(FORMS.into_iter().filter(|key| self.0.contains_key(*key)))[..] {
            [key @ "same"] => Form::Same(self.fields(key, 1)?),
            [key @ "never_decreases"] => Form::NeverDecreases(self.fields(key, 1)?),
            [key @ "at_most"] => Form::AtMost(self.count(key, 0)?),
            [key @ "followed_by"] => {
                let time =
                    |key| self.get(key, "a time in quotes, such as \"500ms\"", |it| duration::parse(it.as_str()?));
                Form::FollowedBy { filter: self.filter(key)?, within_ns: self.optional("within", time)? }
            }
            [key] => Form::PrecededBy { filter: self.filter(key)?, quorum: self.optional("peers", |_| self.quorum())? },
            [] => return Err(invalid("", format!("the rule requires nothing: add one of {}", FORMS.join(", ")))),
            [one, other, ..] => {
                return Err(invalid(
                    other,
                    format!("the rule has both `{one}` and `{other}`: write one [[rule]] for each"),
                ));
            }
        })
    }

    fn quorum(&self) -> Result<Quorum, Invalid> {
        let field = self.optional("distinct", |key| self.get(key, "a field's name, such as \"from\"", field_name))?;
        Ok(Quorum { size: self.count("peers", 1)?, field: field.unwrap_or_else(|| "peer".into()) })
    }

    fn get<T>(&self, key: &str, expected: &str, read: impl Fn(&'a Value) -> Option<T>) -> Result<T, Invalid> {
        let problem = if self.0.contains_key(key) { "invalid" } else { "missing" };
        self.0.get(key).and_then(read).ok_or_else(|| invalid(key, format!("{problem} `{key}`: expected {expected}")))
    }

    fn optional<T>(&self, key: &'a str, read: impl Fn(&'a str) -> Result<T, Invalid>) -> Result<Option<T>, Invalid> {
        self.0.contains_key(key).then(|| read(key)).transpose()
    }

    fn filter(&self, key: &str) -> Result<Selector, Invalid> {
        let read = |value: &'a Value| value.as_str().filter(|text| !text.trim().is_empty());
        let text = self.get(key, "a filter in quotes, such as \"topic:decide\"", read)?;
        Selector::parse(text).map_err(|why| invalid(key, why))
    }

    fn fields(&self, key: &str, least: usize) -> Result<Vec<String>, Invalid> {
        self.get(key, "a field's name or a list of them, such as \"txn\" or [\"peer\", \"txn\"]", |value| match value {
            Value::Array(all) if all.len() >= least => all.iter().map(field_name).collect(),
            one => Some(vec![field_name(one)?]),
        })
    }

    fn count(&self, key: &str, least: usize) -> Result<usize, Invalid> {
        let read = |value: &Value| usize::try_from(value.as_u64()?).ok().filter(|count| *count >= least);
        self.get(key, &format!("a whole number of at least {least}, without quotes"), read)
    }
}

fn field_name(value: &Value) -> Option<String> {
    value.as_str().filter(|name| field::is_name(name)).map(str::to_owned)
}
