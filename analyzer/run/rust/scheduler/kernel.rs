//! Makes the scheduler's own system calls, which must reach the real kernel. They bypass the C library and the
//! [filter](crate::traps) that intercepts the program's calls. Also defines Linux's constants.

use crate::arch;
pub(crate) use crate::arch::calls::*;

macro_rules! constants {
    ($type:ty: $($name:ident = $value:expr),* $(,)?) => { $(pub(crate) const $name: $type = $value;)* };
}
pub(crate) use constants;

// Newer calls have the same number everywhere.
constants! { usize:
    IO_URING_SETUP = 425, PIDFD_OPEN = 434, CLONE3 = 435, OPENAT2 = 437, EPOLL_PWAIT2 = 441, FUTEX_WAITV = 449,
    FCHMODAT2 = 452,
}

// Results are negated error numbers.
constants! { isize:
    ENOENT = -2, EINTR = -4, EAGAIN = -11, EINVAL = -22, EPIPE = -32, ENOSYS = -38, EDESTADDRREQ = -89, EMSGSIZE = -90,
    ENOPROTOOPT = -92, EAFNOSUPPORT = -97, EADDRINUSE = -98, ENOTCONN = -107, ETIMEDOUT = -110, ECONNREFUSED = -111, EEXIST = -17,
    EROFS = -30, ECONNRESET = -104, EINPROGRESS = -115, EBADF = -9, EIO = -5, ENOSPC = -28,
}

constants! { usize: FUTEX_WAIT = 0, FUTEX_WAKE = 1, FUTEX_PRIVATE = 128, SOL_SOCKET = 1 }

/// `AT_FDCWD`.
pub(crate) const WORKING_DIRECTORY: usize = -100_isize as usize;

pub(crate) type Arguments = [usize; 6];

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
    unsafe fn directly(number: usize, [a, b, c, d, e, f]: Arguments) -> isize {
        // SAFETY: the caller's promise.
        unsafe { peerscope_kernel(a, b, c, d, e, f, number) }
    }
    // SAFETY: the caller's promise.
    unsafe { arch::adapt(number, padded(arguments), directly) }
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

/// Opens a file with the number `descriptor`, which must not be the lowest free one.
///
/// # Safety
/// `path` must be the address of a string that ends with a zero.
pub(crate) unsafe fn open_as(descriptor: i32, path: usize, mode: usize) -> Option<()> {
    // SAFETY: the caller's promise.
    let opened = usize::try_from(unsafe { call(OPEN, [path, mode]) }).ok()?;
    // SAFETY: no pointers.
    let result = unsafe { call(DUP2, [opened, descriptor as usize]) };
    close(opened as i32);
    (result >= 0).then_some(())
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
    map_near(0, bytes, file)
}

/// Maps a file at the start of a huge page. Linux does so by itself for a file on disk, but not for one in memory, and
/// the addresses of the program's stacks must not depend on that.
pub(crate) fn map_aligned(bytes: usize, file: i32) -> usize {
    const HUGE_PAGE: usize = 2 << 20;
    let room = map(bytes + HUGE_PAGE, None);
    // SAFETY: nothing uses that mapping.
    unsafe { call(MUNMAP, [room, bytes + HUGE_PAGE]) };
    map_near((room + 1).next_multiple_of(HUGE_PAGE), bytes, Some(file))
}

/// The mapping is at `hint` if that is free and not 0.
fn map_near(hint: usize, bytes: usize, file: Option<i32>) -> usize {
    const READ_WRITE: usize = 3;
    const SHARED: usize = 1;
    const PRIVATE_ANONYMOUS_UNRESERVED: usize = 0x4022;
    let flags = if file.is_some() { SHARED } else { PRIVATE_ANONYMOUS_UNRESERVED };
    // SAFETY: the kernel chooses an unused address.
    let address = unsafe { call(MMAP, [hint, bytes, READ_WRITE, flags, file.unwrap_or(-1) as usize, 0]) };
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
