//! Shared code for the detectors that report a lock held across a slow operation, such as a sleep, an RPC or an
//! `.await`.
//!
//! It finds the exclusive locks held during the operation, and groups the cases by source location. It also measures
//! how long other tasks waited for the lock meanwhile.

use std::collections::BTreeMap;

use peerscope_trace::model::{EventId, LockId, TaskId};
use peerscope_trace::text::duration;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::facts::{Facts, Hold, Mode, Wait, WaitOn};
use crate::finding::{Finding, Object};

/// An operation throughout which a task held a lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kept<T> {
    /// The hold.
    pub(crate) hold: Hold,
    pub(crate) begin: EventId,
    /// The end of the operation, or `None` if the trace ends first.
    pub(crate) end: Option<EventId>,
    /// Details that are specific to the detector.
    pub(crate) what: T,
    /// The tasks that waited for the lock during the operation. [`by_place`] fills this in.
    pub(crate) queue: Queue,
}

/// Summarizes the tasks that waited for a lock during part of a hold.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Queue {
    /// The number of waiting tasks.
    pub(crate) tasks: usize,
    /// Whether one of them never acquired the lock.
    pub(crate) blocks: bool,
    /// The longest wait, and the length of its overlap with that part, in nanoseconds.
    pub(crate) longest: Option<(Wait, u64)>,
}

/// Returns one case for each lock that the task held exclusively from `begin` to `end`, or to the end of the trace.
pub(crate) fn kept<T: Copy>(
    facts: &Facts<'_>,
    task: TaskId,
    (begin, end): (EventId, Option<EventId>),
    what: T,
) -> impl Iterator<Item = Kept<T>> {
    let last = EventId(facts.trace().len().saturating_sub(1) as u32);
    let is_alone = move |hold: &Hold, event| facts.holds().mode_at(hold, event) == Mode::Exclusive;
    let lasts = move |hold: &Hold| end.map_or(hold.is_open(), |end| hold.covers(end));
    let holds = facts.holds().held_by_task_at(task, begin);
    let holds = holds.filter(move |hold| lasts(hold) && is_alone(hold, begin) && is_alone(hold, end.unwrap_or(last)));
    holds.map(move |hold| Kept { hold, begin, end, what, queue: Queue::default() })
}

/// Groups the cases by the source locations of the lock acquisition and of the operation. Each group becomes one
/// finding. Different tests and clusters are kept apart.
pub(crate) fn by_place<T>(facts: &Facts<'_>, cases: impl Iterator<Item = Kept<T>>) -> Vec<Vec<Kept<T>>> {
    let words = Words(facts.trace());
    let mut groups: BTreeMap<_, Vec<Kept<T>>> = BTreeMap::new();
    for case in cases {
        let begin = facts.trace().event(case.begin);
        let place = (begin.test(), begin.cluster(), words.place(case.hold.acquire), words.place(case.begin));
        groups.entry(place).or_default().push(case);
    }
    let locks: FxHashSet<LockId> = groups.values().flatten().map(|case| case.hold.lock).collect();
    let waits = waits_by_lock(facts, &locks);
    for case in groups.values_mut().flatten() {
        if let Some(waiters) = waits.get(&case.hold.lock) {
            case.queue = waiters.queue(facts, case.begin, case.end);
        }
    }
    groups.into_values().collect()
}

fn waits_by_lock(facts: &Facts<'_>, locks: &FxHashSet<LockId>) -> FxHashMap<LockId, Waiters> {
    let mut waits: FxHashMap<LockId, Vec<Wait>> = FxHashMap::default();
    if locks.is_empty() {
        return FxHashMap::default();
    }
    for wait in facts.waits().on_locks() {
        if let WaitOn::Lock(lock) = wait.on
            && locks.contains(&lock)
        {
            waits.entry(lock).or_default().push(wait);
        }
    }
    waits.into_iter().map(|(lock, waits)| (lock, Waiters::new(waits))).collect()
}

/// The waits for one lock.
struct Waiters {
    /// The waits, sorted by their start.
    waits: Vec<Wait>,
    /// For each wait, the latest end among it and all earlier waits.
    latest_ends: Vec<EventId>,
    /// All ends, sorted.
    ends: Vec<EventId>,
}

/// The end of a wait that outlasts the trace.
const NEVER: EventId = EventId(u32::MAX);

impl Waiters {
    fn new(waits: Vec<Wait>) -> Waiters {
        let mut ends: Vec<_> = waits.iter().map(|wait| wait.end.unwrap_or(NEVER)).collect();
        let mut latest = EventId(0);
        let latest_ends = ends.iter().map(|end| {
            latest = latest.max(*end);
            latest
        });
        let latest_ends = latest_ends.collect();
        ends.sort();
        Waiters { waits, latest_ends, ends }
    }

    /// Summarizes the tasks that waited for the lock between two events of a hold.
    fn queue(&self, facts: &Facts<'_>, from: EventId, until: Option<EventId>) -> Queue {
        /// The longest wait is one of the oldest. Looking at all would be quadratic when tasks pile up behind the lock.
        const OLDEST: usize = 64;
        let trace = facts.trace();
        // In a damaged trace, a reply can come before its request.
        let until = until.unwrap_or(EventId(trace.len().saturating_sub(1) as u32)).max(from);
        let begun = self.waits.partition_point(|wait| wait.begin <= until);
        let oldest = self.latest_ends[..begun].partition_point(|end| *end <= from);
        let mut queue = Queue {
            tasks: begun - self.ends.partition_point(|end| *end <= from),
            blocks: self.latest_ends[..begun].last() == Some(&NEVER),
            longest: None,
        };
        let mut tasks = FxHashSet::default();
        for wait in self.waits[oldest..begun].iter().take(OLDEST).filter(|wait| wait.end.is_none_or(|end| end > from)) {
            let begin = trace.event(wait.begin).ts().max(trace.event(from).ts());
            let ns = trace.event(wait.end.unwrap_or(NEVER).min(until)).ts().saturating_sub(begin);
            // A task that gives up may try again.
            queue.tasks -= usize::from(!tasks.insert(wait.task));
            if queue.longest.is_none_or(|(_, longest)| ns > longest) {
                queue.longest = Some((*wait, ns));
            }
        }
        queue
    }
}

impl Queue {
    /// Describes how the hold delays other tasks, as a suffix for a title.
    pub(crate) fn cost(&self, words: Words<'_>) -> String {
        match (self.tasks, self.longest) {
            (1, Some((wait, ns))) => {
                format!("; meanwhile {} waits {} for it", words.author(wait.begin), duration::format(ns))
            }
            (tasks, Some((wait, ns))) => {
                let longest = words.author(wait.begin);
                format!("; meanwhile {tasks} tasks wait for it (longest: {longest}, {})", duration::format(ns))
            }
            _ => String::new(),
        }
    }
}

/// The case that delayed another task the longest. On a tie, the first one wins.
pub(crate) fn worst<T>(cases: &[Kept<T>]) -> Option<&Kept<T>> {
    cases.iter().rev().max_by_key(|case| case.queue.longest.map(|(_, ns)| ns))
}

/// Completes a finding: adds the longest waiter of `worst`, sorts the witnesses, and sets the count and the peers.
pub(crate) fn finish<T>(facts: &Facts<'_>, finding: &mut Finding, cases: &[Kept<T>], worst: &Kept<T>) {
    let trace = facts.trace();
    if let Some((wait, _)) = worst.queue.longest {
        finding.witness(wait.begin, Words(trace).waiting(facts, &wait));
    }
    finding.order_witnesses();
    finding.peers = cases.iter().filter_map(|case| trace.event(case.begin).peer()).collect();
    finding.peers.sort();
    finding.peers.dedup();
    finding.term = trace.event(worst.begin).term();
    finding.affects = cases.iter().map(|case| Object::Hold(case.hold.acquire)).collect();
    finding.affects.dedup();
    finding.count = cases.len();
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::trace_from_jsonl;

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn a_queue_has_the_waits_that_overlap_the_hold(
            lengths in prop::collection::vec(prop::option::weighted(0.95, 1_u32..100), 0..150),
            from in 0_u32..150,
            length in 1_u32..50,
        ) {
            let lines = (0..250).map(|ts| format!("{{\"ts\":{ts},\"kind\":\"log\"}}\n"));
            let trace = trace_from_jsonl(&lines.collect::<String>());
            let wait = |(begin, length): (u32, &Option<u32>)| Wait {
                task: TaskId(begin),
                begin: EventId(begin),
                end: length.map(|length| EventId(begin + length)),
                lost: None,
                on: WaitOn::Lock(LockId(0)),
            };
            let waits: Vec<_> = (0..).zip(&lengths).map(wait).collect();
            let (from, until) = (EventId(from), EventId(from + length));
            let queue = Waiters::new(waits.clone()).queue(&Facts::new(&trace, &[]), from, Some(until));
            let waiting: Vec<_> = waits.iter().filter(|wait| wait.begin <= until && wait.end.is_none_or(|end| end > from)).collect();
            prop_assert_eq!((queue.tasks, queue.blocks), (waiting.len(), waiting.iter().any(|wait| wait.end.is_none())));
            prop_assert_eq!(queue.longest.is_some(), !waiting.is_empty());
            if let Some(oldest) = waiting.first().filter(|wait| wait.covers(until)) {
                prop_assert_eq!(queue.longest.map(|(wait, _)| wait), Some(**oldest));
            }
        }
    }
}
