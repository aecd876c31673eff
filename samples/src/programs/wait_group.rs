//! Sample: two correct ways to wait for several tasks (MIT 6.824 lecture 5, 40:47 and 42:08).
//!
//! With a channel, each task sends a value when it is done, and the main thread receives one value per task. With a
//! wait group, `add` is called before each task is spawned, so the task is counted no matter which thread runs
//! first.

use std::sync::Arc;

use peerscope::sync::{Mutex, WaitGroup, mpsc};
use peerscope::thread;

const TASKS: usize = 5;

/// Runs both, one after the other.
pub fn run() -> Result<(), String> {
    by_channel()?;
    by_wait_group()
}

fn by_channel() -> Result<(), String> {
    let (done, all) = mpsc::channel();
    let tasks: Vec<_> = (0..TASKS)
        .map(|task| {
            let done = done.clone();
            thread::spawn(move || done.send(task))
        })
        .collect();
    let sum: usize = all.iter().take(TASKS).sum();
    for task in tasks {
        task.join().map_err(|_| "a task panicked")?.map_err(|error| error.to_string())?;
    }
    expect("the sum of the tasks", sum, TASKS * (TASKS - 1) / 2)
}

fn by_wait_group() -> Result<(), String> {
    let done = Arc::new(Mutex::named("done", 0));
    let group = Arc::new(WaitGroup::named("tasks"));
    let tasks: Vec<_> = (0..TASKS)
        .map(|_| {
            group.add(1);
            let (done, group) = (done.clone(), group.clone());
            thread::spawn(move || {
                *done.lock().expect("nobody panics") += 1;
                group.done();
            })
        })
        .collect();
    group.wait();
    let seen = *done.lock().expect("nobody panics");
    for task in tasks {
        task.join().map_err(|_| "a task panicked")?;
    }
    expect("tasks that were waited for", seen, TASKS)
}

fn expect(what: &str, is: usize, expected: usize) -> Result<(), String> {
    if is == expected { Ok(()) } else { Err(format!("{what}: {is} instead of {expected}")) }
}
