//! Compares the statements that ran for a failed request with those of a control, such as a call that succeeded.
//!
//! A branch that went the same way in both explains nothing. The story leads with a branch at which they part.

use std::ops::Range;

use rustc_hash::FxHashMap;

use super::branches::line_from;
use super::costs;
use super::log::{Log, MAX_STEPS, Number};
use super::program::{Flow, FlowKind, Statement, StatementKind};
use super::search::{Ask, Search, Trail};

/// What one task did for a request.
#[derive(Clone)]
pub(super) struct Span {
    pub(super) task: u64,
    pub(super) records: Range<Number>,
}

impl Span {
    pub(super) fn steps<'l>(&self, log: &'l Log) -> impl DoubleEndedIterator<Item = Number> + use<'l> {
        log.steps_of_task(self.task, self.records.clone()).iter().take(MAX_STEPS).copied()
    }

    /// False for the select in which its task waits for the next request.
    fn has_outcome(&self, log: &Log, step: Number) -> bool {
        let is_wait = log.statement(step).is_some_and(|statement| !statement.awaits.is_empty());
        !is_wait || log.next_in_call(step).is_some_and(|next| next < self.records.end)
    }

    pub(super) fn contains(&self, log: &Log, step: Number) -> bool {
        self.records.contains(&step) && log.get(step).is_some_and(|record| record.task() == self.task)
    }
}

pub(super) struct Contrast {
    failed: Span,
    /// The steps of the control, by their statement.
    control: FxHashMap<u32, Vec<Number>>,
    /// Such as "an earlier Get that succeeded".
    name: String,
}

impl Contrast {
    /// The control's executions of a statement.
    pub(super) fn steps_of(&self, statement: Option<u32>) -> impl Iterator<Item = Number> {
        statement.and_then(|id| self.control.get(&id)).into_iter().flatten().copied()
    }
}

/// How a step compares with the control.
#[derive(PartialEq, Eq)]
pub(super) enum Likeness {
    /// It has no control, or the control did not run its statement.
    Own,
    Common,
    /// It is a branch that went another way, as this note says.
    Parts(String),
}

impl Statement {
    pub(super) fn is_branch(&self) -> bool {
        matches!(self.kind, StatementKind::If | StatementKind::Switch)
    }
}

impl Search<'_> {
    pub(super) fn compare(&mut self, failed: Span, control: &Span, name: &str) {
        let mut steps = FxHashMap::<u32, Vec<Number>>::default();
        let log = self.log;
        for (step, record) in control
            .steps(log)
            .filter(|step| control.has_outcome(log, *step))
            .filter_map(|step| Some((step, log.get(step)?)))
        {
            steps.entry(record.id()).or_default().push(step);
        }
        self.contrasts.push(Contrast { failed, control: steps, name: name.into() });
    }

    pub(super) fn likeness(&self, step: Number) -> Likeness {
        let log = self.log;
        let contrast =
            self.contrasts.iter().find(|it| it.failed.contains(log, step) && it.failed.has_outcome(log, step));
        let compared = contrast.and_then(|it| Some((it, it.control.get(&log.get(step)?.id())?, log.statement(step)?)));
        let Some((contrast, others, statement)) = compared else { return Likeness::Own };
        let outcome = self.outcome(step);
        if !statement.is_branch() || others.iter().any(|other| self.outcome(*other) == outcome) {
            return Likeness::Common;
        }
        let describe = |outcome: Option<u32>| match outcome {
            Some(held) if statement.kind == StatementKind::If => Some(format!("was {}", held != 0)),
            _ if statement.kind == StatementKind::If => None,
            next => match next.and_then(|id| log.program.statement(id)).filter(|it| it.kind == StatementKind::Case) {
                Some(case) => Some(format!("took the case on {}", line_from(&case.src, &statement.src))),
                None => Some("took no case".into()),
            },
        };
        match describe(outcome).zip(describe(self.outcome(others[0]))) {
            Some((own, other)) => Likeness::Parts(format!("{own}; for {}, it {other}", contrast.name)),
            None => Likeness::Own,
        }
    }

    /// Whether a control took this `branch` the same way, or is the one that took it.
    pub(super) fn is_usual(&self, branch: Number) -> bool {
        let id = self.log.get(branch).map(|record| record.id());
        let is_of_control = |it: &Contrast| it.steps_of(id).any(|step| step == branch);
        match self.likeness(branch) {
            Likeness::Own => self.contrasts.iter().any(is_of_control),
            likeness => likeness == Likeness::Common,
        }
    }

    pub(super) fn parts(&self, step: Number) -> bool {
        matches!(self.likeness(step), Likeness::Parts(_))
    }

    /// The branches that let `step` run, in its call and those around it, from the nearest.
    pub(super) fn branches_around(&self, step: Number) -> impl Iterator<Item = Number> {
        let log = self.log;
        log.stack(step).flat_map(move |step| {
            let guards = log.statement(step).into_iter().flat_map(|statement| statement.guards.iter().rev());
            guards.filter_map(move |guard| log.last_in_call(guard.statement, step))
        })
    }

    /// The nearest branch that let `step` run, and at which the control went another way.
    pub(super) fn parting_before(&self, step: Number) -> Option<Number> {
        self.contrasts.iter().find(|contrast| contrast.failed.contains(self.log, step))?;
        self.branches_around(step).find(|branch| self.parts(*branch))
    }

    /// The first branch in the span of `step`, and before it, at which the control went another way.
    pub(super) fn first_parting(&self, step: Number) -> Option<Number> {
        let contrast = self.contrasts.iter().find(|contrast| contrast.failed.contains(self.log, step))?;
        contrast.failed.steps(self.log).take_while(|earlier| *earlier < step).find(|earlier| self.parts(*earlier))
    }

    pub(super) fn follow_parting(&mut self, branch: Option<Number>, trail: Trail) {
        let Some((branch, statement)) = branch.and_then(|it| Some((it, self.log.statement(it)?))) else { return };
        // The control can be another kind of request.
        let is_dispatch = statement.kind == StatementKind::Switch && statement.awaits.is_empty();
        self.lead(branch, Ask::Inputs, trail.plus(if is_dispatch { costs::OTHER_CASE } else { 0 }));
    }

    /// Whether the record `write` only passes a variable or a field of the same name on, as in `reply.Err = result.Err`.
    pub(super) fn is_copy(&self, write: Number) -> bool {
        let program = &self.log.program;
        let Some((record, target)) = self.log.get(write).and_then(|it| Some((it, program.operand(it.id())?))) else {
            return false;
        };
        let is_state = self.receiver(record.step()).is_some_and(|object| self.is_inside(object, record.address()));
        let source = target.flow.as_ref().map(innermost).filter(|flow| flow.kind == FlowKind::Load);
        let is_alike = |source: &str| match (source.rsplit_once('.'), target.text.rsplit_once('.')) {
            (Some((_, from)), Some((_, to))) => from.to_lowercase().starts_with(&to.to_lowercase()),
            _ => true,
        };
        !is_state
            && !target.text.contains('[')
            && source.and_then(|flow| program.operand(flow.operand)).is_some_and(|it| is_alike(&it.text))
    }
}

/// An expression without its conversions.
pub(super) fn innermost(mut flow: &Flow) -> &Flow {
    while let (FlowKind::Same, [part]) = (flow.kind, &flow.parts[..]) {
        flow = part;
    }
    flow
}
