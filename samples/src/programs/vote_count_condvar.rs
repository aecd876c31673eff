//! Sample: the correct way to count votes, with a condition variable (MIT 6.824 lecture 5, 29:33).
//!
//! A thread that changes the count does so under the lock, and notifies all waiters. The waiter holds the lock, and
//! checks its condition again each time it wakes.

use std::sync::Arc;

use peerscope::sync::{Condvar, Mutex};
use peerscope::thread;

const PEERS: u64 = 10;
const MAJORITY: u64 = 5;

#[derive(Default)]
struct Votes {
    granted: u64,
    answered: u64,
}

/// Asks ten peers for their votes. `seed` determines which of them grant it.
pub fn run(seed: u64) -> Result<(), String> {
    let votes = Arc::new((Mutex::named("votes", Votes::default()), Condvar::named("answered")));
    let grants = move |peer: u64| !(peer * 7 + seed).is_multiple_of(3);
    let peers: Vec<_> = (0..PEERS)
        .map(|peer| {
            let votes = votes.clone();
            thread::spawn(move || {
                let (lock, answered) = &*votes;
                let mut votes = lock.lock().expect("nobody panics");
                votes.granted += u64::from(grants(peer));
                votes.answered += 1;
                answered.notify_all();
            })
        })
        .collect();
    let won = {
        let (lock, answered) = &*votes;
        let mut votes = lock.lock().expect("nobody panics");
        while votes.granted < MAJORITY && votes.answered < PEERS {
            votes = answered.wait(votes).expect("nobody panics");
        }
        votes.granted >= MAJORITY
    };
    for peer in peers {
        peer.join().map_err(|_| "a peer panicked")?;
    }
    let wins = (0..PEERS).filter(|peer| grants(*peer)).count() as u64 >= MAJORITY;
    if won == wins { Ok(()) } else { Err(format!("election reported as won: {won}; expected: {wins}")) }
}
