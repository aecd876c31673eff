//! Keeps the [undo logs](super::undo) of one node, and applies them to its real files at a loss of power.

#![forbid(unsafe_code)]

use alloc::format;
use alloc::vec::Vec;

use super::host::{self, Handle};
use super::undo::{Change, Content, Log, Loss, Operation};
use crate::queue::{NEVER, Random};

/// Everything becomes durable once the logs hold this many bytes, as when a kernel runs short of memory.
pub(super) const MAX_SAVED: u64 = 8 << 20;

/// Takes a change of names back. The paths are absolute.
pub(super) enum Name {
    Remove(Vec<u8>),
    CreateDirectory(Vec<u8>),
    /// Gives a file in the trash its path again.
    Restore {
        path: Vec<u8>,
        trashed: Vec<u8>,
    },
    /// `replaced` is in the trash.
    Rename {
        old: Vec<u8>,
        new: Vec<u8>,
        replaced: Option<Vec<u8>>,
    },
}

impl Name {
    fn apply(&self) {
        match self {
            Name::Remove(path) => host::remove(path),
            Name::CreateDirectory(path) => host::create_directory(path),
            Name::Restore { path, trashed } => host::rename(trashed, path),
            Name::Rename { old, new, replaced } => {
                host::rename(new, old);
                replaced.iter().for_each(|trashed| host::rename(trashed, new));
            }
        }
    }

    pub(super) fn discard(&self) {
        if let Name::Restore { trashed, .. } | Name::Rename { replaced: Some(trashed), .. } = self {
            host::remove(trashed);
        }
    }
}

/// A file that has changes in its log, or is mapped. Its handle keeps the inode from being reused.
pub(super) struct File {
    inode: u64,
    pub(super) handle: Handle,
    log: Log<Content>,
    /// We do not see writes through a mapping, so nothing of such a file can be taken back.
    pub(super) is_mapped: bool,
}

pub(super) struct Disk {
    pub(super) root: Vec<u8>,
    /// Has the files whose removal is not durable yet.
    trash: Vec<u8>,
    trashed: u64,
    /// In the order of their first change, because inodes differ between runs.
    files: Vec<File>,
    pub(super) journal: Log<Name>,
    saved: u64,
}

impl Disk {
    pub(super) fn new(root: Vec<u8>) -> Disk {
        let trash = [&root[..], b".removed"].concat();
        Disk { root, trash, trashed: 0, files: Vec::new(), journal: Log::new(), saved: 0 }
    }

    /// The rest of an absolute path, if that is the node's directory or is in it.
    pub(super) fn relative<'p>(&self, path: &'p [u8]) -> Option<&'p [u8]> {
        match path.strip_prefix(&self.root[..])? {
            [] => Some(b"."),
            rest => rest.strip_prefix(b"/"),
        }
    }

    pub(super) fn has_handle(&self, descriptor: usize) -> bool {
        self.files.iter().any(|file| file.handle.0 == descriptor)
    }

    /// Returns `None` if the file's permissions keep us from taking anything back.
    pub(super) fn file(&mut self, inode: u64, descriptor: usize) -> Option<&mut File> {
        if !self.files.iter().any(|file| file.inode == inode) {
            self.files.push(File { inode, handle: Handle::reopen(descriptor)?, log: Log::new(), is_mapped: false });
        }
        self.files.iter_mut().find(|file| file.inode == inode)
    }

    pub(super) fn add(&mut self, inode: u64, change: Change<Content>) {
        let Some(file) = self.files.iter_mut().find(|file| file.inode == inode) else { return };
        self.saved += cost(&change);
        file.log.push(change);
        if self.saved > MAX_SAVED {
            self.commit(None, NEVER);
        }
    }

    /// Gives a file a second name in the trash, and returns that. A directory cannot have one.
    pub(super) fn keep(&mut self, path: &[u8]) -> Option<Vec<u8>> {
        if self.trashed == 0 {
            host::create_directory(&self.trash);
        }
        self.trashed += 1;
        Some([&self.trash, format!("/{}", self.trashed).as_bytes()].concat()).filter(|name| host::link(path, name))
    }

    /// Makes the changes up to `time` durable: those of all names and sizes, and those of one file or of all.
    pub(super) fn commit(&mut self, inode: Option<u64>, time: u64) {
        self.journal.commit(time).iter().for_each(|(_, undo)| undo.discard());
        for file in &mut self.files {
            let is_synced = inode.is_none_or(|inode| inode == file.inode);
            let durable = if is_synced { file.log.commit(time) } else { file.log.commit_truncations(time) };
            self.saved -= durable.iter().map(cost).sum::<u64>();
        }
        self.files.retain(|file| file.is_mapped || !file.log.is_empty());
    }

    /// Takes changes back, and returns them in their order, each with whether it is torn.
    pub(super) fn lose_power(&mut self, now: u64, loss: Loss, random: &mut Random) -> Vec<(Operation, bool)> {
        let mut all = Vec::new();
        for mut file in self.files.drain(..) {
            for (operation, undo) in file.log.lose_or_tear(now, loss, random).into_iter().rev() {
                file.handle.restore(undo.offset, &undo.old, undo.size);
                all.push((operation, undo.kept > 0));
            }
        }
        for (operation, undo) in self.journal.lose(now, loss, random).into_iter().rev() {
            undo.apply();
            all.push((operation, false));
        }
        self.saved = 0;
        self.commit(None, NEVER);
        all.sort_unstable_by_key(|(operation, _)| operation.time);
        all
    }
}

fn cost(change: &Change<Content>) -> u64 {
    (size_of_val(change) + change.1.old.len()) as u64
}
