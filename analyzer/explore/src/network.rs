//! Which network faults to try on simulated sockets.
//!
//! By default only those that loopback allows: a stream can deliver its bytes late and in pieces. Datagrams are lost,
//! repeated or overtaken only in a program that resends them, or on request. A test may assume that no connection
//! breaks, so resets and partitions always need a request.

use std::collections::BTreeSet;

use peerscope_format::value::Value;
use peerscope_trace::model::Trace;

use super::plan::{Effect, Injection, Point, Rule};
use super::steering::Random;

/// What happens to one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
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
    /// The lines of the servers that have had a write on a stream.
    streams: BTreeSet<String>,
    has_datagrams: bool,
    resends: bool,
}

impl Network {
    pub(super) fn learn(&mut self, trace: &Trace) {
        for header in trace.sources().iter().map(|source| &source.header) {
            if let Some(Value::Text(lines)) = header.meta("stream_servers") {
                self.streams.extend(lines.split('\t').filter(|line| !line.is_empty()).map(str::to_owned));
            }
            self.has_datagrams |= header.meta("datagrams").is_some();
            self.resends |= header.meta("resends").is_some();
        }
    }

    pub(super) fn is_used(&self) -> bool {
        !self.streams.is_empty() || self.has_datagrams && (self.resends || !self.requested.is_empty())
    }

    /// A few faults of one kind, if [`Network::is_used`].
    pub(super) fn plan(&self, random: &mut Random, duration_ns: u64) -> Injection {
        let streams = Vec::from_iter(&self.streams);
        let mut faults = Vec::from_iter((!streams.is_empty() || self.resends).then_some(Fault::Late));
        faults.extend((!streams.is_empty()).then_some(Fault::Split));
        faults.extend(self.resends.then_some([Fault::Lose, Fault::Repeat]).into_iter().flatten());
        faults.extend(&self.requested);
        let fault = faults[random.below(faults.len() as u64) as usize];
        let spares_datagrams = self.has_datagrams && !self.resends && !self.requested.contains(&fault);
        let at = spares_datagrams.then(|| random.pick(&streams)).flatten().map(|line| (*line).clone());
        // A test may write ten times or ten thousand, so the rates cover that range.
        let per_million = [300_000, 30_000, 3_000][random.below(3) as usize];
        // Only a split leaves the program's progress as it is.
        let limit = if fault == Fault::Split { 100 } else { 1 << random.below(4) };
        let rule = Rule {
            at,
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
    use super::*;

    #[test]
    fn faults_stay_within_the_protocol_unless_requested() {
        let tried = |network: Network| {
            let effects = BTreeSet::from_iter((0..100).map(|seed| network.plan(&mut Random(seed), 5).effect));
            Vec::from_iter(effects)
        };
        let streams = || Network { streams: ["a.go:1".into()].into(), ..Network::default() };
        assert_eq!(tried(streams()), [Fault::Late, Fault::Split].map(Effect::Network));
        assert!(tried(Network { requested: vec![Fault::Reset], ..streams() }).contains(&Effect::Network(Fault::Reset)));
        let datagrams = || Network { has_datagrams: true, ..Network::default() };
        assert!(!datagrams().is_used());
        assert_eq!(tried(Network { requested: vec![Fault::Repeat], ..datagrams() }), [Effect::Network(Fault::Repeat)]);
        let resending = Network { resends: true, ..datagrams() };
        assert_eq!(tried(resending), [Fault::Late, Fault::Lose, Fault::Repeat].map(Effect::Network));
        let both = Network { has_datagrams: true, ..streams() };
        assert_eq!(both.plan(&mut Random(1), 5).rule.at.as_deref(), Some("a.go:1"));
    }
}
