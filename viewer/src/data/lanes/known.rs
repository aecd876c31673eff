//! Decides how long a role, a lock hold or a wait is known to have lasted when the trace is missing events. The lanes
//! and their tooltips both use this rule.
//!
//! If a file is damaged, or its recorder ran out of space, events may be missing at any time. In such a file, an
//! interval is fully known only if its own end event (a release, a grant or a reply) was recorded. Any other interval
//! is known up to the last event of its task or peer before the apparent end, and is unknown after that.
//!
//! A `lost` event marks a gap at a known position. The interval is unknown from that position on.

use peerscope_detect::facts::{Facts, Hold, Wait, WaitOn};
use peerscope_trace::model::{Dense, Event, EventId, EventList, Trace};
use peerscope_trace::read::{Problem, ProblemKind};
use peerscope_trace::vocabulary::Kind;

use crate::data::words::names::lock_of;

/// Whether the trace may end before the program did, so that intervals still open at its end may have finished.
pub fn stops_early(problems: &[Problem]) -> bool {
    let is_early =
        |kind: ProblemKind| matches!(kind, ProblemKind::CutOff | ProblemKind::Truncated | ProblemKind::Corrupt);
    problems.iter().any(|problem| is_early(problem.kind))
}

/// Records which files are missing events at unknown positions.
#[derive(Debug)]
pub struct Known {
    /// For each file, whether it is missing events.
    lacks: Vec<bool>,
}

impl Known {
    /// Determines from `facts` which files are missing events.
    pub fn new(facts: &Facts<'_>) -> Known {
        let mut lacks: Vec<bool> = facts.trace().sources().iter().map(|source| source.lost_events > 0).collect();
        let damage = |problem: &&Problem| matches!(problem.kind, ProblemKind::Truncated | ProblemKind::Corrupt);
        for source in facts.problems().iter().filter(damage).filter_map(|problem| problem.source) {
            lacks[source.index()] = true;
        }
        Known { lacks }
    }

    /// Whether no file is missing events at unknown positions.
    pub fn is_whole(&self) -> bool {
        self.lacks.iter().all(|lacks| !lacks)
    }

    /// Whether the file of `event` is missing events at unknown positions.
    pub fn may_lack(&self, event: Event<'_>) -> bool {
        self.lacks[event.source().index()]
    }

    /// Returns `hold` with [`Hold::lost`] set to the event after which it is uncertain, if any.
    pub fn hold(&self, trace: &Trace, hold: Hold) -> Hold {
        if self.is_whole() {
            return hold;
        }
        let is_released = hold.release.is_some_and(|end| trace.event(end).kind() == Some(Kind::LockRelease));
        if is_released || !self.may_lack(trace.event(hold.acquire)) {
            return hold;
        }
        let own = hold.line.map_or_else(EventList::default, |line| trace.line_events(line));
        let known = last_word(last_before(own, hold.release), hold.acquire, hold.release);
        Hold { lost: earlier(trace, hold.lost, known), ..hold }
    }

    /// Returns `wait` with [`Wait::lost`] set to the event after which it is uncertain, if any.
    pub fn wait(&self, trace: &Trace, wait: Wait) -> Wait {
        if self.is_whole() {
            return wait;
        }
        let is_ended = wait.end.is_some_and(|end| ends(wait.on, trace.event(end).kind()));
        if is_ended || !self.may_lack(trace.event(wait.begin)) {
            return wait;
        }
        let own = trace.task_events(wait.task);
        let known = last_word(last_before(own, wait.end), wait.begin, wait.end);
        Wait { lost: earlier(trace, wait.lost, known), ..wait }
    }
}

/// Returns the release of `hold` if it was recorded only after the lock was granted to another task. The facts end the
/// hold at that grant. Between the grant and this release, two tasks hold the lock.
pub fn release_behind(trace: &Trace, hold: &Hold) -> Option<EventId> {
    const MOST_EVENTS: usize = 2_000;
    let is_grant = |end: &EventId| *end > hold.acquire && trace.event(*end).kind() == Some(Kind::LockAcquire);
    let grant = hold.release.filter(is_grant).filter(|_| hold.lost.is_none())?;
    let later = trace.line_events(hold.line?).after(grant);
    // Find the task's next operation on the lock. If that is an acquire, any later release ends another hold.
    let is_of_lock = |event: &EventId| {
        let event = trace.event(*event);
        matches!(event.kind(), Some(Kind::LockRelease | Kind::LockAcquire)) && lock_of(event) == Some(hold.lock)
    };
    let next = later.iter().take(MOST_EVENTS).find(is_of_lock);
    next.filter(|event| trace.event(*event).kind() == Some(Kind::LockRelease))
}

/// The last event in `own` before `end`, or the last of all if `end` is `None`.
fn last_before(own: EventList<'_>, end: Option<EventId>) -> Option<EventId> {
    end.map_or(own, |end| own.before(end)).last()
}

/// Returns the event up to which an interval is known: `last`, its owner's last event before `end`, but no earlier than
/// `begin`. Returns `None` if that is `end` itself.
pub(super) fn last_word(last: Option<EventId>, begin: EventId, end: Option<EventId>) -> Option<EventId> {
    let last = last.map_or(begin, |last| last.max(begin));
    (Some(last) != end).then_some(last)
}

/// Returns the earlier of `placed` and `known`. `placed` counts only if it is a `lost` event, because the facts assign
/// a loss at an unknown position to the trace's last event.
fn earlier(trace: &Trace, placed: Option<EventId>, known: Option<EventId>) -> Option<EventId> {
    let placed = placed.filter(|lost| trace.event(*lost).kind() == Some(Kind::Lost));
    placed.into_iter().chain(known).min()
}

/// Whether an event of this kind ends such a wait directly, rather than only implying that it has ended.
fn ends(on: WaitOn, kind: Option<Kind>) -> bool {
    let Some(kind) = kind else { return false };
    match on {
        WaitOn::Lock(_) => matches!(kind, Kind::LockAcquire | Kind::LockUpgrade),
        WaitOn::Join(_) => kind == Kind::TaskJoined,
        WaitOn::Rpc(_) => kind == Kind::RpcReturn,
        WaitOn::Sleep { .. } => kind == Kind::SleepEnd,
        WaitOn::Condition(_) => kind == Kind::CondWake,
        WaitOn::Group(_) => kind == Kind::GroupPass,
        WaitOn::Semaphore(_) => kind == Kind::SemAcquire,
        WaitOn::Poll => kind == Kind::TaskPoll,
        // All cases of a select end when the first one completes.
        WaitOn::Channel { .. } | WaitOn::Timer(_) => {
            matches!(kind, Kind::ChanSent | Kind::ChanReceived | Kind::TimerFire | Kind::TimerStop)
        }
    }
}
