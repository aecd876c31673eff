//! Slots that a thread keeps for the next tasks that it runs: a server that spawns one after the other then takes no lock for them.

use std::cell::Cell;
use std::ptr::null_mut;

use super::{Slot, Slots};

/// So many slots a thread keeps at most.
const SPARE: usize = 8;

thread_local! {
    // No destructor, so that they can be used until the thread's very last moment.
    static KEPT: [Cell<*mut u8>; SPARE] = const { [const { Cell::new(null_mut()) }; SPARE] };
    /// How many there are: the first ones.
    static COUNT: Cell<usize> = const { Cell::new(0) };
    static HAS_ENDED: Cell<bool> = const { Cell::new(false) };
}

/// A slot that this thread has kept: the latest.
pub(super) fn take() -> Option<Slot> {
    let last = COUNT.get().checked_sub(1)?;
    COUNT.set(last);
    Some(Slot(KEPT.with(|kept| kept[last].replace(null_mut()))))
}

/// Keeps a slot in which nothing stands; `false` if there is no room.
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
    /// The thread ends, or the process does: others may have what it has kept.
    pub(in crate::recording::recorder) fn take_back(&self) {
        HAS_ENDED.set(true);
        if COUNT.get() > 0 {
            self.free(std::iter::from_fn(take));
        }
    }
}
