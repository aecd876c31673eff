//! Selects the steps of a story. The witnesses and the deciding choice come first, and their context fills the rest.

use std::iter::successors;

use peerscope_detect::detect::registry;
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::{Severity, TEST_FAILED};
use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId, Trace};

use super::lanes::{Lanes, MAX_LANES, Owner};
use super::{Step, StepKind, Stories, links, losses, protocol, text};
use crate::plumbing::{is_injection, is_synchronization};
use crate::report::provenance::{self, diagram};
use crate::report::twin::{Cause, CauseKind, Operation, Order};
use crate::report::{FindingNote, Report, WitnessNote};
use crate::words::names::{self, MAX_TEXT, safe};

/// The middle of a longer proof is omitted, as in the text report.
const MAX_WITNESSES: usize = 14;
/// Every step of a deadlock's cycle is needed. One across RPCs has four for each peer.
const MAX_WITNESSES_OF_DEADLOCK: usize = 40;
/// Context is added up to this many steps, which fit on a small screen.
pub(super) const MAX_STEPS: usize = 20;
/// The most steps of each kind of context.
const MAX_OF_KIND: usize = 4;
/// How many events of a witness's task are searched for a log line.
const NEAR: usize = 6;

/// Returns the witnesses that a story shows, numbered as in the text report.
pub(crate) fn witnesses(finding: &FindingNote) -> impl Iterator<Item = (usize, &WitnessNote)> {
    let most = if finding.is_deadlock() { MAX_WITNESSES_OF_DEADLOCK } else { MAX_WITNESSES };
    let omitted = most / 2..finding.witnesses.len().saturating_sub(most / 2);
    (1..).zip(&finding.witnesses).filter(move |(number, _)| !omitted.contains(&(number - 1)))
}

/// Whether the witness of `finding` at `event` already has the event's fields in its text.
fn lists_fields(facts: &Facts<'_>, finding: &FindingNote, event: Event<'_>) -> bool {
    let is_request = matches!(event.kind(), Some(Kind::RpcSend | Kind::RpcRecv | Kind::MsgSend | Kind::MsgRecv));
    match finding.detector {
        registry::INVALID_STEP => is_request,
        registry::TASK_PANICKED => is_request || event.kind() == Some(Kind::RpcReturn),
        TEST_FAILED => is_request || facts.waits().began_at(event.id()).is_none(),
        _ => false,
    }
}

pub(super) struct Selection<'s, 'a, 't> {
    stories: &'s Stories<'a, 't>,
    trace: &'t Trace,
    lanes: Lanes,
    steps: Vec<Step>,
}

impl<'s, 'a, 't> Selection<'s, 'a, 't> {
    pub(super) fn of_finding(
        stories: &'s Stories<'a, 't>,
        report: &Report,
        finding: &FindingNote,
        cause: Option<&Cause>,
    ) -> Option<Self> {
        let trace = stories.facts.trace();
        if finding.witnesses.iter().any(|witness| witness.event as usize >= trace.len()) {
            return None;
        }
        let responsible = trace.event(EventId(finding.responsible()?.event));
        let mut events = Vec::from_iter(witnesses(finding).map(|(_, witness)| trace.event(EventId(witness.event))));
        let is_own = registry::find(finding.detector).is_none();
        let is_raft = registry::find(finding.detector).is_some_and(|detector| detector.matches("raft"));
        let by_task = !is_raft && events.iter().any(|event| event.task().is_some() && is_synchronization(*event));
        let mut selection = Selection { stories, trace, lanes: Lanes::new(!by_task, &events), steps: Vec::new() };

        selection.add_witnesses(finding, responsible);
        selection.add_consequences(report, finding);
        if finding.severity == Severity::Error {
            // A rule can be violated by what fails to happen after the responsible event.
            let end = if is_own { events.last().copied().unwrap_or(responsible) } else { responsible };
            selection.add_deciding(end, cause);
        }
        if provenance::subject(stories.facts, report).is_some_and(|subject| subject.id == finding.id) {
            selection.add_statements();
        }
        events.sort_by_key(|event| (event.id() != responsible.id(), std::cmp::Reverse(event.id())));
        if is_own || responsible.kind() == Some(Kind::Invariant) {
            selection.add_protocol(&events);
        }
        selection.add_context(&events);
        Some(selection)
    }

    pub(super) fn of_short_run(stories: &'s Stories<'a, 't>) -> Option<Self> {
        let trace = stories.facts.trace();
        let mut selection = Selection { stories, trace, lanes: Lanes::new(true, &[]), steps: Vec::new() };
        if !trace.events().any(|event| selection.is_log_line(event)) {
            return None;
        }
        let is_framing = |kind| matches!(kind, Kind::ProcessEnd | Kind::TaskBegin | Kind::TaskEnd) || kind.introduces();
        for event in trace.events().filter(|it| !it.kind().is_some_and(is_framing) && !stories.plumbing.hides(*it)) {
            selection.add(event, if event.kind() == Some(Kind::Log) { StepKind::Log } else { StepKind::Context });
        }
        Some(selection)
    }

    /// Takes exactly these events, with a lane for each peer.
    pub(super) fn of_events(
        stories: &'s Stories<'a, 't>,
        events: &[Event<'t>],
        kind: impl Fn(Event<'t>) -> StepKind,
    ) -> Self {
        let trace = stories.facts.trace();
        let mut selection = Selection { stories, trace, lanes: Lanes::new(true, events), steps: Vec::new() };
        events.iter().for_each(|event| selection.add(*event, kind(*event)));
        selection
    }

    /// Gives `peer` a lane, even if it has no step.
    pub(super) fn add_lane(&mut self, peer: PeerId) {
        self.lanes.add(Owner::Peer(peer));
    }

    /// Gives a lane to each peer that a lost message is for, and to the others that are cut off, as far as they fit.
    pub(super) fn add_unreachable_peers(&mut self) {
        if !self.lanes.has_peers() {
            return;
        }
        let shown = self.steps.iter().filter(|step| step.actor.is_none());
        let events = Vec::from_iter(shown.map(|step| self.trace.event(step.event)));
        for peer in events.iter().filter_map(|event| losses::addressee(self.stories, *event)) {
            self.lanes.add(Owner::Peer(peer));
        }
        let peers = self.trace.peers();
        for peer in peers.ids() {
            let is_in_cluster =
                |event: &&Event<'_>| event.peer().is_some_and(|it| peers.scope(it) == peers.scope(peer));
            let is_cut_off = |event: &Event<'_>| self.stories.bands.at(peer, event.id()).is_cut_off();
            if self.lanes.all.len() < MAX_LANES && events.iter().filter(is_in_cluster).any(is_cut_off) {
                self.lanes.add(Owner::Peer(peer));
            }
        }
    }

    /// Returns the steps in order, and their lanes.
    pub(super) fn finish(self) -> (Vec<Step>, Lanes) {
        let Selection { stories, trace, mut lanes, mut steps } = self;
        let shown = Vec::from_iter(steps.iter().filter(|step| step.actor.is_none()).map(|step| step.event));
        // The send on a channel can be recorded after its receive, but an arrow must not lead upwards.
        let early_receive = |step: &Step| {
            let receives = stories.facts.transfers().sent_at(step.event).map(|transfer| transfer.receive);
            receives.take_while(|receive| *receive < step.event).find(|receive| shown.contains(receive))
        };
        steps.sort_by_key(|step| match step.kind {
            StepKind::Passing => (EventId(u32::MAX), true),
            _ if step.actor.is_some() => (step.event, false),
            _ => early_receive(step).map_or((step.event, true), |receive| (receive, false)),
        });
        lanes.merge_peers_with_tasks(trace, &steps);
        lanes.sort(trace);
        for step in &mut steps {
            step.lane = lanes.position(lanes.owner_of(trace, step)).unwrap_or(lanes.all.len() - 1);
        }
        (steps, lanes)
    }

    fn step(&self, event: Event<'_>, kind: StepKind) -> Step {
        Step {
            event: event.id(),
            lane: 0,
            kind,
            text: text::sentence(self.stories.facts, event, self.lanes.owner(event)),
            fields: text::holders(self.stories.facts, event).unwrap_or_else(|| text::fields(event)),
            src: event.src().map(|src| safe(src, MAX_TEXT)),
            loss: None,
            gap: None,
            actor: None,
            statement: None,
        }
    }

    fn push(&mut self, step: Step) {
        self.lanes.add(self.lanes.owner_of(self.trace, &step));
        self.steps.push(step);
    }

    fn has(&self, event: EventId) -> bool {
        self.steps.iter().any(|step| step.event == event && step.actor.is_none())
    }

    fn add(&mut self, event: Event<'_>, kind: StepKind) {
        if !self.has(event.id()) {
            self.push(self.step(event, kind));
        }
    }

    /// Adds all of `events`, or none if the story has no room for them.
    fn offer(&mut self, events: impl IntoIterator<Item = EventId>, kind: StepKind) {
        let mut new = Vec::from_iter(events.into_iter().map(|id| self.trace.event(id)));
        new.retain(|event| !self.has(event.id()) && !self.stories.plumbing.hides(*event));
        let new_lanes = new.iter().filter(|event| self.lanes.column(**event).is_none()).count();
        if self.steps.len() + new.len() <= MAX_STEPS && new_lanes <= MAX_LANES.saturating_sub(self.lanes.all.len()) {
            new.into_iter().for_each(|event| self.add(event, kind));
        }
    }

    fn add_witnesses(&mut self, finding: &FindingNote, responsible: Event<'_>) {
        let mut previous = 0;
        for (number, witness) in witnesses(finding) {
            let event = self.trace.event(EventId(witness.event));
            let is_responsible = event.id() == responsible.id();
            let kind = if is_responsible { StepKind::Responsible(number) } else { StepKind::Witness(number) };
            let mut step = Step { text: safe(&witness.text, MAX_TEXT), ..self.step(event, kind) };
            if lists_fields(self.stories.facts, finding, event) {
                step.fields.clear();
            }
            let names_holders = [registry::DISTRIBUTED_DEADLOCK, registry::LONG_LOCK_HOLD].contains(&finding.detector);
            if event.kind() == Some(Kind::LockWait) && names_holders {
                step.fields.clear();
            }
            if number > previous + 1 {
                step.gap = Some(names::count(number - previous - 1, "more step"));
            }
            if is_responsible && finding.detector == TEST_FAILED {
                step.fields = text::message_of_failure(finding, &witness.text);
            }
            previous = number;
            self.push(step);
        }
    }

    /// Adds the places of the story of values, if the failure was replayed for one.
    fn add_statements(&mut self) {
        for row in diagram::load(self.trace) {
            self.push(Step {
                text: format!("`{}`", safe(&row.code.replace('`', "'"), text::MAX_QUOTE / 2)),
                fields: safe(&row.facts, text::MAX_QUOTE),
                src: Some(safe(&row.src, MAX_TEXT)),
                actor: self.trace.event(EventId(row.event)).task(),
                statement: row.step.map(provenance::StepId),
                ..self.step(self.trace.event(EventId(row.event + 1)), StepKind::Statement)
            });
        }
    }

    /// Adds the deadlock that `finding` has caused or else its first error, and the failure of its test.
    fn add_consequences(&mut self, report: &Report, finding: &FindingNote) {
        let mut chain = vec![finding];
        for other in report.findings.iter().filter(|other| other.severity == Severity::Error) {
            if chain.len() < MAX_STEPS && chain.iter().any(|cause| other.caused_by.contains(&cause.id)) {
                chain.push(other);
            }
        }
        let failure = chain[1..].iter().find(|effect| effect.detector == TEST_FAILED);
        let deadlock = chain[1..].iter().find(|effect| effect.is_deadlock());
        for effect in deadlock.or(chain.get(1)).into_iter().chain(failure) {
            if let Some(last) = effect.witnesses.iter().map(|witness| EventId(witness.event)).max()
                && (last.0 as usize) < self.trace.len()
                && !self.has(last)
            {
                let step = self.step(self.trace.event(last), StepKind::Consequence);
                self.push(Step { text: safe(&effect.title, text::MAX_QUOTE), fields: String::new(), ..step });
            }
        }
        // The cause has only one of the holders, and a cycle needs them all.
        for (_, witness) in deadlock.into_iter().flat_map(|deadlock| witnesses(deadlock)) {
            let event = EventId(witness.event);
            if (event.0 as usize) < self.trace.len() && !self.has(event) {
                let step = self.step(self.trace.event(event), StepKind::Consequence);
                self.push(Step { text: safe(&witness.text, MAX_TEXT), fields: String::new(), ..step });
            }
        }
    }

    /// Adds what the search has injected before `end`. Many injections have not been shrunk, and explain nothing.
    fn add_deciding(&mut self, end: Event<'t>, cause: Option<&Cause>) {
        let trace = self.trace;
        let is_relevant = |event: &Event<'_>| cause.is_some() || event.test() == end.test() && event.id() < end.id();
        let injections = trace.events_with_field(&[Kind::Fault], "rule").filter(is_relevant);
        let mut injections = Vec::from_iter(injections.filter(|it| text::holds_task(*it)).take(MAX_OF_KIND + 1));
        if injections.len() > MAX_OF_KIND {
            injections.clear();
        }
        // Between peers, a preemption that swaps no known operations has only shifted the timers.
        if self.lanes.has_peers() && cause.is_none_or(|cause| cause.order.is_none()) {
            injections.retain(|injection| injection.field("what") != Some("preempt"));
        }
        injections.iter().for_each(|injection| self.add(*injection, StepKind::Deciding));
        match cause {
            Some(Cause { order: Some(order), .. }) => _ = self.add_order(order, end),
            Some(cause) if injections.is_empty() && cause.kind != CauseKind::Order => {
                let choices = trace.events_with_field(&[Kind::Log, Kind::Fault], "rule");
                let own = choices.filter(|choice| choice.src() == cause.src.as_deref());
                if let Some(choice) = own.min_by_key(|choice| choice.field::<u64>("rule")) {
                    self.push(Step { text: safe(&cause.text, MAX_TEXT), ..self.step(choice, StepKind::Deciding) });
                }
            }
            _ => {}
        }
        injections.into_iter().for_each(|injection| self.add_meanwhile(injection, end, cause));
    }

    /// Adds both operations, and the same in the order that passes. Returns `None` if they are not of this trace.
    fn add_order(&mut self, order: &Order, end: Event<'_>) -> Option<()> {
        let step = |operation: &Operation, kind| {
            let next = operation.before_event.unwrap_or(u32::MAX).min(self.trace.len() as u32 - 1);
            Some(Step {
                text: safe(&operation.to_string(), MAX_TEXT),
                fields: String::new(),
                src: Some(safe(&operation.src, MAX_TEXT)),
                actor: Some(self.trace.task_of(end, Id::Number(operation.task))?),
                ..self.step(self.trace.event(EventId(next)), kind)
            })
        };
        let mut steps = vec![step(&order.first, StepKind::Deciding)?];
        if order.second.before_event.is_some() {
            steps.push(step(&order.second, StepKind::Deciding)?);
        }
        steps.push(Step { gap: Some("passing run".into()), ..step(&order.second, StepKind::Passing)? });
        if order.first.is_in_passing_run {
            steps.push(step(&order.first, StepKind::Passing)?);
        }
        steps.into_iter().for_each(|step| self.push(step));
        Some(())
    }

    /// Adds what changes while `injection` holds a task up: the state of its peer, and the timer that it outlasts.
    fn add_meanwhile(&mut self, injection: Event<'t>, end: Event<'t>, cause: Option<&Cause>) {
        let resumed = links::resumption(injection).map(Event::id).filter(|id| *id < end.id());
        let span = injection.id()..resumed.unwrap_or(end.id());
        let during = |kinds: &[Kind]| self.trace.events_of(kinds).filter(|event| span.contains(&event.id()));
        let changes = during(&[Kind::Role, Kind::Snapshot, Kind::LogTruncate]);
        let mut events = Vec::from_iter(changes.filter(|it| it.peer() == injection.peer()).take(2).map(Event::id));
        if let Some(limit) = cause.and_then(|cause| cause.limit.as_deref()) {
            let expiries = during(&[Kind::SleepEnd, Kind::TimerFire, Kind::CondWake, Kind::ChanReceived]);
            let expiry = expiries.filter(|event| event.src() == Some(limit)).last().map(Event::id);
            events.extend(expiry.into_iter().chain(expiry.and_then(|id| self.trace.previous_in_line(id))));
        }
        if cause.is_none_or(|cause| cause.order.is_none()) {
            events.extend(resumed);
        }
        self.offer(events, StepKind::Context);
    }

    /// Adds the messages and lines that led to a violation of the user's own rule.
    fn add_protocol(&mut self, witnesses: &[Event<'t>]) {
        self.faults(witnesses).into_iter().for_each(|fault| self.offer([fault], StepKind::Context));
        let is_line = |event: Event<'_>| event.kind().is_none() || self.is_log_line(event);
        for events in protocol::context(self.stories.facts, witnesses, &is_line) {
            let is_line = matches!(self.trace.event(events[0]).kind(), None | Some(Kind::Log));
            self.offer(events, if is_line { StepKind::Log } else { StepKind::Context });
        }
    }

    /// Adds what connects the `witnesses`, which are in the order of their importance.
    fn add_context(&mut self, witnesses: &[Event<'t>]) {
        let facts = self.stories.facts;
        for operation in witnesses.iter().filter(|event| names::client_of(**event).is_some()) {
            self.offer(links::other_end(*operation), StepKind::Context);
        }
        for call in witnesses.first().map(|response| links::conflicting_writes(*response)).unwrap_or_default() {
            self.offer([call.id()].into_iter().chain(links::other_end(call)), StepKind::Context);
        }
        let is_message = |event: &&Event<'_>| {
            self.lanes.by_peer || names::rpc_of(**event).is_some() || facts.transfers().at(event.id()).is_some()
        };
        let others = witnesses.iter().filter(|event| names::client_of(**event).is_none());
        let (requests, replies): (Vec<_>, Vec<_>) =
            others.filter(is_message).map(|event| links::exchange(facts, *event)).unzip();
        let mut requests = requests.into_iter().filter(|events| !events.is_empty());
        requests.by_ref().take(2).for_each(|events| self.offer(events, StepKind::Context));
        let lines = Vec::from_iter(witnesses.iter().filter_map(|event| self.log_line_near(*event)).take(MAX_OF_KIND));
        lines.into_iter().for_each(|line| self.offer([line], StepKind::Log));
        self.faults(witnesses).into_iter().for_each(|fault| self.offer([fault], StepKind::Context));
        requests.for_each(|events| self.offer(events, StepKind::Context));
        for mut events in replies {
            // The arrow of a lost reply shows the loss, so its timeout would only lengthen the story.
            events.retain(|id| matches!(self.trace.event(*id).field("outcome"), None | Some("ok")));
            self.offer(events, StepKind::Context);
        }
    }

    /// Returns the latest crashes and partitions of the story's peers between its first and its last witness.
    fn faults(&self, witnesses: &[Event<'t>]) -> Vec<EventId> {
        let ids = witnesses.iter().map(|event| event.id());
        let span = ids.clone().min()..ids.max();
        let faults = self.trace.events_of(&[Kind::Fault]).filter(|fault| span.contains(&Some(fault.id())));
        let is_of_peer = |it: &Event<'_>| matches!(self.lanes.owner(*it), Owner::Peer(_)) && !is_injection(*it);
        let own = Vec::from_iter(faults.filter(is_of_peer).filter(|fault| self.lanes.column(*fault).is_some()));
        own.iter().rev().take(MAX_OF_KIND).map(|fault| fault.id()).collect()
    }

    fn is_log_line(&self, event: Event<'_>) -> bool {
        let is_of_tester = event.src().is_some_and(peerscope_detect::course::is_tester_file);
        event.kind() == Some(Kind::Log) && !is_of_tester && self.stories.plumbing.is_own_line(event)
    }

    fn log_line_near(&self, witness: Event<'t>) -> Option<EventId> {
        let search = |next: fn(&Trace, EventId) -> Option<EventId>| {
            let events = successors(next(self.trace, witness.id()), |id| next(self.trace, *id)).take(NEAR);
            let own = events.take_while(|id| self.trace.event(*id).peer() == witness.peer());
            own.enumerate().find(|(_, id)| self.is_log_line(self.trace.event(*id)))
        };
        search(Trace::previous_in_line).into_iter().chain(search(Trace::next_in_line)).min().map(|(_, line)| line)
    }
}
