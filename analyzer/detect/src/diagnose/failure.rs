//! Collects the context of one test failure: its message and kind, the state of each Raft peer at that moment, and what
//! was stalled or blocked.
//!
//! Root cause analysis then checks each reported bug against this context, to decide whether it can explain the
//! failure.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, TaskId};

use super::hang::{LONG_NS, Obstructions, elapsed};
use super::stall::{self, Stall};
use crate::course::{self, Symptom};
use crate::facts::trace::failures::checked_index;
use crate::facts::{Facts, PeerStates};
use crate::recorded;

/// How long a test is assumed to have waited before it reported a lack of progress, in ns.
///
/// The lab testers wait 10 seconds for an agreement. A shorter period would miss what happened early in that wait. A
/// longer one would blame faults from an earlier phase of the test, from which the cluster recovered.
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
    /// Whether the test is treated as a Go lab test, that is, a Go test that has peers.
    pub(super) is_lab: bool,
    pub(super) stalls: Vec<Stall>,
    pub(super) obstructions: Obstructions,
}

impl<'f, 't> Failure<'f, 't> {
    pub(super) fn new(
        facts: &'f Facts<'t>,
        event: Event<'t>,
        message: &'t str,
        observed: Symptom,
        peers: &'f [PeerId],
        states: &'f PeerStates<'t>,
    ) -> Self {
        let is_lab = facts.trace().source(event.source()).is_rewritten() && !peers.is_empty();
        let has_service = || facts.coverage().writes(Kind::OpCall) || !facts.service().replicas.applied.is_empty();
        let symptom = match observed {
            Symptom::Race => Symptom::Race,
            _ if peers.is_empty() && observed != Symptom::Hang => Symptom::Other,
            // In a lab with a service, a message that is not recognized comes from a check of the service's results.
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
            // A hung run is stopped at an arbitrary moment, when even a healthy cluster usually has an entry in flight.
            // Keep a stall only if it has lasted, or if the cluster has not committed anything recently.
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

    /// The first stall that a healthy cluster would have overcome by now.
    pub(super) fn lasting_stall(&self) -> Option<&Stall> {
        let has_lasted = |stall: &Stall| elapsed(self.facts.trace().event(stall.since), self.event) >= LONG_NS;
        self.stalls.iter().find(|stall| stall.has_majority && has_lasted(stall))
    }

    /// Returns up to `count` of the test's events before the failure that satisfy the predicate, newest first.
    pub(super) fn latest(&self, count: usize, test: impl Fn(Event<'t>) -> bool) -> Vec<Event<'t>> {
        // Bounds each search, which would otherwise scan the whole trace whenever too few events match. A much lower
        // limit would cover only the last moments of a busy cluster. The exact value is a judgement.
        const MAX_SEARCHED: u32 = 200_000;
        let (trace, end) = (self.facts.trace(), self.event.id().0);
        let earlier = (end.saturating_sub(MAX_SEARCHED)..end).rev().map(|id| trace.event(EventId(id)));
        let is_ours = |event: &Event<'_>| event.test().is_none() || event.test() == self.event.test();
        earlier.filter(is_ours).filter(|event| test(*event)).take(count).collect()
    }

    /// Returns the message that the failing task was working on. This is a request that it received or sent, or else a
    /// reply that it received followed by the request for it.
    pub(super) fn input(&self) -> Vec<Event<'t>> {
        // How many of the task's events to search. A handler records locks and state changes after its request, so a
        // much lower limit would miss the request. A much higher one would present an old, unrelated message of a
        // long-lived task as its input. The exact value is a judgement.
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

    /// Whether the failure is a panic that a wrong log index can cause.
    pub(super) fn is_bad_access(&self) -> bool {
        ["out of range", "out of bounds", "nil pointer"].iter().any(|words| self.message.contains(words))
    }

    /// Whether the program ended itself after a check of its own, as `log.Fatal` does.
    pub(super) fn is_exit(&self) -> bool {
        self.event.field::<u64>("status").is_some()
    }

    /// Whether `event` is recent enough that the test was probably already waiting; see [`PERIOD_NS`].
    pub(super) fn is_in_period(&self, event: Event<'_>) -> bool {
        elapsed(event, self.event) <= PERIOD_NS
    }

    /// The log index that the failed check was about.
    pub(super) fn index(&self) -> Option<u64> {
        checked_index(self.event, self.message)
    }

    /// Whether the failed check was about the log index `number`. A tester's message can name several.
    pub(super) fn names_index(&self, number: u64) -> bool {
        match recorded::subject(self.event) {
            Some(subject) => subject.index == Some(number),
            None => course::numbers_after(self.message, &["index", "got", "order"]).any(|it| it == number),
        }
    }

    /// The peer that panicked, or that the message names.
    pub(super) fn peer(&self) -> Option<PeerId> {
        let named = || {
            let in_message = || course::number_after(self.message, &["server", "peer"]);
            let number = recorded::subject(self.event).map_or_else(in_message, |it| it.peer)?.to_string();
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
