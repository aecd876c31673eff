//! Describes the last operation that could have woken a task, for the waits that have no holder to name.

use peerscope_detect::describe::Words;
use peerscope_detect::facts::{Facts, LastWakers, Wait, WaitGraph, WaitOn};
use peerscope_trace::model::EventId;
use peerscope_trace::text::duration::timestamp;
use rustc_hash::FxHashMap;

/// What is known of the other ends of all waits.
pub(super) struct OtherEnds {
    wakers: LastWakers,
    /// The last event that has happened.
    at: EventId,
    /// The traffic of a socket is not recorded, so these are the waits for one.
    sockets: FxHashMap<WaitOn, Wait>,
}

impl OtherEnds {
    /// Finds the last wakers up to the event `at`, for all waits in `graph`.
    pub(super) fn of(facts: &Facts<'_>, graph: &WaitGraph, at: EventId) -> OtherEnds {
        let wakers = LastWakers::of(facts.trace(), graph.stuck().iter().map(|stuck| stuck.wait.on), at);
        let sockets = graph.stuck().iter().filter(|stuck| facts.sockets().of(stuck.wait.on).is_some());
        OtherEnds { wakers, at, sockets: sockets.map(|stuck| (stuck.wait.on, stuck.wait)).collect() }
    }

    /// Describes the last waker for the wait on `on` that began at `begin`.
    pub(super) fn in_words(&self, facts: &Facts<'_>, on: WaitOn, begin: EventId) -> Option<String> {
        let trace = facts.trace();
        if self.sockets.contains_key(&on) {
            let other = self.sockets.get(&facts.sockets().opposite(on)?)?;
            return Some(format!("at the other end, {}", Words(trace).waiting(facts, other)));
        }
        let did = Words::woke(on)?;
        let Some(last) = self.wakers.get(on) else { return Some(format!("no task has {did}")) };
        let event = trace.event(last);
        let has_ended = event.task().is_some_and(|task| trace.lifetime(task).end.is_some_and(|end| end <= self.at));
        let ended = if has_ended { ", which has ended," } else { "" };
        // A condition variable does not store notifications, so an earlier one was lost.
        let early = if matches!(on, WaitOn::Condition(_)) && last < begin { ", before the wait began" } else { "" };
        let place = event.src().map_or_else(String::new, |src| format!(" at {src}"));
        Some(format!("{}{ended} last {did} at {}{place}{early}", Words(trace).author(last), timestamp(event.ts())))
    }
}
