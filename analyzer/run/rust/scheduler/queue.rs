//! Keeps the virtual clock, and decides which thread runs next.
//!
//! A thread runs for a random number of steps (atomic operations or system calls), each of which takes a little virtual
//! time. A thread that wakes up becomes due a little later. When no thread is due, the clock jumps ahead. Each thread
//! draws these amounts from its own random stream, so a change to one thread disturbs the others as little as possible.
//!
//! A search can *preempt* a thread, so that others run first. While any thread is preempted, the clock almost stops,
//! and the others run whether they are due or not. When none can run, the preempted thread with the lowest rank
//! continues. No timeout can therefore expire because of a preemption.

#![forbid(unsafe_code)]

use alloc::collections::BTreeSet;
use core::ops::Range;

use crate::protocol::{TASK, mix};

pub(crate) type ThreadId = u32;
pub(crate) const NEVER: u64 = u64::MAX;

/// In ns, as for an unoptimized program on an idle machine.
pub(crate) const STEP: u64 = 100;
pub(crate) const WAKE_UP: Range<u64> = 2_000..20_000;
pub(crate) const START_UP: Range<u64> = 20_000..120_000;
pub(crate) const TIMER_SLACK: Range<u64> = 50_000..150_000;
/// An idle program's timer waits for others that are due within this time, in half of the cases. Linux groups timers too.
/// Their threads can then overtake each other, which they cannot while one is asleep, because a preemption stops the clock.
const TIMER_GROUP: u64 = 200_000;

/// Each time that the program takes this many steps without a pause, a step costs [`SLOWDOWN`] more. A thread that spins
/// until a timer fires then needs a few seconds of real time at most.
const BUSY_STEPS: u64 = 1 << 20;
const SLOWDOWN: u64 = 30;
/// A program that never pauses is preempted in its first period of this many steps, and in a quarter of the later ones.
/// In the rest its clock runs, so a spinning thread can neither starve a preempted one nor wait forever for a timer.
const PERIOD: u64 = 1 << 14;

/// The upper half of the seeds that select the calm schedule, in which a thread runs until it blocks.
pub(crate) const CALM_SEEDS: u64 = 0xca1a;
/// Even then, its slice ends after 10 ms.
pub(crate) const CALM_SLICE: u64 = 10_000_000 / STEP;

/// A stream of random numbers.
#[derive(Clone, Copy)]
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(1);
        mix(self.0, 0)
    }

    pub(crate) fn within(&mut self, range: Range<u64>) -> u64 {
        range.start + self.next() % (range.end - range.start)
    }

    /// From 1 to 4,096 steps, with each order of magnitude as likely.
    pub(crate) fn slice(&mut self) -> u64 {
        let most = 2 << self.within(0..12);
        self.within(1..most + 1)
    }
}

/// What happens at a certain time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// A thread's wait times out.
    Thread(ThreadId),
    /// A `timerfd` expires.
    Descriptor(i32),
    /// The pause of an async task ends.
    Task(ThreadId),
    /// Late bytes arrive on a socket.
    Socket,
    /// The last threads of a killed node stop.
    Machine(usize),
    /// A connection over a cut link may time out.
    Silence,
    /// A paused node continues.
    Resume(usize),
}

pub(crate) enum Next {
    Run(ThreadId),
    Fire(Timer),
    Nothing,
}

#[derive(Default)]
pub(crate) struct Queue {
    seed: u64,
    /// In ns since the start.
    pub(crate) now: u64,
    /// The part of `now` that [`BUSY_STEPS`] has added.
    pub(crate) slowed: u64,
    /// The steps since all threads last waited for a timer.
    streak: u64,
    /// By the time at which they are due.
    ready: BTreeSet<(u64, ThreadId)>,
    /// By rank.
    preempted: BTreeSet<(u64, ThreadId)>,
    pub(crate) timers: BTreeSet<(u64, Timer)>,
}

impl Queue {
    pub(crate) fn new(seed: u64) -> Queue {
        Queue { seed, ..Queue::default() }
    }

    /// Lets the running thread take `count` steps. `reads_clock` says that it may be waiting for time without a timer.
    pub(crate) fn advance(&mut self, count: u64, reads_clock: bool) {
        self.streak += count;
        if !self.preempted.is_empty() {
            // Two readings of the clock still differ.
            self.now += u64::from(reads_clock);
            return;
        }
        let may_wait = reads_clock || !self.timers.is_empty();
        let extra = if may_wait { count * SLOWDOWN * (self.streak / BUSY_STEPS) } else { 0 };
        self.slowed += extra;
        self.now += count * STEP + extra;
    }

    /// Moves the clock ahead, but not so far that a deadline could overflow.
    pub(crate) fn skip(&mut self, duration: u64) {
        self.now = self.now.saturating_add(duration).min(1 << 61).max(self.now);
    }

    /// The same, unless a preemption has stopped the clock.
    pub(crate) fn work(&mut self, duration: u64) {
        if self.preempted.is_empty() {
            self.skip(duration);
        }
    }

    pub(crate) fn pop_due_timer(&mut self) -> Option<Timer> {
        self.timers.first().filter(|(due, _)| *due <= self.now)?;
        self.timers.pop_first().map(|(_, timer)| timer)
    }

    pub(crate) fn make_ready(&mut self, thread: ThreadId, after: u64) {
        self.ready.insert((self.now + after, thread));
    }

    /// Puts the running thread behind those that are due. After a yield, or while the clock stands still, the next
    /// thread goes first even if it is not due.
    pub(crate) fn give_way(&mut self, thread: ThreadId, is_yield: bool) {
        let may_skip = is_yield || !self.preempted.is_empty();
        let next = self.ready.first().filter(|_| may_skip).map_or(0, |next| next.0);
        self.ready.insert((self.now.max(next) + 1, thread));
    }

    /// For a thread that never runs again.
    pub(crate) fn forget(&mut self, thread: ThreadId) {
        self.ready.retain(|(_, id)| *id != thread);
        self.preempted.retain(|(_, id)| *id != thread);
    }

    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    fn may_preempt(&self) -> bool {
        self.streak < PERIOD || mix(self.seed, self.streak / PERIOD) & 3 == 0
    }

    /// Whether another thread would run if the running one were preempted with this rank.
    pub(crate) fn would_overtake(&self, rank: u64) -> bool {
        let next = self.preempted.iter().find(|(_, id)| id & TASK == 0);
        self.may_preempt() && (self.has_ready() || next.is_some_and(|next| next.0 < rank))
    }

    /// The same for an async task. `has_rival` says whether another task can be polled.
    pub(crate) fn would_overtake_task(&self, rank: u64, has_rival: bool) -> bool {
        let is_behind = self.preempted.first().is_some_and(|next| next.0 < rank);
        self.may_preempt() && (has_rival || self.has_ready() || is_behind)
    }

    pub(crate) fn cancel_preemption(&mut self, id: ThreadId, rank: u64) {
        self.preempted.remove(&(rank, id));
    }

    pub(crate) fn preempt(&mut self, thread: ThreadId, rank: u64) {
        self.preempted.insert((rank, thread));
    }

    /// The preempted threads, without async tasks.
    pub(crate) fn preempted(&self) -> impl Iterator<Item = ThreadId> + '_ {
        self.preempted.iter().map(|(_, id)| *id).filter(|id| id & TASK == 0)
    }

    /// Whether anything waits for the end of the running thread's slice.
    pub(crate) fn has_rival(&self) -> bool {
        let is_frozen = !self.preempted.is_empty();
        is_frozen && !self.may_preempt()
            || self.ready.first().is_some_and(|next| is_frozen || next.0 <= self.now)
            || self.timers.first().is_some_and(|next| next.0 <= self.now)
    }

    /// When a timer that is due at `due` fires, if no thread can run.
    fn end_of_group(&self, due: u64) -> u64 {
        if due <= self.now || mix(self.seed, due) & 1 == 0 {
            return due;
        }
        let group = self.timers.iter().map(|it| it.0).take_while(|other| other - due <= TIMER_GROUP);
        group.last().unwrap_or(due)
    }

    /// Removes what comes next, and moves the clock to it.
    pub(crate) fn next(&mut self) -> Next {
        let [timer, ready] = [self.timers.first().map(|it| it.0), self.ready.first().map(|it| it.0)];
        let (timer, ready) = (timer.unwrap_or(NEVER), ready.unwrap_or(NEVER));
        let thread = if !self.preempted.is_empty() && timer > self.now {
            let queue = if self.has_ready() && self.may_preempt() { &mut self.ready } else { &mut self.preempted };
            queue.pop_first()
        } else if timer > self.now && ready <= timer {
            self.ready.pop_first().inspect(|_| self.now = self.now.max(ready))
        } else {
            if ready == NEVER && self.preempted.is_empty() {
                self.streak = 0;
                self.now = self.now.max(self.end_of_group(timer));
            }
            self.now = self.now.max(timer);
            return self.timers.pop_first().map_or(Next::Nothing, |(_, timer)| Next::Fire(timer));
        };
        thread.map_or(Next::Nothing, |(_, thread)| Next::Run(thread))
    }
}
