//! Keeps what the program has written to a socket, and the kernel has not taken yet.
//!
//! A Unix socket is full after a few hundred writes, however small they are, and TCP is not. The plan can also make a
//! write late, or split it in two.

use alloc::collections::VecDeque;
use alloc::collections::btree_map::Entry;
use alloc::vec::Vec;

use super::address::Name;
use super::inode_of;
use super::links::Link;
use crate::kernel::{self, EAGAIN, input};
use crate::machines::host::Handle;
use crate::queue::Timer;
use crate::simulation::Simulation;

/// With these, a socket holds about as much as on Linux by default.
const MAX_BYTES: usize = 2 << 20;
const MAX_DATAGRAMS: usize = 256;
/// The copies of descriptors are high, so that the program's own have their usual numbers.
const FIRST_COPY: usize = 256;

/// The [number](super::Socket::number) of the sender, and the receiver of a datagram.
pub(super) type Route = (u64, Option<Name>);

pub(super) struct Backlog {
    /// A copy of the sender's descriptor, which the program may close meanwhile.
    descriptor: Handle,
    /// Nothing of a stream arrives while this is cut, or before the time `resumes_at`.
    pub(super) link: Option<Link>,
    pub(super) resumes_at: u64,
    /// Each with the time before which it must not arrive.
    writes: VecDeque<(u64, Vec<u8>)>,
    bytes: usize,
    /// The writes that have found it full since it last delivered anything.
    refused_writes: u32,
    /// The kind of `shutdown` that follows the last write.
    pub(super) shutdown: Option<usize>,
}

impl Backlog {
    pub(super) fn clear(&mut self) {
        (self.writes, self.bytes) = (VecDeque::new(), 0);
    }

    /// Hands the writes that are due to the kernel. Returns whether any are left.
    fn deliver(&mut self, receiver: Option<&Name>, now: u64) -> bool {
        const DONT_WAIT_OR_SIGNAL: usize = 0x4040;
        let (name, length) = receiver.map_or((0, 0), |name| (input(name), name.len()));
        while let Some((due, data)) = self.writes.front_mut() {
            let arguments = [self.descriptor.0, input(&data[..]), data.len(), DONT_WAIT_OR_SIGNAL, name, length];
            // SAFETY: the data and the name are valid for their lengths.
            let sent = match if *due > now { EAGAIN } else { unsafe { kernel::call(kernel::SENDTO, arguments) } } {
                EAGAIN => return true,
                // After an error, the receiver is gone.
                result => usize::try_from(result).unwrap_or(data.len()),
            };
            data.drain(..sent);
            self.bytes -= sent;
            self.refused_writes = 0;
            if data.is_empty() {
                self.writes.pop_front();
            }
        }
        if let Some(how) = self.shutdown {
            // SAFETY: no pointers.
            unsafe { kernel::call(kernel::SHUTDOWN, [self.descriptor.0, how]) };
        }
        false
    }
}

impl Simulation {
    /// Keeps `data` until the time `due`, and until the receiver has room. Returns how much of it fits, or `EAGAIN`.
    pub(super) fn keep(
        &mut self,
        (descriptor, route, link): (usize, Route, Option<Link>),
        data: &[u8],
        due: u64,
    ) -> isize {
        const DUPLICATE: usize = 1030;
        const MAX_JOINED: usize = 1 << 15;
        let backlog = match self.sockets.backlogs.entry(route) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                // SAFETY: no pointers.
                let copy = unsafe { kernel::call(kernel::FCNTL, [descriptor, DUPLICATE, FIRST_COPY]) };
                let Ok(descriptor) = usize::try_from(copy).map(Handle) else { return EAGAIN };
                entry.insert(Backlog {
                    descriptor,
                    link,
                    resumes_at: 0,
                    writes: VecDeque::new(),
                    bytes: 0,
                    refused_writes: 0,
                    shutdown: None,
                })
            }
        };
        let is_stream = route.1.is_none();
        if backlog.bytes >= MAX_BYTES || !is_stream && backlog.writes.len() >= MAX_DATAGRAMS {
            backlog.refused_writes = backlog.refused_writes.saturating_add(1);
            return EAGAIN;
        }
        let data = if is_stream { &data[..data.len().min(MAX_BYTES - backlog.bytes)] } else { data };
        backlog.bytes += data.len();
        match backlog.writes.back_mut() {
            Some((last, joined)) if is_stream && due <= *last && joined.len() < MAX_JOINED => joined.extend(data),
            _ => backlog.writes.push_back((due, data.to_vec())),
        }
        self.queue.timers.extend((due > self.queue.now).then_some((due, Timer::Socket)));
        data.len() as isize
    }

    /// Whether `descriptor` is a stream that takes no more bytes.
    pub(crate) fn is_full(&self, descriptor: usize) -> bool {
        self.stream_backlog(descriptor).is_some_and(|backlog| backlog.bytes >= MAX_BYTES)
    }

    /// Whether the program keeps writing to a stream that is full, instead of waiting for a change.
    pub(crate) fn is_retried_in_vain(&self, descriptor: usize) -> bool {
        const USUAL_RETRIES: u32 = 16;
        self.stream_backlog(descriptor).is_some_and(|backlog| backlog.refused_writes > USUAL_RETRIES)
    }

    fn stream_backlog(&self, descriptor: usize) -> Option<&Backlog> {
        let socket = self.sockets.all.get(&inode_of(descriptor)?)?;
        self.sockets.backlogs.get(&(socket.number, None))
    }

    /// Follows a call that may have made room in a socket.
    pub(crate) fn deliver(&mut self) {
        let (now, cut) = (self.queue.now, &self.sockets.links.cut);
        self.sockets.backlogs.retain(|(_, receiver), backlog| {
            receiver.is_none() && backlog.link.is_some_and(|link| cut.contains(&link) || backlog.resumes_at > now)
                || backlog.deliver(receiver.as_ref(), now)
        });
    }

    /// Whether `descriptor` belongs to a backlog, and not to the program.
    pub(crate) fn has_copy(&self, descriptor: usize) -> bool {
        self.sockets.backlogs.values().any(|backlog| backlog.descriptor.0 == descriptor)
    }

    pub(crate) fn deliver_late(&mut self) {
        self.deliver();
        for thread in self.ready_waiters() {
            self.unblock(thread, false);
        }
    }
}
