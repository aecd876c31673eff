//! Executes the rules of the plan that preempt or pause an async task, while its thread runs others.
//!
//! A task is held back by returning `Pending`: instead of a poll, or from an operation of tokio. It then waits in the
//! [queue](crate::queue) like a thread. When its turn comes, a *helper* thread wakes it, because the scheduler must not
//! call the program.
//!
//! A test on one thread can rely on the order in which its own future and its tasks run. So a hold *defers* that future
//! until it is over, unless its rule says otherwise. Only tasks that could run on different threads then change places.

#![forbid(unsafe_code)]

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use super::{Flavor, TaskId, Tasks, WakerWords, root};
use crate::baton::Baton;
use crate::plan::{Arrival, Injection, Point};
use crate::protocol::{Awaited, Header, Kind, Polled, TASK, Unordered, WakerCall, hold};
use crate::queue::{NEVER, ThreadId, Timer};
use crate::simulation::{Simulation, Wait};
use crate::stack::Site;

/// A deferred future continues after all preempted tasks.
const LAST_RANK: u64 = u64::MAX - 1;
/// Counts as preempted from the end of a task's preemption until its poll, so that the clock still stands still.
const RESUMING: (TaskId, u64) = (TASK, u64::MAX);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Until {
    Rank(u64),
    Time(u64),
    /// The end of the holds that defer it.
    Deferred,
    /// The helper is waking it.
    Over,
}

pub(super) struct Hold {
    until: Until,
    /// A `Box<Waker>`. The task is in the queue only once that is known.
    waker: Option<usize>,
}

#[derive(Default)]
pub(super) struct Helper {
    id: Option<ThreadId>,
    /// The thread that is about to create it.
    parent: Option<ThreadId>,
    wakers: VecDeque<usize>,
}

impl Tasks {
    pub(crate) fn is_helper(&self, thread: ThreadId) -> bool {
        self.helper.id == Some(thread)
    }

    pub(crate) fn starts_helper(&self, thread: ThreadId) -> bool {
        self.helper.id.is_none() && self.helper.parent == Some(thread)
    }

    /// Notes a new thread.
    pub(crate) fn claim_helper(&mut self, id: ThreadId, parent: ThreadId) {
        if self.helper.parent == Some(parent) {
            self.helper.id.get_or_insert(id);
        }
    }

    fn is_deferred(&self, thread: ThreadId) -> bool {
        self.deferring.iter().any(|id| self.all[id].thread == thread)
    }
}

impl Simulation {
    pub(super) fn note_paused_clock(&mut self) {
        self.tasks.paused_tests.insert(self.owners.test(self.running));
        self.log.set(Header::Unordered, Unordered::PausedClock as u64);
    }

    /// Whether a task is held back instead of being polled.
    pub(super) fn holds_before_poll(&mut self, id: TaskId) -> bool {
        let is_deferred = self.tasks.is_deferred(self.running);
        let Some(task) = self.tasks.all.get_mut(&id) else { return false };
        let (site, is_host, point) = (task.site, task.is_host, if task.has_begun { Point::Wake } else { Point::Start });
        let is_over = task.hold.take_if(|hold| hold.until == Until::Over).is_some();
        if let Some(hold) = &task.hold {
            // The tasks of a `LocalSet` continue while the future that polls them is held.
            return !is_host || hold.until == Until::Deferred;
        }
        let is_deferred = is_deferred && task.flavor == Flavor::Main;
        if is_deferred {
            task.hold = Some(Hold { until: Until::Deferred, waker: None });
        }
        if is_over {
            self.queue.cancel_preemption(RESUMING.0, RESUMING.1);
            self.stop_deferring(id);
        }
        is_deferred || !is_over && !is_host && self.hold(id, &site, point)
    }

    /// Whether an operation of tokio, which is polled with `waker`, is to return `Pending`.
    pub(super) fn holds_at_operation(&mut self, waker: WakerWords) -> bool {
        if !self.plan.watches_tasks() {
            return false;
        }
        // Any other waker is that of a combinator, or of a test that polls by hand.
        let Some((poll, _)) = self.current_task().filter(|(_, task)| task.waker == waker) else { return false };
        let (id, boundary, running) = (poll.task, poll.boundary, self.running);
        let Some(site) = self.site_in_task() else { return false };
        self.end_pending_call();
        // The next task would block the thread on such a lock.
        let has_lock = self.holds.all().iter().any(|(_, hold)| hold.thread == running);
        if has_lock || !self.places.is_awaited(&self.threads[&running].stack, boundary) {
            return false;
        }
        let Some(task) = self.tasks.all.get_mut(&id) else { return false };
        if task.hold.is_some() {
            return true;
        }
        if let Some(path) = task.resumes_at {
            task.resumes_at = (path != site.path).then_some(path);
            return false;
        }
        let is_held = self.hold(id, &site, Point::Await);
        if let Some(task) = self.tasks.all.get_mut(&id).filter(|_| is_held) {
            (task.site, task.resumes_at) = (site, Some(site.path));
        }
        is_held
    }

    /// Applies the plan to a task at `site`, and returns whether that holds it back.
    fn hold(&mut self, id: TaskId, site: &Site, point: Point) -> bool {
        let (flavor, who) = (self.tasks.all[&id].flavor, (self.running, self.recorded_id(id)));
        let is_exempt = flavor == Flavor::Blocking || self.tasks.paused_tests.contains(&self.owners.test(self.running));
        let Some(arrival) = self.arrival_at(site).filter(|_| !is_exempt && !site.place.is_tracked) else {
            return false;
        };
        let arrival = Arrival { thread: id, is_pinned: matches!(flavor, Flavor::Local | Flavor::Main), ..arrival };
        let (pause, preemption) = (self.plan.pause_task(arrival), self.plan.preempt_task(arrival));
        let executor = match flavor {
            Flavor::Threaded => 0,
            Flavor::Local => hold::ONE_THREAD | hold::LOCAL,
            _ => hold::ONE_THREAD,
        };
        let detail = point as usize | hold::TASK | executor;
        if let Some(nth) = pause.reported {
            self.record_of_task(who, site.origin, Kind::Arrive, [detail as u64, nth, 0]);
        }
        let preemption = preemption.filter(|it| self.would_be_overtaken(id, it));
        let (kind, injection, until) = match (pause.injection, preemption) {
            (Some(pause), _) => (Kind::Pause, pause, Until::Time(self.queue.now.saturating_add(pause.amount))),
            (None, Some(preemption)) => (Kind::Preempt, preemption, Until::Rank(preemption.amount)),
            (None, None) => return false,
        };
        let detail = detail | if injection.with_test { hold::WITH_TEST } else { 0 };
        self.record_of_task(who, site.origin, kind, injection.values(detail));
        self.tasks.deferring.extend((flavor == Flavor::Single && !injection.with_test).then_some(id));
        let is_watched = injection.has_line && kind == Kind::Preempt;
        self.tasks.watching.extend(is_watched.then_some(id));
        self.tasks.all.entry(id).and_modify(|task| {
            (task.hold, task.missed) = (Some(Hold { until, waker: None }), is_watched.then(BTreeMap::new));
        });
        true
    }

    fn would_be_overtaken(&self, id: TaskId, preemption: &Injection) -> bool {
        let can_run = |other: &TaskId| {
            let task = self.tasks.all.get(other).filter(|task| *other != id && task.hold.is_none());
            task.is_some_and(|task| preemption.with_test || matches!(task.flavor, Flavor::Single | Flavor::Threaded))
        };
        let awaits_input = self.tasks.has_unseen_input && self.tasks.all.keys().any(can_run);
        self.queue.would_overtake_task(preemption.amount, awaits_input || self.tasks.woken.iter().any(can_run))
    }

    pub(super) fn needs_waker(&self, id: TaskId) -> bool {
        let hold = self.tasks.all.get(&id).and_then(|task| task.hold.as_ref());
        hold.is_some_and(|hold| hold.waker.is_none() && hold.until != Until::Over)
    }

    /// Puts a task that is held back into the queue. Returns whether the caller must start the helper.
    pub(super) fn park_task(&mut self, id: TaskId, waker: usize) -> bool {
        let Some(hold) = self.tasks.all.get_mut(&id).and_then(|task| task.hold.as_mut()) else { return false };
        hold.waker = Some(waker);
        match hold.until {
            Until::Rank(rank) => self.queue.preempt(id, rank),
            Until::Time(time) => _ = self.queue.timers.insert((time, Timer::Task(id))),
            Until::Deferred | Until::Over => {}
        }
        let is_first = self.tasks.helper.parent.is_none();
        self.tasks.helper.parent.get_or_insert(self.running);
        is_first
    }

    /// Ends the hold of a task whose turn has come.
    pub(crate) fn release_task(&mut self, id: TaskId) {
        let Some(hold) = self.tasks.all.get_mut(&id).and_then(|task| task.hold.as_mut()) else { return };
        self.tasks.helper.wakers.extend(hold.waker.take());
        if let Until::Rank(_) = core::mem::replace(&mut hold.until, Until::Over) {
            self.queue.preempt(RESUMING.0, RESUMING.1);
        }
        let is_resting = |helper: &ThreadId| self.threads[helper].wait.is_some_and(|wait| wait.object == 0);
        self.tasks.helper.id.filter(is_resting).into_iter().for_each(|helper| self.unblock(helper, true));
    }

    /// For a task that has ended. The helper still has to drop its waker.
    pub(super) fn cancel_hold(&mut self, id: TaskId) {
        let Some(hold) = self.tasks.all.get_mut(&id).and_then(|task| task.hold.as_mut()) else { return };
        match core::mem::replace(&mut hold.until, Until::Over) {
            Until::Rank(rank) => self.queue.cancel_preemption(id, rank),
            Until::Time(time) => _ = self.queue.timers.remove(&(time, Timer::Task(id))),
            Until::Deferred | Until::Over => self.queue.cancel_preemption(RESUMING.0, RESUMING.1),
        }
        self.release_task(id);
        self.stop_deferring(id);
    }

    /// For the threads of a node that is killed. Nothing wakes or drops their tasks.
    pub(crate) fn forget_tasks(&mut self, threads: &[ThreadId]) {
        let own = self.tasks.all.iter_mut().filter(|(_, task)| threads.contains(&task.thread));
        let mut ids = Vec::new();
        for (id, task) in own {
            task.is_recorded = false;
            task.hold.iter_mut().for_each(|hold| hold.waker = None);
            ids.push(*id);
        }
        ids.into_iter().for_each(|id| self.end_task(id, Polled::Cancelled));
    }

    fn stop_deferring(&mut self, id: TaskId) {
        let thread = self.tasks.all[&id].thread;
        if !self.tasks.deferring.remove(&id) || self.tasks.is_deferred(thread) {
            return;
        }
        for (main, task) in self.tasks.all.range_mut(root(thread, 0)..root(thread + 1, 0)) {
            if let Some(hold) = task.hold.as_mut().filter(|hold| hold.until == Until::Deferred) {
                hold.until = Until::Rank(LAST_RANK);
                self.queue.preempt(*main, LAST_RANK);
            }
        }
    }

    /// Blocks the helper until a hold ends. No lock has the address 0.
    pub(crate) fn rest_helper(&mut self, id: ThreadId) {
        self.thread(id).wait = Some(Wait { on: Awaited::Futex, object: 0, since: 0, until: NEVER, limit: NEVER });
        if !self.tasks.helper.wakers.is_empty() {
            self.unblock(id, true);
        }
    }

    /// Follows an atomic operation. Finds the first one in which a task meets what others did while it was held back.
    pub(crate) fn task_accessed(&mut self, address: usize, is_write: bool) {
        if self.tasks.watching.is_empty() {
            return;
        }
        let site = self.me().site;
        let own = self.current_task().map(|(poll, _)| (poll.task, poll.includes(&site)));
        if site.place.is_drop
            || site.place.is_quiet
            || site.place.waker != WakerCall::None
            || !own.is_some_and(|(_, is_own)| is_own)
        {
            return;
        }
        for id in Vec::from_iter(self.tasks.watching.iter().copied()) {
            let Some(task) = self.tasks.all.get_mut(&id) else { continue };
            let Some(missed) = &mut task.missed else { continue };
            if own.is_some_and(|(own, _)| own == id) {
                let Some(write) = missed.get(&address).copied() else { continue };
                self.tasks.watching.remove(&id);
                self.record(Kind::Conflict, [write.caller.into(), write.callee.into(), 0]);
            } else if is_write && task.hold.is_some() {
                missed.entry(address).or_insert(site.origin);
            }
        }
    }
}

impl Baton {
    /// Waits, on the helper, for the next waker of a task whose hold is over.
    pub(super) fn next_waker(&mut self) -> usize {
        loop {
            if let Some(waker) = self.tasks.helper.wakers.pop_front() {
                return waker;
            }
            let running = self.running;
            self.rest_helper(running);
            self.switch();
        }
    }
}
