//! Why a history is not linearizable: where it stops to be so, and the few operations that contradict each other.
//!
//! An operation is needed for the contradiction if there is an order as soon as it *may* happen instead of having happened: at any time
//! after its call, or never. So what is left is a contradiction whatever all others did.

use super::plan::{Part, Plan};
use super::search::{Outcome, Search};
use super::{Budget, Call, Model, Violation};

/// One look costs at most this part of the budget, or twice what the first search did.
const LOOKS: u64 = 32;

/// Explains a history that has no order; of the operations of its first clock the first `furthest` to return have one. To find out took `used` steps.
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
        // Where looks took too long, those before it need not fit; but these contradict each other.
        operation: core.last().copied().unwrap_or(returned[fails - 1]),
        states: if prefix.is_empty() && fails > 1 { Vec::new() } else { states },
        prefix,
        core,
    }
}

/// Searches with ever fewer operations that must have happened.
struct Study<'s, M: Model> {
    model: &'s M,
    history: &'s [Call<M::Operation>],
    /// For all looks together.
    budget: &'s mut Budget,
    /// The steps for one.
    each: u64,
}

impl<'s, M: Model> Study<'s, M> {
    /// Whether there is an order if no more than the operations `kept` must have happened, in the order of their returns; from any of
    /// `starts`, to which all has led that returned before they were called.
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
        // With one clock, what is called after the last return is not looked at; with several, nobody knows.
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

    /// What the object can have held when the last of `returned` did, which fits nowhere; and all that it can have held before.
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

    /// As few of `returned`, the last among them, as contradict each other.
    fn core(&mut self, returned: &[usize], states: &[M::State]) -> Vec<usize> {
        // Where it does not matter what the object held at some moment, neither does all that led to it.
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
            // One alone contradicts all that came before: that says more.
            if core.len() > 1 {
                return core;
            }
        }
        self.smallest(returned.to_vec(), None)
    }

    /// Leaves out of `kept` what is not needed for the contradiction, in ever smaller parts.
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
