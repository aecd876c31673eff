//! The memory-mapped trace file, which hands out fixed-size chunks to the threads that write records.
//!
//! Each chunk has one writer at a time. The file grows on demand up to a size limit, after which events are counted as
//! lost. In ring-buffer mode, the event chunk that was closed first is reused instead. Urgent events get a few extra
//! chunks beyond the limit, which take no others.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, AtomicU64, Ordering, fence};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use peerscope_format::wire::{
    CHUNK_HEAD, CHUNKS_OFFSET, Census, ChunkHead, ChunkRole, FILE_HEAD, FileHead, HEAD_CRC_OFFSET, LOST_EVENTS_OFFSET,
    NEWEST_OFFSET, OVERWRITTEN_OFFSET, chunk_offset,
};

use super::claim::{Claimed, claim};
use super::growing::{Closed, Contents, Growing, Place, Ring, extra_chunks, offset_of};
use super::settings::{LIMIT_VARIABLE, RING_VARIABLE};
use super::{holes, os, protocol};
use crate::recording::urgency::Urgency;

/// The size of a chunk in bytes. It holds about 3,000 events, and is small enough that many threads with one event each
/// do not waste much space.
pub(crate) const CHUNK_SIZE: usize = 32 << 10;
/// After the file has failed to grow, the recorder tries again each time this many events have been lost.
const TRY_AGAIN: u64 = 4096;

/// The recorder's trace file. Its mappings are never removed, because threads may write until the process is gone.
#[cfg_attr(not(unix), expect(dead_code, reason = "only a forked child reads some fields"))]
pub(crate) struct TraceFile {
    path: Mutex<PathBuf>,
    /// Whether all users may read the file.
    shared: bool,
    /// The initial contents of the file header.
    begin: FileHead,
    /// The address of the file header, which stays mapped for the life of the process. A forked child points it at its
    /// own file.
    head: AtomicPtr<u8>,
    file: File,
    lock: File,
    pub(super) growing: Mutex<Growing>,
    /// Whether no chunk is available. Callers can check this without waiting for the lock.
    full: AtomicBool,
    /// Whether the trace is finished. Events that threads emit later, while the process exits, do not count as lost.
    complete: AtomicBool,
    /// The number of chunks that were taken but whose header is not written yet.
    headless: AtomicU32,
    /// For a ring, the time of the latest event in any closed chunk.
    closed_until: AtomicU64,
}

// SAFETY: the pointers point into shared mappings that are never unmapped. Each chunk is handed out once, under the
// lock, and the header's counters are only accessed atomically.
unsafe impl Send for TraceFile {}
// SAFETY: as above.
unsafe impl Sync for TraceFile {}

impl TraceFile {
    /// Creates the file, limited to `size_limit` bytes. With `ring`, only about that many bytes of events are kept.
    pub(crate) fn create(
        path: &Path,
        head: &FileHead,
        size_limit: u64,
        ring: Option<u64>,
        shared: bool,
    ) -> io::Result<TraceFile> {
        // The kernel kills a process that exceeds its file size limit, and urgent events need extra chunks.
        let longest = os::longest_file();
        if longest < (FILE_HEAD + 4 * CHUNK_SIZE) as u64 {
            return Err(io::Error::other("the file size limit of this process is too low (ulimit -f)"));
        }
        let extra = u64::from(extra_chunks(Urgency::Exit)) * CHUNK_SIZE as u64;
        let size_limit = size_limit.min(longest - extra.min(longest / 2));
        let Claimed { file, lock, path } = claim(path, None, shared)?;
        let mut trace = TraceFile {
            path: Mutex::new(path),
            shared,
            begin: head.clone(),
            head: AtomicPtr::default(),
            file,
            lock,
            growing: Mutex::new(Growing::new(size_limit, ring)),
            full: AtomicBool::new(false),
            complete: AtomicBool::new(false),
            headless: AtomicU32::new(0),
            closed_until: AtomicU64::new(0),
        };
        let growing = trace.growing.get_mut().unwrap_or_else(PoisonError::into_inner);
        trace.head = growing.begin(&trace.file, head)?.into();
        Ok(trace)
    }

    /// Where the trace is being written.
    pub(crate) fn path(&self) -> PathBuf {
        self.path.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// In a forked child, gives up the inherited handle to the lock on the parent's file.
    #[cfg(unix)]
    pub(super) fn release_inherited_lock(&self) {
        os::close_keeping_descriptor(&self.lock);
    }

    /// In a forked child, switches to a new file at `path`, or under a similar name. The old mappings stay, because
    /// pointers into them still exist.
    #[cfg(unix)]
    pub(super) fn switch_file(&self, path: &Path, folder_of_parent: &Path) -> io::Result<()> {
        let mut growing = self.lock();
        let Claimed { file, lock, path } = claim(path, Some(&folder_of_parent.join(self.path())), self.shared)?;
        os::replace(&self.file, &file)?;
        os::replace(&self.lock, &lock)?;
        growing.forget();
        let mut head = self.begin.clone();
        head.header.pid = Some(u64::from(std::process::id()));
        self.head.store(growing.begin(&self.file, &head)?, Ordering::Release);
        *self.path.lock().unwrap_or_else(PoisonError::into_inner) = path;
        self.headless.store(0, Ordering::Relaxed);
        self.complete.store(false, Ordering::Relaxed);
        self.clear_full();
        Ok(())
    }

    /// In a forked child, maps `new` at the address of `old`, a chunk of the parent's file, so that existing pointers
    /// stay valid.
    ///
    /// Chunks are not page-aligned everywhere, so this also replaces the edges of both neighbors. Definitions must have
    /// been copied already, and adjacent chunks must be replaced by adjacent chunks.
    #[cfg(unix)]
    pub(super) fn remap_chunk(&self, old: &Chunk, new: &Chunk) -> io::Result<()> {
        let number = new.u32_at(chunk_offset::NUMBER).load(Ordering::Relaxed);
        os::map_over(old.start, CHUNK_SIZE, &self.file, offset_of(number))
    }

    /// Takes a new chunk; `None` if the file is full or closed, or cannot grow.
    pub(crate) fn take_chunk(&self, role: ChunkRole, (base_ticks, base_ns): (u64, u64)) -> Option<Chunk> {
        let mut growing = self.lock();
        if growing.closed || !self.is_intact(&mut growing) {
            self.full.store(true, Ordering::Relaxed);
            return None;
        }
        let is_event = role == ChunkRole::Events;
        if is_event && let Some(oldest) = growing.ring.as_mut().and_then(Ring::oldest) {
            let generation = growing.count();
            // Update the file header under the lock, so that its counters never decrease.
            return Some(self.take_again(oldest, generation, (base_ticks, base_ns)));
        }
        let place = match growing.place(&self.file, Urgency::current()) {
            Ok(Some(place)) => place,
            Ok(None) => return self.warn_of_limit(&mut growing),
            Err(error) => return self.warn_full(&mut growing, &error),
        };
        let urgency = if growing.is_extra(place.number) { Urgency::current() } else { Urgency::Ordinary };
        let mut head = ChunkHead {
            role,
            number: place.number,
            generation: growing.count(),
            base_ticks,
            base_ns,
            previous: None,
            committed: 0,
            sealed: None,
        };
        if is_event {
            if let Some(ring) = &mut growing.ring {
                ring.chunks += 1;
            }
            // Populating the chunk is slow, so release the lock to let other threads get their chunks.
            self.headless.fetch_add(1, Ordering::Relaxed);
            drop(growing);
            let populated = os::populate(&self.file, offset_of(place.number), place.start, CHUNK_SIZE);
            let chunk = populated.is_ok().then(|| begin_chunk(place.start, &head, urgency));
            self.headless.fetch_sub(1, Ordering::Release);
            return chunk.or_else(|| self.hand_back(&mut self.lock(), place, is_event, &populated.err()?));
        }
        if let Err(error) = os::populate(&self.file, offset_of(place.number), place.start, CHUNK_SIZE) {
            return self.hand_back(&mut growing, place, is_event, &error);
        }
        // The chain must never point to a chunk without a header, even if the process is killed here.
        head.previous = growing.newest.replace(place.number);
        let chunk = begin_chunk(place.start, &head, urgency);
        protocol::publish(self.u32_at(NEWEST_OFFSET), place.number + 1);
        Some(chunk)
    }

    /// Whether the file is still as the recorder left it. If not, prints a warning once. A user who truncates the file
    /// wants the space back or wants other contents there, so nothing more is written to it.
    fn is_intact(&self, growing: &mut Growing) -> bool {
        let is_long_enough = || self.file.metadata().is_ok_and(|file| file.len() >= growing.len);
        // Check the header last: if it is gone, reading it replaces it with anonymous memory.
        let is_ours = || self.u32_at(HEAD_CRC_OFFSET).load(Ordering::Relaxed) == growing.head_crc;
        if !holes::were_covered() && is_long_enough() && is_ours() {
            return true;
        }
        if !is_ours() {
            // Keep counting lost events, but in anonymous memory and not in a file that is no longer ours.
            holes::cover_head(self.head.load(Ordering::Acquire));
        }
        if !std::mem::replace(&mut growing.is_cut, true) {
            let path = self.path.lock().unwrap_or_else(PoisonError::into_inner);
            let is_there = is_long_enough() && is_ours();
            let what = if is_there { "ran out of disk space" } else { "was truncated or replaced" };
            os::warn(format_args!("{} {what} during recording; recording has stopped", path.display()));
        }
        false
    }

    /// Returns a chunk to the spare list, because the disk had no space for it despite the reservation.
    fn hand_back(&self, growing: &mut Growing, place: Place, is_event: bool, error: &io::Error) -> Option<Chunk> {
        growing.spare.push(place);
        if let Some(ring) = growing.ring.as_mut().filter(|_| is_event) {
            ring.chunks -= 1;
        }
        self.warn_full(growing, error)
    }

    /// Marks the file as full, and warns once that it has reached its size limit.
    fn warn_of_limit(&self, growing: &mut Growing) -> Option<Chunk> {
        self.full.store(true, Ordering::Relaxed);
        // During the exit, a ring stops growing before the limit.
        let is_at_limit = growing.is_extra(growing.used);
        if is_at_limit && !std::mem::replace(&mut growing.has_warned_of_limit, true) {
            let path = self.path.lock().unwrap_or_else(PoisonError::into_inner);
            os::warn(format_args!(
                "{} has reached its size limit; events other than roles and failures are dropped and counted. \
                 Raise {LIMIT_VARIABLE}, or set {RING_VARIABLE} to keep the latest events",
                path.display()
            ));
        }
        None
    }

    /// Marks the file as full, and warns once that it cannot grow. Space may become available later.
    fn warn_full(&self, growing: &mut Growing, error: &io::Error) -> Option<Chunk> {
        self.full.store(true, Ordering::Relaxed);
        if !std::mem::replace(&mut growing.has_warned, true) {
            let path = self.path.lock().unwrap_or_else(PoisonError::into_inner);
            os::warn(format_args!(
                "{} cannot grow: {error}; events are dropped and counted until space is available",
                path.display()
            ));
        }
        None
    }

    /// Reuses a chunk of the ring, after recording in the file header how much is overwritten.
    fn take_again(&self, oldest: Closed, generation: u64, (base_ticks, base_ns): (u64, u64)) -> Chunk {
        let Closed { chunk, contents } = oldest;
        let overwritten = |place: usize| self.u64_at(OVERWRITTEN_OFFSET + 8 * place);
        // Store the time first. From now on, readers drop all events up to this time, in whichever chunk they are.
        overwritten(2).fetch_max(contents.last_ticks, Ordering::Release);
        overwritten(1).fetch_add(contents.len as u64, Ordering::Relaxed);
        overwritten(0).fetch_add(u64::from(contents.records), Ordering::Release);
        let number = chunk.u32_at(chunk_offset::NUMBER).load(Ordering::Relaxed);
        chunk.u32_at(0).store(0, Ordering::Relaxed);
        // A reader must not see the following writes under the old chunk header.
        fence(Ordering::Release);
        let role = ChunkRole::Events;
        let (committed, sealed, previous) = (0, None, None);
        begin_chunk(
            chunk.start,
            &ChunkHead { role, number, generation, base_ticks, base_ns, previous, committed, sealed },
            Urgency::Ordinary,
        )
    }

    /// Returns the time of the latest event that the ring has overwritten. Readers drop all events up to that time.
    pub(super) fn overwritten_until(&self) -> u64 {
        self.u64_at(OVERWRITTEN_OFFSET + 16).load(Ordering::Acquire)
    }

    /// Whether a record from time `ticks` may be in another chunk than one written now, and so be overwritten earlier.
    pub(super) fn may_be_in_older_chunk(&self, ticks: u64) -> bool {
        self.closed_until.load(Ordering::Relaxed) >= ticks
    }

    /// Seals an event chunk. A ring may reuse it later.
    pub(crate) fn close_chunk(&self, chunk: Chunk, contents: Contents) {
        let again = Chunk { ..chunk };
        chunk.seal(contents.len);
        let mut growing = self.lock();
        if let Some(ring) = growing.open_ring() {
            self.closed_until.fetch_max(contents.last_ticks, Ordering::Relaxed);
            ring.closed.push_back(Closed { chunk: again, contents });
            self.clear_full();
        }
    }

    /// Replaces the census in the file head.
    pub(super) fn store_census(&self, words: &[u64]) {
        // The file may have been replaced by one that is not ours to write.
        if self.u32_at(HEAD_CRC_OFFSET).load(Ordering::Relaxed) != self.lock().head_crc {
            return;
        }
        for (place, word) in words.iter().enumerate() {
            self.u64_at(Census::OFFSET + 8 * place).store(word.to_le(), Ordering::Relaxed);
        }
    }

    /// Returns a field of the file header.
    fn u32_at(&self, offset: usize) -> &AtomicU32 {
        debug_assert!(offset.is_multiple_of(4) && offset + 4 <= FILE_HEAD);
        // SAFETY: the head is mapped for the life of the process; the offset is a multiple of 4 within it.
        unsafe { AtomicU32::from_ptr(self.head.load(Ordering::Acquire).add(offset).cast()) }
    }

    fn u64_at(&self, offset: usize) -> &AtomicU64 {
        debug_assert!(offset.is_multiple_of(8) && offset + 8 <= FILE_HEAD);
        // SAFETY: as above, with a multiple of 8.
        unsafe { AtomicU64::from_ptr(self.head.load(Ordering::Acquire).add(offset).cast()) }
    }

    /// Clears the `full` flag, because space may be available again.
    pub(crate) fn clear_full(&self) {
        // Check before storing: a load does not take the cache line away from other cores.
        if self.is_full() {
            self.full.store(false, Ordering::Relaxed);
        }
    }

    /// Whether this thread can get no chunk.
    pub(crate) fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed) && Urgency::current() == Urgency::Ordinary
    }

    /// Counts an event that was lost for lack of space. `bytes` is its size, if known.
    pub(crate) fn lose(&self, bytes: u64) {
        if !super::is_own() || self.complete.load(Ordering::Relaxed) {
            return;
        }
        let before = self.u64_at(LOST_EVENTS_OFFSET).fetch_add(1, Ordering::Relaxed);
        self.u64_at(LOST_EVENTS_OFFSET + 8).fetch_add(bytes, Ordering::Relaxed);
        if (before + 1).is_multiple_of(TRY_AGAIN) {
            self.clear_full();
        }
    }

    /// Gives this thread the last extra chunks, so that even a full trace records how the process exited. The other
    /// threads do not get them, because they continue to record.
    pub(crate) fn reserve_exit_chunks(&self) {
        // The thread stays urgent until the process is gone.
        std::mem::forget(Urgency::Exit.raise());
        self.lock().begin_exit();
    }

    /// Stops handing out chunks, and truncates the unused end of the file. Chunks that are in use stay usable.
    pub(crate) fn close(&self) {
        self.complete.store(true, Ordering::Relaxed);
        let mut growing = self.lock();
        growing.closed = true;
        // Wait for threads that are taking a chunk, but not forever: one of them may be this thread, interrupted by a
        // signal handler that exits.
        let begin = Instant::now();
        while self.headless.load(Ordering::Acquire) > 0 {
            if begin.elapsed() > Duration::from_millis(200) {
                // Leave the file marked as not closed.
                return;
            }
            std::thread::yield_now();
        }
        if growing.is_cut {
            return;
        }
        let used = offset_of(growing.used);
        // A file that stays longer than needed is still readable. One with unusable chunks is not marked as closed.
        if self.file.set_len(used).is_ok() && growing.spare.is_empty() {
            self.u32_at(CHUNKS_OFFSET).store(growing.used + 1, Ordering::Relaxed);
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Growing> {
        self.growing.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Writes the header of a chunk that has no owner, and returns the chunk.
fn begin_chunk(start: *mut u8, head: &ChunkHead, urgency: Urgency) -> Chunk {
    let head = head.encode();
    // Write the magic number last. If a kill interrupts this, the chunk then reads as unused rather than damaged.
    // SAFETY: the whole chunk lies within one mapping, and no other thread has it.
    unsafe { std::ptr::copy_nonoverlapping(head[4..].as_ptr(), start.add(4), CHUNK_HEAD - 4) };
    let chunk = Chunk { start, urgency };
    protocol::publish(chunk.u32_at(0), u32::from_ne_bytes([head[0], head[1], head[2], head[3]]));
    chunk
}

/// A chunk of the mapped file. Its owner is its only writer.
#[derive(Debug)]
pub(crate) struct Chunk {
    start: *mut u8,
    /// For a chunk beyond the size limit, the urgency of the event for which it was taken.
    pub(super) urgency: Urgency,
}

// SAFETY: a chunk is a region of a shared mapping that lives as long as the process. It is never cloned, so it has one
// owner at a time, and it changes owner only under a lock.
unsafe impl Send for Chunk {}

impl Chunk {
    /// The capacity for records, in bytes.
    pub(crate) const ROOM: usize = CHUNK_SIZE - CHUNK_HEAD;

    /// Returns the start of the chunk's records, which have [`Chunk::ROOM`] bytes of space.
    pub(crate) fn payload(&self) -> *mut u8 {
        self.start.wrapping_add(CHUNK_HEAD)
    }

    /// The committed length of the payload. Storing a new length commits the bytes up to it.
    #[inline]
    pub(crate) fn committed(&self) -> &AtomicU32 {
        self.u32_at(chunk_offset::COMMITTED)
    }

    /// Closes the chunk permanently, and stores the checksum of its `len` committed bytes.
    pub(crate) fn seal(self, len: usize) {
        assert!(len <= Chunk::ROOM);
        // SAFETY: the payload is that long, and was written by this owner or one that handed the chunk over.
        let payload = unsafe { std::slice::from_raw_parts(self.payload(), len) };
        let (crc, sealed) = (self.u32_at(chunk_offset::PAYLOAD_CRC), self.u32_at(chunk_offset::SEALED));
        protocol::seal(crc, sealed, crc32fast::hash(payload));
    }

    #[inline]
    fn u32_at(&self, offset: usize) -> &AtomicU32 {
        // SAFETY: the chunk's header is mapped for the life of the process. Its fields are aligned to 4 bytes, because
        // stretches start on page boundaries and the chunk size is a multiple of 4 KiB.
        unsafe { AtomicU32::from_ptr(self.start.add(offset).cast()) }
    }
}
