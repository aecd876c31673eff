//! Sample: a data race on a flag that is read without its lock (MIT 6.824 lecture 5, 08:21; explained at 13:27).
//!
//! A thread ticks until a flag is set. The flag is written under the lock but read without it, so nothing orders the
//! two accesses, and a compiler may read the flag only once. `Shared` stands in for a plain Go variable. Safe Rust has
//! no such variable, so here the thread does stop.

use std::sync::{Arc, PoisonError, mpsc};
use std::time::Duration;

use peerscope::sync::{Mutex, MutexGuard, Shared};
use peerscope::{dprintf, thread};

/// How long it sleeps between its ticks. (1 s in the lecture.)
const PERIOD: Duration = Duration::from_millis(10);

struct Flag {
    lock: Mutex<()>,
    done: Shared<bool>,
}

impl Flag {
    fn lock(&self) -> MutexGuard<'_, ()> {
        self.lock.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_done(&self, mistake: bool) -> bool {
        let _held = (!mistake).then(|| self.lock()); // the mistake: it reads without the lock
        self.done.get()
    }
}

/// Runs the scenario.
pub fn run(mistake: bool) -> Result<(), String> {
    let flag = Arc::new(Flag { lock: Mutex::named("mu", ()), done: Shared::named("done", false) });
    // This untracked channel reports the first tick to this function.
    let (sender, ticks) = mpsc::channel();
    let periodic = {
        let flag = flag.clone();
        thread::spawn(move || {
            while !flag.is_done(mistake) {
                dprintf!("tick");
                let _ = sender.send(());
                thread::sleep(PERIOD);
            }
        })
    };
    ticks.recv().map_err(|_| "it never ticks")?;
    let held = flag.lock();
    flag.done.set(true);
    drop(held);
    periodic.join().map_err(|_| "the periodic task panicked".into())
}
