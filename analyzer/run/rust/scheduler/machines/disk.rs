//! Keeps the [undo logs](super::undo) of one node, and applies them to its real files at a loss of power.
//!
//! The probes in `analyzer/tests/probes/disk` keep this model equal to that of Go.

#![forbid(unsafe_code)]

use alloc::vec::Vec;
use alloc::{format, vec};

use super::host::{self, Handle, Status};
use super::survey::Survey;
use super::undo::{Change, Content, Log, Loss, Operation, Verb, WRITE_BACK_NS};
use crate::queue::{NEVER, Random};

/// The logs of a node's files hold at most this many bytes.
const MAX_SAVED: u64 = 8 << 20;
/// What a change counts against that, apart from the bytes that it replaces.
const COST_OF_CHANGE: u64 = 128;

/// What a run has not checked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Gap {
    Outside,
    Crossing,
    Mapped,
    TooLarge,
    Unknown,
    Failed,
    OtherTask,
}

impl Gap {
    pub(super) fn text(self) -> &'static str {
        match self {
            Gap::Outside => {
                "crashes during changes to files outside a node's directory, because only that directory is simulated; \
                 keep each node's files in it"
            }
            Gap::Crossing => {
                "the loss of changes to a file that is moved or linked into or out of a node's directory, \
                 because nothing outside it is ever undone; copy the file instead"
            }
            Gap::Mapped => {
                "the loss of changes to a file with a writable, shared mapping, because writes to memory cannot be undone; \
                 let the test use system calls to write it"
            }
            Gap::TooLarge => {
                "the loss of some changes to a file, because a node has replaced more than 8 MiB without a sync; \
                 use smaller files in the test"
            }
            Gap::Unknown => {
                "the loss of changes by `ioctl`, `fallocate` or `renameat2`, because the model does not know their flags; \
                 avoid those flags in the test"
            }
            Gap::Failed => {
                "the loss of some changes to a node's files, because they could not be saved or undone; \
                 check `ulimit -n`, the free space, and that only the node changes them"
            }
            Gap::OtherTask => {
                "crashes during calls on a node's files by a task outside that node, because such a task outlives it; \
                 start the task in the node"
            }
        }
    }
}

/// Whose data a sync makes durable.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Synced {
    NoFile,
    /// With its inode.
    File(u64),
    AllFiles,
}

/// What has had a name before a change.
pub(super) enum Replaced {
    Nothing,
    /// With its path in the trash.
    File(Vec<u8>),
    /// With its mode.
    Directory(usize),
}

impl Replaced {
    fn restore(&self, path: &[u8]) -> bool {
        match self {
            Replaced::Nothing => true,
            Replaced::File(trashed) => host::rename(trashed, path),
            // The earlier changes in it are still to be taken back.
            Replaced::Directory(mode) => host::create_directory(path) && host::set_mode(path, mode | 0o700),
        }
    }
}

/// A change of names, with what takes it back. The paths are absolute.
pub(super) enum Name {
    Created(Vec<u8>),
    Removed(Vec<u8>, Replaced),
    Renamed { old: Vec<u8>, new: Vec<u8>, replaced: Replaced },
    Exchanged(Vec<u8>, Vec<u8>),
}

impl Name {
    /// Returns whether it has worked. A call that we have not seen may have put a link to any other place on a path.
    fn undo(&self) -> bool {
        match self {
            Name::Created(path) => host::is_direct(path) && host::remove(path),
            Name::Removed(path, replaced) => host::is_direct(path) && replaced.restore(path),
            Name::Renamed { old, new, replaced } => {
                host::is_direct(old) && host::is_direct(new) && host::rename(new, old) && replaced.restore(new)
            }
            Name::Exchanged(one, other) => host::is_direct(one) && host::is_direct(other) && host::exchange(one, other),
        }
    }

    pub(super) fn discard(&self) {
        if let Name::Removed(_, Replaced::File(trashed)) | Name::Renamed { replaced: Replaced::File(trashed), .. } =
            self
        {
            host::remove(trashed);
        }
    }
}

/// A file that has changes in its log, or is mapped. Its handle keeps the inode from being reused.
struct File {
    inode: u64,
    handle: Handle,
    log: Log<Content>,
    /// See [`MAX_SAVED`].
    cost: u64,
    has_truncations: bool,
    /// We do not see writes through a mapping, so nothing of such a file can be taken back.
    is_mapped: bool,
}

impl File {
    fn commit(&mut self, time: u64) {
        self.log.commit(time);
        self.recount();
    }

    fn commit_truncations(&mut self, time: u64) {
        if self.has_truncations {
            self.log.commit_truncations(time);
            self.recount();
        }
    }

    fn recount(&mut self) {
        self.cost = self.log.iter().map(cost).sum();
        self.has_truncations = self.log.iter().any(|(operation, _)| operation.verb == Verb::Truncate);
    }

    /// Returns whether it has worked.
    fn undo(&self, undo: &Content) -> bool {
        static ZEROS: [u8; 4096] = [0; 4096];
        let zeros = undo.offset + undo.old.len() as u64..undo.size.min(undo.offset + undo.length);
        let write_zeros =
            |start: u64| self.handle.write(start, &ZEROS[..ZEROS.len().min((zeros.end - start) as usize)]);
        self.handle.write(undo.offset, &undo.old)
            && zeros.clone().step_by(ZEROS.len()).all(write_zeros)
            && self.handle.set_size(undo.size)
    }
}

pub(super) struct Disk {
    /// Nothing outside it is ever changed.
    pub(super) root: Vec<u8>,
    /// Where the node starts.
    pub(super) directory: Vec<u8>,
    /// Has the files whose removal is not durable yet.
    trash: Vec<u8>,
    trashed: u64,
    /// In the order of their first change, because inodes differ between runs.
    files: Vec<File>,
    pub(super) journal: Log<Name>,
}

impl Disk {
    pub(super) fn new(directory: Vec<u8>, owns_parent: bool) -> Disk {
        let root = if owns_parent { host::parent(&directory).to_vec() } else { directory.clone() };
        let trash = [&root[..], b".removed"].concat();
        Disk { root, directory, trash, trashed: 0, files: Vec::new(), journal: Log::new() }
    }

    pub(super) fn contains(&self, path: &[u8]) -> bool {
        matches!(path.strip_prefix(&self.root[..]), Some([] | [b'/', ..]))
    }

    pub(super) fn has_handle(&self, descriptor: usize) -> bool {
        self.files.iter().any(|file| file.handle.0 == descriptor)
    }

    fn file(&mut self, inode: u64) -> Option<&mut File> {
        self.files.iter_mut().find(|file| file.inode == inode)
    }

    /// Returns the index of the regular file that a path leads to.
    fn track(&mut self, path: &[u8], status: &Status) -> Result<usize, Gap> {
        let inode = status.inode;
        if let Some(index) = self.files.iter().position(|file| file.inode == inode) {
            return Ok(index);
        }
        let handle = Handle::for_undo(path, status.mode).ok_or(Gap::Failed)?;
        self.files.push(File { inode, handle, log: Log::new(), cost: 0, has_truncations: false, is_mapped: false });
        Ok(self.files.len() - 1)
    }

    /// Follows a writable, shared mapping of a file.
    pub(super) fn note_mapping(&mut self, path: &[u8], status: &Status) {
        if let Ok(index) = self.track(path, status) {
            self.files[index].is_mapped = true;
            self.files[index].commit(NEVER);
        }
    }

    /// Reads the bytes that a change is about to replace, up to the end of the file.
    pub(super) fn save(
        &mut self,
        path: &[u8],
        status: &Status,
        offset: u64,
        length: u64,
        now: u64,
    ) -> Result<Vec<u8>, Gap> {
        let index = self.track(path, status)?;
        if self.files[index].is_mapped {
            return Err(Gap::Mapped);
        }
        let replaced = length.min(status.size.saturating_sub(offset));
        if !self.has_room_for(replaced) && now >= WRITE_BACK_NS {
            for file in &mut self.files {
                file.commit(now - WRITE_BACK_NS);
            }
        }
        if !self.has_room_for(replaced) {
            return Err(Gap::TooLarge);
        }
        self.files[index].handle.read(offset, replaced).ok_or(Gap::Failed)
    }

    fn has_room_for(&self, replaced: u64) -> bool {
        self.files.iter().map(|file| file.cost).sum::<u64>() + replaced <= MAX_SAVED
    }

    pub(super) fn add(&mut self, inode: u64, change: Change<Content>) {
        let Some(file) = self.file(inode) else { return };
        file.cost += cost(&change);
        file.has_truncations |= change.0.verb == Verb::Truncate;
        file.log.push(change);
    }

    /// Notes a change that cannot be taken back. It is no sync: only what the order of its own log requires becomes
    /// durable with it.
    pub(super) fn add_durable(&mut self, inode: u64, change: Change<Content>) {
        let verb = change.0.verb;
        self.add(inode, change);
        match self.file(inode) {
            Some(file) if verb == Verb::Truncate => file.commit_truncations(NEVER),
            Some(file) => file.commit(NEVER),
            None => {}
        }
    }

    /// Saves what has a name that is about to go. A file gets a second one, in the trash.
    pub(super) fn save_name(&mut self, path: &[u8]) -> Result<Replaced, Gap> {
        let Some(status) = Status::at(path) else { return Ok(Replaced::Nothing) };
        if status.is_directory() {
            return Ok(Replaced::Directory(status.mode));
        }
        if self.trashed == 0 {
            host::create_directory(&self.trash);
        }
        self.trashed += 1;
        let trashed = [&self.trash, format!("/{}", self.trashed).as_bytes()].concat();
        if host::link(path, &trashed) { Ok(Replaced::File(trashed)) } else { Err(Gap::Failed) }
    }

    pub(super) fn commit_names(&mut self, time: u64) {
        for (_, name) in self.journal.commit(time) {
            name.discard();
        }
    }

    /// Makes the changes up to `time` durable: those of all names and sizes, and the data of some files.
    pub(super) fn commit(&mut self, synced: Synced, time: u64) {
        self.commit_names(time);
        for file in &mut self.files {
            if synced == Synced::File(file.inode) || synced == Synced::AllFiles {
                file.commit(time);
            } else {
                file.commit_truncations(time);
            }
        }
        self.files.retain(|file| file.is_mapped || !file.log.is_empty());
    }

    /// Takes the unsynced writes of a file back, and returns whether there were any. Its truncations and its `size` stay.
    pub(super) fn drop_writes(&mut self, inode: u64, size: u64, now: u64) -> bool {
        let Some(file) = self.file(inode) else { return false };
        file.commit_truncations(NEVER);
        // A whole loss draws no random number.
        let lost = file.log.lose(now, Loss::All, &mut Random(0));
        let dropped = lost.iter().rev().take_while(|(_, undo)| file.undo(undo)).count();
        file.handle.set_size(size);
        file.commit(NEVER);
        dropped > 0
    }

    /// Follows a rename into or out of the disk. That cannot be taken back, so the names before it stay.
    pub(super) fn note_crossing(&mut self) {
        self.commit_names(NEVER);
        // What happens to a file while it is outside is not logged, and it may come back.
        self.commit_shared_files(&self.survey());
    }

    fn survey(&self) -> Survey {
        Survey::of(vec![self.root.clone(), self.trash.clone()])
    }

    /// Makes the changes of each file durable that has a name outside the disk, and returns whether there were any.
    fn commit_shared_files(&mut self, survey: &Survey) -> bool {
        let mut has_committed = false;
        for file in &mut self.files {
            if !file.log.is_empty() && !survey.has_all_names_of(&file.handle) {
                file.commit(NEVER);
                has_committed = true;
            }
        }
        has_committed
    }

    /// Takes changes back, and returns them in their order, each with whether it is torn.
    pub(super) fn lose_power(
        &mut self,
        now: u64,
        loss: Loss,
        random: &mut Random,
    ) -> (Vec<(Operation, bool)>, Vec<Gap>) {
        let mut lost = Vec::new();
        let mut gaps = Vec::new();
        let survey = self.survey();
        if self.commit_shared_files(&survey) {
            gaps.push(Gap::Crossing);
        }
        // If a change cannot be taken back, those before it in its log stay too.
        for mut file in self.files.drain(..) {
            for (operation, undo) in file.log.lose_or_tear(now, loss, random).into_iter().rev() {
                if !file.undo(&undo) {
                    gaps.push(Gap::Failed);
                    break;
                }
                lost.push((operation, undo.kept > 0));
            }
        }
        for (operation, name) in self.journal.lose(now, loss, random).into_iter().rev() {
            if !name.undo() {
                gaps.push(Gap::Failed);
                break;
            }
            lost.push((operation, false));
        }
        self.commit_names(NEVER);
        lost.sort_unstable_by_key(|(operation, _)| operation.time);
        (lost, gaps)
    }
}

fn cost((_, undo): &Change<Content>) -> u64 {
    COST_OF_CHANGE + undo.old.len() as u64
}
