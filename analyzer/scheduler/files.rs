//! Keeps files from making a run depend on the machine. The program uses real files, but those that describe the
//! machine are hidden, and modification times come from the virtual clock.

use alloc::collections::BTreeMap;
use core::ffi::CStr;

use crate::clock::{self, REALTIME, SECOND, Timespec};
use crate::kernel::{self, Arguments, load, output, store};
use crate::protocol::Header;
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
fn is_hidden(path: &CStr) -> bool {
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
    /// Notes a use of the file or socket with this name, unless it belongs to the system.
    pub(crate) fn note_use(&self, name: &[u8]) {
        if !self.is_in_harness() && ![&b"/proc/"[..], b"/sys/"].iter().any(|start| name.starts_with(start)) {
            self.log.set(Header::HasUsedFiles, 1);
        }
    }

    /// Makes a call that has the name of a file at `path`.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn file_call(&mut self, number: usize, arguments: Arguments, path: usize) -> isize {
        // SAFETY: the caller's promise.
        unsafe {
            let path = if path == 0 { c"" } else { CStr::from_ptr(path as _) };
            self.note_use(path.to_bytes());
            match number {
                kernel::STATX => self.file_status(arguments),
                _ if is_hidden(path) => kernel::ENOENT,
                _ => kernel::call(number, arguments),
            }
        }
    }

    pub(crate) fn note_change(&mut self, inode: u64) {
        self.files.changed.insert(inode, self.queue.now);
    }

    /// `statx`. A file that changed during the run in a way that we do not see gets the time of its first `statx`.
    /// One that is older than the run is also older than the virtual clock.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn file_status(&mut self, arguments: Arguments) -> isize {
        const INODE: usize = 32;
        const CHANGE_TIME: usize = 96;
        const TIMES: [usize; 4] = [64, 80, CHANGE_TIME, 112];
        // SAFETY: the caller's promise. The offsets are those of `struct statx`, which the kernel has just written.
        unsafe {
            let (result, status, run) =
                (kernel::call(kernel::STATX, arguments), arguments[4], self.files.real_start..=real_time());
            let read = |address| load(address).map_or(0, clock::ns);
            let is_unchanged = result == 0 && read(status + CHANGE_TIME) < *run.start();
            for time in TIMES.map(|offset| status + offset).into_iter().filter(|_| result == 0) {
                let ns = match read(time) {
                    real if run.contains(&real) => {
                        let inode = load(status + INODE).unwrap_or(0);
                        *self.files.changed.entry(inode).or_insert(self.queue.now) + self.clock.start(REALTIME)
                    }
                    real if is_unchanged && real < *run.start() => clock::before_start(real),
                    _ => continue,
                };
                store(time, [ns / SECOND, ns % SECOND]);
            }
            result
        }
    }
}
