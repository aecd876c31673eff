//! A counter that many tasks increment without a lock (lecture 15:21).
//!
//! A hundred tasks add 1 each. That is one line of code, and two steps: two tasks read the same number, both add 1 to it, and both
//! write the same sum. The lecture's thousand came to 947; here they go in pairs, so that in each pair one update is
//! lost for certain. The repaired task has the lock from the read to the write. `Shared` stands for the plain variable.

use std::sync::{Arc, Barrier, PoisonError};

use peerscope::sync::{Mutex, Shared};
use peerscope::thread;

const TASKS: u32 = 100;

struct Counter {
    lock: Mutex<()>,
    count: Shared<u32>,
    /// Where two meet that have both read. It is no part of the program, and orders nothing in the trace.
    pair: Barrier,
}

impl Counter {
    fn add(&self, mistake: bool) {
        // the mistake: nothing keeps another task from doing the same between the read and the write.
        let held = (!mistake).then(|| self.lock.lock().unwrap_or_else(PoisonError::into_inner));
        self.count.update(|count| {
            if mistake {
                self.pair.wait();
            }
            count + 1
        });
        drop(held);
    }
}

/// Runs the story.
pub fn run(mistake: bool) -> Result<(), String> {
    let counter =
        Arc::new(Counter { lock: Mutex::named("mu", ()), count: Shared::named("count", 0), pair: Barrier::new(2) });
    let add = |_| {
        let counter = counter.clone();
        thread::spawn(move || counter.add(mistake))
    };
    for task in (0..TASKS).map(add).collect::<Vec<_>>() {
        task.join().map_err(|_| "a task panicked")?;
    }
    let count = counter.count.get();
    if count == TASKS { Ok(()) } else { Err(format!("{TASKS} tasks added 1 each, but the counter is {count}")) }
}
