//! Ways to spread work over threads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::{iter, panic, thread};

/// Runs `worker` on up to one thread per core, including this one, and returns each thread's result. Each item goes to
/// one worker, with its index. A worker's panic is propagated.
pub(crate) fn drain<'i, T: Sync, R: Send>(
    items: &'i [T],
    worker: impl Fn(&mut dyn Iterator<Item = (usize, &'i T)>) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let take = || {
        let index = next.fetch_add(1, Ordering::Relaxed);
        Some((index, items.get(index)?))
    };
    let work = || worker(&mut iter::from_fn(take));
    let cores = thread::available_parallelism().map_or(1, |cores| cores.get());
    thread::scope(|scope| {
        let others: Vec<_> = (1..cores.min(items.len())).map(|_| scope.spawn(work)).collect();
        iter::once(work()).chain(others.into_iter().map(join)).collect()
    })
}

/// Waits for a thread's result, and propagates its panic.
pub(crate) fn join<R>(thread: thread::ScopedJoinHandle<'_, R>) -> R {
    thread.join().unwrap_or_else(|panic| panic::resume_unwind(panic))
}
