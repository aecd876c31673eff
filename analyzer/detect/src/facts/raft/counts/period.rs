//! Finds the period that the counts cover. The same peers can reach each other throughout it.

use peerscope_format::vocabulary::{Fault, Kind};
use peerscope_trace::model::{EventId, PeerId, Trace};

use crate::counts::Status;
use crate::facts::Facts;
use crate::facts::raft::states::{Link, PeerStates, STATE_KINDS, steps_with_downtime};

/// A test's clean-up stops all peers within this time. A peer that stopped earlier was stopped on purpose.
const CLEANUP_NS: u64 = 100_000_000;

pub(super) struct Period<'t> {
    pub(super) since: EventId,
    pub(super) until: EventId,
    /// The states at its end.
    pub(super) states: PeerStates<'t>,
}

impl<'t> Period<'t> {
    /// Returns `None` if the `members` have recorded no state before `now`.
    pub(super) fn before(facts: &Facts<'t>, members: &[PeerId], now: EventId) -> Option<Self> {
        let trace = facts.trace();
        let (states, changes) = replay(trace, members, now);
        let last = *changes.last()?;
        // Among several clusters, one may have been stopped on purpose.
        let is_cleaned_up = trace.clusters().len() < 2 && members.iter().all(|peer| states.get(*peer).is_stopped);
        if !is_cleaned_up {
            return Some(Period { since: last, until: now, states });
        }
        let is_cleanup = |change: &EventId| elapsed(trace, *change, last) <= CLEANUP_NS && removes_peer(trace, *change);
        let cleanup = changes.into_iter().rev().take_while(is_cleanup).last().unwrap_or(last);
        let until = EventId(cleanup.0.checked_sub(1)?);
        let (states, changes) = replay(trace, members, until);
        Some(Period { since: *changes.last()?, until, states })
    }

    pub(super) fn contains(&self, event: EventId) -> bool {
        (self.since..=self.until).contains(&event)
    }

    pub(super) fn status(&self, peer: PeerId) -> Status {
        let state = self.states.get(peer);
        match state.link {
            _ if state.is_stopped => Status::Stopped,
            Some(Link::Disconnected) => Status::Disconnected,
            Some(Link::Partitioned) => Status::Partitioned,
            Some(Link::Connected) | None => Status::Running,
        }
    }
}

/// Returns the states after `until`, and the events at which a period begins.
fn replay<'t>(trace: &'t Trace, members: &[PeerId], until: EventId) -> (PeerStates<'t>, Vec<EventId>) {
    let mut states = PeerStates::new(trace);
    let mut changes = Vec::new();
    for step in steps_with_downtime(trace, STATE_KINDS).take_while(|step| step.event.id() <= until) {
        if !states.take(step).iter().any(|peer| members.contains(peer)) {
            continue;
        }
        let is_change = match step.event.typed::<Fault<'_>>() {
            Some(fault) => {
                matches!(fault.what, Some("connect" | "disconnect" | "partition" | "heal" | "crash" | "restart"))
            }
            None => matches!(step.event.kind(), Some(Kind::PeerStart | Kind::PeerStop)),
        };
        if is_change || step.downtime.is_some() || changes.is_empty() {
            changes.push(step.event.id());
        }
    }
    (states, changes)
}

fn removes_peer(trace: &Trace, change: EventId) -> bool {
    let change = trace.event(change);
    let fault = change.typed::<Fault<'_>>().and_then(|fault| fault.what);
    change.kind() == Some(Kind::PeerStop) || matches!(fault, Some("disconnect" | "crash"))
}

pub(super) fn elapsed(trace: &Trace, from: EventId, to: EventId) -> u64 {
    let (from, to) = (trace.event(from), trace.event(to));
    let (from, to) = from.sim().zip(to.sim()).unwrap_or((from.ts(), to.ts()));
    to.saturating_sub(from)
}
