//! Narrows the effect of a deciding preemption or pause to the two operations that it swaps.

pub(super) mod bisection;
mod other_seeds;

use peerscope_explore::Sources;
use peerscope_explore::explain::Effects;
use peerscope_explore::pair::{Access, Conflicts, Runs, Watch, Watched};
use peerscope_explore::plan::{Effect, Injection};
use peerscope_run::Error;

use self::bisection::{Pair, Swap, overtaken, overtaken_tasks};
use super::attempts::Attempts;
use crate::experiment::trial::Trial;
use crate::report::twin::Order;
use crate::schedules;

impl Attempts<'_> {
    /// Compares the failure of `best` with its twin, which has `twin_plan`.
    pub(super) fn find_effects(&self, best: &Trial, twin_plan: &[Injection]) -> Result<Effects, Error> {
        let plan = best.by_arrival();
        let Some(failing) = self.watch(best, &plan, Watch::default(), true)? else { return Ok(Effects::default()) };
        let Some(twin) = self.watch(best, twin_plan, Watch::default(), false)? else { return Ok(Effects::default()) };
        let sources = schedules::sources(self.target.session().source_root());
        let found = Found::default();
        let mut search =
            PairSearch { attempts: self, best, failing: &failing, twin: &twin, twin_plan, sources: &sources, found };

        let runs = search.runs();
        search.found.confirmed = search.describe(runs, runs.with_other_result().map(|(a, b)| [a.key, b.key]));
        if plan.is_empty() {
            search.try_each_task()?;
        }
        for index in (0..plan.len()).rev() {
            search.try_injection(&plan, index)?;
        }
        let Found { confirmed, likely, necessary, indirect, may_end_early } = search.found;
        Ok(Effects {
            is_confirmed: confirmed.is_some(),
            is_necessary: necessary.is_some(),
            order: confirmed.or(likely),
            indirect: necessary.or(indirect),
            may_end_early,
            timers: failing.timers,
        })
    }
}

/// The first order of each kind that a search has found.
#[derive(Default)]
struct Found {
    /// It alone decides the result. That ends the search.
    confirmed: Option<Order>,
    /// It is the first conflict of an async task, which no experiment can hold up.
    likely: Option<Order>,
    /// The failure needs it, but its first task must also get further.
    necessary: Option<Order>,
    /// It decides the result, but its operations are on different objects.
    indirect: Option<Order>,
    /// Whether the test also fails if a hold ends before that failure.
    may_end_early: bool,
}

struct PairSearch<'s> {
    attempts: &'s Attempts<'s>,
    best: &'s Trial,
    failing: &'s Watched,
    twin: &'s Watched,
    twin_plan: &'s [Injection],
    sources: Sources<'s>,
    found: Found,
}

/// A run that passes because it lacks one injection, and the injections that it keeps.
type Passing<'p> = (&'p Watched, &'p [Injection]);

impl<'s> PairSearch<'s> {
    fn runs(&self) -> Runs<'s> {
        Runs::new(self.failing, self.twin)
    }

    /// Returns `None` unless the two `runs` have `pair` in opposite orders.
    fn describe(&self, runs: Runs<'_>, pair: Option<Pair>) -> Option<Order> {
        runs.order(pair?, self.best.outcome.traces.first()?, self.sources)
    }

    /// For a failure without an injection, where nothing says which task is late.
    fn try_each_task(&mut self) -> Result<(), Error> {
        for task in overtaken_tasks(self.runs()) {
            if self.found.confirmed.is_some() {
                break;
            }
            let compared = (self.failing, self.twin, Conflicts::OnOneObject);
            let swap = self.attempts.bisect(self.best, compared, self.twin_plan, Some(task), 0)?;
            self.found.confirmed = self.describe(self.runs(), swap.and_then(Swap::sufficient));
        }
        Ok(())
    }

    /// Looks for the effect of the injection with this `index` in the failure's `plan`.
    fn try_injection(&mut self, plan: &[Injection], index: usize) -> Result<(), Error> {
        if self.found.confirmed.is_some() {
            return Ok(());
        }
        let held = &plan[index];
        let trace = self.best.outcome.traces.first();
        let event = trace.and_then(|trace| Some(trace.event(self.best.fired_in(trace).get(index)?.event)));
        let task = event.and_then(|event| self.failing.task_of(event));
        let mut late = event.map(|event| self.failing.held_with(event)).unwrap_or_default();
        let may_be_indirect = held.is_preemption() && self.best.profile.cross_checks;
        // The task that is held up may only have to wake the one that must not be late.
        if may_be_indirect {
            for other in self.failing.failed_task.into_iter().chain(overtaken_tasks(self.runs())).map(Some) {
                late.extend(Some(other).filter(|other| !late.contains(other)));
            }
        }
        // A watch rule cannot hold up an async task.
        let is_async = matches!(held.effect, Effect::PreemptTask { .. } | Effect::PauseTask);
        let rest = [&plan[..index], &plan[index + 1..]].concat();
        let needs_own_twin = !is_async && !rest.is_empty();
        let own_twin =
            if needs_own_twin { self.attempts.watch(self.best, &rest, Watch::default(), false)? } else { None };
        if let Some(passing) = own_twin.as_ref().or((!is_async && rest.is_empty()).then_some(self.twin)) {
            for task in late {
                self.try_one_object((passing, &rest), task, held.rule.duration_ns)?;
            }
            if may_be_indirect {
                self.try_any_objects((passing, &rest), task)?;
            }
        }
        if held.is_preemption() && is_async && self.found.likely.is_none() {
            self.found.likely = self.first_conflict(task);
        }
        Ok(())
    }

    /// Holds up `task` in the passing run.
    fn try_one_object(&mut self, (passing, rest): Passing<'_>, task: Option<u64>, hold_ns: u64) -> Result<(), Error> {
        if self.found.confirmed.is_some() {
            return Ok(());
        }
        let attempts = self.attempts;
        let swap = attempts.bisect(self.best, (self.failing, passing, Conflicts::OnOneObject), rest, task, hold_ns)?;
        // This hold can be a second way to break the test, which the failing run does not depend on. Or several tasks
        // have overtaken the one that is held there, and each is enough.
        if let Some(Swap::Sufficient(pair) | Swap::Necessary(pair)) = swap
            && hold_ns == 0
            && self.best.profile.cross_checks
            && attempts.fails_in_other_order(self.best, self.failing, pair)?
        {
            return Ok(());
        }
        if let (Some(Swap::Necessary(pair)), None) = (swap, &self.found.necessary) {
            let pair = Some(pair).filter(|pair| self.failing.goes_on(*pair));
            // With both sides at one line, it would only say where the task is held up.
            self.found.necessary = self.describe(self.runs(), pair).filter(Order::has_two_lines);
        }
        let pair = swap.and_then(Swap::sufficient);
        self.found.confirmed = self.describe(self.runs(), pair);
        // A `select` can still take another case.
        let is_case = |key| passing.get(key).or(self.failing.get(key)).is_some_and(Access::is_case);
        if let Some(pair) = pair.filter(|pair| self.found.confirmed.is_some() && !pair.iter().copied().any(is_case))
            && hold_ns == 0
            && rest.is_empty()
            && self.best.profile.cross_checks
            && attempts.passes_elsewhere(self.best, pair)?
        {
            self.found.confirmed = None;
        }
        Ok(())
    }

    fn try_any_objects(&mut self, (passing, rest): Passing<'_>, task: Option<u64>) -> Result<(), Error> {
        let Found { confirmed: None, necessary: None, indirect: None, .. } = self.found else {
            return Ok(());
        };
        let failing = self.failing;
        let swap = self.attempts.bisect(self.best, (failing, passing, Conflicts::Anywhere), rest, task, 0)?;
        let pair = swap.and_then(Swap::sufficient);
        self.found.may_end_early |= pair.is_some();
        // All other tasks go on too. An unrecorded operation of the one that fails is the likeliest to matter.
        let pair = pair.filter(|pair| failing.failed_task.is_none() || failing.involves_failed_task(passing, *pair));
        self.found.indirect =
            self.describe(self.runs().with(Conflicts::Anywhere), pair.filter(|pair| failing.goes_on(*pair)));
        Ok(())
    }

    fn first_conflict(&self, task: Option<u64>) -> Option<Order> {
        let runs = self.runs();
        let pair_of = |second: &Access| {
            Some([runs.overtakers(second).into_iter().find(|it| !it.is_bookkeeping())?.key, second.key])
        };
        self.describe(runs, overtaken(runs, task).into_iter().filter(|it| !it.is_bookkeeping()).find_map(pair_of))
    }
}
