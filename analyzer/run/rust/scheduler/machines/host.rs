//! The operations on real files and descriptors that the machines need, as safe functions.

use alloc::vec::Vec;
use alloc::{format, vec};
use core::str;

use crate::files::absolute;
use crate::kernel::{self, *};

const HERE: usize = WORKING_DIRECTORY;
const READ_WRITE: usize = 2;
const PATH_ONLY: usize = 0o10_000_000;
/// `RENAME_EXCHANGE`.
pub(super) const EXCHANGES: usize = 2;

/// What `statx` says about a file.
#[derive(Clone, Copy)]
pub(super) struct Status {
    pub(super) device: u64,
    pub(super) inode: u64,
    pub(super) mode: usize,
    pub(super) links: u64,
    pub(super) size: u64,
}

impl Status {
    /// Does not follow a link at the end of the path.
    pub(super) fn at(path: &[u8]) -> Option<Status> {
        const WITHOUT_FOLLOWING: usize = 0x100;
        Status::read(HERE, path, WITHOUT_FOLLOWING)
    }

    pub(super) fn of(descriptor: usize) -> Option<Status> {
        const WITHOUT_PATH: usize = 0x1000;
        Status::read(descriptor, b"", WITHOUT_PATH)
    }

    fn read(directory: usize, path: &[u8], flags: usize) -> Option<Status> {
        const BASIC_FIELDS: usize = 0x7ff;
        let mut words = [0_u64; 32];
        // SAFETY: the path ends with a zero, and the buffer has the size of `struct statx`.
        let result =
            unsafe { kernel::call(STATX, [directory, input(&*ended(path)), flags, BASIC_FIELDS, output(&mut words)]) };
        (result == 0).then_some(Status {
            device: words[17],
            inode: words[4],
            mode: usize::from((words[3] >> 32) as u16),
            links: u64::from(words[2] as u32),
            size: words[5],
        })
    }

    pub(super) fn is_regular(&self) -> bool {
        self.mode & 0o170_000 == 0o100_000
    }

    pub(super) fn is_directory(&self) -> bool {
        self.mode & 0o170_000 == 0o040_000
    }
}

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

    /// Opens a regular file to read and write it, with a position and locks of its own.
    pub(super) fn for_undo(path: &[u8], mode: usize) -> Option<Handle> {
        let handle = Handle::open(HERE, path, READ_WRITE);
        if handle.is_some() || mode & 0o600 == 0o600 {
            return handle;
        }
        // A program can write to a read-only file through the descriptor that has created it.
        set_mode(path, mode | 0o600);
        let handle = Handle::open(HERE, path, READ_WRITE);
        set_mode(path, mode);
        handle
    }

    pub(super) fn read(&self, offset: u64, length: u64) -> Option<Vec<u8>> {
        let mut bytes = vec![0; length as usize];
        // SAFETY: the buffer is valid for its length.
        let count = unsafe { kernel::call(PREAD, [self.0, output(&mut bytes[..]), bytes.len(), offset as usize]) };
        (length == 0 || count == length as isize).then_some(bytes)
    }

    pub(super) fn write(&self, offset: u64, bytes: &[u8]) -> bool {
        // SAFETY: the buffer is valid for its length.
        unsafe { kernel::call(PWRITE, [self.0, input(bytes), bytes.len(), offset as usize]) == bytes.len() as isize }
    }

    pub(super) fn set_size(&self, size: u64) -> bool {
        // SAFETY: no pointers.
        unsafe { kernel::call(FTRUNCATE, [self.0, size as usize]) == 0 }
    }

    /// Makes it the working directory.
    pub(super) fn enter(&self) {
        // SAFETY: the path ends with a zero.
        unsafe {
            // A node can lose the permission to enter its directory. It then gets one in which it cannot create a file,
            // and not that of the test.
            if kernel::call(FCHDIR, [self.0]) != 0 {
                kernel::call(CHDIR, [input(c"/proc/self")]);
            }
        }
    }

    /// The names in a directory that is open for reading.
    fn names(&self) -> Vec<Vec<u8>> {
        const LENGTH: usize = 16;
        const NAME: usize = 19;
        let mut names = Vec::new();
        let mut buffer = vec![0_u8; 4096];
        // SAFETY: the buffer is valid for its length.
        while let count @ 1.. = unsafe { kernel::call(GETDENTS, [self.0, output(&mut buffer[..]), buffer.len()]) } {
            let mut rest = &buffer[..count as usize];
            while !rest.is_empty() {
                let name = Vec::from_iter(rest[NAME..].iter().copied().take_while(|byte| *byte != 0));
                if name != b"." && name != b".." {
                    names.push(name);
                }
                rest = &rest[u16::from_ne_bytes([rest[LENGTH], rest[LENGTH + 1]]).into()..];
            }
        }
        names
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

/// Also follows links at the end of the path. A call can create the target of such a link.
pub(super) fn resolve_target(directory: usize, path: &[u8]) -> Option<Vec<u8>> {
    /// As in Linux.
    const MOST_LINKS: usize = 40;
    let mut path = resolve(directory, path)?;
    for _ in 0..MOST_LINKS {
        let Some(target) = read_link(&path) else { return Some(path) };
        let start = Handle::at(HERE, &[parent(&path), b"/"].concat())?;
        path = resolve(start.0, &target)?;
    }
    None
}

/// The directory that has an absolute path. That of the root is empty.
pub(super) fn parent(path: &[u8]) -> &[u8] {
    &path[..path.iter().rposition(|byte| *byte == b'/').unwrap_or(0)]
}

/// Whether the directory of an absolute path exists, and is reached without links.
pub(super) fn is_direct(path: &[u8]) -> bool {
    resolve(HERE, path).is_some_and(|real| real == path)
}

fn read_link(path: &[u8]) -> Option<Vec<u8>> {
    let mut target = vec![0_u8; 4096];
    // SAFETY: the path ends with a zero, and the buffer is valid for its length.
    let length = unsafe { kernel::call(READLINK, [input(&*ended(path)), output(&mut target[..]), target.len()]) };
    target.truncate(usize::try_from(length).ok()?);
    Some(target)
}

/// A path that leads to an open file, even if that has no name.
pub(super) fn descriptor_path(descriptor: usize) -> Vec<u8> {
    format!("/proc/self/fd/{}", descriptor as i32).into_bytes()
}

/// The path and the inode of the file that has a shared mapping at an address.
pub(super) fn mapped_file(address: usize) -> Option<(Vec<u8>, u64)> {
    let maps = Handle::open(HERE, b"/proc/self/maps", 0)?;
    let mut text = Vec::new();
    let mut buffer = vec![0_u8; 1 << 14];
    while let count @ 1.. = read_fully(maps.0 as i32, &mut buffer) {
        text.extend_from_slice(&buffer[..count]);
    }
    text.split(|byte| *byte == b'\n').find_map(|line| {
        let fields = Vec::from_iter(line.splitn(6, |byte| *byte == b' '));
        let [range, permissions, _offset, _device, inode, path] = fields[..] else { return None };
        let (start, end) = str::from_utf8(range).ok()?.split_once('-')?;
        let range = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        if !range.contains(&address) || !permissions.ends_with(b"s") {
            return None;
        }
        Some((path.trim_ascii_start().to_vec(), str::from_utf8(inode).ok()?.parse().ok()?))
    })
}

/// Whether a descriptor is open for more than its path.
pub(super) fn is_open(descriptor: usize) -> bool {
    let (flags, _) = state_of(descriptor);
    flags as isize >= 0 && flags & PATH_ONLY == 0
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

/// Sets whether a descriptor has yet to report a failed sync, and returns whether it had to.
///
/// As in Linux, that belongs to the open file: duplicates share it, and a reused number lacks it. So the kernel keeps it
/// for us, as the signal for asynchronous I/O, which a file on a disk never sends.
pub(super) fn swap_sync_error(descriptor: usize, is_pending: bool) -> bool {
    const SET_SIGNAL: usize = 10;
    const GET_SIGNAL: usize = 11;
    const SIGIO: usize = 29;
    // SAFETY: no pointers.
    unsafe {
        let old = kernel::call(FCNTL, [descriptor, GET_SIGNAL]);
        kernel::call(FCNTL, [descriptor, SET_SIGNAL, if is_pending { SIGIO } else { 0 }]);
        old == SIGIO as isize
    }
}

pub(super) fn link(old: &[u8], new: &[u8]) -> bool {
    // SAFETY: the paths end with a zero.
    unsafe { kernel::call(LINKAT, [HERE, input(&*ended(old)), HERE, input(&*ended(new))]) == 0 }
}

pub(super) fn rename(old: &[u8], new: &[u8]) -> bool {
    rename_with(old, new, 0)
}

pub(super) fn exchange(one: &[u8], other: &[u8]) -> bool {
    rename_with(one, other, EXCHANGES)
}

fn rename_with(old: &[u8], new: &[u8], flags: usize) -> bool {
    // SAFETY: the paths end with a zero.
    unsafe { kernel::call(RENAMEAT2, [HERE, input(&*ended(old)), HERE, input(&*ended(new)), flags]) == 0 }
}

pub(super) fn create_directory(path: &[u8]) -> bool {
    // SAFETY: the path ends with a zero.
    unsafe { kernel::call(MKDIRAT, [HERE, input(&*ended(path)), 0o777]) == 0 }
}

pub(super) fn set_mode(path: &[u8], mode: usize) -> bool {
    // SAFETY: the path ends with a zero.
    unsafe { kernel::call(FCHMODAT, [HERE, input(&*ended(path)), mode & 0o7777]) == 0 }
}

/// Removes a file or an empty directory, and returns whether the name is gone.
pub(super) fn remove(path: &[u8]) -> bool {
    const DIRECTORY: usize = 0x200;
    // SAFETY: the path ends with a zero.
    let unlink = |flags| unsafe { kernel::call(UNLINKAT, [HERE, input(&*ended(path)), flags]) };
    matches!(unlink(0), 0 | ENOENT) || unlink(DIRECTORY) == 0
}

pub(super) fn names_in(directory: &[u8]) -> Vec<Vec<u8>> {
    Handle::open(HERE, directory, 0).map(|list| list.names()).unwrap_or_default()
}

/// All descriptors of the process, in ascending order.
pub(crate) fn descriptors() -> Vec<usize> {
    let list = Handle::open(HERE, b"/proc/self/fd", 0).unwrap_or_else(|| give_up("it cannot list its descriptors"));
    let numbers = list.names().into_iter().filter_map(|name| str::from_utf8(&name).ok()?.parse().ok());
    numbers.filter(|number| *number != list.0).collect()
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
