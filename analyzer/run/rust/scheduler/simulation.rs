//! The state of a simulation: its threads, what they wait for, and what is recorded of that. Nothing here switches threads.

#![forbid(unsafe_code)]

mod threads;

use alloc::collections::BTreeMap;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;

use self::threads::Threads;
use crate::baton::Turn;
use crate::clock::Clock;
use crate::descriptors::Descriptors;
use crate::environment::Changed;
use crate::files::Files;
use crate::kernel;
use crate::locks::{Call, Hold, Holds};
use crate::log::{Log, word};
use crate::machines::{MachineId, Machines};
use crate::notes::{LAB_RECORDS, Notes};
use crate::owners::Owners;
use crate::plan::{Injection, Plan};
use crate::probe::Probe;
use crate::protocol::{Awaited, Choice, DETAILED_RECORDS, Hang, Header, Kind, Origin, Record, Refusal, STOPPED};
use crate::protocol::{MAX_RECORDS, TASK, Unordered, WakerCall, mix};
use crate::queue::{CALM_SEEDS, CALM_SLICE, NEVER, Next, Queue, Random, ThreadId, Timer, WAKE_UP};
use crate::sockets::Sockets;
use crate::spinning::Spin;
use crate::stack::{Places, Site};
use crate::tasks::{Polls, Tasks};
use crate::wakers::{Cloned, Wakers};

/// A test is endless once it has run for as long as `go test` allows by default, and this many timers have fired. A
/// test that sleeps for days has few timers, and one with many timers is short.
const ENDLESS_NS: u64 = 600_000_000_000;
const ENDLESS_TIMERS: u64 = 200_000;

/// Why a thread is blocked.
#[derive(Clone, Copy)]
pub(crate) struct Wait {
    pub(crate) on: Awaited,
    pub(crate) object: usize,
    pub(crate) since: u64,
    /// When its timer fires.
    pub(crate) until: u64,
    /// The timeout that the program asked for.
    pub(crate) limit: u64,
}

pub(crate) struct Thread {
    pub(crate) turn: &'static Turn,
    /// Its `pthread_t`, and its ID in the kernel.
    pub(crate) handle: usize,
    pub(crate) kernel_id: u64,
    pub(crate) stack: Range<usize>,
    /// For the schedule, and for the program.
    pub(crate) random: Random,
    pub(crate) entropy: Random,
    /// The steps that it has taken, and those that are left of its slice.
    pub(crate) steps: u64,
    pub(crate) slice: u64,
    /// Its latest step, and the address that it accesses there.
    pub(crate) site: Site,
    pub(crate) address: usize,
    /// While it is preempted: whether another thread has written that address, if any has accessed it.
    pub(crate) overtaken_by_write: Option<bool>,
    /// Whether its latest preemption is described with the lines of the test on both sides.
    pub(crate) names_callers: bool,
    /// Whether the line that it is about to log is in the trace already.
    pub(crate) has_recorded_line: bool,
    pub(crate) call: Option<Call>,
    /// The latest stamp at its latest step that [may synchronize](crate::locks::may_synchronize), or at its parent's.
    pub(crate) synced: u64,
    pub(crate) cloned: Cloned,
    pub(crate) polls: Polls,
    pub(crate) spin: Spin,
    pub(crate) wait: Option<Wait>,
    pub(crate) has_timed_out: bool,
    /// As in [`Record::tasks`], when it last ran.
    pub(crate) tasks: [u32; 2],
    pub(crate) machine: MachineId,
    /// That of the next thread that it starts, if that is not its own.
    pub(crate) machine_of_child: Option<MachineId>,
}

impl Thread {
    pub(crate) fn begin_slice(&mut self, is_calm: bool) {
        self.slice = if is_calm { CALM_SLICE } else { self.random.slice() };
    }

    pub(crate) fn new(seed: u64, site: Site) -> Thread {
        Thread {
            turn: Turn::new(),
            handle: 0,
            kernel_id: 0,
            stack: 0..0,
            random: Random(mix(seed, 1)),
            entropy: Random(mix(seed, 2)),
            steps: 0,
            slice: 1,
            site,
            address: 0,
            overtaken_by_write: None,
            names_callers: false,
            has_recorded_line: false,
            call: None,
            synced: 0,
            cloned: Cloned::default(),
            polls: Polls::default(),
            spin: Spin::default(),
            wait: None,
            has_timed_out: false,
            tasks: [0; 2],
            machine: 0,
            machine_of_child: None,
        }
    }
}

pub(crate) struct Simulation {
    pub(crate) seed: u64,
    pub(crate) threads: Threads,
    pub(crate) running: ThreadId,
    pub(crate) created: ThreadId,
    pub(crate) owners: Owners,
    /// The threads that have panicked and are not joined yet, by their `pthread_t`.
    pub(crate) panicked: BTreeMap<usize, ThreadId>,
    pub(crate) queue: Queue,
    /// The threads that wait, by address and then in the order of their arrival, as Linux wakes them.
    pub(crate) futexes: BTreeSet<(usize, u64, ThreadId)>,
    pub(crate) descriptors: Descriptors,
    pub(crate) clock: Clock,
    pub(crate) files: Files,
    pub(crate) changed_variables: Changed,
    pub(crate) sockets: Sockets,
    pub(crate) machines: Machines,
    pub(crate) holds: Holds,
    wakers: Wakers,
    pub(crate) tasks: Tasks,
    pub(crate) plan: Plan,
    /// The rule that has set the phase of the wall clock, until the program reads that clock.
    pub(crate) unreported_phase: Option<Injection>,
    pub(crate) places: Places,
    pub(crate) log: Log,
    pub(crate) notes: Notes,
    pub(crate) probe: Probe,
    /// Returns [`Record::tasks`] for the calling thread. It only reads thread-local variables.
    pub(crate) recorder: Option<extern "C" fn() -> u64>,
    pub(crate) steps: u64,
    /// The value of `steps` when anything last changed.
    pub(crate) changed_at: u64,
    /// Hashes of the local variables of threads that seem to spin.
    pub(crate) spin_samples: Vec<u64>,
    stamp: u64,
    fired_timers: u64,
    pub(crate) is_truncated: bool,
    /// How many records hold what the program has printed.
    pub(crate) printed_records: usize,
    pub(crate) is_calm: bool,
}

impl Simulation {
    pub(crate) fn new(log: Log, places: Places, plan: Plan, files: Files, date: u64) -> Simulation {
        let tests = log.tests();
        let seed = mix(log.get(Header::Seed), tests[0]);
        let mut threads = Threads::default();
        threads.push(Thread::new(seed, Site::default()));
        Simulation {
            seed,
            threads,
            running: 0,
            is_calm: log.get(Header::Seed) >> 32 == CALM_SEEDS,
            created: 1,
            panicked: BTreeMap::new(),
            owners: Owners::new(tests, log.get(Header::HasHarness) == 1),
            queue: Queue::new(seed),
            futexes: BTreeSet::new(),
            descriptors: Descriptors::default(),
            clock: Clock::new(seed, date),
            files,
            changed_variables: Changed::new(),
            sockets: Sockets::default(),
            machines: Machines::default(),
            holds: Holds::default(),
            wakers: Wakers::default(),
            tasks: Tasks::default(),
            plan,
            unreported_phase: None,
            places,
            log,
            notes: Notes::None,
            probe: Probe::default(),
            recorder: None,
            steps: 0,
            changed_at: 0,
            spin_samples: Vec::new(),
            stamp: 0,
            fired_timers: 0,
            is_truncated: false,
            printed_records: 0,
        }
    }

    pub(crate) fn thread(&mut self, id: ThreadId) -> &mut Thread {
        self.threads.get_mut(&id).expect("a thread that has not ended")
    }

    pub(crate) fn me(&mut self) -> &mut Thread {
        self.thread(self.running)
    }

    /// Whether the running thread is the test harness's own, which is not a part of the test.
    pub(crate) fn is_in_harness(&self) -> bool {
        self.owners.is_harness(self.running)
    }

    /// Whether the running thread is a test's own, or `main` in a program without the harness.
    pub(crate) fn is_leader(&self) -> bool {
        self.owners.leaders().contains(&self.running)
    }

    /// Whether the program is a lab, or a scenario with nodes.
    pub(crate) fn has_peers(&self) -> bool {
        self.notes != Notes::None || self.machines.exist()
    }

    /// Notes a choice that the running thread makes, unless that is the harness's.
    pub(crate) fn note_choice(&self, choice: Choice) {
        if !self.is_in_harness() {
            self.set_choice(choice);
        }
    }

    pub(crate) fn set_choice(&self, choice: Choice) {
        self.log.set(Header::Choices, self.log.get(Header::Choices) | 1 << choice as u64);
    }

    /// Where the running thread is. This changes nothing, so it cannot affect the run.
    #[inline(always)]
    pub(crate) fn look(&mut self) -> Site {
        self.places.locate(&self.threads[&self.running].stack)
    }

    /// Where the running thread prints, in a program that has peers.
    pub(crate) fn print_of_peer(&mut self) -> Option<Origin> {
        if self.has_peers() { self.places.print_statement(&self.threads[&self.running].stack) } else { None }
    }

    #[inline(always)]
    pub(crate) fn is_in_runtime(&mut self) -> bool {
        self.places.is_in_runtime(&self.threads[&self.running].stack)
    }

    /// Finds the running thread's site, where it may access `address`, and whether it has entered or left a lock's call.
    pub(crate) fn locate(&mut self, address: Option<usize>) -> Site {
        let me = self.threads.get_mut(&self.running).expect("the running thread");
        let site = self.places.locate(&me.stack);
        if let Some(tasks) = self.recorder.map(|ask| ask()) {
            me.tasks = [(tasks >> 32) as u32, tasks as u32];
        }
        let is_clone = site.place.waker == WakerCall::Clone;
        let is_of_tokio = me.polls.observe(&site);
        if is_clone && !is_of_tokio && site.place.line != 0 && !self.machines.is_killed(me.machine) {
            self.log.set(Header::Unordered, Unordered::Executor as u64);
        }
        if let Some(address) = address.filter(|_| self.recorder.is_none() && !(is_clone && is_of_tokio)) {
            self.wakers.observe((self.running, &mut me.cloned), &site, address, self.queue.now);
        }
        let ended = me.call.take_if(|call| !call.includes(&site));
        if !site.place.is_quiet {
            (me.site, me.address) = (site, address.unwrap_or(0));
            me.call = me.call.take().or_else(|| Call::begin(site, address));
        }
        if let Some(call) = ended {
            self.end_call(&call);
        }
        site
    }

    /// Notes that the running thread has left the call of a lock, if it was in one.
    pub(crate) fn end_pending_call(&mut self) {
        self.me().call.take().into_iter().for_each(|call| self.end_call(&call));
    }

    fn end_call(&mut self, call: &Call) {
        let Some(lock) = call.lock else { return };
        let hold = Hold { thread: self.running, is_shared: call.is_shared(), site: call.site };
        let stale = if call.has_failed() { Vec::new() } else { self.holds.acquire(lock, hold) };
        stale.iter().for_each(|old| self.detail(old.thread, Origin::default(), Kind::Release, [lock as u64, 0, 0]));
        let flags = u64::from(hold.is_shared) | u64::from(call.has_failed()) << 1;
        let values = [lock as u64, flags, self.me().synced];
        self.detail(self.running, call.site.origin, Kind::Acquire, values);
    }

    /// Notes that the running thread has released `lock`, if anybody holds that.
    pub(crate) fn release(&mut self, lock: usize) {
        let Some(holder) = self.holds.release(lock, self.running) else { return };
        let me = self.me();
        me.call.iter_mut().for_each(|call| call.lock = call.lock.or(Some(lock)));
        let origin = me.site.origin;
        self.detail(holder, origin, Kind::Release, [lock as u64, 0, 0]);
    }

    /// A time for an event that differs from all earlier ones. It does not move the clock.
    pub(crate) fn stamp(&mut self) -> u64 {
        self.stamp = self.next_stamp();
        self.stamp
    }

    pub(crate) fn next_stamp(&self) -> u64 {
        self.queue.now.max(self.stamp + 1)
    }

    pub(crate) fn last_stamp(&self) -> u64 {
        self.stamp
    }

    pub(crate) fn record_for(&mut self, thread: ThreadId, origin: Origin, kind: Kind, values: [u64; 3]) {
        self.record_of_task((thread, self.recorded_task(thread)), origin, kind, values);
    }

    /// The same for a task that its thread need not be polling.
    pub(crate) fn record_of_task(&mut self, (thread, task): (u32, u32), origin: Origin, kind: Kind, values: [u64; 3]) {
        if self.tasks.is_helper(thread) || self.is_killed(thread) && !matches!(kind, Kind::Stop | Kind::Refuse) {
            return;
        }
        let (stamp, tasks) = (self.stamp(), self.threads.get(&thread).map_or([0; 2], |it| it.tasks));
        self.log.push(&Record { stamp, kind, thread, task, test: self.owners.test(thread), tasks, origin, values });
        self.log.set(Header::Slowed, self.queue.slowed);
    }

    /// Records something that the running thread does at its site.
    pub(crate) fn record(&mut self, kind: Kind, values: [u64; 3]) {
        let origin = self.me().site.origin;
        self.record_for(self.running, origin, kind, values);
    }

    /// Records the text of the next record.
    pub(crate) fn record_text(&mut self, thread: ThreadId, text: &[u8]) {
        for chunk in text.chunks(24) {
            self.record_for(thread, Origin::default(), Kind::Text, [0, 8, 16].map(|start| word(chunk, start)));
        }
    }

    /// Records a lock or a wait, unless there are too many.
    pub(crate) fn detail(&mut self, thread: ThreadId, origin: Origin, kind: Kind, values: [u64; 3]) {
        if self.has_room() {
            self.record_for(thread, origin, kind, values);
        }
    }

    /// The records that do not count against a limit, so that an added print does not end anything sooner.
    pub(crate) fn room_for_prints(&self) -> usize {
        self.printed_records.min(MAX_RECORDS / 4)
    }

    /// Whether locks and waits are still recorded.
    pub(crate) fn has_room(&mut self) -> bool {
        let is_recorded = |own: &Self| !own.tasks.is_helper(own.running) && !own.is_killed(own.running);
        let limit = if self.notes == Notes::None { DETAILED_RECORDS + self.room_for_prints() } else { LAB_RECORDS };
        let limit = limit + self.plan.watch.map_or(0, |watch| watch.records) + self.probe.lines.records;
        if self.log.len() >= limit && is_recorded(self) && !core::mem::replace(&mut self.is_truncated, true) {
            self.record(Kind::Truncate, [0; 3]);
        }
        !self.is_truncated
    }

    /// The values of the [`Kind::Block`] record of a blocked thread.
    pub(crate) fn wait_values(&self, thread: ThreadId) -> Option<[u64; 3]> {
        let Thread { wait, call, .. } = self.threads.get(&thread)?;
        let wait = (*wait)?;
        let lock = |call: &Call| call.awaited().or(call.lock.filter(|lock| *lock == wait.object));
        let (on, object) = match call.as_ref().and_then(|call| Some((lock(call)?, call.is_shared()))) {
            Some((lock, is_shared)) => (if is_shared { Awaited::SharedLock } else { Awaited::Lock }, lock),
            None => (wait.on, wait.object),
        };
        Some([on as u64, object as u64, wait.limit])
    }

    /// Ends the wait of `thread`, because of something that the running thread has done.
    pub(crate) fn wake(&mut self, thread: ThreadId) {
        // A lock can be handed over without a change of its value.
        let (running, awaited) = (self.running, self.thread(thread).call.as_ref().and_then(Call::awaited));
        if let Some(lock) = awaited.filter(|lock| self.holds.of(*lock).iter().any(|hold| hold.thread == running)) {
            self.release(lock);
        }
        let origin = self.me().site.origin;
        if !self.is_in_executor(running) && !self.is_in_executor(thread) && !self.tasks.is_helper(thread) {
            self.detail(running, origin, Kind::Wake, [thread.into(), 0, 0]);
        }
        self.unblock(thread, false);
    }

    pub(crate) fn unblock(&mut self, id: ThreadId, has_timed_out: bool) {
        let thread = self.thread(id);
        let Some(wait) = thread.wait.take() else { return };
        thread.has_timed_out = has_timed_out;
        let latency = if has_timed_out { 0 } else { thread.random.within(WAKE_UP) };
        self.queue.timers.remove(&(wait.until, Timer::Thread(id)));
        self.futexes.remove(&(wait.object, wait.since, id));
        self.descriptors.waiters.remove(&id);
        self.queue.make_ready(id, latency);
    }

    /// Chooses the thread that runs next, and returns where it waits. Ends the process if it hangs.
    pub(crate) fn choose(&mut self) -> &'static Turn {
        let is_calm = self.is_calm;
        loop {
            match self.queue.next() {
                Next::Run(id) if id & TASK != 0 => self.release_task(id),
                Next::Run(id) if self.hold_if_paused(id) => {}
                Next::Run(id) => {
                    self.running = id;
                    self.enter_machine();
                    let thread = self.me();
                    thread.begin_slice(is_calm);
                    let (turn, kernel_id) = (thread.turn, thread.kernel_id);
                    self.log.set(Header::Running, kernel_id);
                    self.log.set(Header::RunningTest, self.owners.test(id).into());
                    return turn;
                }
                Next::Fire(timer) => self.fire(timer),
                Next::Nothing => self.stop(Hang::Blocked),
            }
        }
    }

    /// Moves the clock ahead by this many ns while no thread runs, and fires the timers that are then due.
    pub(crate) fn stall(&mut self, duration: u64) {
        self.queue.skip(duration);
        while let Some(timer) = self.queue.pop_due_timer() {
            self.fire(timer);
        }
    }

    fn fire(&mut self, timer: Timer) {
        self.fired_timers += 1;
        let is_long = self.queue.now - self.queue.slowed >= ENDLESS_NS && self.fired_timers >= ENDLESS_TIMERS;
        if is_long && self.owners.name(0) != 0 {
            self.stop(Hang::Endless);
        }
        match timer {
            Timer::Thread(thread) => self.unblock(thread, true),
            Timer::Descriptor(descriptor) => self.expire(descriptor),
            Timer::Task(task) => self.release_task(task),
            Timer::Socket => self.deliver_late(),
            Timer::Machine(machine) => self.take_down(machine),
            Timer::Resume(machine) => self.resume_machine(machine),
            Timer::Silence => self.expire_connections(),
        }
        // Each check follows a chain of threads, and one in a few timers is soon enough.
        let leaders = self.owners.leaders();
        if self.fired_timers & 63 == 0 && !leaders.is_empty() && leaders.iter().all(|it| self.is_deadlocked(*it)) {
            self.stop(Hang::Deadlock);
        }
    }

    /// Whether `leader` waits, through locks and joins, for a cycle or for a lock whose holder has ended.
    fn is_deadlocked(&self, leader: ThreadId) -> bool {
        let (mut thread, mut is_holder) = (leader, false);
        for _ in 0..=self.threads.len() {
            let Some(own) = self.threads.get(&thread) else { return is_holder };
            let Some([on, object, NEVER]) = self.wait_values(thread) else { return false };
            if own.wait.is_some_and(|wait| self.stamp - wait.since < self.log.get(Header::Stall)) {
                return false;
            }
            (thread, is_holder) = match (Awaited::from_number(on), self.holds.of(object as usize).first()) {
                (Some(Awaited::Thread), _) => (object as ThreadId, false),
                (Some(Awaited::Lock | Awaited::SharedLock), Some(hold)) => (hold.thread, true),
                _ => return false,
            };
        }
        true
    }

    /// Ends a program that hangs.
    pub(crate) fn stop(&mut self, hang: Hang) -> ! {
        let is_busy = matches!(hang, Hang::Spinning | Hang::Reading);
        if !is_busy && self.log.get(Header::HasFilledBuffer) == 1 {
            self.refuse(Refusal::SocketBuffer, 0);
        }
        if self.is_truncated {
            for (lock, Hold { thread, is_shared, site }) in self.holds.all() {
                self.record_for(thread, site.origin, Kind::Acquire, [lock as u64, is_shared.into(), 0]);
            }
            for (thread, origin) in Vec::from_iter(self.threads.iter().map(|(id, it)| (*id, it.site.origin))) {
                let values = self.wait_values(thread).filter(|_| !self.is_in_executor(thread));
                values.into_iter().for_each(|it| self.record_for(thread, origin, Kind::Block, it));
            }
            self.record_waits_of_tasks();
        }
        for task in self.wakers.awaits() {
            let values = [task.since, task.is_first.into(), task.has_returned.into()];
            self.record_for(task.thread, task.site.origin, Kind::Await, values);
        }
        let leader = self.owners.leaders().first().copied().unwrap_or(self.owners.first_leader().min(self.created - 1));
        let thread = if is_busy { self.running } else { leader };
        let origin = self.threads.get(&thread).map(|it| it.site.origin).unwrap_or_default();
        self.record_for(thread, origin, Kind::Stop, [hang as u64, 0, 0]);
        kernel::exit(STOPPED)
    }

    /// Ends a program that needs something that cannot be simulated.
    pub(crate) fn refuse(&mut self, refusal: Refusal, call: usize) -> ! {
        let origin = self.threads.get(&self.running).map(|it| it.site.origin).unwrap_or_default();
        self.record_for(self.running, origin, Kind::Refuse, [refusal as u64, call as u64, 0]);
        kernel::exit(STOPPED)
    }
}
