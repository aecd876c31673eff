//! Counts the tokio tasks that run on a tracked runtime but were not spawned through this crate, such as a library's.
//!
//! The count goes into the census, a periodic summary in the trace file's header. An untracked task might wake a
//! waiting one, so the analyzer needs to know whether any exist before it reports a hang.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};

use ::tokio::runtime::Handle;
use peerscope_format::wire::Census;

/// Only acquired with `try_lock`, because a forked child may inherit it locked.
static RUNTIMES: Mutex<Vec<Weak<Handle>>> = Mutex::new(Vec::new());
static TRACKED: AtomicUsize = AtomicUsize::new(0);

/// Includes the tasks of `runtime` in the census while the result lives.
pub(crate) fn watch(runtime: &Handle) -> Option<Arc<Handle>> {
    const ATTEMPTS: usize = 100;
    let mut all = (0..ATTEMPTS).find_map(|_| RUNTIMES.try_lock().inspect_err(|_| std::thread::yield_now()).ok())?;
    let runtime = Arc::new(runtime.clone());
    all.retain(|other| other.strong_count() > 0);
    all.push(Arc::downgrade(&runtime));
    Some(runtime)
}

/// Counts one tracked task of a runtime while it lives.
#[derive(Debug)]
pub(crate) struct Counted(());

impl Counted {
    pub(crate) fn new() -> Self {
        TRACKED.fetch_add(1, Ordering::Relaxed);
        Counted(())
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        TRACKED.fetch_sub(1, Ordering::Relaxed);
    }
}

pub(super) fn count(census: &mut Census) {
    // With every thread parked, no task can run.
    let Some(all) = RUNTIMES.try_lock().ok().filter(|_| census.running != Some(0)) else { return };
    let alive: usize = all.iter().filter_map(Weak::upgrade).map(|runtime| runtime.metrics().num_alive_tasks()).sum();
    census.untracked += alive.saturating_sub(TRACKED.load(Ordering::Relaxed)) as u64;
}
