//! Maintains each live task's *slot*: a fixed area of the trace file that shows what the task holds and waits for now.
//!
//! A slot consists of *pins*, each of which holds a copy of one record: the task's start, a wait or a lock acquisition.
//! A reader can thus report a hang without the task's history, which a ring buffer may have overwritten.
//! [`peerscope_format::wire::slot`] describes the layout, and how to read a slot while it changes.
//!
//! # Memory ordering
//! Only the thread that is running a task fills the task's pins, and only one thread runs it at a time. The pin of a
//! held lock is emptied by whichever thread releases the lock, with a single store of the "empty" state. Only the
//! owning task changes that state again. A slot changes owner under the lock, or within one thread. `super::protocol`
//! defines the order of the stores to a pin.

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
    /// The term plus 1, or 0 if it is unknown.
    pub(super) term: u64,
    /// The shape id (high half) and the context id. They are one word, because loading two separate stores as one word
    /// would stall the processor.
    pub(super) shape_and_context: u64,
    /// The start of the record's encoded values.
    pub(super) values: *const u8,
    pub(super) len: usize,
}

/// A task's handle to its slot, which is allocated on first use, and a summary of the slot's contents.
#[derive(Debug)]
pub(crate) struct TaskSlot {
    /// The start of the slot, or null if the task has none.
    start: Cell<*mut u8>,
    /// How many waits are pinned.
    waits: Cell<u8>,
    /// The sort of event that pinned the waits.
    waits_by: Cell<Pinning>,
    /// The pin of the request that the task is handling, which is the last one that it received.
    handles: Cell<Pin>,
    /// How many of the slot's pins the task has ever used, for holds and for waits. The other pins need not be read,
    /// which matters because they may be in another core's cache.
    used: Cell<(u8, u8)>,
    /// Whether the task may no longer get a slot.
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

    /// Creates a handle that never gets a slot, for a proxy of a task.
    pub(crate) const fn none() -> Self {
        let slot = TaskSlot::new();
        TaskSlot { retired: Cell::new(true), ..slot }
    }

    /// Whether the task has pinned waits, which its next event may end.
    #[inline(always)]
    pub(super) fn waits(&self) -> bool {
        self.waits.get() != 0
    }

    /// Updates the slot after the task has written a record. Depending on `pinning`, the record is pinned or ends the
    /// task's waits.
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
                self.handles.replace(Pin::NONE).remove();
                self.handles.set(self.hold(recorder, task, record));
            }
            Pinning::Answers => {
                self.end_waits();
                self.handles.replace(Pin::NONE).remove();
            }
            Pinning::EndsTask => {
                self.end_waits();
                self.handles.replace(Pin::NONE).remove();
                // Locks that the task still holds stay held, unless another task releases them.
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

    /// Empties the pins of the task's waits.
    #[cold]
    #[inline(never)]
    pub(super) fn end_waits(&self) {
        let Some(slot) = self.known() else { return };
        for place in 0..self.waits.replace(0) {
            protocol::empty(slot.u64_at(offset::WAITS + usize::from(place) * LONG_PIN));
        }
    }

    /// Pins a record by which the task acquires something, such as a lock.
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

    /// Releases the slot of a task that has ended or needs it no longer. The slot is reused once it shows no more
    /// holds.
    pub(crate) fn retire(&self) {
        if let (Some(slot), Some(recorder)) = (self.leave(), started())
            && !spare::keep(&slot)
        {
            recorder.slots.free([slot]);
        }
    }

    /// As [`TaskSlot::retire`], but returns the slot if it is empty. The caller must then make it available for reuse.
    pub(crate) fn leave(&self) -> Option<Slot> {
        self.retired.set(true);
        self.waits.set(0);
        let (slot, handles) = (self.known(), self.handles.replace(Pin::NONE));
        self.start.set(std::ptr::null_mut());
        // In a forked child that has recorded nothing, the slot still belongs to the parent.
        let recorder = started()?;
        handles.remove();
        let (slot, (holds, waits)) = (slot?, self.used.get());
        if slot.holds_something(holds) {
            // A call from inside the recorder (an allocator that ends a task) would deadlock. The slot is then leaked.
            busy(|| recorder.slots.lock().held.push_back(slot));
            return None;
        }
        slot.clear(waits);
        Some(slot)
    }
}

/// A handle to the pin of a hold. It is null, or points to the pin's state. If the hold found no free pin, it is the
/// address of the slot's overflow counter plus `COUNTED`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pin(pub(super) *mut u8);

const COUNTED: usize = 1;

// SAFETY: the pointer leads to an atomic in a shared mapping that is never unmapped.
unsafe impl Send for Pin {}
// SAFETY: as above.
unsafe impl Sync for Pin {}

impl Pin {
    pub(crate) const NONE: Pin = Pin(std::ptr::null_mut());

    /// Removes the hold from its slot. Call it once, from any thread.
    #[inline]
    pub(crate) fn remove(self) {
        let Pin(place) = self;
        if place.addr() & COUNTED == 0 && !place.is_null() {
            // SAFETY: the state is mapped for the life of the process, aligned, and only used as an atomic.
            protocol::empty(unsafe { AtomicU64::from_ptr(place.cast()) });
        } else if !place.is_null() {
            // SAFETY: as above.
            let more = unsafe { AtomicU32::from_ptr(place.wrapping_sub(COUNTED).cast()) };
            // In a forked child, the counter may not have been copied, so avoid an underflow.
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
        // SAFETY: the slot is mapped for the life of the process and aligned to 64 bytes; the offset is a multiple of 8
        // in it.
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

    /// Copies a record into the pin at `place`, which has `size` bytes, and returns whether it fits.
    // A separate function, so that the code exists once and not once for each sort of record.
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
            // Read single bytes, as they were just written: a wider load would stall on those stores.
            // SAFETY: this is one of the `len` bytes of the values.
            word = word << 8 | u64::from(unsafe { record.values.add(at).read() });
            if at % 8 == 0 {
                store(at, word);
            }
        }
    }

    /// Whether any of the first `used` pins for holds is full, or a hold has overflowed them.
    fn holds_something(&self, used: u8) -> bool {
        let pinned = |number| self.hold_at(number).load(Ordering::Acquire) != 0;
        self.more().load(Ordering::Relaxed) != 0 || (0..usize::from(used)).any(pinned)
    }

    /// Empties the pin of the task's start, and the first `used` pins for waits.
    fn clear(&self, used: u8) {
        (0..=usize::from(used)).for_each(|number| protocol::empty(self.u64_at(offset::BEGIN + number * LONG_PIN)));
    }
}

/// The allocator of slots. It keeps those that tasks have returned.
#[derive(Default)]
pub(super) struct Slots(pub(super) Mutex<Returned>);

#[derive(Default)]
pub(super) struct Returned {
    /// Empty slots, ready for reuse.
    pub(super) free: Vec<Slot>,
    /// Slots of tasks that ended while holding something. Another task may have released it since.
    held: VecDeque<Slot>,
    chunks: Vec<Chunk>,
    /// The number of slots allocated. Each chunk has [`Slots::A_CHUNK`] of them, and the last one has the rest.
    handed_out: usize,
    /// The contents of the slots when the process forked.
    #[cfg(unix)]
    at_fork: Vec<Remembered>,
}

impl Slots {
    /// The number of slots in a chunk.
    const A_CHUNK: usize = Chunk::ROOM / SLOT;

    pub(super) fn lock(&self) -> MutexGuard<'_, Returned> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, recorder: &Recorder) -> Option<Slot> {
        if let Some(slot) = spare::take() {
            return Some(slot);
        }
        // Check only a few, because many slots may still hold something.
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

    /// Makes these empty slots available for reuse.
    pub(super) fn free(&self, slots: impl IntoIterator<Item = Slot>) {
        // A call from inside the recorder would deadlock. The slots are then leaked.
        busy(|| self.lock().free.extend(slots));
    }

    /// Writes the checksums of the slot chunks, if no slot can change any more.
    pub(super) fn seal(&self) {
        let mut returned = self.lock();
        let all_back = returned.free.len() + returned.held.len() == returned.handed_out;
        if all_back && !returned.held.iter().any(|slot| slot.holds_something(HOLDS as u8)) {
            // Sealed slots must not be handed out again.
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
