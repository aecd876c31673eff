//! The operations on real files and descriptors that the machines need, as safe functions.

use alloc::vec::Vec;
use alloc::{format, vec};

use crate::files::absolute;
use crate::kernel::{self, *};

const HERE: usize = WORKING_DIRECTORY;
const READ_WRITE: usize = 2;
const PATH_ONLY: usize = 0o10_000_000;

/// A descriptor of the scheduler's own.
pub(crate) struct Handle(pub(crate) usize);

impl Handle {
    fn open(directory: usize, path: &[u8], flags: usize) -> Option<Handle> {
        // SAFETY: the path ends with a zero.
        usize::try_from(unsafe { kernel::call(OPENAT, [directory, input(&*ended(path)), flags]) }).ok().map(Handle)
    }

    /// Refers to a file or directory, but can neither read nor write it.
    pub(super) fn at(directory: usize, path: &[u8]) -> Option<Handle> {
        Handle::open(directory, path, PATH_ONLY)
    }

    /// Opens the file of `descriptor` again, with a position and locks of its own.
    pub(super) fn reopen(descriptor: usize) -> Option<Handle> {
        Handle::open(HERE, format!("/proc/self/fd/{}", descriptor as i32).as_bytes(), READ_WRITE)
    }

    pub(super) fn size(&self) -> u64 {
        const FROM_END: usize = 2;
        // SAFETY: no pointers.
        unsafe { kernel::call(LSEEK, [self.0, 0, FROM_END]) }.max(0) as u64
    }

    pub(super) fn read(&self, offset: u64, length: u64) -> Vec<u8> {
        let mut bytes = vec![0; length as usize];
        // SAFETY: the buffer is valid for its length.
        let count = unsafe { kernel::call(PREAD, [self.0, output(&mut bytes[..]), bytes.len(), offset as usize]) };
        expect(count == length as isize);
        bytes
    }

    /// Writes `bytes` at `offset`, and then sets the size of the file.
    pub(super) fn restore(&self, offset: u64, bytes: &[u8], size: u64) {
        // SAFETY: the buffer is valid for its length.
        unsafe {
            expect(kernel::call(PWRITE, [self.0, input(bytes), bytes.len(), offset as usize]) == bytes.len() as isize);
            expect(kernel::call(FTRUNCATE, [self.0, size as usize]) == 0);
        }
    }

    /// Makes it the working directory.
    pub(super) fn enter(&self) {
        // SAFETY: no pointers.
        unsafe { kernel::call(FCHDIR, [self.0]) };
    }

    /// Closes `descriptor`, but keeps its number in use. Whatever still has that number then cannot reach another file.
    pub(super) fn replace(&self, descriptor: usize) {
        // SAFETY: no pointers.
        unsafe { kernel::call(DUP2, [self.0, descriptor]) };
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        kernel::close(self.0 as i32);
    }
}

/// The path of an open file, without symbolic links.
pub(super) fn path_of(descriptor: usize) -> Vec<u8> {
    absolute(descriptor, b"")
}

/// The same for an entry of a directory, which need not exist.
pub(super) fn resolve(directory: usize, path: &[u8]) -> Option<Vec<u8>> {
    let path = &path[..=path.iter().rposition(|byte| *byte != b'/')?];
    let (parent, name) = path.split_at(path.iter().rposition(|byte| *byte == b'/').map_or(0, |slash| slash + 1));
    Some(absolute(Handle::at(directory, &[parent, b"."].concat())?.0, name))
}

/// The flags with which a file was opened, and its position.
pub(super) fn state_of(descriptor: usize) -> (usize, u64) {
    const GET_FLAGS: usize = 3;
    const FROM_HERE: usize = 1;
    // SAFETY: no pointers.
    unsafe {
        (kernel::call(FCNTL, [descriptor, GET_FLAGS]) as usize, kernel::call(LSEEK, [descriptor, 0, FROM_HERE]) as u64)
    }
}

/// Closing a file does not release its locks while it is mapped.
pub(super) fn unlock(descriptor: usize) {
    const UNLOCK: usize = 8;
    const SET_LOCK_OF_DESCRIPTION: usize = 37;
    const WHOLE_FILE_UNLOCKED: [u64; 4] = [2, 0, 0, 0];
    // SAFETY: the buffer is a `struct flock`.
    unsafe {
        kernel::call(FLOCK, [descriptor, UNLOCK]);
        kernel::call(FCNTL, [descriptor, SET_LOCK_OF_DESCRIPTION, input(&WHOLE_FILE_UNLOCKED)]);
    }
}

pub(super) fn link(old: &[u8], new: &[u8]) -> bool {
    // SAFETY: the paths end with a zero.
    unsafe { kernel::call(LINKAT, [HERE, input(&*ended(old)), HERE, input(&*ended(new))]) == 0 }
}

pub(super) fn rename(old: &[u8], new: &[u8]) {
    // SAFETY: the paths end with a zero.
    unsafe { kernel::call(RENAMEAT, [HERE, input(&*ended(old)), HERE, input(&*ended(new))]) };
}

pub(super) fn create_directory(path: &[u8]) {
    // SAFETY: the path ends with a zero.
    unsafe { kernel::call(MKDIRAT, [HERE, input(&*ended(path)), 0o777]) };
}

/// Removes a file or an empty directory.
pub(super) fn remove(path: &[u8]) {
    const DIRECTORY: usize = 0x200;
    // SAFETY: the path ends with a zero.
    let _ =
        [0, DIRECTORY].iter().any(|flags| unsafe { kernel::call(UNLINKAT, [HERE, input(&*ended(path)), *flags]) } == 0);
}

/// All descriptors of the process, in ascending order.
pub(crate) fn descriptors() -> Vec<usize> {
    const LENGTH: usize = 16;
    const NAME: usize = 19;
    let list = Handle::open(HERE, b"/proc/self/fd", 0).unwrap_or_else(|| give_up("it cannot list its descriptors"));
    let (mut all, mut buffer) = (Vec::new(), vec![0_u8; 4096]);
    // SAFETY: the buffer is valid for its length.
    while let count @ 1.. = unsafe { kernel::call(GETDENTS, [list.0, output(&mut buffer[..]), buffer.len()]) } {
        let mut rest = &buffer[..count as usize];
        while !rest.is_empty() {
            let digits = rest[NAME..].iter().take_while(|it| it.is_ascii_digit()).map(|it| usize::from(it - b'0'));
            all.extend(digits.reduce(|number, digit| 10 * number + digit).filter(|number| *number != list.0));
            rest = &rest[u16::from_ne_bytes([rest[LENGTH], rest[LENGTH + 1]]).into()..];
        }
    }
    all
}

/// The usual limit is meant for one machine.
pub(super) fn allow_more_descriptors() {
    const OPEN_FILES: usize = 7;
    let mut limits = [0_usize; 2];
    // SAFETY: both buffers are a `struct rlimit`.
    unsafe {
        kernel::call(GETRLIMIT, [OPEN_FILES, output(&mut limits)]);
        kernel::call(SETRLIMIT, [OPEN_FILES, input(&[limits[1]; 2])]);
    }
}

fn ended(path: &[u8]) -> Vec<u8> {
    [path, &[0]].concat()
}

fn expect(has_worked: bool) {
    if !has_worked {
        give_up("it cannot read or restore a file of a node; is the temporary directory full?");
    }
}
