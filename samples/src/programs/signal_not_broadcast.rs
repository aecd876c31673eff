//! Sample: only one of several waiters on a condition variable is woken (MIT 6.824 lecture 5, 34:15).
//!
//! Two tasks wait for results. When these arrive, `notify_one` wakes one task, and the other waits forever. The fixed
//! variant uses `notify_all`. `Shared` stands in for a plain Go variable.

use std::sync::{Arc, mpsc};

use peerscope::sync::{Condvar, Mutex, Shared};
use peerscope::thread;

use crate::asleep::Sleeper;

struct Results {
    lock: Mutex<()>,
    came: Condvar,
    are_there: Shared<bool>,
}

/// Runs the scenario. After an error "hung: ...", one task is still blocked.
pub fn run(mistake: bool) -> Result<(), String> {
    let results = Arc::new(Results {
        lock: Mutex::named("results", ()),
        came: Condvar::named("came"),
        are_there: Shared::named("are_there", false),
    });
    // These untracked channels report which tasks wait and which continue. They order nothing in the trace.
    let (waits, waiting) = mpsc::channel();
    let (goes_on, gone_on) = mpsc::channel();
    let readers = [0, 1].map(|reader| {
        let (results, waits, goes_on) = (results.clone(), waits.clone(), goes_on.clone());
        thread::spawn(move || {
            let mut held = results.lock.lock().expect("nobody panics");
            let _ = waits.send(Sleeper::this_thread());
            while !results.are_there.get() {
                held = results.came.wait(held).expect("nobody panics");
            }
            drop(held);
            let _ = goes_on.send(reader);
        })
    });
    let sleepers = [0, 1].map(|_| waiting.recv().expect("each of them waits"));
    {
        // Wait until both tasks are really blocked. One that is not could see a notification by luck.
        let _held = results.lock.lock().expect("nobody panics");
        sleepers.iter().for_each(Sleeper::until_asleep);
        results.are_there.set(true);
        if mistake {
            results.came.notify_one(); // the mistake: wakes only one of the two waiters
        } else {
            results.came.notify_all();
        }
    }
    let first: usize = gone_on.recv().expect("one task is always woken");
    let mut readers = readers.map(Some);
    let mut join = |reader: usize| match readers[reader].take().map(thread::JoinHandle::join) {
        Some(Err(_)) => Err("a reader panicked".to_owned()),
        _ => Ok(()),
    };
    join(first)?;
    if mistake {
        return Err(format!("hung: the results are ready, but reader {} still waits for them", 1 - first));
    }
    join(1 - first)
}
