//! Answers the program's clock readings, sleeps and `timerfd` calls from the virtual clock.

use alloc::collections::BTreeMap;

use crate::baton::Baton;
use crate::kernel::{self, Arguments, input, load, output, store};
use crate::plan::Point;
use crate::protocol::{Awaited, Choice, mix};
use crate::queue::{NEVER, STEP, TIMER_SLACK, Timer};
use crate::simulation::Simulation;

pub(crate) const SECOND: u64 = 1_000_000_000;
pub(crate) const REALTIME: usize = 0;
pub(crate) const MONOTONIC: usize = 1;
const ABSOLUTE: usize = 1;

/// The wall clock starts within a day after the date of the run. The machine has been up for a day.
const DAY: u64 = 86_400 * SECOND;

/// A salt from this to twice this aims at midnight.
const MIDNIGHT_SALT: u64 = 1000 * SECOND;

/// Seconds and nanoseconds.
pub(crate) type Timespec = [u64; 2];

/// A time that is centuries away becomes [`NEVER`].
pub(crate) fn ns([seconds, ns]: Timespec) -> u64 {
    Some(seconds.saturating_mul(SECOND).saturating_add(ns)).filter(|it| *it < 1 << 62).unwrap_or(NEVER)
}

/// A `timerfd`. The descriptor is really an `eventfd`, which is read in the same way.
struct Alarm {
    clock: usize,
    due: u64,
    period: u64,
}

pub(crate) struct Clock {
    date: u64,
    wall_start: u64,
    pub(crate) has_chosen_phase: bool,
    /// The step of the latest reading of the processor's counter, and how many such readings have come in a row.
    counted: (u64, u64),
    alarms: BTreeMap<i32, Alarm>,
}

impl Clock {
    pub(crate) fn new(seed: u64, date: u64) -> Clock {
        let wall_start = date + mix(seed, 3) % DAY;
        Clock { date, wall_start, has_chosen_phase: false, counted: (0, 0), alarms: BTreeMap::new() }
    }

    /// Moves a real time to before the start of the wall clock. The order of times stays the same.
    pub(crate) fn before_start(&self, real: u64) -> u64 {
        // This factor fits 270 years into the last day.
        const FACTOR: u64 = 100_000;
        let eve = self.date.saturating_sub(DAY);
        real.checked_sub(eve).map_or(real, |since| eve + since / FACTOR)
    }

    /// What a clock reads at virtual time 0.
    pub(crate) fn start(&self, clock: usize) -> u64 {
        if is_wall_clock(clock) { self.wall_start } else { DAY }
    }

    /// Moves the wall clock ahead, so that at the virtual time `now` it is just before a whole second, or before midnight.
    pub(crate) fn set_phase(&mut self, now: u64, salt: u64) {
        let period = if salt / MIDNIGHT_SALT == 1 { DAY } else { SECOND };
        self.has_chosen_phase = true;
        self.wall_start += (period - (self.wall_start + now + salt % SECOND) % period) % period;
    }
}

pub(crate) fn is_wall_clock(clock: usize) -> bool {
    const REALTIME_COARSE: usize = 5;
    const TAI: usize = 11;
    matches!(clock as u32 as usize, REALTIME | REALTIME_COARSE | TAI)
}

impl Simulation {
    /// The virtual time at which a timeout ends. It is a reading of `clock` if there is one, and otherwise relative.
    pub(crate) fn deadline(&self, timeout: Option<Timespec>, clock: Option<usize>) -> u64 {
        match (timeout.map_or(NEVER, ns), clock) {
            (NEVER, _) => NEVER,
            (time, Some(clock)) => time.saturating_sub(self.clock.start(clock)),
            (duration, None) => self.queue.now + duration,
        }
    }

    pub(crate) fn create_alarm(&mut self, clock: usize, flags: usize) -> isize {
        self.note_choice(Choice::Clock);
        // SAFETY: no pointers.
        let descriptor = unsafe { kernel::call(kernel::EVENTFD, [0, flags]) };
        if descriptor >= 0 {
            self.clock.alarms.insert(descriptor as i32, Alarm { clock, due: NEVER, period: 0 });
        }
        descriptor
    }

    pub(crate) fn remove_alarm(&mut self, descriptor: i32) {
        self.schedule_alarm(descriptor, NEVER);
        self.clock.alarms.remove(&descriptor);
    }

    fn schedule_alarm(&mut self, descriptor: i32, due: u64) {
        let Some(alarm) = self.clock.alarms.get_mut(&descriptor) else { return };
        let timer = |due: u64| (due.saturating_add(TIMER_SLACK.start), Timer::Descriptor(descriptor));
        self.queue.timers.remove(&timer(core::mem::replace(&mut alarm.due, due)));
        self.queue.timers.extend((due != NEVER).then(|| timer(due)));
    }

    /// `timerfd_settime`. Returns `None` for a descriptor that was duplicated.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn set_alarm(&mut self, [descriptor, flags, new, old, ..]: Arguments) -> Option<isize> {
        // SAFETY: the caller's promise.
        let [period, first] = unsafe { load::<[Timespec; 2]>(new) }?;
        let alarm = self.clock.alarms.get_mut(&(descriptor as i32))?;
        let left = if alarm.due == NEVER { 0 } else { alarm.due.saturating_sub(self.queue.now) };
        // SAFETY: the caller's promise.
        unsafe { store(old, [alarm.period, left].map(|ns| [ns / SECOND, ns % SECOND])) };
        alarm.period = ns(period);
        let clock = (flags & ABSOLUTE != 0).then_some(alarm.clock);
        self.schedule_alarm(descriptor as i32, self.deadline(Some(first).filter(|it| ns(*it) != 0), clock));
        if crate::descriptors::is_readable(descriptor as i32) {
            // SAFETY: the buffer is valid for its length.
            unsafe { kernel::call(kernel::READ, [descriptor, output(&mut 0_u64), 8]) };
        }
        Some(0)
    }

    pub(crate) fn expire(&mut self, descriptor: i32) {
        // SAFETY: the buffer is valid for its length.
        unsafe { kernel::call(kernel::WRITE, [descriptor as usize, input(&1_u64), 8]) };
        let periodic = self.clock.alarms.get(&descriptor).filter(|alarm| alarm.period != 0);
        self.schedule_alarm(descriptor, periodic.map_or(NEVER, |alarm| alarm.due.saturating_add(alarm.period)));
        for thread in self.ready_waiters() {
            self.unblock(thread, true);
        }
    }
}

impl Baton {
    /// What `clock` reads, in ns.
    pub(crate) fn time(&mut self, clock: usize) -> u64 {
        const PROCESS_CPU: u32 = 2;
        const THREAD_CPU: u32 = 3;
        let now = self.read_clock();
        if is_wall_clock(clock) {
            self.report_phase();
        }
        match clock as u32 {
            PROCESS_CPU => self.steps * STEP,
            THREAD_CPU => self.me().steps * STEP,
            _ => now + self.clock.start(clock),
        }
    }

    /// The virtual time for a reading of the processor's counter. Its trap has too little stack for a switch of threads.
    pub(crate) fn time_of_counter(&mut self) -> u64 {
        const SPINNING: u64 = 256;
        const SPIN_STEP: u64 = 20_000;
        self.note_choice(Choice::Clock);
        self.queue.advance(1, true);
        let (now, (step, count)) = (self.queue.now, self.clock.counted);
        self.clock.counted = (self.steps, if self.steps <= step + 1 { count + 1 } else { 0 });
        // Libraries calibrate the counter by spinning for many milliseconds, and each trap is slow.
        if self.clock.counted.1 > SPINNING {
            self.queue.work(SPIN_STEP);
        }
        now
    }

    /// `clock_nanosleep`.
    pub(crate) fn sleep(&mut self, clock: usize, flags: usize, time: Option<Timespec>) -> isize {
        let site = self.locate(None);
        let deadline = self.deadline(time, (flags & ABSOLUTE != 0).then_some(clock));
        self.block(Awaited::Time, 0, deadline);
        self.inject_pause(&site, Point::Wake);
        0
    }

    /// Precedes the setting of a `timerfd`, which is not a step.
    pub(crate) fn pause_before_alarm(&mut self) {
        let site = self.look();
        self.inject_pause(&site, Point::Clock);
    }
}
