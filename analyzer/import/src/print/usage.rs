//! Finds out what the fields of a log mean, from how its first lines use them.
//!
//! One line cannot tell whether `shard=4` is the group of its peer, or only the shard that a request asked for.

use super::authors::is_nearly_all;
use super::{Fields, Record, fields};

/// How a file uses its fields.
#[derive(Default)]
pub(super) struct Usage {
    /// The fields of a scope that nearly all lines have, as they do when those are bound to the logger.
    bound: Vec<String>,
    /// Whether some line has a role of Raft.
    pub(super) has_raft_roles: bool,
    /// Whether `T2` is a term. In a log that rarely has one, it is rather a table or a thread.
    pub(super) has_short_terms: bool,
}

impl Usage {
    /// Surveys the `records` that have a level, among `all`.
    pub(super) fn new(records: &[&Record<'_>], all: &[Record<'_>], names_peers: bool) -> Self {
        let with_term = all.iter().filter(|record| record.guessed_term(true).is_some()).count();
        let scopes: Vec<Fields> = records.iter().map(|record| fields::scope(record)).collect();
        let is_bound = |name: &&str| {
            let with_field = scopes.iter().filter(|scope| scope.contains_key(*name)).count();
            is_nearly_all(with_field, records.len())
        };
        Self {
            bound: fields::SCOPE.iter().map(|(name, _)| *name).filter(is_bound).map(str::to_owned).collect(),
            has_raft_roles: records.iter().any(|record| fields::role(record).is_some()),
            has_short_terms: names_peers || 10 * with_term >= all.len(),
        }
    }

    /// The scope of a plain log line: that of its spans, and the fields that are bound to the logger.
    pub(super) fn scope(&self, record: &Record<'_>) -> Fields {
        let of_spans = fields::scope_in(&[&record.context]);
        let mut scope = fields::scope(record);
        scope.retain(|name, _| self.bound.contains(name) || of_spans.contains_key(name));
        scope
    }
}
