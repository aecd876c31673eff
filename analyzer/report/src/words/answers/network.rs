//! Finds the faults that were in force while a message was under way.
//!
//! Few networks record why they drop a message, so a cause is a fact about the network at that time. A fault that only
//! can lose a message is named if the trace rules out the others, which it does only for the links within a cluster.

use peerscope_detect::facts::{Outage, OutageKind, PeerStates, outages};
use peerscope_format::vocabulary::{Fault, Kind};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, Trace};
use rustc_hash::FxHashMap;

use crate::words::names;

/// Why a message was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// One of its ends was unavailable when it was sent.
    Outage(Outage),
    /// One of its ends became unavailable before the call returned.
    LaterOutage(Outage),
    /// Its sender was an incarnation that had stopped at this event, and whose tasks still ran.
    Killed(EventId),
    /// This partition separated its ends.
    Partition(EventId),
    /// This fault made the network drop messages.
    Lossy(EventId),
    /// This `msg.drop` states the reason.
    Recorded(EventId),
}

impl Cause {
    /// The event at which it began.
    pub fn event(self) -> EventId {
        match self {
            Cause::Outage(outage) | Cause::LaterOutage(outage) => outage.begin,
            Cause::Killed(event) | Cause::Partition(event) | Cause::Lossy(event) | Cause::Recorded(event) => event,
        }
    }

    pub(super) fn describe(self, trace: &Trace) -> String {
        match self {
            Cause::Outage(it) => format!("{} was {}", names::peer(trace, it.peer), it.kind.name()),
            Cause::LaterOutage(it) if it.kind == OutageKind::Down => {
                format!("{} stopped during the call", names::peer(trace, it.peer))
            }
            Cause::LaterOutage(it) => format!("{} was {} during the call", names::peer(trace, it.peer), it.kind.name()),
            Cause::Killed(_) => "its sender had been killed before a restart".into(),
            Cause::Partition(_) => "a partition separated the peers".into(),
            Cause::Lossy(_) => "the network was unreliable".into(),
            Cause::Recorded(drop) => names::name(trace.event(drop).field("why").unwrap_or_default()),
        }
    }
}

/// The sender and the receiver of a message. An end that is not a known peer is `None`.
pub type Ends = [Option<PeerId>; 2];

/// The faults of one run.
pub(super) struct Network<'t> {
    /// By peer, in order.
    outages: Vec<Vec<Outage>>,
    /// By peer: the partitions that name it.
    partitions: Vec<Vec<EventId>>,
    /// By peer and incarnation: its `peer.stop`.
    stops: FxHashMap<(PeerId, u64), EventId>,
    /// The faults `drop` and `heal`, each with the peers that it names.
    losses: Vec<(Event<'t>, Vec<PeerId>)>,
}

impl<'t> Network<'t> {
    pub(super) fn new(trace: &'t Trace) -> Self {
        let peers = trace.peers().len();
        let stop = |event: Event<'_>| Some(((event.peer()?, event.incarnation()), event.id()));
        let stops = trace.events_of(&[Kind::PeerStop]).filter_map(stop).collect();
        let outages_of = vec![Vec::new(); peers];
        let partitions = vec![Vec::new(); peers];
        let mut network = Network { outages: outages_of, partitions, stops, losses: Vec::new() };
        for outage in outages(trace) {
            network.outages[outage.peer.index()].push(outage);
        }
        for event in trace.events_of(&[Kind::Fault]) {
            let Some(fault) = event.typed::<Fault<'_>>() else { continue };
            let named = || PeerStates::affected(event, fault);
            match fault.what {
                Some("partition") => named().iter().for_each(|peer| network.partitions[peer.index()].push(event.id())),
                Some("drop" | "heal") => network.losses.push((event, named())),
                _ => {}
            }
        }
        network
    }

    /// Returns what can have lost the message that left at `sent`, and had not arrived by `until`.
    pub(super) fn causes(&self, ends: Ends, sent: Event<'_>, until: Option<EventId>) -> Vec<Cause> {
        let barriers = self.barriers(ends, sent.id());
        if !barriers.is_empty() {
            return barriers;
        }
        let stop = sent.peer().and_then(|peer| self.stops.get(&(peer, sent.incarnation())));
        if let Some(stop) = stop.filter(|stop| sent.head().says_incarnation && **stop < sent.id()) {
            return vec![Cause::Killed(*stop)];
        }
        if !is_within_cluster(sent.trace(), ends) {
            return Vec::new();
        }
        self.lossy(ends, sent).into_iter().chain(self.later_outage(ends, sent.id(), until)).collect()
    }

    /// Whether no message can get from one end to the other right after `event`.
    pub(super) fn separates(&self, ends: Ends, event: EventId) -> bool {
        !self.barriers(ends, event).is_empty()
    }

    /// Returns what separates the ends right after `event`.
    fn barriers(&self, ends: Ends, event: EventId) -> Vec<Cause> {
        let outages = ends.map(|end| self.outage_at(end?, event).filter(|outage| concerns(outage, ends)));
        let unavailable = outages.iter().flatten().filter(|outage| outage.kind != OutageKind::Partitioned);
        let mut causes = Vec::from_iter(unavailable.map(|outage| Cause::Outage(*outage)));
        causes.dedup();
        // Two peers that the same partition names are on one side.
        let [one, other] = outages.map(|outage| self.partition_at(outage?.peer, event));
        if causes.is_empty() && one != other {
            causes.extend(one.max(other).map(Cause::Partition));
        }
        causes
    }

    pub(super) fn outages_of(&self, peer: PeerId) -> &[Outage] {
        &self.outages[peer.index()]
    }

    pub(super) fn outage_at(&self, peer: PeerId, event: EventId) -> Option<Outage> {
        let all = &self.outages[peer.index()];
        let latest = all[..all.partition_point(|outage| outage.begin <= event)].last()?;
        latest.end.is_none_or(|end| event < end).then_some(*latest)
    }

    fn partition_at(&self, peer: PeerId, event: EventId) -> Option<EventId> {
        let all = &self.partitions[peer.index()];
        all[..all.partition_point(|fault| *fault <= event)].last().copied()
    }

    /// Returns the first outage that separates the ends after `sent` and before `until`.
    pub(super) fn later_outage(&self, ends: Ends, sent: EventId, until: Option<EventId>) -> Option<Cause> {
        let of_end = |peer: PeerId| {
            let all = &self.outages[peer.index()];
            let later = all[all.partition_point(|outage| outage.begin <= sent)..].iter();
            let mut during = later.take_while(|outage| Some(outage.begin) < until);
            during.find(|outage| concerns(outage, ends) && self.separates(ends, outage.begin))
        };
        let first = ends.into_iter().flatten().filter_map(of_end).min_by_key(|outage| outage.begin)?;
        Some(Cause::LaterOutage(*first))
    }

    /// Returns the `drop` that applies to the link at `sent`, unless a `heal` has ended it.
    fn lossy(&self, ends: Ends, sent: Event<'_>) -> Option<Cause> {
        let earlier = &self.losses[..self.losses.partition_point(|(fault, _)| fault.id() < sent.id())];
        let is_heal = |fault: &Event<'_>| fault.field("what") == Some("heal");
        let applies = |(fault, named): &&(Event<'_>, Vec<PeerId>)| {
            let named_ends = ends.iter().flatten().filter(|end| named.contains(end)).count();
            let is_in_test = fault.test().is_none() || sent.test().is_none() || fault.test() == sent.test();
            // A `drop` that names several peers cuts the links between them.
            is_in_test && (is_heal(fault) || named_ends >= named.len().min(2))
        };
        let (latest, _) = earlier.iter().rfind(applies)?;
        (!is_heal(latest)).then_some(Cause::Lossy(latest.id()))
    }
}

/// Whether `outage` can affect a message between `ends`. A tester connects its clients apart from the peers.
fn concerns(outage: &Outage, ends: Ends) -> bool {
    outage.kind == OutageKind::Down || ends.iter().all(Option::is_some)
}

/// Whether both ends are peers of one cluster. A tester cuts the links of a client, or to another cluster, without a
/// record.
fn is_within_cluster(trace: &Trace, ends: Ends) -> bool {
    let [Some(sender), Some(receiver)] = ends else { return false };
    trace.peers().scope(sender) == trace.peers().scope(receiver)
}
