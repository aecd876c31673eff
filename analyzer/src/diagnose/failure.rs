//! Everything that is known about one failure before any finding is considered.

use peerscope_format::vocabulary::Kind;

use super::hang::{LONG_NS, Obstructions, elapsed};
use super::stall::{self, Stall};
use super::symptom::{self, Symptom};
use crate::facts::{Facts, PeerStates};
use crate::model::{Event, PeerId, TaskId};

/// How long before a failure to make progress the lab testers begin to wait, in ns.
const PERIOD_NS: u64 = 10 * LONG_NS;

pub(super) struct Failure<'f, 't> {
    pub(super) facts: &'f Facts<'t>,
    /// The failed assertion, the panic, or the last event of a run that was stopped.
    pub(super) event: Event<'t>,
    pub(super) message: &'t str,
    pub(super) symptom: Symptom,
    /// The peers of the test, and their states at the failure.
    pub(super) peers: &'f [PeerId],
    pub(super) states: &'f PeerStates<'t>,
    /// Whether it is the failure of a Go lab's test, all of whose kinds of failure are known.
    pub(super) is_lab: bool,
    pub(super) stalls: Vec<Stall>,
    pub(super) obstructions: Obstructions,
}

impl<'f, 't> Failure<'f, 't> {
    pub(super) fn new(
        facts: &'f Facts<'t>,
        event: Event<'t>,
        message: &'t str,
        peers: &'f [PeerId],
        states: &'f PeerStates<'t>,
    ) -> Self {
        let is_lab = facts.trace().source(event.source()).is_go() && !peers.is_empty();
        let symptom = match symptom::classify(message) {
            Symptom::Race => Symptom::Race,
            _ if peers.is_empty() && symptom::classify(message) != Symptom::Hang => Symptom::Other,
            // The remaining messages of the labs are checks of a service's results.
            Symptom::Other if is_lab && !message.is_empty() => Symptom::WrongValue,
            symptom => symptom,
        };
        let (stalls, obstructions) = Default::default();
        Failure { facts, event, message, symptom, peers, states, is_lab, stalls, obstructions }
    }

    /// Finds what was stalled or blocked, if the test waited for something. Takes time linear in the trace.
    pub(super) fn follow_waits(&mut self, test_task: Option<TaskId>) {
        if !matches!(self.symptom, Symptom::NoLeader | Symptom::NoAgreement | Symptom::Hang) {
            return;
        }
        let (facts, now) = (self.facts, self.event.id());
        let firsts = self.peers.iter().filter(|peer| facts.cluster_of(**peer).first() == Some(peer));
        self.stalls = firsts.filter_map(|peer| stall::find(facts, self.states, facts.cluster_of(*peer), now)).collect();
        self.obstructions = Obstructions::at(facts, self.event, test_task);
    }

    /// Whether the test was already waiting at `event`.
    pub(super) fn is_in_period(&self, event: Event<'_>) -> bool {
        elapsed(event, self.event) <= PERIOD_NS
    }

    /// The log index that the message names.
    pub(super) fn index(&self) -> Option<u64> {
        symptom::number_after(self.message, &["index"])
    }

    /// The peer that panicked, or that the message names.
    pub(super) fn peer(&self) -> Option<PeerId> {
        let named = || {
            let number = symptom::number_after(self.message, &["server", "peer"])?.to_string();
            self.peers.iter().copied().find(|peer| self.facts.trace().peers().id(*peer).to_string() == number)
        };
        self.event.peer().filter(|_| self.event.kind() == Some(Kind::Log)).or_else(named)
    }

    /// The terms whose leadership is in question: the one that the message names, or those of the current leaders.
    pub(super) fn terms(&self) -> Vec<u64> {
        let leaders = self.peers.iter().map(|peer| self.states.get(*peer)).filter(|state| stall::is_leader(state));
        match symptom::number_after(self.message, &["term"]) {
            Some(term) => vec![term],
            None => leaders.filter_map(|state| state.term).collect(),
        }
    }
}
