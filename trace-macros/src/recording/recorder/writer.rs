//! Each thread's own writer: where its next record goes, and in whose name.
//!
//! # Memory ordering
//! A chunk has one writer at a time. `Writer::commit` stores a record's bytes and then publishes `committed`
//! ([`protocol`]): whoever loads that with *acquire* sees whole records only. A chunk that a thread gives back is passed on
//! under the pool's lock, so that the next owner sees all of it. An id that a record refers to was looked up under the
//! lock of the definitions, where its definition was published before: who reads records first and definitions
//! then finds it. Nothing else is shared.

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
pub(crate) use self::introduce::introduce;
pub(crate) use self::packed::Packed;
use super::file::{Chunk, TraceFile};
use super::growing::Contents;
use super::reserved::Reserved;
use super::slots::{Slot, keep_slot};
use super::{Recorder, is_own, is_recording, started};
use crate::recording::context::scope::{self, Scope};
use crate::recording::context::task::{self, NOBODY, Task};
use crate::recording::site::Pinning;

/// The most bytes that a record takes beside its arguments: control record, shape, time, source line.
const HEAD_ROOM: usize = 64;
/// In the place of a context.
const NOT_SAID: u32 = u32::MAX;
/// A chunk that is given back with less room than this is sealed instead.
const WORTH_KEEPING: usize = 2048;
/// Source lines that a thread remembers, of those for which there is no place where all threads find them; a collision costs a
/// look-up under the lock.
const LINES: usize = 16;

/// A chunk that its thread has left, to be continued by another.
#[derive(Debug)]
pub(crate) struct Continued {
    chunk: Chunk,
    contents: Contents,
    simulated: u64,
    /// The thread's slot, in which nothing stands: who gets both at once takes one lock, and not two.
    slot: Option<Slot>,
}

struct Writer {
    chunk: Option<Chunk>,
    /// The thread has had a chunk.
    has_begun: bool,
    /// The thread is being torn down and nobody will give its chunk back later.
    orphan: bool,
    /// The next byte and the number of bytes left in the chunk.
    next: *mut u8,
    left: usize,
    /// The ticks of the chunk's last record; no record of this thread may be earlier.
    last_ticks: u64,
    /// Those of the record that was begun.
    ticks: u64,
    /// Records in the chunk.
    records: u32,
    /// The chunk's last control records say whose the next record is.
    is_said: bool,
    /// Which context they named, and which term.
    context: u32,
    term: u64,
    /// The simulated time in ns, plus one; 0 = none.
    simulated: u64,
    /// The scope and task for which `context_id` was looked up.
    scope: u64,
    task: u64,
    context_id: u32,
    lines: [(*const Location<'static>, u32); LINES],
}

/// A thread's writer, and whether it is at work.
struct Guarded {
    busy: AtomicBool,
    writer: UnsafeCell<Writer>,
}

thread_local! {
    // No destructor, so that it can be used until the thread's very last moment.
    static WRITER: Guarded = const {
        Guarded {
            busy: AtomicBool::new(false),
            writer: UnsafeCell::new(Writer {
            chunk: None,
            has_begun: false,
            orphan: false,
            next: std::ptr::null_mut(),
            left: 0,
            last_ticks: 0,
            ticks: 0,
            records: 0,
            is_said: false,
            context: NOT_SAID,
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

/// The thread is being torn down: others may have what it has of the file.
pub(crate) fn thread_ends() {
    let Some(recorder) = started().filter(|_| with_writer(|writer| writer.has_begun).unwrap_or(false)) else { return };
    if task::ends_unseen() {
        crate::recording::lifecycle::end_untracked();
    }
    recorder.slots.take_back();
    let slot = task::leave();
    let left = with_writer(|writer| writer.leave(&recorder.file)).flatten();
    match left {
        Some(continued) => _ = busy(|| recorder.give_back(Continued { slot, ..continued })),
        None => recorder.slots.free(slot),
    }
}

/// Runs `run` with the thread's writer, if that rests.
#[inline(always)]
fn with_writer<R>(run: impl FnOnce(&mut Writer) -> R) -> Option<R> {
    // SAFETY: nobody else has it until it rests; should `run` unwind, it never does, and nobody sees what was left behind.
    let result = run(unsafe { &mut *set_to_work()? });
    rest();
    Some(result)
}

#[inline(always)]
fn guarded() -> &'static Guarded {
    // Only the address is asked for within `with`, which the compiler then reduces to the address itself.
    let guarded = WRITER.with(std::ptr::from_ref);
    // SAFETY: the value is this thread's own, which nothing hands to another one, and has no destructor: it lives as long as the
    // thread.
    unsafe { &*guarded }
}

/// The thread's writer, which is at work from here on until it [`rest`]s; `None` if it is at work already, which takes an event
/// from within an allocator or a signal handler (the user's Display and Debug have been run by then, see `crate::recording::arg`).
#[inline(always)]
fn set_to_work() -> Option<*mut Writer> {
    let guarded = guarded();
    if guarded.busy.load(Ordering::Relaxed) {
        return None;
    }
    guarded.busy.store(true, Ordering::Relaxed);
    // A signal handler on this thread must find the writer busy as long as it is; to the processor this is nothing.
    compiler_fence(Ordering::SeqCst);
    Some(guarded.writer.get())
}

/// The thread's writer, for whoever has set it to work.
#[inline(always)]
fn at_work() -> *mut Writer {
    guarded().writer.get()
}

/// The thread's writer has done its work.
#[inline(always)]
fn rest() {
    compiler_fence(Ordering::SeqCst);
    guarded().busy.store(false, Ordering::Relaxed);
}

/// Runs `run` under one of the recorder's locks: what an allocator or a signal handler says meanwhile on this thread must
/// not come to the same lock. `None` if the thread is there already.
pub(crate) fn busy<R>(run: impl FnOnce() -> R) -> Option<R> {
    with_writer(|_| run())
}

/// Whether the thread's writer is at work.
#[cfg(unix)]
pub(super) fn is_busy() -> bool {
    WRITER.with(|writer| writer.busy.load(Ordering::Relaxed))
}

/// In a forked child: the chunk is the parent's.
#[cfg(unix)]
pub(super) fn leave_to_parent() {
    with_writer(|writer| (writer.chunk, writer.left) = (None, 0));
}

/// What is to be recorded: the id of its shape, and what it means for what is kept of the task.
#[derive(Clone, Copy)]
pub(crate) struct Form {
    pub(crate) shape: u32,
    pub(crate) pinning: Pinning,
}

impl Writer {
    /// Makes sure of room, and of the right context; counts the event as lost where that cannot be.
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
        // What all threads share is in the processor's cache when a new one comes to it.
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

    /// Gets a chunk with room for `max_len` bytes of values. Counts the event as lost if there is none.
    #[cold]
    #[inline(never)]
    fn refill(&mut self, recorder: &Recorder, max_len: usize) -> bool {
        // Something that began before the process forked has asked then.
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
        self.chunk = Some(chunk);
        // Within a task, time alone tells the order of records in different chunks, so it must not stand still here.
        recorder.clock.ticks_after(floor);
        (self.records, self.last_ticks) = (contents.records, contents.last_ticks);
        (self.is_said, self.context, self.term, self.simulated) = (false, NOT_SAID, 0, simulated);
        self.has_begun = true;
        self.orphan = !scope::hears_of_its_end();
        true
    }

    #[cold]
    #[inline(never)]
    fn look_up(&mut self, recorder: &Recorder, scope: &Scope, task: &Task, max_len: usize) -> bool {
        match scope.context_id(|context| recorder.definitions.context(&recorder.target(), context)) {
            Some(id) => {
                (self.scope, self.task, self.context_id) = (scope.number(), task.id(), id);
                self.is_said = false;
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

/// Says that what follows belongs to this context, if it is another one, to this task, and to this term, if that is another.
#[inline(never)]
fn put_whose(mut out: Reserved, context: Option<u32>, task: u64, (is_new, term): (bool, u64)) -> Reserved {
    match context {
        Some(id) => put_context(&mut out, id, decoded(term)),
        None if is_new => put_term(&mut out, decoded(term)),
        None => {}
    }
    if task != NOBODY {
        put_task(&mut out, task);
    }
    out
}

fn decoded(term: u64) -> Option<Term> {
    term.checked_sub(1).map(Term)
}

/// Chunks that were given back.
#[derive(Debug, Default)]
pub(crate) struct Pool(Vec<Continued>);

impl Pool {
    pub(super) fn push(&mut self, continued: Continued) {
        self.0.push(continued);
    }

    /// Closes the chunks that nobody has continued, and gives the slots that were left with them.
    pub(super) fn seal(&mut self) -> Vec<Slot> {
        let seal = |Continued { chunk, contents, slot, .. }| {
            chunk.seal(contents.len);
            slot
        };
        self.0.drain(..).filter_map(seal).collect()
    }

    /// The chunks are gone, or closed; what remains are the slots that were left with them.
    #[cfg(unix)]
    pub(super) fn forget(&mut self) -> Vec<Slot> {
        self.0.drain(..).filter_map(|continued| continued.slot).collect()
    }

    fn take(&mut self, room: usize) -> Option<Continued> {
        let place = self.0.iter().rposition(|continued| Chunk::ROOM - continued.contents.len >= room)?;
        Some(self.0.swap_remove(place))
    }
}

// The commit protocol needs a lock-free 32-bit store.
const _: () = assert!(cfg!(target_has_atomic = "32") && size_of::<AtomicU32>() == 4);
