//! Preserves the names of channels, locks and other objects in a ring-buffer trace, which overwrites its oldest events.
//!
//! The event that declares an object is copied to a *pin*, a reusable cell of the file outside the ring. The copy is
//! kept while the object lives. After that, it is kept while the ring may still have events that mention the object but
//! not its declaration. Because pins are reused, a program that creates a channel for each request leaves a trace that
//! is hardly larger than its ring.
//!
//! Each incarnation of a peer is kept in the same way, with one pin for each part of its state.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use peerscope_format::varint::{Cursor, put_u64};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::slot::{LONG_PIN, OWN_TASK, PIN_HEAD, SHORT_PIN, pins, state_pin};

use super::{Slot, Written};
use crate::recording::context::task::NO_TASK;
use crate::recording::recorder::{Recorder, protocol};
use crate::recording::urgency::Urgency;

/// Marks the id of a peer's context in the key of its restored term. That has a pin of its own, which later terms do not
/// replace, because it tells a restart from a new run.
const RESTORED_TERM: u64 = 1 << 32;

/// The pinned object declarations of a ring-buffer trace.
pub(in crate::recording::recorder) struct Objects {
    pub(in crate::recording::recorder) pinned: Mutex<Pinned>,
    /// The remaining budget, in bytes, for declarations of objects whose lifetime is unknown.
    left: AtomicU64,
    /// The same for violated invariants, and for other failures. A flood of the former must not displace a panic.
    left_for_violations: AtomicU64,
    left_for_failures: AtomicU64,
}

#[derive(Default)]
pub(in crate::recording::recorder) struct Pinned {
    /// The time and pin of each live object's declaration, by event kind and object id. The id of a peer is that
    /// of its context.
    known: HashMap<(Kind, u64), (u64, Place)>,
    /// The pins of dropped objects, with the time of the drop.
    gone: VecDeque<(u64, Place)>,
    free: Vec<Place>,
    free_long: Vec<Place>,
    /// Reused, so that an event does not allocate.
    buffer: Vec<u8>,
}

/// A pin in a slot that belongs to no task.
struct Place {
    slot: Slot,
    at: usize,
    size: usize,
}

impl Objects {
    /// The maximum size of the values in a pin, in bytes. The task id before them takes up to 10 more.
    pub(in crate::recording::recorder) const ROOM: usize = LONG_PIN - PIN_HEAD - 10;

    /// Creates the state for a ring of `bytes` bytes.
    pub(in crate::recording::recorder) fn of_ring(bytes: u64) -> Self {
        Objects {
            pinned: Mutex::default(),
            left: AtomicU64::new(bytes / 4),
            left_for_violations: AtomicU64::new(64 << 10),
            left_for_failures: AtomicU64::new(256 << 10),
        }
    }

    /// Tries to take `bytes` from the budget for declarations that are kept forever.
    pub(in crate::recording::recorder) fn may_stay(&self, bytes: usize) -> bool {
        take(&self.left, bytes)
    }

    /// Whether this thread is recording a failure of `bytes`, and the budget for failures still has room for it.
    pub(in crate::recording::recorder) fn may_keep_failure(&self, bytes: usize) -> bool {
        match Urgency::current() {
            Urgency::Violation => take(&self.left_for_violations, bytes),
            Urgency::Failure => take(&self.left_for_failures, bytes),
            Urgency::Ordinary | Urgency::Role | Urgency::Exit => false,
        }
    }

    pub(in crate::recording::recorder) fn lock(&self) -> MutexGuard<'_, Pinned> {
        self.pinned.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Pins the record that introduces an object; its first value is the object's id.
    pub(in crate::recording::recorder) fn keep(&self, recorder: &Recorder, kind: Kind, task: u64, record: &Written) {
        // SAFETY: the values were written just now, by this thread.
        let values = unsafe { std::slice::from_raw_parts(record.values, record.len) };
        let Ok(id) = Cursor::new(values).u64() else { return };
        let task = if task == NO_TASK { 0 } else { task };
        self.lock().pin(recorder, (kind, id), task, record);
    }

    /// Pins a record that changes the state of a peer, in place of the previous one about that part of the state.
    pub(in crate::recording::recorder) fn keep_state(
        &self,
        recorder: &Recorder,
        kind: Kind,
        is_restored: bool,
        record: &Written,
    ) {
        let Some(part) = state_pin(kind) else { return };
        let context = record.shape_and_context as u32;
        let is_restored_term = is_restored && part == Kind::TermChange;
        let key = (part, u64::from(context) | if is_restored_term { RESTORED_TERM } else { 0 });
        let mut pinned = self.lock();
        // Another thread of the peer may have pinned a later record already.
        if pinned.known.get(&key).is_some_and(|(ticks, _)| *ticks > record.ticks) {
            return;
        }
        // This comes first: if the new record does not fit, the state must be unknown, and not stale.
        if let Some((_, place)) = pinned.known.remove(&key) {
            pinned.free_pin(place);
        }
        // Without a task, because one that has long ended would seem to be alive.
        pinned.pin(recorder, key, 0, record);
    }

    /// Notes that an object was dropped, so that its pin can eventually be reused.
    pub(in crate::recording::recorder) fn forget(&self, recorder: &Recorder, kind: Kind, id: u64) {
        let mut pinned = self.lock();
        let restored_term = (kind == Kind::TermChange).then_some(id | RESTORED_TERM);
        for id in restored_term.into_iter().chain([id]) {
            let Some((since, place)) = pinned.known.remove(&(kind, id)) else { continue };
            if recorder.file.may_be_in_older_chunk(since) {
                pinned.gone.push_back((recorder.clock.ticks(), place));
            } else {
                pinned.free_pin(place);
            }
        }
    }
}

/// Tries to take `bytes` from `budget`.
fn take(budget: &AtomicU64, bytes: usize) -> bool {
    budget.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(bytes as u64)).is_ok()
}

impl Pinned {
    /// Copies `record` to a free pin, if it fits in one.
    fn pin(&mut self, recorder: &Recorder, key: (Kind, u64), task: u64, record: &Written) {
        if record.len > Objects::ROOM {
            return;
        }
        let mut bytes = std::mem::take(&mut self.buffer);
        bytes.clear();
        // Store the task with the values: the slot has no task, and the creator may end before the object does.
        put_u64(&mut bytes, task);
        // SAFETY: the values were written just now, by this thread.
        bytes.extend_from_slice(unsafe { std::slice::from_raw_parts(record.values, record.len) });
        let shape_and_context = record.shape_and_context | u64::from(OWN_TASK) << 32;
        let own = Written { shape_and_context, values: bytes.as_ptr(), len: bytes.len(), ..*record };
        self.forget_until(recorder.file.overwritten_until());
        if let Some(place) = self.take(recorder, bytes.len())
            && place.slot.pin(place.at, place.size, &own)
        {
            self.known.insert(key, (record.ticks, place));
        }
        self.buffer = bytes;
    }

    /// Frees the pins of objects that were dropped by time `until`. No remaining event mentions them.
    fn forget_until(&mut self, until: u64) {
        while let Some((_, place)) = self.gone.pop_front_if(|(since, _)| *since <= until) {
            self.free_pin(place);
        }
    }

    fn free_pin(&mut self, place: Place) {
        protocol::empty(place.slot.u64_at(place.at));
        self.free_again(place);
    }

    fn free_again(&mut self, place: Place) {
        if place.size == LONG_PIN { self.free_long.push(place) } else { self.free.push(place) }
    }

    /// Takes a free pin with space for `len` bytes of values.
    fn take(&mut self, recorder: &Recorder, len: usize) -> Option<Place> {
        let is_short = len <= SHORT_PIN - PIN_HEAD;
        if self.free_long.is_empty() && (!is_short || self.free.is_empty()) {
            let slot = recorder.slots.take(recorder)?.0;
            pins().for_each(|(at, size)| self.free_again(Place { slot: Slot(slot), at, size }));
        }
        self.free.pop_if(|_| is_short).or_else(|| self.free_long.pop())
    }
}
