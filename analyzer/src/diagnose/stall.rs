//! Finds the step at which a cluster stopped making progress.

use peerscope_format::vocabulary::Kind;

use crate::facts::{Facts, Link, PeerState, PeerStates};
use crate::model::{EventId, PeerId};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Election,
    Replication,
    Commit,
    Apply,
}

/// The first entry that a reachable peer has not applied, and the step that it is waiting for.
#[derive(Debug)]
pub(super) struct Stall {
    pub(super) step: Step,
    pub(super) index: u64,
    pub(super) leader: Option<PeerId>,
    /// The leader's term; without a leader, the highest.
    pub(super) term: u64,
    /// The peers on which the step did not happen.
    pub(super) peers: Vec<PeerId>,
}

pub(super) fn is_leader(state: &PeerState<'_>) -> bool {
    state.role.is_some_and(|role| role.eq_ignore_ascii_case("leader"))
}

/// The stall of one cluster at `now`; `None` if it has applied everything, is shut down, or records no roles.
pub(super) fn find(facts: &Facts<'_>, states: &PeerStates<'_>, cluster: &[PeerId], now: EventId) -> Option<Stall> {
    let state = |peer: &PeerId| states.get(*peer);
    // Some tests stop all peers before they report the failure.
    let is_torn_down = cluster.iter().all(|peer| state(peer).is_stopped) && facts.trace().clusters().len() < 2;
    let steps = facts.trace().events_of(&[Kind::Role, Kind::LogAppend, Kind::Commit]);
    let last_step = steps.map(|event| event.id()).take_while(|event| is_torn_down && *event < now).last();
    let is_running = |peer: &PeerId| !state(peer).is_stopped || is_torn_down && state(peer).changed > last_step;
    let is_reachable = |peer: &PeerId| is_running(peer) && matches!(state(peer).link, None | Some(Link::Connected));
    let live: Vec<PeerId> = cluster.iter().copied().filter(is_reachable).collect();
    if live.iter().all(|peer| state(peer).role.is_none()) {
        return None;
    }
    let records_applies = facts.coverage().writes(Kind::Apply);
    let applied = |peer: &PeerId| {
        let last = if records_applies { state(peer).applied } else { state(peer).commit };
        last.max(state(peer).snapshot.map(|(index, _)| index)).unwrap_or(0)
    };
    let index = live.iter().map(applied).min()?.saturating_add(1);
    let Some(leader) = live.iter().copied().filter(|peer| is_leader(state(peer))).max_by_key(|peer| state(peer).term)
    else {
        let term = live.iter().filter_map(|peer| state(peer).term).max().unwrap_or(0);
        return Some(Stall { step: Step::Election, index, leader: None, term, peers: live });
    };
    if state(&leader).log_end < Some(index) {
        return None;
    }
    let entry = |peer: PeerId| facts.logs().at(peer, now)?.slot(index).entry();
    let lacks_entry = |peer: &PeerId| {
        state(peer).log_end < Some(index)
            || entry(*peer).zip(entry(leader)).is_some_and(|(own, other)| own.differs(&other))
    };
    let has_committed = |peer: &PeerId| state(peer).commit >= Some(index);
    let slow: Vec<PeerId> = live.iter().copied().filter(|peer| applied(peer) < index).collect();
    let among_slow = |test: &dyn Fn(&PeerId) -> bool| slow.iter().copied().filter(test).collect::<Vec<_>>();
    let (unapplied, lacking) = (among_slow(&has_committed), among_slow(&lacks_entry));
    let (step, peers) = match has_committed(&leader) {
        _ if !unapplied.is_empty() => (Step::Apply, unapplied),
        _ if !lacking.is_empty() => (Step::Replication, lacking),
        true => (Step::Commit, slow),
        false if live.len() * 2 <= cluster.len() && cluster.iter().any(lacks_entry) => {
            (Step::Replication, cluster.iter().copied().filter(lacks_entry).collect())
        }
        false => (Step::Commit, vec![leader]),
    };
    Some(Stall { step, index, leader: Some(leader), term: state(&leader).term.unwrap_or(0), peers })
}
