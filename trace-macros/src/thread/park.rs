//! Drop-in replacements for `std::thread::park` and `Thread::unpark` that record both in the trace.
//!
//! The trace models parking as a wait on a per-thread semaphore, to which each `unpark` adds a permit. `std` does not
//! reveal whether the park token is already set, so every call of [`park`] is recorded as a wait, which may end at
//! once. Redundant unparks and spurious wakeups cannot be observed either, so the number of permits in the trace is not
//! meaningful.

use std::cell::Cell;
use std::hash::{Hash as _, Hasher};
use std::ops::Deref;
use std::thread::ThreadId;
use std::time::{Duration, Instant};

use peerscope_format::vocabulary::Kind;

use crate::recording::context::task::{self, AtMost};
use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// As [`std::thread::Thread`], except that `unpark` is recorded.
///
/// It dereferences to the `std` type, and converts to it with `into`.
#[derive(Clone)]
#[repr(transparent)]
pub struct Thread(std::thread::Thread);

/// As [`std::thread::current`].
pub fn current() -> Thread {
    Thread(std::thread::current())
}

impl Thread {
    /// As [`std::thread::Thread::unpark`].
    #[track_caller]
    pub fn unpark(&self) {
        static RELEASE: Site = Site::primitive(Kind::SemRelease, &["sem", "n"]);
        // Record first, so that the release precedes the woken thread's events.
        if let Some(seen) = Seen::here() {
            seen.record(&RELEASE, &(semaphore(self.0.id()), 1_i64));
        }
        self.0.unpark();
    }

    pub(crate) fn of(original: &std::thread::Thread) -> &Thread {
        // SAFETY: `Thread` is a `repr(transparent)` wrapper of the original.
        unsafe { &*std::ptr::from_ref(original).cast::<Thread>() }
    }
}

impl Deref for Thread {
    type Target = std::thread::Thread;

    fn deref(&self) -> &std::thread::Thread {
        &self.0
    }
}

impl From<std::thread::Thread> for Thread {
    fn from(original: std::thread::Thread) -> Self {
        Thread(original)
    }
}

impl From<Thread> for std::thread::Thread {
    fn from(thread: Thread) -> Self {
        thread.0
    }
}

crate::forward::debug!(Thread => 0);

/// Returns the id of the semaphore on which a thread parks. It is derived from the `ThreadId`, so any thread can
/// compute it. The program's own semaphores count from 1, far below these ids.
fn semaphore(thread: ThreadId) -> u64 {
    /// A hasher that extracts the number inside a `ThreadId`.
    struct Number(u64);
    impl Hasher for Number {
        fn write(&mut self, bytes: &[u8]) {
            for byte in bytes.iter().rev() {
                self.0 = self.0 << 8 | u64::from(*byte);
            }
        }
        fn write_u64(&mut self, number: u64) {
            self.0 = number;
        }
        fn finish(&self) -> u64 {
            self.0
        }
    }
    const FIRST: u64 = 1 << 32;
    let mut number = Number(0);
    thread.hash(&mut number);
    FIRST + number.finish()
}

/// As [`std::thread::park`].
#[track_caller]
pub fn park() {
    let seen = Seen::here();
    let permit = begin(seen);
    std::thread::park();
    end(seen, permit, false);
}

/// As [`std::thread::park_timeout`]. The wait is recorded as timed out if the full duration has elapsed.
#[track_caller]
pub fn park_timeout(duration: Duration) {
    let seen = Seen::here();
    let _at_most = AtMost::from(duration);
    let permit = begin(seen);
    let start = Instant::now();
    std::thread::park_timeout(duration);
    end(seen, permit, start.elapsed() >= duration);
}

/// As [`std::thread::park_timeout_ms`].
#[deprecated(note = "replaced by `park_timeout`")]
#[track_caller]
pub fn park_timeout_ms(ms: u32) {
    park_timeout(Duration::from_millis(u64::from(ms)));
}

/// Records that the thread is about to park, and returns the id of its semaphore.
fn begin(seen: Option<Seen>) -> u64 {
    static NEW: Site = Site::primitive(Kind::SemNew, &["sem", "name", "permits"]);
    static WAIT: Site = Site::primitive(Kind::SemWait, &["sem", "n", "alone", "for"]);
    thread_local! {
        // This has no destructor, so it stays usable while the thread is being torn down.
        static PERMIT: Cell<u64> = const { Cell::new(0) };
    }
    let Some(seen) = seen else { return 0 };
    if PERMIT.get() == 0 {
        let thread = std::thread::current();
        PERMIT.set(semaphore(thread.id()));
        let name = thread.name().map_or("park".into(), |name| format!("park of {name}"));
        seen.record(&NEW, &(PERMIT.get(), name, 0_i64));
    }
    seen.record(&WAIT, &(PERMIT.get(), 1_i64, task::is_alone(), task::limit()));
    PERMIT.get()
}

fn end(seen: Option<Seen>, permit: u64, timed_out: bool) {
    static ACQUIRE: Site = Site::primitive(Kind::SemAcquire, &["sem", "n"]);
    static TIMEOUT: Site = Site::primitive(Kind::SemAcquire, &["sem", "n"]).with(&[("outcome", "timeout")]);
    if let Some(seen) = seen {
        seen.record(if timed_out { &TIMEOUT } else { &ACQUIRE }, &(permit, 1_i64));
    }
}
