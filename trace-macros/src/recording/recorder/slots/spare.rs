//! A thread-local cache of empty task slots, the areas of the trace file that show what a task holds and waits for.
//!
//! A thread reuses them for the next tasks that it runs, so a server that spawns one task after another does not need
//! the slot allocator's lock.

use std::cell::Cell;
use std::ptr::null_mut;

use super::{Slot, Slots};

/// The maximum number of slots that a thread caches.
const SPARE: usize = 8;

thread_local! {
    // These have no destructors, so they stay usable while the thread is being torn down.
    static KEPT: [Cell<*mut u8>; SPARE] = const { [const { Cell::new(null_mut()) }; SPARE] };
    /// The number of cached slots, which are at the start of `KEPT`.
    static COUNT: Cell<usize> = const { Cell::new(0) };
    static HAS_ENDED: Cell<bool> = const { Cell::new(false) };
}

/// Takes the slot that this thread cached last.
pub(super) fn take() -> Option<Slot> {
    let last = COUNT.get().checked_sub(1)?;
    COUNT.set(last);
    Some(Slot(KEPT.with(|kept| kept[last].replace(null_mut()))))
}

/// Caches an empty slot. Returns `false` if the cache is full or the thread has ended.
pub(in crate::recording::recorder) fn keep(slot: &Slot) -> bool {
    let count = COUNT.get();
    if HAS_ENDED.get() || count == SPARE {
        return false;
    }
    KEPT.with(|kept| kept[count].set(slot.0));
    COUNT.set(count + 1);
    true
}

impl Slots {
    /// Returns this thread's cached slots to the shared allocator, when the thread or the process ends.
    pub(in crate::recording::recorder) fn take_back(&self) {
        HAS_ENDED.set(true);
        if COUNT.get() > 0 {
            self.free(std::iter::from_fn(take));
        }
    }
}
