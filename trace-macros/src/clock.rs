//! Adds a simulator's virtual time to recorded events.
//!
//! A program that runs under a simulator, such as turmoil, registers the simulator's clock with [`simulated`]. Every
//! later event then carries the simulated time as well as the real time.

use std::cell::Cell;
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

type Clock = dyn Fn() -> Option<Duration> + Send + Sync;

static CLOCK: RwLock<Option<Arc<Clock>>> = RwLock::new(None);
/// Whether a simulated clock is registered. A program without one only ever reads this flag.
static SIMULATED: AtomicBool = AtomicBool::new(false);

/// Adds the simulated time to all later events. `clock` returns the time since the simulation began, or `None` outside
/// the simulation. A later call replaces the clock.
///
/// `peerscope log --sim` and `check --sim` show this time; in JSON Lines it is the field `sim`. It adds overhead only
/// when it changes.
///
/// With [turmoil](https://docs.rs/turmoil), whose clock returns `None` outside the simulation:
///
/// ```ignore
/// peerscope::clock::simulated(turmoil::sim_elapsed);
/// ```
///
/// With tokio's paused time, inside the runtime:
///
/// ```ignore
/// let start = tokio::time::Instant::now();
/// peerscope::clock::simulated(move || Some(start.elapsed()));
/// ```
///
/// With your own simulator that counts nanoseconds:
///
/// ```
/// # use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
/// static NOW: AtomicU64 = AtomicU64::new(0);
/// peerscope::clock::simulated(|| Some(std::time::Duration::from_nanos(NOW.load(Relaxed))));
/// ```
///
/// `clock` is called once per event, on the event's thread, before the record begins. It may acquire locks, but none
/// that the program holds while it emits events. Events that it emits itself carry the previous time. If it panics, it
/// is disabled, with a warning on stderr.
pub fn simulated(clock: impl Fn() -> Option<Duration> + Send + Sync + 'static) {
    *CLOCK.write().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(clock));
    SIMULATED.store(true, Ordering::Release);
}

/// Whether there is a simulated time.
#[inline(always)]
pub(crate) fn is_simulated() -> bool {
    SIMULATED.load(Ordering::Relaxed)
}

/// Returns the simulated time in ns plus one, or 0 if there is none.
#[inline(always)]
pub(crate) fn now() -> u64 {
    if is_simulated() { ask() } else { 0 }
}

thread_local! {
    // These have no destructors, so they stay usable while the thread is being torn down.
    static ASKING: Cell<bool> = const { Cell::new(false) };
    static BEFORE: Cell<u64> = const { Cell::new(0) };
}

#[cold]
#[inline(never)]
fn ask() -> u64 {
    // Re-entered: the clock itself emitted an event, or a signal handler did while the clock was being read.
    if ASKING.replace(true) {
        return BEFORE.get();
    }
    let clock = CLOCK.try_read().ok().and_then(|clock| clock.clone());
    let time = match clock.map(|clock| catch_unwind(AssertUnwindSafe(|| clock()))) {
        // The clock is being replaced, so reuse the previous time.
        None => BEFORE.get(),
        Some(Ok(time)) => encoded(time),
        Some(Err(_)) => {
            SIMULATED.store(false, Ordering::Relaxed);
            let _ = writeln!(
                std::io::stderr(),
                "peerscope: the simulated clock panicked; later events have no simulated time"
            );
            0
        }
    };
    BEFORE.set(time);
    ASKING.set(false);
    time
}

fn encoded(time: Option<Duration>) -> u64 {
    // A `u64` of nanoseconds covers 584 years, which is enough for any simulation.
    time.map_or(0, |time| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX - 1).saturating_add(1))
}
