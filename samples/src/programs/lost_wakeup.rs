//! Sample: a lost wakeup, where the notification comes before the wait (MIT 6.824 lecture 5, 32:16).
//!
//! A task checks, without the lock, whether an election is over. It is not, so the task prepares to wait. Just then the
//! election ends and notifies all waiters, but there are none yet. The task then waits forever. The fixed variant both
//! checks and changes the flag under the lock, so nothing can happen in between. `Shared` stands in for a plain Go
//! variable, and reading it without the lock is also a data race.

use std::sync::{Arc, Barrier, PoisonError, mpsc};

use peerscope::sync::{Condvar, Mutex, MutexGuard, Shared};
use peerscope::thread;

struct Election {
    lock: Mutex<()>,
    ended: Condvar,
    is_over: Shared<bool>,
    /// These two fields force the bad interleaving. They are untracked, so they order nothing in the trace.
    has_looked: mpsc::Sender<()>,
    moment: Barrier,
}

impl Election {
    fn lock(&self) -> MutexGuard<'_, ()> {
        self.lock.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn await_end(&self, mistake: bool) {
        let mut held = (!mistake).then(|| self.lock()); // the mistake: checks without the lock
        while !self.is_over.get() {
            let _ = self.has_looked.send(());
            let guard = held.take().unwrap_or_else(|| {
                // Wait until the election has ended.
                self.moment.wait();
                let guard = self.lock();
                self.moment.wait();
                guard
            });
            held = Some(self.ended.wait(guard).unwrap_or_else(PoisonError::into_inner));
        }
    }

    fn end(&self, mistake: bool) {
        let _held = (!mistake).then(|| self.lock());
        self.is_over.set(true);
        self.ended.notify_all();
    }
}

/// Runs the scenario. After an error "hung: ...", the task is still blocked.
pub fn run(mistake: bool) -> Result<(), String> {
    let (has_looked, looked) = mpsc::channel();
    let election = Arc::new(Election {
        lock: Mutex::named("election", ()),
        ended: Condvar::named("ended"),
        is_over: Shared::named("is_over", false),
        has_looked,
        moment: Barrier::new(2),
    });
    let waits = {
        let election = election.clone();
        thread::spawn(move || election.await_end(mistake))
    };
    looked.recv().map_err(|_| "the task does not wait")?;
    election.end(mistake);
    if mistake {
        election.moment.wait();
        // After this barrier the task holds the lock, and releases it only by waiting.
        election.moment.wait();
        drop(election.lock());
        return Err("hung: the election is over, and a task still waits for its end".to_owned());
    }
    waits.join().map_err(|_| "the task panicked".to_owned())
}
