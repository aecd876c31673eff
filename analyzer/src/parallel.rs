//! Ways to spread work over threads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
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

/// The items that [`pipe`] sends at once.
const BATCH: usize = 1024;

/// As `items.for_each(take)`, but a long iterator runs on a thread of its own.
pub(crate) fn pipe<T: Send>(mut items: impl Iterator<Item = T> + Send, mut take: impl FnMut(T)) {
    if items.by_ref().take(16 * BATCH).map(&mut take).count() < 16 * BATCH {
        return;
    }
    thread::scope(|scope| {
        let (sender, batches) = mpsc::sync_channel(8);
        scope.spawn(move || {
            loop {
                let mut batch = Vec::with_capacity(BATCH);
                batch.extend(items.by_ref().take(BATCH));
                let is_last = batch.len() < BATCH;
                if sender.send(batch).is_err() || is_last {
                    break;
                }
            }
        });
        batches.into_iter().flatten().for_each(take);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_keeps_all_items_in_order() {
        for count in [0, 1, 16 * BATCH, 16 * BATCH + 1, 40 * BATCH] {
            let mut taken = Vec::new();
            pipe(0..count, |item| taken.push(item));
            assert!(taken.into_iter().eq(0..count));
        }
    }
}
