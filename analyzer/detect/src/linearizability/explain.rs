//! Explains why a history is not linearizable.
//!
//! It finds the first operation that cannot be linearized, and shrinks the history to a small core of operations that
//! contradict each other. Shrinking does not delete an operation, but makes it optional: it may take effect at any time
//! after its call, or never. The operation belongs to the core if the history then becomes linearizable. The core is
//! therefore a contradiction regardless of what the other operations did.

use super::plan::{Part, Plan};
use super::search::{Outcome, Search};
use super::{Budget, Call, Model, Violation};

/// One trial search may use 1/`LOOKS` of the budget, or twice the cost of the original search if that is more.
const LOOKS: u64 = 32;

/// Explains a history that is not linearizable. The original search took `used` steps, and linearized the first
/// `furthest` operations of the first clock, in order of return.
pub(super) fn violation<M: Model>(
    model: &M,
    history: &[Call<M::Operation>],
    plan: &Plan<'_, M::Operation>,
    furthest: usize,
    used: u64,
    budget: &mut Budget,
) -> Violation<M::State> {
    let mut study = Study { model, history, each: (budget.steps / LOOKS).max(2 * used), budget };
    let place = |number: &u32| plan.operations[*number as usize].place;
    if plan.returns.len() > 1 {
        let mut returned: Vec<usize> = plan.returns.iter().flatten().map(place).collect();
        returned.sort();
        let core = study.smallest(returned, None);
        let operation = core.last().copied().unwrap_or_default();
        return Violation { operation, prefix: Vec::new(), core, states: Vec::new() };
    }
    let mut returned: Vec<usize> = plan.returns[0].iter().map(place).collect();
    let (mut fits, mut fails) = (furthest, if plan.is_guided() { returned.len() } else { furthest + 1 });
    while fails - fits > 1 {
        let middle = fits + (fails - fits) / 2;
        match study.look(&returned[..middle], None) {
            Outcome::Impossible => fails = middle,
            Outcome::Found(_) | Outcome::GaveUp => fits = middle,
        }
    }
    returned.truncate(fails);
    let prefix = match study.look(&returned[..fails - 1], None) {
        Outcome::Found(order) => order,
        Outcome::Impossible | Outcome::GaveUp => Vec::new(),
    };
    let (states, all_states) = study.states(&returned);
    let core = study.core(&returned, &all_states);
    Violation {
        // If trial searches ran out of budget, the earlier operations may not be linearizable either. The core is a
        // contradiction in any case.
        operation: core.last().copied().unwrap_or(returned[fails - 1]),
        states: if prefix.is_empty() && fails > 1 { Vec::new() } else { states },
        prefix,
        core,
    }
}

/// Runs trial searches in which fewer and fewer operations are mandatory.
struct Study<'s, M: Model> {
    model: &'s M,
    history: &'s [Call<M::Operation>],
    /// The budget for all trials together.
    budget: &'s mut Budget,
    /// The step limit for one trial.
    each: u64,
}

impl<'s, M: Model> Study<'s, M> {
    /// Runs a trial search in which only the operations `kept`, given in order of return, are mandatory.
    ///
    /// With `starts`, it begins in any of those states, and omits the operations that returned before the first call in
    /// `kept`.
    fn look(&mut self, kept: &[usize], starts: Option<&[M::State]>) -> Outcome {
        let plan = self.plan(kept, starts.is_some());
        let Some(steps) = self.budget.steps.checked_sub(self.history.len() as u64) else { return Outcome::GaveUp };
        let each = steps.min(self.each);
        let mut search = Search::new(self.model, &plan, Budget { steps: each, ..*self.budget });
        let outcome = search.run(starts.unwrap_or(&[self.model.initial()]));
        let used = each - search.steps_left();
        drop(search);
        self.budget.steps = steps - used;
        outcome
    }

    fn plan(&self, kept: &[usize], has_past: bool) -> Plan<'s, M::Operation> {
        let mut must = vec![false; self.history.len()];
        kept.iter().for_each(|place| must[*place] = true);
        let begin = kept.iter().map(|place| self.history[*place].called).min().unwrap_or(0);
        // With one clock, operations called after the last return are irrelevant. With several, their order is unknown.
        let is_one_clock = self.history.iter().all(|call| call.clock == 0);
        let end = kept.last().and_then(|last| self.history[*last].returned).filter(|_| is_one_clock);
        Plan::new(self.model, self.history, |place| {
            let call = &self.history[place];
            let is_past = has_past && call.returned.is_some_and(|returned| returned < begin);
            let is_future = end.is_some_and(|end| call.called > end);
            match must[place] {
                true => Some(Part::Must),
                false => (!is_past && !is_future).then_some(Part::May),
            }
        })
    }

    /// Returns the states that were possible when the last of `returned` could not be linearized, and all states that
    /// the search reached.
    fn states(&mut self, returned: &[usize]) -> (Vec<M::State>, Vec<M::State>) {
        let plan = self.plan(returned, false);
        let mut search =
            Search::new(self.model, &plan, Budget { steps: self.budget.steps.min(self.each), ..*self.budget })
                .unguided();
        match search.run(&[self.model.initial()]) {
            Outcome::Impossible => (search.states_there(), search.all_states()),
            Outcome::Found(_) | Outcome::GaveUp => (Vec::new(), Vec::new()),
        }
    }

    /// Finds a minimal subset of `returned` that is contradictory and includes its last operation.
    fn core(&mut self, returned: &[usize], states: &[M::State]) -> Vec<usize> {
        // If a suffix is contradictory from every reachable state, the operations before it are irrelevant.
        let (mut enough, mut too_few) = (0, returned.len());
        if !states.is_empty() && matches!(self.look(returned, Some(states)), Outcome::Impossible) {
            while too_few - enough > 1 {
                let middle = enough + (too_few - enough) / 2;
                match self.look(&returned[middle..], Some(states)) {
                    Outcome::Impossible => enough = middle,
                    Outcome::Found(_) | Outcome::GaveUp => too_few = middle,
                }
            }
            let core = self.smallest(returned[enough..].to_vec(), Some(states));
            // A core of one operation explains little, so search again from the initial state.
            if core.len() > 1 {
                return core;
            }
        }
        self.smallest(returned.to_vec(), None)
    }

    /// Removes the operations of `kept` that the contradiction does not need, in blocks of decreasing size (delta
    /// debugging).
    fn smallest(&mut self, mut kept: Vec<usize>, starts: Option<&[M::State]>) -> Vec<usize> {
        let mut part = kept.len().div_ceil(2);
        while part > 0 {
            let mut from = 0;
            while from < kept.len() && kept.len() > 1 {
                let to = (from + part).min(kept.len());
                let rest = [&kept[..from], &kept[to..]].concat();
                if !rest.is_empty() && matches!(self.look(&rest, starts), Outcome::Impossible) {
                    kept = rest;
                } else {
                    from = to;
                }
            }
            part = if part == 1 { 0 } else { part.div_ceil(2) };
        }
        kept
    }
}
