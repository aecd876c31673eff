//! Executes the plan's watch rule, with which the search compares a failing run with its twin. It records every operation
//! on a shared object. It can also hold up the thread at one of them, until another thread has performed a later one.
//! A rule with a line instead makes the timers of that line longer.

#![forbid(unsafe_code)]

use crate::baton::Baton;
use crate::plan::MAX_RANK;
use crate::protocol::{Kind, MAX_WATCHED, Operation, Origin, WakerCall, access};
use crate::simulation::Simulation;

impl Baton {
    /// Precedes an operation at the thread's site. Returns its number, if it is to be recorded.
    pub(crate) fn reach_watched(&mut self) -> Option<u64> {
        let watch = self.plan.watch.filter(|watch| watch.points < MAX_WATCHED)?;
        let site = self.me().site;
        if self.arrival_at(&site).is_none() || site.place.waker != WakerCall::None || !self.is_in_users_task() {
            return None;
        }
        let point = watch.points + 1;
        self.plan.watch.as_mut()?.points = point;
        if point == watch.hold && watch.duration > 0 {
            self.hold_up(watch.duration);
        } else if point == watch.hold && self.queue.would_overtake(MAX_RANK) {
            self.plan.watch.as_mut()?.is_holding = true;
            self.give_way(MAX_RANK);
            self.plan.watch.as_mut()?.is_holding = false;
        } else if watch.is_holding && watch.until != 0 && point > watch.until {
            self.give_way(MAX_RANK + point);
        }
        Some(point)
    }

    fn give_way(&mut self, rank: u64) {
        let running = self.running;
        self.queue.preempt(running, rank);
        self.switch();
    }
}

impl Simulation {
    /// Records an atomic operation. Of a lock, only acquisitions, attempts and releases have an order that says anything.
    pub(crate) fn record_atomic(&mut self, point: u64, address: usize, is_write: bool) {
        let operation = self.me().site.place.operation;
        let holds = self.holds.of(address);
        let flags = match operation {
            Operation::Read if is_write && holds.iter().all(|hold| hold.is_shared) => access::READS,
            Operation::Lock if is_write && holds.is_empty() => 0,
            Operation::TryLock | Operation::TryRead if is_write => 0,
            Operation::TryLock | Operation::TryRead if holds.is_empty() => access::READS,
            Operation::TryLock | Operation::TryRead => access::READS | access::FAILED,
            Operation::Lock | Operation::Read => return,
            _ if is_write && holds.iter().any(|hold| hold.thread == self.running) => access::UNLOCKS,
            _ if !holds.is_empty() => return,
            _ if is_write => 0,
            _ => access::READS,
        };
        self.record_watched(point, address as u64, flags);
    }

    /// `flags` are those of [`access`].
    pub(crate) fn record_watched(&mut self, point: u64, object: u64, flags: u64) {
        let caller = self.places.second_caller(&self.threads[&self.running].stack);
        let callers = u64::from(caller) << 32 | self.caller_in_test();
        let path = self.me().site.path as u32;
        let origin = self.me().site.origin;
        let values = [object, u64::from(path) << 32 | point << access::FLAG_BITS | flags, callers];
        self.push_watched(self.principal(), origin, Kind::Access, values);
    }

    /// Records that the user's code starts a timer of this many ns. Returns the time that the rule adds to it.
    pub(crate) fn record_timer(&mut self, length: u64) -> u64 {
        let Some(watch) = self.plan.watch else { return 0 };
        let site = self.look();
        let extra = if watch.line != 0 && watch.line == site.place.line { watch.duration } else { 0 };
        if watch.records < MAX_WATCHED as usize {
            self.push_watched(self.principal(), site.origin, Kind::Timer, [length.saturating_add(extra), 0, 0]);
        }
        extra
    }

    fn push_watched(&mut self, who: (u32, u32), origin: Origin, kind: Kind, values: [u64; 3]) {
        self.plan.watch.iter_mut().for_each(|watch| watch.records += 1);
        self.record_of_task(who, origin, kind, values);
    }
}
