//! Sample: a channel deadlock that a busy thread hides (MIT 6.824 lecture 5, 37:25).
//!
//! One thread hangs just as in [`channel_deadlock`](super::channel_deadlock), while another spins. A runtime's deadlock
//! detector misses this, because the running thread might still receive, so the program hangs silently. The fixed
//! variant keeps the busy thread, and lets another thread receive.

use peerscope::thread;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Sends and receives while another thread spins. `alone` enables the bug.
pub fn run(alone: bool) -> Result<(), String> {
    let stop = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&stop);
    let spin = move || {
        while !seen.load(Ordering::Relaxed) {
            std::hint::spin_loop();
        }
    };
    let busy = thread::Builder::new().name("busy".into()).spawn(spin).unwrap();
    let verdict = super::channel_deadlock::run(alone);
    // In the lecture the thread spins forever, but this program has to end.
    stop.store(true, Ordering::Relaxed);
    busy.join().unwrap();
    verdict
}
