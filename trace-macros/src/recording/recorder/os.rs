//! The recorder's platform-specific code: clocks, file mapping and locking, and exit and fork hooks.
//!
//! Each function has a correct fallback on platforms that lack the feature it uses. Signal handling is in `holes.rs`.

mod cargo;
mod machine;
pub(super) mod simulator;

use std::fmt;
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::OnceLock;
use std::time::Instant;

use peerscope_format::wire::Tick;

pub(crate) use self::cargo::cargo_run;
pub(crate) use self::machine::{boot, host, monotonic_ns};

/// Mappings start and end at multiples of this in the file, so that a forked child can replace parts of them. It is the
/// page size of Apple silicon. Windows has no fork, and cannot map beyond the end of a file.
const MAPPING_UNIT: usize = if cfg!(unix) { 16 << 10 } else { 4 << 10 };

/// The clock of a trace: cheap ticks, and nanoseconds since its start for calibration.
#[derive(Debug)]
pub(crate) struct RecorderClock {
    pub(crate) tick: Tick,
    base_ticks: u64,
    start: Instant,
    /// The clock of `peerscope --simulate`. Reading it takes no virtual time, so an event does not change the schedule.
    simulated: Option<extern "C" fn() -> u64>,
}

impl RecorderClock {
    pub(crate) fn start() -> Self {
        let simulated = simulator::attach();
        let tick = if simulated.is_none() && has_invariant_counter() { Tick::Counter } else { Tick::Nanosecond };
        let base_ticks = if tick == Tick::Counter { counter() } else { 0 };
        RecorderClock { tick, base_ticks, start: Instant::now(), simulated }
    }

    /// Returns the time in ticks. It never decreases on one thread.
    #[inline]
    pub(crate) fn ticks(&self) -> u64 {
        match self.tick {
            Tick::Counter => counter().wrapping_sub(self.base_ticks),
            Tick::Nanosecond => self.elapsed_ns(),
        }
    }

    pub(crate) fn elapsed_ns(&self) -> u64 {
        self.simulated.map_or_else(|| self.start.elapsed().as_nanos() as u64, |clock| clock())
    }

    /// Spins until the time is later than `floor`, and returns it.
    pub(crate) fn ticks_after(&self, floor: u64) -> u64 {
        loop {
            let ticks = self.ticks();
            if ticks > floor {
                return ticks;
            }
            std::hint::spin_loop();
        }
    }

    /// Returns the current time in both ticks and nanoseconds. Of three readings, it uses the one that took the least
    /// time.
    pub(crate) fn pair(&self) -> (u64, u64) {
        let read = || {
            let before = self.ticks();
            let ns = self.elapsed_ns();
            let after = self.ticks();
            (after.saturating_sub(before), before + after.saturating_sub(before) / 2, ns)
        };
        let (_, ticks, ns) = [read(), read(), read()].into_iter().min().unwrap_or_default();
        if self.tick == Tick::Nanosecond { (ns, ns) } else { (ticks, ns) }
    }
}

/// Reads the processor's constant-rate time stamp counter.
#[cfg(target_arch = "x86_64")]
#[inline]
fn counter() -> u64 {
    // SAFETY: every x86-64 processor has this instruction; it only reads a register.
    unsafe { std::arch::x86_64::_rdtsc() }
}

#[cfg(not(target_arch = "x86_64"))]
fn counter() -> u64 {
    0
}

/// Whether the counter runs at one rate on all cores and in all sleep states (CPUID 0x80000007, EDX bit 8).
#[cfg(target_arch = "x86_64")]
fn has_invariant_counter() -> bool {
    use std::arch::x86_64::__cpuid;
    __cpuid(0x8000_0000).eax >= 0x8000_0007 && __cpuid(0x8000_0007).edx & (1 << 8) != 0
}

#[cfg(not(target_arch = "x86_64"))]
fn has_invariant_counter() -> bool {
    false
}

/// Extends `file` to at least `len` bytes and reserves the disk space, so that a later store into its mapping cannot
/// fail.
pub(crate) fn reserve(file: &File, from: u64, len: u64) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        use std::os::fd::AsRawFd;
        // Allocate in pieces. Before Linux 6.13, a signal makes tmpfs abandon the whole call, so a profiler's timer
        // could keep a long call from ever finishing.
        const PIECE: u64 = 1 << 20;
        let mut at = from;
        while at < len {
            let now = PIECE.min(len - at);
            // SAFETY: a call with an open descriptor and no pointers.
            match unsafe { libc::fallocate(file.as_raw_fd(), 0, at as libc::off_t, now as libc::off_t) } {
                0 => at += now,
                _ => match io::Error::last_os_error().raw_os_error() {
                    Some(libc::EINTR) => {}
                    Some(libc::EOPNOTSUPP | libc::ENOSYS) => break,
                    _ => return Err(io::Error::last_os_error()),
                },
            }
        }
        if at >= len {
            return Ok(());
        }
    }
    write_zeros(file, from, len)
}

/// Returns the process's file size limit. The kernel kills a process that exceeds it (SIGXFSZ).
pub(crate) fn longest_file() -> u64 {
    #[cfg(unix)]
    {
        let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
        // SAFETY: the pointer leads to a valid `rlimit` for the time of the call.
        if unsafe { libc::getrlimit(libc::RLIMIT_FSIZE, &raw mut limit) } == 0 {
            return limit.rlim_cur;
        }
    }
    u64::MAX
}

/// Reserves disk space by writing zeros. This is the slow fallback for file systems that cannot preallocate.
fn write_zeros(file: &File, from: u64, len: u64) -> io::Result<()> {
    use std::io::{Seek, SeekFrom, Write};
    let mut file = file;
    file.seek(SeekFrom::Start(from))?;
    let zeros = [0_u8; 1 << 16];
    let mut left = len - from;
    while left > 0 {
        let now = left.min(zeros.len() as u64);
        file.write_all(&zeros[..now as usize])?;
        left -= now;
    }
    Ok(())
}

/// Takes all page faults of a mapped range now, so that they do not slow down the program's events later.
///
/// The range must be unused, page-aligned, and in a mapping of `file` at `offset`. It is first written with zeros.
/// Otherwise a fault on a page outside the page cache makes the kernel read ahead by megabytes, even in a new file.
/// That blocks the thread for more than a millisecond.
///
/// An error means that the disk is full despite the reservation, which not every file system honors.
pub(crate) fn populate(file: &File, offset: u64, start: *mut u8, len: usize) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        use std::os::fd::AsRawFd;
        static ZEROS: [u8; 4096] = [0; 4096];
        let page = libc::iovec { iov_base: ZEROS.as_ptr().cast_mut().cast(), iov_len: ZEROS.len() };
        let pages = [page; 16];
        let mut done = 0;
        while done < len {
            let count = (len - done).div_ceil(ZEROS.len()).min(pages.len());
            // SAFETY: the kernel reads `count` vectors of constant memory.
            let written = unsafe {
                libc::pwritev(file.as_raw_fd(), pages.as_ptr(), count as i32, (offset as usize + done) as libc::off_t)
            };
            match usize::try_from(written) {
                // Less than a page fits.
                Ok(written) if written < ZEROS.len() => return Err(io::ErrorKind::StorageFull.into()),
                Ok(written) => done += written / ZEROS.len() * ZEROS.len(),
                Err(_) if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => {}
                Err(_) => return Err(io::Error::last_os_error()),
            }
        }
        // SAFETY: the advice changes no contents. If the kernel does not support it, the page faults just happen later.
        unsafe { libc::madvise(start.cast(), len, libc::MADV_POPULATE_WRITE) };
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (file, offset, start, len);
    Ok(())
}

/// Replaces a mapped range with anonymous memory, and returns whether that worked. It is safe to call in a signal
/// handler.
#[cfg(unix)]
pub(crate) fn cover_by_memory(start: usize, len: usize) -> bool {
    // SAFETY: the call only queries a number.
    let page = unsafe { libc::sysconf(libc::_SC_PAGESIZE) } as usize;
    // If the system's pages are larger than the range, the rest of those pages is replaced too.
    let (begin, end) = (start / page * page, (start + len).next_multiple_of(page));
    let (access, sort) =
        (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED);
    let begin = std::ptr::without_provenance_mut(begin);
    // SAFETY: the range lies in one of our mappings, which is only used as bytes that may change at any time.
    unsafe { libc::mmap(begin, end - begin.addr(), access, sort, -1, 0) == begin }
}

/// Prints a warning to stderr, bypassing the stderr lock, which the program may hold.
pub(crate) fn warn(text: fmt::Arguments<'_>) {
    let line = format!("peerscope: {text}\n");
    #[cfg(unix)]
    {
        let mut rest = line.as_bytes();
        while !rest.is_empty() {
            // SAFETY: the kernel reads `rest`.
            match usize::try_from(unsafe { libc::write(2, rest.as_ptr().cast(), rest.len()) }) {
                Ok(written) => rest = &rest[written..],
                Err(_) if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => {}
                // If stderr is closed, the warning is dropped.
                Err(_) => return,
            }
        }
    }
    #[cfg(not(unix))]
    {
        use std::io::Write as _;
        let _ = io::stderr().write_all(line.as_bytes());
    }
}

/// Allows `process` and its descendants to attach to this process with `ptrace`. Under Linux's Yama module, which most
/// distributions enable, they could otherwise attach only to their own descendants. Elsewhere it has no effect.
pub(crate) fn allow_debuggers(process: u32) {
    #[cfg(target_os = "linux")]
    // SAFETY: the call takes numbers only.
    unsafe {
        libc::prctl(libc::PR_SET_PTRACER, libc::c_ulong::from(process), 0, 0, 0)
    };
    #[cfg(not(target_os = "linux"))]
    let _ = process;
}

/// Returns the start time of this process, in the system's units. Together with the process id, it identifies the
/// process.
pub(crate) fn process_start() -> Option<u64> {
    // The program's name is in parentheses, and may itself contain some.
    let status = std::fs::read_to_string("/proc/self/stat").ok()?;
    status.rsplit_once(')')?.1.split_whitespace().nth(19)?.parse().ok()
}

/// Whether the process has at most `most` threads. It is always `false` on systems other than Linux.
pub(crate) fn has_threads_at_most(most: usize) -> bool {
    threads().is_some_and(|threads| threads.count() <= most)
}

/// The directories of this process's threads, on Linux. Wine also exposes them, but with unrelated IDs.
pub(crate) fn threads() -> Option<std::fs::ReadDir> {
    if cfg!(target_os = "linux") { std::fs::read_dir("/proc/self/task").ok() } else { None }
}

/// Creates a file that only its owner can read, or that all users can read if `shared` is set. Fails if the file
/// already exists.
pub(crate) fn create_private(path: &Path, shared: bool) -> io::Result<File> {
    let mut options = File::options();
    options.read(true).write(true).create_new(true);
    #[cfg(unix)]
    {
        use std::os::unix::fs::OpenOptionsExt;
        options.mode(if shared { 0o644 } else { 0o600 });
    }
    #[cfg(not(unix))]
    let _ = shared;
    options.open(path)
}

/// Marks `file` as being recorded until it is closed. Readers test for that with a shared lock on the whole file.
pub(crate) fn lock(file: &File) -> io::Result<()> {
    #[cfg(windows)]
    {
        use std::os::windows::io::AsRawHandle;
        use windows_sys::Win32::Storage::FileSystem::{LOCKFILE_EXCLUSIVE_LOCK, LockFileEx};
        // Locked bytes cannot be read through other handles, so the lock covers one byte far beyond the contents.
        let mut position = windows_sys::Win32::System::IO::OVERLAPPED::default();
        position.Anonymous.Anonymous.OffsetHigh = 1 << 30;
        // SAFETY: the handle is open and synchronous, so `position` is not used after the call.
        let locked = unsafe { LockFileEx(file.as_raw_handle(), LOCKFILE_EXCLUSIVE_LOCK, 0, 1, 0, &raw mut position) };
        if locked == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
    }
    #[cfg(not(windows))]
    file.lock()
}

/// Whether `file` is the one that `path` names now.
pub(crate) fn is_at(file: &File, path: &Path) -> bool {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        let id = |found: std::fs::Metadata| (found.dev(), found.ino());
        file.metadata().map(id).ok().is_some_and(|own| std::fs::symlink_metadata(path).map(id).ok() == Some(own))
    }
    #[cfg(not(unix))]
    {
        let _ = file;
        path.exists()
    }
}

/// Calls `hook` with the exit status, where it is known, when the process ends by itself.
pub(crate) fn at_exit(hook: fn(Option<i32>)) {
    static HOOK: OnceLock<fn(Option<i32>)> = OnceLock::new();
    if HOOK.set(hook).is_err() {
        return;
    }
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        unsafe extern "C" {
            fn on_exit(hook: extern "C" fn(libc::c_int, *mut libc::c_void), argument: *mut libc::c_void)
            -> libc::c_int;
        }
        extern "C" fn run(status: libc::c_int, _: *mut libc::c_void) {
            if let Some(hook) = HOOK.get() {
                // `_exit` keeps the low eight bits.
                hook(Some(status & 0xff));
            }
        }
        // Keep this library loaded. If it is a plugin, unloading it would leave `run` dangling.
        // SAFETY: `info` is written before it is read, and with `RTLD_NOLOAD`, `dlopen` never loads a new library.
        unsafe {
            let mut info = std::mem::zeroed::<libc::Dl_info>();
            if libc::dladdr(run as *const libc::c_void, &raw mut info) != 0 {
                libc::dlopen(info.dli_fname, libc::RTLD_LAZY | libc::RTLD_NOLOAD | libc::RTLD_NODELETE);
            }
        }
        // SAFETY: `run` stays valid for the life of the process, and does not use the argument pointer.
        unsafe { on_exit(run, std::ptr::null_mut()) };
    }
    #[cfg(all(any(unix, windows), not(all(target_os = "linux", target_env = "gnu"))))]
    {
        extern "C" fn run() {
            if let Some(hook) = HOOK.get() {
                hook(None);
            }
        }
        // SAFETY: `run` stays valid for the life of the process.
        unsafe { libc::atexit(run) };
    }
}

/// Registers fork handlers: `before` runs before each fork, then `in_parent` in the parent and `in_child` first thing
/// in the child. A raw system call bypasses them.
#[cfg(unix)]
pub(crate) fn around_forks(before: extern "C" fn(), in_parent: extern "C" fn(), in_child: extern "C" fn()) {
    unsafe extern "C" {
        fn pthread_atfork(
            prepare: Option<extern "C" fn()>,
            parent: Option<extern "C" fn()>,
            child: Option<extern "C" fn()>,
        ) -> libc::c_int;
    }
    // SAFETY: the handlers stay valid for the life of the process. The call fails only if memory runs out.
    unsafe { pthread_atfork(Some(before), Some(in_parent), Some(in_child)) };
}

/// Asks the kernel to zero `page` in every forked child, where that is supported, so that a child can detect the fork.
pub(crate) fn empty_in_children<T>(page: &'static T) {
    #[cfg(target_os = "linux")]
    {
        let start = std::ptr::from_ref(page).cast_mut().cast();
        // SAFETY: the advice changes nothing in this process, and all zeros is a valid value for `page`.
        unsafe { libc::madvise(start, size_of::<T>(), libc::MADV_WIPEONFORK) };
    }
    #[cfg(not(target_os = "linux"))]
    let _ = page;
}

/// Closes the file behind `file`, but keeps its descriptor number in use. It is safe to call in a forked child.
#[cfg(unix)]
pub(crate) fn close_keeping_descriptor(file: &File) {
    use std::os::fd::AsRawFd;
    // SAFETY: the calls take open descriptors and a constant string. If they fail, the file stays open.
    unsafe {
        let nothing = libc::open(c"/dev/null".as_ptr(), libc::O_RDWR | libc::O_CLOEXEC);
        if nothing >= 0 {
            libc::dup2(nothing, file.as_raw_fd());
            libc::fcntl(file.as_raw_fd(), libc::F_SETFD, libc::FD_CLOEXEC);
            libc::close(nothing);
        }
    }
}

/// Makes the descriptor of `old` refer to the file of `new`.
#[cfg(unix)]
pub(crate) fn replace(old: &File, new: &File) -> io::Result<()> {
    use std::os::fd::AsRawFd;
    // SAFETY: both descriptors are open.
    let failed = unsafe {
        libc::dup2(new.as_raw_fd(), old.as_raw_fd()) < 0
            || libc::fcntl(old.as_raw_fd(), libc::F_SETFD, libc::FD_CLOEXEC) < 0
    };
    if failed { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Widens a range of the file to whole mapping units. Returns the number of bytes added before it, and the new length.
fn widen(offset: u64, len: usize) -> (usize, usize) {
    let before = offset as usize % MAPPING_UNIT;
    (before, (before + len).next_multiple_of(MAPPING_UNIT))
}

/// Maps a range of `file` for the life of the process.
pub(crate) fn map(file: &File, offset: u64, len: usize) -> io::Result<*mut u8> {
    let (before, len) = widen(offset, len);
    let mapping = memmap2::MmapOptions::new().offset(offset - before as u64).len(len).map_raw(file)?;
    Ok(std::mem::ManuallyDrop::new(mapping).as_mut_ptr().wrapping_add(before))
}

/// Replaces a range from [`map`] with a range of `file` at the same position within a mapping unit. The rest of the
/// first and last unit is replaced too.
#[cfg(unix)]
pub(crate) fn map_over(start: *mut u8, len: usize, file: &File, offset: u64) -> io::Result<()> {
    use std::os::fd::AsRawFd;
    let (before, len) = widen(offset, len);
    let (start, offset) = (start.wrapping_sub(before), offset - before as u64);
    let (access, sort) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_FIXED);
    // SAFETY: the range is already a shared mapping, and is only used as bytes that may change at any time.
    let mapped = unsafe { libc::mmap(start.cast(), len, access, sort, file.as_raw_fd(), offset as libc::off_t) };
    if mapped == start.cast() { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// The kernel's ID of this process, by which the command finds its trace. A simulated node has a larger, made-up one.
pub(super) fn process_id() -> u32 {
    const LARGEST_ON_LINUX: u32 = 1 << 22;
    let id = std::process::id();
    if !cfg!(target_os = "linux") || id <= LARGEST_ON_LINUX {
        return id;
    }
    let link = std::fs::read_link("/proc/self").unwrap_or_default();
    link.to_string_lossy().parse().unwrap_or(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_pairs_move_forward() {
        let clock = RecorderClock::start();
        let (one, other) = (clock.pair(), clock.pair());
        assert!(one.0 <= other.0 && one.1 <= other.1);
    }
}
