//! Wraps an async task's waker, to record which task wakes it and to count the waker's clones.
//!
//! The count is recorded when a poll returns `Pending`. No clones means that nothing can ever wake the task. More
//! clones than recorded waits means that the task also waits for something untracked, such as I/O.

use std::cell::Cell;
use std::sync::Arc;
#[cfg(feature = "tokio")]
use std::sync::Weak;
use std::sync::atomic::{AtomicBool, Ordering, fence};
use std::task::{Wake, Waker};

use peerscope_format::vocabulary::Kind;

use crate::recording::context::scope::{self, Scope};
use crate::recording::context::task::{self, Task};
use crate::recording::recorder::recorder;
use crate::recording::site::Site;

/// The state behind a task's recording waker.
///
/// Only the first wakeup between two polls is recorded, because later ones have no effect.
#[derive(Debug)]
pub(super) struct Sleeper {
    task: u64,
    /// The task's scope when it was first polled with this waker.
    scope: Option<Arc<Scope>>,
    /// Whether the task has already been woken or has ended.
    awake: AtomicBool,
    inner: Waker,
}

impl Sleeper {
    pub(super) fn new(task: u64, scope: Option<Arc<Scope>>, inner: Waker) -> Self {
        Sleeper { task, scope, awake: AtomicBool::new(false), inner }
    }

    /// Whether the wrapped waker wakes the same task as `waker`.
    pub(super) fn wakes_as(&self, waker: &Waker) -> bool {
        self.inner.will_wake(waker)
    }

    /// Re-arms the recording of a wakeup. Call it before each poll, because the task may be woken during the poll.
    pub(super) fn may_be_woken(&self) {
        self.awake.store(false, Ordering::Relaxed);
    }

    /// Returns the number of wakers that exist after a poll. It is at least 1 if the task has already been woken.
    pub(super) fn wakers(self: &Arc<Self>) -> usize {
        /// The number of references that the task itself keeps.
        const OWN: usize = 2;
        let others = Arc::strong_count(self).saturating_sub(OWN);
        // A waker may have woken the task before it was dropped. This fence makes that wakeup visible.
        fence(Ordering::Acquire);
        others.max(usize::from(self.awake.load(Ordering::Relaxed)))
    }

    /// Marks the task as ended, so that its remaining wakers record nothing.
    pub(super) fn has_ended(&self) {
        self.awake.store(true, Ordering::Relaxed);
    }

    #[inline]
    fn record(&self) {
        static WAKE: Site = Site::primitive(Kind::TaskWake, &["by"]);
        if self.awake.swap(true, Ordering::Relaxed) {
            return;
        }
        let Some(recorder) = recorder() else { return };
        let by = task::current_id();
        scope::with_or_nowhere(self.scope.as_ref(), |scope| {
            // The task itself may be running on another thread, so record through a proxy.
            task::run_as(&Task::stand_in(self.task), || WAKE.record(recorder, scope, &(by,)));
        });
    }
}

impl Wake for Sleeper {
    fn wake(self: Arc<Self>) {
        self.record();
        let inner = self.inner.clone();
        // The woken task may count its wakers before this call returns. One too many looks like an untracked wait.
        drop(self);
        inner.wake();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        // Record first, so that the wakeup precedes the poll that it causes.
        self.record();
        self.inner.wake_by_ref();
    }
}

/// Why the number of wakers after a poll differs from the number of things that the task waits for.
#[derive(Clone, Copy)]
pub(super) struct Notes {
    /// The address of the task's own waker.
    #[cfg_attr(not(any(feature = "futures", feature = "tokio")), allow(dead_code))]
    waker: usize,
    /// Recorded waits that share the waker of another.
    pub(super) shared: usize,
    /// A wait began under a combinator with wakers of its own, such as `FuturesUnordered`, which may hide untracked
    /// waits.
    pub(super) is_nested: bool,
    /// Recorded waits that were polled with the task's own waker.
    pub(super) direct: usize,
}

thread_local! {
    static NOTES: Cell<Notes> = const { Cell::new(Notes { waker: 0, shared: 0, is_nested: false, direct: 0 }) };
}

#[cfg(feature = "tokio")]
thread_local! {
    static POLLED: Cell<Weak<Sleeper>> = const { Cell::new(Weak::new()) };
}

/// Runs `poll`, which polls a task with `waker`, the waker of `_sleeper`.
pub(super) fn noting<R>(_sleeper: &Arc<Sleeper>, waker: &Waker, poll: impl FnOnce() -> R) -> (R, Notes) {
    #[cfg(feature = "tokio")]
    let outer_sleeper = POLLED.try_with(|polled| polled.replace(Arc::downgrade(_sleeper)));
    let outer = NOTES.replace(Notes { waker: waker.data().addr(), shared: 0, is_nested: false, direct: 0 });
    let result = (poll(), NOTES.replace(outer));
    #[cfg(feature = "tokio")]
    let _ = outer_sleeper.map(|outer| POLLED.set(outer));
    result
}

/// If `waker` is that of the task being polled, returns an equivalent that [`Sleeper::wakers`] does not count.
#[cfg(feature = "tokio")]
pub(crate) fn uncounted(waker: Waker) -> Waker {
    struct Uncounted(Weak<Sleeper>);

    impl Wake for Uncounted {
        fn wake(self: Arc<Self>) {
            if let Some(sleeper) = self.0.upgrade() {
                sleeper.wake();
            }
        }
    }

    let polled = POLLED.try_with(|polled| {
        let sleeper = polled.take();
        polled.set(sleeper.clone());
        sleeper
    });
    match polled {
        Ok(sleeper) if NOTES.get().waker == waker.data().addr() => Arc::new(Uncounted(sleeper)).into(),
        _ => waker,
    }
}

/// Whether `waker` is that of the task being polled, rather than a combinator's.
#[cfg(feature = "futures")]
pub(super) fn is_own(waker: &Waker) -> bool {
    NOTES.get().waker == waker.data().addr()
}

/// Notes that a tracked future returned `Pending`, and keeps `waker` on behalf of `waits` recorded waits.
#[inline]
#[cfg(any(feature = "futures", feature = "tokio"))]
pub(crate) fn note_pending(waker: &Waker, waits: usize) {
    if cfg!(feature = "record") {
        let mut notes = NOTES.get();
        notes.shared = notes.shared.saturating_add(waits.saturating_sub(1));
        if notes.waker == waker.data().addr() {
            notes.direct = notes.direct.saturating_add(waits);
        } else {
            notes.is_nested = true;
        }
        NOTES.set(notes);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::{OnceLock, Weak};

    use super::*;

    /// An executor that inspects its task as soon as the task is woken.
    #[derive(Default)]
    struct Eager {
        sleeper: OnceLock<Weak<Sleeper>>,
        references: AtomicUsize,
    }

    impl Wake for Eager {
        fn wake(self: Arc<Self>) {
            self.references.store(self.sleeper.get().unwrap().strong_count(), Ordering::Relaxed);
        }
    }

    #[test]
    fn a_consumed_waker_is_gone_before_the_task_runs() {
        let executor = Arc::new(Eager::default());
        let sleeper = Arc::new(Sleeper::new(1, None, executor.clone().into()));
        executor.sleeper.set(Arc::downgrade(&sleeper)).unwrap();
        // Mark the task as ended, so that the wakeup records no event.
        sleeper.has_ended();
        Waker::from(sleeper.clone()).wake();
        assert_eq!(executor.references.load(Ordering::Relaxed), 1);
    }
}
