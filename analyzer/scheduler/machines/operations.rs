//! Follows a node's system calls on its own files: each can be the moment of a crash, and each change is logged.

use alloc::vec::Vec;
use core::ffi::CStr;

use super::disk::{Disk, MAX_SAVED, Name};
use super::host::{self, Handle};
use super::undo::{Change, Content, Operation, Verb};
use crate::baton::Baton;
use crate::files::{FileType, file_type, inode_at};
use crate::kernel::*;
use crate::protocol::mix;
use crate::queue::NEVER;

/// The calls that are intercepted only once there are nodes. So is `mmap` of shared memory.
pub(crate) const WATCHED: &[usize] =
    &[PWRITE, PWRITEV, PWRITEV2, FTRUNCATE, FALLOCATE, SYNC, SYNCFS, MSYNC, COPY_FILE_RANGE];

const HERE: usize = WORKING_DIRECTORY;
const CREATES: usize = 0o100;
const TRUNCATES: usize = 0o1000;
const APPENDS: usize = 0o2000;
/// `O_DSYNC`, which is a part of `O_SYNC`.
const SYNCS: usize = 0o10_000;
/// No file has this inode, so syncing it commits only the journal.
const NAMES: Option<u64> = Some(0);

/// Makes the program's call.
type Call<'c> = &'c mut dyn FnMut(&mut Baton) -> isize;
/// A directory, and a path from there.
type Entry<'p> = (usize, &'p CStr);

#[derive(Clone, Copy)]
enum Edit {
    /// Without an offset, it is at the descriptor's position. The flags add to those of the descriptor.
    Write {
        offset: Option<u64>,
        length: u64,
        flags: usize,
    },
    Resize(u64),
    Grow,
    /// One that cannot be taken back, such as punching a hole.
    Durable,
}

impl Baton {
    /// Makes a system call of a node through `call`.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(super) unsafe fn use_disk(&mut self, number: usize, [a, b, c, d, e, f]: Arguments, call: Call<'_>) -> isize {
        const EXCHANGES: usize = 2;
        const KEEPS_SIZE: u32 = 1;
        const WRITABLE: usize = 2;
        // SAFETY: the caller's promise.
        let at = |from, path: usize| (from, if path == 0 { c"" } else { unsafe { CStr::from_ptr(path as _) } });
        // SAFETY: the caller's promise.
        let total = || unsafe { array::<[u64; 2]>(b, c as u32 as usize) }.iter().map(|[_, length]| length).sum();
        let write = |offset, length, flags| Edit::Write { offset, length, flags };
        match number {
            WRITE => self.edit(a, write(None, c as u64, 0), call),
            PWRITE => self.edit(a, write(Some(d as u64), c as u64, 0), call),
            WRITEV => self.edit(a, write(None, total(), 0), call),
            PWRITEV => self.edit(a, write(Some(d as u64), total(), 0), call),
            PWRITEV2 => self.edit(a, write(u64::try_from(d as i64).ok(), total(), as_open_flags(f)), call),
            FTRUNCATE => self.edit(a, Edit::Resize(b as u64), call),
            TRUNCATE => self.truncate(at(HERE, a), b as u64, call),
            FALLOCATE => self.edit(a, if b as u32 <= KEEPS_SIZE { Edit::Grow } else { Edit::Durable }, call),
            OPEN => self.open(at(HERE, a), b, call),
            CREAT => self.open(at(HERE, a), CREATES | TRUNCATES, call),
            OPENAT => self.open(at(a, b), c, call),
            // SAFETY: the caller's promise.
            OPENAT2 => self.open(at(a, b), unsafe { load(c) }.unwrap_or(0), call),
            MKDIR => self.create(at(HERE, a), call),
            MKDIRAT => self.create(at(a, b), call),
            LINK | SYMLINK => self.create(at(HERE, b), call),
            LINKAT => self.create(at(c, d), call),
            SYMLINKAT => self.create(at(b, c), call),
            UNLINK | RMDIR => self.remove(at(HERE, a), call),
            UNLINKAT => self.remove(at(a, b), call),
            RENAME => self.rename([at(HERE, a), at(HERE, b)], false, call),
            RENAMEAT => self.rename([at(a, b), at(c, d)], false, call),
            RENAMEAT2 => self.rename([at(a, b), at(c, d)], e & EXCHANGES != 0, call),
            FSYNC | FDATASYNC => match file_type(a) {
                FileType::Regular(inode) => self.sync(Some(inode), &host::path_of(a)),
                FileType::Directory => self.sync(NAMES, &host::path_of(a)),
                _ => call(self),
            },
            SYNC | SYNCFS | MSYNC => self.sync(None, b""),
            MMAP if c & WRITABLE != 0 => {
                if let Some((inode, _)) = self.own_file(e) {
                    self.disk().file(inode, e).into_iter().for_each(|file| file.is_mapped = true);
                    self.disk().commit(Some(inode), NEVER);
                }
                call(self)
            }
            // Callers fall back to reads and writes.
            COPY_FILE_RANGE => ENOSYS,
            _ => call(self),
        }
    }

    fn disk(&mut self) -> &mut Disk {
        &mut self.own_node().disk
    }

    /// The inode and the path of an open file in the node's directory.
    pub(super) fn own_file(&mut self, descriptor: usize) -> Option<(u64, Vec<u8>)> {
        let FileType::Regular(inode) = file_type(descriptor) else { return None };
        let path = host::path_of(descriptor);
        self.disk().relative(&path).is_some().then_some((inode, path))
    }

    fn own_path(&mut self, (directory, path): Entry<'_>) -> Option<Vec<u8>> {
        host::resolve(directory, path.to_bytes()).filter(|path| self.disk().relative(path).is_some())
    }

    /// Lets the node crash before an operation.
    fn begin(&mut self, verb: Verb, path: &[u8]) -> Operation {
        let (path, site) =
            (self.disk().relative(path).unwrap_or(b".").to_vec(), self.site_for_user().unwrap_or_default());
        // One call of a library can change many files.
        let letters = path.iter().rev().take_while(|byte| **byte != b'/').filter(|byte| !byte.is_ascii_digit());
        let line = 1 + letters.fold(site.place.line, |sum, byte| mix(sum, (*byte).into())) % 1000;
        let operation = Operation { verb, path, time: self.stamp(), origin: site.origin, line };
        self.crash_if_due(&operation);
        operation
    }

    fn can_lose(&self, operation: &Operation) -> bool {
        self.machines.loss.is_some() && operation.line != self.machines.kept_line
    }

    fn edit(&mut self, descriptor: usize, edit: Edit, call: Call<'_>) -> isize {
        let Some((inode, path)) = self.own_file(descriptor) else { return call(self) };
        let (own_flags, position) = host::state_of(descriptor);
        let flags = if let Edit::Write { flags, .. } = edit { Some(flags | own_flags) } else { None };
        let has = |flag| flags.is_some_and(|flags| flags & flag != 0);
        let operation = self.begin(if flags.is_some() { Verb::Write } else { Verb::Truncate }, &path);
        let file = if self.can_lose(&operation) { self.disk().file(inode, descriptor) } else { None };
        let undo = file.filter(|file| !file.is_mapped).and_then(|file| {
            let size = file.handle.size();
            let (offset, length) = match edit {
                Edit::Write { offset, length, .. } if !has(APPENDS) => (offset.unwrap_or(position), length),
                Edit::Write { .. } | Edit::Grow => (size, 0),
                Edit::Resize(new) => (new, size),
                Edit::Durable => return None,
            };
            let replaced = Some(length.min(size.saturating_sub(offset))).filter(|bytes| *bytes <= MAX_SAVED)?;
            Some(Content { offset, length: 0, old: file.handle.read(offset.min(size), replaced), size, kept: 0 })
        });
        let result = call(self);
        match (undo, edit) {
            _ if result < 0 => return result,
            (Some(undo), Edit::Resize(new)) if new == undo.size => {}
            (Some(undo), _) => {
                self.disk().add(inode, (operation, Content { length: flags.map_or(0, |_| result as u64), ..undo }))
            }
            (None, _) => self.disk().commit(Some(inode), NEVER),
        }
        if has(SYNCS) {
            self.sync(Some(inode), &path);
        }
        result
    }

    fn truncate(&mut self, (directory, path): Entry<'_>, size: u64, call: Call<'_>) -> isize {
        match Handle::at(directory, path.to_bytes()) {
            Some(file) => self.edit(file.0, Edit::Resize(size), call),
            None => call(self),
        }
    }

    fn open(&mut self, entry: Entry<'_>, flags: usize, call: Call<'_>) -> isize {
        if flags & CREATES != 0 && inode_at(entry.0, entry.1).is_none() {
            self.create(entry, call)
        } else if flags & TRUNCATES != 0 {
            self.truncate(entry, 0, call)
        } else {
            call(self)
        }
    }

    fn create(&mut self, entry: Entry<'_>, call: Call<'_>) -> isize {
        if inode_at(entry.0, entry.1).is_some() {
            return call(self);
        }
        let Some(path) = self.own_path(entry) else {
            let (result, site) = (call(self), self.site_for_user().unwrap_or_default());
            if result >= 0 && !entry.1.to_bytes().ends_with(b".pscope") {
                self.report_other_files(site.origin);
            }
            return result;
        };
        let operation = self.begin(Verb::Create, &path);
        self.change_name((operation, Name::Remove(path)), call)
    }

    fn remove(&mut self, entry: Entry<'_>, call: Call<'_>) -> isize {
        let Some(path) = inode_at(entry.0, entry.1).and_then(|_| self.own_path(entry)) else { return call(self) };
        let operation = self.begin(Verb::Remove, &path);
        let undo = match self.disk().keep(&path) {
            Some(trashed) => Name::Restore { path, trashed },
            None if Handle::at(HERE, &[&path[..], b"/."].concat()).is_some() => Name::CreateDirectory(path),
            None => return self.change_name_durably(call),
        };
        self.change_name((operation, undo), call)
    }

    fn rename(&mut self, entries: [Entry<'_>; 2], is_exchange: bool, call: Call<'_>) -> isize {
        let (old, new) = match entries.map(|entry| self.own_path(entry)) {
            [None, None] => return call(self),
            [Some(old), Some(new)] if !is_exchange => (old, new),
            _ => return self.change_name_durably(call),
        };
        let (operation, exists) = (self.begin(Verb::Rename, &old), inode_at(entries[1].0, entries[1].1).is_some());
        match self.disk().keep(&new) {
            None if exists => self.change_name_durably(call),
            replaced => self.change_name((operation, Name::Rename { old, new, replaced }), call),
        }
    }

    fn change_name(&mut self, change: Change<Name>, call: Call<'_>) -> isize {
        if !self.can_lose(&change.0) {
            change.1.discard();
            return self.change_name_durably(call);
        }
        let result = call(self);
        if result < 0 {
            change.1.discard()
        } else {
            self.disk().journal.push(change)
        }
        result
    }

    /// For a change that cannot be taken back within the node's directory. The journal keeps its order.
    fn change_name_durably(&mut self, call: Call<'_>) -> isize {
        let result = call(self);
        if result >= 0 {
            self.disk().commit(NAMES, NEVER);
        }
        result
    }

    /// What other threads write during a sync is not a part of it. A crash comes at its end, so that they can act first.
    fn sync(&mut self, inode: Option<u64>, path: &[u8]) -> isize {
        let time = self.stamp();
        let node = self.own_node();
        let duration = node.random.within(1..node.sync_ns.max(2));
        self.me().spin = Default::default();
        self.hold_up(duration);
        self.stop_if_killed();
        if inode.is_none() || self.disk().relative(path).is_some() {
            self.begin(Verb::Sync, path);
        }
        self.disk().commit(inode, time);
        0
    }
}

/// Converts the flags of `pwritev2`.
fn as_open_flags(flags: usize) -> usize {
    [(0x6, SYNCS), (0x10, APPENDS)].iter().filter(|(own, _)| flags & own != 0).map(|(_, flag)| flag).sum()
}
