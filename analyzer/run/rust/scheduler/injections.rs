//! Executes the rules of the plan that hold a thread up: delays, preemptions, pauses and stalls.

#![forbid(unsafe_code)]

use crate::baton::Baton;
use crate::plan::{Arrival, Injection, Point};
use crate::protocol::{Awaited, Kind, MAX_RECORDS, Purpose, Record};
use crate::simulation::{Simulation, Wait};
use crate::stack::Site;

/// Each preemption is an event, and shrinking cannot cope with more than this.
const MAX_INJECTION_RECORDS: usize = MAX_RECORDS / 2;

impl Injection {
    /// The values of its record. `detail` is as in [`Record::rule`].
    pub(crate) fn values(&self, detail: usize) -> [u64; 3] {
        [Record::rule(self.rule, detail), self.nth, self.amount]
    }
}

impl Simulation {
    /// The running thread at the line with this hash.
    pub(crate) fn arrival(&self, line: u64) -> Arrival {
        Arrival { thread: self.running, test: self.owners.name(self.running), line, is_pinned: false }
    }

    pub(crate) fn can_record_injections(&self) -> bool {
        self.log.len() <= MAX_INJECTION_RECORDS + self.room_for_prints()
    }

    /// The value of a [`Kind::Caller`] for the running thread.
    pub(crate) fn caller_in_test(&mut self) -> u64 {
        self.places.caller_in_test(&self.threads[&self.running].stack).into()
    }

    /// The running thread at `site`, if the plan applies there.
    pub(crate) fn arrival_at(&self, site: &Site) -> Option<Arrival> {
        // The harness's `main` has a line in the user's file, but its thread is not in the trace. A schedule is made from
        // the trace, so it could not repeat an injection there.
        let is_in_test = !self.is_in_harness() && !self.owners.leaders().is_empty();
        // The driver of a scenario is not a part of the system, and neither is a node that it has killed.
        let is_in_test = is_in_test && !(self.machines.exist() && (self.is_leader() || self.is_killed(self.running)));
        (site.place.line != 0 && is_in_test && self.can_record_injections()).then(|| self.arrival(site.place.line))
    }

    /// Records that the clock is read at `site`, if the user's code gets the result.
    pub(crate) fn report_reading(&mut self, site: &Site) {
        let arrival = self.arrival_at(site).filter(|_| site.place.purpose != Purpose::Other);
        if let Some(nth) = arrival.and_then(|arrival| self.plan.read_clock(arrival)) {
            self.record_for(self.running, site.origin, Kind::Reading, [nth, 0, 0]);
        }
    }
}

impl Baton {
    /// Applies the plan at a point where threads can switch.
    pub(crate) fn inject(&mut self, site: &Site, point: Point) {
        let Some(arrival) = self.arrival_at(site) else { return };
        self.pause(site, arrival, point);
        if self.is_killed(self.running) {
            return;
        }
        // A delay of the test itself shows nothing about the program.
        if !site.place.is_tracked && !self.is_leader() {
            if let Some(delay) = self.plan.delay(arrival, point) {
                self.record(Kind::Delay, delay.values(point as usize));
                self.hold_up(delay.amount);
            }
        }
        let preemption = self.plan.preempt(arrival, point);
        if let Some(preemption) = preemption.filter(|it| self.queue.would_overtake(it.amount)) {
            self.record(Kind::Preempt, preemption.values(point as usize));
            if preemption.has_line {
                let caller = self.caller_in_test();
                self.record(Kind::Caller, [caller, 0, 0]);
            }
            let me = self.me();
            (me.overtaken_by_write, me.names_callers) = (None, preemption.has_line);
            self.queue.preempt(arrival.thread, preemption.amount);
            self.switch();
        }
    }

    /// Applies the plan at a place that has only pauses and stalls.
    pub(crate) fn inject_pause(&mut self, site: &Site, point: Point) {
        if let Some(arrival) = self.arrival_at(site).filter(|_| !site.place.is_quiet) {
            self.pause(site, arrival, point);
        }
    }

    fn pause(&mut self, site: &Site, arrival: Arrival, point: Point) {
        let pause = self.plan.pause(arrival);
        if let Some(nth) = pause.reported {
            self.record_for(arrival.thread, site.origin, Kind::Arrive, [point as u64, nth, 0]);
        }
        let Some(injection) = pause.injection else { return };
        let kind = if injection.is_stall { Kind::Stall } else { Kind::Pause };
        self.record_for(arrival.thread, site.origin, kind, injection.values(point as usize));
        if injection.is_stall { self.stall(injection.amount) } else { self.hold_up(injection.amount) }
    }

    /// Lets the running thread sleep for exactly this many ns.
    pub(crate) fn hold_up(&mut self, duration: u64) {
        let until = self.queue.now.saturating_add(duration);
        self.suspend(Wait { on: Awaited::Time, object: 0, since: 0, until, limit: duration });
        self.switch();
    }
}
