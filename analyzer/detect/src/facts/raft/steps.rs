//! Divides a Raft peer's events into atomic steps, such as one RPC handler or one critical section.
//!
//! No other task or peer can observe the state in the middle of a step, so the order of its changes does not matter.
//! Detectors therefore check the state at the end of a step. Checking after each event would report harmless
//! intermediate states.

mod replay;
mod step;

use peerscope_format::vocabulary::{Kind, LockAcquire, RpcRecv};
use peerscope_trace::model::{Event, EventId, RpcId, granted};

pub(crate) use self::replay::replay;
pub(crate) use self::step::{Handled, RaftRole, Sent, State, Step};

use super::exchanges::reply_content;
use crate::facts::Facts;

/// The most events that one step can have.
const LONGEST: usize = 1 << 12;

/// The event kinds that do not expose the peer's state to others, and so do not end a step.
const UNSEEN: [Kind; 7] =
    [Kind::Log, Kind::Persist, Kind::LockWait, Kind::TimerSet, Kind::TimerStop, Kind::SpanEnter, Kind::SpanExit];

/// The event kinds that may occur between two commits of one step: each entry is applied, or is handed to the task that
/// applies it.
pub(crate) const HANDING_ON: [Kind; 6] =
    [Kind::Apply, Kind::ChanSend, Kind::ChanSent, Kind::CondNotify, Kind::SemRelease, Kind::TaskWake];

/// The events after `event` in program order, without the locks that the task both acquires and releases among them.
pub(crate) fn following<'t>(facts: &Facts<'t>, event: EventId) -> impl Iterator<Item = Event<'t>> + use<'t> {
    let (trace, mut nested) = (facts.trace(), 0_u32);
    let rest = trace.event(event).line().map(|line| trace.line_events(line).after(event)).unwrap_or_default().iter();
    rest.take(LONGEST).map(|at| trace.event(at)).filter(move |event| {
        match event.typed::<LockAcquire<'_>>() {
            Some(acquire) => nested += u32::from(granted(acquire.outcome)),
            None if event.kind() == Some(Kind::LockRelease) && nested > 0 => nested -= 1,
            None => return true,
        }
        false
    })
}

/// The last request or message that the event's task received before it.
pub(crate) fn last_input<'t>(facts: &Facts<'t>, event: EventId) -> Option<Event<'t>> {
    let trace = facts.trace();
    let earlier = trace.line_events(trace.event(event).line()?).before(event).iter().rev();
    let mut earlier = earlier.take(LONGEST).map(|at| trace.event(at));
    earlier.find(|event| matches!(event.kind(), Some(Kind::RpcRecv | Kind::MsgRecv)))
}

/// The RPC whose request is the [`last_input`].
pub(crate) fn handled_rpc(facts: &Facts<'_>, event: EventId) -> Option<RpcId> {
    facts.trace().tables().rpcs.get((), last_input(facts, event)?.typed::<RpcRecv<'_>>()?.rpc?)
}

/// How the critical section or handler around an event ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Section {
    /// The task unlocks, replies or takes its next input. Holds the last event of the requested kinds.
    Closed(EventId),
    /// The trace is truncated inside the critical section.
    Open,
    /// The trace does not record a boundary.
    Unmarked,
}

/// Finds the peer's last event of these kinds in the critical section or handler that contains `event`.
pub(crate) fn last_of_section(facts: &Facts<'_>, event: EventId, kinds: &[Kind]) -> Section {
    const UNLOCKS: [Kind; 2] = [Kind::LockRelease, Kind::CondWait];
    const INPUTS: [Kind; 5] = [Kind::RpcRecv, Kind::RpcReturn, Kind::MsgRecv, Kind::ChanReceived, Kind::TimerFire];
    let mut marks = UNLOCKS.into_iter().chain(INPUTS).chain([Kind::RpcReply, Kind::MsgSend, Kind::LockAcquire]);
    if !marks.any(|kind| facts.coverage().writes(kind)) {
        return Section::Unmarked;
    }
    let (begin, mut last) = (facts.trace().event(event), event);
    for next in following(facts, event) {
        let closes = match next.kind() {
            Some(kind) if UNLOCKS.contains(&kind) => true,
            Some(Kind::PeerStart | Kind::PeerStop | Kind::Lost | Kind::Sleep | Kind::TaskEnd) => {
                return Section::Unmarked;
            }
            _ if next.peer().is_some() && next.peer() != begin.peer() => return Section::Unmarked,
            Some(kind) if INPUTS.contains(&kind) => true,
            Some(kind) if kinds.contains(&kind) => {
                last = next.id();
                false
            }
            _ => reply_content(next).is_some(),
        };
        if closes {
            // An async task can move from a thread whose part of a full trace is used up to one that still has space.
            let is_complete = match begin.task().is_some_and(|task| facts.coverage().is_polled(task)) {
                true => !facts.losses().may_hide_own(begin, next.id()),
                false => facts.losses().between(begin, Some(next.id())).is_none(),
            };
            return if is_complete { Section::Closed(last) } else { Section::Unmarked };
        }
    }
    let holds_lock = |line| facts.holds().held_by_line_at(line, event).any(|hold| hold.is_open());
    if facts.coverage().cut_off && begin.line().is_some_and(holds_lock) { Section::Open } else { Section::Unmarked }
}

/// Finds the peer's last event of these kinds in the step that contains `event`, and whether the trace shows the step's
/// end.
///
/// A step is a critical section or handler. Where none is recorded, it lasts while the events are of these kinds, of
/// those `beside` them, or invisible to others.
pub(crate) fn last_of_step(facts: &Facts<'_>, event: EventId, kinds: &[Kind], beside: &[Kind]) -> (EventId, bool) {
    match last_of_section(facts, event, kinds) {
        Section::Closed(last) => return (last, true),
        Section::Open => return (event, false),
        Section::Unmarked => {}
    }
    let trace = facts.trace();
    let (begin, mut last) = (trace.event(event), event);
    for next in following(facts, event) {
        match next.kind() {
            Some(kind) if kinds.contains(&kind) && next.peer() == begin.peer() => last = next.id(),
            Some(kind) if UNSEEN.contains(&kind) || beside.contains(&kind) && next.peer() == begin.peer() => {}
            Some(Kind::Lost) => return (last, false),
            // A full trace still takes some events, such as a new role, after it has dropped the rest of the step.
            _ => return (last, !facts.losses().may_hide_own(begin, next.id())),
        }
    }
    let is_too_long = begin.line().is_some_and(|line| trace.line_events(line).after(event).len() >= LONGEST);
    (last, facts.coverage().is_whole() && !is_too_long)
}
