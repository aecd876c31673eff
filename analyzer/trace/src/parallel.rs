//! Ways to spread work over threads. All propagate a thread's panic.

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{self, ScopedJoinHandle};
use std::{iter, panic};

thread_local! {
    static IS_SEQUENTIAL: Cell<bool> = const { Cell::new(false) };
}

/// Does `work`, in which [`both`] and [`drain`] start no threads if `is_small`. Those cost more than a small trace does.
pub fn sequential_if<R>(is_small: bool, work: impl FnOnce() -> R) -> R {
    let before = IS_SEQUENTIAL.replace(is_small);
    let result = work();
    IS_SEQUENTIAL.set(before);
    result
}

pub(crate) fn is_sequential() -> bool {
    IS_SEQUENTIAL.get()
}

/// Runs two computations that do not wait for each other, usually in parallel.
pub fn both<A: Send, B>(other: impl FnOnce() -> A + Send, own: impl FnOnce() -> B) -> (A, B) {
    if IS_SEQUENTIAL.get() { (other(), own()) } else { beside(other, own) }
}

/// Runs `other` on a new thread and `own` on this one.
pub fn beside<A: Send, B>(other: impl FnOnce() -> A + Send, own: impl FnOnce() -> B) -> (A, B) {
    thread::scope(|scope| {
        let other = scope.spawn(other);
        let own = own();
        (join(other), own)
    })
}

/// Runs `work` on `count` threads, or on one if that is 0, including this one. The results are in no particular order.
pub fn repeat<R: Send>(count: usize, work: impl Fn() -> R + Sync) -> Vec<R> {
    thread::scope(|scope| {
        let others = Vec::from_iter((1..count).map(|_| scope.spawn(&work)));
        iter::once(work()).chain(others.into_iter().map(join)).collect()
    })
}

/// Runs `worker` on up to one thread per core, and returns each thread's result. Each item goes to one worker, with its
/// index.
pub fn drain<'i, T: Sync, R: Send>(
    items: &'i [T],
    worker: impl Fn(&mut dyn Iterator<Item = (usize, &'i T)>) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let take = || {
        let index = next.fetch_add(1, Ordering::Relaxed);
        Some((index, items.get(index)?))
    };
    let cores = if IS_SEQUENTIAL.get() { 1 } else { thread::available_parallelism().map_or(1, |cores| cores.get()) };
    repeat(cores.min(items.len()), || worker(&mut iter::from_fn(take)))
}

fn join<R>(thread: ScopedJoinHandle<'_, R>) -> R {
    thread.join().unwrap_or_else(|panic| panic::resume_unwind(panic))
}

/// Locks `mutex`, and ignores poisoning. The panic that poisoned it is propagated when its thread is joined.
pub fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
