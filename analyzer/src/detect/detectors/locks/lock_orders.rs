//! In which order tasks take locks that they have at the same time, and the circles which that makes.
//!
//! Requests for the same lock with the same locks in hand are one [`Pattern`], whoever makes them and how often. A circle is a row of
//! patterns of which each wants a lock that the next has, and the last one that the first has. It is none if two of them have
//! a lock in common that they cannot have at once (a *gate*): they never come there together.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use peerscope_format::vocabulary::Kind;

use crate::facts::{Facts, Hold, Mode};
use crate::model::{Dense, EventId, LineId, LockId, TaskId};

/// A lock, and how a task has it or wants it.
type InMode = (LockId, Mode);

/// Requests for a lock by tasks that have others already.
#[derive(Debug)]
pub(crate) struct Pattern {
    /// What is wanted.
    pub(crate) wants: InMode,
    /// What the task has, by lock.
    pub(crate) has: Vec<InMode>,
    /// By line: the events by which it was asked for, in their order.
    pub(crate) requests: BTreeMap<LineId, Vec<EventId>>,
}

impl Pattern {
    /// One of its requests.
    pub(crate) fn example(&self) -> EventId {
        self.requests.values().flatten().next().copied().unwrap_or(EventId(0))
    }
}

/// What tasks ask for while they have something.
#[derive(Debug, Default)]
pub(crate) struct LockOrders<'t> {
    /// By source line: the locks, sorted, that are requested there while another is held, or held meanwhile.
    pub(crate) locks_at: FxHashMap<&'t str, Vec<LockId>>,
    /// Those that may be part of a circle.
    pub(crate) patterns: Vec<Pattern>,
    /// Some of the requests are those of async tasks: which of them can run at once, is unknown.
    pub(crate) are_async: bool,
}

/// The state of the search for cycles, which tries one length after the other.
#[derive(Default)]
struct CycleSearch {
    cycles: Vec<Vec<usize>>,
    /// The steps that are left.
    work: usize,
    /// Whether any path came within one pattern of the current length.
    may_be_longer: bool,
}

/// Patterns that a circle has at most.
const LONGEST: usize = 64;

impl<'t> LockOrders<'t> {
    /// Finds the requests that could have hung.
    pub(crate) fn new(facts: &Facts<'t>) -> Self {
        let polls = 1_u128 << Kind::TaskPoll as u32;
        let seen = facts.trace().seen().filter(|(_, seen)| seen.kinds & polls != 0);
        let polled: FxHashSet<TaskId> = seen.filter_map(|(scope, _)| scope.task).collect();
        let mut orders = LockOrders::default();
        let mut known: FxHashMap<(InMode, Vec<InMode>), usize> = FxHashMap::default();
        let mut held: Vec<Vec<Hold>> = vec![Vec::new(); facts.trace().line_count()];
        for hold in facts.holds().all() {
            let Some(line) = hold.line else { continue };
            let at = hold.wait.unwrap_or(hold.acquire);
            let held = &mut held[line.index()];
            held.retain(|other| other.covers(hold.acquire));
            let mut has: Vec<_> = held.iter().map(|other| (other.lock, facts.holds().mode_at(other, at))).collect();
            held.push(hold);
            if has.is_empty() || has.iter().any(|(lock, _)| *lock == hold.lock) || hold.gives_up(facts.trace()) {
                continue;
            }
            if hold.task.is_some_and(|task| polled.contains(&task)) {
                orders.are_async = true;
                continue;
            }
            has.sort_by_key(|(lock, _)| *lock);
            let place = *known.entry(((hold.lock, hold.mode), has.clone())).or_insert_with(|| {
                orders.patterns.push(Pattern { wants: (hold.lock, hold.mode), has, requests: BTreeMap::new() });
                orders.patterns.len() - 1
            });
            orders.patterns[place].requests.entry(line).or_default().push(at);
        }
        for pattern in &orders.patterns {
            let Some(src) = facts.trace().event(pattern.example()).src() else { continue };
            orders.locks_at.entry(src).or_default().extend(pattern.has.iter().chain([&pattern.wants]).map(|it| it.0));
        }
        for locks in orders.locks_at.values_mut() {
            locks.sort_unstable();
            locks.dedup();
        }
        orders.drop_ends();
        orders
    }

    /// Drops the patterns that no circle can have: those that want a lock with which nobody wants another, or have only locks for which
    /// nobody asks so.
    fn drop_ends(&mut self) {
        loop {
            let before = self.patterns.len();
            let had: FxHashSet<LockId> = self.patterns.iter().flat_map(|it| &it.has).map(|(lock, _)| *lock).collect();
            let wanted: FxHashSet<LockId> = self.patterns.iter().map(|pattern| pattern.wants.0).collect();
            self.patterns
                .retain(|it| had.contains(&it.wants.0) && it.has.iter().any(|(lock, _)| wanted.contains(lock)));
            if self.patterns.len() == before {
                return;
            }
        }
    }

    /// The cycles that `work` steps find, shortest first, and whether these are all. A cycle lists indexes into
    /// [`LockOrders::patterns`], beginning with the least.
    pub(crate) fn cycles(&self, work: usize) -> (Vec<Vec<usize>>, bool) {
        let mut search = CycleSearch { work, ..CycleSearch::default() };
        let mut having: FxHashMap<LockId, Vec<usize>> = FxHashMap::default();
        for (place, pattern) in self.patterns.iter().enumerate() {
            pattern.has.iter().for_each(|(lock, _)| having.entry(*lock).or_default().push(place));
        }
        having.values_mut().for_each(|places| places.sort_by_key(|place| self.patterns[*place].wants.0));
        // Each pattern of a cycle needs a task of its own.
        let tasks: FxHashSet<&LineId> = self.patterns.iter().flat_map(|pattern| pattern.requests.keys()).collect();
        for length in 2..=tasks.len().min(LONGEST) {
            search.may_be_longer = false;
            for first in 0..self.patterns.len() {
                self.extend(&having, &mut vec![first], length, &mut search);
            }
            if search.work == 0 || !search.may_be_longer {
                return (search.cycles, search.work > 0);
            }
        }
        (search.cycles, tasks.len() <= LONGEST)
    }

    /// Finds the cycles of exactly `length` patterns that begin with `path`. `having` lists the patterns that hold each lock, sorted
    /// by the lock that they want.
    fn extend(
        &self,
        having: &FxHashMap<LockId, Vec<usize>>,
        path: &mut Vec<usize>,
        length: usize,
        search: &mut CycleSearch,
    ) {
        let (first, last) = (path[0], path[path.len() - 1]);
        if path.len() == length {
            return search.cycles.extend(self.blocks(first, last).then(|| path.clone()));
        }
        let holders = having.get(&self.patterns[last].wants.0).map_or(&[][..], |places| places);
        let mut candidates = vec![holders];
        if path.len() + 1 == length {
            // The last pattern must want a lock that the first holds: look those up.
            search.may_be_longer = true;
            let wanting = |(lock, _): &InMode| {
                let rest = &holders[holders.partition_point(|place| self.patterns[*place].wants.0 < *lock)..];
                &rest[..rest.partition_point(|place| self.patterns[*place].wants.0 == *lock)]
            };
            candidates = self.patterns[first].has.iter().map(wanting).collect();
        }
        for &next in candidates.into_iter().flatten() {
            search.work = search.work.saturating_sub(1 + path.len() / 8);
            if search.work == 0 {
                return;
            }
            let fits = |other: &usize| *other != next && !self.are_apart(*other, next);
            if next > first && self.blocks(next, last) && path.iter().all(fits) {
                path.push(next);
                self.extend(having, path, length, search);
                path.pop();
            }
        }
    }

    /// Whether `holder` holds the lock that `waiter` wants, in a mode that excludes it.
    fn blocks(&self, holder: usize, waiter: usize) -> bool {
        let (lock, mode) = self.patterns[waiter].wants;
        self.patterns[holder].has.iter().any(|(other, held)| *other == lock && !held.goes_with(mode))
    }

    /// Whether a lock that both have keeps them from being there at once.
    fn are_apart(&self, one: usize, other: usize) -> bool {
        let [one, other] = [one, other].map(|place| &self.patterns[place].has);
        one.iter().any(|(lock, mode)| other.iter().any(|(gate, held)| gate == lock && !held.goes_with(*mode)))
    }
}
