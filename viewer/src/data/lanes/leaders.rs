//! Builds the lane that shows who leads a Raft cluster, and for how long no peer does.
//!
//! A leader counts only while it can reach a majority of the voters. A voter is out of reach if it is down,
//! disconnected or on another side of a partition, or if it is in a later term and so rejects the leader.

use std::collections::BTreeMap;

use peerscope_detect::facts::{Facts, Link, PeerStates, Role, steps_with_downtime};
use peerscope_trace::model::{Dense, EventId, PeerId, PeerScope};
use peerscope_trace::vocabulary::{Body, Kind};

use super::Whose;
use super::material::Material;
use crate::data::lane::{Block, Lane, Look, Place, Subject, Track};
use crate::data::words::{self, names};

/// The kinds that can change which voters a leader reaches.
const KINDS: &[Kind] = &[Kind::Fault, Kind::PeerStart, Kind::PeerStop, Kind::Role, Kind::TermChange, Kind::TestEnd];

/// Who leads a cluster.
#[derive(Clone, Copy, PartialEq)]
enum Lead<'f> {
    Nobody,
    One(&'f Role),
    /// Two leaders of the latest term.
    Two(&'f Role, &'f Role),
    /// The cluster's test has ended.
    Over,
}

/// The leaders of one cluster over time.
#[derive(Default)]
pub(super) struct Cluster<'f> {
    /// All peers that the trace mentions in it.
    peers: Vec<PeerId>,
    /// The leader roles that have begun and not ended.
    leading: Vec<&'f Role>,
    /// The event from which each lead applies, starting at the first role of any peer.
    changes: Vec<(EventId, Lead<'f>)>,
}

/// Returns the clusters in which there are several peers, and one has been a candidate or a leader.
pub(super) fn clusters<'f>(facts: &'f Facts<'_>) -> BTreeMap<PeerScope, Cluster<'f>> {
    let trace = facts.trace();
    let roles = facts.roles().all();
    let scope_of = |peer: PeerId| trace.peers().scope(peer);
    let mut clusters: BTreeMap<PeerScope, Cluster<'f>> = BTreeMap::new();
    for role in roles.iter().filter(|role| matches!(&*role.role, "leader" | "candidate")) {
        clusters.entry(scope_of(role.peer)).or_default();
    }
    for peer in trace.peers().ids() {
        clusters.entry(scope_of(peer)).and_modify(|cluster| cluster.peers.push(peer));
    }
    clusters.retain(|_, cluster| cluster.peers.len() > 1);
    if clusters.is_empty() {
        return clusters;
    }

    // Any event of a later term ends a leader's role, so those ends are not all among the steps.
    let leaders = roles.iter().filter(|role| &*role.role == "leader");
    let mut ends = Vec::from_iter(leaders.filter_map(|role| Some((role.end?, role.peer))));
    ends.sort_unstable();
    let mut ends = ends.into_iter().peekable();
    let mut roles = roles.iter().peekable();
    let mut reach = Reach { facts, states: PeerStates::new(trace), sides: vec![None; trace.peers().len()] };
    let kinds = if facts.roles().are_announced() { &[Kind::Log, Kind::TestEnd] } else { KINDS };
    for step in steps_with_downtime(trace, kinds).map(Some).chain([None]) {
        while let Some((end, peer)) = ends.next_if(|(end, _)| step.is_none_or(|step| *end < step.event.id())) {
            clusters.entry(scope_of(peer)).and_modify(|cluster| cluster.update(&reach, end));
        }
        let Some(step) = step else { break };
        let at = step.event.id();
        while let Some(role) = roles.next_if(|role| role.begin <= at) {
            clusters.entry(scope_of(role.peer)).and_modify(|cluster| cluster.begin(role));
        }
        let affected = reach.states.take(step);
        match step.event.body() {
            _ if step.downtime.is_some() => {}
            Body::Fault(fault) if fault.what == Some("partition") => {
                affected.iter().for_each(|peer| reach.sides[peer.index()] = Some(at));
            }
            Body::TestEnd(_) => {
                let own =
                    clusters.iter_mut().filter(|(scope, _)| scope.test.is_some() && scope.test == step.event.test());
                own.for_each(|(_, cluster)| cluster.change(at, Lead::Over));
            }
            _ => {}
        }
        for peers in affected.chunk_by(|one, next| scope_of(*one) == scope_of(*next)) {
            clusters.entry(scope_of(peers[0])).and_modify(|cluster| cluster.update(&reach, at));
        }
    }
    clusters
}

/// What decides whom a leader reaches, as of the last step.
struct Reach<'f, 't> {
    facts: &'f Facts<'t>,
    states: PeerStates<'t>,
    /// By peer: the last partition that named it. The peers that one partition names are one side.
    sides: Vec<Option<EventId>>,
}

impl Reach<'_, '_> {
    /// Whether `leader` reaches a majority of its configuration, or else of `peers`.
    fn has_majority(&self, leader: &Role, peers: &[PeerId], at: EventId) -> bool {
        let is_majority =
            |voters: &[PeerId]| voters.iter().filter(|voter| self.reaches(leader, **voter)).count() > voters.len() / 2;
        let configs = self.facts.configs();
        match configs.at(leader.peer, at).or_else(|| configs.only(self.facts.trace(), leader.peer)) {
            _ if self.states.get(leader.peer).is_stopped => false,
            Some(config) => configs.get(config).sets().iter().all(|voters| is_majority(voters)),
            None => is_majority(peers),
        }
    }

    fn reaches(&self, leader: &Role, voter: PeerId) -> bool {
        let side = |peer: PeerId| match self.states.get(peer).link {
            Some(Link::Disconnected) => Side::Alone(peer),
            Some(Link::Partitioned) => Side::Named(self.sides[peer.index()]),
            Some(Link::Connected) | None => Side::Rest,
        };
        let state = self.states.get(voter);
        let is_ahead = leader.term.zip(state.term).is_some_and(|(led, own)| own > led.0);
        !state.is_stopped && !is_ahead && side(voter) == side(leader.peer)
    }
}

/// A part of the network whose peers reach each other.
#[derive(PartialEq)]
enum Side {
    Alone(PeerId),
    Named(Option<EventId>),
    Rest,
}

impl<'f> Cluster<'f> {
    fn begin(&mut self, role: &'f Role) {
        if self.changes.is_empty() {
            self.changes.push((role.begin, Lead::Nobody));
        }
        if &*role.role == "leader" {
            self.leading.retain(|other| other.peer != role.peer);
            self.leading.push(role);
        }
    }

    fn update(&mut self, reach: &Reach<'_, '_>, at: EventId) {
        self.leading.retain(|role| role.covers(at));
        let mut able = self.leading.clone();
        able.retain(|role| reach.has_majority(role, &self.peers, at));
        able.sort_by_key(|role| role.term);
        let lead = match able[..] {
            [] => Lead::Nobody,
            [.., one, other] if one.term.is_some() && one.term == other.term => Lead::Two(one, other),
            [.., last] => Lead::One(last),
        };
        self.change(at, lead);
    }

    fn change(&mut self, at: EventId, lead: Lead<'f>) {
        match self.changes.last_mut() {
            None | Some((_, Lead::Over)) => {}
            Some((_, last)) if *last == lead => {}
            Some((since, last)) if *since >= at => *last = lead,
            Some(_) => self.changes.push((at, lead)),
        }
    }

    /// Whether it may have had a leader that the trace does not show.
    fn may_hide_leader(&self, facts: &Facts<'_>) -> bool {
        let trace = facts.trace();
        let configs = facts.configs();
        let config = self.peers.iter().find_map(|peer| configs.only(trace, *peer));
        let voters = config.map_or_else(|| self.peers.clone(), |config| configs.get(config).sets().concat());
        let lacks_roles = voters.iter().any(|voter| facts.roles().of_peer(*voter).next().is_none());
        lacks_roles || facts.coverage().lost || facts.coverage().damaged || !facts.roles().unknown_words().is_empty()
    }
}

/// Appends the lane of the group's cluster.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    let Whose::Leaders(peer) = whose else { return };
    let Some(cluster) = material.clusters.get(&material.trace.peers().scope(peer)) else { return };
    let is_unsure = cluster.may_hide_leader(material.facts);
    let mut blocks = Vec::new();
    let mut roles = Vec::new();
    let mut labels = Vec::new();
    let mut add = |block: Block, role: Option<&Role>, words: Vec<String>| {
        blocks.push(block);
        roles.push(role.map(|role| role.begin));
        labels.push(words);
    };
    for (place, &(mut begin, lead)) in cluster.changes.iter().enumerate() {
        let end = cluster.changes.get(place + 1).map(|(end, _)| *end);
        let led = match lead {
            Lead::Over => break,
            Lead::Nobody => None,
            Lead::One(role) => Some((Look::Leader, [role, role], leader_labels(material, role))),
            Lead::Two(one, other) => Some((Look::TwoLeaders, [one, other], clash_labels(material, one, other))),
        };
        if let Some((look, leaders, words)) = led {
            // In a damaged file, a role is known only up to the last event of its peer.
            let known = leaders.iter().filter_map(|role| material.known_until(role.peer, role.begin, role.end)).min();
            let cut = known.map(|known| known.max(begin)).filter(|cut| end.is_none_or(|end| *cut < end));
            add(Block::new(begin, cut.or(end), look), Some(leaders[1]), words);
            let Some(cut) = cut else { continue };
            begin = cut;
        }
        // A killed leader may have led for a while after its last event.
        let is_bound = match place.checked_sub(1).map(|before| cluster.changes[before].1) {
            Some(Lead::One(role)) => material
                .trace
                .endings()
                .cutting(material.trace, role.begin, end)
                .is_some_and(|ending| !ending.is_exact && ending.nearest == begin),
            _ => false,
        };
        let length = material.clock.end(end).saturating_sub(material.clock.at(begin));
        add(
            Block::new(begin, end, Look::NoLeader),
            None,
            gap_labels(length, is_unsure || lead != Lead::Nobody, is_bound),
        );
    }
    let track = Track::new(Place::Main, material.times, &blocks).with_terms(roles).with_labels(labels);
    let about = "A leader counts only while it can reach a majority that is not in a later term.".to_owned();
    lanes.push(Lane { subject: Subject::Leaders, label: "leader".to_owned(), about, tracks: vec![track] });
}

fn gap_labels(length: i64, is_unsure: bool, is_bound: bool) -> Vec<String> {
    let length = words::rough_duration(length.max(0));
    if is_unsure {
        return vec![format!("no known leader for {length}"), "?".to_owned()];
    }
    if is_bound {
        return vec![format!("no leader for at most {length}"), format!("at most {length}")];
    }
    vec![format!("no leader for {length}"), length]
}

fn leader_labels(material: &Material<'_, '_>, role: &Role) -> Vec<String> {
    let peer = names::peer(material.trace, role.peer);
    let with_term = role.term.map(|term| format!("{peer} · term {term}"));
    with_term.into_iter().chain([peer, names::name(&material.trace.peers().name(role.peer))]).collect()
}

fn clash_labels(material: &Material<'_, '_>, one: &Role, other: &Role) -> Vec<String> {
    let [first, second] = [one, other].map(|role| names::peer(material.trace, role.peer));
    let with_term = one.term.map(|term| format!("{first} and {second} · term {term}"));
    with_term.into_iter().chain(["two leaders".to_owned()]).collect()
}
