//! The thread-local writer, through which a thread appends records to its own chunk of the trace file without a lock.
//!
//! The writer keeps the write position. It also remembers the context, task and term of the previous record, so that it
//! writes a *control record* only when one of them changes. When a thread exits, its partly filled chunk goes to a
//! pool, where the next new thread continues it.
//!
//! # Memory ordering
//! A chunk has one writer at a time. `Writer::commit` runs after a record's bytes are stored, and publishes the
//! `committed` length (see [`protocol`]). A reader that loads the length with *acquire* sees only whole records.
//!
//! A returned chunk is handed over under the pool's lock, so its next owner sees all of it.
//!
//! Each id in a record was obtained under the definitions lock, after its definition had been published. A reader that
//! reads the records first and the definitions afterwards therefore finds every definition. Nothing else is shared.

mod append;
mod introduce;
mod packed;

use std::cell::UnsafeCell;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering, compiler_fence};

use peerscope_format::value::Term;
use peerscope_format::wire::{ChunkRole, put_context, put_task, put_term};

#[cfg(feature = "tracing")]
pub(crate) use self::append::append_if;
pub(crate) use self::append::{append, append_at, append_here, append_hold, try_acquire, try_release};
pub(crate) use self::introduce::{append_kept, introduce};
pub(crate) use self::packed::Packed;
use super::file::{Chunk, TraceFile};
use super::growing::Contents;
use super::reserved::Reserved;
use super::slots::{Slot, keep_slot};
use super::{Recorder, is_own, is_recording, started};
use crate::recording::context::scope::{self, Scope};
use crate::recording::context::task::{self, NO_TASK, Task};
use crate::recording::site::Pinning;
use crate::recording::urgency::Urgency;

/// The maximum size of a record without its arguments: control records, shape id, time and source line.
const HEAD_ROOM: usize = 64;
/// The context id that means that the chunk has no context record from this thread yet.
const NO_CONTEXT: u32 = u32::MAX;
/// A returned chunk with less free space than this is sealed instead of reused.
const WORTH_KEEPING: usize = 2048;
/// The size of the thread's own cache of source lines, for those that the shared table does not find at once. A
/// collision costs another lookup, possibly under the lock.
const LINES: usize = 16;

/// A partly filled chunk that an exiting thread has left for another to continue.
#[derive(Debug)]
pub(crate) struct Continued {
    chunk: Chunk,
    contents: Contents,
    simulated: u64,
    /// The exiting thread's empty slot. Handing both over together takes one lock instead of two.
    slot: Option<Slot>,
}

struct Writer {
    chunk: Option<Chunk>,
    /// Whether the thread has ever had a chunk.
    has_begun: bool,
    /// Whether the chunk must be returned after each record: the thread is being torn down, so that no destructor will
    /// return it later, or the chunk is only for urgent events.
    orphan: bool,
    /// Whether the thread has panicked, and has since recorded events only while it was unwinding.
    has_open_panic: bool,
    /// The next byte and the number of bytes left in the chunk.
    next: *mut u8,
    left: usize,
    /// The ticks of the chunk's last record; no record of this thread may be earlier.
    last_ticks: u64,
    /// The ticks of the record in progress.
    ticks: u64,
    /// Records in the chunk.
    records: u32,
    /// Whether the chunk's latest control records already name the context and task of the next record.
    is_owner_written: bool,
    /// The context and the term that they name.
    context: u32,
    term: u64,
    /// The simulated time in ns plus one, or 0 if there is none.
    simulated: u64,
    /// The scope and task for which `context_id` was looked up.
    scope: u64,
    task: u64,
    context_id: u32,
    lines: [(*const Location<'static>, u32); LINES],
}

/// A thread's writer, with a flag that guards it against re-entry.
struct Guarded {
    busy: AtomicBool,
    writer: UnsafeCell<Writer>,
}

thread_local! {
    // This has no destructor, so it stays usable while the thread is being torn down.
    static WRITER: Guarded = const {
        Guarded {
            busy: AtomicBool::new(false),
            writer: UnsafeCell::new(Writer {
            chunk: None,
            has_begun: false,
            orphan: false,
            has_open_panic: false,
            next: std::ptr::null_mut(),
            left: 0,
            last_ticks: 0,
            ticks: 0,
            records: 0,
            is_owner_written: false,
            context: NO_CONTEXT,
            term: 0,
            simulated: 0,
            scope: u64::MAX,
            task: 0,
            context_id: 0,
            lines: [(std::ptr::null(), 0); LINES],
            }),
        }
    };
}

/// Called when the thread is torn down. Returns its chunk and slots, so that other threads can use them.
pub(crate) fn thread_ends() {
    let Some(recorder) = started().filter(|_| with_writer(|writer| writer.has_begun).unwrap_or(false)) else { return };
    if task::ends_unseen() {
        crate::recording::lifecycle::end_untracked(with_writer(|writer| writer.has_open_panic).unwrap_or(false));
    }
    recorder.slots.take_back();
    let slot = task::leave();
    let left = with_writer(|writer| writer.leave(&recorder.file)).flatten();
    match left {
        Some(continued) => _ = busy(|| recorder.give_back(Continued { slot, ..continued })),
        None => recorder.slots.free(slot),
    }
}

/// Notes that the thread begins to panic. Its records take the slow path until one shows that the panic was caught.
pub(super) fn thread_panics() {
    with_writer(|writer| (writer.has_open_panic, writer.is_owner_written) = (true, false));
}

/// Runs `run` with the thread's writer. Returns `None` if the writer is already in use.
#[inline(always)]
fn with_writer<R>(run: impl FnOnce(&mut Writer) -> R) -> Option<R> {
    // SAFETY: the busy flag gives exclusive access until it is cleared. If `run` unwinds, the flag is never cleared, so
    // no code sees the state that it left.
    let result = run(unsafe { &mut *mark_busy()? });
    mark_idle();
    Some(result)
}

#[inline(always)]
fn guarded() -> &'static Guarded {
    // The closure only takes the address, so that the compiler can optimize the call to `with` away.
    let guarded = WRITER.with(std::ptr::from_ref);
    // SAFETY: the value belongs to this thread, is never passed to another, and has no destructor, so it lives as long
    // as the thread.
    unsafe { &*guarded }
}

/// Marks the thread's writer as busy until [`mark_idle`] is called, and returns it.
///
/// Returns `None` if it is already busy. Only an event from an allocator or a signal handler can cause that, because
/// the user's `Display` and `Debug` have already run (see `crate::recording::arg`).
#[inline(always)]
fn mark_busy() -> Option<*mut Writer> {
    let guarded = guarded();
    if guarded.busy.load(Ordering::Relaxed) {
        return None;
    }
    guarded.busy.store(true, Ordering::Relaxed);
    // A signal handler on this thread must see the flag set while the writer is in use. This fence emits no
    // instruction.
    compiler_fence(Ordering::SeqCst);
    Some(guarded.writer.get())
}

/// Returns the thread's writer to a caller that has already marked it as busy.
#[inline(always)]
fn busy_writer() -> *mut Writer {
    guarded().writer.get()
}

/// Marks the thread's writer as no longer busy.
#[inline(always)]
fn mark_idle() {
    compiler_fence(Ordering::SeqCst);
    guarded().busy.store(false, Ordering::Relaxed);
}

/// Runs `run`, which acquires one of the recorder's locks, with the writer marked as busy. An event from an allocator
/// or a signal handler on this thread then cannot deadlock on that lock. Returns `None` if the writer is already busy.
pub(crate) fn busy<R>(run: impl FnOnce() -> R) -> Option<R> {
    with_writer(|_| run())
}

/// Whether the thread's writer is in use.
#[cfg(unix)]
pub(super) fn is_busy() -> bool {
    WRITER.with(|writer| writer.busy.load(Ordering::Relaxed))
}

/// In a forked child, forgets the current chunk, which belongs to the parent.
#[cfg(unix)]
pub(super) fn leave_to_parent() {
    with_writer(|writer| (writer.chunk, writer.left) = (None, 0));
}

/// Describes a record to append: its shape id, and its effect on the task's slot.
#[derive(Clone, Copy)]
pub(crate) struct Form {
    pub(crate) shape: u32,
    pub(crate) pinning: Pinning,
}

impl Writer {
    /// Ensures that the chunk has space and that the context id is known. If that fails, counts the event as lost.
    #[inline(always)]
    fn prepare(&mut self, recorder: &Recorder, scope: &Scope, task: &Task, max_len: usize) -> bool {
        if self.left < max_len.saturating_add(HEAD_ROOM) && !self.refill(recorder, max_len) {
            return false;
        }
        (self.scope == scope.number() && self.task == task.id()) || self.look_up(recorder, scope, task, max_len)
    }

    /// The id of a source line.
    #[inline(always)]
    fn line_id(&mut self, recorder: &Recorder, line: &'static Location<'static>) -> Option<u32> {
        // Try the shared table first, because it is already in the CPU cache when a new thread needs it.
        recorder.definitions.usual_location(line).or_else(|| self.other_line_id(recorder, line))
    }

    #[cold]
    #[inline(never)]
    fn other_line_id(&mut self, recorder: &Recorder, line: &'static Location<'static>) -> Option<u32> {
        let key = std::ptr::from_ref(line);
        let place = (key as usize >> 3) % LINES;
        if self.lines[place].0 != key {
            self.lines[place] = (key, recorder.definitions.location(&recorder.target(), line)?);
        }
        Some(self.lines[place].1)
    }

    /// Gets a chunk with space for `max_len` bytes of values. Counts the event as lost if there is none.
    #[cold]
    #[inline(never)]
    fn refill(&mut self, recorder: &Recorder, max_len: usize) -> bool {
        // An operation that began before a fork checked for the recorder in the parent, so check again.
        if !is_own() && !is_recording() {
            return false;
        }
        if max_len > Chunk::ROOM - HEAD_ROOM {
            recorder.file.lose(max_len as u64);
            return false;
        }
        if self.chunk.is_none() && recorder.file.is_full() {
            recorder.file.lose(max_len as u64);
            return false;
        }
        let floor = self.last_ticks;
        if let Some(full) = self.chunk.take() {
            recorder.file.close_chunk(full, self.contents());
        }
        self.left = 0;
        let continued = recorder.pool().take(max_len + HEAD_ROOM);
        let continued = continued.or_else(|| {
            let pair = recorder.clock.pair();
            let chunk = recorder.file.take_chunk(ChunkRole::Events, pair)?;
            let contents = Contents { len: 0, records: 0, last_ticks: pair.0 };
            Some(Continued { chunk, contents, simulated: 0, slot: None })
        });
        let Some(Continued { chunk, contents, simulated, slot }) = continued else {
            recorder.file.lose(max_len as u64);
            return false;
        };
        if let Some(slot) = slot.filter(|slot| !keep_slot(slot)) {
            recorder.slots.lock().free.push(slot);
        }
        self.next = chunk.payload().wrapping_add(contents.len);
        self.left = Chunk::ROOM - contents.len;
        self.orphan = !scope::has_exit_hook() || chunk.urgency != Urgency::Ordinary;
        self.chunk = Some(chunk);
        // Only timestamps order a task's records across chunks, so the clock must advance here.
        recorder.clock.ticks_after(floor);
        (self.records, self.last_ticks) = (contents.records, contents.last_ticks);
        (self.is_owner_written, self.context, self.term, self.simulated) = (false, NO_CONTEXT, 0, simulated);
        self.has_begun = true;
        true
    }

    #[cold]
    #[inline(never)]
    fn look_up(&mut self, recorder: &Recorder, scope: &Scope, task: &Task, max_len: usize) -> bool {
        match scope.context_id(|context| recorder.definitions.context(&recorder.target(), context)) {
            Some(id) => {
                (self.scope, self.task, self.context_id) = (scope.number(), task.id(), id);
                self.is_owner_written = false;
                true
            }
            None => {
                recorder.file.lose(max_len as u64);
                false
            }
        }
    }

    fn leave(&mut self, file: &TraceFile) -> Option<Continued> {
        let (chunk, contents) = (self.chunk.take()?, self.contents());
        self.left = 0;
        if Chunk::ROOM - contents.len < WORTH_KEEPING {
            file.close_chunk(chunk, contents);
            return None;
        }
        Some(Continued { chunk, contents, simulated: self.simulated, slot: None })
    }

    fn contents(&self) -> Contents {
        Contents { len: Chunk::ROOM - self.left, records: self.records, last_ticks: self.last_ticks }
    }
}

/// Writes the control records that attribute the following records to a task, and to a context and a term if those have
/// changed.
#[inline(never)]
fn put_owner(mut out: Reserved, context: Option<u32>, task: u64, (is_new, term): (bool, u64)) -> Reserved {
    match context {
        Some(id) => put_context(&mut out, id, decoded(term)),
        None if is_new => put_term(&mut out, decoded(term)),
        None => {}
    }
    if task != NO_TASK {
        put_task(&mut out, task);
    }
    out
}

fn decoded(term: u64) -> Option<Term> {
    term.checked_sub(1).map(Term)
}

/// Partly filled chunks that exited threads have returned.
#[derive(Debug, Default)]
pub(crate) struct Pool(Vec<Continued>);

impl Pool {
    pub(super) fn push(&mut self, continued: Continued) {
        self.0.push(continued);
    }

    /// Seals the chunks that no thread has continued, and returns the slots that were left with them.
    pub(super) fn seal(&mut self) -> Vec<Slot> {
        let seal = |Continued { chunk, contents, slot, .. }| {
            chunk.seal(contents.len);
            slot
        };
        self.0.drain(..).filter_map(seal).collect()
    }

    /// In a forked child, discards the parent's chunks, and returns the slots that were left with them.
    #[cfg(unix)]
    pub(super) fn forget(&mut self) -> Vec<Slot> {
        self.0.drain(..).filter_map(|continued| continued.slot).collect()
    }

    fn take(&mut self, room: usize) -> Option<Continued> {
        let has_room = |continued: &Continued| Chunk::ROOM - continued.contents.len >= room;
        let is_allowed = |continued: &Continued| continued.chunk.urgency <= Urgency::current();
        let place = self.0.iter().rposition(|continued| has_room(continued) && is_allowed(continued))?;
        Some(self.0.swap_remove(place))
    }
}

// The commit protocol needs a lock-free 32-bit store.
const _: () = assert!(cfg!(target_has_atomic = "32") && size_of::<AtomicU32>() == 4);
