//! The tasks' slots: what each live task holds and waits for, beside its events. What stands in a slot, and how it is read while
//! it changes, says [`peerscope_format::wire::slot`].
//!
//! # Memory ordering
//! A task's waits and its first word are pinned by the thread that runs it, which is one at a time. A hold is pinned by that
//! thread too, but whoever ends it takes it away: by one store of the state that says "empty", which only the task itself
//! turns into another one. Slots change their owners under the lock, or within a thread. In which order a pin is stored says
//! `super::protocol`.

#[cfg(unix)]
mod at_fork;
mod objects;
mod spare;

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use peerscope_format::wire::ChunkRole;
use peerscope_format::wire::slot::{
    HOLDS, LONG_PIN, PIN_HEAD, SHORT_PIN, SLOT, WAITS, pin_state, slot_offset as offset,
};

#[cfg(unix)]
use self::at_fork::Remembered;
pub(super) use self::objects::Objects;
#[cfg(unix)]
pub(super) use self::objects::Pinned;
pub(super) use self::spare::keep as keep_slot;
use super::file::Chunk;
use super::{Packed, Recorder, busy, protocol, started};
use crate::recording::site::Pinning;

/// A record that was just committed.
pub(super) struct Written {
    pub(super) ticks: u64,
    /// The term + 1; 0 = unknown.
    pub(super) term: u64,
    /// The id of its shape (high half) and that of its context: one word, for two that are read as one would keep the processor
    /// waiting.
    pub(super) shape_and_context: u64,
    /// Its values.
    pub(super) values: *const u8,
    pub(super) len: usize,
}

/// The slot of a task, which it gets when it needs one, and what stands in it.
#[derive(Debug)]
pub(crate) struct TaskSlot {
    /// Null if it has none.
    start: Cell<*mut u8>,
    /// How many waits are pinned.
    waits: Cell<u8>,
    /// What pinned them.
    waits_by: Cell<Pinning>,
    /// The pin of the request that it handles: the last one that it received.
    handles: Cell<Pin>,
    /// So many of the slot's pins for holds, and for waits, it has ever used: what lies behind them need not be looked at, which
    /// another processor may have in its cache.
    used: Cell<(u8, u8)>,
    /// It gets no slot any more.
    retired: Cell<bool>,
}

// SAFETY: the pointer leads into a shared mapping that is never unmapped.
unsafe impl Send for TaskSlot {}

impl TaskSlot {
    pub(crate) const fn new() -> Self {
        TaskSlot {
            start: Cell::new(std::ptr::null_mut()),
            waits: Cell::new(0),
            waits_by: Cell::new(Pinning::Ends),
            handles: Cell::new(Pin::NONE),
            used: Cell::new((0, 0)),
            retired: Cell::new(false),
        }
    }

    /// Of what stands for a task and is not it: it gets none.
    pub(crate) const fn none() -> Self {
        let slot = TaskSlot::new();
        TaskSlot { retired: Cell::new(true), ..slot }
    }

    /// Whether the task waits for something that it may have stopped waiting for by its next event.
    #[inline(always)]
    pub(super) fn waits(&self) -> bool {
        self.waits.get() != 0
    }

    /// The task has written a record, which pins itself or ends what it waited for.
    #[cold]
    #[inline(never)]
    pub(super) fn note(&self, recorder: &Recorder, task: u64, pinning: Pinning, record: &Written) {
        match pinning {
            Pinning::Keeps => {}
            Pinning::Talks if self.waits_by.get() == Pinning::Call => {}
            Pinning::Releases if self.waits_by.get() == Pinning::Condition => self.waits_by.set(Pinning::Wait),
            Pinning::Case if self.waits() && self.waits_by.get() == Pinning::Case => {
                self.pin_wait(self.slot(recorder, task), self.waits.get(), pinning, record);
            }
            Pinning::Wait | Pinning::Call | Pinning::Case | Pinning::Condition => {
                self.end_waits();
                self.pin_wait(self.slot(recorder, task), 0, pinning, record);
            }
            Pinning::Begins => {
                if let Some(slot) = self.slot(recorder, task) {
                    slot.pin(offset::BEGIN, LONG_PIN, record);
                }
            }
            Pinning::Handles => {
                self.end_waits();
                self.handles.replace(Pin::NONE).take_away();
                self.handles.set(self.hold(recorder, task, record));
            }
            Pinning::Answers => {
                self.end_waits();
                self.handles.replace(Pin::NONE).take_away();
            }
            Pinning::EndsTask => {
                self.end_waits();
                self.handles.replace(Pin::NONE).take_away();
                // What it still holds it holds for ever, unless another task ends that.
                if let Some(slot) = self.known().filter(|slot| slot.holds_something(self.used.get().0)) {
                    self.uses_wait(0);
                    slot.pin(offset::WAITS, LONG_PIN, record);
                }
            }
            Pinning::Talks | Pinning::Releases | Pinning::Ends | Pinning::Introduces => self.end_waits(),
        }
    }

    fn pin_wait(&self, slot: Option<Slot>, place: u8, pinning: Pinning, record: &Written) {
        let Some(slot) = slot.filter(|_| usize::from(place) < WAITS) else { return };
        self.uses_wait(place);
        if slot.pin(offset::WAITS + usize::from(place) * LONG_PIN, LONG_PIN, record) {
            self.waits.set(place + 1);
            self.waits_by.set(pinning);
        }
    }

    fn uses_wait(&self, place: u8) {
        let (holds, waits) = self.used.get();
        self.used.set((holds, waits.max(place + 1)));
    }

    /// The task waits no more.
    #[cold]
    #[inline(never)]
    pub(super) fn end_waits(&self) {
        let Some(slot) = self.known() else { return };
        for place in 0..self.waits.replace(0) {
            protocol::empty(slot.u64_at(offset::WAITS + usize::from(place) * LONG_PIN));
        }
    }

    /// The task has written the record by which it holds something.
    #[inline]
    pub(super) fn hold(&self, recorder: &Recorder, task: u64, record: &Written) -> Pin {
        self.hold_packed(recorder, task, record, None)
    }

    /// As [`TaskSlot::hold`]; `packed` saves reading the record's values back.
    #[inline(always)]
    pub(super) fn hold_packed(&self, recorder: &Recorder, task: u64, record: &Written, packed: Option<Packed>) -> Pin {
        let Some(slot) = self.slot(recorder, task) else { return Pin::NONE };
        let mut number = 0;
        while number < HOLDS && slot.hold_at(number).load(Ordering::Relaxed) != 0 {
            number += 1;
        }
        let place = offset::HOLDS + number * SHORT_PIN;
        if number < HOLDS && slot.pin_here(place, SHORT_PIN, record, packed) {
            let (holds, waits) = self.used.get();
            if usize::from(holds) <= number {
                self.used.set((number as u8 + 1, waits));
            }
            return Pin(slot.0.wrapping_add(place));
        }
        slot.more().fetch_add(1, Ordering::Relaxed);
        Pin(slot.0.wrapping_add(offset::MORE + COUNTED))
    }

    #[inline]
    fn known(&self) -> Option<Slot> {
        let start = self.start.get();
        (!start.is_null()).then_some(Slot(start))
    }

    #[inline]
    fn slot(&self, recorder: &Recorder, task: u64) -> Option<Slot> {
        self.known().or_else(|| self.take(recorder, task))
    }

    #[cold]
    #[inline(never)]
    fn take(&self, recorder: &Recorder, task: u64) -> Option<Slot> {
        if self.retired.get() {
            return None;
        }
        let slot = recorder.slots.take(recorder)?;
        protocol::own(slot.u64_at(offset::TASK), task);
        self.used.set((0, 0));
        self.start.set(slot.0);
        Some(slot)
    }

    /// The task has ended, or speaks no more that matters: its slot goes to others, once it holds nothing any more.
    pub(crate) fn retire(&self) {
        if let (Some(slot), Some(recorder)) = (self.leave(), started())
            && !spare::keep(&slot)
        {
            recorder.slots.free([slot]);
        }
    }

    /// As [`TaskSlot::retire`], but whoever calls this gives the slot to others, if there is one in which nothing stands.
    pub(crate) fn leave(&self) -> Option<Slot> {
        self.retired.set(true);
        self.waits.set(0);
        let (slot, handles) = (self.known(), self.handles.replace(Pin::NONE));
        self.start.set(std::ptr::null_mut());
        // In a forked child that has said nothing, all this is its parent's.
        let recorder = started()?;
        handles.take_away();
        let (slot, (holds, waits)) = (slot?, self.used.get());
        if slot.holds_something(holds) {
            // From within the recorder itself (an allocator that ends a task) it would never come back; then the slot stays.
            busy(|| recorder.slots.lock().held.push_back(slot));
            return None;
        }
        slot.clear(waits);
        Some(slot)
    }
}

/// The pin of a hold, or none: null, the state of a pin, or `COUNTED` bytes behind the number of holds that found no pin.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pin(pub(super) *mut u8);

const COUNTED: usize = 1;

// SAFETY: the pointer leads to an atomic in a shared mapping that is never unmapped.
unsafe impl Send for Pin {}
// SAFETY: as above.
unsafe impl Sync for Pin {}

impl Pin {
    pub(crate) const NONE: Pin = Pin(std::ptr::null_mut());

    /// The hold has ended; to be called once, by whatever thread.
    #[inline]
    pub(crate) fn take_away(self) {
        let Pin(place) = self;
        if place.addr() & COUNTED == 0 && !place.is_null() {
            // SAFETY: the state is mapped for the life of the process, aligned, and only used as an atomic.
            protocol::empty(unsafe { AtomicU64::from_ptr(place.cast()) });
        } else if !place.is_null() {
            // SAFETY: as above.
            let more = unsafe { AtomicU32::from_ptr(place.wrapping_sub(COUNTED).cast()) };
            // A forked child may not have taken it over.
            let _ = more.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |more| more.checked_sub(1));
        }
    }
}

/// A slot in the file.
#[derive(Debug)]
pub(crate) struct Slot(*mut u8);

// SAFETY: as for `TaskSlot`.
unsafe impl Send for Slot {}

impl Slot {
    #[inline]
    fn u64_at(&self, offset: usize) -> &'static AtomicU64 {
        debug_assert!(offset.is_multiple_of(8) && offset + 8 <= SLOT);
        // SAFETY: the slot is mapped for the life of the process and aligned to 64 bytes; the offset is a multiple of 8 in it.
        unsafe { AtomicU64::from_ptr(self.0.add(offset).cast()) }
    }

    /// The state of one of the pins for holds.
    #[inline]
    fn hold_at(&self, number: usize) -> &'static AtomicU64 {
        self.u64_at(offset::HOLDS + number * SHORT_PIN)
    }

    fn more(&self) -> &'static AtomicU32 {
        // SAFETY: as above.
        unsafe { AtomicU32::from_ptr(self.0.add(offset::MORE).cast()) }
    }

    /// Pins a record at `place`, which has `size` bytes; whether it fits.
    // A function by itself, so that there is one of it and not one for each sort of record.
    #[inline(never)]
    fn pin(&self, place: usize, size: usize, record: &Written) -> bool {
        self.pin_here(place, size, record, None)
    }

    #[inline(always)]
    fn pin_here(&self, place: usize, size: usize, record: &Written, packed: Option<Packed>) -> bool {
        if record.len > size - PIN_HEAD {
            return false;
        }
        let state = pin_state(record.len as u8, record.ticks);
        protocol::fill(self.u64_at(place), state, || self.put(place, record, packed));
        true
    }

    #[inline(always)]
    fn put(&self, place: usize, record: &Written, packed: Option<Packed>) {
        self.u64_at(place + 8).store(record.ticks, Ordering::Relaxed);
        self.u64_at(place + 16).store(record.term, Ordering::Relaxed);
        self.u64_at(place + 24).store(record.shape_and_context, Ordering::Relaxed);
        // Always whole words: atomic accesses of different sizes must not race.
        let store = |at: usize, word: u64| self.u64_at(place + PIN_HEAD + at).store(word.to_le(), Ordering::Relaxed);
        if let Some(packed) = packed {
            return store(0, packed.word());
        }
        let mut word = 0;
        for at in (0..record.len).rev() {
            // Byte by byte, as they were written just now: the processor would wait for stores that a wider load covers.
            // SAFETY: it is one of the `len` bytes of the values.
            word = word << 8 | u64::from(unsafe { record.values.add(at).read() });
            if at % 8 == 0 {
                store(at, word);
            }
        }
    }

    /// Whether something stands in the first `used` pins for holds, or found none.
    fn holds_something(&self, used: u8) -> bool {
        let pinned = |number| self.hold_at(number).load(Ordering::Acquire) != 0;
        self.more().load(Ordering::Relaxed) != 0 || (0..usize::from(used)).any(pinned)
    }

    /// Takes away the task's first word, and what stands in the first `used` pins for waits.
    fn clear(&self, used: u8) {
        (0..=usize::from(used)).for_each(|number| protocol::empty(self.u64_at(offset::BEGIN + number * LONG_PIN)));
    }
}

/// All slots that have been handed out, but for those that are in use.
#[derive(Default)]
pub(super) struct Slots(pub(super) Mutex<Returned>);

#[derive(Default)]
pub(super) struct Returned {
    /// In which nothing stands.
    pub(super) free: Vec<Slot>,
    /// Of tasks that ended while they held something; another may have let it go since.
    held: VecDeque<Slot>,
    chunks: Vec<Chunk>,
    /// Each chunk has [`Slots::A_CHUNK`] of them, the last one the rest.
    handed_out: usize,
    /// What they kept when the process forked.
    #[cfg(unix)]
    at_fork: Vec<Remembered>,
}

impl Slots {
    /// So many slots fit into a chunk.
    const A_CHUNK: usize = Chunk::ROOM / SLOT;

    pub(super) fn lock(&self) -> MutexGuard<'_, Returned> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, recorder: &Recorder) -> Option<Slot> {
        if let Some(slot) = spare::take() {
            return Some(slot);
        }
        // There may be many that still hold something.
        const LOOKS: usize = 4;
        let mut returned = self.lock();
        if let Some(slot) = returned.free.pop() {
            return Some(slot);
        }
        for _ in 0..LOOKS {
            let Some(slot) = returned.held.pop_front() else { break };
            if !slot.holds_something(HOLDS as u8) {
                slot.clear(WAITS as u8);
                return Some(slot);
            }
            returned.held.push_back(slot);
        }
        if returned.handed_out == returned.chunks.len() * Self::A_CHUNK {
            let chunk = recorder.file.take_chunk(ChunkRole::Tasks, recorder.clock.pair())?;
            returned.chunks.push(chunk);
        }
        let chunk = returned.chunks.last()?;
        let at = returned.handed_out % Self::A_CHUNK * SLOT;
        let slot = Slot(chunk.payload().wrapping_add(at));
        chunk.committed().store((at + SLOT) as u32, Ordering::Release);
        returned.handed_out += 1;
        Some(slot)
    }

    /// Others may have these, in which nothing stands.
    pub(super) fn free(&self, slots: impl IntoIterator<Item = Slot>) {
        // From within the recorder itself they would never come back; then they stay.
        busy(|| self.lock().free.extend(slots));
    }

    /// Puts the slots under their sums, if nobody can change them any more.
    pub(super) fn seal(&self) {
        let mut returned = self.lock();
        let all_back = returned.free.len() + returned.held.len() == returned.handed_out;
        if all_back && !returned.held.iter().any(|slot| slot.holds_something(HOLDS as u8)) {
            // Nobody gets one of them any more, either.
            returned.free.clear();
            returned.held.clear();
            let mut left = std::mem::take(&mut returned.handed_out);
            for chunk in returned.chunks.drain(..) {
                let own = left.min(Self::A_CHUNK);
                left -= own;
                chunk.seal(own * SLOT);
            }
        }
    }
}
