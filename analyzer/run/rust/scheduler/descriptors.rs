//! Simulates reading, writing and polling file descriptors. The kernel moves the data, but is never allowed to block. A
//! thread that would block waits in the scheduler instead, so that another can run.
//!
//! Only this process uses its pipes and sockets, and they deliver at once. A descriptor can therefore become ready only
//! through one of the program's own calls, and the waiting threads are checked after each such call.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::baton::Baton;
use crate::files::{FileType, file_type};
use crate::kernel::{self, Arguments, EAGAIN, SOL_SOCKET, array, output};
use crate::protocol::{Awaited, Choice, Kind};
use crate::queue::{NEVER, ThreadId};
use crate::simulation::Simulation;

const READABLE: i16 = 1;
pub(crate) const WRITABLE: i16 = 4;
pub(crate) const DONT_WAIT: usize = 0x40;
const WAIT_FOR_ALL: usize = 0x100;
const RETRY_PAUSE_NS: u64 = 1_000_000;

/// `struct pollfd`.
#[repr(C)]
#[derive(Clone, Copy)]
pub(crate) struct Poll {
    descriptor: i32,
    wanted: i16,
    found: i16,
}

fn poll_now(all: &mut [Poll]) -> isize {
    // SAFETY: the array is valid for its length.
    unsafe { kernel::call(kernel::POLL, [output(all), all.len(), 0]) }
}

/// Whether a call that transfers data sends it.
pub(crate) fn is_output(number: usize) -> bool {
    matches!(number, kernel::WRITE | kernel::WRITEV | kernel::SENDTO | kernel::SENDMSG)
}

/// Whether the other end of a socket is closed.
pub(crate) fn is_hung_up(descriptor: i32) -> bool {
    poll_now(&mut [Poll { descriptor, wanted: 0, found: 0 }]) > 0
}

pub(crate) fn is_readable(descriptor: i32) -> bool {
    poll_now(&mut [Poll { descriptor, wanted: READABLE, found: 0 }]) > 0
}

pub(crate) fn is_writable(descriptor: i32) -> bool {
    poll_now(&mut [Poll { descriptor, wanted: WRITABLE, found: 0 }]) > 0
}

/// Calls `attempt` with the descriptor in non-blocking mode. Also returns whether its own mode is blocking.
pub(crate) fn without_blocking(descriptor: usize, attempt: impl FnOnce() -> isize) -> (isize, bool) {
    const GET_FLAGS: usize = 3;
    const SET_FLAGS: usize = 4;
    const NON_BLOCKING: isize = 0x800;
    // SAFETY: no pointers.
    let control = |command, flags: isize| unsafe { kernel::call(kernel::FCNTL, [descriptor, command, flags as usize]) };
    let flags = control(GET_FLAGS, 0);
    if flags < 0 || flags & NON_BLOCKING != 0 {
        return (attempt(), false);
    }
    control(SET_FLAGS, flags | NON_BLOCKING);
    let result = attempt();
    control(SET_FLAGS, flags);
    (result, true)
}

#[derive(Default)]
pub(crate) struct Descriptors {
    pub(crate) waiters: BTreeMap<ThreadId, Vec<Poll>>,
}

impl Simulation {
    /// Polls without waiting. A socket whose backlog is full takes no write, although the kernel's buffer may have room.
    fn poll_once(&self, all: &mut [Poll]) -> isize {
        let mut count = poll_now(all);
        for poll in all {
            let ends_wait_to_write = poll.wanted & WRITABLE != 0 && poll.found != 0;
            if ends_wait_to_write && self.is_full(poll.descriptor as usize) {
                poll.found &= poll.wanted & !WRITABLE;
                count -= isize::from(poll.found == 0);
            }
        }
        count
    }

    pub(crate) fn ready_waiters(&self) -> Vec<ThreadId> {
        // One call can check as many descriptors as a process may have.
        const BATCH: usize = 256;
        let mut all = Vec::from_iter(self.descriptors.waiters.values().flatten().copied());
        all.chunks_mut(BATCH).for_each(|batch| _ = self.poll_once(batch));
        let threads = self.descriptors.waiters.iter().flat_map(|(thread, own)| own.iter().map(|_| *thread));
        let mut ready = Vec::from_iter(threads.zip(all).filter(|(_, poll)| poll.found != 0).map(|(thread, _)| thread));
        ready.dedup();
        ready
    }

    /// Follows a call that may have made a descriptor ready.
    pub(crate) fn wake_pollers(&mut self) {
        self.changed_at = self.steps;
        self.tasks.has_unseen_input = true;
        self.deliver();
        self.ready_waiters().into_iter().for_each(|thread| self.wake(thread));
    }
}

impl Baton {
    /// Returns the number of descriptors that are ready, or 0 at the deadline.
    pub(crate) fn poll(&mut self, all: &mut [Poll], deadline: u64) -> isize {
        loop {
            let (result, running) = (self.poll_once(all), self.running);
            if result != 0 || deadline <= self.queue.now {
                return result;
            }
            self.descriptors.waiters.insert(running, all.to_vec());
            self.block(Awaited::Descriptors, all.first().map_or(0, |it| it.descriptor as usize), deadline);
        }
    }

    pub(crate) fn wait_for(&mut self, descriptor: usize, wanted: i16, deadline: u64) -> bool {
        self.poll(&mut [Poll { descriptor: descriptor as i32, wanted, found: 0 }], deadline) > 0
    }

    /// # Safety
    /// `events` must be valid for `count` events.
    pub(crate) unsafe fn epoll(&mut self, [descriptor, events, count, ..]: Arguments, deadline: u64) -> isize {
        loop {
            // SAFETY: the caller's promise.
            let result = unsafe { kernel::call(kernel::EPOLL_WAIT, [descriptor, events, count, 0]) };
            if result != 0 || !self.wait_for(descriptor, READABLE, deadline) {
                return result;
            }
        }
    }

    /// A call that reads, writes or accepts.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn transfer(&mut self, number: usize, arguments: Arguments) -> isize {
        let [descriptor, buffer, length, ..] = arguments;
        let is_output = is_output(number);
        // Printing must not affect the schedule, and a terminal may take its time.
        let kind = if descriptor as u32 <= 2 { FileType::Regular(0) } else { file_type(descriptor) };
        // SAFETY: the caller's promise.
        unsafe {
            if descriptor as u32 == 2 && number == kernel::WRITE {
                self.note_panic(array(buffer, length));
            }
            if matches!(descriptor as u32, 1 | 2) && number == kernel::WRITE {
                self.note_log_line(array(buffer, length));
            }
            match kind {
                FileType::Regular(inode) if is_output => self.note_change(inode),
                FileType::Random if number == kernel::READ => return self.fill(array(buffer, length), Choice::Random),
                FileType::Regular(_) | FileType::Random => {}
                FileType::Socket(inode) => return self.transfer_all(number, arguments, is_output, Some(inode)),
                FileType::Directory | FileType::Other => return self.transfer_all(number, arguments, is_output, None),
            }
            kernel::call(number, arguments)
        }
    }

    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn transfer_all(
        &mut self,
        number: usize,
        mut rest: Arguments,
        is_output: bool,
        socket: Option<u64>,
    ) -> isize {
        self.point(None);
        if socket.is_some() {
            self.stop_if_killed();
        }
        let (descriptor, mut done, mut deadline) = (rest[0], 0, None);
        let flags = match number {
            kernel::SENDTO | kernel::RECVFROM => rest[3],
            kernel::SENDMSG | kernel::RECVMSG => rest[2],
            _ => 0,
        };
        let wants_all =
            matches!(number, kernel::WRITE | kernel::SENDTO) || number == kernel::RECVFROM && flags & WAIT_FOR_ALL != 0;
        loop {
            // SAFETY: the caller's promise. `rest` stays within the buffer.
            let (result, is_blocking) = without_blocking(descriptor, || unsafe {
                match socket {
                    Some(inode) => self.transfer_on_socket(inode, number, rest, flags),
                    None => kernel::call(number, rest),
                }
            });
            if result >= 0 {
                self.wake_pollers();
            }
            if is_blocking && flags & DONT_WAIT == 0 {
                if wants_all && result > 0 && (result as usize) < rest[2] {
                    (done, rest[1], rest[2]) = (done + result, rest[1] + result as usize, rest[2] - result as usize);
                    continue;
                }
                let deadline = *deadline.get_or_insert_with(|| self.socket_deadline(descriptor, is_output));
                if result == EAGAIN && self.wait_for(descriptor, if is_output { WRITABLE } else { READABLE }, deadline)
                {
                    continue;
                }
            } else if result == EAGAIN && is_output && self.is_retried_in_vain(descriptor) {
                // `epoll` reports the kernel's socket as writable. Without a pause, the caller would spin for long.
                let until = self.queue.now + RETRY_PAUSE_NS;
                self.block(Awaited::Time, 0, until);
            }
            let fails_midway = done > 0 && result < 0 && result != EAGAIN;
            if let (true, Some(inode)) = (fails_midway, socket) {
                self.postpone_error(inode, result);
            }
            return if done > 0 { done + result.max(0) } else { result };
        }
    }

    /// The message of a panic tells the `peerscope` command what happened. The record adds when, and on which thread.
    fn note_panic(&mut self, text: &[u8]) {
        const WORDS: &[u8] = b" panicked at ";
        if text.windows(WORDS.len()).any(|part| part == WORDS) {
            let (origin, running) = (self.locate(None).origin, self.running);
            self.record_for(running, origin, Kind::Panic, [0; 3]);
            let handle = self.threads[&running].handle;
            self.panicked.insert(handle, running);
        }
    }

    /// Copies what a logger or a peer prints into the trace. The `peerscope` crate does that itself.
    fn note_log_line(&mut self, text: &[u8]) {
        const MAX_BYTES: usize = 480;
        let (site, running, text) = (self.look(), self.running, &text[..text.len().min(MAX_BYTES)]);
        if self.me().has_recorded_line {
            return;
        }
        let origin = if site.place.is_logging { Some(site.origin) } else { self.print_of_peer() };
        let Some(origin) = origin else { return };
        if self.recorder.is_none() && self.has_room() {
            let continues = !site.place.is_logging && text.len() < MAX_BYTES && !text.ends_with(b"\n");
            let before = self.log.len();
            self.record_text(running, text);
            self.record_for(running, origin, Kind::Print, [text.len() as u64, continues.into(), 0]);
            self.printed_records += self.log.len() - before;
        }
    }

    fn socket_deadline(&self, descriptor: usize, is_output: bool) -> u64 {
        const RECEIVE_TIMEOUT: usize = 20;
        let (mut timeout, option) = ([0_u64; 2], RECEIVE_TIMEOUT + usize::from(is_output));

        // SAFETY: the buffer is a `timeval`.
        unsafe {
            kernel::call(
                kernel::GETSOCKOPT,
                [descriptor, SOL_SOCKET, option, output(&mut timeout), output(&mut 16_u32)],
            )
        };
        let [seconds, microseconds] = timeout;
        if timeout == [0, 0] { NEVER } else { self.deadline(Some([seconds, 1000 * microseconds]), None) }
    }
}
