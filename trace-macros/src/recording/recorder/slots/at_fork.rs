//! Copies the record of which tasks hold which locks from a parent process into the trace of its forked child.
//!
//! The child inherits every lock in its current state, but only the thread that forked. It hangs if it tries to acquire
//! a lock that another thread held. The child's trace therefore begins with those acquisitions, so that the analyzer
//! can name the holder.

use std::io;
use std::sync::atomic::Ordering;

use peerscope_format::value::Term;
use peerscope_format::varint::Sink as _;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::slot::{LONG_PIN, OWN_TASK, PIN_HEAD, SLOT, own_task, pins, slot_offset};
use peerscope_format::wire::{ChunkRole, put_context, put_head, put_task};

use super::{Returned, Slot, Slots, Written};
use crate::recording::recorder::file::Chunk;
use crate::recording::recorder::growing::Contents;
use crate::recording::recorder::{Recorder, protocol};

/// The maximum number of records to copy to a child. A program may have a million tasks.
const MOST: usize = 4096;

/// A record that was pinned when the process forked.
pub(super) struct Remembered {
    /// The slot's index. `at` and `size` are the pin's offset in the slot and its size.
    slot: usize,
    at: usize,
    size: usize,
    ticks: u64,
    term: u64,
    shape: u32,
    context: u32,
    task: u64,
    len: usize,
    values: [u8; LONG_PIN - PIN_HEAD],
}

impl Slot {
    fn remember(&self, slot: usize, (at, size): (usize, usize)) -> Option<Remembered> {
        let word = |number: usize| self.u64_at(at + 8 * number).load(Ordering::Relaxed);
        protocol::look(self.u64_at(at), |state| {
            let (ids, len) = (word(3), usize::from(state as u8).min(size - PIN_HEAD));
            let mut values = [0; LONG_PIN - PIN_HEAD];
            for (number, bytes) in values[..len.next_multiple_of(8)].chunks_mut(8).enumerate() {
                bytes.copy_from_slice(&word(PIN_HEAD / 8 + number).to_ne_bytes());
            }
            let (shape, context) = ((ids >> 32) as u32, ids as u32);
            let task = self.u64_at(slot_offset::TASK).load(Ordering::Relaxed);
            Remembered { slot, at, size, ticks: word(1), term: word(2), shape, context, task, len, values }
        })
    }
}

impl Remembered {
    fn written(&self) -> Written {
        let Remembered { ticks, term, context, shape, len, .. } = *self;
        let shape_and_context = u64::from(shape) << 32 | u64::from(context);
        Written { ticks, term, shape_and_context, values: self.values.as_ptr(), len }
    }
}

impl Returned {
    fn slot(&self, number: usize) -> Slot {
        let chunk = &self.chunks[number / Slots::A_CHUNK];
        Slot(chunk.payload().wrapping_add(number % Slots::A_CHUNK * SLOT))
    }

    /// Takes a snapshot of the slots before a fork, because the parent's threads will continue to change the shared
    /// file.
    pub(in crate::recording::recorder) fn remember(&mut self) {
        let mut kept = std::mem::take(&mut self.at_fork);
        kept.clear();
        let slots = (0..self.handed_out).map(|number| (number, self.slot(number)));
        kept.extend(
            slots.flat_map(|(number, slot)| pins().filter_map(move |pin| slot.remember(number, pin))).take(MOST),
        );
        self.at_fork = kept;
    }
}

impl Slots {
    /// In a forked child, recreates the slots in its new file and maps them at their old addresses. It also writes
    /// events for the tasks that had started and the locks that they held.
    pub(in crate::recording::recorder) fn write_again(&self, recorder: &Recorder) -> io::Result<()> {
        let returned = &mut *self.lock();
        let take = |role| recorder.file.take_chunk(role, recorder.clock.pair()).ok_or(io::ErrorKind::StorageFull);
        let mut left = returned.handed_out;
        for old in &returned.chunks {
            let new = take(ChunkRole::Tasks)?;
            let own = left.min(Self::A_CHUNK);
            left -= own;
            protocol::publish(new.committed(), (own * SLOT) as u32);
            recorder.file.remap_chunk(old, &new)?;
        }
        let mut kept = std::mem::take(&mut returned.at_fork);
        for pin in &kept {
            let slot = returned.slot(pin.slot);
            protocol::own(slot.u64_at(slot_offset::TASK), pin.task);
            slot.pin(pin.at, pin.size, &pin.written());
        }
        // Omit waits, because the waiting threads do not exist here, and requests, because the parent handles them.
        let kinds = [Kind::TaskBegin, Kind::TaskEnd, Kind::LockAcquire, Kind::LockUpgrade, Kind::LockDowngrade];
        let is_copied = |kind: Kind| kind.introduces() || kinds.contains(&kind);
        kept.retain(|pin| recorder.definitions.kind(pin.shape & !OWN_TASK).is_some_and(is_copied));
        kept.sort_by_key(|pin| pin.ticks);
        kept.chunks(Chunk::ROOM / (2 * LONG_PIN)).try_for_each(|some| {
            // Base the chunk on the start of the trace, where both clocks are known.
            let chunk = recorder.file.take_chunk(ChunkRole::Events, (0, 0)).ok_or(io::ErrorKind::StorageFull)?;
            let (bytes, contents) = records(some);
            // SAFETY: this few records always fit in a chunk, and no other thread has this chunk.
            unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), chunk.payload(), contents.len) };
            protocol::publish(chunk.committed(), contents.len as u32);
            recorder.file.close_chunk(chunk, contents);
            Ok(())
        })
    }
}

/// Encodes the remembered pins as the records of an event chunk.
fn records(kept: &[Remembered]) -> (Vec<u8>, Contents) {
    let (mut bytes, mut last_ticks) = (Vec::new(), 0);
    for pin in kept {
        let values = &pin.values[..pin.len];
        let (task, values) =
            if pin.shape & OWN_TASK == 0 { (pin.task, values) } else { own_task(values).unwrap_or((0, values)) };
        put_context(&mut bytes, pin.context, pin.term.checked_sub(1).map(Term));
        if task != 0 {
            put_task(&mut bytes, task);
        }
        put_head(&mut bytes, pin.shape & !OWN_TASK, pin.ticks - last_ticks);
        bytes.put_slice(values);
        last_ticks = pin.ticks;
    }
    let contents = Contents { len: bytes.len(), records: kept.len() as u32, last_ticks };
    (bytes, contents)
}
