//! The filter language of `--where`, the viewer and rules.

mod condition;
mod expressions;
mod hints;
mod matcher;
mod parse;
#[cfg(test)]
mod tests;
mod texts;
mod typed;

use std::fmt;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Event, EventId};

use self::condition::{Condition, Key};
pub use self::expressions::Fields;
pub use self::hints::hints;
pub use self::matcher::Matcher;
pub use self::texts::Texts;
pub(crate) use self::typed::{split_at_operator, typed_words, without_negation};

/// A parsed filter. The default matches every event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// The cheapest come first. They rule out most events before any description is formatted.
    words: Vec<Word>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Word {
    /// As it was typed.
    source: String,
    is_negated: bool,
    condition: Condition,
}

impl Query {
    /// Parses words separated by white space.
    ///
    /// # Errors
    /// If a term, a range or a duration is invalid.
    pub fn parse(text: &str) -> Result<Query, String> {
        Ok(Query { words: parse::words(text)? })
    }

    /// Parses a filter whose comparisons may name these expressions of a program, and have spaces.
    pub fn parse_with_expressions(text: &str, fields: &Fields) -> Result<Query, String> {
        Ok(Query { words: expressions::words(text, fields)? })
    }

    /// Whether a comparison reads the field `name`.
    pub fn compares(&self, name: &str) -> bool {
        self.words.iter().any(|word| matches!(&word.condition, Condition::Field(it) if it.reads(name)))
    }

    /// Whether it selects by the term of an event.
    pub fn has_term(&self) -> bool {
        self.words.iter().any(|word| matches!(word.condition, Condition::Term(_)))
    }

    /// Whether it asks for events of a kind or a topic.
    pub fn names_events(&self) -> bool {
        let names = |word: &Word| matches!(word.condition, Condition::Key(Key::Kind | Key::Topic, _));
        self.words.iter().any(|word| names(word) && !word.is_negated)
    }

    /// Whether it compares durations, which depend on later events.
    pub fn has_duration(&self) -> bool {
        self.words.iter().any(|word| matches!(word.condition, Condition::Lasts(..)))
    }

    /// Whether it searches the descriptions of events, which [`Texts`] makes faster.
    pub fn has_text(&self) -> bool {
        self.words.iter().any(|word| matches!(word.condition, Condition::Text(_)))
    }

    /// Whether it has no words.
    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Whether `event` matches every word.
    pub fn matches(&self, facts: &Facts<'_>, event: EventId) -> bool {
        self.words.iter().all(|word| word.accepts(facts, facts.trace().event(event), None))
    }

    /// Whether it could match a log line without a topic, of which only this is known: its message, and "name=" for each
    /// of its fields. An empty description stands for any such line.
    pub(crate) fn may_match_unseen(&self, description: &str) -> bool {
        let description = description.to_lowercase();
        self.words.iter().all(|word| word.is_negated || word.condition.may_hold_for_unseen(&description))
    }

    /// Whether it could match any log line.
    pub(crate) fn may_match_log(&self) -> bool {
        self.words.iter().all(|word| word.is_negated || word.condition.may_hold_for_log())
    }
}

impl Word {
    fn accepts<'t>(&self, facts: &Facts<'t>, event: Event<'t>, texts: Option<&Texts>) -> bool {
        let has_text = |text: &str| match texts.and_then(|texts| texts.of(event.id())) {
            Some(known) => known.contains(text),
            None => texts::descriptions(facts, event).any(|it| it.contains(text)),
        };
        self.condition.holds(facts, event, &has_text) != self.is_negated
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.words.iter().map(|word| &*word.source)).join(" "))
    }
}
