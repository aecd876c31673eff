//! Finds the branches that made a statement run, or kept it from running.
//!
//! The rewriter lists each statement's guards: the conditions, cases and loops that it depends on. For a step that ran,
//! the lead is its nearest guard. For a statement that did not run, it is the innermost guard that ran and went the other
//! way. If its function never ran, the question moves to the callers, or to the senders on its channel.

use std::ops::Range;

use peerscope_detect::diagnose::request::Trouble;

use super::contrast::innermost;
use super::costs;
use super::log::{Kind, MAX_STEPS, Number, Record};
use super::program::{FlowKind, Guard, Statement, StatementKind};
use super::search::{Ask, Search, Trail};

/// How many calls and channels are followed back from a statement that did not run.
const MAX_DEPTH: u32 = 4;

/// The object whose method a step is in: its address and its size.
pub(super) type Object = (u64, u64);

impl Search<'_> {
    pub(super) fn receiver(&self, step: Number) -> Option<Object> {
        let log = self.log;
        let (_, first) =
            log.values(log.get(step)?.frame()).next().filter(|(_, it)| self.parameter_index(*it) == Some(0))?;
        let pointer = log.program.type_of(first.shown_type()).filter(|it| it.kind == "ptr")?;
        Some((first.summary(), log.program.size_of(pointer.element)))
    }

    pub(super) fn is_inside(&self, (start, size): Object, address: u64) -> bool {
        address.wrapping_sub(start) < size
    }

    /// Leads to the nearest branch that let `step` run, in its call or around it.
    pub(super) fn follow_guards(&mut self, step: Number, trail: Trail) {
        if let Some((extra, caller)) = self.follow_branches(step, trail).zip(self.log.stack(step).nth(1)) {
            self.lead(caller, Ask::Call, trail.with_obstacle(false).plus(extra));
        }
    }

    /// Leads to the checks that could have ended the call of `step` before it, however deeply it is nested.
    pub(super) fn follow_checks(&mut self, step: Number, trail: Trail) {
        let (log, Some(statement)) = (self.log, self.log.statement(step)) else { return };
        let is_check = |it: &&Guard| {
            it.avoided && log.program.statement(it.statement).is_some_and(|it| it.kind == StatementKind::If)
        };
        for (rank, guard) in (0..).zip(statement.guards.iter().rev().filter(is_check)) {
            let is_branch = |it: &Number| log.get(*it).is_some_and(|it| it.id() == guard.statement);
            if let Some(branch) = log.back_in_call(step).take(MAX_STEPS).find(is_branch) {
                self.lead(branch, Ask::Inputs, trail.plus(rank * costs::EARLIER_CHECK));
            }
        }
    }

    /// Leads to the nearest branches in the call of `step`. If none contains it, returns the cost of looking further.
    pub(super) fn follow_branches(&mut self, step: Number, trail: Trail) -> Option<u32> {
        let log = self.log;
        let statement = log.statement(step)?;
        let trail = trail.with_obstacle(false);
        // A branch that jumps over the step says less than one that contains it.
        let mut extra = 0;
        for guard in statement.guards.iter().rev().take(4) {
            let Some(branch) = log.last_in_call(guard.statement, step) else { continue };
            let Some(kind) = log.statement(branch).filter(|it| it.awaits.is_empty()).map(|it| it.kind) else {
                continue;
            };
            if matches!(kind, StatementKind::Loop | StatementKind::Round) || self.is_usual(branch) {
                continue;
            }
            // A switch mostly dispatches on the kind of a request.
            let cost = extra
                + if guard.avoided { costs::AVOIDED_BRANCH } else { 0 }
                + if kind == StatementKind::Switch { costs::SWITCH } else { 0 };
            self.lead(branch, Ask::Inputs, trail.plus(cost));
            if !guard.avoided {
                return None;
            }
            extra += costs::OUTER_BRANCH;
        }
        Some(extra)
    }

    /// The outcome of a branch, as in a [`Guard`].
    pub(super) fn outcome(&self, step: Number) -> Option<u32> {
        let statement = self.log.statement(step)?;
        match (statement.kind, statement.flows.first()) {
            (StatementKind::If | StatementKind::Round, Some(condition)) => {
                Some(self.log.value(step, condition.operand)?.1.summary() as u32)
            }
            _ => self.log.get(self.log.next_in_call(step)?).map(Record::id),
        }
    }

    /// Asks why no statement changed `target`, which `step` read, within these records.
    pub(super) fn follow_absent_writes(&mut self, step: Number, target: &str, within: Range<Number>, trail: Trail) {
        let (log, Some(reader)) = (self.log, self.log.statement(step)) else { return };
        let is_own = !reader.receiver.is_empty() && target.starts_with(&reader.receiver);
        let is_local = target.contains('@');
        if target.is_empty() || !trail.is_obstacle && !is_own || !is_own && !is_local && self.is_tester(step) {
            return;
        }
        let object =
            self.receiver(step).filter(|_| is_own || is_local).map(|(address, _)| (address, &*reader.receiver));
        let trail = trail.plus(if trail.is_obstacle { 0 } else { costs::ABSENT_WRITE });
        // Storing the same constant again would change nothing.
        let is_constant = |it: &Record| {
            let flow = log.program.operand(it.id()).and_then(|it| it.flow.as_ref());
            it.is(Kind::Write) && flow.is_some_and(|flow| innermost(flow).kind == FlowKind::Constant)
        };
        let writer = log.get(within.start).filter(is_constant).and_then(|it| log.get(it.step())).map(Record::id);
        for (id, statement) in log.program.statements().filter(|(id, _)| Some(*id) != writer) {
            // A definition of a variable makes a new one.
            let changes = statement.targets.iter().any(|it| it == target)
                && matches!(statement.kind, StatementKind::Simple | StatementKind::Case);
            if changes && self.note_missed(id, object.map(|it| it.0), trail) {
                self.follow_absent(id, within.start.max(self.since)..within.end, object, trail, 0);
            }
        }
    }

    /// Leads to the branch that kept statement `id` from running within these records, on `object` if it is of its type.
    pub(super) fn follow_absent(
        &mut self,
        id: u32,
        within: Range<Number>,
        object: Option<(u64, &str)>,
        trail: Trail,
        depth: u32,
    ) {
        self.follow_obstacle(id, id, within, object, trail, depth);
    }

    /// Whether `branch` only chooses the code for a kind of entry. It then goes the same way for requests that succeed.
    fn is_dispatch(&self, branch: Number) -> bool {
        let id = self.log.get(branch).map(Record::id);
        let mut usual = self.contrasts.iter().flat_map(|contrast| contrast.steps_of(id));
        usual.any(|other| self.outcome(other) == self.outcome(branch))
    }

    /// `statement` needs another kind of entry. Leads to the branches that kept its server from sending or submitting any.
    fn follow_absent_entries(
        &mut self,
        statement: &Statement,
        within: Range<Number>,
        object: Option<(u64, &str)>,
        trail: Trail,
        depth: u32,
    ) {
        if self.trouble != Some(Trouble::Unfinished) {
            return;
        }
        let starts_work = |it: &Statement| it.receiver == statement.receiver && it.call(&["Start", "Call"]).is_some();
        for (id, _) in self.log.program.statements().filter(|(_, it)| depth < MAX_DEPTH && starts_work(it)) {
            if self.note_missed(id, object.map(|it| it.0), trail) {
                self.follow_absent(id, within.clone(), object, trail.plus(costs::ABSENT_SEND), 0);
            }
        }
    }

    /// As [`Search::follow_absent`], where `wanted` cannot run without `id`.
    fn follow_obstacle(
        &mut self,
        wanted: u32,
        id: u32,
        within: Range<Number>,
        object: Option<(u64, &str)>,
        trail: Trail,
        depth: u32,
    ) {
        let (log, program) = (self.log, &self.log.program);
        let Some((statement, goal)) = program.statement(id).zip(program.statement(wanted)) else { return };
        let address = object.filter(|it| it.1 == statement.receiver).map(|it| it.0);
        let executions = |search: &Self, id| {
            let steps = log.steps_of_statement(id, within.clone()).iter().rev().take(MAX_STEPS).copied();
            Vec::from_iter(steps.filter(|it| address.zip(search.receiver(*it)).is_none_or(|(own, it)| own == it.0)))
        };
        // A call that did run may have been for another object, and may have been skipped at other times.
        if depth == 0 && !executions(self, id).is_empty() {
            return;
        }
        let mut awaited = &statement.awaits[..0];
        for guard in statement.guards.iter().rev() {
            let (steps, Some(branch)) = (executions(self, guard.statement), program.statement(guard.statement)) else {
                continue;
            };
            let blocks = |step: &&Number| self.outcome(**step).is_some_and(|it| (it == guard.outcome) == guard.avoided);
            // A select can still be waiting where the records end.
            let is_decided = |step: &&Number| log.next_in_call(**step).is_none_or(|next| next < within.end);
            let blocked = steps.iter().filter(blocks).filter(|it| branch.awaits.is_empty() || is_decided(it));
            let blocked = Vec::from_iter(blocked);
            let was_reached = log.first() > 1 || !log.steps_of_statement(guard.statement, 0..within.end).is_empty();
            if !branch.awaits.is_empty() && was_reached {
                awaited = &branch.awaits;
                break;
            } else if branch.kind == StatementKind::Round && blocked.len() < steps.len() {
                // A loop that had rounds and then ended kept nothing from running.
                return;
            } else if blocked.first().is_some_and(|last| self.is_dispatch(**last)) {
                return self.follow_absent_entries(statement, within, object, trail, depth);
            } else if let Some(last) = blocked.first() {
                let mut note = obstacle_note(*guard, branch.kind, blocked.len(), &statement.src, &branch.src);
                // The branch has closed only one way to the goal, which may have run by another.
                if id != wanted {
                    note += &format!(" (a way to {})", line_from(&goal.src, &branch.src));
                }
                return self.show(**last, Ask::Inputs, trail.with_obstacle(true).lasting(within.end), note);
            } else if !steps.is_empty() {
                return;
            }
        }
        if !executions(self, id).is_empty() {
            return;
        }
        let creator = program.creator_of_literal(id);
        let enables = |other_id: u32, other: &Statement| match awaited {
            [] => creator == Some(other_id) || other.call(&[&statement.function]).is_some(),
            _ => other.targets.iter().any(|target| awaited.contains(target)),
        };
        for (other, _) in program.statements().filter(|(id, it)| depth < MAX_DEPTH && enables(*id, it)) {
            // Another object can send to this one.
            let object = object.filter(|_| awaited.is_empty());
            if self.note_missed(other, object.map(|it| it.0), trail) {
                self.follow_obstacle(
                    wanted,
                    other,
                    within.clone(),
                    object,
                    trail.plus(costs::ABSENT_CALLER),
                    depth + 1,
                );
            }
        }
    }
}

pub(super) fn obstacle_note(guard: Guard, kind: StatementKind, count: usize, goal: &str, branch: &str) -> String {
    let outcome = match kind {
        StatementKind::If | StatementKind::Round if (guard.outcome == 1) == guard.avoided => "was true",
        StatementKind::If | StatementKind::Round => "was false",
        StatementKind::Loop => "had no round",
        _ => "took another case",
    };
    let times = if count > 1 { format!(" {count} times") } else { String::new() };
    format!("{outcome}{times}, so {} did not run", line_from(goal, branch))
}

/// Names the line `src` in a note on the line `from`.
pub(super) fn line_from(src: &str, from: &str) -> String {
    match (src.rsplit_once(':'), from.rsplit_once(':')) {
        (Some((file, line)), Some((own, _))) if file == own => format!("line {line}"),
        _ => src.into(),
    }
}
