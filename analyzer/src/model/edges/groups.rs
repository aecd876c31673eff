//! Wait groups, barriers and latches: who passes follows all who were done by then.
//!
//! `seq` counts the changes of a group, and a pass names the last that it saw. Where nobody counts them, the order of
//! the file says it, if one writer wrote that.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::model::{Event, EventId, GroupId, LineId};

/// So many may wait for one group before each `group.done` no longer has an edge to each of them, whose number would be
/// quadratic. Then each follows the one before it instead, and who passes the last of them. That orders tasks which
/// need not know of each other; but every group that counts under a lock does so as well.
const MOST_WAITERS: usize = 16;

/// What happened to groups, in the order in which it passed by.
#[derive(Debug, Default)]
pub(super) struct Groups(Vec<Step>);

#[derive(Clone, Copy, Debug)]
struct Step {
    group: GroupId,
    passes: bool,
    seq: Option<u64>,
    /// Whether the order of the file can stand for the number.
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
            // A pass names the last change that it saw, and stands behind it.
            let mut known: Vec<(u64, bool, EventId)> =
                steps.iter().filter_map(|step| Some((place(step)?, step.passes, step.event))).collect();
            known.sort_unstable();
            link(&known, &line_of, add);
        }
    }
}

/// The edges of one group, whose steps stand in their order: number, whether it is a pass, event.
fn link(
    steps: &[(u64, bool, EventId)],
    line_of: impl Fn(EventId) -> Option<LineId>,
    add: &mut impl FnMut(EventId, EventId) -> bool,
) {
    // Who has no line is somebody else each time.
    let waiter = |event: EventId| line_of(event).ok_or(event);
    let passes = steps.iter().filter(|(_, passes, _)| *passes);
    let waiters: FxHashSet<_> = passes.map(|(.., event)| waiter(*event)).collect();
    let mut done: Vec<EventId> = Vec::new();
    // By waiter: of how many it has heard.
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
