//! Records the spawn of a tokio task, together with where the task will run.
//!
//! If only one thread can poll the task, as on a current-thread runtime, the event names that thread. For a
//! `spawn_blocking` closure, it names the thread pool. The analyzer can then see that blocking that thread or pool also
//! stalls the task.

use std::cell::Cell;
use std::panic::Location;

use ::tokio::runtime::{Handle, Id, RuntimeFlavor};

use crate::recording::context::task;
use crate::tracking::task::Life;
pub(super) use crate::tracking::task::Main;

/// Where a task is to be polled.
pub(super) enum Home<'a> {
    /// On the spawning task's runtime.
    Here,
    /// On this runtime.
    In(&'a Handle),
    /// On the thread that spawns it, whatever its runtime.
    OnThread,
}

thread_local! {
    /// The runtime whose tasks only this thread can poll at the moment.
    static DRIVES: Cell<Option<Id>> = const { Cell::new(None) };
}

impl Home<'_> {
    /// Returns the current thread's id, if it is the only thread that can poll such a task.
    fn only_thread(&self) -> Option<u64> {
        let runtime = match self {
            Home::Here => Handle::try_current().ok()?.id(),
            Home::In(handle) => handle.id(),
            Home::OnThread => return Some(task::thread_id()),
        };
        (DRIVES.get() == Some(runtime)).then(task::thread_id)
    }
}

/// Runs `run`, during which this thread polls the tasks of `runtime`. Unless the runtime has worker threads, no other
/// does.
pub(super) fn driving<R>(runtime: &Handle, run: impl FnOnce() -> R) -> R {
    struct Restore(Option<Id>);
    impl Drop for Restore {
        fn drop(&mut self) {
            DRIVES.set(self.0);
        }
    }
    let is_alone = runtime.runtime_flavor() != RuntimeFlavor::MultiThread;
    let _restore = Restore(DRIVES.replace(is_alone.then(|| runtime.id())));
    run()
}

/// Records the spawn of a task at `home`.
pub(super) fn announce(home: &Home<'_>, caller: &'static Location<'static>) -> Life {
    let life = Life::announce(None, || home.only_thread(), caller);
    #[cfg(feature = "record")]
    let life = if matches!(home, Home::Here | Home::In(_)) { life.counted() } else { life };
    life
}

/// Records the spawn of a closure on the blocking pool of `runtime`, by default the current one.
pub(super) fn announce_job(runtime: Option<&Handle>, caller: &'static Location<'static>) -> Life {
    let pool = || {
        let id = runtime.map(Handle::id).or_else(|| Some(Handle::try_current().ok()?.id()))?;
        // Tokio exposes the number only through `Display`.
        id.to_string().parse().ok()
    };
    Life::announce_job(pool, caller)
}

/// A `spawn_blocking` closure, which is recorded as a task on whichever pool thread runs it.
#[derive(Debug)]
pub(super) struct Blocking<F> {
    run: Option<F>,
    life: Life,
}

impl<F> Blocking<F> {
    pub(super) fn new(run: F, life: Life) -> Self {
        Blocking { run: Some(run), life }
    }

    pub(super) fn run<R>(mut self) -> R
    where
        F: FnOnce() -> R,
    {
        let run = self.run.take().expect("it is run once");
        let result = self.life.part(|_| run());
        self.life.end(true, || ());
        result
    }
}

impl<F> Drop for Blocking<F> {
    fn drop(&mut self) {
        // The closure panicked, or never ran.
        self.life.end(false, || self.run = None);
    }
}
