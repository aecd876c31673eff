//! Other runs of the same program that a trace proves to be possible.
//!
//! Leave some events out of a trace and keep the order of the rest. If everybody still meets what he met, he still does what he did: so
//! the rest is a run of the same program as well. Its tasks stand where the trace left them, at one moment, though in the trace
//! that moment never came.
//!
//! These are the *sync-preserving* reorderings of Mathur, Pavlogiannis and Viswanathan (POPL 2021), by which Tunç and others
//! (PLDI 2023) predict deadlocks; here messages, channels, condition variables and whatever else tasks wait for take part. What an
//! event must find as it was, [`Needs`] says; [`Cut`] gathers all that stays for its sake.
//!
//! What a task reads within a lock no trace shows. Where that may matter, it is taken to read all that was written there before
//! it, so that it stays behind that. The exception are the locks about which the question is: what is written within those is taken
//! to decide nothing.

mod cut;
mod firm;
mod needs;
#[cfg(test)]
mod tests;
mod windows;

use std::borrow::Cow;
use std::cell::OnceCell;

use self::cut::Cut;
pub(crate) use self::firm::Firm;
use self::needs::{Needs, Sources};
pub(crate) use self::windows::{NEAR, windows};
use crate::facts::Facts;
use crate::model::{EventId, LockId};
use crate::order::Order;

/// The other runs of a trace.
pub(crate) struct Reorder<'f, 't> {
    facts: &'f Facts<'t>,
    sources: Sources<'f, 't>,
    /// Built on first use: [`Firm`] often rules out every question.
    needs: OnceCell<Needs>,
}

/// What is taken to decide nothing of what tasks do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ignored<'l> {
    /// What is written within these locks, which are sorted.
    In(&'l [LockId]),
    /// What is written within any lock.
    All,
}

/// What came of a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Meeting {
    /// A run in which each task stands right before one of its events: those, one a task; and the last event of each line that has
    /// some in it. All events up to those, in the trace's order, are that run.
    Possible { next: Vec<EventId>, last: Vec<EventId> },
    /// There is none.
    Impossible,
    /// It would have taken too long to find out.
    Unknown,
}

impl<'f, 't> Reorder<'f, 't> {
    /// Finds what each event needs.
    pub(crate) fn new(facts: &'f Facts<'t>) -> Self {
        Reorder { facts, sources: Sources::new(facts), needs: OnceCell::new() }
    }

    /// What comes before what in every such run, in whatever order tasks take locks; `data` = what is written within locks may matter.
    pub(crate) fn firm(&self, data: bool) -> Firm<'t> {
        Firm::new(self.facts.trace(), Order::by(self.facts.trace(), Cow::Owned(self.sources.firm(data))))
    }

    /// Whether there is a run in which tasks stand at once right before one event each of `candidates`: by task, in their order.
    /// `work` is how many needs may still be looked at, which this makes less.
    pub(crate) fn meet(&self, candidates: &[&[EventId]], ignored: Ignored<'_>, work: &mut usize) -> Meeting {
        self.meet_since(EventId(0), candidates, ignored, work)
    }

    /// As [`Reorder::meet`], but of the runs that begin as the trace does, up to `since`: so there is less to look at.
    pub(crate) fn meet_since(
        &self,
        since: EventId,
        candidates: &[&[EventId]],
        ignored: Ignored<'_>,
        work: &mut usize,
    ) -> Meeting {
        // What it takes to begin, in looks at needs.
        const BEGIN: usize = 32;
        *work = work.saturating_sub(BEGIN);
        let trace = self.facts.trace();
        let mut cut = Cut::new(self.facts, self.needs.get_or_init(|| Needs::new(&self.sources)), ignored, since);
        let mut places = vec![0; candidates.len()];
        loop {
            if *work == 0 {
                return Meeting::Unknown;
            }
            for (events, place) in candidates.iter().zip(&places) {
                let before = events.get(*place).and_then(|event| trace.previous_in_line(*event));
                if before.is_some_and(|before| !cut.keep(before, work)) {
                    return if *work == 0 { Meeting::Unknown } else { Meeting::Impossible };
                }
            }
            // Whoever must have gone past the event may stand before a later one.
            let mut is_still = true;
            for (events, place) in candidates.iter().zip(&mut places) {
                let past_end = *place + events[*place..].partition_point(|event| cut.keeps(*event));
                is_still &= past_end == *place;
                *place = past_end;
                if past_end == events.len() {
                    return Meeting::Impossible;
                }
            }
            if is_still {
                let next = candidates.iter().zip(&places).map(|(events, place)| events[*place]).collect();
                return Meeting::Possible { next, last: cut.last() };
            }
        }
    }
}
