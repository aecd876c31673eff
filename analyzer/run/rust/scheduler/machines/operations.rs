//! Follows the system calls on the files of nodes: each can be the moment of a crash, and each change is logged.
//!
//! A call belongs to the node whose file it touches, whichever thread makes it.

use alloc::vec::Vec;
use core::ffi::CStr;

use super::disk::{Disk, Gap, Name, Synced};
use super::disk_errors::DiskError;
use super::host::{self, EXCHANGES, Handle, Status};
use super::undo::{Content, Operation, Verb};
use crate::baton::Baton;
use crate::files::{FileType, WRITING, file_type};
use crate::kernel::{self, *};
use crate::protocol::{Refusal, mix};
use crate::queue::NEVER;
use crate::traps::{self, PASSES_DATA, WRITABLE};

/// The calls that are intercepted only once there are nodes. So are some calls of `mmap`, `mprotect` and `ioctl`.
#[rustfmt::skip]
pub(crate) const WATCHED: &[usize] = &[
    PWRITE, PWRITEV, PWRITEV2, FTRUNCATE, FALLOCATE, SYNC, SYNCFS, MSYNC, COPY_FILE_RANGE, CHDIR, FCHDIR, FCHMODAT2, CHOWN,
    LCHOWN, FCHOWNAT, UTIME, UTIMES, FUTIMESAT, UTIMENSAT, SETXATTR, LSETXATTR, REMOVEXATTR, LREMOVEXATTR,
];

const HERE: usize = WORKING_DIRECTORY;
const CREATES: usize = 0o100;
const TRUNCATES: usize = 0o1000;
const APPENDS: usize = 0o2000;
/// `O_DSYNC`, which is a part of `O_SYNC`.
const SYNCS: usize = 0o10_000;
/// `AT_SYMLINK_NOFOLLOW`.
const WITHOUT_FOLLOWING: usize = 0x100;

/// Makes the program's call.
type Call<'c> = &'c mut dyn FnMut(&mut Baton) -> isize;
/// A directory, and a path from there.
type Entry<'p> = (usize, &'p [u8]);

/// A regular file of a node, before a call.
struct NodeFile {
    node: usize,
    path: Vec<u8>,
    /// Leads to it even if it has lost its name.
    target: Vec<u8>,
    status: Status,
}

#[derive(Clone, Copy)]
enum Edit {
    /// The result of the call says how much it has written.
    Write {
        offset: u64,
        length: u64,
    },
    Zero {
        offset: u64,
        length: u64,
    },
    Resize(u64),
    Unknown,
}

/// Returns the offset at which a write begins, and its `flags` together with those of the descriptor.
fn start_of_write(descriptor: usize, file: &NodeFile, offset: Option<u64>, flags: usize) -> (u64, usize) {
    let (own_flags, position) = host::state_of(descriptor);
    let flags = flags | own_flags;
    // In Linux, `pwrite` appends too.
    let offset = if flags & APPENDS != 0 { file.status.size } else { offset.unwrap_or(position) };
    (offset, flags)
}

impl Baton {
    /// Makes a system call through `call`.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(super) unsafe fn use_disk(&mut self, number: usize, [a, b, c, d, e, f]: Arguments, call: Call<'_>) -> isize {
        const SHARED: usize = 1;
        let at = |directory, path: usize| {
            // SAFETY: the caller's promise.
            let path = if path == 0 { c"" } else { unsafe { CStr::from_ptr(path as _) } };
            (directory, path.to_bytes())
        };
        // SAFETY: the caller's promise.
        let total = || unsafe { vector_length(b, c) };
        if matches!(number, WRITE | PWRITE) {
            // SAFETY: the caller's promise.
            if let Some(result) = unsafe { self.write_short(number, [a, b, c, d]) } {
                return result;
            }
        }
        match number {
            WRITE => self.write_file(a, None, c as u64, 0, call),
            PWRITE => self.write_file(a, Some(d as u64), c as u64, 0, call),
            WRITEV => self.write_file(a, None, total(), 0, call),
            PWRITEV => self.write_file(a, Some(d as u64), total(), 0, call),
            PWRITEV2 => self.write_file(a, u64::try_from(d as i64).ok(), total(), as_open_flags(f), call),
            // SAFETY: the caller's promise.
            COPY_FILE_RANGE => self.write_file(c, unsafe { load(d) }, e as u64, 0, call),
            FTRUNCATE => match self.node_file(a) {
                Some(file) => self.edit(&file, Edit::Resize(b as u64), call),
                None => call(self),
            },
            TRUNCATE if host::resolve(HERE, at(HERE, a).1).is_none() => self.call_unresolved(call),
            TRUNCATE => self.open(at(HERE, a), WRITING & !CREATES, b as u64, call),
            FALLOCATE => self.allocate(a, b as u32, c as u64, d as u64, call),
            OPEN => self.open(at(HERE, a), b, 0, call),
            CREAT => self.open(at(HERE, a), WRITING, 0, call),
            OPENAT => self.open(at(a, b), c, 0, call),
            // SAFETY: the caller's promise.
            OPENAT2 => self.open(at(a, b), unsafe { load(c) }.unwrap_or(0), 0, call),
            MKDIR | MKNOD => self.create(at(HERE, a), call),
            MKDIRAT | MKNODAT => self.create(at(a, b), call),
            LINK | SYMLINK => self.create(at(HERE, b), call),
            LINKAT => self.create(at(c, d), call),
            SYMLINKAT => self.create(at(b, c), call),
            // SAFETY: the caller's promise.
            BIND => match socket_path(unsafe { array(b, c as u32 as usize) }) {
                b"" => call(self),
                path => self.create((HERE, path), call),
            },
            UNLINK | RMDIR => self.remove(at(HERE, a), call),
            UNLINKAT => self.remove(at(a, b), call),
            RENAME => self.rename(at(HERE, a), at(HERE, b), 0, call),
            RENAMEAT => self.rename(at(a, b), at(c, d), 0, call),
            RENAMEAT2 => self.rename(at(a, b), at(c, d), e as u32 as usize, call),
            CHMOD | CHOWN | UTIME | UTIMES | SETXATTR | REMOVEXATTR => self.set_attributes(at(HERE, a), 0, call),
            LCHOWN | LSETXATTR | LREMOVEXATTR => self.set_attributes(at(HERE, a), WITHOUT_FOLLOWING, call),
            FCHMODAT | FUTIMESAT => self.set_attributes(at(a, b), 0, call),
            FCHMODAT2 | UTIMENSAT => self.set_attributes(at(a, b), d, call),
            FCHOWNAT => self.set_attributes(at(a, b), e, call),
            FSYNC | FDATASYNC | SYNCFS if !host::is_open(a) => EBADF,
            FSYNC | FDATASYNC => match file_type(a) {
                FileType::Regular(inode) => self.sync_or_fail(a, Some(inode)),
                FileType::Directory => self.sync_or_fail(a, None),
                _ => call(self),
            },
            SYNC | SYNCFS => self.sync_all(),
            MSYNC => self.sync_mapping(a, b, c),
            MMAP if d & SHARED != 0 => self.map_file(e, c & WRITABLE != 0, call),
            MPROTECT if c & WRITABLE != 0 => self.unprotect(a, call),
            IOCTL if b & PASSES_DATA != 0 => match self.node_file(a) {
                Some(file) => self.edit(&file, Edit::Unknown, call),
                None => call(self),
            },
            CHDIR | FCHDIR => self.change_directory(call),
            _ => call(self),
        }
    }

    fn disk(&mut self, node: usize) -> &mut Disk {
        &mut self.machines.nodes[node].disk
    }

    fn owner_of(&self, path: &[u8]) -> Option<usize> {
        self.machines.nodes.iter().position(|node| node.disk.contains(path))
    }

    fn node_file(&self, descriptor: usize) -> Option<NodeFile> {
        let status = Status::of(descriptor).filter(Status::is_regular)?;
        let path = host::path_of(descriptor);
        Some(NodeFile { node: self.owner_of(&path)?, path, target: host::descriptor_path(descriptor), status })
    }

    fn note_gap(&mut self, gap: Gap) {
        let origin = self.site_for_user().unwrap_or_default().origin;
        self.report_disk_gap(origin, gap);
    }

    /// Returns the owner of the real path that a call is about to change.
    ///
    /// It ends the run before a relative path changes a file of the user's, or of another node.
    fn locate_change(&mut self, (directory, given): Entry<'_>, real: &[u8]) -> Option<usize> {
        let owner = self.owner_of(real);
        let caller = self.node();
        let is_own = owner.is_some() && owner == caller;
        if is_own || given.starts_with(b"/") || is_trace(real) {
            return owner;
        }
        let goes_up = given.split(|byte| *byte == b'/').any(|name| name == b"..");
        let starts_here = directory as i32 == HERE as i32;
        // `remove_dir_all` follows an absolute path with descriptors, and relative paths from those.
        let starts_in_node = starts_here || self.owner_of(&host::path_of(directory)) == caller;
        let refusal = if caller.is_some() && (starts_in_node || goes_up) {
            Refusal::PathLeavesNode
        } else if owner.is_none() && starts_here && self.machines.shared_threads.contains(&self.running) {
            Refusal::PathWithoutNode
        } else {
            return owner;
        };
        self.locate(None);
        self.refuse(refusal, 0)
    }

    /// Makes a call whose path could not be resolved. It usually fails too, but it may need no descriptor.
    fn call_unresolved(&mut self, call: Call<'_>) -> isize {
        if Handle::at(HERE, b"/").is_none() {
            self.locate(None);
            self.refuse(Refusal::NoDescriptors, 0);
        }
        call(self)
    }

    /// Makes a call that changes a path on no node's disk.
    fn change_outside(&mut self, path: &[u8], call: Call<'_>) -> isize {
        let result = call(self);
        if result >= 0 && self.node().is_some() && !is_trace(path) {
            self.note_gap(Gap::Outside);
        }
        result
    }

    /// Whether a loss of power can take a change of the node's files back. Those of a node that is down stay.
    fn is_logged(&self, node: usize) -> bool {
        self.machines.loss.is_some() && self.machines.is_running(node)
    }

    /// Lets the node crash before an operation. Returns that if it must be logged.
    fn begin(&mut self, node: usize, verb: Verb, path: &[u8]) -> Option<Operation> {
        let is_own = self.node() == Some(node);
        if !is_own && !self.is_logged(node) {
            return None;
        }
        let operation = self.operation(node, verb, path);
        if is_own {
            self.crash_if_due(&operation);
        } else {
            // The thread would survive the crash, and continue its work on the files of the next incarnation.
            self.note_gap(Gap::OtherTask);
        }
        self.is_logged(node).then_some(operation)
    }

    /// Describes a call that the running thread is about to make.
    pub(super) fn operation(&mut self, node: usize, verb: Verb, path: &[u8]) -> Operation {
        let is_directory_of_node = path == self.disk(node).directory;
        let name = if is_directory_of_node { b"." } else { &path[host::parent(path).len() + 1..] };
        let site = self.site_for_user().unwrap_or_default();
        // One call of a library can change many files.
        let letters = name.iter().rev().filter(|byte| !byte.is_ascii_digit());
        let line = 1 + letters.fold(site.place.line, |sum, byte| mix(sum, (*byte).into())) % 1000;
        Operation { verb, path: name.to_vec(), time: self.stamp(), origin: site.origin, line }
    }

    /// Makes a `write` or `pwrite` with only a part of its bytes, if that fault is due.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn write_short(&mut self, number: usize, [descriptor, bytes, length, offset]: [usize; 4]) -> Option<isize> {
        // Most writes end here, without a look at their file.
        self.due_error(self.node()?)?;
        let file = self.node_file(descriptor)?;
        let own_offset = (number == PWRITE).then_some(offset as u64);
        let (start, _) = start_of_write(descriptor, &file, own_offset, 0);
        let extends_file = start.saturating_add(length as u64) > file.status.size;
        let length = self.shorten_write(file.node, &file.path, length, extends_file)?;
        // SAFETY: the caller's promise covers these fewer bytes.
        let mut call = |_: &mut Baton| unsafe { kernel::call(number, [descriptor, bytes, length, offset]) };
        let result = self.write_file(descriptor, own_offset, length as u64, 0, &mut call);
        self.machines.nodes[file.node].disk_error = Some(DiskError::DiskIsFull);
        Some(result)
    }

    /// Without an offset, it is at the descriptor's position. The flags add to those of the descriptor.
    fn write_file(
        &mut self,
        descriptor: usize,
        offset: Option<u64>,
        length: u64,
        flags: usize,
        call: Call<'_>,
    ) -> isize {
        let Some(file) = self.node_file(descriptor) else { return call(self) };
        let (offset, flags) = start_of_write(descriptor, &file, offset, flags);
        let extends_file = offset.saturating_add(length) > file.status.size;
        if let Some(error) = self.fail_write(file.node, &file.path, extends_file) {
            return error;
        }
        let result = self.edit(&file, Edit::Write { offset, length }, call);
        if result > 0 && flags & SYNCS != 0 {
            self.sync(Synced::File(file.status.inode), &file.path);
        }
        result
    }

    /// Treats `fallocate` as a truncation or as a write of zeros.
    fn allocate(&mut self, descriptor: usize, mode: u32, offset: u64, length: u64, call: Call<'_>) -> isize {
        const KEEPS_SIZE: u32 = 0x1;
        const PUNCHES_HOLE: u32 = 0x2;
        const ZEROES_RANGE: u32 = 0x10;
        let Some(file) = self.node_file(descriptor) else { return call(self) };
        let mut end = offset.saturating_add(length);
        if mode & KEEPS_SIZE != 0 {
            end = end.min(file.status.size);
        }
        let edit = match mode & !KEEPS_SIZE {
            0 => Edit::Resize(end.max(file.status.size)),
            PUNCHES_HOLE | ZEROES_RANGE if end <= offset => return call(self),
            PUNCHES_HOLE | ZEROES_RANGE => Edit::Zero { offset, length: end - offset },
            _ => Edit::Unknown,
        };
        self.edit(&file, edit, call)
    }

    fn edit(&mut self, file: &NodeFile, edit: Edit, call: Call<'_>) -> isize {
        let Status { inode, size, .. } = file.status;
        let (verb, offset, length) = match edit {
            Edit::Write { offset, length } | Edit::Zero { offset, length } => (Verb::Write, offset, length),
            Edit::Resize(new) if new == size => return call(self),
            Edit::Resize(new) => (Verb::Truncate, new, 0),
            Edit::Unknown => (Verb::Write, 0, 0),
        };
        let Some(operation) = self.begin(file.node, verb, &file.path) else { return call(self) };
        let saved = match edit {
            Edit::Unknown => Err(Gap::Unknown),
            Edit::Resize(_) => self.disk(file.node).save(&file.target, &file.status, offset, size, operation.time),
            _ => self.disk(file.node).save(&file.target, &file.status, offset, length, operation.time),
        };
        let result = call(self);
        let is_write = matches!(edit, Edit::Write { .. });
        if result < 0 || is_write && result == 0 {
            return result;
        }
        let gap = saved.as_ref().err().copied();
        let mut undo = Content { offset, length, old: saved.unwrap_or_default(), size, kept: 0 };
        if is_write {
            undo.shorten(result as u64);
        }
        if let Some(gap) = gap {
            self.note_gap(gap);
            self.disk(file.node).add_durable(inode, (operation, undo));
            return result;
        }
        let is_kept = operation.line == self.machines.kept_line;
        self.disk(file.node).add(inode, (operation, undo));
        if is_kept {
            self.disk(file.node).commit(Synced::File(inode), NEVER);
        }
        result
    }

    fn map_file(&mut self, descriptor: usize, is_writable: bool, call: Call<'_>) -> isize {
        let result = call(self);
        let Some(file) = self.node_file(descriptor) else { return result };
        if result < 0 || !self.is_logged(file.node) {
            return result;
        }
        if is_writable {
            self.note_writable_mapping(&file);
        } else if !self.machines.watches_protections {
            self.machines.watches_protections = true;
            traps::watch_protections();
        }
        result
    }

    /// Makes a call of `mprotect` that allows writes.
    fn unprotect(&mut self, address: usize, call: Call<'_>) -> isize {
        let result = call(self);
        let Some((path, _)) = host::mapped_file(address) else { return result };
        // A file that has lost its name does not outlast a crash.
        let (Some(node), Some(status)) = (self.owner_of(&path), Status::at(&path)) else { return result };
        if result >= 0 && self.is_logged(node) {
            self.note_writable_mapping(&NodeFile { node, target: path.clone(), path, status });
        }
        result
    }

    fn note_writable_mapping(&mut self, file: &NodeFile) {
        self.note_gap(Gap::Mapped);
        self.disk(file.node).note_mapping(&file.target, &file.status);
    }

    /// Is also for a truncation by path, to another `size` than 0.
    fn open(&mut self, entry: Entry<'_>, flags: usize, size: u64, call: Call<'_>) -> isize {
        // The standard output may lead to a regular file.
        if flags & WRITING == 0 || entry.1.starts_with(b"/dev/std") {
            return call(self);
        }
        let Some(path) = host::resolve_target(entry.0, entry.1) else { return call(self) };
        let status = match Status::at(&path) {
            None if flags & CREATES != 0 => return self.create_at(entry, path, call),
            Some(status) if status.is_regular() => status,
            _ => return call(self),
        };
        let Some(node) = self.locate_change(entry, &path) else { return self.change_outside(&path, call) };
        if flags & TRUNCATES == 0 {
            return call(self);
        }
        self.edit(&NodeFile { node, target: path.clone(), path, status }, Edit::Resize(size), call)
    }

    fn create(&mut self, entry: Entry<'_>, call: Call<'_>) -> isize {
        match host::resolve(entry.0, entry.1) {
            Some(path) if Status::at(&path).is_none() => self.create_at(entry, path, call),
            Some(_) => call(self),
            None => self.call_unresolved(call),
        }
    }

    fn create_at(&mut self, entry: Entry<'_>, path: Vec<u8>, call: Call<'_>) -> isize {
        let Some(node) = self.locate_change(entry, &path) else { return self.change_outside(&path, call) };
        let Some(operation) = self.begin(node, Verb::Create, &path) else { return call(self) };
        self.change_name(node, operation, Ok(Name::Created(path)), call)
    }

    fn remove(&mut self, entry: Entry<'_>, call: Call<'_>) -> isize {
        let Some(path) = host::resolve(entry.0, entry.1) else { return self.call_unresolved(call) };
        if Status::at(&path).is_none() {
            return call(self);
        }
        let Some(node) = self.locate_change(entry, &path) else { return self.change_outside(&path, call) };
        let Some(operation) = self.begin(node, Verb::Remove, &path) else { return call(self) };
        let name = self.disk(node).save_name(&path).map(|replaced| Name::Removed(path, replaced));
        self.change_name(node, operation, name, call)
    }

    fn rename(&mut self, from: Entry<'_>, to: Entry<'_>, flags: usize, call: Call<'_>) -> isize {
        const KEEPS_EXISTING: usize = 1;
        let Some(old) = host::resolve(from.0, from.1) else { return self.call_unresolved(call) };
        let Some(new) = host::resolve(to.0, to.1) else { return self.call_unresolved(call) };
        let Some(moved) = Status::at(&old) else { return call(self) };
        if Status::at(&new).is_some_and(|replaced| replaced.inode == moved.inode && replaced.device == moved.device) {
            // Both names stay.
            return call(self);
        }
        let owners = [self.locate_change(from, &old), self.locate_change(to, &new)];
        let node = match owners {
            [Some(node), Some(other)] if node == other => node,
            [None, None] => return self.change_outside(&new, call),
            _ => return self.cross(owners, call),
        };
        let Some(operation) = self.begin(node, Verb::Rename, &old) else { return call(self) };
        let name = if flags & !(KEEPS_EXISTING | EXCHANGES) != 0 {
            Err(Gap::Unknown)
        } else if flags & EXCHANGES != 0 {
            Ok(Name::Exchanged(old, new))
        } else {
            self.disk(node).save_name(&new).map(|replaced| Name::Renamed { old, new, replaced })
        };
        self.change_name(node, operation, name, call)
    }

    /// Makes a rename into or out of a node's disk.
    fn cross(&mut self, owners: [Option<usize>; 2], call: Call<'_>) -> isize {
        if self.machines.loss.is_none() {
            return if owners.contains(&None) { self.change_outside(b"", call) } else { call(self) };
        }
        let result = call(self);
        if result >= 0 {
            self.note_gap(Gap::Crossing);
            for node in owners.into_iter().flatten() {
                self.disk(node).note_crossing();
            }
        }
        result
    }

    fn change_name(&mut self, node: usize, operation: Operation, name: Result<Name, Gap>, call: Call<'_>) -> isize {
        let result = call(self);
        match name {
            Ok(name) if result < 0 => name.discard(),
            Err(_) if result < 0 => {}
            Ok(name) => {
                let is_kept = operation.line == self.machines.kept_line;
                self.disk(node).journal.push((operation, name));
                if is_kept {
                    self.disk(node).commit(Synced::NoFile, NEVER);
                }
            }
            Err(gap) => {
                self.note_gap(gap);
                // The journal keeps its order.
                self.disk(node).commit_names(NEVER);
            }
        }
        result
    }

    /// Such a change is never lost.
    fn set_attributes(&mut self, entry: Entry<'_>, flags: usize, call: Call<'_>) -> isize {
        let resolve = if flags & WITHOUT_FOLLOWING == 0 { host::resolve_target } else { host::resolve };
        let Some(path) = resolve(entry.0, entry.1) else { return self.call_unresolved(call) };
        self.locate_change(entry, &path);
        call(self)
    }

    /// The new working directory concerns only the caller's node.
    fn change_directory(&mut self, call: Call<'_>) -> isize {
        let result = call(self);
        if result == 0 && self.machines.exist() {
            let directory = Handle::at(HERE, b".").unwrap_or_else(|| give_up("it cannot open the working directory"));
            match self.node() {
                Some(node) => self.machines.nodes[node].directory = directory,
                None => self.machines.home = Some(directory),
            }
        }
        result
    }

    /// Without an inode, it syncs a directory.
    fn sync_or_fail(&mut self, descriptor: usize, inode: Option<u64>) -> isize {
        let path = host::path_of(descriptor);
        let own_node = self.owner_of(&path).filter(|node| self.node() == Some(*node));
        if let Some(node) = own_node.filter(|node| self.due_error(*node) == Some(DiskError::SyncFails)) {
            return self.fail_sync(node, &path, descriptor);
        }
        let result = self.sync(inode.map_or(Synced::NoFile, Synced::File), &path);
        own_node.and_then(|node| self.repeat_sync_error(node, &path, descriptor)).unwrap_or(result)
    }

    /// What other threads write during a sync is not a part of it. A crash comes at its end, so that they can act first.
    fn sync(&mut self, synced: Synced, path: &[u8]) -> isize {
        let time = self.stamp();
        let caller = self.node();
        let owner = self.owner_of(path);
        // Another thread must not wait, because the owner could crash meanwhile.
        if caller.is_some() && (owner == caller || owner.is_none()) {
            let node = self.own_node();
            let duration = node.random.within(1..node.sync_ns.max(2));
            self.me().spin = Default::default();
            self.hold_up(duration);
            self.stop_if_killed();
        }
        if let Some(node) = owner {
            self.begin(node, Verb::Sync, path);
            self.disk(node).commit(synced, time);
        }
        0
    }

    fn sync_all(&mut self) -> isize {
        if let Some(node) = self.node() {
            let directory = self.disk(node).directory.clone();
            return self.sync(Synced::AllFiles, &directory);
        }
        if self.machines.shared_threads.contains(&self.running) {
            for node in &mut self.machines.nodes {
                node.disk.commit(Synced::AllFiles, NEVER);
            }
        }
        0
    }

    fn sync_mapping(&mut self, address: usize, length: usize, flags: usize) -> isize {
        const SCHEDULES: usize = 1;
        const WAITS: usize = 4;
        let waits = flags & (WAITS | SCHEDULES) == WAITS;
        // With that flag, Linux only checks the arguments.
        let checked = if waits { flags & !WAITS | SCHEDULES } else { flags };
        // SAFETY: the call does not access the memory.
        let result = unsafe { kernel::call(MSYNC, [address, length, checked]) };
        if result < 0 || !waits {
            return result;
        }
        let (path, inode) = host::mapped_file(address).unwrap_or_default();
        self.sync(Synced::File(inode), &path)
    }
}

/// Whether it is a file of the recorder's.
fn is_trace(path: &[u8]) -> bool {
    path.ends_with(b".pscope")
}

/// The path in an address, which is empty unless that names a file.
fn socket_path(address: &[u8]) -> &[u8] {
    const UNIX: u16 = 1;
    let path = address.strip_prefix(&UNIX.to_ne_bytes()).unwrap_or_default();
    path.split(|byte| *byte == 0).next().unwrap_or_default()
}

/// The number of bytes that `writev` is to write.
///
/// # Safety
/// `parts` must be null, or valid for `count` elements.
unsafe fn vector_length(parts: usize, count: usize) -> u64 {
    /// With more, the call fails.
    const MOST_PARTS: u32 = 1024;
    if count as u32 > MOST_PARTS {
        return 0;
    }
    // SAFETY: the caller's promise.
    let parts = unsafe { array::<[u64; 2]>(parts, count as u32 as usize) };
    parts.iter().fold(0, |sum, [_, length]| sum.saturating_add(*length))
}

/// Converts the flags of `pwritev2`.
fn as_open_flags(flags: usize) -> usize {
    [(0x6, SYNCS), (0x10, APPENDS)].iter().filter(|(own, _)| flags & own != 0).map(|(_, flag)| flag).sum()
}
