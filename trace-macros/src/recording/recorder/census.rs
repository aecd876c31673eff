//! A background thread that periodically writes a [`Census`] to the trace file's header: the current time, the threads
//! that are blocked, and the number of threads and async tasks that are not tracked.
//!
//! Events alone cannot distinguish a hang from a wait for an untracked thread. After `kill -9`, the last census shows
//! how long the final waits lasted, and whether anything outside the trace could have ended them.
//!
//! The thread starts with the first wait, poll or peer. It records no events.

#[cfg(feature = "tokio")]
pub(crate) mod runtimes;
mod threads;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use peerscope_format::wire::Census;

use self::threads::Threads;
pub(crate) use self::threads::{Role, enroll, thread_id};
use super::{Recorder, started};

/// Set to `off` for programs that must stay single-threaded.
const VARIABLE: &str = "PEERSCOPE_CENSUS";

/// The interval doubles from the first to the usual one, so that short runs have a census too.
const FIRST_INTERVAL: Duration = Duration::from_millis(5);
const INTERVAL: Duration = Duration::from_millis(100);
/// Bounds the overhead in processes with many threads.
const INTERVAL_PER_THREAD: Duration = Duration::from_millis(2);

/// The free address space that starting the thread requires, in bytes.
const ADDRESS_SPACE: usize = 128 << 20;

static TRIED: AtomicBool = AtomicBool::new(false);
static RUNS: AtomicBool = AtomicBool::new(false);
/// Whether the thread has begun to run. Until then it has the name of the thread that spawned it.
static HAS_NAME: AtomicBool = AtomicBool::new(false);

/// Starts the thread unless that was tried before, and returns whether it runs.
#[inline]
pub(crate) fn ensure() -> bool {
    if !TRIED.load(Ordering::Relaxed) {
        start();
    }
    RUNS.load(Ordering::Relaxed)
}

/// As [`ensure`], and waits until the thread has its own name. The next peer would take it for the thread of a test.
pub(crate) fn ensure_for_peer() {
    while ensure() && !HAS_NAME.load(Ordering::Relaxed) {
        std::thread::yield_now();
    }
}

#[cold]
fn start() {
    let Some(recorder) = started() else { return };
    if TRIED.swap(true, Ordering::Relaxed) || std::env::var_os(VARIABLE).is_some_and(|value| value == "off") {
        return;
    }
    // A thread that cannot map its stacks aborts the process.
    if memmap2::MmapMut::map_anon(ADDRESS_SPACE).is_err() {
        return;
    }
    let store = |words: &[u64]| _ = super::busy(|| recorder.file.store_census(words));
    store(&Census::default().words());
    let thread = std::thread::Builder::new().name("peerscope-census".into());
    match without_signals(|| thread.spawn(|| run(recorder))) {
        Ok(_) => RUNS.store(true, Ordering::Relaxed),
        Err(_) => store(&[0]),
    }
}

/// A forked child does not inherit the thread.
#[cfg(unix)]
pub(super) fn reset_in_child() {
    TRIED.store(false, Ordering::Relaxed);
    RUNS.store(false, Ordering::Relaxed);
    HAS_NAME.store(false, Ordering::Relaxed);
}

fn run(recorder: &Recorder) {
    enroll(Role::Helper);
    HAS_NAME.store(true, Ordering::Relaxed);
    let (mut threads, mut interval) = (Threads::default(), FIRST_INTERVAL);
    loop {
        std::thread::sleep(interval);
        let mut census = Census::default();
        census.at_ns = recorder.clock.pair().1;
        let count = threads.count(&mut census);
        #[cfg(feature = "tokio")]
        runtimes::count(&mut census);
        recorder.file.store_census(&census.words());
        interval = (interval * 2).min(INTERVAL).max(INTERVAL_PER_THREAD * count);
    }
}

/// Runs `spawn` with signals blocked, so that the new thread never takes one that is meant for the program.
#[cfg(unix)]
fn without_signals<R>(spawn: impl FnOnce() -> R) -> R {
    // SAFETY: both sets are plain data owned by this function, and the mask is restored.
    unsafe {
        let (mut all, mut before) = (std::mem::zeroed(), std::mem::zeroed());
        libc::sigfillset(&raw mut all);
        // Leave SIGBUS unblocked, because the recorder handles it when its file is truncated.
        libc::sigdelset(&raw mut all, libc::SIGBUS);
        libc::pthread_sigmask(libc::SIG_SETMASK, &raw const all, &raw mut before);
        let result = spawn();
        libc::pthread_sigmask(libc::SIG_SETMASK, &raw const before, std::ptr::null_mut());
        result
    }
}

#[cfg(not(unix))]
fn without_signals<R>(spawn: impl FnOnce() -> R) -> R {
    spawn()
}
