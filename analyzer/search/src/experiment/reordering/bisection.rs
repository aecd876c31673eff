//! Finds the pair of operations that decides a result, by bisection.
//!
//! A task is held up later and later, for as long as the test still fails. That gives the operation which must not be
//! late. It is then released earlier and earlier, which gives the operation that must not overtake it.

use peerscope_explore::pair::{Access, Conflicts, Runs, Watch, Watched};
use peerscope_explore::plan::Injection;
use peerscope_run::Error;

use crate::experiment::attempts::{Attempts, Probe};
use crate::experiment::trial::{Setup, Trial};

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
    pub(super) fn sufficient(self) -> Option<Pair> {
        if let Swap::Sufficient(pair) = self { Some(pair) } else { None }
    }
}

/// Returns how many of the first `count` indexes pass `test`, assuming that those come first. Index 0 is tried first.
pub fn leading(count: usize, mut test: impl FnMut(usize) -> Result<bool, Error>) -> Result<usize, Error> {
    let mut open = 0..count;
    let in_order = if count >= LONG_LIST { FIRST_ROUND } else { 1 };
    while !open.is_empty() {
        let index = if open.start < in_order { open.start } else { open.start.midpoint(open.end) };
        if test(index)? { open.start = index + 1 } else { open.end = index }
    }
    Ok(open.start)
}

/// Returns the operations of `task` that are overtaken in the failing run. By default it is the first task with one.
pub(super) fn overtaken<'w>(runs: Runs<'w>, task: Option<u64>) -> Vec<&'w Access> {
    let is_overtaken = |access: &&Access| runs.is_overtaken(access);
    let all = runs.after_parting().iter();
    let task = task.or_else(|| Some(all.clone().take(MAX_CANDIDATES).find(is_overtaken)?.task));
    all.filter(|access| Some(access.task) == task).take(MAX_CANDIDATES).filter(is_overtaken).collect()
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

impl Attempts<'_> {
    /// Holds up `task` in the `passing` run, which has `plan`. Returns the pair whose order decides the result.
    pub(super) fn bisect(
        &self,
        best: &Trial,
        (failing, passing, scope): (&Watched, &Watched, Conflicts),
        plan: &[Injection],
        task: Option<u64>,
        duration_ns: u64,
    ) -> Result<Option<Swap>, Error> {
        let cross_checks = best.profile.cross_checks;
        let fails = |hold, until| match self.is_spent(best) {
            true => Ok(None),
            false => self.watch(best, plan, Watch { hold, until, duration_ns, timers_at: None }, true),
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
                    // It may only be the next use of that object after the operation that matters.
                    let may_be_later =
                        scope == Conflicts::OnOneObject && cross_checks && first.number > second.number + 1;
                    let sooner = may_be_later.then(|| fails(second.number, first.number - 1)).transpose()?.flatten();
                    let is_chance = sooner.is_some_and(|run| run.has_before(second.key, first.key));
                    swap = (!is_chance).then_some(Swap::Sufficient([first.key, second.key]));
                    break;
                } else if !cross_checks || swap.is_some() || scope == Conflicts::Anywhere {
                    continue;
                }
            }
            // If the hold also works later, this operation does not matter.
            let next = passing.accesses.iter().find(|it| it.task == second.task && it.number > second.number);
            let works_later = next.map(|next| fails(next.number, 0)).transpose()?.flatten().is_some();
            // The pause is already at its margin. An operation early in it also goes first in a run that passes.
            // A lab's margins are seldom measured.
            let needs_hold =
                |first: &&&Access| duration_ns == 0 || !cross_checks || first.ts >= second.ts + duration_ns / 2;
            let pair = overtakers.last().filter(needs_hold).filter(|_| !works_later).map(|it| [it.key, second.key]);
            swap = pair.map(if duration_ns == 0 { Swap::Necessary } else { Swap::Sufficient });
        }
        Ok(swap.filter(|_| !self.is_spent(best)))
    }

    /// Whether the `failing` run also fails if its first operation of this pair waits for the second one.
    pub(super) fn fails_in_other_order(
        &self,
        best: &Trial,
        failing: &Watched,
        [first, second]: Pair,
    ) -> Result<bool, Error> {
        let Some(hold) = failing.get(first).filter(|it| it.can_wait()).map(|it| it.number) else { return Ok(false) };
        let plan = best.by_arrival();
        let longest = Watch { hold, ..Watch::default() };
        let Some((longest, result)) = self.watch_in(best, (&best.setup, &plan), longest)? else { return Ok(false) };
        // A crash can end the run before either operation.
        let Some(until) = longest.get(second).map(|it| it.number) else {
            return Ok(result == Probe::FailsAlike && longest.get(first).is_none());
        };
        let swapped = self.watch(best, &plan, Watch { hold, until, ..Watch::default() }, true)?;
        Ok(swapped.is_some_and(|run| run.has_before(second, first)))
    }

    /// Runs `plan` under a watch rule. Returns what that has recorded, if the run fails alike or passes as expected.
    pub fn watch(&self, best: &Trial, plan: &[Injection], watch: Watch, fails: bool) -> Result<Option<Watched>, Error> {
        let expected = if fails { Probe::FailsAlike } else { Probe::Passes };
        Ok(self.watch_in(best, (&best.setup, plan), watch)?.filter(|it| it.1 == expected).map(|it| it.0))
    }

    /// The same for any setup and any result.
    pub(crate) fn watch_in(
        &self,
        best: &Trial,
        (setup, plan): (&Setup, &[Injection]),
        watch: Watch,
    ) -> Result<Option<(Watched, Probe)>, Error> {
        let Some(trial) = self.observe(&Setup { watch: Some(watch), ..setup.clone() }, plan)? else { return Ok(None) };
        let [trace] = &trial.outcome.traces[..] else { return Ok(None) };
        let result = match trial.cause() == best.cause() {
            true => Probe::FailsAlike,
            false if trial.has_passed() => Probe::Passes,
            false => Probe::Unknown,
        };
        Ok(Some((Watched::read(trace), result)))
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
