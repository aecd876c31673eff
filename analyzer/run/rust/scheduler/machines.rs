//! Makes each node of a scenario a *machine*, which owns its threads, sockets, files and working directory.
//!
//! A kill cuts a machine off at once: none of its threads completes another call on a socket or a file, or is recorded
//! again. A thread that is computing continues until such a call, for at most [`GRACE_NS`]. In that time it leaves the
//! locks that the whole process shares, such as those of `stdout` and of `parking_lot`. It then never runs again.

mod disk;
mod disk_errors;
mod events;
mod handlers;
pub(crate) mod host;
mod locked;
mod operations;
mod pauses;
mod pids;
mod requests;
mod survey;
pub(crate) mod undo;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use self::disk::{Disk, Gap};
use self::disk_errors::DiskError;
use self::handlers::Handlers;
use self::host::Handle;
use self::locked::LockedFiles;
use self::undo::{Loss, Operation, Verb};
use crate::baton::Baton;
use crate::files::{FileType, WRITING, file_type};
use crate::kernel::*;
use crate::protocol::{Awaited, Kind, Origin, Refusal};
use crate::queue::{Random, ThreadId, Timer};
use crate::simulation::Simulation;

const GRACE_NS: u64 = 1_000_000;
const EPOLL_DELETE: usize = 2;

/// Counts the starts of all nodes from 1. The test and its clients have 0.
pub(crate) type MachineId = usize;

/// What remains of a node when it restarts.
struct Node {
    directory: Handle,
    disk: Disk,
    random: Random,
    /// The longest time that a sync takes.
    sync_ns: u64,
    fuse: Option<Fuse>,
    disk_error: Option<DiskError>,
}

/// Crashes a node before one of its next operations on files.
struct Fuse {
    operations: u64,
    /// It only counts those after the next one that is no write and no sync. Such operations are rare, as for a snapshot.
    awaits_new_file: bool,
    previous: Option<Operation>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Up,
    Killed,
    /// Its threads have stopped, and its descriptors are closed.
    Down,
}

/// A node from one start to the next crash.
struct Machine {
    node: usize,
    state: State,
    /// While it is paused, the threads whose turn has come.
    held: Option<Vec<ThreadId>>,
    /// One of its calls has been failed or shortened.
    has_disk_error: bool,
}

#[derive(Default)]
pub(crate) struct Machines {
    nodes: Vec<Node>,
    all: Vec<Machine>,
    /// Is set if each crash is a loss of power.
    loss: Option<Loss>,
    /// The changes of this [`Operation::line`] are synced at once.
    kept_line: u64,
    /// Those that have been recorded.
    disk_gaps: BTreeSet<Gap>,
    /// The threads that are older than the nodes, and their descendants. They may work for any node.
    shared_threads: Vec<ThreadId>,
    handlers: Handlers,
    locked: LockedFiles,
    have_own_pids: bool,
    /// Whether `mprotect` is trapped.
    watches_protections: bool,
    /// The working directory of the test, and the node whose directory has replaced it.
    home: Option<Handle>,
    visited: Option<usize>,
    /// The owner of each socket, by inode.
    sockets: BTreeMap<u64, MachineId>,
    /// The `epoll` descriptor that watches each other one.
    watchers: BTreeMap<i32, usize>,
    /// Where each lock was acquired that a stopped thread holds.
    abandoned: BTreeMap<usize, Origin>,
    /// The kernel's IDs of the stopped threads.
    stopped: BTreeSet<u64>,
}

impl Machines {
    pub(crate) fn exist(&self) -> bool {
        !self.nodes.is_empty()
    }

    pub(crate) fn is_killed(&self, id: MachineId) -> bool {
        self.get(id).is_some_and(|machine| machine.state != State::Up)
    }

    /// Whether a node has started, and has not been taken down since.
    fn is_running(&self, node: usize) -> bool {
        self.all.iter().rev().find(|machine| machine.node == node).is_some_and(|machine| machine.state != State::Down)
    }

    fn is_any_running(&self) -> bool {
        self.all.iter().rev().any(|machine| machine.state != State::Down)
    }

    /// A connection belongs to the machine of its listener, whichever thread accepts it.
    pub(crate) fn inherit_socket(&mut self, listener: u64, accepted: u64) {
        if self.exist() {
            let owner = self.sockets.get(&listener).copied().unwrap_or(0);
            self.sockets.insert(accepted, owner);
        }
    }

    /// A pool can grow while the nodes run, as that of tokio's `spawn_blocking` does.
    pub(crate) fn inherit_sharing(&mut self, parent: ThreadId, child: ThreadId) {
        if self.shared_threads.contains(&parent) {
            self.shared_threads.push(child);
        }
    }

    fn note_interest(&mut self, epoll: usize, operation: usize, descriptor: usize) {
        match operation as u32 as usize {
            EPOLL_DELETE => self.watchers.remove(&(descriptor as i32)),
            _ => self.watchers.insert(descriptor as i32, epoll),
        };
    }

    /// Precedes a `close`. The copy that a link keeps of a socket would make `epoll` go on reporting it.
    fn end_interest(&mut self, descriptor: usize) {
        if let Some(epoll) = self.watchers.remove(&(descriptor as i32)) {
            // SAFETY: this operation takes no pointer.
            unsafe { call(EPOLL_CTL, [epoll, EPOLL_DELETE, descriptor]) };
        }
    }

    fn get(&self, id: MachineId) -> Option<&Machine> {
        self.all.get(id.checked_sub(1)?)
    }
}

impl Simulation {
    pub(crate) fn machine_of(&self, thread: ThreadId) -> MachineId {
        if self.machines.exist() { self.threads.get(&thread).map_or(0, |thread| thread.machine) } else { 0 }
    }

    /// The node of the running thread.
    pub(crate) fn node(&self) -> Option<usize> {
        self.node_of(self.running)
    }

    pub(crate) fn node_of(&self, thread: ThreadId) -> Option<usize> {
        Some(self.machines.get(self.machine_of(thread))?.node)
    }

    fn own_node(&mut self) -> &mut Node {
        let node = self.node().expect("a thread of a node");
        &mut self.machines.nodes[node]
    }

    pub(crate) fn is_killed(&self, thread: ThreadId) -> bool {
        self.machines.is_killed(self.machine_of(thread))
    }

    /// Gives the running thread its working directory.
    pub(crate) fn enter_machine(&mut self) {
        let (node, machines) = (self.node(), &mut self.machines);
        if core::mem::replace(&mut machines.visited, node) != node {
            node.map(|it| &machines.nodes[it].directory).or(machines.home.as_ref()).into_iter().for_each(Handle::enter);
        }
    }

    /// Precedes a wait. Real nodes share no lock, so waiting for that of a killed node is no bug of the program.
    pub(crate) fn check_shared_lock(&mut self, object: usize) {
        if let Some(origin) = self.machines.abandoned.get(&object).copied().filter(|_| !self.is_killed(self.running)) {
            self.me().site.origin = origin;
            self.refuse(Refusal::SharedLock, 0);
        }
        let futex = self.me().wait.map_or(0, |wait| wait.object);
        if !self.is_killed(self.running) && self.is_abandoned_mutex_of_c(futex) {
            self.refuse(Refusal::SharedLock, 0);
        }
    }

    /// Whether a futex on which a thread waits is a `pthread_mutex_t` that a stopped thread holds, such as SQLite's.
    fn is_abandoned_mutex_of_c(&self, futex: usize) -> bool {
        const CONTENDED: u32 = 2;
        const SMALLEST_PAGE: usize = 4096;
        let is_on_one_page = futex % SMALLEST_PAGE + size_of::<[u32; 4]>() <= SMALLEST_PAGE;
        if self.machines.stopped.is_empty() || !is_on_one_page {
            return false;
        }
        // SAFETY: the words are on the page of the futex.
        let Some([state, _depth, owner, users]) = (unsafe { load::<[u32; 4]>(futex) }) else { return false };
        state == CONTENDED && users == 1 && self.machines.stopped.contains(&owner.into())
    }

    fn threads_of(&self, id: MachineId) -> Vec<ThreadId> {
        self.threads.iter().filter(|(_, thread)| thread.machine == id).map(|(thread, _)| *thread).collect()
    }

    fn crash(&mut self, id: MachineId) {
        let node = self.machines.all[id - 1].node;
        self.machines.nodes[node].fuse = None;
        self.machines.nodes[node].disk_error = None;
        self.report(Origin::default(), 0, "fault", &[["what", "tcrash"], ["peers", &format!("l{node}")]]);
        self.kill(id);
    }

    fn kill(&mut self, id: MachineId) {
        self.record_for(self.owners.first_leader(), Origin::default(), Kind::Kill, [id as u64, 0, 0]);
        self.machines.all[id - 1].state = State::Killed;
        self.resume_machine(id);
        let threads = self.threads_of(id);
        self.forget_tasks(&threads);
        // The plan may be holding a thread up inside a shared lock.
        for thread in threads {
            if self.thread(thread).wait.is_some_and(|wait| wait.on == Awaited::Time && wait.since == 0) {
                self.unblock(thread, true);
            }
        }
        self.queue.timers.insert((self.queue.now + GRACE_NS, Timer::Machine(id)));
    }

    /// Completes a kill.
    pub(crate) fn take_down(&mut self, id: MachineId) {
        for (lock, hold) in self.holds.all() {
            if self.machine_of(hold.thread) == id {
                self.holds.release(lock, hold.thread);
                self.machines.abandoned.insert(lock, hold.site.origin);
            }
        }
        for thread in self.threads_of(id) {
            self.unblock(thread, true);
            self.queue.forget(thread);
            if let Some(stopped) = self.threads.remove(&thread) {
                self.machines.stopped.insert(stopped.kernel_id);
            }
        }
        for thread in Vec::from_iter(self.threads.keys().copied()) {
            let awaited = self.wait_values(thread).map(|[_, object, _]| object as usize);
            let futex = self.threads[&thread].wait.filter(|wait| wait.on == Awaited::Futex);
            let waits_for_c = futex.is_some_and(|wait| self.is_abandoned_mutex_of_c(wait.object));
            if waits_for_c || awaited.is_some_and(|lock| self.machines.abandoned.contains_key(&lock)) {
                // It checks the lock when it waits again.
                self.unblock(thread, false);
            }
        }
        self.machines.all[id - 1].state = State::Down;
        let node = self.machines.all[id - 1].node;
        self.unplug(node, self.machines.loss.is_some());
        self.close_descriptors(id, node);
        if let Some(loss) = self.machines.loss {
            let Node { disk, random, .. } = &mut self.machines.nodes[node];
            let (lost, gaps) = disk.lose_power(self.queue.now, loss, random);
            for gap in gaps {
                self.report_disk_gap(Origin::default(), gap);
            }
            self.report_losses(id, &lost);
        }
        self.report(Origin::default(), id, "peer.stop", &[["how", "tkilled"]]);
        self.deliver_late();
    }

    /// Its pipes and those of `epoll` stay open. Only the node could notice that, and libraries keep some in statics.
    fn close_descriptors(&mut self, id: MachineId, node: usize) {
        let closed = Handle::at(WORKING_DIRECTORY, b"/dev/null").unwrap_or_else(|| give_up("it cannot open /dev/null"));
        for descriptor in host::descriptors() {
            let Node { disk, directory, .. } = &self.machines.nodes[node];
            match file_type(descriptor) {
                _ if descriptor == directory.0 || disk.has_handle(descriptor) || self.has_copy(descriptor) => continue,
                _ if self.machines.locked.has_handle(descriptor) => continue,
                FileType::Socket(inode) if self.machines.sockets.get(&inode) == Some(&id) => {
                    self.delay_close(descriptor)
                }
                FileType::Regular(_) | FileType::Directory if disk.contains(&host::path_of(descriptor)) => {
                    host::unlock(descriptor);
                }
                _ => continue,
            }
            closed.replace(descriptor);
        }
    }
}

impl Baton {
    /// Does not return on a thread of a node that has been killed.
    pub(crate) fn stop_if_killed(&mut self) {
        while self.is_killed(self.running) {
            self.end_pending_call();
            self.switch();
        }
    }

    /// Makes a system call through `call`, on the machine of the running thread.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn on_machine(
        &mut self,
        number: usize,
        arguments: Arguments,
        mut call: impl FnMut(&mut Baton) -> isize,
    ) -> isize {
        let id = self.machine_of(self.running);
        if matches!(number, FUTEX | SCHED_YIELD | CLOCK_GETTIME | GETTIMEOFDAY | TIME | GETRANDOM | GETTID) {
            return call(self);
        }
        if id == 0 {
            if !self.machines.is_any_running() && !matches!(number, CHDIR | FCHDIR) {
                return call(self);
            }
            // SAFETY: the caller's promise.
            return unsafe { self.use_disk(number, arguments, &mut call) };
        }
        let [a, b, c, ..] = arguments;
        match number {
            EPOLL_CTL if !self.is_killed(self.running) => self.machines.note_interest(a, b, c),
            CLOSE if !self.is_killed(self.running) => self.machines.end_interest(a),
            _ if !self.is_killed(self.running) => {}
            // A logger or the C library makes these calls under locks that other nodes need. They affect no node.
            WRITE if self.is_foreign(a) => return c as isize,
            READ | CLOSE if self.is_foreign(a) => {}
            OPENAT if c & WRITING == 0 => {}
            CLONE3 | SCHED_GETAFFINITY | PRLIMIT | READLINK | READLINKAT | MPROTECT => {}
            _ => self.stop_if_killed(),
        }
        // SAFETY: the caller's promise.
        let result = unsafe { self.use_disk(number, arguments, &mut call) };
        if matches!(number, SOCKET | ACCEPT | ACCEPT4) && result >= 0 {
            if let FileType::Socket(inode) = file_type(result as usize) {
                self.machines.sockets.entry(inode).or_insert(id);
            }
        }
        result
    }

    /// Whether `descriptor` is neither a socket nor one of the node's files.
    fn is_foreign(&mut self, descriptor: usize) -> bool {
        match file_type(descriptor) {
            FileType::Socket(_) => false,
            FileType::Regular(_) => !self.own_node().disk.contains(&host::path_of(descriptor)),
            _ => true,
        }
    }

    fn crash_if_due(&mut self, next: &Operation) {
        /// Two operations within this time are likely to be parts of one change.
        const TOGETHER_NS: u64 = 1_000_000;
        let id = self.machine_of(self.running);
        let Some(fuse) = &mut self.own_node().fuse else { return };
        let previous = fuse.previous.replace(next.clone());
        if fuse.awaits_new_file {
            fuse.awaits_new_file = matches!(next.verb, Verb::Write | Verb::Sync);
        } else if fuse.operations > 1 {
            fuse.operations -= 1;
        } else {
            let previous = previous
                .filter(|it| it.verb != Verb::Sync && (next.verb == Verb::Sync || next.time - it.time < TOGETHER_NS));
            self.report_interruption(id, previous.as_ref(), next);
            self.crash(id);
            self.stop_if_killed();
        }
    }
}
