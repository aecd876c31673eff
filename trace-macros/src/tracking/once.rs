//! Records one-time initialization (`Once`, `OnceLock` and similar types): which task runs the initializer, which tasks
//! wait for it, and which find it already done.
//!
//! The right to initialize is modeled as a lock that is held while the initializer runs. The analyzer thus sees which
//! task a waiter is blocked on, and finds deadlock cycles as it does for other locks. The `once` field of the events is
//! that lock's id, and the lock has the object's name.

use std::cell::Cell;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};

use peerscope_format::vocabulary::Kind;

use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::identity::Name;
use crate::tracking::lock::{Held, Lock, Mode};
use crate::tracking::seen::Seen;

/// A one-time initialisation in the trace.
#[derive(Debug)]
pub(crate) struct Initialisation {
    lock: Lock,
    /// Whether a task is running the initializer, or is about to.
    claimed: AtomicBool,
}

impl Initialisation {
    /// Creates the state, with the caller's line as its origin.
    #[track_caller]
    pub(crate) const fn new(name: Name) -> Self {
        Initialisation { lock: Lock::mutex(name), claimed: AtomicBool::new(false) }
    }

    /// As `new`, for an async initialization, which tasks await.
    #[cfg(feature = "tokio")]
    #[track_caller]
    pub(crate) const fn awaited(name: Name) -> Self {
        Initialisation { lock: Lock::mutex(name).awaited(), claimed: AtomicBool::new(false) }
    }

    /// Called when the task has found the value uninitialized. It will either run the initializer or block until
    /// another task has.
    ///
    /// Only the original type knows which. The first task to get here is assumed to initialize. If a second task
    /// overtakes it in the few instructions before the original call, the first task's wait is not recorded.
    pub(crate) fn attempts(&self, seen: Option<Seen>) -> Attempt<'_> {
        let first = !self.claimed.swap(true, Ordering::Relaxed);
        if let Some(seen) = seen.filter(|_| !first) {
            self.lock.waits(seen, Mode::Exclusive);
        }
        Attempt { claimed: first.then_some(&self.claimed) }
    }

    /// Calls `original`, unless `is_done`. `original` sets its argument if this task is the one that runs the
    /// initializer.
    pub(crate) fn make(&self, seen: Option<Seen>, is_done: bool, original: impl FnOnce(&mut bool)) {
        let mut is_mine = false;
        if !is_done {
            let _attempt = self.attempts(seen);
            original(&mut is_mine);
        }
        if !is_mine {
            self.passed(seen);
        }
    }

    /// Records that the task is about to block until another has initialized the value.
    pub(crate) fn awaits(&self, seen: Option<Seen>) {
        if let Some(seen) = seen {
            self.lock.waits(seen, Mode::Exclusive);
        }
    }

    /// Runs the initializer `run`, from inside the original's call. A panic is recorded with the outcome `panicked`.
    pub(crate) fn run<R>(&self, seen: Option<Seen>, panicked: &'static str, run: impl FnOnce() -> R) -> R {
        let running = self.begins(seen, panicked);
        let result = run();
        running.succeeds();
        result
    }

    /// Records the start of the initializer. If the result is dropped before it succeeds, the outcome `failed` is
    /// recorded.
    pub(crate) fn begins(&self, seen: Option<Seen>, failed: &'static str) -> Running<'_> {
        static BEGIN: Site = Site::primitive(Kind::OnceBegin, &["once"]);
        let held = self.lock.acquired(seen, Mode::Exclusive, None);
        let id = seen.map_or(0, |seen| self.lock.id(seen));
        if let Some(seen) = seen {
            seen.record(&BEGIN, &(id,));
        }
        Running { end: End { id, outcome: Some(failed), caller: seen.map(|seen| seen.caller) }, _held: held }
    }

    /// Records that the task has cancelled its wait for the initializer.
    #[cfg(feature = "tokio")]
    pub(crate) fn is_given_up(&self, seen: Seen) {
        self.lock.refused(seen, Mode::Exclusive, "cancelled");
    }

    /// Records that the task found the value initialized. This is normally recorded once per task, since repeats add
    /// nothing.
    #[inline]
    pub(crate) fn passed(&self, seen: Option<Seen>) {
        static PASS: Site = Site::primitive(Kind::OncePass, &["once"]);
        let Some(seen) = seen else { return };
        let id = self.lock.id(seen);
        let pass = (id, task::current_id());
        let is_new = PASSED.with(|passed| passed[id as usize % REMEMBERED].replace(pass) != pass);
        if is_new {
            seen.record(&PASS, &(id,));
        }
    }
}

/// The size of the thread's cache of recorded `once.pass` events. Two that collide are recorded repeatedly.
const REMEMBERED: usize = 16;

thread_local! {
    // Pairs of once id and task id. It has no destructor, so it can be used until the thread is gone.
    static PASSED: [Cell<(u64, u64)>; REMEMBERED] = const { [const { Cell::new((0, 0)) }; REMEMBERED] };
}

/// A guard for the time from finding the value uninitialized until the task has initialized it or seen it initialized.
#[derive(Debug)]
pub(crate) struct Attempt<'a> {
    claimed: Option<&'a AtomicBool>,
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        // After a failed initialization, the next task may try.
        if let Some(claimed) = self.claimed {
            claimed.store(false, Ordering::Relaxed);
        }
    }
}

/// A guard for a running initializer.
pub(crate) struct Running<'a> {
    end: End,
    // Declared last, so that the end is recorded before the release. Both precede the moment when other tasks can see
    // the value as initialized.
    _held: Held<'a>,
}

impl Running<'_> {
    /// Records that the initializer has succeeded.
    pub(crate) fn succeeds(mut self) {
        self.end.outcome = None;
    }
}

/// Records the end of an initialiser when dropped.
struct End {
    id: u64,
    outcome: Option<&'static str>,
    caller: Option<&'static Location<'static>>,
}

impl Drop for End {
    fn drop(&mut self) {
        static END: Site = Site::primitive(Kind::OnceEnd, &["once"]);
        static FAILED: Site = Site::primitive(Kind::OnceEnd, &["once", "outcome"]);
        let Some(seen) = self.caller.and_then(Seen::at) else { return };
        match self.outcome {
            None => seen.record(&END, &(self.id,)),
            Some(outcome) => seen.record(&FAILED, &(self.id, outcome)),
        }
    }
}
