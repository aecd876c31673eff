//! Computes the extent of a finding: the range of Raft log indexes and the terms that its witness events refer to.
//!
//! Root cause analysis compares extents, so that a bug in one part of the log is not blamed for a failure in an
//! unrelated part. Extents are derived from the events, so detectors do not have to declare them.

use std::cell::OnceCell;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId};
use rustc_hash::FxHashMap;

use crate::facts::Facts;
use crate::finding::Finding;

/// The first and last index of a run of entries.
pub(super) type Indexes = (u64, u64);

#[derive(Debug, Default)]
pub(super) struct Extent {
    pub(super) indexes: Option<Indexes>,
    pub(super) terms: Vec<u64>,
}

impl Extent {
    /// Whether the extent includes an index from `first` to `last`. False if the extent has no indexes.
    pub(super) fn overlaps(&self, (first, last): Indexes) -> bool {
        self.indexes.is_some_and(|own| own.0 <= last && first <= own.1)
    }
}

/// Computes each finding's extent on first use.
pub(super) struct Extents<'f, 't> {
    facts: &'f Facts<'t>,
    known: Vec<OnceCell<Extent>>,
    /// The index that a peer had reached before each commit, apply or snapshot.
    previous: OnceCell<FxHashMap<EventId, u64>>,
}

impl<'f, 't> Extents<'f, 't> {
    pub(super) fn new(facts: &'f Facts<'t>, findings: usize) -> Self {
        Extents { facts, known: (0..findings).map(|_| OnceCell::new()).collect(), previous: OnceCell::new() }
    }

    pub(super) fn of(&self, place: usize, finding: &Finding) -> &Extent {
        self.known[place].get_or_init(|| {
            let events = finding.witnesses.iter().map(|witness| witness.event).chain([finding.key_event]);
            let events = events.map(|event| self.facts.trace().event(event));
            let indexes = events.clone().filter_map(|event| self.indexes(event));
            let terms = events.filter_map(Event::term).chain(finding.term).map(|term| term.0);
            Extent { indexes: indexes.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1))), terms: terms.collect() }
        })
    }

    /// The index that the peer had reached before this commit, apply or snapshot.
    pub(super) fn previous(&self, event: EventId) -> Option<u64> {
        let steps = || self.facts.steps().iter().filter_map(|step| Some((step.to.event, step.from?.index))).collect();
        self.previous.get_or_init(steps).get(&event).copied()
    }

    /// The range of log indexes that an event writes, removes, advances over or refers to in a message.
    pub(super) fn indexes(&self, event: Event<'_>) -> Option<Indexes> {
        let number = |name| event.field::<u64>(name);
        match event.kind()? {
            Kind::LogAppend => {
                let Body::LogAppend(body) = event.body() else { return None };
                let (first, count) = (body.first?.0, body.entries.map_or(1, |entries| entries.len() as u64));
                Some((first, first.saturating_add(count.saturating_sub(1))))
            }
            Kind::LogTruncate => {
                let from = number("from")?;
                let end = self.facts.logs().before(event.peer()?, event.id()).and_then(|log| log.end());
                Some((from, end.map_or(u64::MAX, |(end, _)| end.max(from))))
            }
            Kind::Commit | Kind::Apply | Kind::Snapshot => {
                let to = number("index").or_else(|| number("last_index"))?;
                let unknown = if event.kind() == Some(Kind::Apply) { to } else { 0 };
                let from = self.previous(event.id()).map_or(unknown, |from| from.saturating_add(1));
                Some((from.min(to), from.saturating_sub(1).max(to)))
            }
            Kind::Progress => number("match").or_else(|| number("next")).map(|index| (index, index)),
            Kind::RpcSend | Kind::RpcRecv | Kind::MsgSend | Kind::MsgRecv => {
                let previous = number("prev_index")?;
                Some((previous, previous.saturating_add(number("count").unwrap_or(0).max(1))))
            }
            Kind::RpcReply | Kind::RpcReturn => number("index").map(|index| (index, index)),
            _ => None,
        }
    }
}
