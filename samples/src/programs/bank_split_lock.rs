//! Sample: a lock is released in the middle of an update, which breaks an invariant (MIT 6.824 lecture 5, 18:43).
//!
//! Alice and Bob have 200 coins in total. A transfer moves one coin from Alice to Bob, and holds the lock for each
//! access. But it releases the lock between the two, so an audit at that moment finds a coin missing. The fixed
//! transfer holds the lock throughout: locks protect invariants, not variables. `Shared` stands in for the plain Go
//! variables of the lecture.

use std::sync::{Arc, Barrier, PoisonError};

use peerscope::sync::{Mutex, MutexGuard, Shared};
use peerscope::{invariant, thread};

struct Bank {
    lock: Mutex<()>,
    alice: Shared<u32>,
    bob: Shared<u32>,
    /// Makes the audit run at the worst moment. It is untracked, so it orders nothing in the trace.
    moment: Barrier,
}

impl Bank {
    #[track_caller]
    fn lock(&self) -> MutexGuard<'_, ()> {
        self.lock.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn transfer(&self, mistake: bool) {
        let mut held = self.lock();
        self.alice.update(|coins| coins - 1);
        // the mistake: each account is changed under the lock, but the lock is released in between.
        if mistake {
            drop(held);
            self.moment.wait();
            self.moment.wait();
            held = self.lock();
        }
        self.bob.update(|coins| coins + 1);
        drop(held);
    }

    /// Whether the total balance is unchanged.
    fn audit(&self) -> bool {
        let _held = self.lock();
        let (alice, bob) = (self.alice.get(), self.bob.get());
        invariant!("the total balance is constant", alice + bob == 200, alice, bob)
    }
}

/// Runs the scenario.
pub fn run(mistake: bool) -> Result<(), String> {
    let bank = Arc::new(Bank {
        lock: Mutex::named("bank", ()),
        alice: Shared::named("alice", 100),
        bob: Shared::named("bob", 100),
        moment: Barrier::new(2),
    });
    let transfer = {
        let bank = bank.clone();
        thread::spawn(move || bank.transfer(mistake))
    };
    let meet = || mistake.then(|| bank.moment.wait());
    meet();
    let is_complete = bank.audit();
    meet();
    transfer.join().map_err(|_| "the transfer panicked")?;
    if is_complete && bank.audit() { Ok(()) } else { Err("an audit saw the wrong total balance".into()) }
}
