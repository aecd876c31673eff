//! Statements that may be missing from a provenance's program.
//!
//! No value leads to a statement that was never written, so these leads go to its neighbors. Each looks for one shape
//! near a step that already matters: a branch without an effect, a loop that ends early, a field that is left alone where
//! its usual companion changes, an assignment that only some paths make, and a result that is dropped. The notes say what
//! ran, not that it is wrong.

use std::collections::BTreeMap;
use std::iter::successors;
use std::ops::Range;

use super::branches::line_from;
use super::log::{MAX_STEPS, Number, Record};
use super::program::{Flow, FlowKind, Guard, Statement, StatementKind};
use super::search::{Ask, Search, Trail};

/// How many statements apart two changes can be, and still belong together.
const NEAR: u32 = 6;
/// How many later steps of a call are searched.
const MAX_STEPS_AHEAD: usize = 2_000;

/// A statement that changes a field without the field that usually changes with it.
#[derive(Clone, Copy)]
pub(super) struct Deviant<'r> {
    id: u32,
    /// The field that it changes.
    companion: &'r str,
    /// A line where both change.
    example: &'r str,
}

/// The name of a field without its type.
pub(super) fn field_name(target: &str) -> &str {
    target.rsplit('.').next().unwrap_or(target)
}

impl<'r> Search<'r> {
    /// Leads to the end of an `if` just before `step` that was true and changed nothing, as when a `return` is missing.
    pub(super) fn follow_idle_branch(&mut self, step: Number, trail: Trail) {
        let (log, Some(statement)) = (self.log, self.log.statement(step)) else { return };
        let earlier = || log.back_in_call(step).skip(1).filter_map(|it| Some((it, log.statement(it)?)));
        let finished = |other: &Statement| {
            let guard = other.guards.iter().rfind(|guard| !guard.avoided)?;
            let is_around = statement.guards.iter().any(|own| own.statement == guard.statement);
            Some(guard.statement).filter(|_| !is_around && guard.outcome == 1)
        };
        let mut near = earlier().take_while(|(_, it)| it.kind != StatementKind::Round).take(NEAR as usize);
        let Some((last, id)) = near.find_map(|(step, it)| Some((step, finished(it)?))) else { return };
        let mut body = earlier().skip_while(|(step, _)| *step > last).take(NEAR as usize);
        let has_effect = |step, it: &Statement| {
            let changes = it.targets.iter().any(|target| target.contains(['@', ' ']) || it.owns(target));
            let acts = it.calls.iter().any(|call| call.parts.len() == 1);
            changes || acts || it.kind != StatementKind::Simple || !log.calls_of(step).is_empty()
        };
        // The first step back that has an effect must be the `if` itself, and its condition must read something.
        let Some((branch, condition)) = body.find(|(step, it)| has_effect(*step, it)) else { return };
        if log.get(branch).map(Record::id) == Some(id) && log.values(branch).count() > 1 && !self.is_tester(last) {
            let (src, next) = (&condition.src, line_from(&statement.src, &condition.src));
            self.show(
                last,
                Ask::Nothing,
                trail,
                format!("the branch of {} ends here, and {next} runs too", line_from(src, src)),
            );
        }
    }

    /// If `step` changes a field in a loop over a slice, leads to a `return` or `break` right after it that skips elements.
    pub(super) fn follow_early_exit(&mut self, step: Number, trail: Trail) -> Option<()> {
        let (log, program) = (self.log, &self.log.program);
        let statement = log.statement(step).filter(|it| it.targets.iter().any(|target| target.contains('.')))?;
        let is_loop = |id| program.statement(id).is_some_and(|it| it.kind == StatementKind::Loop);
        let guard = statement.guards.iter().rfind(|guard| is_loop(guard.statement))?;
        let (over, round) = (program.statement(guard.statement)?.flows.first()?, program.statement(guard.outcome)?);
        let later = successors(Some(step), |step| log.next_in_call(*step)).take(NEAR as usize);
        let mut block =
            later.take_while(|it| log.statement(*it).is_some_and(|it| it.guards.len() == statement.guards.len()));
        let exit = block.find(|it| log.get(*it).is_some_and(|it| round.exits.contains(&it.id())))?;
        let (id_of, mut rounds) = (|step| log.get(step).map(Record::id), 0);
        let start = log.back_in_call(step).take(MAX_STEPS).find(|earlier| {
            rounds += u64::from(id_of(*earlier) == Some(guard.outcome));
            id_of(*earlier) == Some(guard.statement)
        })?;
        let (_, slice) = log.value(start, over.operand)?;
        let length = program.type_of(slice.shown_type()).filter(|it| it.kind == "slice").map(|_| slice.summary())?;
        let note = format!("leaves the loop after {rounds} of {length} elements");
        (rounds < length).then(|| self.show(exit, Ask::Nothing, trail, note))
    }

    /// If `step` is in the head of a loop over a map, leads to the comparison of the next sort in its call or its caller.
    pub(super) fn follow_sort(&mut self, step: Number, trail: Trail) -> Option<()> {
        let log = self.log;
        let is_member = |it: Record| log.program.operand(it.id())?.flow.as_ref().map(|it| it.kind == FlowKind::Member);
        let mut head = [Some(step), log.next_in_call(step)].into_iter().flatten();
        head.find(|step| log.values(*step).any(|(_, record)| is_member(record) == Some(true)))?;
        let after = |step| successors(Some(step), |step| log.next_in_call(*step)).take(MAX_STEPS_AHEAD);
        let comparison = log.stack(step).take(2).flat_map(after).find_map(|step| self.comparison(step, 1))?;
        let note = format!("sorts what {} took from a map, in random order", log.statement(step)?.src);
        self.show(comparison, Ask::Nothing, trail, note);
        Some(())
    }

    /// The last result that a callback computed for untraced code, which `step` called within `depth` further calls.
    fn comparison(&self, step: Number, depth: u32) -> Option<Number> {
        let (log, statement) = (self.log, self.log.statement(step)?);
        log.calls_of(step).iter().rev().take(MAX_STEPS_AHEAD).find_map(|call| {
            if statement.call(&[&log.statement(*call)?.function, ""]).is_some()
                && statement.function != log.statement(*call)?.function
            {
                let steps = successors(Some(*call), |step| log.next_in_call(*step)).take(MAX_STEPS_AHEAD);
                return steps.filter(|_| depth > 0).find_map(|step| self.comparison(step, depth - 1));
            }
            let is_computed = |flow: &Flow| matches!(flow.kind, FlowKind::Compute | FlowKind::And | FlowKind::Or);
            let returns = |it: &Statement| it.kind == StatementKind::Return && it.flows.iter().any(is_computed);
            log.last_step(*call).filter(|last| log.statement(*last).is_some_and(returns))
        })
    }

    /// Leads to the steps within these records that changed a companion of the field `target`, and not `target` itself.
    /// They ran on the object whose method `step` is in.
    pub(super) fn follow_companions(&mut self, step: Number, target: &str, within: Range<Number>, trail: Trail) {
        let log = self.log;
        let is_own = |step: &Number| log.statement(*step).is_some_and(|it| it.owns(target));
        let Some(object) = log.stack(step).find(is_own).and_then(|step| self.receiver(step)) else { return };
        if !self.deviants.contains_key(target) {
            self.deviants.insert(target.into(), self.find_deviants(target));
        }
        for Deviant { id, companion, example } in self.deviants[target].clone() {
            let mut steps = log.steps_of_statement(id, within.clone()).iter().rev().take(MAX_STEPS);
            let last = steps.find(|step| self.receiver(**step) == Some(object));
            if let Some((last, statement)) = last.zip(log.program.statement(id)) {
                let (one, other, line) =
                    (field_name(companion), field_name(target), line_from(example, &statement.src));
                self.show(
                    *last,
                    Ask::Nothing,
                    trail,
                    format!("changes `{one}` but not `{other}`; near {line} both change"),
                );
            }
        }
    }

    /// A field is a companion of `target` if most of the steps that assign it, or pass it on, are near a change of `target`.
    fn find_deviants(&self, target: &str) -> Vec<Deviant<'r>> {
        let (log, program) = (self.log, &self.log.program);
        let changes = |it: &Statement| it.owns(target) && it.targets.iter().any(|it| it == target);
        let setters = Vec::from_iter(program.statements().filter(|(_, it)| changes(it)).map(|(_, it)| &*it.function));
        // By field: how many steps were near a change, where, and the statements that were not, with their steps.
        let mut fields = BTreeMap::<&str, (usize, &str, Vec<(u32, usize)>)>::new();
        for (id, statement) in
            program.statements().filter(|(_, it)| it.owns(target) && it.kind == StatementKind::Simple)
        {
            let count = log.steps_of_statement(id, 0..Number::MAX).len();
            let near = (id.saturating_sub(NEAR)..=id + NEAR).filter_map(|id| program.statement(id));
            let mut near = near.filter(|it| it.function == statement.function);
            let change = near.find(|it| changes(it) || it.call(&setters).is_some());
            // A map that is passed to a function may be changed there.
            let is_map = |flow: &&Flow| {
                let last = log.steps_of_statement(id, 0..Number::MAX).last();
                let value = last.and_then(|step| log.value(*step, flow.operand));
                value.and_then(|(_, it)| program.type_of(it.shown_type())).is_some_and(|it| it.kind == "map")
            };
            let passed =
                statement.calls.iter().flat_map(|call| &call.parts).filter(|it| change.is_some() && is_map(it));
            for field in statement.targets.iter().chain(passed.map(|flow| &flow.target)) {
                let (together, example, alone) = fields.entry(field).or_default();
                match change {
                    _ if count == 0 || field == target || !statement.owns(field) => {}
                    Some(change) => (*together, *example) = (*together + count, &change.src),
                    None => alone.push((id, count)),
                }
            }
        }
        fields.retain(|_, (together, _, alone)| *together > alone.iter().map(|(_, count)| count).sum());
        let deviants = fields.into_iter().flat_map(|(companion, (_, example, alone))| {
            alone.into_iter().map(move |(id, _)| Deviant { id, companion, example })
        });
        deviants.collect()
    }

    /// `step` creates a value whose `field` stays zero. If one arm of a later `if` in its call assigns that field, leads
    /// to the end of the other arm, which ran.
    pub(super) fn follow_other_arm(&mut self, step: Number, field: &str, trail: Trail) -> Option<()> {
        let (log, program) = (self.log, &self.log.program);
        let (id, function) = (log.get(step)?.id(), &log.statement(step)?.function);
        let later = (id..).map_while(|id| program.statement(id).filter(|it| it.function == *function));
        let assigns = |it: &&Statement| it.targets.iter().any(|it| it.contains('.') && field_name(it) == field);
        let steps = Vec::from_iter(successors(Some(step), |step| log.next_in_call(*step)).take(MAX_STEPS_AHEAD));
        let (last, writer) = later.filter(assigns).find_map(|writer| {
            let guard = writer.guards.iter().rfind(|guard| !guard.avoided)?;
            let is_other = |it: &Guard| it.statement == guard.statement && it.outcome != guard.outcome && !it.avoided;
            let is_in_arm = |step: &&Number| log.statement(**step).is_some_and(|it| it.guards.iter().any(is_other));
            Some((*steps.iter().rfind(is_in_arm)?, writer))
        })?;
        let line = line_from(&writer.src, &log.statement(last)?.src);
        self.show(last, Ask::Sequel, trail, format!("this branch ends without assigning `{field}`, as {line} does"));
        Some(())
    }

    /// Leads to the last call before `moment` whose result is dropped, although other calls of the function use theirs.
    pub(super) fn follow_dropped_result(&mut self, moment: Number, trail: Trail) {
        let (log, program) = (self.log, &self.log.program);
        let dropped = |it: &'r Statement| match &it.flows[..] {
            [call] if it.kind == StatementKind::Simple && it.targets.is_empty() && call.kind == FlowKind::Call => {
                Some(&*call.name)
            }
            _ => None,
        };
        let candidates = program.statements().filter_map(|(id, statement)| {
            let (name, step) = (dropped(statement)?, *log.steps_of_statement(id, 0..moment).last()?);
            let result = log.statement(log.last_step(*log.calls_of(step).last()?)?)?;
            let has_result =
                result.kind == StatementKind::Return && result.function == name && !result.flows.is_empty();
            let uses = |other: &Statement| {
                other.package() == statement.package() && other.is_local() && other.call(&[name]).is_some()
            };
            (has_result && !self.is_tester(step) && program.statements().any(|(_, it)| uses(it)))
                .then_some((step, name))
        });
        if let Some((step, name)) = candidates.max() {
            self.show(step, Ask::Nothing, trail, format!("drops the result of `{name}`, which another caller uses"));
        }
    }
}
