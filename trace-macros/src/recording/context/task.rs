//! Tracks which task is running on each thread. A *task* is a thread or an async task, and has its own id in the trace.
//!
//! A thread that was not spawned through this crate is registered when it first records an event. While a thread polls
//! a tracked future, that future's task replaces the thread's own. This module also holds what a wait event needs to
//! know about its thread: the timeout, whether the wait blocks an executor, and whether any other thread exists.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::recording::apart::Apart;
#[cfg(feature = "record")]
use crate::recording::recorder::{Slot, census};
use crate::recording::recorder::{TaskSlot, has_threads_at_most, is_recording};

static NEXT: Apart<AtomicU64> = Apart(AtomicU64::new(1));
/// The number of threads that are registered and have not ended.
static THREADS: AtomicUsize = AtomicUsize::new(0);
/// The number of helper threads that are not part of the traced program.
static HELPERS: AtomicUsize = AtomicUsize::new(0);
/// Whether a test thread of `cargo test` has been seen.
static RUNS_TESTS: AtomicBool = AtomicBool::new(false);

/// The state of a live task: a thread, or an async task or hosted peer that a thread is running.
#[derive(Debug)]
pub(crate) struct Task {
    id: Cell<u64>,
    /// The place in the trace file that stores what the task holds and waits for.
    slot: TaskSlot,
    /// Whether it has recorded the arrival of a message.
    pub(crate) has_received: Cell<bool>,
}

impl Task {
    /// Creates the task whose spawn was recorded with this `id`.
    pub(crate) const fn new(id: u64) -> Self {
        Task { id: Cell::new(id), slot: TaskSlot::new(), has_received: Cell::new(false) }
    }

    /// Creates a proxy that records events for task `id` from a thread that is not running it. It has no slot.
    pub(crate) const fn stand_in(id: u64) -> Self {
        Task { id: Cell::new(id), slot: TaskSlot::none(), has_received: Cell::new(false) }
    }

    #[inline]
    pub(crate) fn id(&self) -> u64 {
        self.id.get()
    }

    #[inline]
    pub(crate) fn slot(&self) -> &TaskSlot {
        &self.slot
    }

    /// Releases the task's slot, when the task has ended.
    pub(crate) fn retire(&self) {
        self.slot.retire();
    }
}

thread_local! {
    // These have no destructors, so they can be read until the thread is gone.
    /// The thread's own task. Its id is 0 until the thread is registered.
    static OWN: Task = const { Task::new(0) };
    static CURRENT: Cell<*const Task> = const { Cell::new(std::ptr::null()) };
    static ENDS_UNSEEN: Cell<bool> = const { Cell::new(false) };
    static LIMIT: Cell<Option<Limit>> = const { Cell::new(None) };
    /// Whether the thread runs a test of `cargo test`. The harness then has another thread that only waits for it.
    static IS_TEST: Cell<bool> = const { Cell::new(false) };
    /// Whether the thread belongs to an async runtime.
    static IS_WORKER: Cell<bool> = const { Cell::new(false) };
    /// The task of the hosted peer that the thread is running; see [`Turn`].
    static HOSTED: Cell<Option<&'static Task>> = const { Cell::new(None) };
    static BLOCKS: Cell<Blocks> = const { Cell::new(Blocks::Own) };
}

/// What a wait blocks if it begins on this thread now.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Blocks {
    /// Only the thread's own task.
    Own,
    /// The whole thread, in the middle of polling an async task.
    Polled,
    /// No thread: an async task is being polled, and it awaits instead of blocking.
    Awaited,
}

/// Allocates a task id.
pub(crate) fn allocate() -> u64 {
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Returns the current task, if the thread is registered. As with [`super::scope::here`], the result is valid for one
/// record only.
#[cfg(feature = "record")]
#[inline(always)]
pub(crate) fn known<'t>() -> Option<&'t Task> {
    // SAFETY: as in `with_current`. The thread does not switch tasks in the middle of a record.
    unsafe { CURRENT.get().as_ref() }
}

/// The IDs of the thread and of the task that it runs; 0 until it has recorded anything.
#[cfg(all(feature = "record", target_os = "linux", target_env = "gnu", not(miri)))]
pub(crate) fn known_ids() -> [u64; 2] {
    [OWN.with(Task::id), known().map_or(0, Task::id)]
}

/// Runs `run` with the thread's current task.
#[inline]
pub(crate) fn with_current<R>(run: impl FnOnce(&Task) -> R) -> R {
    let mut current = CURRENT.get();
    if current.is_null() {
        first();
        current = CURRENT.get();
    }
    // SAFETY: the pointer is to the thread's own task, which lives as long as the thread, or to a leaked task, or to a
    // task that `run_as` borrows and removes again before it returns.
    run(unsafe { &*current })
}

/// Releases the slot of the thread's own task. The thread's later events are no longer copied to a slot.
#[cfg(feature = "record")]
pub(crate) fn retire() {
    OWN.with(Task::retire);
}

/// As [`retire`], but returns the thread's slot to the caller; see [`TaskSlot::leave`].
#[cfg(feature = "record")]
pub(crate) fn leave() -> Option<Slot> {
    THREADS.fetch_sub(1, Ordering::Relaxed);
    census::enroll(census::Role::Untracked);
    OWN.with(|own| own.slot.leave())
}

/// Registers this thread unless it is registered already. That also determines which test it runs in.
#[inline]
pub(crate) fn introduce() {
    if CURRENT.get().is_null() {
        first();
    }
}

/// Runs `run` with `task` as the current task, in place of whatever this thread is running.
#[inline]
pub(crate) fn run_as<R>(task: &Task, run: impl FnOnce() -> R) -> R {
    struct Restore(*const Task);
    impl Drop for Restore {
        fn drop(&mut self) {
            CURRENT.set(self.0);
        }
    }
    // Register the thread first. Otherwise it would be registered after the task is gone, and would appear as the
    // task's parent.
    introduce();
    let _restore = Restore(CURRENT.replace(task));
    run()
}

/// A guard that makes a hosted peer's task current, in place of the thread's own task or another hosted one. It cannot
/// replace an async task, which might be freed before the guard is dropped.
#[derive(Debug)]
pub(crate) struct Turn {
    task: &'static Task,
    before: Option<&'static Task>,
}

impl Turn {
    /// `None` if the thread runs an async task.
    pub(crate) fn of(task: &'static Task) -> Option<Self> {
        introduce();
        let before = HOSTED.get();
        if !std::ptr::eq(CURRENT.get(), own_or(before)) {
            return None;
        }
        HOSTED.set(Some(task));
        CURRENT.set(task);
        Some(Turn { task, before })
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        // Another task is current if the guards were dropped out of order, or inside an async task. Leave it in place.
        if std::ptr::eq(CURRENT.get(), self.task) {
            HOSTED.set(self.before);
            CURRENT.set(own_or(self.before));
        }
    }
}

fn own_or(hosted: Option<&'static Task>) -> *const Task {
    hosted.map_or_else(|| OWN.with(std::ptr::from_ref), std::ptr::from_ref)
}

/// Returns the id of the current task.
#[inline]
pub(crate) fn current_id() -> u64 {
    with_current(Task::id)
}

/// Runs `run`, a poll of an async task.
#[inline]
pub(crate) fn polls<R>(run: impl FnOnce() -> R) -> R {
    within(Blocks::Polled, run)
}

/// Runs `run`, which records an async wait. Such a wait begins inside a poll, but does not block the thread.
#[cfg(any(feature = "futures", feature = "tokio"))]
pub(crate) fn awaits<R>(run: impl FnOnce() -> R) -> R {
    within(Blocks::Awaited, run)
}

#[inline]
fn within<R>(blocks: Blocks, run: impl FnOnce() -> R) -> R {
    struct Restore(Blocks);
    impl Drop for Restore {
        fn drop(&mut self) {
            BLOCKS.set(self.0);
        }
    }
    let _restore = Restore(BLOCKS.replace(blocks));
    run()
}

/// The timeout or deadline of a wait.
#[derive(Clone, Copy, Debug)]
enum Limit {
    For(Duration),
    Until(Instant),
}

/// A guard that sets the timeout for any wait that begins while it lives. It is not a function that takes a closure,
/// because `#[track_caller]` does not reach into closures.
#[derive(Debug)]
#[must_use = "the wait begins while it lives"]
pub(crate) struct AtMost(());

impl AtMost {
    fn new(limit: Limit) -> Self {
        if is_recording() {
            LIMIT.set(Some(limit));
        }
        AtMost(())
    }
}

impl From<Duration> for AtMost {
    fn from(limit: Duration) -> Self {
        AtMost::new(Limit::For(limit))
    }
}

impl From<Instant> for AtMost {
    fn from(limit: Instant) -> Self {
        AtMost::new(Limit::Until(limit))
    }
}

impl Drop for AtMost {
    fn drop(&mut self) {
        LIMIT.set(None);
    }
}

/// Returns the timeout of the wait that begins now, in ns, or `None` if it has none. The clock is read only here, so
/// only by callers that have to wait.
#[inline]
pub(crate) fn limit() -> Option<u64> {
    LIMIT.get().map(ns)
}

#[cold]
fn ns(limit: Limit) -> u64 {
    let limit = match limit {
        Limit::For(limit) => limit,
        Limit::Until(limit) => limit.saturating_duration_since(Instant::now()),
    };
    u64::try_from(limit.as_nanos()).unwrap_or(u64::MAX)
}

/// Returns this thread's id if it is inside a poll. Blocking it then also stalls every other task that it should poll.
#[inline]
pub(crate) fn blocks() -> Option<u64> {
    (BLOCKS.get() == Blocks::Polled).then(thread_id)
}

/// Returns `Some(true)` if an untimed wait that begins now blocks the program's only thread, and `None` otherwise. The
/// operating system is queried only if no other thread is registered.
pub(crate) fn is_alone() -> Option<bool> {
    let has_census = start_census();
    if BLOCKS.get() == Blocks::Awaited {
        return None;
    }
    let seems_alone = THREADS.load(Ordering::Relaxed) == 1 && LIMIT.get().is_none();
    let others = || usize::from(IS_TEST.get()) + usize::from(has_census) + HELPERS.load(Ordering::Relaxed);
    (seems_alone && has_threads_at_most(1 + others())).then_some(true)
}

/// Marks this thread as a helper that is not part of the traced program and lives until the process exits.
#[cfg(feature = "record")]
pub(crate) fn look_on() {
    HELPERS.fetch_add(1, Ordering::Relaxed);
    census::enroll(census::Role::Helper);
}

/// Returns the task id of the thread itself, even while it runs an async task or a hosted peer.
#[inline]
pub(crate) fn thread_id() -> u64 {
    introduce();
    OWN.with(Task::id)
}

/// The task id of events that belong to no task. The end of the process is one, because it may be recorded after the
/// exiting thread has ended.
pub(crate) const NO_TASK: u64 = u64::MAX;

/// Makes this thread the task that its parent announced as `id`.
pub(crate) fn become_task(id: u64) {
    set_id(id);
    #[cfg(feature = "record")]
    if id != NO_TASK {
        super::unscoped::exclude_thread();
    }
}

fn set_id(id: u64) {
    THREADS.fetch_add(1, Ordering::Relaxed);
    OWN.with(|own| {
        own.id.set(id);
        CURRENT.set(own);
    });
    enroll();
}

/// Marks this thread as a worker of an async runtime, which is idle unless it runs a task.
#[cfg(any(feature = "futures", feature = "tokio"))]
pub(crate) fn become_worker() {
    IS_WORKER.set(true);
    enroll();
}

/// Registers this thread with the census.
pub(crate) fn enroll() {
    #[cfg(feature = "record")]
    census::enroll(match OWN.with(Task::id) {
        id if IS_WORKER.get() => census::Role::Worker(id),
        0 => census::Role::Untracked,
        id => census::Role::Task(id),
    });
}

/// Starts the census thread if necessary, and returns whether it runs.
#[inline]
pub(crate) fn start_census() -> bool {
    #[cfg(feature = "record")]
    return census::ensure();
    #[cfg(not(feature = "record"))]
    return false;
}

/// Whether the main thread is a test harness.
pub(crate) fn runs_tests() -> bool {
    RUNS_TESTS.load(Ordering::Relaxed)
}

/// Whether the current task is the thread itself.
pub(crate) fn is_thread() -> bool {
    current_id() == OWN.with(Task::id)
}

/// A value that stays the same while the current task runs and no new task starts anywhere.
#[cfg(feature = "record")]
pub(crate) fn epoch() -> Option<(u64, u64)> {
    known().map(|task| (task.id(), NEXT.load(Ordering::Relaxed)))
}

/// Registers a thread that was not spawned through this crate, and records its start.
#[cold]
fn first() {
    set_id(allocate());
    let thread = std::thread::current();
    // The main thread ends with the process, which has its own final event.
    ENDS_UNSEEN.set(thread.name() != Some("main"));
    if let Some(test) = thread.name().filter(|name| super::harness::is_test_thread(name)) {
        IS_TEST.set(true);
        RUNS_TESTS.store(true, Ordering::Relaxed);
        super::scope::stay_in_test(test);
    } else {
        #[cfg(feature = "record")]
        super::unscoped::exclude_thread();
    }
    crate::recording::lifecycle::begin_untracked(thread.name(), IS_WORKER.get());
}

/// Whether this thread was not spawned through this crate, so that its thread-local destructor must record its end.
pub(crate) fn ends_unseen() -> bool {
    ENDS_UNSEEN.get()
}
