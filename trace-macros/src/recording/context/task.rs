//! The current task, with an id of its own in the trace: every thread is one, and so is each async task that a thread runs.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::recording::apart::Apart;
#[cfg(feature = "record")]
use crate::recording::recorder::{Slot, census};
use crate::recording::recorder::{TaskSlot, has_threads_at_most, is_recording};

static NEXT: Apart<AtomicU64> = Apart(AtomicU64::new(1));
/// Threads that have said their first word, and not their last.
static THREADS: AtomicUsize = AtomicUsize::new(0);
/// Threads that take no part in the program.
static ONLOOKERS: AtomicUsize = AtomicUsize::new(0);
/// A thread of a test of `cargo test` has been seen.
static RUNS_TESTS: AtomicBool = AtomicBool::new(false);

/// A task as long as it lives: a thread, or what a thread runs at the moment in its place.
#[derive(Debug)]
pub(crate) struct Task {
    id: Cell<u64>,
    /// What the file keeps of what it holds and waits for.
    slot: TaskSlot,
}

impl Task {
    /// The task that was announced as `id`.
    pub(crate) const fn new(id: u64) -> Self {
        Task { id: Cell::new(id), slot: TaskSlot::new() }
    }

    /// What stands for task `id` on a thread that does not run it.
    pub(crate) const fn stand_in(id: u64) -> Self {
        Task { id: Cell::new(id), slot: TaskSlot::none() }
    }

    #[inline]
    pub(crate) fn id(&self) -> u64 {
        self.id.get()
    }

    #[inline]
    pub(crate) fn slot(&self) -> &TaskSlot {
        &self.slot
    }

    /// It has ended: whatever was kept for it goes.
    pub(crate) fn retire(&self) {
        self.slot.retire();
    }
}

thread_local! {
    // No destructor, so that they can be read until the thread's very last moment.
    /// The thread itself; its id is 0 until it says its first word.
    static OWN: Task = const { Task::new(0) };
    static CURRENT: Cell<*const Task> = const { Cell::new(std::ptr::null()) };
    static ENDS_UNSEEN: Cell<bool> = const { Cell::new(false) };
    static LIMIT: Cell<Option<Limit>> = const { Cell::new(None) };
    /// The thread belongs to a test of `cargo test`, for which another one waits that takes no part.
    static IS_TEST: Cell<bool> = const { Cell::new(false) };
    /// The thread belongs to an async runtime.
    static IS_WORKER: Cell<bool> = const { Cell::new(false) };
    /// The task of a peer that the thread runs in its turn, see [`Turn`].
    static HOSTED: Cell<Option<&'static Task>> = const { Cell::new(None) };
    static BLOCKS: Cell<Blocks> = const { Cell::new(Blocks::Own) };
}

/// What a wait blocks that begins on a thread.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Blocks {
    /// That of the thread itself.
    Own,
    /// An async task is being polled.
    Polled,
    /// The same, and the wait is awaited: it blocks nothing.
    Awaited,
}

/// A new id.
pub(crate) fn allocate() -> u64 {
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// The thread's current task, if it has said its first word: for one record, as [`super::scope::here`] is.
#[cfg(feature = "record")]
#[inline(always)]
pub(crate) fn known<'t>() -> Option<&'t Task> {
    // SAFETY: as in `with_current`; nobody runs another task amid a record.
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
    // SAFETY: it leads to the thread's own task, which lives as long as the thread, to one that lives for ever, or to one that `run_as`
    // borrows and takes away again before it returns.
    run(unsafe { &*current })
}

/// The thread has nothing more to say that would have to be kept beside its events.
#[cfg(feature = "record")]
pub(crate) fn retire() {
    OWN.with(Task::retire);
}

/// As [`retire`]; the caller gets the slot of the thread, see [`TaskSlot::leave`].
#[cfg(feature = "record")]
pub(crate) fn leave() -> Option<Slot> {
    THREADS.fetch_sub(1, Ordering::Relaxed);
    census::enroll(census::Role::Untracked);
    OWN.with(|own| own.slot.leave())
}

/// Has the thread say its first word, if it has said none yet: by that it learns in which test it runs.
#[inline]
pub(crate) fn introduce() {
    if CURRENT.get().is_null() {
        first();
    }
}

/// Runs `run` as a deed of `task`, in the place of whatever this thread runs at the moment.
#[inline]
pub(crate) fn run_as<R>(task: &Task, run: impl FnOnce() -> R) -> R {
    struct Restore(*const Task);
    impl Drop for Restore {
        fn drop(&mut self) {
            CURRENT.set(self.0);
        }
    }
    // The thread must have said its first word, or it would say it when the task is gone, and call itself the task's parent.
    introduce();
    let _restore = Restore(CURRENT.replace(task));
    run()
}

/// Until it is dropped, the thread runs another task in the place of its own, or of another such one. Not in the place of an async task: that
/// may be gone before this is.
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
        // Else turns were given back in another order than they were taken in, or amid an async task.
        if std::ptr::eq(CURRENT.get(), self.task) {
            HOSTED.set(self.before);
            CURRENT.set(own_or(self.before));
        }
    }
}

fn own_or(hosted: Option<&'static Task>) -> *const Task {
    hosted.map_or_else(|| OWN.with(std::ptr::from_ref), std::ptr::from_ref)
}

/// The id of the task that runs.
#[inline]
pub(crate) fn current_id() -> u64 {
    with_current(Task::id)
}

/// Runs `run`, a poll of an async task.
#[inline]
pub(crate) fn polls<R>(run: impl FnOnce() -> R) -> R {
    within(Blocks::Polled, run)
}

/// Runs `run`, which tells of a wait that blocks no thread, though it begins in the midst of a poll.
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

/// When a wait ends by itself.
#[derive(Clone, Copy, Debug)]
enum Limit {
    For(Duration),
    Until(Instant),
}

/// A wait that begins while this lives ends by itself. It is no closure, within which callers would not be known.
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

/// How long the wait that begins now lasts at most, in ns; `None` = for ever. Only who must wait asks a clock.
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

/// This thread, if it is in the midst of a poll: whoever blocks it now keeps all others waiting that it is to poll.
#[inline]
pub(crate) fn blocks() -> Option<u64> {
    (BLOCKS.get() == Blocks::Polled).then(thread_id)
}

/// Whether a wait without a limit that begins now blocks the only thread that there is; `None` if not. The system is asked
/// only where no other thread has said a word.
pub(crate) fn is_alone() -> Option<bool> {
    let has_census = start_census();
    if BLOCKS.get() == Blocks::Awaited {
        return None;
    }
    let seems_alone = THREADS.load(Ordering::Relaxed) == 1 && LIMIT.get().is_none();
    let others = || usize::from(IS_TEST.get()) + usize::from(has_census) + ONLOOKERS.load(Ordering::Relaxed);
    (seems_alone && has_threads_at_most(1 + others())).then_some(true)
}

/// This thread takes no part in the program until it ends with it.
#[cfg(feature = "record")]
pub(crate) fn look_on() {
    ONLOOKERS.fetch_add(1, Ordering::Relaxed);
    census::enroll(census::Role::Helper);
}

/// The id of this thread, whatever it runs at the moment.
#[inline]
pub(crate) fn thread_id() -> u64 {
    introduce();
    OWN.with(Task::id)
}

/// What is no task's deed: the end of the process, which may come after the end of the thread that brings it about.
pub(crate) const NOBODY: u64 = u64::MAX;

/// Makes this thread the task that its parent announced as `id`.
pub(crate) fn become_task(id: u64) {
    set_id(id);
    #[cfg(feature = "record")]
    if id != NOBODY {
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

/// A thread that was not spawned through us says its first word.
#[cold]
fn first() {
    set_id(allocate());
    let thread = std::thread::current();
    // The main thread ends with the process, which has a last word of its own.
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

/// Whether this thread was not spawned through us, so that nobody but its own end tells of its end.
pub(crate) fn ends_unseen() -> bool {
    ENDS_UNSEEN.get()
}
