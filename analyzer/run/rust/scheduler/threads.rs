//! The operations at which the scheduler can switch threads: a thread takes a step (such as an atomic operation),
//! blocks, starts another thread or ends.

#![forbid(unsafe_code)]

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::Range;

use crate::baton::{Baton, Turn};
use crate::locks;
use crate::plan::Point;
use crate::protocol::{Awaited, Choice, Hang, Header, Kind, MAX_RECORDS, Operation, Refusal};
use crate::queue::{NEVER, START_UP, TIMER_SLACK, ThreadId, Timer};
use crate::simulation::{Thread, Wait};
use crate::stack::Site;

/// Threads that only read for this many steps, with no timer set, are stopped. That is seconds of real time.
const SPINNING_STEPS: u64 = 30_000_000;
const SPIN_SAMPLES: usize = 1024;
/// What `sched_yield` and `pthread_create` cost, in steps.
const YIELD_STEPS: u64 = 10;
const SPAWN_STEPS: u64 = 150;
/// Each thread needs four records in what the injections leave of the log.
const MAX_THREADS: ThreadId = (MAX_RECORDS / 10) as ThreadId;

/// How an atomic operation changed a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    None,
    Raised,
    Lowered,
}

impl Change {
    pub(crate) fn between<T: Ord>(old: &T, new: &T) -> Change {
        match new.cmp(old) {
            Ordering::Equal => Change::None,
            Ordering::Greater => Change::Raised,
            Ordering::Less => Change::Lowered,
        }
    }
}

impl Baton {
    /// Runs other threads until the running one, which must be in some queue, is chosen again.
    pub(crate) fn switch(&mut self) {
        let own = self.me().turn;
        let next = self.choose();
        if !core::ptr::eq(own, next) {
            self.pass(own, next);
        }
    }

    /// Takes `count` steps, and lets others run if that ends the slice.
    fn advance(&mut self, count: u64, reads_clock: bool) {
        // A schedule lacks the steps of a scenario that had no effect, so looking at those must take no time.
        if self.machines.exist() && self.is_leader() && self.me().site.place.is_tracked {
            return;
        }
        self.steps += count;
        self.log.set(Header::Heartbeat, self.steps);
        self.queue.advance(count, reads_clock);
        if reads_clock || !self.queue.timers.is_empty() {
            self.changed_at = self.steps;
        } else if self.steps - self.changed_at > SPINNING_STEPS {
            self.sample_spin();
        }
        let is_calm = self.is_calm;
        let me = self.me();
        me.steps += count;
        me.slice = me.slice.saturating_sub(count);
        if me.slice == 0 {
            me.begin_slice(is_calm);
            if self.queue.has_rival() {
                self.requeue(false);
            }
        }
    }

    /// Stops a program that only reads, once enough samples show whether its threads repeat themselves.
    #[cold]
    fn sample_spin(&mut self) {
        let locals = self.places.hash_locals(&self.threads[&self.running].stack);
        self.spin_samples.push(locals);
        if self.spin_samples.len() == SPIN_SAMPLES {
            let distinct = BTreeSet::from_iter(&self.spin_samples).len();
            self.stop(if distinct < SPIN_SAMPLES / 8 { Hang::Spinning } else { Hang::Reading });
        }
    }

    fn requeue(&mut self, is_yield: bool) {
        let running = self.running;
        self.queue.give_way(running, is_yield);
        self.switch();
    }

    /// A step at which the plan can delay or preempt the thread. Returns false in code where the plan cannot.
    pub(crate) fn point(&mut self, address: Option<usize>) -> bool {
        // Most atomic operations of a node are those of tokio's runtime, and finding their lines would halve its speed.
        if address.is_some() && self.machines.exist() && self.is_in_runtime() {
            self.changed_at = self.steps;
            self.advance(1, false);
            return false;
        }
        let site = self.locate(address);
        self.point_at(site)
    }

    /// The same, if the site is already known.
    pub(crate) fn point_at(&mut self, site: Site) -> bool {
        let point = match site.place.operation {
            _ if site.place.is_quiet => return false,
            Operation::Lock | Operation::TryLock | Operation::Read | Operation::TryRead => Point::Lock,
            Operation::Channel => Point::Channel,
            _ => Point::Sync,
        };
        self.advance(1, false);
        self.record_handler(&site);
        self.pace(&site);
        self.inject(&site, point);
        self.note_synchronization(&site);
        true
    }

    /// Notes that the running thread may now know of all records so far, if its step at `site` can synchronize.
    fn note_synchronization(&mut self, site: &Site) {
        if locks::may_synchronize(site) {
            self.me().synced = self.last_stamp();
        }
    }

    /// A step that reads the clock. Returns the time.
    pub(crate) fn read_clock(&mut self) -> u64 {
        self.note_choice(Choice::Clock);
        let site = self.locate(None);
        if !site.place.is_quiet {
            self.advance(1, true);
            self.inject_pause(&site, Point::Clock);
            self.report_reading(&site);
        }
        self.queue.now
    }

    /// Gives way in half of the cases. On a machine with a free processor, a yield returns at once and orders nothing.
    pub(crate) fn yield_now(&mut self) -> isize {
        self.locate(None);
        self.advance(YIELD_STEPS, false);
        let gives_way = self.me().random.next() & 1 == 0;
        if gives_way && (self.queue.has_ready() || self.queue.has_rival()) {
            self.requeue(true);
        }
        0
    }

    /// Follows the [`Baton::point`] of an atomic operation.
    pub(crate) fn accessed(&mut self, address: usize, change: Change) {
        let is_own_lock = self.me().call.as_mut().is_some_and(|call| {
            call.has_written |= call.lock == Some(address) && change != Change::None;
            call.lock == Some(address)
        });
        if change == Change::Lowered && !is_own_lock {
            self.release(address);
        }
        if change != Change::None {
            self.changed_at = self.steps;
        }
        self.task_accessed(address, change != Change::None);
        // One read and one write are enough to describe a preemption.
        let access = Some(change != Change::None);
        let is_news = |thread: &Thread| thread.address == address && thread.overtaken_by_write < access;
        for thread in Vec::from_iter(self.queue.preempted().filter(|it| is_news(&self.threads[it]))) {
            let caller = if self.thread(thread).names_callers { self.caller_in_test() } else { 0 };
            self.record(Kind::Overtake, [thread.into(), (change != Change::None).into(), caller]);
            self.thread(thread).overtaken_by_write = access;
        }
    }

    pub(crate) fn suspend(&mut self, wait: Wait) {
        let running = self.running;
        self.me().wait = Some(wait);
        if wait.until != NEVER {
            self.queue.timers.insert((wait.until, Timer::Thread(running)));
        }
    }

    /// Blocks until another thread wakes this one, or until the time `deadline`. Returns whether it timed out.
    pub(crate) fn block(&mut self, on: Awaited, object: usize, deadline: u64) -> bool {
        let (running, now, since) = (self.running, self.queue.now, self.stamp());
        // The harness's timer only warns of slow tests. It would keep a hang from being seen for a minute.
        let only_warns = on == Awaited::Futex && self.is_in_harness() && self.owners.has_several_tests();
        let deadline = if only_warns { NEVER } else { deadline };
        let limit = if deadline == NEVER { NEVER } else { deadline.saturating_sub(now) };
        if deadline != NEVER {
            self.note_choice(Choice::Clock);
        }
        let until = deadline.max(now).saturating_add(self.me().random.within(TIMER_SLACK));
        self.suspend(Wait { on, object, since, until, limit });
        if on == Awaited::Futex {
            self.futexes.insert((object, since, running));
        }
        let (origin, values) = (self.me().site.origin, self.wait_values(running).unwrap_or_default());
        if !matches!(Awaited::from_number(values[0]), Some(Awaited::Lock | Awaited::SharedLock)) {
            self.me().spin = Default::default();
        }
        if on == Awaited::Futex {
            self.check_shared_lock(values[1] as usize);
        }
        // Most waits in a lab are those of the idle threads of its network, and in a node those of its runtime.
        let is_idle = self.has_peers() && origin.caller == 0 && !self.is_leader();
        // The future of a `block_on` has its own wait.
        let is_recorded = !self.is_in_executor(running) && !is_idle;
        if is_recorded {
            self.detail(running, origin, Kind::Block, values);
        }
        self.steps += 1;
        self.changed_at = self.steps;
        self.log.set(Header::Heartbeat, self.steps);
        self.switch();
        if on != Awaited::Futex {
            self.stop_if_killed();
        }
        if on != Awaited::Time {
            let site = self.me().site;
            self.note_synchronization(&site);
        }
        let me = self.me();
        let has_timed_out = me.has_timed_out;
        me.call.iter_mut().for_each(|call| call.has_timed_out = has_timed_out);
        if is_recorded {
            self.detail(running, origin, Kind::Resume, [has_timed_out.into(), 0, 0]);
        }
        has_timed_out
    }

    /// Registers a thread that is about to be created. It does not run before [`Baton::spawned`].
    pub(crate) fn prepare_thread(&mut self) -> (ThreadId, &'static Turn) {
        if !self.tasks.starts_helper(self.running) {
            self.stop_if_killed();
        }
        let (site, id) = (self.locate(None), self.created);
        if id == MAX_THREADS {
            self.refuse(Refusal::TooManyThreads, 0);
        }
        let mut thread = Thread::new(self.me().random.next(), site);
        thread.synced = self.me().synced;
        let parent = self.running;
        self.owners.spawn(parent);
        if id > self.owners.first_leader() {
            self.set_choice(Choice::Order);
        }
        self.created += 1;
        self.tasks.claim_helper(id, parent);
        if !self.tasks.is_helper(id) {
            thread.machine = self.me().machine_of_child.take().unwrap_or(self.me().machine);
            self.machines.inherit_sharing(parent, id);
        }
        self.threads.push(thread);
        (id, self.thread(id).turn)
    }

    /// `handle` is `None` if the thread could not be created.
    pub(crate) fn spawned(&mut self, id: ThreadId, handle: Option<usize>) {
        let Some(handle) = handle else {
            self.threads.remove(&id);
            self.owners.end(id);
            return;
        };
        let Some(thread) = self.threads.get_mut(&id) else { return };
        thread.handle = handle;
        let (site, latency) = (thread.site, thread.random.within(START_UP));
        if self.tasks.is_helper(id) {
            return self.rest_helper(id);
        }
        self.me().site = site;
        let machine = self.machine_of(id) as u64;
        self.record(Kind::Spawn, [id.into(), machine, 0]);
        self.queue.make_ready(id, latency);
        self.advance(SPAWN_STEPS, false);
    }

    /// The first step of a thread. Its site is that of its creation.
    pub(crate) fn begin_thread(&mut self, kernel_id: u64, stack: Range<usize>) {
        let me = self.me();
        (me.kernel_id, me.stack) = (kernel_id, stack);
        let site = me.site;
        self.log.set(Header::Running, kernel_id);
        self.stop_if_killed();
        self.record(Kind::Begin, [0; 3]);
        if self.is_leader() {
            self.choose_phase();
        } else if !self.tasks.is_helper(self.running) {
            self.inject(&site, Point::Start);
        }
    }

    /// Waits until the thread with this `pthread_t` has ended.
    pub(crate) fn join(&mut self, handle: usize) {
        self.point(None);
        let other = self.threads.iter().find(|(id, thread)| thread.handle == handle && **id != self.running);
        if let Some(id) = other.map(|(id, _)| *id) {
            self.block(Awaited::Thread, id as usize, NEVER);
            self.panicked.remove(&handle);
        } else if let Some(id) = self.panicked.remove(&handle) {
            // A join that need not wait is no event, unless it receives a panic. The recorder has its own for its threads.
            let (origin, running) = (self.locate(None).origin, self.running);
            if !origin.is_tracked {
                self.record_for(running, origin, Kind::TaskJoin, [id.into(), 0, 0]);
            }
        }
    }

    /// The last step of a thread. The kernel will clear the word at `id_address`, on which others may wait.
    pub(crate) fn end_thread(mut self, id_address: usize) -> ! {
        self.locate(None);
        let running = self.running;
        let is_joining = |wait: &Wait| match wait.on {
            Awaited::Thread => wait.object == running as usize,
            _ => wait.on == Awaited::Futex && wait.object == id_address,
        };
        let joining = self.threads.iter().filter(|(_, thread)| thread.wait.as_ref().is_some_and(is_joining));
        Vec::from_iter(joining.map(|(id, _)| *id)).into_iter().for_each(|id| self.unblock(id, false));
        self.record(Kind::End, [0; 3]);
        // This thread may have got the handle of a detached one that had panicked.
        let handle = self.threads[&running].handle;
        if self.panicked.get(&handle) != Some(&running) {
            self.panicked.remove(&handle);
        }
        self.threads.remove(&running);
        self.owners.end(running);
        let next = self.choose();
        self.retire(next, id_address)
    }
}
