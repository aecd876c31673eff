//! Allocates space in the trace file.
//!
//! The file grows in *stretches*: regions of doubling size, each of which is mapped at once and divided into fixed-size
//! chunks. In ring-buffer mode, this module also keeps the queue of closed chunks, so that the oldest can be reused.

use std::collections::VecDeque;
use std::fs::File;
use std::io;

use peerscope_format::wire::{FILE_HEAD, FileHead, HEAD_CRC_OFFSET};

use super::file::{CHUNK_SIZE, Chunk};
use super::{holes, os};
use crate::recording::urgency::Urgency;

/// The number of chunks in the first *stretch*, a part of the file that is added and mapped at once. Each further
/// stretch is twice as long, up to `LAST_STRETCH`.
const FIRST_STRETCH: u32 = 32;
const LAST_STRETCH: u32 = 2048;

/// The number of chunks beyond the size limit that events of this urgency may use. Each thread
/// that fails at the same moment needs its own.
pub(super) const fn extra_chunks(urgency: Urgency) -> u32 {
    match urgency {
        Urgency::Ordinary => 0,
        Urgency::Role => 3,
        Urgency::Violation => 6,
        Urgency::Failure => 14,
        // One more for the event, and one for its definitions.
        Urgency::Exit => 16,
    }
}

/// The allocation state of the trace file, which is protected by the file's lock.
pub(super) struct Growing {
    /// How many stretches are mapped.
    stretches: u32,
    /// Where the next chunk goes, and how many are left in the last stretch.
    next: *mut u8,
    left: u32,
    pub(super) used: u32,
    limit: u32,
    /// Once the process is exiting: the limit for all threads but the exiting one.
    limit_at_exit: Option<u32>,
    /// Chunks that were taken but could not be used, because the disk had no space for them.
    pub(super) spare: Vec<Place>,
    /// The expected length of the file and checksum of its header. They differ only if another program changed the
    /// file.
    pub(super) len: u64,
    pub(super) head_crc: u32,
    /// Whether the warning that the file cannot grow has been printed.
    pub(super) has_warned: bool,
    /// Whether the warning that the file has reached its limit has been printed.
    pub(super) has_warned_of_limit: bool,
    /// The number of chunks taken so far, including reused ones.
    taken: u64,
    /// The newest chunk that carries no events.
    pub(super) newest: Option<u32>,
    pub(super) ring: Option<Ring>,
    pub(super) closed: bool,
    /// Whether another program has truncated or replaced the file.
    pub(super) is_cut: bool,
}

/// Where a chunk is mapped, and its number.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) start: *mut u8,
    pub(super) number: u32,
}

/// The event chunks of a ring-buffer trace, which keeps only its latest events.
pub(super) struct Ring {
    /// The number of chunks at which reuse begins. The ring exceeds it only while no chunk is closed.
    limit: usize,
    pub(super) chunks: usize,
    /// The closed chunks, oldest first.
    pub(super) closed: VecDeque<Closed>,
}

/// A sealed event chunk.
pub(super) struct Closed {
    pub(super) chunk: Chunk,
    pub(super) contents: Contents,
}

/// A summary of an event chunk. It is kept in memory, because other programs can modify the file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Contents {
    /// The number of committed bytes.
    pub(crate) len: usize,
    pub(crate) records: u32,
    /// The time of the chunk's last event.
    pub(crate) last_ticks: u64,
}

impl Ring {
    fn new(chunks: u64) -> Self {
        // With fewer chunks, two threads would overwrite each other's latest events.
        let limit = usize::try_from(chunks).unwrap_or(usize::MAX).max(4);
        // Preallocate, so that closing a chunk normally does not allocate.
        Ring { limit, chunks: 0, closed: VecDeque::with_capacity(limit.min(1 << 16)) }
    }

    /// Takes the oldest closed chunk, if the ring has reached its limit.
    pub(super) fn oldest(&mut self) -> Option<Closed> {
        if self.chunks < self.limit { None } else { self.closed.pop_front() }
    }
}

impl Growing {
    /// Creates the state for a file of at most `size_limit` bytes. With `ring`, events take only about that many bytes.
    pub(super) fn new(size_limit: u64, ring: Option<u64>) -> Self {
        let limit = u32::try_from(size_limit.saturating_sub(FILE_HEAD as u64) / CHUNK_SIZE as u64).unwrap_or(u32::MAX);
        Growing {
            stretches: 0,
            next: std::ptr::null_mut(),
            left: 0,
            used: 0,
            limit: limit.max(2),
            limit_at_exit: None,
            spare: Vec::new(),
            len: 0,
            head_crc: 0,
            has_warned: false,
            has_warned_of_limit: false,
            taken: 0,
            newest: None,
            ring: ring.map(|bytes| Ring::new(bytes / CHUNK_SIZE as u64)),
            closed: false,
            is_cut: false,
        }
    }

    /// Notes that the process is exiting. A ring grows from now on, by at most its own size.
    pub(super) fn begin_exit(&mut self) {
        let room = self.ring.as_ref().and_then(|ring| u32::try_from(ring.limit).ok()).unwrap_or(u32::MAX);
        self.limit_at_exit = Some(self.limit.min(self.used.saturating_add(room)));
    }

    /// Whether the chunk with this number lies beyond the size limit.
    pub(super) fn is_extra(&self, number: u32) -> bool {
        number >= self.limit
    }

    /// The ring, if a chunk that is closed now may be reused. During the exit it may not: readers drop everything older
    /// than an overwritten event, which would include `process.end`.
    pub(super) fn open_ring(&mut self) -> Option<&mut Ring> {
        self.ring.as_mut().filter(|_| self.limit_at_exit.is_none())
    }

    /// An upper bound on the number of stretches in a file of `limit` chunks.
    fn most_stretches(limit: u32) -> usize {
        (limit / LAST_STRETCH + extra_chunks(Urgency::Exit)) as usize + 8
    }

    /// Maps the first stretch, writes `head` at its start, and returns that address.
    pub(super) fn begin(&mut self, file: &File, head: &FileHead) -> io::Result<*mut u8> {
        holes::begin(Self::most_stretches(self.limit));
        let (start, head) = (self.grow(file)?, head.encode());
        // SAFETY: the first stretch is longer than the header, no other thread knows its address yet, and the two
        // ranges do not overlap.
        unsafe { std::ptr::copy_nonoverlapping(head.as_ptr(), start, FILE_HEAD) };
        let crc = &head[HEAD_CRC_OFFSET..];
        self.head_crc = u32::from_ne_bytes([crc[0], crc[1], crc[2], crc[3]]);
        Ok(start)
    }

    /// Resets the state in a forked child, where it describes the parent's file.
    #[cfg(unix)]
    pub(super) fn forget(&mut self) {
        self.stretches = 0;
        self.limit_at_exit = None;
        self.spare.clear();
        if let Some(ring) = &mut self.ring {
            ring.closed.clear();
            ring.chunks = 0;
        }
        (self.next, self.left, self.used, self.taken, self.newest) = (std::ptr::null_mut(), 0, 0, 0, None);
        (self.closed, self.is_cut, self.has_warned) = (false, false, false);
        self.has_warned_of_limit = false;
    }

    /// Counts one more chunk as taken, and returns its generation number.
    pub(super) fn count(&mut self) -> u64 {
        self.taken += 1;
        self.taken - 1
    }

    /// Returns the place for the next chunk, or `None` if the file has no more for events of this urgency.
    pub(super) fn place(&mut self, file: &File, urgency: Urgency) -> io::Result<Option<Place>> {
        if let Some(place) = self.spare.pop() {
            return Ok(Some(place));
        }
        let limit = match self.limit_at_exit {
            Some(limit) if urgency != Urgency::Exit => limit,
            _ => self.limit,
        };
        if self.used >= limit.saturating_add(extra_chunks(urgency)) {
            return Ok(None);
        }
        if self.left == 0 {
            self.grow(file)?;
        }
        let place = Place { start: self.next, number: self.used };
        self.left -= 1;
        self.used += 1;
        self.next = place.start.wrapping_add(CHUNK_SIZE);
        Ok(Some(place))
    }

    /// Adds a stretch and returns its start.
    fn grow(&mut self, file: &File) -> io::Result<*mut u8> {
        // Beyond the limit, the file grows by one chunk at a time.
        let room = self.limit.saturating_sub(self.used).max(1);
        let chunks = (FIRST_STRETCH << self.stretches.min(16)).min(LAST_STRETCH).min(room);
        let head = if self.stretches == 0 { FILE_HEAD } else { 0 };
        let len = head + chunks as usize * CHUNK_SIZE;
        let offset = match self.used {
            0 => 0,
            used => offset_of(used),
        };
        // The limit may have been lowered since the file was created; beyond it the kernel kills the process.
        if offset + len as u64 > os::longest_file() {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        os::reserve(file, offset, offset + len as u64)?;
        let stretch = os::map(file, offset, len)?;
        holes::cover(stretch, len);
        self.next = stretch.wrapping_add(head);
        self.left = chunks;
        self.len = offset + len as u64;
        self.stretches += 1;
        Ok(stretch)
    }
}

/// Where a chunk begins in the file.
pub(super) fn offset_of(number: u32) -> u64 {
    FILE_HEAD as u64 + u64::from(number) * CHUNK_SIZE as u64
}
