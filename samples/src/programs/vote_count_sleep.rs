//! Sample: waiting for votes by polling with an arbitrary sleep (MIT 6.824 lecture 5, 28:12).
//!
//! This is like [`vote_count_spin`](super::vote_count_spin), but the loop sleeps 50 ms between checks. That saves CPU
//! time but adds latency: the election is decided just after the loop goes to sleep, and it notices only when it wakes.
//! The fixed variant waits on a condition variable (29:33).

use super::votes::{Votes, result};
use peerscope::thread;
use std::time::Duration;

/// The arbitrary interval between two checks.
const NAP: Duration = Duration::from_millis(50);

/// The number of checks after which the replies arrive.
const LOOKS: u32 = 4;

/// Counts the votes. `naps` enables the bug.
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
            // the mistake: polling with a fixed sleep, although the time that a vote takes is unknown.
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
