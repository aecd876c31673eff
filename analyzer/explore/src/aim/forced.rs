//! The plans that force the deciding choice of a known failure on a new version, instead of leaving it to chance.

use std::collections::BTreeSet;

use super::{Aim, Entry, Seen};
use crate::choices::{self, Choice};
use crate::order::{self, at_every_point, turns};
use crate::plan::{Effect, Injection, Point, Rule};
use crate::steering::Random;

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
    pub(crate) fn needs_time(&self) -> bool {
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
    pub(crate) fn is_near(&self, line: &str) -> bool {
        self.nearby.contains_key(line) || self.entries.iter().any(|entry| entry.lines.iter().any(|it| it == line))
    }
}
