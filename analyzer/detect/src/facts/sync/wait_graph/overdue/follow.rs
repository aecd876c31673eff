//! Finds the task on which each late wait depends: a holder, a joined task, a handler, or whoever took its request.

use std::collections::BTreeMap;

use peerscope_format::value::Id;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TaskId};
use rustc_hash::FxHashMap;

use super::late::Late;
use super::{LastSeen, Link, Request};
use crate::facts::sync::slow_waits::OVERDUE_NS;
use crate::facts::sync::wait_graph::objects::object_of;
use crate::facts::sync::wait_graph::partners::steps_before;
use crate::facts::sync::wait_graph::polls::back_from;
use crate::facts::sync::wait_graph::wakers::LastWakers;
use crate::facts::sync::wait_graph::{Blocker, Moment, WaitGraph};
use crate::facts::{Wait, WaitOn};

/// What a late wait depends on.
#[derive(Clone, Copy)]
pub(super) enum Next {
    /// A task that is late too.
    Late(TaskId),
    /// A task that is not.
    NotLate(LastSeen),
    /// Nothing that is stuck: its queue moves, or is one of idle workers.
    Idle,
    /// No task that the trace shows.
    Unknown,
}

/// A task that must act to end a wait, and the event from which that is so.
type Debtor = (TaskId, Option<EventId>);

/// By task of `late`: what it depends on. Also completes their links.
pub(super) fn all(
    moment: &Moment<'_, '_>,
    graph: &WaitGraph,
    late: &mut BTreeMap<TaskId, Late>,
) -> FxHashMap<TaskId, Next> {
    let trace = moment.facts.trace();
    let queues = late.values().filter_map(|it| queue_of(trace.event(it.link.request?.sent)));
    let wakers = LastWakers::of(trace, late.values().map(|it| it.link.wait.on).chain(queues), moment.now);
    for Late { link, .. } in late.values_mut() {
        link.waker = wakers.get(link.wait.on);
        // The graph does not look at the channels of a program that has ended well.
        if link.waker.is_some() {
            link.request = None;
        }
    }
    find_takers(moment, late);
    let mut shared = FxHashMap::default();
    for on in late.values().map(|it| it.link.wait.on).filter(|on| matches!(on, WaitOn::Group(_) | WaitOn::Semaphore(_)))
    {
        shared.entry(on).or_insert_with(|| first_debtors(moment, late, on));
    }
    let follower = Follower { moment, graph, late, wakers, shared };
    let found = Vec::from_iter(late.iter().map(|(task, it)| (*task, follower.next(&it.link))));
    for (late, (_, (_, since))) in late.values_mut().zip(&found) {
        late.link.blocked_since = *since;
    }
    found.into_iter().map(|(task, (next, _))| (task, next)).collect()
}

/// The members of a group, or the holders of permits, that matter most: the late ones, and then the oldest.
fn first_debtors(moment: &Moment<'_, '_>, late: &BTreeMap<TaskId, Late>, on: WaitOn) -> Vec<Debtor> {
    /// Only one is followed, but that may be the waiting task itself.
    const KEPT: usize = 2;
    let holder = |acquire: EventId| Some((moment.facts.trace().event(acquire).task()?, Some(acquire)));
    let mut debtors: Vec<Debtor> = match on {
        WaitOn::Group(_) => moment.objects.members(on).into_iter().map(|task| (task, None)).collect(),
        _ => moment.objects.permit_holds(on).into_iter().filter_map(holder).collect(),
    };
    debtors.retain(|(task, _)| moment.lives(*task));
    debtors.sort_by_key(|(task, _)| !late.contains_key(task));
    debtors.truncate(KEPT);
    debtors
}

/// What a sender waits for if the channel of `sent` is full.
fn queue_of(sent: Event<'_>) -> Option<WaitOn> {
    let WaitOn::Channel { channel, .. } = object_of(sent)? else { return None };
    Some(WaitOn::Channel { channel, sends: true })
}

/// The queue and the identity of the value that `event` sends or receives.
fn value(event: Event<'_>) -> Option<(WaitOn, Id<'_>)> {
    let (item, number) = match event.body() {
        Body::ChanSent(body) => (body.item, body.seq),
        Body::ChanReceived(body) => (body.item, body.seq),
        _ => return None,
    };
    Some((queue_of(event)?, item.or(number.map(Id::Number))?))
}

/// Finds the receive that took each request.
fn find_takers(moment: &Moment<'_, '_>, late: &mut BTreeMap<TaskId, Late>) {
    let trace = moment.facts.trace();
    let requests = late.values_mut().filter_map(|it| it.link.request.as_mut());
    let mut requests = FxHashMap::from_iter(requests.filter_map(|it| Some((value(trace.event(it.sent))?, it))));
    for received in trace.events_of(&[Kind::ChanReceived]).take_while(|event| event.id() <= moment.now) {
        if requests.is_empty() {
            break;
        }
        if let Some(request) = value(received).and_then(|value| requests.remove(&value)) {
            request.taken = Some(received.id());
        }
    }
    requests.into_values().for_each(|request| request.is_unread = true);
}

struct Follower<'a, 'f, 't> {
    moment: &'a Moment<'f, 't>,
    graph: &'a WaitGraph,
    late: &'a BTreeMap<TaskId, Late>,
    wakers: LastWakers,
    /// The debtors of each group and semaphore, which all its waits share.
    shared: FxHashMap<WaitOn, Vec<Debtor>>,
}

impl Follower<'_, '_, '_> {
    /// What `link` depends on, and the event from which that is so.
    fn next(&self, link: &Link) -> (Next, Option<EventId>) {
        let debtors = self.debtors(link);
        let is_recent = |event: EventId| self.moment.since(event) < OVERDUE_NS;
        let changes_hands = !debtors.is_empty() && debtors.iter().all(|(_, since)| since.is_some_and(is_recent));
        if let Some((task, since)) = debtors.iter().find(|(task, _)| self.late.contains_key(task)) {
            let is_idle = since.is_some_and(|acquire| self.is_idle_worker(link, *task, acquire));
            return (if is_idle { Next::Idle } else { Next::Late(*task) }, *since);
        }
        if changes_hands || link.waker.is_some_and(is_recent) {
            return (Next::Idle, None);
        }
        if let Some((task, since)) = debtors.first() {
            return (self.not_late(link, *task, *since), *since);
        }
        // The task that last used the other end may be one of many, so it counts only if it is stuck itself.
        let partner = self.last_partner(link).filter(|task| *task != link.wait.task);
        let partner = partner.filter(|task| self.late.get(task).is_some_and(|it| it.is_owed() || it.is_test));
        (partner.or_else(|| self.spawned_for(link)).map_or(Next::Unknown, Next::Late), None)
    }

    /// A late task among those that were spawned just before a wait for the first value on a channel. One of those is
    /// likely to send it.
    fn spawned_for(&self, link: &Link) -> Option<TaskId> {
        if link.waker.is_some() {
            return None;
        }
        let mut children = steps_before(self.moment, &link.wait).map_while(|step| match step.body() {
            Body::TaskSpawn(spawn) => step.trace().task_of(step, spawn.child?),
            _ => None,
        });
        children.find(|child| self.late.contains_key(child))
    }

    /// The tasks that are known to owe the end of the wait.
    fn debtors(&self, link: &Link) -> Vec<Debtor> {
        let (moment, wait) = (self.moment, &link.wait);
        let of_blocker = |blocker: &Blocker| match *blocker {
            Blocker::Holder { acquire: since, task } | Blocker::Handler { recv: since, task } => {
                Some((task?, Some(since)))
            }
            Blocker::Child(task) | Blocker::Poller { task, .. } => Some((task, None)),
        };
        let mut debtors: Vec<Debtor> = match wait.on {
            WaitOn::Poll => {
                self.graph.of(wait.task).iter().flat_map(|it| &it.blockers).filter_map(of_blocker).collect()
            }
            WaitOn::Group(_) | WaitOn::Semaphore(_) => self.shared[&wait.on].clone(),
            WaitOn::Channel { .. } => Vec::from_iter(link.request.and_then(|it| Some((self.server(it)?, None)))),
            _ => moment.of_case(self.graph, wait).0.iter().filter_map(of_blocker).collect(),
        };
        // A task that has some permits of a pool, and wants more, needs those of the others.
        if matches!(wait.on, WaitOn::Semaphore(_)) && debtors.len() > 1 {
            debtors.retain(|(task, _)| *task != wait.task);
        }
        // A lock that its holder has kept beyond its end is still held.
        debtors.retain(|(task, _)| matches!(wait.on, WaitOn::Lock(_)) || moment.lives(*task));
        debtors
    }

    /// The task that is still handling `request`: the one that took it, or one that this has spawned for it.
    fn server(&self, request: Request) -> Option<TaskId> {
        /// How many events of the task are searched for its return to the queue.
        const MAX_SEARCHED: usize = 1_024;
        let trace = self.moment.facts.trace();
        let taken = trace.event(request.taken?);
        let since = trace.task_events(taken.task()?).after(taken.id()).iter().take(MAX_SEARCHED);
        let mut child = None;
        for event in since.take_while(|event| *event <= self.moment.now).map(|event| trace.event(event)) {
            match event.body() {
                Body::TaskSpawn(spawn) => child = child.or(spawn.child.and_then(|id| trace.task_of(event, id))),
                Body::ChanRecv(_) | Body::ChanReceived(_) if object_of(event) == object_of(taken) => return child,
                _ => {}
            }
        }
        taken.task()
    }

    fn last_partner(&self, link: &Link) -> Option<TaskId> {
        let trace = self.moment.facts.trace();
        let last = match link.request {
            Some(Request { taken: Some(taken), .. }) => taken,
            Some(Request { sent, .. }) => self.wakers.get(queue_of(trace.event(sent))?)?,
            None => link.waker?,
        };
        trace.event(last).task()
    }

    /// Whether `holder` waits for a job, under a lock that it took at the line at which `link` waits for it. That is
    /// how a pool shares a receiver.
    fn is_idle_worker(&self, link: &Link, holder: TaskId, acquire: EventId) -> bool {
        let trace = self.moment.facts.trace();
        let waits_for_job = |it: &Wait| matches!(it.on, WaitOn::Channel { sends: false, .. });
        matches!(link.wait.on, WaitOn::Lock(_))
            && trace.event(acquire).src().is_some_and(|line| trace.event(link.wait.begin).src() == Some(line))
            && self.graph.of(holder).is_some_and(|stuck| waits_for_job(&stuck.wait))
            && self.late.get(&holder).is_none_or(|it| !it.is_owed())
    }

    fn not_late(&self, link: &Link, task: TaskId, since: Option<EventId>) -> Next {
        /// How many events are searched for one with a line. Polls and wakes have none.
        const MAX_SEARCHED: usize = 64;
        let (moment, trace) = (self.moment, self.moment.facts.trace());
        if since.is_some_and(|acquire| self.is_idle_worker(link, task, acquire)) {
            return Next::Idle;
        }
        let steps = || back_from(trace, moment.now, task).take(MAX_SEARCHED).filter(|event| !event.is_of_search());
        let Some(last) = steps().next() else { return Next::Unknown };
        let shown = steps().find(|event| event.src().is_some()).unwrap_or(last);
        let is_silent = self.graph.of(task).is_none() && moment.since(last.id()) >= OVERDUE_NS;
        Next::NotLate(LastSeen { task, event: shown.id(), ago_ns: moment.since(shown.id()), is_silent })
    }
}
