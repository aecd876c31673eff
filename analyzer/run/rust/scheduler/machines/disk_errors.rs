//! Fails or shortens a call on a node's disk, as `nodes_disk_errors.go` does for Go.

#![forbid(unsafe_code)]

use alloc::format;

use super::events::describe;
use super::host::{self, Status};
use super::undo::Verb;
use crate::baton::Baton;
use crate::kernel::{EIO, ENOSPC};
use crate::protocol::Origin;

/// Says which of a node's next calls fails.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DiskError {
    SyncFails,
    WriteFails,
    /// The write after it then fails.
    WriteIsShort,
    DiskIsFull,
}

impl DiskError {
    /// The amount is that of a step.
    pub(super) fn from_amount(amount: u64) -> DiskError {
        match amount {
            0 => DiskError::SyncFails,
            1 => DiskError::WriteFails,
            2 => DiskError::WriteIsShort,
            _ => DiskError::DiskIsFull,
        }
    }
}

impl Baton {
    /// The error that is due for a call of the running thread on the disk of `node`.
    pub(super) fn due_error(&self, node: usize) -> Option<DiskError> {
        let is_own_disk = self.node() == Some(node);
        if is_own_disk { self.machines.nodes[node].disk_error } else { None }
    }

    /// Returns how many of `length` bytes a write may take.
    pub(super) fn shorten_write(
        &mut self,
        node: usize,
        path: &[u8],
        length: usize,
        extends_file: bool,
    ) -> Option<usize> {
        if self.due_error(node) != Some(DiskError::WriteIsShort) || length < 2 || !extends_file {
            return None;
        }
        self.note_disk_error(node, Verb::Write, path, &format!("writes only {} of {length} bytes", length / 2));
        Some(length / 2)
    }

    /// Returns the result of a write that is to fail.
    pub(super) fn fail_write(&mut self, node: usize, path: &[u8], extends_file: bool) -> Option<isize> {
        let (result, outcome) = match self.due_error(node)? {
            DiskError::SyncFails => return None,
            DiskError::WriteFails => (EIO, "fails with EIO"),
            // Programs allocate their files in advance so that a full disk cannot tear a write.
            _ if !extends_file => return None,
            DiskError::WriteIsShort | DiskError::DiskIsFull => (ENOSPC, "fails with ENOSPC"),
        };
        self.note_disk_error(node, Verb::Write, path, outcome);
        Some(result)
    }

    /// Drops the file's unsynced writes. Linux marks their pages as clean, so no later sync writes them.
    pub(super) fn fail_sync(&mut self, node: usize, path: &[u8], descriptor: usize) -> isize {
        let now = self.queue.now;
        let disk = &mut self.machines.nodes[node].disk;
        let file = Status::of(descriptor);
        let has_lost = file.is_some_and(|file| disk.drop_writes(file.inode, file.size, now));
        let identity = |file: Status| (file.device, file.inode);
        for other in host::descriptors() {
            if Status::of(other).map(identity) == file.map(identity) {
                host::swap_sync_error(other, true);
            }
        }
        // This call reports the error, so a descriptor that is opened later does not get it.
        host::swap_sync_error(descriptor, false);
        let outcome =
            if has_lost { "fails with EIO, and the writes since the last sync are lost" } else { "fails with EIO" };
        self.note_disk_error(node, Verb::Sync, path, outcome);
        EIO
    }

    /// Reports a failed sync once to each descriptor of the file that was open then, as Linux does.
    pub(super) fn repeat_sync_error(&mut self, node: usize, path: &[u8], descriptor: usize) -> Option<isize> {
        let has_disk_error = self.machines.all[self.machine_of(self.running) - 1].has_disk_error;
        if !has_disk_error || !host::swap_sync_error(descriptor, false) {
            return None;
        }
        self.note_disk_error(node, Verb::Sync, path, "also fails with EIO");
        Some(EIO)
    }

    fn note_disk_error(&mut self, node: usize, verb: Verb, path: &[u8], outcome: &str) {
        let machine = self.machine_of(self.running);
        self.machines.all[machine - 1].has_disk_error = true;
        self.machines.nodes[node].disk_error = None;
        let operation = self.operation(node, verb, path);
        let text = format!("tin node {node}, the {} {outcome}", describe(&operation));
        self.report(Origin::default(), 0, "test.phase", &[["name", &text]]);
    }
}
