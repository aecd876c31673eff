//! The scheduling state of async tasks. Their open waits count only while they are suspended, and only if those are all that
//! they wait for: a task with more wakers than recorded waits also waits for something untracked, such as I/O.

use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::{FxHashMap, FxHashSet};

use super::polls::{back_from, blocked_thread};
use super::processes::LONG_NS;
use super::{Moment, flag};
use crate::facts::{Wait, WaitOn};
use crate::model::{Event, EventId, TaskId};

/// The async tasks at one moment.
#[derive(Default)]
pub(super) struct Schedule {
    /// Tasks that can continue although none of their waits ends.
    pub(super) active: FxHashSet<TaskId>,
    /// Suspended tasks that were not woken, in a trace that records wakes.
    pub(super) asleep: FxHashSet<TaskId>,
    /// Those with a waker for every wait. A wait that is satisfied keeps none, so then one belongs to something untracked.
    pub(super) has_all_wakers: FxHashSet<TaskId>,
    /// Suspended tasks that were woken or wait for a timer, and so need nothing but a thread.
    pub(super) due: Vec<TaskId>,
    /// Polls that block their thread in untracked code: the thread and the task's wait.
    pub(super) stalled: Vec<(TaskId, Wait)>,
    /// Expired timers whose futures are no longer polled.
    pub(super) expired: Vec<Wait>,
}

/// The last poll of a task.
struct Poll<'t> {
    begin: Event<'t>,
    thread: Option<TaskId>,
    pend: Option<Event<'t>>,
    is_woken: bool,
    /// The task's last event other than a wake.
    last: Event<'t>,
}

impl Schedule {
    /// Finds the state of each task, and reduces `waits`, which are sorted by task, to those that decide whether it continues.
    pub(super) fn of(moment: &Moment<'_, '_>, waits: &mut Vec<Wait>) -> Schedule {
        let (trace, mut schedule) = (moment.facts.trace(), Schedule::default());
        if trace.count_of(&[Kind::TaskPoll]) == 0 {
            return schedule;
        }
        let tasks = trace.tasks().ids().filter(|task| moment.lives(*task) && moment.facts.coverage().is_polled(*task));
        let polls: Vec<_> = tasks.filter_map(|task| Some((task, last_poll(moment, task)?))).collect();
        let hosts: FxHashSet<_> = polls.iter().filter_map(|(task, poll)| poll.thread.filter(|by| by != task)).collect();
        let has_wakes = trace.count_of(&[Kind::TaskWake]) > 0;
        let (mut ignored, mut stale) = (FxHashSet::default(), None);
        for (task, poll) in polls {
            let own = &waits[waits.partition_point(|wait| wait.task < task)..];
            let own = &own[..own.partition_point(|wait| wait.task == task)];
            let Some(pend) = poll.pend else {
                let only = schedule.in_poll(moment, task, &poll, own, hosts.contains(&task));
                ignored
                    .extend(own.iter().map(|wait| wait.begin).filter(|begin| only.is_some_and(|only| only != *begin)));
                continue;
            };
            if poll.is_woken || own.iter().any(|wait| deadline(moment, wait).is_some()) {
                schedule.due.push(task);
            }
            let Some(first) = own.first() else { continue };
            let wakers = if let Body::TaskPend(body) = pend.body() { body.wakers } else { None };
            // An emitter that takes a census also counts wakers, and omits a count of one.
            let wakers = wakers.or(moment.process(task).census.as_ref().map(|_| 1));
            let is_expired = |wait: &Wait| deadline(moment, wait).is_some_and(|due| due < poll.begin.ts());
            let expired: Vec<Wait> = own.iter().copied().filter(is_expired).collect();
            let mut has_more_wakers = |waits: usize| {
                let surplus = wakers.unwrap_or(0).saturating_sub(waits as u64);
                surplus > 0
                    && surplus > stale.get_or_insert_with(|| stale_wakers(moment)).get(&task).copied().unwrap_or(0)
            };
            let rest = own.len() - expired.len();
            let is_settled = !poll.is_woken && moment.is_long_ago(pend.id());
            if is_settled && !expired.is_empty() && rest > 0 && !has_more_wakers(rest) {
                ignored.extend(expired.iter().map(|wait| wait.begin));
                schedule.expired.push(expired[0]);
            } else if poll.is_woken || has_more_wakers(own.len()) || is_nested(moment, first, own, pend) {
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
    let (mut pend, mut last, mut is_woken) = (None, None, false);
    for event in back_from(trace, moment.now, task) {
        if event.kind() == Some(Kind::TaskWake) {
            is_woken = true;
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
                is_woken,
                last,
            });
        }
    }
    None
}

/// When a sleep or timer expires.
fn deadline(moment: &Moment<'_, '_>, wait: &Wait) -> Option<u64> {
    let begin = moment.facts.trace().event(wait.begin);
    let after = match begin.body() {
        Body::Sleep(body) => body.duration,
        Body::TimerSet(body) => body.after,
        _ => None,
    };
    Some(begin.ts().saturating_add(after?))
}

/// Whether the task waits through a combinator that may hide untracked waits behind one waker. If its newest wait began outside of
/// one, and it has no second waker, the combinator is no longer polled.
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
