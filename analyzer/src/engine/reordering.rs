//! Narrows the effect of a deciding preemption or pause to the two operations that it swaps.
//!
//! The task is held up later and later, for as long as the test still fails. That gives the operation which must not be
//! late. It is then released earlier and earlier, which gives the operation that must not overtake it.

use super::attempts::Attempts;
use super::schedules;
use super::trial::{Setup, Trial};
use crate::explore::explain::Effects;
use crate::explore::pair::{Access, Conflicts, Runs, Watch, Watched};
use crate::explore::plan::{Effect, Injection};
use crate::runner::Error;

/// How many operations of a task are compared with those of the other run.
const MAX_CANDIDATES: usize = 300;
const MAX_TASKS: usize = 6;
const MAX_CASES: usize = 3;

/// The keys of two operations, in the order that fails.
type Pair = [u64; 2];

/// A pair that a bisection has found.
#[derive(Clone, Copy)]
enum Swap {
    /// Its order alone decides the result.
    Sufficient(Pair),
    /// The first task must also get further before the second one continues.
    Necessary(Pair),
}

impl Swap {
    fn sufficient(self) -> Option<Pair> {
        if let Swap::Sufficient(pair) = self { Some(pair) } else { None }
    }
}

/// Returns how many of the first `count` indexes pass `test`, assuming that those come first. Index 0 is tried first.
pub(super) fn leading(count: usize, mut test: impl FnMut(usize) -> Result<bool, Error>) -> Result<usize, Error> {
    let mut open = 0..count;
    while !open.is_empty() {
        let index = if open.start == 0 { 0 } else { open.start.midpoint(open.end) };
        if test(index)? { open.start = index + 1 } else { open.end = index }
    }
    Ok(open.start)
}

/// Returns the operations of `task` that are overtaken in the failing run. By default it is the first task with one.
fn overtaken<'w>(runs: Runs<'w>, task: Option<u64>) -> Vec<&'w Access> {
    let is_overtaken = |access: &&Access| !runs.overtakers(access).is_empty();
    let all = runs.after_parting().iter();
    let task = task.or_else(|| Some(all.clone().take(MAX_CANDIDATES).find(is_overtaken)?.task));
    all.filter(|access| Some(access.task) == task).take(MAX_CANDIDATES).filter(is_overtaken).collect()
}

/// Returns the first few tasks with an operation that is overtaken in the failing run.
fn overtaken_tasks(runs: Runs<'_>) -> Vec<u64> {
    let mut tasks = Vec::new();
    for access in runs.after_parting().iter().take(MAX_CANDIDATES) {
        if tasks.len() < MAX_TASKS && !tasks.contains(&access.task) && !runs.overtakers(access).is_empty() {
            tasks.push(access.task);
        }
    }
    tasks
}

impl Attempts<'_> {
    /// Compares the failure of `best` with its twin, which has `twin_plan`.
    pub(super) fn find_effects(&self, best: &mut Trial, twin_plan: &[Injection]) -> Result<Effects, Error> {
        let plan = best.by_arrival();
        let Some(failing) = self.watch(best, &plan, Watch::default(), true)? else { return Ok(Effects::default()) };
        let Some(twin) = self.watch(best, twin_plan, Watch::default(), false)? else { return Ok(Effects::default()) };
        let runs = Runs::new(&failing, &twin);
        let sources = schedules::sources(self.target.session().source_root());
        let describe = |pair: Option<Pair>, best: &Trial| runs.order(pair?, best.outcome.traces.first()?, &sources);

        let mut order = describe(runs.with_other_result().map(|(first, second)| [first.key, second.key]), best);
        let (mut likely, mut necessary, mut indirect) = (None, None, None);
        let mut may_end_early = false;
        let longer_ns = 2 * twin_plan.iter().map(|it| it.rule.duration_ns).sum::<u64>();
        // Without an injection, nothing says which task is late.
        let mut late = if plan.is_empty() { overtaken_tasks(runs) } else { Vec::new() }.into_iter();
        while let Some(task) = late.next().filter(|_| order.is_none()) {
            let swap =
                self.bisect(best, (&failing, &twin, Conflicts::OnOneObject), twin_plan, Some(task), longer_ns)?;
            order = describe(swap.and_then(Swap::sufficient), best);
        }
        for (index, held) in plan.iter().enumerate().rev() {
            if order.is_some() {
                break;
            }
            let event = best.outcome.traces.first().map(|trace| trace.event(best.fired[index].event));
            let task = event.and_then(|event| failing.task_of(event));
            let mut late = event.map(|event| failing.held_with(event)).unwrap_or_default();
            // The task that is held up may only have to wake the one that must not be late.
            if held.is_preemption() && !best.outcome.is_lab() {
                for other in failing.failed_task.into_iter().chain(overtaken_tasks(runs)).map(Some) {
                    late.extend(Some(other).filter(|other| !late.contains(other)));
                }
            }
            let mut late = late.into_iter();
            let is_async = matches!(held.effect, Effect::PreemptTask { .. } | Effect::PauseTask);
            if !is_async {
                let rest = [&plan[..index], &plan[index + 1..]].concat();
                let own_twin = if rest.is_empty() { None } else { self.watch(best, &rest, Watch::default(), false)? };
                let passing = own_twin.as_ref().or(rest.is_empty().then_some(&twin));
                while let Some((passing, task)) = passing.zip(late.next()).filter(|_| order.is_none()) {
                    let compared = (&failing, passing, Conflicts::OnOneObject);
                    let swap = self.bisect(best, compared, &rest, task, held.rule.duration_ns)?;
                    if let Some(Swap::Necessary(pair)) = swap {
                        necessary = necessary.or(describe(Some(pair), best));
                    }
                    let pair = swap.and_then(Swap::sufficient);
                    order = describe(pair, best);
                    // The other injections may be needed to reach these operations. The twin then gets them too.
                    if order.is_none() && !best.outcome.is_lab() {
                        let found = pair.zip(best.outcome.traces.first());
                        order =
                            found.and_then(|(pair, trace)| Runs::new(&failing, passing).order(pair, trace, &sources));
                        if order.is_some() && self.keep_twin(&best.setup, &rest)?.is_none() {
                            order = self.keep_twin(&best.setup, twin_plan).map(|_| None)?;
                        }
                    }
                }
                let is_open = order.is_none() && necessary.is_none() && indirect.is_none();
                if let Some(passing) = passing.filter(|_| is_open && held.is_preemption() && !best.outcome.is_lab()) {
                    let swap = self.bisect(best, (&failing, passing, Conflicts::Anywhere), &rest, task, 0)?;
                    let pair = swap.and_then(Swap::sufficient);
                    may_end_early |= pair.is_some();
                    // All other tasks go on too. An unrecorded operation of the one that fails is the likeliest to matter.
                    let is_bystander =
                        |pair: &Pair| failing.failed_task.is_some() && !failing.involves_failed_task(passing, *pair);
                    let found = pair.filter(|pair| !is_bystander(pair)).zip(best.outcome.traces.first());
                    indirect =
                        found.and_then(|(pair, trace)| runs.with(Conflicts::Anywhere).order(pair, trace, &sources));
                }
            }
            // A watch rule cannot hold up an async task. Its first conflict is the best that is known.
            if held.is_preemption() && (is_async || self.is_spent(best)) {
                let pair_of = |second: &Access| {
                    Some([runs.overtakers(second).into_iter().find(|it| !it.is_bookkeeping())?.key, second.key])
                };
                let pair = overtaken(runs, task).into_iter().filter(|it| !it.is_bookkeeping()).find_map(pair_of);
                likely = likely.or(describe(pair, best));
            }
        }
        let timers = if plan.is_empty() { twin.timers } else { failing.timers };
        let (is_confirmed, is_necessary) = (order.is_some(), necessary.is_some());
        let (order, indirect) = (order.or(likely), necessary.or(indirect));
        Ok(Effects { order, is_confirmed, indirect, is_necessary, may_end_early, timers })
    }

    /// Holds up `task` in the `passing` run, which has `plan`. Returns the pair whose order decides the result.
    fn bisect(
        &self,
        best: &mut Trial,
        (failing, passing, scope): (&Watched, &Watched, Conflicts),
        plan: &[Injection],
        task: Option<u64>,
        duration_ns: u64,
    ) -> Result<Option<Swap>, Error> {
        let is_lab = best.outcome.is_lab();
        let mut fails = |hold, until| match self.is_spent(best) {
            true => Ok(None),
            false => self.watch(best, plan, Watch { hold, until, duration_ns }, true),
        };
        let candidates = overtaken(Runs::new(failing, passing).with(scope), task);
        let mut latest = None;
        let count = leading(candidates.len(), |index| {
            Ok(fails(candidates[index].number, 0)?.map(|run| latest = Some(run)).is_some())
        })?;
        // The last candidate may be another case of the `select` that matters.
        let tries = if duration_ns == 0 && scope == Conflicts::OnOneObject { MAX_CASES } else { 1 };
        let is_same_select = |it: &&&Access| it.number == candidates[count - 1].number || it.is_case();
        let mut swap = None;
        for second in candidates[..count].iter().rev().take(tries).take_while(is_same_select) {
            let held = if latest.is_some() { latest.take() } else { fails(second.number, 0)? };
            let Some(held) = held else { break };
            let overtakers = Runs::new(&held, passing).with(scope).overtakers(second);
            if duration_ns == 0 {
                let is_too_early = |index: usize| Ok(fails(second.number, overtakers[index].number)?.is_none());
                if let Some(first) = overtakers.get(leading(overtakers.len(), is_too_early)?) {
                    swap = Some(Swap::Sufficient([first.key, second.key]));
                    break;
                } else if is_lab || swap.is_some() || scope == Conflicts::Anywhere {
                    continue;
                }
            }
            // If the hold also works later, this operation does not matter.
            let next = passing.accesses.iter().find(|it| it.task == second.task && it.number > second.number);
            let works_later = next.map(|next| fails(next.number, 0)).transpose()?.flatten().is_some();
            // The pause is already at its margin. An operation early in it also goes first in a run that passes.
            // A lab's margins are seldom measured.
            let needs_hold = |first: &&&Access| duration_ns == 0 || is_lab || first.ts >= second.ts + duration_ns / 2;
            let pair = overtakers.last().filter(needs_hold).filter(|_| !works_later).map(|it| [it.key, second.key]);
            swap = pair.map(if duration_ns == 0 { Swap::Necessary } else { Swap::Sufficient });
        }
        Ok(swap.filter(|_| !self.is_spent(best)))
    }

    /// Runs `plan` under a watch rule. Returns what that has recorded, if the run fails alike or passes as expected.
    fn watch(&self, best: &mut Trial, plan: &[Injection], watch: Watch, fails: bool) -> Result<Option<Watched>, Error> {
        let setup = Setup { watch: Some(watch), ..best.setup.clone() };
        let mut watched = None;
        self.replace(best, (&setup, plan), |trial, best| {
            let is_expected = if fails { trial.cause() == best.cause() } else { trial.has_passed() };
            if let ([trace], true) = (&trial.outcome.traces[..], is_expected) {
                watched = Some(Watched::read(trace));
            }
            false
        })?;
        Ok(watched)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn bisection_finds_every_boundary() {
        for (count, boundary) in (0..20).flat_map(|count| (0..=count).map(move |boundary| (count, boundary))) {
            assert_eq!(super::leading(count, |index| Ok(index < boundary)).ok(), Some(boundary));
        }
    }
}
