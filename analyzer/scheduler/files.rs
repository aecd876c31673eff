//! Keeps files from making a run depend on the machine. The program uses real files, but those that describe the
//! machine are hidden, and modification times come from the virtual clock.

use alloc::collections::BTreeMap;
use core::ffi::CStr;

use crate::clock::{self, REALTIME, SECOND, Timespec};
use crate::kernel::{self, Arguments, load, output, store};
use crate::simulation::Simulation;

/// What a descriptor refers to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileType {
    /// With its inode.
    Regular(u64),
    Socket(u64),
    Random,
    /// A pipe, an `eventfd`, a terminal, or nothing.
    Other,
}

pub(crate) fn file_type(descriptor: usize) -> FileType {
    const DEV_RANDOM: u64 = 0x108;
    const DEV_URANDOM: u64 = 0x109;
    let mut status = [0_u64; 18];
    // SAFETY: the buffer has the size of `struct stat`.
    unsafe { kernel::call(kernel::FSTAT, [descriptor, output(&mut status)]) };
    let [_, inode, _, mode, _, device, ..] = status;
    match (mode & 0o170_000, device) {
        (0o100_000, _) => FileType::Regular(inode),
        (0o140_000, _) => FileType::Socket(inode),
        (0o020_000, DEV_RANDOM | DEV_URANDOM) => FileType::Random,
        _ => FileType::Other,
    }
}

/// Whether the program must not see this file. Control groups would limit its number of processors, and the kernel's
/// states of threads say nothing about simulated ones.
pub(crate) fn is_hidden(path: &CStr) -> bool {
    matches!(path.to_bytes(), b"/proc/self/cgroup" | b"/proc/self/task")
}

fn real_time() -> u64 {
    let mut time: Timespec = [0; 2];
    // SAFETY: the buffer is a `timespec`.
    unsafe { kernel::call(kernel::CLOCK_GETTIME, [REALTIME, output(&mut time)]) };
    clock::ns(time)
}

pub(crate) struct Files {
    real_start: u64,
    /// The virtual time of the last change, by inode.
    changed: BTreeMap<u64, u64>,
}

impl Files {
    pub(crate) fn new() -> Files {
        // The kernel stamps files with a clock that lags by up to 10 ms.
        Files { real_start: real_time() - SECOND / 100, changed: BTreeMap::new() }
    }
}

impl Simulation {
    pub(crate) fn note_change(&mut self, inode: u64) {
        self.files.changed.insert(inode, self.queue.now);
    }

    /// `statx`. A file that changed during the run in a way that we do not see gets the time of its first `statx`.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn file_status(&mut self, arguments: Arguments) -> isize {
        const INODE: usize = 32;
        const TIMES: [usize; 4] = [64, 80, 96, 112];
        // SAFETY: the caller's promise. The offsets are those of `struct statx`, which the kernel has just written.
        unsafe {
            let (result, status, run) =
                (kernel::call(kernel::STATX, arguments), arguments[4], self.files.real_start..=real_time());
            for time in TIMES.map(|offset| status + offset).into_iter().filter(|_| result == 0) {
                if load(time).is_some_and(|time| run.contains(&clock::ns(time))) {
                    let inode = load(status + INODE).unwrap_or(0);
                    let ns = *self.files.changed.entry(inode).or_insert(self.queue.now) + self.clock.start(REALTIME);
                    store(time, [ns / SECOND, ns % SECOND]);
                }
            }
            result
        }
    }
}
