//! Which network faults to try on simulated sockets.
//!
//! By default only those that a protocol allows a healthy network: a stream can deliver its bytes late and in pieces,
//! and a datagram can also be lost, repeated or overtaken. A test may assume that no connection breaks, so resets and
//! partitions are added only on request.

use super::plan::{Effect, Injection, Point, Rule};
use super::steering::Random;
use crate::model::Trace;

/// What happens to one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Fault {
    /// It arrives after the rule's duration. Later datagrams overtake it; later bytes of a stream wait.
    Late,
    /// The receiver reads it in two pieces.
    Split,
    /// A datagram does not arrive.
    Lose,
    /// A datagram arrives twice.
    Repeat,
    /// The connection breaks.
    Reset,
    /// For the rule's duration, nothing reaches the server or comes back from it.
    Partition,
}

impl Fault {
    /// Each fault with its name, and the words for what it does to a write.
    pub(super) const ALL: [(Fault, &str, &str); 6] = [
        (Fault::Late, "late", "is late by"),
        (Fault::Split, "split", "is read in two pieces"),
        (Fault::Lose, "lose", "is lost"),
        (Fault::Repeat, "repeat", "arrives twice"),
        (Fault::Reset, "reset", "meets a reset of its connection"),
        (Fault::Partition, "partition", "begins a partition of"),
    ];

    pub(super) fn name(self) -> &'static str {
        Fault::ALL[self as usize].1
    }

    /// The fault that has this name in schedules and plans.
    pub fn from_name(name: &str) -> Option<Fault> {
        Fault::ALL.iter().find(|it| it.1 == name).map(|it| it.0)
    }

    pub(super) fn has_duration(self) -> bool {
        matches!(self, Fault::Late | Fault::Partition)
    }
}

/// The faults that apply to a program's sockets.
#[derive(Debug, Default)]
pub(super) struct Network {
    pub(super) requested: Vec<Fault>,
    has_streams: bool,
    has_datagrams: bool,
}

impl Network {
    pub(super) fn learn(&mut self, trace: &Trace) {
        let has = |key| trace.sources().iter().any(|source| source.header.meta(key).is_some());
        self.has_streams |= has("streams");
        self.has_datagrams |= has("datagrams");
    }

    pub(super) fn is_used(&self) -> bool {
        self.has_streams || self.has_datagrams
    }

    /// A few faults of one kind, if the program has sockets.
    pub(super) fn plan(&self, random: &mut Random, duration_ns: u64) -> Injection {
        let mut faults = vec![Fault::Late];
        faults.extend(self.has_streams.then_some(Fault::Split));
        faults.extend(self.has_datagrams.then_some([Fault::Lose, Fault::Repeat]).into_iter().flatten());
        faults.extend(&self.requested);
        let fault = faults[random.below(faults.len() as u64) as usize];
        // A test may write ten times or ten thousand, so the rates cover that range.
        let per_million = [300_000, 30_000, 3_000][random.below(3) as usize];
        // Only a split leaves the program's progress as it is.
        let limit = if fault == Fault::Split { 100 } else { 1 << random.below(4) };
        let rule = Rule {
            point: Point::Request,
            per_million: Some(per_million),
            limit: Some(limit),
            duration_ns: if fault.has_duration() { duration_ns } else { 0 },
            ..Rule::default()
        };
        Injection { rule, effect: Effect::Network(fault) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn faults_stay_within_the_protocol_unless_requested() {
        let tried = |network: Network| {
            let effects = BTreeSet::from_iter((0..100).map(|seed| network.plan(&mut Random(seed), 5).effect));
            Vec::from_iter(effects)
        };
        let streams = || Network { has_streams: true, ..Network::default() };
        assert_eq!(tried(streams()), [Fault::Late, Fault::Split].map(Effect::Network));
        let datagrams = Network { has_datagrams: true, ..Network::default() };
        assert_eq!(tried(datagrams), [Fault::Late, Fault::Lose, Fault::Repeat].map(Effect::Network));
        assert!(tried(Network { requested: vec![Fault::Reset], ..streams() }).contains(&Effect::Network(Fault::Reset)));
    }
}
