//! Sample: waiting for votes by busy-waiting (MIT 6.824 lecture 5, 26:21).
//!
//! Ten threads each request a vote. The main thread repeatedly takes the lock, checks whether the election is decided,
//! and releases the lock. This wastes a core, and keeps the voters from the lock that they need. The fixed variant
//! waits on a condition variable (29:33). The replies arrive only after many checks, so that the loop has time to
//! spin.

use super::votes::{Votes, result};

/// The number of checks after which the replies arrive.
const LOOKS: u32 = 200;

/// Counts the votes. `spins` enables the bug.
pub fn run(spins: bool) -> Result<(), String> {
    let (votes, voters) = Votes::ask(true);
    if spins {
        let mut looks = 0;
        // the mistake: this loop busy-waits.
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
