//! Determines the scheduling state of each async task, such as suspended, woken or blocking its thread, for deadlock
//! detection.
//!
//! An async task's recorded waits block it only while it is suspended, and only if it waits for nothing else. A task
//! with more wakers than recorded waits also waits for something untraced, such as I/O, and may still continue.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TaskId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::polls::{back_from, blocked_thread};
use super::processes::LONG_NS;
use super::{Moment, flag};
use crate::facts::{Wait, WaitOn};

/// The async tasks at one moment.
#[derive(Default)]
pub(super) struct Schedule {
    /// Tasks that can continue although none of their waits ends.
    pub(super) active: FxHashSet<TaskId>,
    /// Suspended tasks that were not woken, in a trace that records wakes.
    pub(super) asleep: FxHashSet<TaskId>,
    /// Tasks that have a waker for every wait. A wait that is already satisfied keeps no waker, so in that case one of
    /// the wakers belongs to something untracked.
    pub(super) has_all_wakers: FxHashSet<TaskId>,
    /// Suspended tasks that were woken or wait for a timer, and so need only a thread. Each comes with the time from
    /// which it is runnable.
    pub(super) due: Vec<(TaskId, u64)>,
    /// Tasks that another thread polled last, each with the `task.pend` by which it released that thread, if it has.
    pub(super) on_workers: Vec<(TaskId, Option<EventId>)>,
    /// Waits in a `block_on` inside a poll, each with the thread that stays blocked.
    pub(super) in_block_on: Vec<(TaskId, Wait)>,
    /// Polls that block their thread in untracked code: the thread and the task's wait.
    pub(super) stalled: Vec<(TaskId, Wait)>,
    /// Waits that are over, such as expired timers, but whose futures are no longer polled; one per task, sorted by
    /// task.
    pub(super) expired: Vec<Wait>,
}

/// The last poll of a task.
struct Poll<'t> {
    begin: Event<'t>,
    thread: Option<TaskId>,
    pend: Option<Event<'t>>,
    /// The time of a wake since the poll began.
    woken: Option<u64>,
    /// The task's last event other than a wake.
    last: Event<'t>,
}

impl Schedule {
    /// Finds the state of each task, and reduces `waits`, which are sorted by task, to those that decide whether it
    /// continues.
    pub(super) fn of(moment: &Moment<'_, '_>, waits: &mut Vec<Wait>) -> Schedule {
        let (trace, mut schedule) = (moment.facts.trace(), Schedule::default());
        if trace.count_of(&[Kind::TaskPoll]) == 0 {
            return schedule;
        }
        let tasks = trace.tasks().ids().filter(|task| moment.lives(*task) && moment.facts.coverage().is_polled(*task));
        let polls: Vec<_> = tasks.filter_map(|task| Some((task, last_poll(moment, task)?))).collect();
        let hosts: FxHashSet<_> = polls.iter().filter_map(|(task, poll)| poll.thread.filter(|by| by != task)).collect();
        let has_wakes = trace.count_of(&[Kind::TaskWake]) > 0;
        let (mut ignored, mut stale, mut given) = (FxHashSet::default(), None, None);
        for (task, poll) in polls {
            let own = &waits[waits.partition_point(|wait| wait.task < task)..];
            let own = &own[..own.partition_point(|wait| wait.task == task)];
            let blocks = poll.pend.and_then(|pend| trace.task_of(pend, pend.field("thread")?));
            if poll.thread.is_some_and(|thread| thread != task) {
                schedule.on_workers.push((task, poll.pend.filter(|_| blocks.is_none()).map(|pend| pend.id())));
            }
            let Some(pend) = poll.pend else {
                let only = schedule.in_poll(moment, task, &poll, own, hosts.contains(&task));
                ignored
                    .extend(own.iter().map(|wait| wait.begin).filter(|begin| only.is_some_and(|only| only != *begin)));
                continue;
            };
            let is_frozen = moment.process(task).is_frozen();
            match (blocks, own.last()) {
                (Some(thread), Some(wait)) if poll.woken.is_none() => schedule.in_block_on.push((thread, *wait)),
                (Some(thread), None) if is_frozen => {
                    let untracked = Wait { task, begin: pend.id(), end: None, lost: None, on: WaitOn::Poll };
                    schedule.stalled.push((thread, untracked));
                }
                _ => {}
            }
            let has_thread = blocks.is_some() || poll.thread == Some(task);
            let timers = own.iter().filter_map(|wait| deadline(moment, wait));
            let due = poll.woken.into_iter().chain(timers).min().filter(|_| is_frozen || !has_thread);
            // The timers of an abandoned future have fired; they only look overdue.
            let is_abandoned = has_abandoned_combinator(pend);
            schedule
                .due
                .extend(due.filter(|_| !is_abandoned || poll.woken.is_some() || is_frozen).map(|since| (task, since)));
            let Some(first) = own.first() else { continue };
            let wakers = if let Body::TaskPend(body) = pend.body() { body.wakers } else { None };
            // An emitter that takes a census also counts wakers, and omits a count of one.
            let wakers = wakers.or(moment.process(task).census.as_ref().map(|_| 1));
            let is_expired = |wait: &Wait| {
                deadline(moment, wait).is_some_and(|due| due < poll.begin.ts())
                    || is_abandoned && is_over(moment, wait, &mut given)
            };
            let expired: Vec<Wait> = own.iter().copied().filter(is_expired).collect();
            let mut has_more_wakers = |waits: usize| {
                let surplus = wakers.unwrap_or(0).saturating_sub(waits as u64);
                surplus > 0
                    && surplus > stale.get_or_insert_with(|| stale_wakers(moment)).get(&task).copied().unwrap_or(0)
            };
            let rest = own.len() - expired.len();
            let is_settled = poll.woken.is_none() && moment.is_long_ago(pend.id());
            if is_settled && !expired.is_empty() && rest > 0 && !has_more_wakers(rest) {
                ignored.extend(expired.iter().map(|wait| wait.begin));
                schedule.expired.extend(expired.last());
            } else if poll.woken.is_some()
                || has_more_wakers(own.len())
                || !is_abandoned && is_nested(moment, first, own, pend)
            {
                schedule.active.insert(task);
                continue;
            }
            if has_more_wakers(own.len() - 1) {
                schedule.has_all_wakers.insert(task);
            }
            if has_wakes || wakers.is_some() {
                schedule.asleep.insert(task);
            }
        }
        waits.retain(|wait| !ignored.contains(&wait.begin));
        waits.extend(schedule.stalled.iter().map(|(_, wait)| *wait).filter(|wait| wait.on == WaitOn::Poll));
        waits.sort_by_key(|wait| wait.task);
        schedule
    }

    /// Classifies a task whose poll has not returned. Returns the begin of the wait that blocks it, if one does.
    fn in_poll(
        &mut self,
        moment: &Moment<'_, '_>,
        task: TaskId,
        poll: &Poll<'_>,
        own: &[Wait],
        is_host: bool,
    ) -> Option<EventId> {
        let (trace, process) = (moment.facts.trace(), moment.process(task));
        let newest = own.last().filter(|wait| wait.begin > poll.begin.id());
        if let Some(begin) = newest.map(|wait| trace.event(wait.begin))
            && (blocked_thread(begin).is_some() || flag(begin, "alone"))
        {
            return (!begin.record().fields().any(|(name, ..)| name == "select")).then_some(begin.id());
        }
        let thread = poll.thread.unwrap_or(task);
        // A thread that polls its own future may have finished it: no event marks that.
        let is_inside = thread != task || is_host;
        let is_long = moment.is_long_ago(poll.last.id());
        let is_parked = process.is_parked(thread, poll.last.ts().saturating_add(LONG_NS));
        let is_blocked =
            process.is_frozen() || is_parked.unwrap_or(is_long && (process.was_given_up || newest.is_some()));
        if is_blocked && is_inside {
            let untracked = Wait { task, begin: poll.last.id(), end: None, lost: None, on: WaitOn::Poll };
            let is_overdue =
                |wait: &Wait| deadline(moment, wait).is_some_and(|due| due.saturating_add(LONG_NS) < process.until);
            if process.is_frozen() || own.iter().all(|wait| !moment.is_limited(wait) || is_overdue(wait)) {
                let wait = newest.copied().filter(|wait| wait.begin == poll.last.id() && !moment.is_limited(wait));
                self.stalled.push((thread, wait.unwrap_or(untracked)));
                return Some(wait.map_or(poll.begin.id(), |wait| wait.begin));
            }
        }
        if !is_blocked
            && !own.is_empty()
            && !process.ends_parked(thread)
            && (thread != task || process.census.is_some())
        {
            self.active.insert(task);
        }
        None
    }
}

fn last_poll<'t>(moment: &Moment<'_, 't>, task: TaskId) -> Option<Poll<'t>> {
    let trace = moment.facts.trace();
    let (mut pend, mut last, mut woken) = (None, None, None);
    for event in back_from(trace, moment.now, task) {
        if event.kind() == Some(Kind::TaskWake) {
            woken = Some(event.ts());
            continue;
        }
        let last = *last.get_or_insert(event);
        if event.kind() == Some(Kind::TaskPend) {
            pend = pend.or(Some(event));
        } else if let (Some(Kind::TaskPoll), Body::TaskPoll(body)) = (event.kind(), event.body()) {
            return Some(Poll {
                begin: event,
                thread: body.by.and_then(|by| trace.task_of(event, by)),
                pend,
                woken,
                last,
            });
        }
    }
    None
}

/// When a sleep or timer expires.
pub(super) fn deadline(moment: &Moment<'_, '_>, wait: &Wait) -> Option<u64> {
    let begin = moment.facts.trace().event(wait.begin);
    let after = match begin.body() {
        Body::Sleep(body) => body.duration,
        Body::TimerSet(body) => body.after,
        _ => None,
    };
    Some(begin.ts().saturating_add(after?))
}

/// Whether the task once waited through a combinator, and all its wakers now belong to waits outside of it. A
/// combinator that is still polled keeps a waker.
fn has_abandoned_combinator(pend: Event<'_>) -> bool {
    let wakers = if let Body::TaskPend(body) = pend.body() { body.wakers } else { None };
    wakers.zip(pend.field::<u64>("direct")).is_some_and(|(wakers, direct)| wakers <= direct)
}

/// Whether `wait` was satisfied long ago, so that any poll would have ended it. `given` caches the last send on each
/// channel that no receive has followed.
fn is_over(moment: &Moment<'_, '_>, wait: &Wait, given: &mut Option<FxHashMap<WaitOn, EventId>>) -> bool {
    let trace = moment.facts.trace();
    let ended = match wait.on {
        WaitOn::Join(child) => trace.lifetime(child).end,
        WaitOn::Channel { sends: false, .. } => {
            let given = given.get_or_insert_with(|| {
                let events = trace.events_of(&[Kind::ChanSent, Kind::ChanReceived]);
                let mut given = FxHashMap::default();
                for event in events.take_while(|event| event.id() <= moment.now) {
                    match (super::objects::object_of(event), event.kind()) {
                        (Some(channel), Some(Kind::ChanSent)) => _ = given.insert(channel, event.id()),
                        (Some(channel), _) => _ = given.remove(&channel),
                        _ => {}
                    }
                }
                given
            });
            given.get(&wait.on).copied().filter(|sent| *sent > wait.begin)
        }
        _ => {
            return deadline(moment, wait)
                .is_some_and(|due| due.saturating_add(LONG_NS) < moment.process(wait.task).until);
        }
    };
    ended.is_some_and(|ended| ended <= moment.now && moment.is_long_ago(ended))
}

/// Whether the task waits through a combinator that may hide untracked waits behind one waker. If its newest wait began
/// outside of one, and it has no second waker, the combinator is no longer polled.
fn is_nested(moment: &Moment<'_, '_>, first: &Wait, own: &[Wait], pend: Event<'_>) -> bool {
    let since = back_from(pend.trace(), moment.now, first.task).take_while(|event| event.id() > first.begin);
    let mut pends = since.filter(|event| event.kind() == Some(Kind::TaskPend));
    let Some(nested) = pends.find(|pend| flag(*pend, "nested")) else { return false };
    let direct = own.iter().filter(|wait| wait.begin > nested.id()).count() as u64;
    !matches!(pend.body(), Body::TaskPend(body) if body.wakers.unwrap_or(1) <= direct)
}

/// By task: the wakers that cancelled receives left in queues, which keep them until the next send.
fn stale_wakers(moment: &Moment<'_, '_>) -> FxHashMap<TaskId, u64> {
    use Kind::{ChanClose, ChanNew, ChanReceived, ChanRecv, ChanSent};
    // By queue: the task whose waker it has, and whether that receive was cancelled.
    let mut queues: FxHashMap<_, (Option<TaskId>, bool)> = FxHashMap::default();
    let events = moment.facts.trace().events_of(&[ChanNew, ChanRecv, ChanReceived, ChanSent, ChanClose]);
    for event in events.take_while(|event| event.id() <= moment.now) {
        let Some(channel) = super::objects::object_of(event) else { continue };
        match (event.body(), queues.get_mut(&channel)) {
            (Body::ChanNew(body), None) if body.flavor == Some("queue") => _ = queues.insert(channel, (None, false)),
            (Body::ChanRecv(_), Some(queue)) => *queue = (event.task(), false),
            (Body::ChanReceived(body), Some(queue)) if body.outcome == Some("cancelled") => queue.1 = true,
            (_, Some(queue)) => queue.0 = None,
            _ => {}
        }
    }
    let mut stale = FxHashMap::default();
    for task in queues.into_values().filter_map(|(task, is_cancelled)| task.filter(|_| is_cancelled)) {
        *stale.entry(task).or_default() += 1;
    }
    stale
}
