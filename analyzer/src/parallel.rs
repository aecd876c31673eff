//! Ways to spread work over threads. All propagate a thread's panic.
//!
//! They spawn trait objects, because `thread::spawn` adds several kB of machine code for each closure.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::{iter, panic, thread};

/// Runs `other` on a new thread and `own` on this one.
pub(crate) fn both<A: Send, B>(other: impl FnOnce() -> A + Send, own: impl FnOnce() -> B) -> (A, B) {
    let (mut other, mut own, mut a, mut b) = (Some(other), Some(own), None, None);
    run_beside(vec![&mut || a = other.take().map(|run| run())], &mut || b = own.take().map(|run| run()));
    a.zip(b).expect("both have run")
}

/// Runs `work` on `count` threads, or on one if that is 0, including this one. The results are in no particular order.
pub(crate) fn repeat<R: Send>(count: usize, work: impl Fn() -> R + Sync) -> Vec<R> {
    let results = Mutex::new(Vec::new());
    let mut run = || {
        let result = work();
        results.lock().unwrap_or_else(PoisonError::into_inner).push(result);
    };
    let mut others = vec![run; count.saturating_sub(1)];
    run_beside(others.iter_mut().map(|other| other as Job<'_>).collect(), &mut run);
    results.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Runs `worker` on up to one thread per core, and returns each thread's result. Each item goes to one worker, with its
/// index.
pub(crate) fn drain<'i, T: Sync, R: Send>(
    items: &'i [T],
    worker: impl Fn(&mut dyn Iterator<Item = (usize, &'i T)>) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let take = || {
        let index = next.fetch_add(1, Ordering::Relaxed);
        Some((index, items.get(index)?))
    };
    let cores = thread::available_parallelism().map_or(1, |cores| cores.get());
    repeat(cores.min(items.len()), || worker(&mut iter::from_fn(take)))
}

type Job<'j> = &'j mut (dyn FnMut() + Send);

fn run_beside(others: Vec<Job<'_>>, own: &mut dyn FnMut()) {
    thread::scope(|scope| {
        let others: Vec<_> = others.into_iter().map(|other| scope.spawn(other)).collect();
        own();
        for other in others {
            other.join().unwrap_or_else(|panic| panic::resume_unwind(panic));
        }
    });
}
