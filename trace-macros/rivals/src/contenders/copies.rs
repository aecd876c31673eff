//! A baseline for the recorder's benchmark: a plain copy of as many bytes as an event has into the same kind of
//! memory-mapped file.
//!
//! It shows what any writer to a mapped file pays for page faults and write-back, and the best that two threads can do
//! on this machine.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicU64, Ordering};

use memmap2::{Advice, MmapOptions, MmapRaw};

use super::ours::{record, say};
use super::{Contender, Group};
use crate::measure::{Bench, ticks};

/// The first contender is the reference for the others.
pub(super) const ALL: &[Contender] = &[
    Contender {
        name: "2 threads: plain copy, populated by chunks",
        group: Group::Threads,
        targets: &[],
        writes: true,
        run: |bench| {
            // Reserve space for all batches: five with one thread, and five with two.
            let mapping = Mapping::create(bench, 20 * USUAL, true)?;
            Ok(bench.run_threads(USUAL, || {
                let mut copier = mapping.copier();
                move |number| copier.copy(number)
            }))
        },
    },
    Contender {
        name: "2 threads: rdtsc",
        group: Group::Threads,
        targets: &[],
        writes: false,
        run: |bench| Ok(bench.run_threads(4 * USUAL, || |_| _ = std::hint::black_box(ticks()))),
    },
    Contender {
        name: "tail: ours, dprintf!",
        group: Group::Tail,
        targets: &[],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            Ok(bench.run_tail(4 * USUAL, |number| say(&peer, number)))
        },
    },
    Contender {
        name: "tail: plain copy, populated by chunks",
        group: Group::Tail,
        targets: &[],
        writes: true,
        run: |bench| {
            let mapping = Mapping::create(bench, 5 * USUAL, true)?;
            let mut copier = mapping.copier();
            Ok(bench.run_tail(4 * USUAL, |number| copier.copy(number)))
        },
    },
    Contender {
        name: "tail: plain copy, a fault a page",
        group: Group::Tail,
        targets: &[],
        writes: true,
        run: |bench| {
            let mapping = Mapping::create(bench, 5 * USUAL, false)?;
            let mut copier = mapping.copier();
            Ok(bench.run_tail(4 * USUAL, |number| copier.copy(number)))
        },
    },
    Contender {
        name: "tail: nothing (the clock alone)",
        group: Group::Tail,
        targets: &[],
        writes: false,
        run: |bench| Ok(bench.run_tail(4 * USUAL, |_| ())),
    },
];

/// The number of events per batch.
const USUAL: u64 = 500_000;
/// The size of a record in bytes, which is about what Peerscope needs for the same event.
const RECORD: usize = 12;
const CHUNK: usize = 32 << 10;
/// The maximum size of a variable-length record in bytes: six varints.
const LONGEST: usize = 64;

/// A preallocated file, mapped as the recorder maps its own, handed out by chunks.
pub(super) struct Mapping {
    file: File,
    memory: MmapRaw,
    populate: bool,
    used: AtomicU64,
}

impl Mapping {
    pub(super) fn create(bench: &Bench, events: u64, populate: bool) -> io::Result<Mapping> {
        let file = File::options().read(true).write(true).create_new(true).open(bench.dir.join("copy"))?;
        // A chunk holds only whole records. Add spare chunks, because each thread's last one is partly empty.
        let len = events.div_ceil((CHUNK / RECORD) as u64) * CHUNK as u64 + 64 * CHUNK as u64;
        // SAFETY: a call with an open descriptor and no pointers.
        if unsafe { libc::fallocate(file.as_raw_fd(), 0, 0, len as libc::off_t) } != 0 {
            return Err(io::Error::last_os_error());
        }
        let memory = MmapOptions::new().len(len as usize).map_raw(&file)?;
        Ok(Mapping { file, memory, populate, used: AtomicU64::new(0) })
    }

    pub(super) fn copier(&self) -> Copier<'_> {
        Copier { mapping: self, at: 0, end: 0 }
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // Truncate the file, so that the parent process measures only the used part.
        let _ = self.file.set_len(self.used.load(Ordering::Relaxed) * CHUNK as u64);
    }
}

/// One thread's write position in the mapping.
pub(super) struct Copier<'m> {
    mapping: &'m Mapping,
    at: usize,
    end: usize,
}

impl Copier<'_> {
    #[inline(always)]
    fn copy(&mut self, number: u64) {
        if self.at + RECORD > self.end {
            self.next_chunk();
        }
        let mut record = [0; RECORD];
        record[..8].copy_from_slice(&number.to_le_bytes());
        // SAFETY: `at..end` lies within a chunk of the mapping that only this copier writes.
        unsafe { self.mapping.memory.as_mut_ptr().add(self.at).cast::<[u8; RECORD]>().write_unaligned(record) };
        self.at += RECORD;
    }

    /// Appends at most [`LONGEST`] bytes. `put` gets the start address, writes the bytes, and returns the end address.
    #[inline(always)]
    pub(super) fn append(&mut self, put: impl FnOnce(*mut u8) -> *mut u8) {
        if self.at + LONGEST > self.end {
            self.next_chunk();
        }
        let start = self.mapping.memory.as_mut_ptr();
        self.at = put(start.wrapping_add(self.at)) as usize - start as usize;
    }

    #[cold]
    #[inline(never)]
    fn next_chunk(&mut self) {
        let chunk = self.mapping.used.fetch_add(1, Ordering::Relaxed) as usize;
        (self.at, self.end) = (chunk * CHUNK, (chunk + 1) * CHUNK);
        assert!(self.end <= self.mapping.memory.len(), "the mapping has room for every batch");
        if self.mapping.populate {
            // If the kernel does not support this advice, the page faults just happen later.
            let _ = self.mapping.memory.advise_range(Advice::PopulateWrite, self.at, CHUNK);
        }
    }
}
