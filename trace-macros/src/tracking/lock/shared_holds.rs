//! A thread-local table of the read locks that the thread currently holds.
//!
//! To record a release, the recorder needs data from the acquisition (the *hold*). An exclusive hold is stored in the
//! lock itself, but a lock can have many readers, so each thread stores its own shared holds here.

use std::cell::Cell;
use std::ptr::null;

use super::Lock;
use crate::recording::context::task;
use crate::recording::recorder::{Hold, HoldCell};

/// The maximum number of shared holds that a thread can store.
const ROOM: usize = u32::BITS as usize;

/// One entry. Its fields are read individually, because copying the whole struct right after writing it in parts would
/// stall the processor.
struct Shared {
    lock: Cell<*const Lock>,
    task: Cell<u64>,
    hold: HoldCell,
}

/// The index of an entry plus 1, for a guard to keep. 0 means that the hold was not recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place(u8);

impl Place {
    pub(super) const NONE: Place = Place(0);
}

thread_local! {
    // These have no destructor and do not allocate, so they work until the thread is gone, and inside an allocator.
    /// One bit for each occupied entry.
    static USED: Cell<u32> = const { Cell::new(0) };
    /// The entry of the thread's most recent shared acquisition.
    static LATEST: Cell<Place> = const { Cell::new(Place::NONE) };
    static HOLDS: [Shared; ROOM] = const {
        [const { Shared { lock: Cell::new(null()), task: Cell::new(0), hold: HoldCell::new() } }; ROOM]
    };
}

/// Whether the thread has any shared holds.
#[inline(always)]
pub(super) fn are_any() -> bool {
    USED.get() != 0
}

/// Whether the table has a free entry.
pub(super) fn has_room() -> bool {
    USED.get() != u32::MAX
}

/// Returns the entry of the thread's most recent shared acquisition.
#[inline(always)]
pub(super) fn latest() -> Place {
    LATEST.get()
}

/// Stores the current task's new shared hold, if it was recorded. The table must have a free entry.
#[inline]
pub(super) fn keep(lock: &Lock, hold: Option<Hold>) {
    let Some(hold) = hold else { return LATEST.set(Place::NONE) };
    let place = USED.get().trailing_ones() as usize;
    USED.set(USED.get() | 1 << place);
    LATEST.set(Place(place as u8 + 1));
    HOLDS.with(|holds| {
        let shared = &holds[place];
        shared.lock.set(lock);
        shared.task.set(task::current_id());
        shared.hold.put(hold);
    });
}

/// Removes and returns the hold in this entry.
#[inline]
pub(super) fn take(place: Place) -> Option<Hold> {
    let place = usize::from(place.0.checked_sub(1)?);
    USED.set(USED.get() & !(1 << place));
    HOLDS.with(|holds| holds[place].hold.take())
}

/// Returns the entry of the newest hold on `lock`. It prefers the current task's holds, but another task on the thread
/// may have ended those. A raw lock needs this, because it is not told which guard was dropped.
pub(super) fn youngest(lock: &Lock) -> Place {
    let (mut used, task) = (USED.get(), task::current_id());
    // Visit only the occupied entries. Usually there is just one.
    let places = std::iter::from_fn(|| {
        let place = used.trailing_zeros();
        used &= used.wrapping_sub(1);
        (place < u32::BITS).then_some(place as usize)
    });
    HOLDS.with(|holds| {
        let of_lock = places.filter(|place| std::ptr::eq(holds[*place].lock.get(), lock));
        let youngest = of_lock.max_by_key(|place| (holds[*place].task.get() == task, holds[*place].hold.seq()));
        youngest.map_or(Place::NONE, |place| Place(place as u8 + 1))
    })
}
