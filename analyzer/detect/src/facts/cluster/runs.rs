//! Splits a Raft log into runs of entries with the same term. Only a few runs are looked up, so the cost does not grow
//! with the number of terms.

use std::ops::Range;

use super::{ClusterState, Row};
use crate::facts::raft::timeline::value_at;
use crate::facts::{Facts, Log};

/// Consecutive entries of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TermRun {
    /// The first index.
    pub first: u64,
    /// The last index, inclusive.
    pub last: u64,
    /// Their term.
    pub term: RunTerm,
}

/// The term of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunTerm {
    /// All its entries have this term.
    Known(u64),
    /// The trace does not show it.
    Unknown,
    /// It was not looked up, and there may be several.
    Skipped,
}

/// A run whose terms have to be read one by one is split after this many entries.
const MAX_READ: u64 = 1_000;

impl ClusterState {
    /// The log of one of the rows after its snapshot, from the lowest index. It has the run that begins at the divergence,
    /// and the last `most` runs on each side of it.
    pub fn runs(&self, facts: &Facts<'_>, row: &Row, most: usize) -> Vec<TermRun> {
        let Some(log) = facts.logs().last_recorded(row.peer, self.event) else { return Vec::new() };
        let group = facts.timeline().group_at(self.event);
        let is_sorted = group.is_some_and(|group| value_at(&group.term_decreases, self.event).flatten().is_none());
        let terms = Terms { log, is_sorted };
        // Index 0 is a placeholder, unless the log has an entry there.
        let lowest = u64::from(terms.at(0).is_none_or(|term| term == 0));
        let start = row.snapshot.map_or(lowest, |last| last.saturating_add(1));
        let end = log.known().end;
        let Some(divergence) = self.divergence.filter(|index| (start..end).contains(index)) else {
            return terms.last_runs(start..end, most);
        };
        let divergent = terms.run(divergence, end - 1);
        let mut runs = terms.last_runs(start..divergence, most);
        runs.push(divergent);
        runs.extend(terms.last_runs(divergent.last + 1..end, most));
        runs
    }
}

struct Terms<'l> {
    log: Log<'l>,
    /// Whether no term in the log is lower than the one before it.
    is_sorted: bool,
}

impl Terms<'_> {
    fn at(&self, index: u64) -> Option<u64> {
        Some(self.log.slot(index).entry()?.term?.0)
    }

    /// The last `most` runs of `indexes`, after one that stands for the rest.
    fn last_runs(&self, mut indexes: Range<u64>, most: usize) -> Vec<TermRun> {
        let mut runs = Vec::new();
        while !indexes.is_empty() && runs.len() < most {
            let run = self.run(indexes.end - 1, indexes.start);
            indexes.end = run.first;
            runs.push(run);
        }
        if !indexes.is_empty() {
            runs.push(TermRun { first: indexes.start, last: indexes.end - 1, term: RunTerm::Skipped });
        }
        runs.reverse();
        runs
    }

    /// The run that extends from the index `from` towards `limit`, which may lie on either side.
    fn run(&self, from: u64, limit: u64) -> TermRun {
        let index = |distance: u64| if limit < from { from - distance } else { from + distance };
        let (own, room) = (self.at(from), from.abs_diff(limit));
        let is_same = |distance: u64| self.at(index(distance)) == own;
        // Nothing is known below the start, so those entries need no reading either.
        let is_before_start = from < self.log.known().start && limit < from;
        let length = if self.is_sorted && own.is_some() || is_before_start {
            farthest(room, is_same)
        } else {
            (1..=room.min(MAX_READ)).take_while(|distance| is_same(*distance)).count() as u64
        };
        let other = index(length);
        TermRun { first: from.min(other), last: from.max(other), term: own.map_or(RunTerm::Unknown, RunTerm::Known) }
    }
}

/// Bisects for the greatest distance up to `room` that is the same.
fn farthest(mut room: u64, is_same: impl Fn(u64) -> bool) -> u64 {
    let mut same = 0;
    while same < room {
        let middle = same + (room - same).div_ceil(2);
        if is_same(middle) {
            same = middle;
        } else {
            room = middle - 1;
        }
    }
    same
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::EventId;

    use super::*;
    use crate::testing::trace_from_jsonl;

    /// The runs of the first of two logs with these terms.
    fn runs(logs: [&[u64]; 2], most: usize) -> String {
        let append = |peer: usize| {
            let entries = Vec::from_iter(logs[peer].iter().map(|term| format!(r#"{{"term":{term}}}"#))).join(",");
            format!(r#"{{"ts":{peer},"peer":{peer},"kind":"log.append","first":1,"entries":[{entries}]}}"#)
        };
        let trace = trace_from_jsonl(&[append(0), append(1)].join("\n"));
        let facts = Facts::new(&trace, &[]);
        let state = ClusterState::at(&facts, EventId(1), &[], 0).unwrap();
        let text = |run: TermRun| match run.term {
            RunTerm::Known(term) => format!("{}-{}:{term}", run.first, run.last),
            other => format!("{}-{}:{other:?}", run.first, run.last),
        };
        Vec::from_iter(state.runs(&facts, &state.rows[0], most).into_iter().map(text)).join(" ")
    }

    #[test]
    fn the_run_at_the_divergence_is_never_skipped() {
        let logs = [&[1, 2, 2, 2, 2, 3, 4, 4, 5][..], &[1, 2, 2, 6]];
        assert_eq!(runs(logs, 9), "1-1:1 2-3:2 4-5:2 6-6:3 7-8:4 9-9:5");
        assert_eq!(runs(logs, 1), "1-1:Skipped 2-3:2 4-5:2 6-8:Skipped 9-9:5");
    }

    #[test]
    fn a_term_that_is_out_of_order_is_not_hidden() {
        assert_eq!(runs([&[2, 1, 2, 2, 2], &[2]], 9), "1-1:2 2-2:1 3-5:2");
    }
}
