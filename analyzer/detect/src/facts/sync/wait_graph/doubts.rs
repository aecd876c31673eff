//! Finds reasons why a cycle in the wait-for graph may not be a real deadlock.
//!
//! For example, a task other than the holder may release the lock, a reader may be allowed to overtake a waiting
//! writer, or an RPC may time out. Such a cycle is not treated as a certain deadlock.

use std::fmt;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{EventId, TaskId};

use super::{Blocker, Cycle, Step, WaitGraph, blocked_thread, flag, wanted};
use crate::facts::{Facts, Hold, Mode, Wait, WaitOn};
use crate::kinds::Ending;

/// Why a task that seems to be blocked forever may still continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The async holder of a lock may have given its guard to another task.
    GuardMayHaveMoved,
    /// A reader may overtake the writer that waits.
    ReadersMayPass,
    /// Other tasks than their holders release such locks.
    ReleasedByOthers,
    /// The program has code that can do so.
    Handoff,
    /// A call may have a timeout that the trace does not reach.
    SetsTimer(Ending),
    /// The same, because earlier calls had one.
    TimesOut(Ending),
    /// An async task also waits for something else.
    MayBeWoken,
    /// Untracked code may end the wait.
    MayCallBack,
    /// A lost event may have.
    EventsLost,
    /// Another task may yet end the wait of a blocked thread.
    OthersCanRun,
    /// Code of a test that has passed may still receive what the task sends.
    MayBeReceived,
    /// Only the open waits of the trace were read.
    OnlyOpenWaits,
    /// The input is a dump of goroutines.
    OnlyDump,
}

impl fmt::Display for Doubt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Doubt::GuardMayHaveMoved => {
                "the async task spawned or signaled other tasks after acquiring the lock, and may have passed the guard on"
            }
            Doubt::ReadersMayPass => "it is unknown whether this lock queues readers after a waiting writer",
            Doubt::ReleasedByOthers => "other tasks release such locks in this trace",
            Doubt::Handoff => "the program has code that unlocks this mutex without locking it",
            Doubt::SetsTimer(end) => return write!(out, "a call has set a timer, and {}", end.clause()),
            Doubt::TimesOut(end) => return write!(out, "such calls have timed out before, and {}", end.clause()),
            Doubt::MayBeWoken => "an async task can also be woken by something else",
            Doubt::MayCallBack => "untracked code may still run a callback",
            Doubt::EventsLost => "events are missing, which may hide a task that still runs",
            Doubt::OthersCanRun => "something else can still run",
            Doubt::MayBeReceived => "a goroutine or callback of the test can still run, and may receive the value",
            Doubt::OnlyOpenWaits => "only the open waits were read; `peerscope stuck` reads all events",
            Doubt::OnlyDump => "a dump shows only one moment",
        })
    }
}

/// Why a task waits for itself.
pub(crate) struct Own {
    /// Its hold of the same lock that it waits for, which lasts until the wait ends.
    pub(crate) hold: Hold,
    /// If it holds a read lock and requests another, the writer that is queued in between.
    pub(crate) writer: Option<Wait>,
}

/// Returns the task's own hold that blocks `wait`, if there is one.
///
/// A second read lock is allowed unless a writer is queued in between, and so is upgrading an upgradable hold. Another
/// task may release the lock during the wait, so the hold must last until the wait ends.
pub(crate) fn own_hold(facts: &Facts<'_>, graph: &WaitGraph, wait: &Wait) -> Option<Own> {
    let WaitOn::Lock(lock) = wait.on else { return None };
    let wanted = wanted(facts, wait)?;
    let lasts = |hold: &Hold| match wait.end {
        Some(end) => hold.release.is_none_or(|release| release >= end),
        None => hold.is_open(),
    };
    let mut holds = facts.holds().held_by_task_at(wait.task, wait.begin).filter(|hold| hold.lock == lock).filter(lasts);
    holds.find_map(|hold| {
        let mode = facts.holds().mode_at(&hold, wait.begin);
        if mode == Mode::Upgradable && wanted == Mode::Exclusive {
            return None;
        }
        if !mode.goes_with(wanted) {
            return Some(Own { hold, writer: None });
        }
        Some(Own { hold, writer: Some(graph.writer_before(facts, wait, lock)?) })
    })
}

impl Own {
    /// The reason why the task may still continue, or `None` if it cannot.
    fn doubt(&self, facts: &Facts<'_>, wait: &Wait) -> Option<Doubt> {
        if facts.holds().released_by_others(self.hold.lock) {
            return Some(Doubt::ReleasedByOthers);
        }
        // The guard of a lock that blocks its thread is not `Send`.
        if blocked_thread(facts.trace().event(wait.begin)).is_none() && may_have_moved(facts, &self.hold) {
            return Some(Doubt::GuardMayHaveMoved);
        }
        let may_pass = self.writer.is_some() && facts.holds().policy(self.hold.lock).is_none();
        may_pass.then_some(Doubt::ReadersMayPass)
    }
}

/// Whether an async task has spawned a task or sent a value since it acquired the lock. It may have moved the guard
/// that way.
fn may_have_moved(facts: &Facts<'_>, hold: &Hold) -> bool {
    hold.task.is_some_and(|task| facts.coverage().is_polled(task) && may_have_passed_on(facts, task, hold.acquire))
}

/// Whether `task` may have spawned a task or sent a value since `acquire`.
pub(super) fn may_have_passed_on(facts: &Facts<'_>, task: TaskId, acquire: EventId) -> bool {
    /// The most events to search. A task with more events since the acquire is assumed to have done so.
    const SOON: usize = 256;
    let since = facts.trace().task_events(task).after(acquire);
    let mut kinds = since.iter().take(SOON).map(|event| facts.trace().event(event).kind());
    since.len() > SOON || kinds.any(|kind| matches!(kind, Some(Kind::TaskSpawn | Kind::ChanSent)))
}

/// Whether the caller has set a timer since the call began, which may be the call's timeout.
fn sets_timer(facts: &Facts<'_>, call: &Wait) -> bool {
    /// The most events to search. The code that sets up a call records only a few.
    const SOON: usize = 64;
    let since = facts.trace().task_events(call.task).after(call.begin);
    since.iter().take(SOON).any(|event| facts.trace().event(event).kind() == Some(Kind::TimerSet))
}

/// Whether `wait` is for a read lock that is compatible with the hold at `acquire`, and it is unknown whether this lock
/// queues readers after a waiting writer.
pub(crate) fn may_pass_writer(facts: &Facts<'_>, wait: &Wait, acquire: EventId) -> bool {
    let WaitOn::Lock(lock) = wait.on else { return false };
    let hold = facts.holds().began_at(acquire).zip(wanted(facts, wait));
    let reads_beside = hold.is_some_and(|(hold, wanted)| facts.holds().mode_at(&hold, wait.begin).goes_with(wanted));
    reads_beside && facts.holds().policy(lock).is_none()
}

/// The reason why a cycle may still resolve, or `None` if its tasks can never continue.
pub(super) fn doubt(facts: &Facts<'_>, graph: &WaitGraph, cycle: &Cycle) -> Option<Doubt> {
    if cycle.steps.iter().any(|step| is_handoff(facts, &step.wait)) {
        return Some(Doubt::Handoff);
    }
    if let [step] = &cycle.steps[..]
        && let Some(own) = own_hold(facts, graph, &step.wait)
    {
        return own.doubt(facts, &step.wait);
    }
    let released = |step: &Step| match step.blocker {
        Blocker::Holder { acquire, .. } => is_released_by_others(facts, acquire),
        _ => false,
    };
    if cycle.steps.iter().any(released) {
        return Some(Doubt::ReleasedByOthers);
    }
    let may_pass = |step: &Step| match step.blocker {
        Blocker::Holder { acquire, .. } => may_pass_writer(facts, &step.wait, acquire),
        _ => false,
    };
    if cycle.steps.iter().any(may_pass) {
        return Some(Doubt::ReadersMayPass);
    }
    let calls = cycle.steps.iter().filter(|step| facts.coverage().cut_off && matches!(step.wait.on, WaitOn::Rpc(_)));
    let doubt = |step: &Step| match step.wait.on {
        WaitOn::Rpc(rpc) if facts.rpcs().has_timed_out(facts.rpcs().get(rpc).method) => {
            Some(Doubt::TimesOut(facts.coverage().ending))
        }
        _ => sets_timer(facts, &step.wait).then_some(Doubt::SetsTimer(facts.coverage().ending)),
    };
    calls.filter_map(doubt).next()
}

/// Whether the emitter knows of code by which a task other than the holder may release the lock that `wait` is for.
pub(crate) fn is_handoff(facts: &Facts<'_>, wait: &Wait) -> bool {
    flag(facts.trace().event(wait.begin), "handoff")
}

/// Whether a lock like the one that was taken at `acquire` is released by others than its holders in this trace.
pub(crate) fn is_released_by_others(facts: &Facts<'_>, acquire: EventId) -> bool {
    facts.holds().began_at(acquire).is_some_and(|hold| facts.holds().released_by_others(hold.lock))
}

/// Whether another task may release this hold. That is so if it happened to such a lock elsewhere in the trace, or if
/// the holder is async, since the guard of an async lock can move to another task.
pub(crate) fn may_be_released_by_others(facts: &Facts<'_>, hold: &Hold) -> bool {
    facts.holds().released_by_others(hold.lock) || hold.task.is_some_and(|task| facts.coverage().is_polled(task))
}
