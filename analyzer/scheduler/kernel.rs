//! Makes the scheduler's own system calls, which must reach the real kernel. They bypass the C library and the
//! [filter](crate::traps) that intercepts the program's calls. Also defines Linux's constants for x86-64.

use core::arch::global_asm;

macro_rules! constants {
    ($type:ty: $($name:ident = $value:expr),* $(,)?) => { $(pub(crate) const $name: $type = $value;)* };
}

constants! { usize:
    READ = 0, WRITE = 1, OPEN = 2, CLOSE = 3, FSTAT = 5, POLL = 7, MMAP = 9, SIGACTION = 13, SIGPROCMASK = 14, READV = 19,
    WRITEV = 20, ACCESS = 21, SELECT = 23, SCHED_YIELD = 24, DUP2 = 33, PAUSE = 34, NANOSLEEP = 35, ALARM = 37,
    SETITIMER = 38, GETPID = 39, SENDFILE = 40, SOCKET = 41, CONNECT = 42, ACCEPT = 43, SENDTO = 44, RECVFROM = 45,
    SENDMSG = 46, RECVMSG = 47, SHUTDOWN = 48, BIND = 49, LISTEN = 50, GETSOCKNAME = 51, GETPEERNAME = 52,
    SETSOCKOPT = 54, GETSOCKOPT = 55, CLONE = 56, FORK = 57, VFORK = 58, EXECVE = 59, EXIT = 60, KILL = 62, FCNTL = 72,
    GETTIMEOFDAY = 96, GETRLIMIT = 97, SIGTIMEDWAIT = 128, SIGSUSPEND = 130, PRCTL = 157, GETTID = 186, TKILL = 200,
    TIME = 201, FUTEX = 202, SCHED_SETAFFINITY = 203, SCHED_GETAFFINITY = 204, IO_SETUP = 206, TIMER_CREATE = 222,
    CLOCK_GETTIME = 228, CLOCK_NANOSLEEP = 230, EXIT_GROUP = 231, EPOLL_WAIT = 232, EPOLL_CTL = 233, TGKILL = 234,
    INOTIFY_INIT = 253, OPENAT = 257, PSELECT = 270, PPOLL = 271, SPLICE = 275, EPOLL_PWAIT = 281,
    TIMERFD_CREATE = 283, TIMERFD_SETTIME = 286, TIMERFD_GETTIME = 287, ACCEPT4 = 288, SIGNALFD = 289, EVENTFD = 290,
    DUP3 = 292, INOTIFY_INIT1 = 294, RECVMMSG = 299, SENDMMSG = 307, SECCOMP = 317, GETRANDOM = 318,
    EXECVEAT = 322, STATX = 332, IO_URING_SETUP = 425, PIDFD_OPEN = 434, CLONE3 = 435, EPOLL_PWAIT2 = 441,
    FUTEX_WAITV = 449, MKDIR = 83, UNLINK = 87, SCHED_SETSCHEDULER = 144, TRUNCATE = 76, GETCWD = 79, RENAME = 82,
    RMDIR = 84, CREAT = 85, LINK = 86, SYMLINK = 88, READLINK = 89, CHMOD = 90, MKNOD = 133, MKDIRAT = 258, MKNODAT = 259,
    UNLINKAT = 263, RENAMEAT = 264, LINKAT = 265, SYMLINKAT = 266, FCHMODAT = 268, RENAMEAT2 = 316, OPENAT2 = 437,
}

// Results are negated error numbers.
constants! { isize:
    ENOENT = -2, EINTR = -4, EAGAIN = -11, EINVAL = -22, EPIPE = -32, ENOSYS = -38, EDESTADDRREQ = -89, EMSGSIZE = -90,
    EAFNOSUPPORT = -97, EADDRINUSE = -98, ENOTCONN = -107, ETIMEDOUT = -110, ECONNREFUSED = -111, EEXIST = -17,
}

constants! { usize: FUTEX_WAIT = 0, FUTEX_WAKE = 1, FUTEX_PRIVATE = 128, SOL_SOCKET = 1 }

pub(crate) type Arguments = [usize; 6];

// The filter recognizes our calls by the address after this one instruction.
global_asm!(
    ".globl peerscope_kernel, peerscope_kernel_return",
    ".hidden peerscope_kernel, peerscope_kernel_return",
    "peerscope_kernel:",
    ".cfi_startproc",
    "mov rax, [rsp + 8]",
    "mov r10, rcx",
    "syscall",
    "peerscope_kernel_return:",
    "ret",
    ".cfi_endproc",
);

extern "C" {
    fn peerscope_kernel(a: usize, b: usize, c: usize, d: usize, e: usize, f: usize, number: usize) -> isize;
    fn peerscope_kernel_return();
}

pub(crate) fn return_address() -> usize {
    peerscope_kernel_return as *const () as usize
}

/// Extends the arguments of a call with zeros.
pub(crate) fn padded<const N: usize>(arguments: [usize; N]) -> Arguments {
    core::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0))
}

/// # Safety
/// The arguments must be valid for the call.
pub(crate) unsafe fn call<const N: usize>(number: usize, arguments: [usize; N]) -> isize {
    let [a, b, c, d, e, f] = padded(arguments);
    // SAFETY: the caller's promise.
    unsafe { peerscope_kernel(a, b, c, d, e, f, number) }
}

/// An argument through which the kernel reads.
pub(crate) fn input<T: ?Sized>(value: &T) -> usize {
    value as *const T as *const u8 as usize
}

/// An argument through which the kernel writes.
pub(crate) fn output<T: ?Sized>(value: &mut T) -> usize {
    value as *mut T as *mut u8 as usize
}

/// What an argument points to; `None` if it is null.
///
/// # Safety
/// It must be null, or valid for reading a `T`.
pub(crate) unsafe fn load<T>(address: usize) -> Option<T> {
    // SAFETY: the caller's promise.
    (address != 0).then(|| unsafe { (address as *const T).read_unaligned() })
}

/// Writes through an argument, unless it is null.
///
/// # Safety
/// It must be null, or valid for writing a `T`.
pub(crate) unsafe fn store<T>(address: usize, value: T) {
    if address != 0 {
        // SAFETY: the caller's promise.
        unsafe { (address as *mut T).write_unaligned(value) }
    }
}

/// The elements of an array argument.
///
/// # Safety
/// It must be null or valid for `count` elements, for as long as the result is used.
pub(crate) unsafe fn array<'a, T>(address: usize, count: usize) -> &'a mut [T] {
    match address {
        0 => &mut [],
        // SAFETY: the caller's promise.
        _ => unsafe { core::slice::from_raw_parts_mut(address as *mut T, count) },
    }
}

pub(crate) fn close(descriptor: i32) {
    // SAFETY: no pointers.
    unsafe { call(CLOSE, [descriptor as usize]) };
}

pub(crate) fn exit(status: i32) -> ! {
    loop {
        // SAFETY: no pointers.
        unsafe { call(EXIT_GROUP, [status as usize]) };
    }
}

/// Ends a process in which the scheduler cannot work.
pub(crate) fn give_up(why: &str) -> ! {
    for text in ["peerscope: the scheduler cannot run: ", why, "\n"] {
        // SAFETY: the buffer is valid for its length.
        unsafe { call(WRITE, [2, input(text), text.len()]) };
    }
    exit(crate::protocol::BROKEN)
}

/// Maps `bytes` of a file, or of zeros if there is none. The mapping is never removed.
pub(crate) fn map(bytes: usize, file: Option<i32>) -> usize {
    const READ_WRITE: usize = 3;
    const SHARED: usize = 1;
    const PRIVATE_ANONYMOUS_UNRESERVED: usize = 0x4022;
    let flags = if file.is_some() { SHARED } else { PRIVATE_ANONYMOUS_UNRESERVED };
    // SAFETY: the kernel chooses an unused address.
    let address = unsafe { call(MMAP, [0, bytes, READ_WRITE, flags, file.unwrap_or(-1) as usize, 0]) };
    usize::try_from(address).unwrap_or_else(|_| give_up("it cannot map its memory; raise `ulimit -v`"))
}

/// Reads until `buffer` is full or the input ends, and returns the length.
pub(crate) fn read_fully(descriptor: i32, buffer: &mut [u8]) -> usize {
    let mut length = 0;
    while length < buffer.len() {
        let rest = &mut buffer[length..];
        // SAFETY: the buffer is valid for its length.
        match unsafe { call(READ, [descriptor as usize, output(rest), rest.len()]) } {
            EINTR => {}
            count if count > 0 => length += count as usize,
            _ => break,
        }
    }
    length
}
