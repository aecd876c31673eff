//! Finds the pair of operations that decides a result, by bisection.
//!
//! A task is held up later and later, for as long as the test still fails. That gives the operation which must not be
//! late. It is then released earlier and earlier, which gives the operation that must not overtake it.

use peerscope_explore::pair::{Access, Conflicts, Runs, Watch, Watched};
use peerscope_explore::plan::Injection;
use peerscope_run::Error;

use super::PREEMPTION_NS;
use crate::experiment::attempts::Attempts;
use crate::experiment::probes::Probe;
use crate::experiment::trial::Trial;
use crate::experiment::watching::{self, UNTIL_ALL};

/// How many operations of a task are compared with those of the other run.
const MAX_CANDIDATES: usize = 300;
const MAX_TASKS: usize = 6;
const MAX_CASES: usize = 3;
/// So many operations come from a loop, whose first round is as good as any. A bisection tries these many of them first.
const LONG_LIST: usize = 256;
const FIRST_ROUND: usize = 3;

/// The keys of two operations, in the order that fails.
pub(super) type Pair = [u64; 2];

/// A pair that a bisection has found.
#[derive(Clone, Copy)]
pub(super) enum Swap {
    /// Its order alone decides the result.
    Sufficient(Pair),
    /// The first task must also get further before the second one continues.
    Necessary(Pair),
}

impl Swap {
    pub(super) fn pair(self) -> Pair {
        match self {
            Swap::Sufficient(pair) | Swap::Necessary(pair) => pair,
        }
    }
}

/// A run that passes, and its injections.
#[derive(Clone, Copy)]
pub(super) struct Passing<'p> {
    pub run: &'p Watched,
    pub plan: &'p [Injection],
}

/// Returns how many of the first `count` indexes pass `test`, assuming that those come first.
///
/// It tries index 0, or the first few of a long list, and then bisects.
pub(crate) fn leading(count: usize, mut test: impl FnMut(usize) -> Result<bool, Error>) -> Result<usize, Error> {
    let tried_in_order = if count >= LONG_LIST { FIRST_ROUND } else { 1 };
    let mut undecided = 0..count;
    while !undecided.is_empty() {
        let index =
            if undecided.start < tried_in_order { undecided.start } else { undecided.start.midpoint(undecided.end) };
        if test(index)? {
            undecided.start = index + 1;
        } else {
            undecided.end = index;
        }
    }
    Ok(undecided.start)
}

/// Returns the operations of `task` that another task overtakes in the failing run, from where the two `runs` differ.
/// Without a `task`, it takes the first one that has such an operation.
pub(super) fn overtaken<'w>(runs: Runs<'w>, task: Option<u64>) -> Vec<&'w Access> {
    let all = runs.after_parting();
    let first_overtaken_task = || {
        let first = all.iter().take(MAX_CANDIDATES).find(|access| runs.is_overtaken(access))?;
        Some(first.task)
    };
    let Some(task) = task.or_else(first_overtaken_task) else { return Vec::new() };
    let candidates = all.iter().filter(|access| access.task == task).take(MAX_CANDIDATES);
    candidates.filter(|access| runs.is_overtaken(access)).collect()
}

/// Returns the first few tasks with an operation that is overtaken in the failing run.
pub(super) fn overtaken_tasks(runs: Runs<'_>) -> Vec<u64> {
    let mut tasks = Vec::new();
    for access in runs.after_parting().iter().take(MAX_CANDIDATES) {
        if tasks.len() < MAX_TASKS && !tasks.contains(&access.task) && runs.is_overtaken(access) {
            tasks.push(access.task);
        }
    }
    tasks
}

/// Holds up operations of the `passing` run, until it fails like `best`.
pub(super) struct Bisection<'b> {
    pub attempts: &'b Attempts<'b>,
    pub best: &'b Trial,
    /// The operations of `best`.
    pub failing: &'b Watched,
    pub passing: Passing<'b>,
    pub scope: Conflicts,
    /// The length of each hold.
    pub hold_ns: u64,
}

impl Bisection<'_> {
    /// Holds up `task` in the passing run. Returns the pair of operations whose order decides the result.
    ///
    /// Returns `None` if no pair stands up to the checks, or if the budget runs out.
    pub(super) fn find_swap(&self, task: Option<u64>) -> Result<Option<Swap>, Error> {
        // Hold the task later and later, while the test still fails.
        let candidates = overtaken(self.compared_with(self.failing), task);
        let mut latest_failure = None;
        let breaking_count = leading(candidates.len(), |index| {
            let Some(run) = self.failure_with_hold(candidates[index], UNTIL_ALL)? else { return Ok(false) };
            latest_failure = Some(run);
            Ok(true)
        })?;

        // Then find out what must not overtake the operation at which that has ended.
        let mut swap = None;
        for second in self.latest_operations(&candidates[..breaking_count]) {
            // The bisection has already made the failing run for the latest operation. The earlier ones need their own.
            let failure = match latest_failure.take() {
                Some(run) => Some(run),
                None => self.failure_with_hold(second, UNTIL_ALL)?,
            };
            let Some(failure) = failure else { break };
            let overtakers = self.compared_with(&failure).overtakers(second);
            if self.is_preemption() {
                // A preemption can end right after any overtaker. The earliest one that is enough completes the pair.
                if let Some(first) = self.earliest_that_breaks(&overtakers, second)? {
                    let is_chance = self.fails_with_earlier_release(first, second)?;
                    swap = if is_chance { None } else { Some(Swap::Sufficient([first.key, second.key])) };
                    break;
                }
                // No single overtaker is enough. One weaker pair is kept instead, if further runs can check it.
                let wants_necessary_pair = self.can_cross_check() && swap.is_none();
                if !wants_necessary_pair {
                    continue;
                }
            }
            swap = self.swap_with_last_overtaker(&overtakers, second)?;
        }

        // Once the budget is spent, every hold seems to be harmless.
        if swap.is_some() && self.attempts.budget.is_spent(self.best) {
            return Ok(None);
        }
        Ok(swap)
    }

    fn is_preemption(&self) -> bool {
        self.hold_ns == PREEMPTION_NS
    }

    /// Whether further runs can check a pair.
    fn can_cross_check(&self) -> bool {
        self.best.profile.cross_checks && self.scope == Conflicts::OnOneObject
    }

    /// Compares a `failing` run with the passing one.
    fn compared_with<'w>(&'w self, failing: &'w Watched) -> Runs<'w> {
        Runs::new(failing, self.passing.run).with(self.scope)
    }

    /// Repeats the passing run, and holds up `held` until the operation with the number `until` is done. Returns that
    /// run if it has the failure, and `None` if it does not or the budget is spent.
    fn failure_with_hold(&self, held: &Access, until: u64) -> Result<Option<Watched>, Error> {
        if self.attempts.budget.is_spent(self.best) {
            return Ok(None);
        }
        let watch = Watch { hold: held.number, until, duration_ns: self.hold_ns, timers_at: None };
        watching::expecting(self.attempts, self.best, self.passing.plan, watch, Probe::FailsAlike)
    }

    /// Returns the last of the `breaking` operations, at which holding up a task breaks the test, and the cases of a
    /// `select` right before it, latest first. A `select` has an operation for each case, and the last need not be the
    /// one that matters.
    fn latest_operations<'w>(&self, breaking: &[&'w Access]) -> Vec<&'w Access> {
        let Some(last) = breaking.last() else { return Vec::new() };
        let most = if self.is_preemption() && self.scope == Conflicts::OnOneObject { MAX_CASES } else { 1 };
        let latest_first = breaking.iter().copied().rev().take(most);
        latest_first.take_while(|it| it.number == last.number || it.is_case()).collect()
    }

    /// Returns the earliest of the `overtakers` for which `second` must wait so that the test fails.
    fn earliest_that_breaks<'w>(
        &self,
        overtakers: &[&'w Access],
        second: &Access,
    ) -> Result<Option<&'w Access>, Error> {
        let too_early = leading(overtakers.len(), |index| {
            let failure = self.failure_with_hold(second, overtakers[index].number)?;
            Ok(failure.is_none())
        })?;
        Ok(overtakers.get(too_early).copied())
    }

    /// Whether the test also fails if the hold of `second` ends just before `first`. That one may only be the next use
    /// of the object after the operation that matters.
    fn fails_with_earlier_release(&self, first: &Access, second: &Access) -> Result<bool, Error> {
        let has_operations_between = first.number > second.number + 1;
        if !self.can_cross_check() || !has_operations_between {
            return Ok(false);
        }
        let failure = self.failure_with_hold(second, first.number - 1)?;
        Ok(failure.is_some_and(|run| run.has_before(second.key, first.key)))
    }

    /// Pairs `second` with the last of its `overtakers`. This is for a pause, and for a preemption that does not break
    /// the test if it ends right after one of them. Returns `None` if there is no overtaker, or the pair does not matter.
    fn swap_with_last_overtaker(&self, overtakers: &[&Access], second: &Access) -> Result<Option<Swap>, Error> {
        // If holding up the task at its next operation breaks the test too, this operation does not matter.
        let is_later_in_task = |it: &&Access| it.task == second.task && it.number > second.number;
        if let Some(next) = self.passing.run.accesses.iter().find(is_later_in_task)
            && self.failure_with_hold(next, UNTIL_ALL)?.is_some()
        {
            return Ok(None);
        }
        let Some(first) = overtakers.last() else { return Ok(None) };
        let pair = [first.key, second.key];
        if self.is_preemption() {
            return Ok(Some(Swap::Necessary(pair)));
        }
        // The pause is already as short as the failure allows, so an operation in its first half also goes first in a run
        // that passes. That does not hold in a lab, whose pauses are seldom shortened.
        let is_early_in_pause = first.ts < second.ts + self.hold_ns / 2;
        if is_early_in_pause && self.best.profile.cross_checks {
            return Ok(None);
        }
        Ok(Some(Swap::Sufficient(pair)))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_boundary_of_a_long_loop_is_found_in_its_first_round() {
        assert_eq!(super::leading(30_000, |index| Ok(index % 2 == 0)).ok(), Some(1));
    }

    #[test]
    fn bisection_finds_every_boundary() {
        for (count, boundary) in
            (0..20).chain([super::LONG_LIST]).flat_map(|count| (0..=count).map(move |boundary| (count, boundary)))
        {
            assert_eq!(super::leading(count, |index| Ok(index < boundary)).ok(), Some(boundary));
        }
    }
}
