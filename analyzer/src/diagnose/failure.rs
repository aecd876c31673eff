//! Everything that is known about one failure before any finding is considered.

use peerscope_format::vocabulary::Kind;

use super::hang::{LONG_NS, Obstructions, elapsed};
use super::stall::{self, Stall};
use crate::course::{self, Symptom};
use crate::facts::{Facts, PeerStates};
use crate::model::{Event, EventId, PeerId, TaskId};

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
    /// Whether it is the failure of a Go lab's test.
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
        let has_service = || facts.coverage().writes(Kind::OpCall) || !facts.service().replicas.applied.is_empty();
        let symptom = match course::classify(message) {
            Symptom::Race => Symptom::Race,
            _ if peers.is_empty() && course::classify(message) != Symptom::Hang => Symptom::Other,
            // The remaining messages of the labs are checks of a service's results.
            Symptom::Other if is_lab && !message.is_empty() && has_service() => Symptom::WrongValue,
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
        if self.symptom == Symptom::Hang {
            // A run is stopped at an arbitrary moment, when a healthy cluster usually has an entry under way too.
            let is_old = |event| elapsed(facts.trace().event(event), self.event) >= LONG_NS;
            let states = self.states;
            self.stalls.retain(|stall| {
                let cluster = stall.peers.first().map_or(&[][..], |peer| facts.cluster_of(*peer));
                let last_commit = cluster.iter().filter_map(|peer| states.get(*peer).highest_commit).max();
                is_old(stall.since) || last_commit.is_none_or(|(_, event)| is_old(event))
            });
        }
        self.obstructions = Obstructions::at(facts, self.event, test_task);
    }

    /// The newest `count` events of the test before its failure that pass `test`, newest first.
    pub(super) fn latest(&self, count: usize, test: impl Fn(Event<'t>) -> bool) -> Vec<Event<'t>> {
        const MAX_SEARCHED: u32 = 200_000;
        let (trace, end) = (self.facts.trace(), self.event.id().0);
        let earlier = (end.saturating_sub(MAX_SEARCHED)..end).rev().map(|id| trace.event(EventId(id)));
        let is_ours = |event: &Event<'_>| event.test().is_none() || event.test() == self.event.test();
        earlier.filter(is_ours).filter(|event| test(*event)).take(count).collect()
    }

    /// The request that the failing task was handling or sending; or the reply that it was handling, and its request.
    pub(super) fn input(&self) -> Vec<Event<'t>> {
        const MAX_DISTANCE: usize = 256;
        let trace = self.facts.trace();
        let Some(task) = self.event.task() else { return Vec::new() };
        let earlier = trace.task_events(task).before(self.event.id()).iter().rev().take(MAX_DISTANCE);
        let mut messages = earlier.map(|id| trace.event(id)).filter(|event| {
            matches!(event.kind(), Some(Kind::RpcRecv | Kind::MsgRecv | Kind::RpcSend | Kind::RpcReturn))
        });
        let last = messages.next();
        let request = last.filter(|last| last.kind() == Some(Kind::RpcReturn)).and_then(|_| messages.next());
        last.into_iter().chain(request).collect()
    }

    /// Whether it is a panic that a wrong log index can cause.
    pub(super) fn is_bad_access(&self) -> bool {
        ["out of range", "out of bounds", "nil pointer"].iter().any(|words| self.message.contains(words))
    }

    /// Whether the program ended itself after a check of its own, as `log.Fatal` does.
    pub(super) fn is_exit(&self) -> bool {
        self.event.field::<u64>("status").is_some()
    }

    /// Whether the test was already waiting at `event`.
    pub(super) fn is_in_period(&self, event: Event<'_>) -> bool {
        elapsed(event, self.event) <= PERIOD_NS
    }

    /// The log index that the message names.
    pub(super) fn index(&self) -> Option<u64> {
        course::number_after(self.message, &["index"])
    }

    /// The peer that panicked, or that the message names.
    pub(super) fn peer(&self) -> Option<PeerId> {
        let named = || {
            let number = course::number_after(self.message, &["server", "peer"])?.to_string();
            self.peers.iter().copied().find(|peer| self.facts.trace().peers().id(*peer).to_string() == number)
        };
        self.event.peer().filter(|_| self.event.kind() == Some(Kind::Log)).or_else(named)
    }

    /// The terms whose leadership is in question: the one that the message names, or those of the current leaders.
    pub(super) fn terms(&self) -> Vec<u64> {
        let leaders = self.peers.iter().map(|peer| self.states.get(*peer)).filter(|state| stall::is_leader(state));
        match course::number_after(self.message, &["term"]) {
            Some(term) => vec![term],
            None => leaders.filter_map(|state| state.term).collect(),
        }
    }
}
