//! Sample: a wait on a condition variable that is not in a loop (MIT 6.824 lecture 5, 33:24).
//!
//! A candidate waits for two votes, using `if`. The first reply, a refusal, wakes it. It does not check the condition
//! again, and becomes the leader without any vote. The fixed candidate uses `while`, and continues only once it has the
//! votes. `Shared` stands in for plain Go variables.

use std::sync::{Arc, PoisonError, mpsc};

use peerscope::sync::{Condvar, Mutex, Shared};
use peerscope::thread;

const MAJORITY: u32 = 2;

struct Election {
    lock: Mutex<()>,
    answered: Condvar,
    votes: Shared<u32>,
    refusals: Shared<u32>,
}

impl Election {
    /// Waits for a majority, and returns the vote count that it saw. It signals `waits` before each wait.
    fn await_votes(&self, mistake: bool, waits: &mpsc::Sender<()>) -> u32 {
        let mut held = self.lock.lock().unwrap_or_else(PoisonError::into_inner);
        while self.votes.get() < MAJORITY {
            let _ = waits.send(());
            held = self.answered.wait(held).unwrap_or_else(PoisonError::into_inner);
            if mistake {
                break; // the mistake: the condition is not checked again, as with `if`
            }
        }
        let votes = self.votes.get();
        drop(held);
        votes
    }

    /// Counts a peer's reply, and notifies all waiters even if the vote was refused.
    fn answer(&self, grants: bool) {
        let _held = self.lock.lock().unwrap_or_else(PoisonError::into_inner);
        let counted = if grants { &self.votes } else { &self.refusals };
        counted.update(|count| count + 1);
        self.answered.notify_all();
    }
}

/// Runs the scenario.
pub fn run(mistake: bool) -> Result<(), String> {
    let election = Arc::new(Election {
        lock: Mutex::named("election", ()),
        answered: Condvar::named("answered"),
        votes: Shared::named("votes", 0),
        refusals: Shared::named("refusals", 0),
    });
    // This channel is untracked, so it orders nothing in the trace.
    let (waits, waiting) = mpsc::channel();
    let candidate = {
        let election = election.clone();
        thread::spawn(move || election.await_votes(mistake, &waits))
    };
    // The candidate holds the lock until it waits, so the reply below is counted only after that.
    waiting.recv().map_err(|_| "the candidate does not wait")?;
    election.answer(false);
    if !mistake {
        election.answer(true);
        election.answer(true);
    }
    let votes = candidate.join().map_err(|_| "the candidate panicked")?;
    if votes >= MAJORITY { Ok(()) } else { Err(format!("it leads with {votes} of {MAJORITY} votes")) }
}
