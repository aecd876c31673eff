//! Sample: tasks increment a counter without a lock, and updates are lost (MIT 6.824 lecture 5, 15:21).
//!
//! A hundred tasks add 1 each. An increment is a read and then a write, so two tasks can read the same value and write
//! the same sum. The lecture's thousand tasks counted to 947. Here they run in pairs, and each pair always loses one
//! update. The fixed variant holds the lock from read to write. `Shared` stands in for a plain Go variable.

use std::sync::{Arc, Barrier, PoisonError};

use peerscope::sync::{Mutex, Shared};
use peerscope::thread;

const TASKS: u32 = 100;

struct Counter {
    lock: Mutex<()>,
    count: Shared<u32>,
    /// Makes two tasks both read before either writes. It is untracked, so it orders nothing in the trace.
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

/// Runs the scenario.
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
