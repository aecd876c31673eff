//! Sample: a periodic task ignores the flag that should stop it (MIT 6.824 lecture 5, 06:13).
//!
//! A thread of peer 0, a Raft follower, ticks forever. A thread cannot be stopped from outside, so `kill` sets a flag
//! that the thread must check in each round. The buggy thread does not, and keeps running after its peer was killed.

use peerscope::sync::Mutex;
use peerscope::{Peer, dprintf, role, term, thread};
use std::sync::{Arc, mpsc};
use std::time::Duration;

/// How long it sleeps between its ticks. (1 s in the lecture.)
const PERIOD: Duration = Duration::from_millis(10);

/// The number of ticks after the kill from which the program concludes that the thread never ends.
const TICKS: usize = 4;

/// Kills the peer. `deaf` enables the bug.
pub fn run(deaf: bool) -> Result<(), String> {
    let peer = Peer::new(0);
    term!(peer, 1);
    role!(peer, "follower");
    let killed = Arc::new(Mutex::named("killed", false));
    // This untracked channel reports each tick to this function.
    let (sender, ticks) = mpsc::channel();
    let periodic = {
        let _in = peer.enter();
        let killed = Arc::clone(&killed);
        thread::Builder::new().name("periodic".into()).spawn(move || {
            loop {
                dprintf!("tick");
                if sender.send(()).is_err() {
                    return;
                }
                thread::sleep(PERIOD);
                // the mistake: the loop does not check whether the peer was killed.
                if !deaf && *killed.lock().unwrap() {
                    return;
                }
            }
        })
    };
    let periodic = periodic.map_err(|error| error.to_string())?;
    ticks.recv().map_err(|error| error.to_string())?;

    *killed.lock().unwrap() = true;
    peer.stop("killed");
    if deaf {
        // Discard the ticks from before the kill.
        while ticks.try_recv().is_ok() {}
        if (0..TICKS).all(|_| ticks.recv().is_ok()) {
            return Err("peer 0 was killed, and still ticks".into());
        }
    }
    periodic.join().map_err(|_| "the periodic task panicked".into())
}
