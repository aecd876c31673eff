//! Decides which field of a line's event is only a guess. A finding that rests on one is no error.

use std::collections::BTreeSet;

use super::{Fields, Record, fields};

/// A field of an imported event that the log does not state for certain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guess {
    /// The term may be that of a message.
    Term,
    /// Another test may have printed the line. On a `process.end`, this applies to all lines that have no test.
    Test,
}

impl Guess {
    /// The field of an event that has the [name](Guess::name) of its guess.
    pub const FIELD: &str = "guessed";

    /// The name of the field that is guessed.
    pub fn name(self) -> &'static str {
        match self {
            Guess::Term => "term",
            Guess::Test => "test",
        }
    }

    pub(super) fn mark(self, event: &mut Fields) {
        event.insert(Guess::FIELD.into(), self.name().into());
    }
}

/// The words of a message that announces a new role or a vote, separated by spaces.
const ANNOUNCING: &str = "became become becomes becoming changed converted converting elected election granted granting \
    grants leading leads now role state step stepped stepping steps transition transitioned transitioning voted votes \
    voting wins won";

/// Whether the term beside a line's role or vote is the peer's own. A logger may add the role to every line, such as
/// one that shows the `term` of a request.
pub(super) fn has_own_term(record: &Record<'_>) -> bool {
    // The logger has added a second, different term.
    if record.fields.contains_key("term_2") {
        return false;
    }
    let is_explicit = fields::find(&record.fields, &["currentterm", "newrole", "newstate"]).is_some();
    let prose = record.prose().trim().to_lowercase();
    let is_bare = prose.is_empty() || prose == "vote" || fields::is_role(&prose);
    let mut words = prose.split(|c: char| !c.is_alphabetic());
    is_explicit || is_bare || words.any(|word| ANNOUNCING.split(' ').any(|known| known == word))
}

/// The Go tests that have continued after `t.Parallel`, and have not ended.
#[derive(Default)]
pub(crate) struct ParallelTests(BTreeSet<String>);

impl ParallelTests {
    pub(crate) fn resume(&mut self, name: &str) {
        self.0.insert(name.to_owned());
    }

    pub(crate) fn end(&mut self, name: &str) {
        self.0.remove(name);
    }

    /// Whether several are running. A test that waits for its subtest does not count.
    pub(crate) fn overlap(&self) -> bool {
        let is_parent = |name: &str, next: &str| next.strip_prefix(name).is_some_and(|rest| rest.starts_with('/'));
        self.0.iter().zip(self.0.iter().skip(1)).any(|(name, next)| !is_parent(name, next))
    }
}

/// Whether `t.Log` has printed the line. Go then names the test before it.
pub(super) fn is_from_test_log(record: &Record<'_>) -> bool {
    !record.indent.is_empty() && record.src.is_some()
}
