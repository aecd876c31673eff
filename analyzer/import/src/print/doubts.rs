//! Decides which field of a line's event is only a guess. A finding that rests on one is no error.

use std::collections::BTreeSet;

use super::meanings::has_any;
use crate::fields::role_named;
use crate::key::Meaning;
use crate::record::{Record, SECOND_TERM};

/// The words of a message that announces a new role or a vote, separated by spaces.
const ANNOUNCING: &str = "became become becomes becoming changed converted converting elected election granted granting \
    grants leading leads now role state step stepped stepping steps transition transitioned transitioning voted votes \
    voting wins won";

/// Whether the term beside a line's role or vote is the peer's own. A logger may add the role to every line, such as
/// one that shows the `term` of a request.
pub(super) fn has_own_term(record: &Record<'_>) -> bool {
    // The logger has added a second, different term.
    if record.fields.contains(SECOND_TERM) {
        return false;
    }
    let is_explicit =
        has_any(record, Meaning::Term, &["currentterm"]) || has_any(record, Meaning::Role, &["newrole", "newstate"]);
    let prose = record.prose().trim().to_lowercase();
    let is_bare = prose.is_empty() || prose == "vote" || role_named(&prose).is_some();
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
