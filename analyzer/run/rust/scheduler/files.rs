//! Keeps files from making a run depend on the machine. The program uses real files, but those that describe the
//! machine are hidden, and modification times come from the virtual clock.

use alloc::collections::BTreeMap;
use alloc::ffi::CString;
use alloc::vec::Vec;
use core::ffi::CStr;

use crate::arch::{STAT_DEVICE, STAT_MODE};
use crate::clock::{self, REALTIME, SECOND, Timespec};
use crate::kernel::{self, *};
use crate::protocol::Header;
use crate::simulation::Simulation;

/// The calls that can change a path, apart from those in [`crate::calls::SIMULATED`]. They are only observed.
#[rustfmt::skip]
pub(crate) const CHANGING: &[usize] = &[
    CREAT, OPENAT2, TRUNCATE, CHMOD, FCHMODAT, MKDIRAT, MKNOD, MKNODAT, RMDIR, UNLINKAT, RENAME, RENAMEAT, RENAMEAT2, LINK,
    LINKAT, SYMLINK, SYMLINKAT,
];

/// `O_WRONLY`, `O_RDWR`, `O_CREAT` and `O_TRUNC`.
pub(crate) const WRITING: usize = 0o1103;

/// What a descriptor refers to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileType {
    /// With its inode.
    Regular(u64),
    Socket(u64),
    Directory,
    Random,
    /// A pipe, an `eventfd`, a terminal, or nothing.
    Other,
}

pub(crate) fn file_type(descriptor: usize) -> FileType {
    const DEV_RANDOM: u64 = 0x108;
    const DEV_URANDOM: u64 = 0x109;
    let mut status = [0_u64; 18];
    // SAFETY: the buffer has the size of `struct stat`.
    unsafe { kernel::call(FSTAT, [descriptor, output(&mut status)]) };
    let (inode, mode, device) = (status[1], status[STAT_MODE], status[STAT_DEVICE]);
    match (mode & 0o170_000, device) {
        (0o100_000, _) => FileType::Regular(inode),
        (0o140_000, _) => FileType::Socket(inode),
        (0o040_000, _) => FileType::Directory,
        (0o020_000, DEV_RANDOM | DEV_URANDOM) => FileType::Random,
        _ => FileType::Other,
    }
}

/// Whether the program must not see this file. Control groups would limit its number of processors, and the kernel's
/// states of threads say nothing about simulated ones.
fn is_hidden(path: &CStr) -> bool {
    matches!(path.to_bytes(), b"/proc/self/cgroup" | b"/proc/self/task")
}

/// Whether proptest saves a failing input here. Every later run would then fail, whatever its choices.
fn is_read_only(path: &CStr) -> bool {
    path.to_bytes().split(|byte| *byte == b'/').any(|name| name.ends_with(b"proptest-regressions"))
}

fn real_time() -> u64 {
    let mut time: Timespec = [0; 2];
    // SAFETY: the buffer is a `timespec`.
    unsafe { kernel::call(CLOCK_GETTIME, [REALTIME, output(&mut time)]) };
    clock::ns(time)
}

/// Resolves `path` from the descriptor `directory`, without following symbolic links. The result for the root is empty.
pub(crate) fn absolute(directory: usize, path: &[u8]) -> Vec<u8> {
    const MAX_PATH: usize = 4096;
    let mut start = Vec::new();
    if !path.starts_with(b"/") {
        start.resize(MAX_PATH, 0);
        let buffer = output(&mut start[..]);
        // SAFETY: the buffer is valid for its length, and the name of the link ends with a zero.
        let length = unsafe {
            if directory as i32 == WORKING_DIRECTORY as i32 {
                kernel::call(GETCWD, [buffer, MAX_PATH]) - 1
            } else {
                let link = alloc::format!("/proc/self/fd/{}\0", directory as i32);
                kernel::call(READLINK, [input(&*link), buffer, MAX_PATH])
            }
        };
        start.truncate(length.max(0) as usize);
    }
    let mut clean = Vec::new();
    for name in [&start[..], path].into_iter().flat_map(|part| part.split(|byte| *byte == b'/')) {
        match name {
            b"" | b"." => {}
            b".." => clean.truncate(clean.iter().rposition(|byte| *byte == b'/').unwrap_or(0)),
            _ => clean.extend(b"/".iter().chain(name)),
        }
    }
    clean
}

pub(crate) fn inode_at(directory: usize, path: &CStr) -> Option<u64> {
    const WITHOUT_FOLLOWING: usize = 0x100;
    const WANTS_INODE: usize = 0x100;
    let mut status = [0_u64; 32];
    // SAFETY: the buffer has the size of `struct statx`.
    let result =
        unsafe { kernel::call(STATX, [directory, input(path), WITHOUT_FOLLOWING, WANTS_INODE, output(&mut status)]) };
    (result == 0).then_some(status[4])
}

/// The directory that has the entry `path`.
fn parent(path: &CStr) -> CString {
    let path = path.to_bytes();
    let end = path.iter().rposition(|byte| *byte != b'/').unwrap_or(0);
    let start = path[..end].iter().rposition(|byte| *byte == b'/').map_or(0, |slash| slash + 1);
    CString::new([&path[..start], b"."].concat()).unwrap_or_default()
}

fn is_under(path: &[u8], directory: &[u8]) -> bool {
    matches!(path.strip_prefix(directory), Some([] | [b'/', ..]))
}

pub(crate) struct Files {
    /// The run's own `TMPDIR`. The default, `/tmp`, is shared.
    temporary: Option<Vec<u8>>,
    real_start: u64,
    /// The virtual time of the last change, by inode.
    changed: BTreeMap<u64, u64>,
}

impl Files {
    pub(crate) fn new(temporary: Option<&CStr>) -> Files {
        let temporary = temporary.filter(|it| !it.is_empty()).map(|it| absolute(WORKING_DIRECTORY, it.to_bytes()));
        // The kernel stamps files with a clock that lags by up to 10 ms.
        Files { temporary, real_start: real_time() - SECOND / 100, changed: BTreeMap::new() }
    }

    /// Whether another run could use this absolute path. The recorder's trace has a name of its own in each run.
    fn is_shared(&self, path: &[u8]) -> bool {
        let is_device = is_under(path, b"/dev") && !is_under(path, b"/dev/shm");
        !is_device && !path.ends_with(b".pscope") && !self.temporary.as_ref().is_some_and(|own| is_under(path, own))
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
                STATX => self.file_status(arguments),
                _ if is_hidden(path) => ENOENT,
                _ => self.change_files(number, arguments),
            }
        }
    }

    /// Makes a call, and notes whether it tries to change a shared path.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn change_files(&mut self, number: usize, arguments: Arguments) -> isize {
        const HERE: usize = WORKING_DIRECTORY;
        let [a, b, c, d, ..] = arguments;
        // SAFETY: the caller's promise.
        unsafe {
            let paths: &[(usize, usize)] = match number {
                OPEN if b & WRITING == 0 => &[],
                OPENAT if c & WRITING == 0 => &[],
                OPENAT2 if load::<usize>(c).unwrap_or(0) & WRITING == 0 => &[],
                OPENAT | OPENAT2 | FCHMODAT | MKDIRAT | MKNODAT | UNLINKAT => &[(a, b)],
                RENAME => &[(HERE, a), (HERE, b)],
                RENAMEAT | RENAMEAT2 => &[(a, b), (c, d)],
                LINK | SYMLINK => &[(HERE, b)],
                LINKAT => &[(c, d)],
                SYMLINKAT => &[(b, c)],
                _ => &[(HERE, a)],
            };
            let paths = paths.iter().filter(|(_, path)| *path != 0).map(|(at, path)| (*at, CStr::from_ptr(*path as _)));
            if paths.clone().any(|(_, path)| is_read_only(path)) {
                return EROFS;
            }
            let before = Vec::from_iter(paths.clone().map(|(directory, path)| inode_at(directory, path)));
            let result = kernel::call(number, arguments);
            // `create_dir_all` tries this before it checks.
            if matches!(number, MKDIR | MKDIRAT) && result == EEXIST {
                return result;
            }
            for ((directory, path), before) in paths.zip(before) {
                self.note_write(directory, path.to_bytes());
                if inode_at(directory, path) != before {
                    inode_at(directory, &parent(path)).into_iter().for_each(|inode| self.note_change(inode));
                }
            }
            result
        }
    }

    fn note_write(&self, directory: usize, path: &[u8]) {
        let is_watched = !self.is_in_harness() && self.log.get(Header::HasWritten) == 0;
        if is_watched && self.files.is_shared(&absolute(directory, path)) {
            self.log.set(Header::HasWritten, 1);
        }
    }

    /// Notes that a Unix socket gets this name, which ends with a zero.
    pub(crate) fn note_bound(&self, name: &[u8]) {
        match name {
            // All processes share the abstract names.
            [0, ..] => self.log.set(Header::HasWritten, 1),
            _ => self.note_write(WORKING_DIRECTORY, name.strip_suffix(&[0]).unwrap_or(name)),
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
                (kernel::call(STATX, arguments), arguments[4], self.files.real_start..=real_time());
            let read = |address| load(address).map_or(0, clock::ns);
            let is_unchanged = result == 0 && read(status + CHANGE_TIME) < *run.start();
            for time in TIMES.map(|offset| status + offset).into_iter().filter(|_| result == 0) {
                let ns = match read(time) {
                    real if run.contains(&real) => {
                        let inode = load(status + INODE).unwrap_or(0);
                        *self.files.changed.entry(inode).or_insert(self.queue.now) + self.clock.start(REALTIME)
                    }
                    real if is_unchanged && real < *run.start() => self.clock.before_start(real),
                    _ => continue,
                };
                store(time, [ns / SECOND, ns % SECOND]);
            }
            result
        }
    }
}
