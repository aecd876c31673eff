//! Sample: waiting for votes by polling with an arbitrary sleep (MIT 6.824 lecture 5, 28:12).
//!
//! This is like [`vote_count_spin`](super::vote_count_spin), but the loop sleeps 50 ms between checks. That saves CPU
//! time but adds latency: the election is decided just after the loop goes to sleep, and it notices only when it wakes.
//! The fixed variant waits on a condition variable (29:33).

use super::votes::{Votes, result};
use peerscope::thread;
use std::time::Duration;

/// The magic constant.
const NAP: Duration = Duration::from_millis(50);

/// After how many looks the answers arrive.
const LOOKS: u32 = 4;

/// Counts the votes; `naps` is the mistake.
pub fn run(naps: bool) -> Result<(), String> {
    let (votes, voters) = Votes::ask(true);
    if naps {
        let mut looks = 0;
        loop {
            let held = votes.lock.lock().unwrap();
            if votes.are_decided() {
                break;
            }
            drop(held);
            looks += 1;
            if looks == LOOKS {
                votes.arrive();
            }
            // the mistake: how long it takes to decide a vote, no constant knows.
            thread::sleep(NAP);
        }
    } else {
        votes.arrive();
        let mut held = votes.lock.lock().unwrap();
        while !votes.are_decided() {
            held = votes.changed.wait(held).unwrap();
        }
    }
    result(&votes, voters)
}
