//! Collects the "ties" that the timeline draws as lines between tasks. A tie is a happens-before edge other than a
//! network message: a spawn, a join, a wakeup, or the handoff of a lock or a channel value.

use std::iter::Peekable;
use std::ops::Range;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Event, EventId};
use peerscope_trace::vocabulary::Kind;

use crate::time::axis::Times;
use crate::time::timescale::Span;

/// A happens-before edge between events of two tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tie {
    /// The cause: a spawn, a notify or a release.
    pub from: EventId,
    /// The effect: a task's start, a wakeup, or the acquisition of a contended lock.
    pub to: EventId,
}

/// All ties of a run.
#[derive(Debug, Default)]
pub struct Ties {
    /// Sorted by `to`.
    ties: Vec<Tie>,
    /// Indexes into `ties`, sorted by `from`.
    by_from: Vec<u32>,
}

impl Ties {
    /// Collects the ties of the run from `facts`.
    pub(super) fn new(facts: &Facts<'_>) -> Ties {
        let trace = facts.trace();
        let all = trace.follows_from(EventId(0)).map(|(from, to)| Tie { from, to });
        let mut waited = facts.holds().waited().peekable();
        let mut ties: Vec<Tie> = all.filter(|tie| is_worth_a_line(trace.event(tie.to), &mut waited)).collect();
        // A value from another peer has the arrow of a message.
        ties.retain(|tie| facts.transfers().received_at(tie.to).is_none());
        ties.shrink_to_fit();
        let mut by_from: Vec<u32> = (0..ties.len() as u32).collect();
        by_from.sort_by_key(|place| ties[*place as usize].from);
        Ties { ties, by_from }
    }

    /// The number of ties.
    pub fn len(&self) -> usize {
        self.ties.len()
    }

    /// Whether there are no ties.
    pub fn is_empty(&self) -> bool {
        self.ties.is_empty()
    }

    /// Returns the ties with at least one end in `visible`, or `None` if there may be more than `most`.
    pub fn within(&self, times: Times<'_>, visible: Span, most: usize) -> Option<Vec<Tie>> {
        let (first, past_end) = (times.first_since(visible.begin), times.first_since(visible.end.saturating_add(1)));
        let (to, from) = (self.to(first..past_end), self.from(first..past_end));
        if to.len() + from.len() > most {
            return None;
        }
        // Ties that both start and end in view are already in `to`.
        let leaves = from.map(|place| self.ties[self.by_from[place] as usize]).filter(|tie| tie.to >= past_end);
        Some(self.ties[to].iter().copied().chain(leaves).collect())
    }

    /// The ties that end or start at `event`, up to 64 of each.
    pub fn of(&self, event: EventId) -> impl Iterator<Item = Tie> {
        /// One notify can wake thousands of tasks.
        const MOST: usize = 64;
        let own = event..EventId(event.0.saturating_add(1));
        let from = self.from(own.clone()).take(MOST).map(|place| self.ties[self.by_from[place] as usize]);
        self.ties[self.to(own)].iter().copied().take(MOST).chain(from)
    }

    fn to(&self, events: Range<EventId>) -> Range<usize> {
        let place = |event| self.ties.partition_point(|tie| tie.to < event);
        place(events.start)..place(events.end)
    }

    fn from(&self, events: Range<EventId>) -> Range<usize> {
        let place = |event| self.by_from.partition_point(|place| self.ties[*place as usize].from < event);
        place(events.start)..place(events.end)
    }
}

/// Whether the edge that ends at `to` gets a line. Messages have their own arrows. A lock handoff gets a line only if
/// the task had to wait. `waited` yields those acquisitions in trace order, and is advanced up to `to`.
fn is_worth_a_line(to: Event<'_>, waited: &mut Peekable<impl Iterator<Item = EventId>>) -> bool {
    use Kind::{ChanReceived, CondWake, GroupPass, LockAcquire, OncePass, TaskBegin, TaskJoined, TaskPoll, TaskWake};
    match to.kind() {
        Some(LockAcquire) => {
            while waited.next_if(|acquire| *acquire < to.id()).is_some() {}
            waited.peek() == Some(&to.id())
        }
        Some(ChanReceived | CondWake | GroupPass | OncePass | TaskBegin | TaskJoined | TaskPoll | TaskWake) => true,
        _ => false,
    }
}
