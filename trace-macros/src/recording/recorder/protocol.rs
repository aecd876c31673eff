//! The atomic operations that make data in the memory-mapped trace file visible to a concurrent reader.
//!
//! They publish records, chunks and *pins*. A pin is a reusable cell that holds a copy of one record, such as a task's
//! current wait. Every guarantee that the format gives about a running or killed program rests only on the order of
//! these stores.
//!
//! # Memory ordering
//! A reader is another thread or process. It takes no lock, and the writer never waits for it. So the writer first
//! writes the data in full, and then sets one word with a *release* store. A reader that loads that word with *acquire*
//! sees all of the data. [`publish`] does this for records (the `committed` length), for chunk headers (their magic
//! number) and for the chain of chunks that hold no events. [`seal`] does it for a chunk's checksum.
//!
//! A pin is overwritten many times, so a "full" state could be left over from its previous record. As in a seqlock,
//! [`fill`] first stores "empty" and then issues a *fence*. A reader that has seen any byte of the new record can then
//! no longer see the old "full" state. A release store would not be enough, because it orders only earlier writes, not
//! later ones.
//!
//! The recording process itself reads pins only before it forks ([`look`]). Unlike a reader of the file, it controls
//! the order of its loads, so one pass is enough.
//!
//! Surviving a kill needs no ordering: the page cache keeps each thread's stores, in program order. Ordering matters
//! for concurrent readers, on processors that make a thread's stores visible out of order. x86-64 does not, so none of
//! this costs an instruction there.
//!
//! `trace-macros/loom` compiles this file against loom's atomics, and checks every interleaving and permitted
//! reordering.

use super::atomics::{AtomicU32, AtomicU64, Ordering, fence};

/// Stores `value` in `word`, which publishes this thread's earlier writes and those that it has seen through a lock.
#[inline(always)]
pub(crate) fn publish(word: &AtomicU32, value: u32) {
    word.store(value, Ordering::Release);
}

/// Marks a chunk as complete. `sum` is the checksum of its committed bytes.
#[inline]
pub(crate) fn seal(crc: &AtomicU32, sealed: &AtomicU32, sum: u32) {
    crc.store(sum, Ordering::Relaxed);
    sealed.store(1, Ordering::Release);
}

/// Replaces the record in a pin. `put` writes the record with *relaxed* atomic stores, and `full` is the pin's new
/// state.
#[inline(always)]
pub(crate) fn fill(state: &AtomicU64, full: u64, put: impl FnOnce()) {
    state.store(0, Ordering::Relaxed);
    fence(Ordering::Release);
    put();
    state.store(full, Ordering::Release);
}

/// Assigns a slot with empty pins to `task`. A reader that sees the new owner cannot see the pins' old contents.
#[inline(always)]
pub(crate) fn own(owner: &AtomicU64, task: u64) {
    owner.store(task, Ordering::Release);
}

/// Reads a pin of this process. `take` reads the record with *relaxed* atomic loads. Returns `None` if the pin is empty
/// or changes during the read.
#[cfg_attr(not(unix), allow(dead_code))]
#[inline]
pub(crate) fn look<T>(state: &AtomicU64, take: impl FnOnce(u64) -> T) -> Option<T> {
    let before = state.load(Ordering::Acquire);
    if before == 0 {
        return None;
    }
    let taken = take(before);
    // If `take` saw any part of a newer record, this fence makes the changed state visible.
    fence(Ordering::Acquire);
    (state.load(Ordering::Relaxed) == before).then_some(taken)
}

/// Empties a pin. This needs no ordering: the thread that empties the pin has seen it filled, and the next thread to
/// fill it has seen it empty.
#[inline(always)]
pub(crate) fn empty(state: &AtomicU64) {
    state.store(0, Ordering::Relaxed);
}
