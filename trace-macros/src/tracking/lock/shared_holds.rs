//! The locks that a thread shares with others at the moment.

use std::cell::Cell;
use std::ptr::null;

use super::Lock;
use crate::recording::context::task;
use crate::recording::recorder::{Hold, HoldCell};

/// So many can a thread have at a time.
const ROOM: usize = u32::BITS as usize;

/// One of them. Its parts are read one by one: a copy of the whole, right after it was written in parts, would wait for them.
struct Shared {
    lock: Cell<*const Lock>,
    task: Cell<u64>,
    hold: HoldCell,
}

/// Where a hold lies, for a guard to remember; 0 = it was not recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place(u8);

impl Place {
    pub(super) const NONE: Place = Place(0);
}

thread_local! {
    // No destructor and no allocation, so that they can be used until the thread's very last moment and within an allocator.
    /// A bit for each place where one lies.
    static USED: Cell<u32> = const { Cell::new(0) };
    /// That of the lock that the thread has come to share last.
    static LATEST: Cell<Place> = const { Cell::new(Place::NONE) };
    static HOLDS: [Shared; ROOM] = const {
        [const { Shared { lock: Cell::new(null()), task: Cell::new(0), hold: HoldCell::new() } }; ROOM]
    };
}

/// Whether there are any.
#[inline(always)]
pub(super) fn are_any() -> bool {
    USED.get() != 0
}

/// Whether one more can be kept.
pub(super) fn has_room() -> bool {
    USED.get() != u32::MAX
}

/// Where the hold lies of the lock that the thread has come to share last.
#[inline(always)]
pub(super) fn latest() -> Place {
    LATEST.get()
}

/// The current task shares the lock by now; its hold, if it was recorded, is kept, for which there must be room.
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

/// The hold that lies there.
#[inline]
pub(super) fn take(place: Place) -> Option<Hold> {
    let place = usize::from(place.0.checked_sub(1)?);
    USED.set(USED.get() & !(1 << place));
    HOLDS.with(|holds| holds[place].hold.take())
}

/// Where the youngest hold of this lock lies, of the current task if it has one (it may have let others of its thread end theirs):
/// for a raw lock, which is not told whose guard was dropped.
pub(super) fn youngest(lock: &Lock) -> Place {
    let (mut used, task) = (USED.get(), task::current_id());
    // Mostly there is one: no other place is looked at.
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
