//! Happens-before edges for wait groups, barriers and latches.
//!
//! A task that finishes waiting (`group.pass`) is ordered after every earlier `group.done` on the same group. The `seq`
//! field numbers the changes to a group, and a pass records the last one that it saw. If the recorder does not number
//! them, file order is used instead, provided that the file has a single writer.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::model::{Event, EventId, GroupId, LineId};

/// The most waiters for which each `group.done` gets an edge to each waiter. The number of such edges is quadratic.
///
/// With more waiters, the `group.done` events are chained, and a pass follows the last of them. This orders tasks that
/// may be independent, but so does any wait group whose counter is protected by a lock.
const MOST_WAITERS: usize = 16;

/// The operations on groups, in the order in which they were collected.
#[derive(Debug, Default)]
pub(super) struct Groups(Vec<Step>);

#[derive(Clone, Copy, Debug)]
struct Step {
    group: GroupId,
    passes: bool,
    seq: Option<u64>,
    /// Whether file order can replace a missing `seq`.
    in_order: bool,
    event: EventId,
}

impl Groups {
    pub(super) fn done(&mut self, group: Option<GroupId>, seq: Option<u64>, event: Event<'_>) {
        self.step(group, false, seq, event);
    }

    pub(super) fn pass(&mut self, group: Option<GroupId>, seq: Option<u64>, event: Event<'_>) {
        self.step(group, true, seq, event);
    }

    fn step(&mut self, group: Option<GroupId>, passes: bool, seq: Option<u64>, event: Event<'_>) {
        let in_order = event.trace().source(event.source()).header.one_writer;
        self.0.extend(group.map(|group| Step { group, passes, seq, in_order, event: event.id() }));
    }

    /// Hands each edge (giver, taker) to `add`.
    pub(super) fn finish(
        self,
        line_of: impl Fn(EventId) -> Option<LineId>,
        add: &mut impl FnMut(EventId, EventId) -> bool,
    ) {
        let mut steps = self.0;
        steps.sort_by_key(|step| step.group);
        for steps in steps.chunk_by(|one, other| one.group == other.group) {
            let is_counted = steps.iter().any(|step| step.seq.is_some());
            let place = |step: &Step| match step.seq {
                None if !is_counted && step.in_order => Some(u64::from(step.event.0)),
                seq => seq,
            };
            // A pass has the number of the last change that it saw, and sorts after that change.
            let mut known: Vec<(u64, bool, EventId)> =
                steps.iter().filter_map(|step| Some((place(step)?, step.passes, step.event))).collect();
            known.sort_unstable();
            link(&known, &line_of, add);
        }
    }
}

/// Adds the edges of one group. `steps` is sorted, and has tuples of `(number, is a pass, event)`.
fn link(
    steps: &[(u64, bool, EventId)],
    line_of: impl Fn(EventId) -> Option<LineId>,
    add: &mut impl FnMut(EventId, EventId) -> bool,
) {
    // Each event without a line counts as a different waiter.
    let waiter = |event: EventId| line_of(event).ok_or(event);
    let passes = steps.iter().filter(|(_, passes, _)| *passes);
    let waiters: FxHashSet<_> = passes.map(|(.., event)| waiter(*event)).collect();
    let mut done: Vec<EventId> = Vec::new();
    // For each waiter, how many entries of `done` it is already ordered after.
    let mut heard: FxHashMap<Result<LineId, EventId>, usize> = FxHashMap::default();
    for &(_, passes, event) in steps {
        let few = waiters.len() <= MOST_WAITERS;
        match passes {
            true if few => {
                let since = heard.insert(waiter(event), done.len()).unwrap_or(0);
                done[since..].iter().for_each(|done| _ = add(*done, event));
            }
            true => done.last().into_iter().for_each(|done| _ = add(*done, event)),
            false => {
                done.last().filter(|_| !few).into_iter().for_each(|done| _ = add(*done, event));
                done.push(event);
            }
        }
    }
}
