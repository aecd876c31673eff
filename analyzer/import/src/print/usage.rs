//! Finds out what the fields of a log mean, from how its first lines use them.
//!
//! One line cannot tell whether `shard=4` is the group of its peer, or only the shard that a request asked for.

use super::meanings::{self, SCOPE};
use crate::event::Event;
use crate::key::Meaning;
use crate::record::Record;
use crate::share::is_nearly_all;
use crate::value::Value;

/// How a file uses its fields.
#[derive(Default)]
pub(super) struct Usage {
    /// The fields of a scope that nearly all lines have, as they do when those are bound to the logger.
    bound: Vec<Meaning>,
    /// Whether some line has a role of Raft.
    pub(super) has_raft_roles: bool,
    /// Whether `T2` is a term. In a log that rarely has one, it is rather a table or a thread.
    pub(super) has_short_terms: bool,
}

impl Usage {
    /// Surveys the `records` that have a level, among `all`.
    pub(super) fn new(records: &[&Record<'_>], all: &[Record<'_>], names_peers: bool) -> Self {
        let with_term = || all.iter().filter(|record| record.guessed_term(true).is_some()).count();
        let is_bound = |meaning: &Meaning| {
            let with_field = records.iter().filter(|record| meanings::in_scope(record, *meaning).is_some()).count();
            is_nearly_all(with_field, records.len())
        };
        Self {
            bound: SCOPE.into_iter().map(|(_, meaning)| meaning).filter(is_bound).collect(),
            has_raft_roles: records.iter().any(|record| meanings::role(record).is_some()),
            has_short_terms: names_peers || 10 * with_term() >= all.len(),
        }
    }

    /// Gives a plain log line its scope: that of its spans, and the fields that are bound to the logger.
    pub(super) fn add_scope<'r>(&self, record: &'r Record<'_>, event: &mut Event<'r>) {
        if self.bound.is_empty() && record.context.is_empty() {
            return;
        }
        for (name, meaning) in SCOPE {
            if self.bound.contains(&meaning) || record.context.find(meaning).is_some() {
                event.set_default(name, meanings::in_scope(record, meaning).map(Value::lent));
            }
        }
    }
}
