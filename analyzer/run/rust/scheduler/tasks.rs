//! Follows tokio's tasks: which one a thread is polling, where each waits, and who wakes it. `tools/tokio/hooks.rs`,
//! which is compiled into the user's tokio, reports that through [`hooks`]. Nothing here is a step, so following the tasks
//! does not change a run.
//!
//! The future of a `block_on` is a task as well. In the trace, it is its thread.

mod holds;
mod hooks;
mod jobs;
mod locks;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use self::holds::{Helper, Hold};
use crate::protocol::{Awaited, Choice, Kind, Origin, Polled, TASK, WakerCall};
use crate::queue::ThreadId;
use crate::simulation::Simulation;
use crate::stack::Site;

/// Is set in the number of a `block_on`. The other bits have its thread, and how many polls it is nested in.
const ROOT: u32 = TASK >> 1;

type TaskId = u32;
/// Both words of a `Waker`. Their order is not specified.
type WakerWords = [usize; 2];

/// Where a task runs. `tools/tokio/hooks.rs` has the same numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
#[allow(dead_code, reason = "tokio constructs them")]
enum Flavor {
    /// Spawned on a `multi_thread` runtime.
    Threaded,
    /// Spawned on a `current_thread` runtime. It is `Send`, so it could run on the other kind.
    Single,
    /// In a `LocalSet`.
    Local,
    /// The future of a `current_thread` runtime's `block_on`.
    Main,
    /// The future of any other `block_on`. It has a thread to itself.
    Blocking,
}

struct Task {
    flavor: Flavor,
    /// The thread that has polled it last, or else spawned it.
    thread: ThreadId,
    is_recorded: bool,
    has_begun: bool,
    /// Whether it has polled other tasks, as a `LocalSet` does.
    is_host: bool,
    waker: WakerWords,
    /// Where it waits, or else where it was spawned.
    site: Site,
    /// The lock that it waits for.
    lock: Option<(Awaited, usize)>,
    hold: Option<Hold>,
    /// After a hold inside a poll, the [`Site::path`] of that. Until there, the next poll only repeats itself.
    resumes_at: Option<u64>,
    /// By address, the first write of another task during its latest hold. `None` unless a report may need them.
    missed: Option<BTreeMap<usize, Origin>>,
}

/// A poll that is in progress.
struct Poll {
    task: TaskId,
    /// The frames of the task are below this one.
    boundary: usize,
    /// Its latest step in the user's code, and the latest one that has cloned a waker.
    last: Option<Site>,
    clone: Option<Site>,
}

impl Poll {
    /// The user's code outside a spawned task is not that task's.
    fn includes(&self, site: &Site) -> bool {
        site.place.line != 0 && (site.frame < self.boundary || self.task & ROOT != 0)
    }
}

/// What tokio is doing on one thread.
#[derive(Default)]
pub(crate) struct Polls {
    /// From the outermost.
    stack: Vec<Poll>,
    fires_timers: bool,
    /// Its latest job in the blocking pool.
    job: Option<jobs::Job>,
    /// Whether it is cloning the waker of a task that is held back.
    is_parking: bool,
}

impl Polls {
    /// Notes a step of the thread, and returns whether that is for one of tokio's tasks.
    pub(crate) fn observe(&mut self, site: &Site) -> bool {
        let Some(poll) = self.stack.last_mut() else { return self.is_parking };
        let is_clone = site.place.waker == WakerCall::Clone && !self.is_parking;
        if poll.includes(site) && (is_clone || !site.place.is_drop && !site.place.is_quiet) {
            poll.last = Some(*site);
            poll.clone = poll.last.filter(|_| is_clone).or(poll.clone);
        }
        true
    }
}

#[derive(Default)]
pub(crate) struct Tasks {
    pub(crate) is_off: bool,
    /// Whether a descriptor may have become ready since tokio last asked. That would wake a task.
    pub(crate) has_unseen_input: bool,
    all: BTreeMap<TaskId, Task>,
    /// Those that are due to be polled.
    woken: BTreeSet<TaskId>,
    /// By each word of their wakers.
    by_waker: BTreeMap<usize, TaskId>,
    /// By address, the thread and the recorded task of each hold of an async lock.
    lock_holders: BTreeMap<usize, Vec<(ThreadId, TaskId)>>,
    /// The tasks whose [`Hold`] defers the main future of their thread, and those that have [`Task::missed`].
    deferring: BTreeSet<TaskId>,
    watching: BTreeSet<TaskId>,
    /// The tests that have paused tokio's clock.
    paused_tests: BTreeSet<u16>,
    helper: Helper,
    /// The jobs of the blocking pool that have not begun.
    jobs: BTreeMap<u64, jobs::Job>,
}

fn root(thread: ThreadId, depth: usize) -> TaskId {
    TASK | ROOT | thread << 8 | depth as u8 as u32
}

fn spawned(tokio_id: u64) -> TaskId {
    TASK | tokio_id as u32 & (ROOT - 1)
}

impl Simulation {
    /// The [`crate::protocol::Record::task`] of what a thread is doing.
    pub(crate) fn recorded_task(&self, thread: ThreadId) -> u32 {
        let polls = self.threads.get(&thread).map_or(&[][..], |it| &it.polls.stack);
        polls.iter().rev().map(|poll| self.recorded_id(poll.task)).find(|id| *id != 0).unwrap_or(0)
    }

    fn recorded_id(&self, id: TaskId) -> u32 {
        if id & ROOT == 0 && self.tasks.all.get(&id).is_some_and(|task| task.is_recorded) { id } else { 0 }
    }

    /// Whether a thread is between the polls of a `block_on`, whose future has its own records.
    pub(crate) fn is_in_executor(&self, thread: ThreadId) -> bool {
        self.tasks.all.get(&root(thread, 0)).is_some_and(|task| task.is_recorded)
            && self.threads.get(&thread).is_some_and(|it| it.polls.stack.is_empty())
    }

    /// The task that the running thread is polling.
    fn current_task(&mut self) -> Option<(&Poll, &mut Task)> {
        let poll = self.threads[&self.running].polls.stack.last()?;
        Some((poll, self.tasks.all.get_mut(&poll.task)?))
    }

    /// The task that tokio means by this ID, which is 0 for a `block_on`.
    fn task_id(&mut self, tokio_id: u64) -> TaskId {
        if tokio_id == 0 { root(self.running, self.me().polls.stack.len()) } else { spawned(tokio_id) }
    }

    fn add_task(&mut self, id: TaskId, flavor: Flavor, site: Site) -> bool {
        // A nested `block_on` is a part of the task that calls it.
        let is_nested = id & ROOT != 0 && id != root(self.running, 0);
        let is_recorded = self.recorder.is_none() && !is_nested && self.has_room();
        let (has_begun, is_host, waker, lock, hold, resumes_at, missed) = Default::default();
        let thread = self.running;
        let task =
            Task { flavor, thread, is_recorded, has_begun, is_host, waker, site, lock, hold, resumes_at, missed };
        self.tasks.all.insert(id, task);
        is_recorded
    }

    fn spawn_task(&mut self, id: TaskId, flavor: Flavor) {
        let (site, running) = (self.site_in_task().unwrap_or_default(), self.running);
        if self.add_task(id, flavor, site) {
            self.record_for(running, site.origin, Kind::TaskSpawn, [id.into(), 0, 0]);
        }
        self.tasks.woken.insert(id);
        self.set_choice(Choice::Order);
    }

    /// Records something of a task, unless there are too many records.
    fn detail_of_task(&mut self, id: TaskId, origin: Origin, kind: Kind, values: [u64; 3]) {
        if self.tasks.all.get(&id).is_some_and(|task| task.is_recorded) && self.has_room() {
            self.record_of_task((self.running, self.recorded_id(id)), origin, kind, values);
        }
    }

    /// Returns false if the task is held back, and must not be polled.
    fn begin_poll(&mut self, id: TaskId, flavor: Flavor, waker: WakerWords, boundary: usize) -> bool {
        if !self.tasks.all.contains_key(&id) {
            self.add_task(id, flavor, Site::default());
        }
        self.current_task().into_iter().for_each(|(_, host)| host.is_host |= id & ROOT == 0);
        self.tasks.woken.remove(&id);
        let Some(task) = self.tasks.all.get_mut(&id) else { return true };
        task.thread = self.running;
        if core::mem::replace(&mut task.waker, waker) != waker {
            self.tasks.by_waker.extend(waker.map(|word| (word, id)));
        }
        if self.holds_before_poll(id) {
            return false;
        }
        self.tasks.all.entry(id).and_modify(|task| (task.has_begun, task.lock) = (true, None));
        self.enter_task(id, boundary);
        self.detail_of_task(id, Origin::default(), Kind::Poll, [0; 3]);
        true
    }

    fn enter_task(&mut self, task: TaskId, boundary: usize) {
        // A lock that was acquired last belongs to the code before this.
        self.end_pending_call();
        self.me().polls.stack.push(Poll { task, boundary, last: None, clone: None });
    }

    /// Returns the task.
    fn end_poll(&mut self, outcome: Polled) -> Option<TaskId> {
        self.end_pending_call();
        let Poll { task: id, last, clone, .. } = self.me().polls.stack.pop()?;
        if outcome != Polled::Pending {
            self.end_task(id, outcome);
            return None;
        }
        let task = self.tasks.all.get_mut(&id)?;
        if task.hold.is_none() {
            task.resumes_at = None;
            // A future that stores no waker, such as `pending()`, takes no step either. Its line is not known.
            let waits_at = clone.unwrap_or(task.site);
            let has_moved_on = last.is_some_and(|last| last.place.line != waits_at.place.line);
            task.site = if has_moved_on { Site::default() } else { waits_at };
        }
        let (origin, values) = self.wait_of_task(id)?;
        self.detail_of_task(id, origin, Kind::Pend, values);
        Some(id)
    }

    /// The origin and the values of a [`Kind::Pend`].
    fn wait_of_task(&self, id: TaskId) -> Option<(Origin, [u64; 3])> {
        let task = self.tasks.all.get(&id)?;
        let (on, lock) = task.lock.unwrap_or((Awaited::Futex, 0));
        let can_continue = task.lock.is_none() && (task.hold.is_some() || self.tasks.woken.contains(&id));
        Some((task.site.origin, [if can_continue { u64::MAX } else { on as u64 }, lock as u64, 0]))
    }

    /// For a hang after the records of waits have ended.
    pub(crate) fn record_waits_of_tasks(&mut self) {
        let recorded = self.tasks.all.iter().filter(|(_, task)| task.is_recorded);
        for (id, thread) in Vec::from_iter(recorded.map(|(id, task)| (*id, task.thread))) {
            let is_polled = self.threads.get(&thread).is_some_and(|it| it.polls.stack.iter().any(|it| it.task == id));
            if let Some((origin, values)) = self.wait_of_task(id).filter(|_| !is_polled) {
                self.record_of_task((thread, self.recorded_id(id)), origin, Kind::Pend, values);
            }
        }
    }

    fn end_task(&mut self, id: TaskId, outcome: Polled) {
        if self.recorded_id(id) != 0 {
            self.record_of_task((self.running, id), Origin::default(), Kind::TaskEnd, [outcome as u64, 0, 0]);
        } else if id & ROOT != 0 {
            self.detail_of_task(id, Origin::default(), Kind::TaskEnd, [outcome as u64, 0, 0]);
        }
        self.cancel_hold(id);
        self.tasks.woken.remove(&id);
        self.tasks.watching.remove(&id);
        for word in self.tasks.all.remove(&id).into_iter().flat_map(|task| task.waker) {
            if self.tasks.by_waker.get(&word) == Some(&id) {
                self.tasks.by_waker.remove(&word);
            }
        }
    }

    /// `data` is the pointer in a waker.
    fn wake_task(&mut self, data: usize) {
        let Some(id) = self.tasks.by_waker.get(&data).copied() else { return };
        let Some(task) = self.tasks.all.get(&id) else { return };
        let (is_recorded, target) = (task.is_recorded, if id & ROOT == 0 { id } else { task.thread });
        self.note_wake(task.thread);
        if self.tasks.woken.insert(id) && is_recorded {
            let (running, me) = (self.running, self.me());
            let origin = me.polls.stack.last().and_then(|poll| poll.last).map(|site| site.origin);
            let origin = origin.or((!me.polls.fires_timers).then_some(me.site.origin)).unwrap_or_default();
            let values = [target.into(), me.polls.fires_timers.into(), self.is_in_executor(running).into()];
            self.detail(running, origin, Kind::TaskWake, values);
        }
    }

    /// The running task will be woken once the others have had their turn.
    fn defer_task(&mut self, waker: WakerWords) {
        let id = self.current_task().filter(|(_, task)| task.waker == waker).map(|(poll, _)| poll.task);
        self.tasks.woken.extend(id);
    }

    fn join_task(&mut self, id: TaskId) {
        if self.recorder.is_none() {
            let (origin, running) = (self.site_in_task().unwrap_or_default().origin, self.running);
            self.detail(running, origin, Kind::TaskJoin, [id.into(), 0, 0]);
        }
    }

    /// Where the running thread is, unless it is in a task that has none of the user's code on its stack.
    fn site_in_task(&mut self) -> Option<Site> {
        let site = self.look();
        self.current_task().is_none_or(|(poll, _)| poll.includes(&site)).then_some(site)
    }
}
