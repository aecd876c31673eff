//! Builds the lock-order graph of a trace and finds its cycles, which are the candidates for a predicted deadlock.
//!
//! All requests for the same lock, made while holding the same other locks, form one [`Pattern`], whichever task makes
//! them. A cycle is a sequence of patterns in which each requests a lock that the next holds, and the last requests one
//! that the first holds. A cycle is discarded if two of its patterns hold a common lock in conflicting modes (a *gate
//! lock*), because they can then never be active together.

use std::collections::BTreeMap;

use peerscope_trace::model::{Dense, EventId, Grouped, LineId, LockId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::detect::gaps::inferred;
use crate::facts::{Facts, Hold, Mode};

/// A lock, with the mode in which it is held or requested.
type InMode = (LockId, Mode);

/// The requests for one lock that were made while holding the same other locks.
#[derive(Debug)]
pub(crate) struct Pattern {
    /// The requested lock.
    pub(crate) wants: InMode,
    /// The locks already held, sorted.
    pub(crate) has: Vec<InMode>,
    /// The requests of each task, in order.
    pub(crate) requests: BTreeMap<LineId, Vec<EventId>>,
}

impl Pattern {
    /// One of its requests.
    pub(crate) fn example(&self) -> EventId {
        self.requests.values().flatten().next().copied().unwrap_or(EventId(0))
    }
}

/// The nested lock acquisitions of a trace.
#[derive(Debug, Default)]
pub(crate) struct LockOrders<'t> {
    /// By source line: the locks, sorted, that are requested there while another is held, or held meanwhile.
    pub(crate) locks_at: FxHashMap<&'t str, Vec<LockId>>,
    /// The patterns that may be part of a cycle.
    pub(crate) patterns: Vec<Pattern>,
    /// Whether some requests come from async tasks. It is unknown which of those can run in parallel.
    pub(crate) are_async: bool,
    /// Whether requests were left out because of [`DEEP_BUDGET`].
    pub(crate) is_too_deep: bool,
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

/// The maximum number of patterns in a cycle.
const LONGEST: usize = 64;

/// A request is deep if its task holds more locks than this.
const DEEP: usize = 64;

/// The total number of held locks in the patterns of deep requests. Their size is quadratic in the nesting depth.
const DEEP_BUDGET: usize = 1 << 20;

/// The other holds of the task when it acquires `hold`, innermost first.
pub(super) fn outer<'f>(facts: &'f Facts<'_>, hold: Hold) -> impl Iterator<Item = Hold> + 'f {
    let held = hold.line.into_iter().flat_map(move |line| facts.holds().held_by_line_at(line, hold.acquire));
    held.filter(move |other| other.acquire != hold.acquire)
}

/// Each hold that begins inside another of the same task, with the innermost lock held at that point.
pub(super) fn nested<'f>(facts: &'f Facts<'_>) -> impl Iterator<Item = (Hold, LockId)> + 'f {
    // By line: the latest end of its holds so far, and the end and lock of its last hold.
    let mut lines = vec![(0, 0, LockId::from_index(0)); facts.trace().line_count()];
    facts.holds().all().filter_map(move |hold| {
        let line = &mut lines[hold.line?.index()];
        let (latest_end, last_end, last_lock) = *line;
        let end = hold.lost.or(hold.release).map_or(u32::MAX, |end| end.0);
        *line = (latest_end.max(end), end, hold.lock);
        if latest_end <= hold.acquire.0 {
            return None;
        }
        Some((hold, if last_end > hold.acquire.0 { last_lock } else { outer(facts, hold).next()?.lock }))
    })
}

/// By lock: whether it is on a cycle of `edges` or on a path between two. Repeatedly removes sources, then sinks.
fn cyclic(locks: usize, edges: &FxHashSet<[LockId; 2]>) -> Vec<bool> {
    let mut kept = vec![true; locks];
    for (from, to) in [(0, 1), (1, 0)] {
        let successors = Grouped::new(locks, || edges.iter().map(|edge| (edge[from].index(), edge[to])));
        let mut degrees = vec![0_u32; locks];
        edges.iter().for_each(|edge| degrees[edge[to].index()] += 1);
        let mut removable: Vec<usize> = (0..locks).filter(|lock| degrees[*lock] == 0).collect();
        while let Some(lock) = removable.pop() {
            kept[lock] = false;
            for next in successors.of(lock).iter().map(|next| next.index()) {
                degrees[next] -= 1;
                removable.extend((degrees[next] == 0).then_some(next));
            }
        }
    }
    kept
}

impl<'t> LockOrders<'t> {
    /// Collects the nested lock requests that could be part of a deadlock.
    pub(crate) fn new(facts: &Facts<'t>) -> Self {
        let (trace, mut orders) = (facts.trace(), LockOrders::default());
        let is_async = |hold: &Hold| hold.task.is_some_and(|task| facts.coverage().is_polled(task));
        // An edge from the innermost held lock is enough: the outer ones already have a path to it.
        let mut edges = FxHashSet::default();
        for (hold, inner) in nested(facts).filter(|(hold, inner)| hold.lock != *inner) {
            edges.insert([inner, hold.lock]);
            if !orders.are_async && is_async(&hold) && !hold.gives_up(trace) {
                let is_reentry = outer(facts, hold).any(|other| other.lock == hold.lock);
                // The gap of a trace with inferred locks already mentions async tasks.
                orders.are_async = !is_reentry && !inferred::is_inferred(trace.event(hold.acquire));
            }
        }
        let is_cyclic = cyclic(trace.locks().len(), &edges);
        if is_cyclic.contains(&true) {
            let requests = nested(facts).map(|(hold, _)| hold).filter(|hold| !is_async(hold) && !hold.gives_up(trace));
            orders.add_patterns(facts, requests, &is_cyclic);
            orders.drop_ends(is_cyclic.len());
        }
        orders
    }

    /// Takes patterns that come from no single trace. Each has one task, and their locks are below `locks`.
    pub(super) fn of_patterns(patterns: Vec<Pattern>, locks: usize) -> Self {
        let mut orders = LockOrders { patterns, ..LockOrders::default() };
        orders.drop_ends(locks);
        orders
    }

    /// As [`LockOrders::cycles`], but a cycle lists the index of each pattern's first task.
    pub(super) fn cycles_by_task(&self, work: usize) -> (Vec<Vec<usize>>, bool) {
        let (cycles, is_whole) = self.cycles(work);
        let task = |place: &usize| self.patterns[*place].requests.keys().next().map(|line| line.index());
        (cycles.iter().map(|cycle| cycle.iter().filter_map(task).collect()).collect(), is_whole)
    }

    fn add_patterns(&mut self, facts: &Facts<'t>, requests: impl Iterator<Item = Hold>, is_cyclic: &[bool]) {
        let mut known: FxHashMap<(InMode, Vec<InMode>), usize> = FxHashMap::default();
        let mut budget = DEEP_BUDGET;
        for hold in requests {
            let Some(line) = hold.line else { continue };
            let (at, wants) = (hold.wait.unwrap_or(hold.acquire), (hold.lock, hold.mode));
            let limit = DEEP + if is_cyclic[hold.lock.index()] { budget } else { 0 };
            let held = outer(facts, hold).take(limit + 1);
            let mut has: Vec<_> = held.map(|other| (other.lock, facts.holds().mode_at(&other, at))).collect();
            if has.iter().any(|(lock, _)| *lock == hold.lock) {
                continue;
            }
            if has.len() > limit {
                self.is_too_deep |= is_cyclic[hold.lock.index()];
                budget -= limit - DEEP;
                continue;
            }
            has.sort_by_key(|(lock, _)| *lock);
            let place = *known.entry((wants, has)).or_insert_with_key(|(_, has)| {
                budget -= has.len().saturating_sub(DEEP);
                self.patterns.push(Pattern { wants, has: has.clone(), requests: BTreeMap::new() });
                self.patterns.len() - 1
            });
            self.patterns[place].requests.entry(line).or_default().push(at);
        }
        for pattern in &self.patterns {
            let Some(src) = facts.trace().event(pattern.example()).src() else { continue };
            self.locks_at.entry(src).or_default().extend(pattern.has.iter().chain([&pattern.wants]).map(|it| it.0));
        }
        for locks in self.locks_at.values_mut() {
            locks.sort();
            locks.dedup();
        }
    }

    /// Drops the patterns that cannot be part of a cycle.
    fn drop_ends(&mut self, locks: usize) {
        let edges = self.patterns.iter().flat_map(|it| it.has.iter().map(|(lock, _)| [*lock, it.wants.0]));
        let kept = cyclic(locks, &edges.collect());
        self.patterns.retain(|it| kept[it.wants.0.index()] && it.has.iter().any(|(lock, _)| kept[lock.index()]));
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

    /// Finds the cycles of exactly `length` patterns that begin with `path`. `having` lists the patterns that hold each
    /// lock, sorted by the lock that they want.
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

    /// Whether a gate lock keeps the two patterns from being active at the same time.
    fn are_apart(&self, one: usize, other: usize) -> bool {
        let [one, other] = [one, other].map(|place| &self.patterns[place].has);
        one.iter().any(|(lock, mode)| other.iter().any(|(gate, held)| gate == lock && !held.goes_with(*mode)))
    }
}
