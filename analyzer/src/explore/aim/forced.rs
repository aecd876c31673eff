//! The plans that force the deciding choice of a known failure on a new version, instead of leaving it to chance.

use std::collections::BTreeSet;

use super::{Aim, Entry, Seen};
use crate::explore::choices::{self, Choice};
use crate::explore::order::{self, at_every_point, turns};
use crate::explore::plan::{Effect, Injection, Point, Rule};
use crate::explore::steering::Random;

/// No test waits for five minutes.
#[cfg(feature = "cli")]
const FOREVER_NS: u64 = 300_000_000_000;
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

    /// Whether a pause or a delay is among the injections that the failure needs.
    pub(in crate::explore) fn needs_time(&self) -> bool {
        self.entries.iter().any(|entry| entry.injection.takes_time())
    }

    /// Some directed runs force the choice of the failure at every arrival, so that a bounded retry loses every round.
    pub(super) fn forced(&self, random: &mut Random, seen: &Seen) -> Option<Vec<Injection>> {
        let (way, pause_ns) = (random.below(12), self.pause_ns?);
        // A failure that needs a delay has no order to force.
        (!self.needs_time()).then_some(())?;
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
        Some(match way {
            0 => lines.iter().flat_map(|at| at_every_point(&rule(at), Effect::Preempt { rank: None })).collect(),
            1 => turns(line, ARRIVALS_IN_TURNS),
            // The task that has lost every round then races in what it does instead.
            5 | 6 => {
                let nth = Some(1 + random.below(3));
                let last = |at: &&String| at_every_point(&Rule { nth, ..rule(at) }, order::LAST);
                let others = lines.iter().filter(|at| **at != line).flat_map(last);
                turns(line, ARRIVALS_IN_TURNS).into_iter().chain(others).collect()
            }
            2 => at_every_point(&rule(line), order::LAST),
            3 | 4 if pause_ns > 0 => self.pause(line, pause_ns, nth),
            _ => return None,
        })
    }

    /// Whether a hold at `line` could bring the failure back: it has taken part, or is in a function that did or has changed.
    #[cfg(feature = "cli")]
    pub(in crate::explore) fn is_near(&self, line: &str) -> bool {
        self.nearby.contains_key(line) || self.entries.iter().any(|entry| entry.lines.iter().any(|it| it == line))
    }

    /// How long to hold up a task, in ns. These outlast each wait that the change has added, and any loop of such waits.
    #[cfg(feature = "cli")]
    pub(crate) fn lengths_of_holds(&self, seen: &Seen) -> BTreeSet<u64> {
        use crate::explore::schedule::{MAX_DELAY_NS, MAX_PAUSE_NS};
        let longest_waits =
            BTreeSet::from_iter(self.added_waits(seen).into_iter().map(|(_, ns)| *ns)).into_iter().rev();
        let own = longest_waits.take(2).map(|ns| ns.saturating_mul(2).clamp(1, MAX_PAUSE_NS));
        let limit = if self.is_scenario() { crate::explore::scenario::LONGEST_HOLD_NS } else { MAX_PAUSE_NS };
        own.chain([0, 1_000_000_000, 60_000_000_000, MAX_DELAY_NS, MAX_PAUSE_NS]).map(|ns| ns.min(limit)).collect()
    }

    #[cfg(feature = "cli")]
    fn is_scenario(&self) -> bool {
        self.entries.iter().any(|entry| entry.injection.is_step())
    }

    /// Stops the task that was late in the failure, for longer than any test waits. Returns its line too.
    #[cfg(feature = "cli")]
    pub(crate) fn holding(&self) -> Option<(String, Vec<Injection>)> {
        let late = self
            .exact()
            .into_iter()
            .find(|it| it.is_preemption() || matches!(it.effect, Effect::Pause | Effect::PauseTask | Effect::Delay))?;
        let at = late.rule.at?;
        let plan = self.pause(&at, FOREVER_NS, late.rule.nth.unwrap_or(1));
        Some((at, plan))
    }
}
