//! Records waits on crossbeam's timer channels (`after`, `at` and `tick`), which have no sender.
//!
//! A plain receive from one is recorded as a sleep. As a case of a select, it is recorded as a timer that is set and
//! may fire.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use peerscope_format::vocabulary::Kind;

use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// A timer that a task waits for.
#[derive(Clone, Debug)]
pub(super) struct Timer {
    /// A string, so that it cannot collide with the numeric ids that programs give their own timers.
    id: Arc<str>,
    name: &'static str,
    /// The time at which it fires, for a one-shot timer.
    when: Option<Instant>,
}

impl Timer {
    pub(super) fn new(name: &'static str, when: Option<Instant>) -> Self {
        static GIVEN: AtomicU64 = AtomicU64::new(0);
        let number = GIVEN.fetch_add(1, Ordering::Relaxed) + 1;
        Timer { id: format!("{name}-{number}").into(), name, when }
    }

    /// Creates the timer for a select's timeout.
    pub(super) fn of_select(timeout: Option<Instant>) -> Self {
        Timer::new("default", timeout)
    }

    /// Records a sleep until the timer fires, or until `deadline` if that is earlier.
    pub(super) fn sleeps(&self, seen: Seen, deadline: Option<Instant>) {
        static SLEEP: Site = Site::primitive(Kind::Sleep, &["for"]);
        let end = self.when.into_iter().chain(deadline).min();
        seen.record(&SLEEP, &(end.map(until),));
    }

    /// Records the end of the sleep.
    pub(super) fn woke(seen: Seen) {
        static END: Site = Site::primitive(Kind::SleepEnd, &[]);
        seen.record(&END, &());
    }

    /// Records that the task is about to wait for the timer in the select with this number.
    pub(super) fn waits_in(&self, seen: Seen, select: u64) {
        static SET: Site = Site::primitive(Kind::TimerSet, &["timer", "name", "after", "select"]);
        seen.record(&SET, &(&*self.id, self.name, self.when.map(until), select));
    }

    /// Records that the timer has fired and ended the select.
    pub(super) fn fired_in(&self, seen: Seen, select: u64) {
        static FIRE: Site = Site::primitive(Kind::TimerFire, &["timer", "name", "select"]);
        seen.record(&FIRE, &(&*self.id, self.name, select));
    }
}

/// Returns the time until `when`, in ns.
fn until(when: Instant) -> u64 {
    let left: Duration = when.saturating_duration_since(Instant::now());
    u64::try_from(left.as_nanos()).unwrap_or(u64::MAX)
}
