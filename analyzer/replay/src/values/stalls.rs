//! Where the story of a stalled Raft starts: the reply that refuses, or the statement that does not run.

use std::ops::Range;

use peerscope_detect::diagnose::request::{Attempt, RaftStep};
use peerscope_detect::facts::{Facts, WaitOn};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, PeerId};

use super::log::{Number, Record};
use super::program::Statement;
use super::program::field_name;
use super::search::{Ask, Part, Search, Trail};
use super::{costs, links};

const BLOCKED_NS: u64 = 1_000_000_000;

impl<'r> Search<'r> {
    /// Leads to the sends and locks at which tasks of `peer` have long been blocked at the record `moment`.
    pub(super) fn follow_blocked(
        &mut self,
        facts: &Facts<'_>,
        peer: PeerId,
        moment: Number,
        trail: Trail,
    ) -> Option<()> {
        let (log, trace) = (self.log, facts.trace());
        let now = EventId(log.get(moment.checked_sub(1)?)?.events().min(trace.len() as u32).checked_sub(1)?);
        let waits = facts.waits().begun_by(now).iter().filter(|wait| wait.covers(now));
        for wait in waits.filter(|wait| matches!(wait.on, WaitOn::Channel { sends: true, .. } | WaitOn::Lock(_))) {
            let (begin, is_lock) = (trace.event(wait.begin), matches!(wait.on, WaitOn::Lock(_)));
            let waited = trace.event(now).ts().saturating_sub(begin.ts());
            if begin.peer() == Some(peer)
                && waited >= BLOCKED_NS
                && let Some(step) = links::step_of(log, begin)
            {
                let trail = trail.plus(if is_lock { costs::WAITING_CALL } else { 0 });
                self.show(step, Ask::Nothing, trail, "a goroutine has been blocked here for over a second".into());
            }
        }
        Some(())
    }

    /// Adds the leads for the `step` that `peer` did not take within these records. `attempt` is the last request for it.
    pub(super) fn follow_stall(
        &mut self,
        facts: &Facts<'_>,
        (step, peer, within): (RaftStep, PeerId, Range<Number>),
        attempt: Option<&Attempt>,
        trail: Trail,
    ) {
        let (log, trace) = (self.log, facts.trace());
        let is_refused = attempt.is_some_and(|attempt| attempt.is_refused(facts));
        let mut is_explained = is_refused;
        if let Some(attempt) = attempt {
            let [_, _, caller] = self.spans(facts, attempt);
            let lacks_entries =
                step == RaftStep::Replication && trace.event(attempt.send).field("count") == Some(0_u64);
            is_explained |= lacks_entries;
            if is_refused {
                self.follow_refusal(facts, attempt, trail);
            } else if lacks_entries && let Some((call, _)) = self.handler_of(facts, attempt) {
                self.follow_parameter(call, 1, &self.field(call, 1, "slice"), trail);
            }
            let branches = self.own_branches(caller.as_ref());
            let parting = branches.iter().find(|branch| !is_refused && self.parts(**branch));
            if let Some(branch) = parting.or(branches.last()) {
                let is_callers = trace.event(attempt.send).peer() == Some(peer);
                self.lead(*branch, Ask::Inputs, trail.plus(if is_callers && !is_refused { 0 } else { costs::CLIENT }));
            }
        }
        let object = self.raft_of(facts, peer, u32::MAX);
        let trail = trail.plus(if is_explained { costs::CLIENT_LOOP } else { 0 });
        for (id, statement) in log.program.statements() {
            if takes(statement, step, attempt.is_some()) && !self.is_tester_line(&statement.src) {
                self.follow_absent(id, within.clone(), object, trail, 0);
            }
        }
    }

    /// Leads to the statement that has refused `attempt`.
    pub(super) fn follow_refusal(&mut self, facts: &Facts<'_>, attempt: &Attempt, trail: Trail) {
        if let Some((call, end)) = self.handler_of(facts, attempt) {
            self.follow_reply(call, end, &self.field(call, 2, "bool"), trail);
            // Many handlers refuse by default, and then return early.
            if let Some(exit) = self.log.last_step(call) {
                self.lead(exit, Ask::Guards, trail.plus(costs::EXIT_OF_REFUSAL));
            }
        }
    }

    /// Leads to the statement with which the leader changes nextIndex after the reply to `attempt`. The first refusal is
    /// often right, and this makes it the first of many.
    pub(super) fn follow_backing_up(&mut self, facts: &Facts<'_>, attempt: &Attempt, trail: Trail) {
        let trace = facts.trace();
        let later = std::iter::successors(attempt.returned, |event| trace.next_in_line(*event));
        let mut reaction = later.map(|event| trace.event(event)).take_while(|it| it.kind() != Some(Kind::RpcSend));
        if let Some(change) = reaction.find(|event| event.kind() == Some(Kind::Progress))
            && let Some(step) = links::cause_of(self.log, change)
        {
            self.show(step, Ask::Inputs, trail, "the leader does this after the first refusal".into());
        }
    }

    /// The call of the handler of `attempt`, and the record that ends it.
    fn handler_of(&self, facts: &Facts<'_>, attempt: &Attempt) -> Option<(Number, Number)> {
        let [handler, ..] = self.spans(facts, attempt);
        let call = self.log.get(handler?.steps(self.log).next()?).map(Record::frame)?;
        Some((call, self.log.leave(call)?))
    }

    /// The address and the type of the Raft that `peer` had when the trace had this many `events`.
    pub(super) fn raft_of(&self, facts: &Facts<'_>, peer: PeerId, events: u32) -> Option<(u64, &'r str)> {
        let changes = facts.trace().events_of(&[Kind::Role, Kind::LogAppend, Kind::TermChange]);
        let own = changes.filter(|it| it.peer() == Some(peer) && it.id().0 < events);
        let own = Vec::from_iter(own.map(|event| event.id()));
        own.into_iter().rev().find_map(|event| self.object_at(facts, event))
    }

    /// The address and the type of the receiver of the method that recorded `event`.
    pub(super) fn object_at(&self, facts: &Facts<'_>, event: EventId) -> Option<(u64, &'r str)> {
        let step = links::cause_of(self.log, facts.trace().event(event))?;
        Some((self.receiver(step)?.0, &self.log.statement(step)?.receiver))
    }

    /// The path to the first field of this kind in the struct that a parameter of `call` points to.
    fn field(&self, call: Number, parameter: usize, kind: &str) -> Vec<Part<'r>> {
        let (log, program) = (self.log, &self.log.program);
        let pointer = log.values(call).find(|(_, record)| self.parameter_index(*record) == Some(parameter));
        let message = pointer.and_then(|(_, it)| program.type_of(program.type_of(it.shown_type())?.element));
        let fields = message.iter().flat_map(|message| &message.fields);
        let wanted = fields.filter(|field| program.type_of(field.of).is_some_and(|it| it.kind == kind));
        wanted.take(1).map(|field| Part::Field(&field.name)).collect()
    }
}

/// Whether `statement` can take `step`. If no request was sent for the step, that comes first.
pub(super) fn takes(statement: &Statement, step: RaftStep, has_requests: bool) -> bool {
    let changes = |name: &str| {
        let mut fields = statement.targets.iter().filter(|target| statement.owns(target));
        fields.any(|target| field_name(target).to_lowercase().starts_with(name))
    };
    match step {
        RaftStep::Apply => statement.targets.iter().any(|it| it.starts_with("chan ") && it.ends_with("ApplyMsg")),
        _ if !has_requests => statement.call(&["Call"]).is_some(),
        RaftStep::Commit => changes("commit"),
        RaftStep::Replication => changes("log"),
        RaftStep::Election => false,
    }
}
