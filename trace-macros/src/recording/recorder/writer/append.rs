//! The way of every record: it is begun, its values are written, it is committed.
//!
//! Begin and end are functions by themselves. Else each place that records would have a copy of them, and a program that does something
//! else between two events would wait for that to come from memory, which costs a whole Raft more than the calls do. Only a line of
//! `dprintf!`, which may stand in the midst of a loop, has its own copy of what it mostly takes: that all is as it was for the record
//! before ([`begin_here`]), the values, and the store that commits them ([`end_here`]). Locks share one more copy each for
//! [`try_acquire`] and [`try_release`].

use std::panic::Location;
use std::ptr::NonNull;

use peerscope_format::varint::{Sink as _, put_u64};
use peerscope_format::wire::{put_head, put_simulated, put_term};

use super::{Form, HEAD_ROOM, Packed, Writer, at_work, decoded, put_whose, rest, set_to_work};
use crate::clock;
use crate::recording::context::scope::Scope;
use crate::recording::context::task::{self, NOBODY, Task};
use crate::recording::recorder::reserved::Reserved;
use crate::recording::recorder::slots::{Pin, Written};
use crate::recording::recorder::{Recorder, protocol};

type Line = &'static Location<'static>;
/// Where the values of a record go, and the id of its line.
type Begun = (NonNull<u8>, u32);

/// Appends a record of `form` in the name of `scope` and the current task; `put` writes at most `max_len` bytes.
#[inline]
pub(crate) fn append(recorder: &Recorder, scope: &Scope, form: Form, max_len: usize, put: impl FnOnce(&mut Reserved)) {
    let Some((values, _)) = begin(recorder, scope, form.shape, max_len, None) else { return };
    let mut out = Reserved::at(values.as_ptr());
    put(&mut out);
    end(recorder, form, values, out.next());
}

/// As [`append`], in a loop of the program.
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

/// As [`append`], but `put` may find that it cannot write the record: `false`, and nothing is recorded nor counted as lost. To be
/// called from one place in a program.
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

/// As [`append_at`], for a record by which the task begins to hold something; the pin is to be taken away when it ends.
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

/// The fast path of [`append_hold`] for a lock. Returns the pin, and the values for [`try_release`]. If it returns `None`, it has
/// recorded nothing.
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
    let (values, _) = begin_as_before(recorder, scope, shape, size_of::<Packed>(), None)?;
    // SAFETY: as in `end`.
    let writer = unsafe { &mut *at_work() };
    debug_assert!(!writer.orphan, "an orphan returns its chunk after every record");
    // The padding is not committed, and the next record overwrites it.
    Reserved::at(values.as_ptr()).put_slice(&packed.word().to_le_bytes());
    writer.commit(values.as_ptr().wrapping_add(packed.len()));
    let result = pin(task, &Written { len: packed.len(), ..writer.written(shape, values) });
    rest();
    Some(result)
}

/// As [`append_at`], and has `pin` keep what is kept of the record.
#[inline]
pub(super) fn append_pinned(
    recorder: &Recorder,
    scope: &Scope,
    shape: u32,
    line: Line,
    max_len: usize,
    put: impl FnOnce(&mut Reserved),
    pin: impl FnOnce(&Task, &Written),
) {
    let Some(begun) = begin(recorder, scope, shape, max_len, Some(line)) else { return };
    let (values, out) = write(begun, put);
    // SAFETY: as in `end`.
    unsafe { &mut *at_work() }.commit(out);
    end_pinned(recorder, shape, values, pin);
}

/// Writes the values of a record that was begun, and its line: from where to where.
#[inline(always)]
fn write((values, line): Begun, put: impl FnOnce(&mut Reserved)) -> (NonNull<u8>, *mut u8) {
    let mut out = Reserved::at(values.as_ptr());
    put(&mut out);
    put_u64(&mut out, u64::from(line));
    (values, out.next())
}

/// Begins a record: where its values go, for which there is room, and the id of `line`. `None` if it is lost, which is counted.
/// From here on the thread's writer is at work, until the record ends or is given up.
#[inline(never)]
fn begin(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    begin_here(recorder, scope, shape, max_len, line)
}

#[inline(always)]
fn begin_here(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    match begin_as_before(recorder, scope, shape, max_len, line) {
        None => begin_anew(recorder, scope, shape, max_len, line),
        begun => begun,
    }
}

/// As [`begin`], if all is as it was for the record before: so it mostly is, and then nothing need be said before this one, nor
/// any function called. Otherwise does nothing.
#[inline(always)]
fn begin_as_before(
    recorder: &Recorder,
    scope: &Scope,
    shape: u32,
    max_len: usize,
    line: Option<Line>,
) -> Option<Begun> {
    let task = task::known()?;
    if clock::is_simulated() {
        return None;
    }
    let writer = set_to_work()?;
    // SAFETY: nobody else has it until it rests.
    let writer = unsafe { &mut *writer };
    let line = match line {
        None => Some(0),
        Some(line) => recorder.definitions.usual_location(line),
    };
    let is_as_before = writer.is_said
        && writer.scope == scope.number()
        && writer.task == task.id()
        && writer.term == scope.encoded_term()
        && writer.simulated == 0
        && writer.left.checked_sub(HEAD_ROOM).is_some_and(|room| room >= max_len);
    match line {
        Some(line) if is_as_before => Some((writer.put_head(recorder, Reserved::at(writer.next), shape), line)),
        _ => {
            rest();
            None
        }
    }
}

/// As [`begin`], whatever there is to be done and said before.
#[cold]
#[inline(never)]
fn begin_anew(recorder: &Recorder, scope: &Scope, shape: u32, max_len: usize, line: Option<Line>) -> Option<Begun> {
    // The program's own code, so before the writer is at work.
    let simulated = clock::now();
    task::with_current(|task| {
        let Some(writer) = set_to_work() else {
            recorder.file.lose(max_len as u64);
            return None;
        };
        // SAFETY: nobody else has it until it rests.
        let writer = unsafe { &mut *writer };
        let begun = writer.begin(recorder, (scope, task), shape, max_len, line, simulated);
        if begun.is_none() {
            rest();
        }
        begun
    })
}

/// Commits the record whose values stand between `values` and `out`.
#[inline(never)]
fn end(recorder: &Recorder, form: Form, values: NonNull<u8>, out: *mut u8) {
    end_here(recorder, form, values, out);
}

#[inline(always)]
fn end_here(recorder: &Recorder, form: Form, values: NonNull<u8>, out: *mut u8) {
    // SAFETY: the record was begun, so that the writer is at work for it, and nobody else has it until it rests.
    let writer = unsafe { &mut *at_work() };
    writer.commit(out);
    let is_noted = form.pinning.always() || task::known().is_none_or(|task| task.slot().waits());
    if is_noted || writer.orphan { end_noted(recorder, form, values) } else { rest() }
}

/// The rest of [`end`], for a record that changes what is kept of its task.
#[inline(never)]
fn end_noted(recorder: &Recorder, form: Form, values: NonNull<u8>) {
    end_pinned(recorder, form.shape, values, |task, record| {
        if form.pinning.always() || task.slot().waits() {
            task.slot().note(recorder, task.id(), form.pinning, record);
        }
    });
}

/// As [`end`], for a record by which the task begins to hold something.
#[inline(never)]
fn end_held(recorder: &Recorder, shape: u32, values: NonNull<u8>, out: *mut u8) -> Pin {
    // SAFETY: as in `end`.
    unsafe { &mut *at_work() }.commit(out);
    let mut pin = Pin::NONE;
    end_pinned(recorder, shape, values, |task, record| {
        if task.slot().waits() {
            task.slot().end_waits();
        }
        pin = task.slot().hold(recorder, task.id(), record);
    });
    pin
}

/// Has `pin` keep what is kept of the record that was just committed, and the writer rest.
#[inline(always)]
fn end_pinned(recorder: &Recorder, shape: u32, values: NonNull<u8>, pin: impl FnOnce(&Task, &Written)) {
    // SAFETY: as in `end`.
    let writer = unsafe { &mut *at_work() };
    task::with_current(|task| pin(task, &writer.written(shape, values)));
    if writer.orphan {
        writer.leave_at_once(recorder);
    }
    rest();
}

/// The record that was begun is none.
#[cfg(feature = "tracing")]
#[cold]
#[inline(never)]
fn give_up() {
    // SAFETY: as above.
    let writer = unsafe { &mut *at_work() };
    // What was said before it about all that follows does not stand there.
    (writer.is_said, writer.context, writer.simulated) = (false, super::NOT_SAID, u64::MAX);
    rest();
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
        if !self.is_said {
            // A context ends what was said of a task.
            let is_new = self.context != self.context_id || self.task == NOBODY;
            out = put_whose(out, is_new.then_some(self.context_id), self.task, (self.term != term, term));
            (self.is_said, self.context, self.term) = (true, self.context_id, term);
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

    /// Writes the head of a record: where its values go.
    #[inline(always)]
    fn put_head(&mut self, recorder: &Recorder, mut out: Reserved, shape: u32) -> NonNull<u8> {
        self.ticks = recorder.clock.ticks().max(self.last_ticks);
        put_head(&mut out, shape, self.ticks - self.last_ticks);
        // SAFETY: it leads into a mapping.
        unsafe { NonNull::new_unchecked(out.next()) }
    }

    /// Has readers see the record that was begun, and whose values end at `out`.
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

    /// Nobody will give the thread's chunk back later.
    #[cold]
    #[inline(never)]
    fn leave_at_once(&mut self, recorder: &Recorder) {
        if let Some(continued) = self.leave(&recorder.file) {
            recorder.give_back(continued);
        }
    }
}
