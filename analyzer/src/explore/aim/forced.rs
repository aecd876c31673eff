//! The plans that force the deciding choice of a known failure on a new version, instead of leaving it to chance.

use std::collections::BTreeSet;

use super::{Aim, Entry, Seen};
use crate::explore::choices::{self, Choice};
use crate::explore::order::{self, at_every_point};
use crate::explore::plan::{Effect, Injection, Point, Rule};
use crate::explore::steering::Random;

/// A wait can be in a loop, so the longest pause outlasts it this many times. No test waits for five minutes,
/// and `go test` gives up after ten.
const WAITS_OUTLASTED: u64 = 1000;
const MAX_PAUSE_NS: u64 = 300_000_000_000;
/// This is enough for a few tasks to use up a few retries.
const ARRIVALS_IN_TURNS: u64 = 60;

fn rule(at: &str) -> Rule {
    Rule { at: Some(at.into()), point: Point::Sync, ..Rule::default() }
}

impl Aim {
    /// If the failure has held up an async task, this does too. Pausing its thread would pause the other tasks.
    fn pause(&self, at: &str, duration_ns: u64, nth: u64) -> Vec<Injection> {
        let is_async = |it: &Entry| matches!(it.injection.effect, Effect::PreemptTask { .. } | Effect::PauseTask);
        let effect = if self.entries.iter().any(is_async) { Effect::PauseTask } else { Effect::Pause };
        vec![Injection { rule: Rule { duration_ns, nth: Some(nth), ..rule(at) }, effect }]
    }

    /// Some directed runs force the choice of the failure at every arrival, so that a bounded retry loses every round.
    /// Others hold up one arrival for so long that any wait which the change has added runs out.
    pub(super) fn forced(&self, random: &mut Random, seen: &Seen) -> Option<Vec<Injection>> {
        let (way, pause_ns) = (random.below(12), self.pause_ns?);
        // A failure that needs a delay has no order to force.
        self.entries.iter().all(|entry| !entry.injection.takes_time()).then_some(())?;
        let named = self.entries.iter().filter(|entry| entry.injection.rule.at.is_some());
        // Random draws keep their odds.
        let value = named.clone().find_map(|entry| match entry.injection.effect {
            Effect::Choose { kind: kind @ (Choice::Select | Choice::MapOrder), .. } => Some(kind),
            _ => None,
        });
        if let Some(kind) = value.filter(|_| way < 3) {
            return Some(vec![choices::stubborn(kind, random.below(u64::MAX))]);
        }
        let lines = seen.among(BTreeSet::from_iter(named.flat_map(|entry| &entry.lines).chain(&self.added)));
        let (line, nth) = (*random.pick(&lines)?, 1 + random.below(2) * random.below(4));
        // A rank that grows with each arrival makes the tasks take turns.
        let turn = |nth| at_every_point(&Rule { nth: Some(nth), ..rule(line) }, Effect::Preempt { rank: Some(nth) });
        Some(match way {
            0 => lines.iter().flat_map(|at| at_every_point(&rule(at), Effect::Preempt { rank: None })).collect(),
            1 => (1..=ARRIVALS_IN_TURNS).flat_map(turn).collect(),
            // The task that has lost every round then races in what it does instead.
            5 | 6 => {
                let nth = Some(1 + random.below(3));
                let last = |at: &&String| at_every_point(&Rule { nth, ..rule(at) }, order::LAST);
                let others = lines.iter().filter(|at| **at != line).flat_map(last);
                (1..=ARRIVALS_IN_TURNS).flat_map(turn).chain(others).collect()
            }
            2 => at_every_point(&rule(line), order::LAST),
            3 if pause_ns > 0 => self.pause(line, pause_ns, nth),
            4 => {
                let unknown = self.adds_clock(seen).then_some(MAX_PAUSE_NS);
                let wait_ns = random.pick(&self.added_waits(seen)).map(|(_, ns)| **ns).or(unknown)?;
                self.pause(line, wait_ns.saturating_mul(WAITS_OUTLASTED).clamp(1, MAX_PAUSE_NS), nth)
            }
            _ => return None,
        })
    }

    /// Stops the task that was late in the failure, for longer than any test waits. Returns its line too.
    #[cfg(feature = "cli")]
    pub(crate) fn holding(&self) -> Option<(String, Vec<Injection>)> {
        let late = self
            .exact()
            .into_iter()
            .find(|it| it.is_preemption() || matches!(it.effect, Effect::Pause | Effect::PauseTask | Effect::Delay))?;
        let at = late.rule.at?;
        let plan = self.pause(&at, MAX_PAUSE_NS, late.rule.nth.unwrap_or(1));
        Some((at, plan))
    }
}
