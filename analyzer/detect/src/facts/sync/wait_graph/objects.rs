//! Reconstructs the state of the channels, condition variables, wait groups and semaphores on which tasks are waiting.
//!
//! Deadlock detection needs two things from it: which tasks have used each object, and whether a wait is about to end.
//! The latter matters because a program may be killed after a value was sent and before its receiver woke up. That
//! receiver looks blocked, but is not.

use std::cmp::Reverse;
use std::collections::VecDeque;

use peerscope_format::vocabulary::{Body, ChanNew, Kind};
use peerscope_trace::model::{Event, EventId, TaskId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::doubts::may_have_passed_on;
use super::partners::request;
use super::{Moment, Wait, WaitOn, flag};

const KINDS: [Kind; 13] = [
    Kind::GroupAdd,
    Kind::CondNew,
    Kind::GroupNew,
    Kind::ChanNew,
    Kind::ChanSent,
    Kind::ChanReceived,
    Kind::ChanClose,
    Kind::CondNotify,
    Kind::CondWake,
    Kind::GroupDone,
    Kind::SemNew,
    Kind::SemAcquire,
    Kind::SemRelease,
];

/// The objects of the open waits.
#[derive(Default)]
pub(super) struct Objects {
    given: FxHashMap<WaitOn, Given>,
    /// The oldest open wait for each object and direction.
    first: FxHashMap<WaitOn, Wait>,
}

impl Objects {
    pub(super) fn of(moment: &Moment<'_, '_>, waits: &[Wait]) -> Objects {
        let (trace, mut objects) = (moment.facts.trace(), Objects::default());
        let mut needs_scan = false;
        for wait in waits {
            let first = objects.first.entry(wait.on).or_insert(*wait);
            *first = if wait.begin < first.begin { *wait } else { *first };
            let given = objects.given.entry(object(wait.on)).or_default();
            match wait.on {
                WaitOn::Lock(lock) if *first == *wait && moment.schedule.asleep.contains(&wait.task) => {
                    let holds = moment.facts.holds();
                    let is_free = holds.holders_at(lock, moment.now).next().is_none();
                    let last = holds.of_lock(lock).rev().find(|hold| hold.acquire <= moment.now);
                    given.last = last.and_then(|hold| hold.release).filter(|_| is_free);
                    given.last_use = given.last;
                    continue;
                }
                WaitOn::Channel { sends, .. } => given.offers[usize::from(sends)].add(wait.task),
                WaitOn::Condition(_) | WaitOn::Group(_) | WaitOn::Semaphore(_) => {}
                _ => continue,
            }
            needs_scan |= !moment.process(wait.task).has_exited || !moment.is_leftover(wait);
            if let Some((queue, _)) = request(moment, wait) {
                objects.given.entry(object(queue)).or_default();
            }
        }
        for event in trace.events_of(&KINDS).take_while(|event| needs_scan && event.id() <= moment.now) {
            if let Some(given) = object_of(event).and_then(|on| objects.given.get_mut(&on)) {
                given.take_in(event);
                given.note_user(event);
            }
        }
        objects
    }

    /// Whether `wait` can end without another task of the trace doing anything more.
    pub(super) fn ends_unaided(&self, moment: &Moment<'_, '_>, wait: &Wait) -> bool {
        let given = &self.given[&object(wait.on)];
        if moment.facts.sockets().of(wait.on).is_some() {
            // Its traffic is not recorded. The census counts data in flight and deadlines as wakers.
            return moment.process(wait.task).census.is_none();
        }
        let is_asleep = moment.schedule.asleep.contains(&wait.task) || moment.process(wait.task).ends_parked(wait.task);
        let is_next = self.first[&wait.on] == *wait || given.is_for_all;
        let awaits_more = is_next && moment.schedule.has_all_wakers.contains(&wait.task);
        given.is_external || (!is_asleep || awaits_more) && given.ends(moment, wait)
    }

    /// Finds a free resource that the first task in its queue has not taken, although that task has been polled since.
    /// Returns the task's wait and the event that freed the resource.
    pub(super) fn unclaimed(&self, moment: &Moment<'_, '_>, on: WaitOn) -> Option<(Wait, EventId)> {
        let first = *self.first.get(&on).filter(|first| moment.schedule.asleep.contains(&first.task))?;
        let given = &self.given[&object(on)];
        let grant = match on {
            WaitOn::Lock(_) => given.last,
            WaitOn::Semaphore(_) if given.is_pool && given.ends(moment, &first) => given.last,
            WaitOn::Channel { sends: true, .. } if given.ends(moment, &first) => given.last_use,
            _ => None,
        };
        let last = moment.facts.trace().lifetime(first.task).last?;
        // A receive is recorded after it has woken the sender.
        grant.filter(|grant| *grant < last || matches!(on, WaitOn::Channel { .. })).map(|grant| (first, grant))
    }

    /// The tasks that are known to end waits for `on`; `None` if there are none, or the trace suggests others.
    pub(super) fn partners(&self, moment: &Moment<'_, '_>, on: WaitOn) -> Option<Vec<TaskId>> {
        let given = &self.given[&object(on)];
        let stays = |(task, (_, acquire)): (&TaskId, &(i64, EventId))| {
            let expired = &moment.schedule.expired;
            let future = expired.binary_search_by_key(task, |wait| wait.task).map(|place| expired[place]);
            future.is_ok_and(|future| *acquire < future.begin) || !may_have_passed_on(moment.facts, *task, *acquire)
        };
        let mut tasks: Vec<TaskId> = match on {
            WaitOn::Channel { sends, .. } => given.users[usize::from(!sends)].iter().copied().collect::<Option<_>>()?,
            WaitOn::Condition(_) => given.users[1].iter().copied().collect::<Option<_>>()?,
            WaitOn::Semaphore(_) if given.is_pool && !given.permits_move && given.holders.iter().all(stays) => {
                given.holders.keys().copied().collect()
            }
            // A task that waits for the group is no member, so the members were guessed wrongly.
            WaitOn::Group(_) if given.users[1].contains(&Some(self.first[&on].task)) => return None,
            WaitOn::Group(_) if given.left[0] == given.users[1].len() as i64 => {
                given.users[1].iter().copied().collect::<Option<_>>()?
            }
            WaitOn::Lock(_) => Vec::new(),
            _ => return None,
        };
        tasks.extend(self.unclaimed(moment, on).map(|(first, _)| first.task));
        (!tasks.is_empty() && !given.is_external).then_some(tasks)
    }

    /// The tasks that seem to be members of a wait group and have not finished, in the order of their ids.
    pub(super) fn members(&self, on: WaitOn) -> Vec<TaskId> {
        let mut members = Vec::from_iter(self.given[&on].users[1].iter().flatten().copied());
        members.sort();
        members
    }

    /// Whether a value has ever passed through the channel.
    pub(super) fn has_had_value(&self, on: WaitOn) -> bool {
        matches!(on, WaitOn::Channel { .. }) && self.given[&object(on)].last_use.is_some()
    }

    /// Orders the cases of a select, so that the one for which it really waits comes first.
    pub(super) fn rank_of_case(&self, wait: &Wait) -> impl Ord + use<> {
        let is_way_out = (wait.is_for_time(), self.is_external(wait.on));
        let sends = matches!(wait.on, WaitOn::Channel { sends: true, .. });
        // A channel for shutdown has had no value, and is older than one for a reply.
        (is_way_out, !sends, !self.has_had_value(wait.on), Reverse(wait.on))
    }

    /// The send that has filled the buffer of the channel on which `wait` wants to send.
    pub(super) fn filled_by(&self, wait: &Wait) -> Option<EventId> {
        let WaitOn::Channel { sends: true, .. } = wait.on else { return None };
        let given = &self.given[&object(wait.on)];
        let has_buffer = given.capacity > Some(0);
        if has_buffer { given.unread.back().copied() } else { None }
    }

    pub(super) fn is_external(&self, on: WaitOn) -> bool {
        self.given.get(&object(on)).is_some_and(|given| given.is_external)
    }

    pub(super) fn is_pool(&self, on: WaitOn) -> bool {
        self.given[&object(on)].is_pool
    }

    pub(super) fn is_awaited(&self, on: WaitOn) -> bool {
        self.first.contains_key(&on)
    }

    pub(super) fn is_oneshot(&self, on: WaitOn) -> bool {
        self.given[&object(on)].is_oneshot
    }

    /// Whether the value sent at `sent` has not been received.
    pub(super) fn is_unread(&self, queue: WaitOn, sent: EventId) -> bool {
        self.given[&object(queue)].unread.front().is_some_and(|oldest| *oldest <= sent)
    }

    pub(super) fn has_other_receiver(&self, wait: &Wait) -> bool {
        self.given[&object(wait.on)].users[0].iter().any(|user| *user != Some(wait.task))
    }

    /// The last acquisition of each task that holds permits of a pool, in the trace's order.
    pub(super) fn permit_holds(&self, on: WaitOn) -> Vec<EventId> {
        let mut holds: Vec<_> = self.given[&object(on)].holders.values().map(|(_, acquire)| *acquire).collect();
        holds.sort();
        holds
    }

    /// The last notification on a condition variable, or on a semaphore that serves as a signal, and the wake that
    /// followed it.
    pub(super) fn last_signal(&self, on: WaitOn) -> Option<(EventId, EventId)> {
        let given = self.given.get(&on).filter(|given| !given.is_pool)?;
        given.last.zip(given.last_wake).filter(|(notify, wake)| notify < wake)
    }

    /// The last signal, if it found no waiter and stored nothing: the release of a semaphore that serves as a signal,
    /// or a send on an unbuffered channel that did not wait.
    pub(super) fn unheard_notification(&self, on: WaitOn) -> Option<EventId> {
        self.given[&object(on)].unheard
    }
}

/// The object that a wait is for, ignoring the direction of a channel.
fn object(on: WaitOn) -> WaitOn {
    match on {
        WaitOn::Channel { channel, .. } => WaitOn::Channel { channel, sends: false },
        on => on,
    }
}

/// The channel, condition variable, wait group or semaphore that `event` is about.
pub(crate) fn object_of(event: Event<'_>) -> Option<WaitOn> {
    let (file, tables) = (event.source(), event.trace().tables());
    let channel = |id| Some(WaitOn::Channel { channel: tables.channels.get(file, id?)?, sends: false });
    let condition = |id| Some(WaitOn::Condition(tables.conditions.get(file, id?)?));
    let group = |id| Some(WaitOn::Group(tables.groups.get(file, id?)?));
    let semaphore = |id| Some(WaitOn::Semaphore(tables.semaphores.get(file, id?)?));
    match event.body() {
        Body::ChanNew(body) => channel(body.chan),
        Body::ChanSend(body) => channel(body.chan),
        Body::ChanRecv(body) => channel(body.chan),
        Body::ChanSent(body) => channel(body.chan),
        Body::ChanReceived(body) => channel(body.chan),
        Body::ChanClose(body) => channel(body.chan),
        Body::GroupAdd(body) => group(body.group),
        Body::GroupNew(body) => group(body.group),
        Body::CondNew(body) => condition(body.cond),
        Body::CondWait(body) => condition(body.cond),
        Body::CondNotify(body) => condition(body.cond),
        Body::CondWake(body) => condition(body.cond),
        Body::GroupDone(body) => group(body.group),
        Body::GroupWait(body) => group(body.group),
        Body::GroupPass(body) => group(body.group),
        Body::SemNew(body) => semaphore(body.sem),
        Body::SemWait(body) => semaphore(body.sem),
        Body::SemAcquire(body) => semaphore(body.sem),
        Body::SemRelease(body) => semaphore(body.sem),
        _ => None,
    }
}

/// The tasks that are spawned right after `add` has raised the count of a wait group. They are taken for its members.
fn spawned_after(add: Event<'_>) -> impl Iterator<Item = Option<TaskId>> {
    let trace = add.trace();
    let after = std::iter::successors(trace.next_in_line(add.id()), |event| trace.next_in_line(*event));
    let is_preparation = |event: &Event<'_>| event.kind().is_some_and(|kind| kind.introduces() || kind == Kind::Log);
    after.map(|next| trace.event(next)).filter(move |next| !is_preparation(next)).map_while(move |next| {
        match next.body() {
            Body::TaskSpawn(spawn) => Some(trace.task_of(add, spawn.child?)),
            _ => None,
        }
    })
}

/// A summary of a set of tasks, which can only tell whether the set contains a task other than a given one.
#[derive(Default)]
struct Tasks {
    first: Option<TaskId>,
    are_several: bool,
}

impl Tasks {
    fn add(&mut self, task: TaskId) {
        self.are_several |= *self.first.get_or_insert(task) != task;
    }

    fn has_another(&self, task: TaskId) -> bool {
        self.are_several || self.first.is_some_and(|first| first != task)
    }
}

/// The state of one object: the values, permits or notifications that it was given, and those that were consumed.
#[derive(Default)]
struct Given {
    /// The available permits, the notifications that have not woken a task yet, or a channel's unreceived values.
    ///
    /// The second element counts numbered values. If a channel has any, only that count applies, because its events
    /// without a number merely reserve capacity.
    left: [i64; 2],
    has_numbers: bool,
    /// The tasks that wait to receive, and those that wait to send.
    offers: [Tasks; 2],
    capacity: Option<u64>,
    /// Each receiver gets each value.
    is_for_all: bool,
    is_closed: bool,
    /// The last send, notification or release. For a wait group, the event at which its count reached zero.
    last: Option<EventId>,
    /// The last event that gave or took something.
    last_use: Option<EventId>,
    /// Something outside the trace feeds it.
    is_external: bool,
    is_oneshot: bool,
    /// The tasks that have tried to receive, and those that have sent or notified; of a group, those that are yet to
    /// finish.
    users: [FxHashSet<Option<TaskId>>; 2],
    /// The sends whose values are still queued.
    unread: VecDeque<EventId>,
    /// A semaphore that was made with permits.
    is_pool: bool,
    /// By task: how many permits it holds, and its last acquisition.
    holders: FxHashMap<TaskId, (i64, EventId)>,
    /// Permits were discarded, or released by a task that did not hold them.
    permits_move: bool,
    unheard: Option<EventId>,
    last_wake: Option<EventId>,
}

impl Given {
    /// Records which task used the object. Call it after [`Given::take_in`].
    fn note_user(&mut self, event: Event<'_>) {
        if event.kind().is_some_and(Kind::introduces) {
            self.is_external |= flag(event, "external");
        }
        match (event.body(), event.task()) {
            (Body::ChanNew(body), _) => self.is_oneshot = body.flavor == Some("oneshot"),
            (Body::GroupAdd(body), _) => {
                self.users[1].extend(spawned_after(event).take(usize::try_from(body.n.unwrap_or(1)).unwrap_or(0)));
                self.left[0] = self.left[0].saturating_add(body.n.unwrap_or(1));
            }
            (Body::GroupDone(body), task) => {
                self.users[1].remove(&task);
                self.left[0] = self.left[0].saturating_sub(body.n.unwrap_or(1));
            }
            (Body::SemNew(body), _) => self.is_pool |= body.permits > Some(0),
            (Body::ChanSent(body), task) => {
                self.users[1].insert(task);
                self.unheard = (body.outcome == Some("full") && self.capacity == Some(0)).then_some(event.id());
            }
            (Body::CondNotify(_), task) => _ = self.users[1].insert(task),
            (Body::ChanReceived(body), task) => {
                self.users[0].insert(task);
                self.last_use =
                    if matches!(body.outcome, None | Some("ok")) { Some(event.id()) } else { self.last_use };
            }
            (Body::SemAcquire(body), Some(task)) if self.is_pool && matches!(body.outcome, None | Some("ok")) => {
                let held = self.holders.get(&task).map_or(0, |(held, _)| *held);
                self.holders.insert(task, (held.saturating_add(body.n.unwrap_or(1)), event.id()));
            }
            (Body::SemRelease(body), Some(task)) if self.is_pool => {
                let (n, (held, acquire)) = (body.n.unwrap_or(1), self.holders.remove(&task).unwrap_or_default());
                self.permits_move |= n <= 0 || n > held;
                if 0 < n && n < held {
                    self.holders.insert(task, (held - n, acquire));
                }
            }
            (Body::SemRelease(body), _) => {
                // Right after its own acquisition, a release of none discards the permit.
                let before = event.trace().previous_in_line(event.id()).map(|before| event.trace().event(before));
                let discards =
                    before.is_some_and(|before| before.kind() == Some(Kind::SemAcquire) && before.src() == event.src());
                self.unheard = (body.n == Some(0) && !discards).then_some(event.id());
            }
            _ => {}
        }
        self.last_use = self.last_use.max(self.last);
        if event.kind() == Some(Kind::ChanSent) && self.last == Some(event.id()) {
            self.unread.push_back(event.id());
        }
        let queued = usize::try_from(self.left[usize::from(self.has_numbers)]).unwrap_or(0);
        self.unread.drain(..self.unread.len().saturating_sub(queued));
    }

    fn take_in(&mut self, event: Event<'_>) {
        let is_done = |outcome: Option<&str>| matches!(outcome, None | Some("ok"));
        let mut value = |by: i64, is_numbered: bool| {
            let left = &mut self.left[usize::from(is_numbered)];
            *left = left.saturating_add(by);
            self.has_numbers |= is_numbered;
        };
        match event.body() {
            Body::ChanNew(ChanNew { capacity, flavor, .. }) => {
                self.capacity = capacity;
                self.is_for_all = matches!(flavor, Some("watch" | "broadcast"));
            }
            Body::ChanSent(body) if is_done(body.outcome) => {
                value(1, body.seq.is_some() || body.item.is_some());
                self.last = Some(event.id());
            }
            Body::ChanReceived(body) if is_done(body.outcome) => value(-1, body.seq.is_some() || body.item.is_some()),
            Body::ChanClose(_) => self.is_closed = true,
            Body::CondNotify(body) => {
                let waiters = body.waiters.map_or(i64::MAX, |waiters| i64::try_from(waiters).unwrap_or(i64::MAX));
                let woken = if body.all == Some(true) { waiters } else { waiters.min(1) };
                self.left[0] = self.left[0].saturating_add(woken);
                self.last = Some(event.id());
            }
            // A wakeup may be spurious, so the count must not become negative.
            Body::CondWake(body) if is_done(body.outcome) => {
                self.left[0] = self.left[0].saturating_sub(1).max(0);
                self.last_wake = Some(event.id());
            }
            Body::GroupDone(body) if body.now == Some(0) => self.last = Some(event.id()),
            Body::SemNew(body) => self.left[0] = self.left[0].saturating_add(body.permits.unwrap_or(0)),
            Body::SemAcquire(body) if is_done(body.outcome) => {
                self.left[0] = self.left[0].saturating_sub(body.n.unwrap_or(1));
                self.last_wake = Some(event.id());
            }
            Body::SemRelease(body) => {
                self.left[0] = self.left[0].saturating_add(body.n.unwrap_or(1));
                self.last = Some(event.id());
            }
            _ => {}
        }
    }

    /// Whether `wait` is about to end.
    fn ends(&self, moment: &Moment<'_, '_>, wait: &Wait) -> bool {
        let since = self.last.is_some_and(|last| last > wait.begin);
        let values = self.left[usize::from(self.has_numbers)];
        match wait.on {
            WaitOn::Channel { sends: false, .. } if self.is_for_all => since || self.is_closed,
            WaitOn::Channel { sends: false, .. } => {
                self.is_closed || values > 0 || self.offers[1].has_another(wait.task)
            }
            WaitOn::Channel { sends: true, .. } => {
                let has_capacity = match self.capacity {
                    // The value was already taken if more receives than sends were recorded.
                    Some(0) => values < 0,
                    Some(capacity) => values < i64::try_from(capacity).unwrap_or(i64::MAX),
                    None => false,
                };
                self.is_closed || has_capacity || self.offers[0].has_another(wait.task)
            }
            WaitOn::Condition(_) => since && self.left[0] > 0,
            WaitOn::Group(_) => since,
            WaitOn::Lock(_) => self.last.is_some(),
            WaitOn::Semaphore(_) => {
                let wanted = match moment.facts.trace().event(wait.begin).body() {
                    Body::SemWait(body) => body.n.unwrap_or(1),
                    _ => 1,
                };
                since && self.left[0] >= wanted
            }
            _ => false,
        }
    }
}
