//! The hot path of recording an event: begin a record in the thread's chunk, write its values, and commit it.
//!
//! The begin and end steps are normally not inlined. A copy at every call site would cause instruction cache misses in
//! a program that does other work between events, and in a complete Raft those cost more than the calls do.
//!
//! There are two exceptions. A `dprintf!` line, which may be in a tight loop, inlines the common case: the check that
//! nothing has changed since the previous record ([`begin_here`]), the values, and the committing store ([`end_here`]).
//! All locks share one more copy each, in [`try_acquire`] and [`try_release`].

use std::panic::Location;
use std::ptr::NonNull;

use peerscope_format::varint::{Sink as _, put_u64};
use peerscope_format::wire::{put_head, put_simulated, put_term};

use super::{Form, HEAD_ROOM, Packed, Writer, busy_writer, decoded, mark_busy, mark_idle, put_owner};
use crate::clock;
use crate::recording::context::scope::Scope;
use crate::recording::context::task::{self, NO_TASK, Task};
use crate::recording::recorder::reserved::Reserved;
use crate::recording::recorder::slots::{Pin, Written};
use crate::recording::recorder::{Recorder, protocol};

type Line = &'static Location<'static>;
/// Where the values of a record go, and the id of its line.
type Begun = (NonNull<u8>, u32);

/// Appends a record of `form` for `scope` and the current task. `put` writes at most `max_len` bytes.
#[inline]
pub(crate) fn append(recorder: &Recorder, scope: &Scope, form: Form, max_len: usize, put: impl FnOnce(&mut Reserved)) {
    let Some((values, _)) = begin(recorder, scope, form.shape, max_len, None) else { return };
    let mut out = Reserved::at(values.as_ptr());
    put(&mut out);
    end(recorder, form, values, out.next());
}

/// As [`append`], with the common case inlined, for a call site that may be in a tight loop.
#[inline]
pub(crate) fn append_here(
    recorder: &Recorder,
    scope: &Scope,
    form: Form,
    max_len: usize,
    put: impl FnOnce(&mut Reserved),
) {
    let Some((values, _)) = begin_here(recorder, scope, form.shape, max_len, None) else { return };
    let mut out = Reserved::at(values.as_ptr());
    put(&mut out);
    end_here(recorder, form, values, out.next());
}

/// As [`append`], but `put` may fail by returning `false`. The event is then neither recorded nor counted as lost. The
/// function is inlined, so call it from only one place.
#[cfg(feature = "tracing")]
#[inline]
pub(crate) fn append_if(
    recorder: &Recorder,
    scope: &Scope,
    form: Form,
    max_len: usize,
    put: impl FnOnce(&mut Reserved) -> bool,
) -> bool {
    let Some((values, _)) = begin_here(recorder, scope, form.shape, max_len, None) else { return true };
    let mut out = Reserved::at(values.as_ptr());
    let is_written = put(&mut out);
    if is_written {
        end_here(recorder, form, values, out.next())
    } else {
        give_up()
    }
    is_written
}

/// As [`append`], with `line` as the record's last value.
#[inline]
pub(crate) fn append_at(
    recorder: &Recorder,
    scope: &Scope,
    form: Form,
    line: Line,
    max_len: usize,
    put: impl FnOnce(&mut Reserved),
) {
    let Some(begun) = begin(recorder, scope, form.shape, max_len, Some(line)) else { return };
    let (values, out) = write(begun, put);
    end(recorder, form, values, out);
}

/// As [`append_at`], for a record by which the task acquires something. The caller must remove the pin on release.
#[inline]
pub(crate) fn append_hold(
    recorder: &Recorder,
    scope: &Scope,
    shape: u32,
    line: Line,
    max_len: usize,
    put: impl FnOnce(&mut Reserved),
) -> Pin {
    let Some(begun) = begin(recorder, scope, shape, max_len, Some(line)) else { return Pin::NONE };
    let (values, out) = write(begun, put);
    end_held(recorder, shape, values, out)
}

/// The fast path of [`append_hold`] for a lock. Returns the pin, and the values for [`try_release`]. If it returns
/// `None`, it has recorded nothing.
#[inline(always)]
pub(crate) fn try_acquire(
    recorder: &Recorder,
    scope: &Scope,
    shape: u32,
    line: Line,
    (lock, seq): (u64, u64),
) -> Option<(Pin, Packed)> {
    let packed = Packed::new(lock, seq, recorder.definitions.usual_location(line)?)?;
    try_append(recorder, scope, shape, packed, |task, record| {
        (task.slot().hold_packed(recorder, task.id(), record, Some(packed)), packed)
    })
}

/// The fast path of [`append_at`] for a release. Returns whether it has recorded the event.
#[inline(always)]
pub(crate) fn try_release(recorder: &Recorder, scope: &Scope, shape: u32, packed: Packed) -> bool {
    try_append(recorder, scope, shape, packed, |_, _| ()).is_some()
}

/// Appends a record and calls `pin`, unless the record ends a wait or needs a control record or a new chunk.
#[inline(always)]
fn try_append<R>(
    recorder: &Recorder,
    scope: &Scope,
    shape: u32,
    packed: Packed,
    pin: impl FnOnce(&Task, &Written) -> R,
) -> Option<R> {
    let task = task::known().filter(|task| !task.slot().waits())?;
    let (values, _) = begin_fast(recorder, scope, shape, size_of::<Packed>(), None)?;
    // SAFETY: as in `end`.
    let writer = unsafe { &mut *busy_writer() };
    debug_assert!(!writer.orphan, "an orphan returns its chunk after every record");
    // The padding is not committed, and the next record overwrites it.
    Reserved::at(values.as_ptr()).put_slice(&packed.word().to_le_bytes());
    writer.commit(values.as_ptr().wrapping_add(packed.len()));
    let result = pin(task, &Written { len: packed.len(), ..writer.written(shape, values) });
    mark_idle();
    Some(result)
}

/// Appends a record with the values that `put` writes, followed by `line` if there is one. It then calls `pin` to store a copy.
pub(super) fn append_pinned(
    recorder: &Recorder,
    scope: &Scope,
    shape: u32,
    line: Option<Line>,
    max_len: usize,
    put: impl FnOnce(&mut Reserved),
    pin: impl FnOnce(&Task, &Written),
) {
    let Some((start, line_id)) = begin(recorder, scope, shape, max_len, line) else { return };
    let mut out = Reserved::at(start.as_ptr());
    put(&mut out);
    if line.is_some() {
        put_u64(&mut out, u64::from(line_id));
    }
    // SAFETY: as in `end`.
    unsafe { &mut *busy_writer() }.commit(out.next());
    end_pinned(recorder, shape, start, pin);
}

/// Writes the values and the source line of a record that was begun. Returns the start and the end of the written
/// bytes.
#[inline(always)]
fn write((values, line): Begun, put: impl FnOnce(&mut Reserved)) -> (NonNull<u8>, *mut u8) {
    let mut out = Reserved::at(values.as_ptr());
    put(&mut out);
    put_u64(&mut out, u64::from(line));
    (values, out.next())
}

/// Begins a record. Returns the address for its values, with enough space reserved, and the id of `line`. Returns
/// `None` if the event is lost, and counts it.
///
/// On success, the thread's writer is busy until the record is committed or abandoned.
#[inline(never)]
fn begin(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    begin_here(recorder, scope, shape, max_len, line)
}

#[inline(always)]
fn begin_here(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    match begin_fast(recorder, scope, shape, max_len, line) {
        None => begin_slow(recorder, scope, shape, max_len, line),
        begun => begun,
    }
}

/// The fast path of [`begin`], for the usual case that nothing has changed since the previous record. It needs no
/// control record and no function call. In any other case it does nothing and returns `None`.
#[inline(always)]
fn begin_fast(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    let task = task::known()?;
    if clock::is_simulated() {
        return None;
    }
    let writer = mark_busy()?;
    // SAFETY: the busy flag gives exclusive access until it is cleared.
    let writer = unsafe { &mut *writer };
    let line = match line {
        None => Some(0),
        Some(line) => recorder.definitions.usual_location(line),
    };
    let is_as_before = writer.is_owner_written
        && writer.scope == scope.number()
        && writer.task == task.id()
        && writer.term == scope.encoded_term()
        && writer.simulated == 0
        && writer.left.checked_sub(HEAD_ROOM).is_some_and(|room| room >= max_len);
    match line {
        Some(line) if is_as_before => Some((writer.put_head(recorder, Reserved::at(writer.next), shape), line)),
        _ => {
            mark_idle();
            None
        }
    }
}

/// The slow path of [`begin`], which can get a new chunk and write control records.
#[cold]
#[inline(never)]
fn begin_slow(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    // The simulated clock is user code, so call it before the writer is busy.
    let simulated = clock::now();
    task::with_current(|task| {
        let Some(writer) = mark_busy() else {
            recorder.file.lose(max_len as u64);
            return None;
        };
        // SAFETY: the busy flag gives exclusive access until it is cleared.
        let writer = unsafe { &mut *writer };
        let begun = writer.begin(recorder, (scope, task), shape, max_len, line, simulated);
        writer.has_open_panic = writer.has_open_panic && std::thread::panicking();
        // The fast path does not check whether the panic is over.
        writer.is_owner_written &= !writer.has_open_panic;
        if begun.is_none() {
            mark_idle();
        }
        begun
    })
}

/// Commits the record whose values lie between `values` and `out`.
#[inline(never)]
fn end(recorder: &Recorder, form: Form, values: NonNull<u8>, out: *mut u8) {
    end_here(recorder, form, values, out);
}

#[inline(always)]
fn end_here(recorder: &Recorder, form: Form, values: NonNull<u8>, out: *mut u8) {
    // SAFETY: beginning the record marked the writer as busy, which gives exclusive access until the flag is cleared.
    let writer = unsafe { &mut *busy_writer() };
    writer.commit(out);
    let is_noted = form.pinning.always() || task::known().is_none_or(|task| task.slot().waits());
    if is_noted || writer.orphan { end_noted(recorder, form, values) } else { mark_idle() }
}

/// The remainder of [`end`], for a record that changes its task's slot.
#[inline(never)]
fn end_noted(recorder: &Recorder, form: Form, values: NonNull<u8>) {
    end_pinned(recorder, form.shape, values, |task, record| {
        if form.pinning.always() || task.slot().waits() {
            task.slot().note(recorder, task.id(), form.pinning, record);
        }
    });
}

/// As [`end`], for a record by which the task acquires something.
#[inline(never)]
fn end_held(recorder: &Recorder, shape: u32, values: NonNull<u8>, out: *mut u8) -> Pin {
    // SAFETY: as in `end`.
    unsafe { &mut *busy_writer() }.commit(out);
    let mut pin = Pin::NONE;
    end_pinned(recorder, shape, values, |task, record| {
        if task.slot().waits() {
            task.slot().end_waits();
        }
        pin = task.slot().hold(recorder, task.id(), record);
    });
    pin
}

/// Calls `pin` with the record that was just committed, and releases the writer.
#[inline(always)]
fn end_pinned(recorder: &Recorder, shape: u32, values: NonNull<u8>, pin: impl FnOnce(&Task, &Written)) {
    // SAFETY: as in `end`.
    let writer = unsafe { &mut *busy_writer() };
    task::with_current(|task| pin(task, &writer.written(shape, values)));
    if writer.orphan {
        writer.leave_at_once(recorder);
    }
    mark_idle();
}

/// Abandons the record that was begun.
#[cfg(feature = "tracing")]
#[cold]
#[inline(never)]
fn give_up() {
    // SAFETY: as above.
    let writer = unsafe { &mut *busy_writer() };
    // The control records before it are discarded too, so they must be written again.
    (writer.is_owner_written, writer.context, writer.simulated) = (false, super::NO_CONTEXT, u64::MAX);
    mark_idle();
}

impl Writer {
    /// See [`begin`].
    #[inline(always)]
    fn begin(
        &mut self,
        recorder: &Recorder,
        (scope, task): (&Scope, &Task),
        shape: u32,
        max_len: usize,
        line: Option<Line>,
        simulated: u64,
    ) -> Option<Begun> {
        if !self.prepare(recorder, scope, task, max_len) {
            return None;
        }
        let line = match line.map(|line| self.line_id(recorder, line)) {
            None => 0,
            Some(Some(line)) => line,
            Some(None) => {
                recorder.file.lose(max_len as u64);
                return None;
            }
        };
        let (mut out, term) = (Reserved::at(self.next), scope.encoded_term());
        if !self.is_owner_written {
            // A context record also resets the current task.
            let is_new = self.context != self.context_id || self.task == NO_TASK;
            out = put_owner(out, is_new.then_some(self.context_id), self.task, (self.term != term, term));
            (self.is_owner_written, self.context, self.term) = (true, self.context_id, term);
        } else if self.term != term {
            put_term(&mut out, decoded(term));
            self.term = term;
        }
        if self.simulated != simulated {
            put_simulated(&mut out, simulated.checked_sub(1));
            self.simulated = simulated;
        }
        Some((self.put_head(recorder, out, shape), line))
    }

    /// Writes the header of a record, and returns the address for its values.
    #[inline(always)]
    fn put_head(&mut self, recorder: &Recorder, mut out: Reserved, shape: u32) -> NonNull<u8> {
        self.ticks = recorder.clock.ticks().max(self.last_ticks);
        put_head(&mut out, shape, self.ticks - self.last_ticks);
        // SAFETY: the pointer is into a mapping, so it is not null.
        unsafe { NonNull::new_unchecked(out.next()) }
    }

    /// Publishes the record that was begun, whose values end at `out`.
    #[inline(always)]
    fn commit(&mut self, out: *mut u8) {
        self.last_ticks = self.ticks;
        self.records = self.records.wrapping_add(1);
        self.left -= out as usize - self.next as usize;
        self.next = out;
        if let Some(chunk) = &self.chunk {
            protocol::publish(chunk.committed(), (out as usize - chunk.payload() as usize) as u32);
        }
    }

    /// The record that was just committed.
    #[inline(always)]
    fn written(&self, shape: u32, values: NonNull<u8>) -> Written {
        let shape_and_context = u64::from(shape) << 32 | u64::from(self.context_id);
        let (values, len) = (values.as_ptr().cast_const(), self.next as usize - values.as_ptr() as usize);
        Written { ticks: self.ticks, term: self.term, shape_and_context, values, len }
    }

    /// Returns the chunk to the pool now, because the thread may not keep it.
    #[cold]
    #[inline(never)]
    fn leave_at_once(&mut self, recorder: &Recorder) {
        if let Some(continued) = self.leave(&recorder.file) {
            recorder.give_back(continued);
        }
    }
}
