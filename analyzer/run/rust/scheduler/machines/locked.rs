//! Gives each file that a node has locked with `fcntl` a new inode when the node restarts.
//!
//! SQLite remembers those locks in static variables, by inode. Statics survive a crash, so the file would stay locked.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use super::host::{self, Handle, Status};
use crate::kernel::{self, *};
use crate::simulation::Simulation;

/// By inode. The handles stay open, so that no later file gets one of those inodes.
#[derive(Default)]
pub(super) struct LockedFiles(BTreeMap<u64, Handle>);

impl LockedFiles {
    pub(super) fn has_handle(&self, descriptor: usize) -> bool {
        self.0.values().any(|handle| handle.0 == descriptor)
    }
}

impl Simulation {
    /// Precedes a call of `fcntl`.
    pub(crate) fn note_lock(&mut self, descriptor: usize, command: usize) {
        const SET_LOCK: u32 = 6;
        const WAIT_FOR_LOCK: u32 = 7;
        if self.node().is_none() || !matches!(command as u32, SET_LOCK | WAIT_FOR_LOCK) {
            return;
        }
        let Some(file) = Status::of(descriptor) else { return };
        if self.machines.locked.0.contains_key(&file.inode)
            || !self.own_node().disk.contains(&host::path_of(descriptor))
        {
            return;
        }
        if let Some(handle) = Handle::at(WORKING_DIRECTORY, &host::descriptor_path(descriptor)) {
            self.machines.locked.0.insert(file.inode, handle);
        }
    }

    /// Replaces the locked files below a directory with copies. Hard links within it stay links.
    pub(super) fn renew_locked_files(&mut self, directory: Vec<u8>) {
        if self.machines.locked.0.is_empty() {
            return;
        }
        let mut copies = BTreeMap::<u64, Vec<u8>>::new();
        let mut paths = vec![directory];
        while let Some(path) = paths.pop() {
            let Some(file) = Status::at(&path) else { continue };
            if file.is_directory() {
                paths.extend(host::names_in(&path).iter().map(|name| [&path[..], b"/", name].concat()));
            }
            if !file.is_regular() || !self.machines.locked.0.contains_key(&file.inode) {
                continue;
            }
            let is_renewed = match copies.get(&file.inode) {
                Some(copy) => host::remove(&path) && host::link(copy, &path),
                None => renew(&path, &file).is_some(),
            };
            match Status::at(&path) {
                Some(copy) if is_renewed => self.note_change(copy.inode),
                _ => give_up("it cannot copy a locked file of a node; is the temporary directory full?"),
            }
            copies.insert(file.inode, path);
        }
    }
}

fn renew(path: &[u8], file: &Status) -> Option<()> {
    const NEW_FILE: usize = 0o301; // O_WRONLY, O_CREAT and O_EXCL.
    const NEXT_DATA: usize = 3;
    const NEXT_HOLE: usize = 4;
    const CHUNK: u64 = 1 << 16;
    let old = Handle::for_undo(path, file.mode)?;
    host::remove(path).then_some(())?;
    let name = [path, b"\0"].concat();
    // SAFETY: the path ends with a zero.
    let descriptor = unsafe { kernel::call(OPENAT, [WORKING_DIRECTORY, input(&name[..]), NEW_FILE, 0o600]) };
    let new = Handle(usize::try_from(descriptor).ok()?);
    // SAFETY: no pointers.
    let seek = |from: u64, what| u64::try_from(unsafe { kernel::call(LSEEK, [old.0, from as usize, what]) }).ok();
    // A database such as LMDB reserves gigabytes in a sparse file.
    let mut end = 0;
    while let Some(start) = seek(end, NEXT_DATA) {
        end = seek(start, NEXT_HOLE)?.min(start + CHUNK);
        new.write(start, &old.read(start, end - start)?).then_some(())?;
    }
    (new.set_size(file.size) && host::set_mode(path, file.mode)).then_some(())
}
