//! For a task that is blocked on a channel, condition variable, wait group or semaphore, finds the last operation that
//! could have woken it.
//!
//! Any task can end such a wait, so a report has no holder to name. The last waker often explains the hang: there never
//! was one, it came too early, or it has ended.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, Trace};
use rustc_hash::FxHashMap;

use crate::facts::WaitOn;

/// For each object that is waited for: the last operation that ended such a wait, or would have.
pub struct LastWakers(FxHashMap<WaitOn, Option<EventId>>);

impl LastWakers {
    /// Finds the last wakers up to the event `at`, for those of `sought` that any task can end.
    pub fn of(trace: &Trace, sought: impl Iterator<Item = WaitOn>, at: EventId) -> LastWakers {
        let sought = sought.filter(|on| on.is_for_any_task());
        let mut last: FxHashMap<WaitOn, Option<EventId>> = sought.map(|on| (on, None)).collect();
        if last.is_empty() {
            return LastWakers(last);
        }
        let kinds = [Kind::ChanSent, Kind::ChanReceived, Kind::CondNotify, Kind::GroupDone, Kind::SemRelease];
        for event in trace.events_of(&kinds).take_while(|event| event.id() <= at) {
            if let Some(known) = ends(event).and_then(|on| last.get_mut(&on)) {
                *known = Some(event.id());
            }
        }
        LastWakers(last)
    }

    /// The last waker of a wait for `on`, if that was sought and has had one.
    pub fn get(&self, on: WaitOn) -> Option<EventId> {
        *self.0.get(&on)?
    }
}

/// The kind of wait that this event can end.
fn ends(event: Event<'_>) -> Option<WaitOn> {
    let (file, tables) = (event.source(), event.trace().tables());
    let is_ok = |outcome: Option<&str>| outcome.is_none_or(|outcome| outcome == "ok");
    match event.body() {
        Body::ChanSent(body) if is_ok(body.outcome) => {
            Some(WaitOn::Channel { channel: tables.channels.get(file, body.chan?)?, sends: false })
        }
        Body::ChanReceived(body) if is_ok(body.outcome) => {
            Some(WaitOn::Channel { channel: tables.channels.get(file, body.chan?)?, sends: true })
        }
        Body::CondNotify(body) => Some(WaitOn::Condition(tables.conditions.get(file, body.cond?)?)),
        Body::GroupDone(body) => Some(WaitOn::Group(tables.groups.get(file, body.group?)?)),
        Body::SemRelease(body) if body.n != Some(0) => Some(WaitOn::Semaphore(tables.semaphores.get(file, body.sem?)?)),
        _ => None,
    }
}
