//! Makes one nonblocking attempt to send, receive or accept on a simulated socket. The caller waits and retries if
//! needed.

use alloc::vec::Vec;

use super::address::{Address, Name};
use super::{DATAGRAM, ERROR, STREAM, Socket, is_bound};
use crate::descriptors::{DONT_WAIT, is_hung_up, is_output};
use crate::kernel::{self, Arguments, SOL_SOCKET, array, input, output, store};
use crate::kernel::{EAGAIN, ECONNREFUSED, ECONNRESET, EDESTADDRREQ, EINVAL, EMSGSIZE, EPIPE};
use crate::protocol::{Header, Kind, Refusal, mix};
use crate::simulation::Simulation;

const OUT_OF_BAND: usize = 1;
const PEEK: usize = 2;
pub(super) const MAX_DATAGRAM: usize = 65_507;

impl Simulation {
    /// # Safety
    /// The arguments must be valid for the call, and the socket must not block.
    pub(crate) unsafe fn transfer_on_socket(
        &mut self,
        inode: u64,
        number: usize,
        arguments: Arguments,
        flags: usize,
    ) -> isize {
        let [descriptor, buffer, length, ..] = arguments;
        let Some(mut socket) = self.sockets.all.remove(&inode) else {
            // SAFETY: the caller's promise.
            return unsafe {
                if number == kernel::SENDTO {
                    self.check_unix_name(number, arguments[4], arguments[5]);
                }
                kernel::call(number, arguments)
            };
        };
        self.note_foreign_socket(&socket);
        // SAFETY: the caller's promise.
        let result = unsafe {
            match number {
                _ if flags & OUT_OF_BAND != 0 => self.refuse(Refusal::SocketFeature, number),
                kernel::ACCEPT4 if socket.knows_of_close => EINVAL,
                kernel::ACCEPT4 => self.accept(&socket, arguments),
                _ if socket.kind == STREAM => self.transfer_on_stream(&mut socket, number, arguments),
                _ if core::mem::take(&mut socket.is_refused) => ECONNREFUSED,
                kernel::SENDTO => self.send_datagram(&mut socket, arguments),
                kernel::WRITE => self.send_datagram(&mut socket, kernel::padded([descriptor, buffer, length])),
                kernel::SENDMSG | kernel::RECVMSG => self.transfer_message(&mut socket, number, arguments),
                kernel::RECVFROM => receive_datagram(&socket, arguments),
                kernel::READ => receive_datagram(&socket, kernel::padded([descriptor, buffer, length])),
                _ => self.refuse(Refusal::SocketFeature, number),
            }
        };
        match socket.end {
            _ if !self.machines.exist() || result <= 0 || flags & PEEK != 0 || is_output(number) => {}
            Some(end) => self.note_received(end, result as usize),
            None if socket.kind != STREAM && matches!(number, kernel::READ | kernel::RECVFROM) => {
                // SAFETY: the caller's promise.
                self.note_datagram_received(socket.node, unsafe { array(buffer, length.min(result as usize)) });
            }
            None if socket.remote.is_some() && self.node().is_some() => self.note_request(),
            None => {
                socket.remote.and_then(|it| self.sockets.links.host(it)).into_iter().for_each(|it| self.note_answer(it))
            }
        }
        self.sockets.all.insert(inode, socket);
        result
    }

    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn transfer_on_stream(&mut self, socket: &mut Socket, number: usize, arguments: Arguments) -> isize {
        let [descriptor, buffer, length, flags, _, address_length] = arguments;
        // SAFETY: the caller's promise. A stream has no address for each message.
        unsafe {
            let joined = |parts: &[[usize; 2]]| {
                Vec::from_iter(parts.iter().map(|[start, length]| &*array::<u8>(*start, *length))).concat()
            };
            match number {
                kernel::WRITE | kernel::SENDTO => self.write_stream(socket, descriptor, array(buffer, length)),
                kernel::WRITEV => self.write_stream(socket, descriptor, &joined(array(buffer, length))),
                kernel::SENDMSG if socket.end.is_some() => {
                    let [_, _, parts, count] = kernel::load::<[usize; 4]>(buffer).unwrap_or_default();
                    self.write_stream(socket, descriptor, &joined(array(parts, count)))
                }
                _ => {
                    if number == kernel::RECVFROM {
                        store(address_length, 0_u32);
                    }
                    match kernel::call(number, [descriptor, buffer, length, flags]) {
                        0 => self.take_error(socket, descriptor).unwrap_or(0),
                        ECONNRESET => socket.fail(ECONNRESET),
                        result => result,
                    }
                }
            }
        }
    }

    /// Returns why a connection between nodes has failed, unless the program knows that already.
    fn take_error(&self, socket: &mut Socket, descriptor: usize) -> Option<isize> {
        if socket.has_reported_error {
            return socket.postponed_error.take();
        }
        let error = self.sockets.links.error(socket, descriptor)?;
        Some(socket.fail(error))
    }

    /// Leaves an error for the next call on a stream, because this call has already transferred some bytes.
    pub(crate) fn postpone_error(&mut self, inode: u64, error: isize) {
        if let Some(socket) = self.sockets.all.get_mut(&inode) {
            socket.postponed_error = Some(error);
        }
    }

    fn write_stream(&mut self, socket: &mut Socket, descriptor: usize, data: &[u8]) -> isize {
        const WITHOUT_SIGNAL: usize = 0x4000;
        if let Some(error) = self.take_error(socket, descriptor) {
            return error;
        } else if socket.knows_of_close {
            return EPIPE;
        }
        let (route, (early, late_ns)) = ((socket.number, None), self.disturb(socket, data.len()));
        let (mut result, link) = (EAGAIN, socket.end.map(|end| end.link));
        if link.is_some() {
            result = if is_hung_up(descriptor as i32) { EPIPE } else { EAGAIN };
        } else if !self.sockets.backlogs.contains_key(&route) && (early > 0 || data.is_empty()) {
            // SAFETY: the data is valid for its length.
            result = unsafe { kernel::call(kernel::SENDTO, [descriptor, input(data), early, WITHOUT_SIGNAL]) };
        }
        let is_cut = link.is_some_and(|link| !self.sockets.links.is_open(link));
        match result {
            // The other end was closed before it had read everything.
            EPIPE if take_kernel_error(descriptor) == ECONNRESET => return socket.fail(ECONNRESET),
            // Only the reply to a write shows that the other end is closed, and that cannot cross the link.
            EPIPE if is_cut => {}
            EPIPE if socket.awaits_reply => return socket.fail(EPIPE),
            EPIPE => {
                // If the other end has only stopped reading, TCP takes all further writes too.
                socket.knows_of_close = is_hung_up(descriptor as i32);
                return data.len() as isize;
            }
            EAGAIN | 0.. => {}
            error => return error,
        }
        if is_cut {
            socket.awaits_reply = true;
            self.note_unacknowledged(socket);
        } else if !self.sockets.backlogs.contains_key(&route) {
            socket.awaits_reply = false;
        }
        let (mut done, now) = (result.max(0) as usize, self.queue.now);
        let arrival = link.map(|link| now + self.latency(link));
        for (end, due) in [(early, arrival.unwrap_or(0)), (data.len(), arrival.unwrap_or(now) + late_ns)] {
            if done < end {
                done += self.keep((descriptor, route, link), &data[done..end], due).max(0) as usize;
            }
        }
        if done == 0 && !data.is_empty() {
            self.log.set(Header::HasFilledBuffer, 1);
            return EAGAIN;
        }
        socket.end.filter(|_| done > 0).into_iter().for_each(|end| self.note_sent(end, &data[..done]));
        done as isize
    }

    /// Applies the plan to a write. Returns how many of its bytes arrive at once, and how late the others are.
    fn disturb(&mut self, socket: &Socket, length: usize) -> (usize, u64) {
        /// Long enough for a waiting reader to take the first piece.
        const SPLIT_NS: u64 = 200_000;
        let (server, running) = (socket.server, self.running);
        let Some(arrival) = self.arrival_at(&server).filter(|_| self.plan.is_given && length > 0) else {
            return (length, 0);
        };
        if self.sockets.used_servers.insert(arrival.line) {
            self.record_for(running, server.origin, Kind::Stream, [0; 3]);
        }
        let [late, split] = [0, 1].map(|fault| self.plan.fault(arrival, fault));
        let (fault, injection, result) = match (late, split.filter(|_| length > 1)) {
            (Some(late), _) => (0, late, (0, late.amount)),
            (_, Some(split)) => (1, split, (1 + mix(split.nth, length as u64) as usize % (length - 1), SPLIT_NS)),
            _ => return (length, 0),
        };
        self.record_for(running, server.origin, Kind::Fault, injection.values(fault));
        result
    }

    /// # Safety
    /// The arguments must be valid for `sendto`.
    pub(super) unsafe fn send_datagram(&mut self, socket: &mut Socket, arguments: Arguments) -> isize {
        let [descriptor, buffer, length, flags, address, address_length] = arguments;
        // SAFETY: the caller's promise.
        let Some(remote) = unsafe { self.local_address(address, address_length) }.or(socket.remote) else {
            return EDESTADDRREQ;
        };
        if length > MAX_DATAGRAM {
            return EMSGSIZE;
        }
        self.bind_if_unbound(descriptor, socket, None);
        if let Some(link) = self.link_to(socket, remote) {
            let links = &self.sockets.links;
            let name = remote.receivers().map(Address::name).into_iter().find(|name| links.hosts.contains_key(name));
            // A link that is cut or full drops datagrams.
            let (is_cut, due) = (links.cut.contains(&link), self.queue.now + self.latency(link));
            // SAFETY: the caller's promise.
            let data = unsafe { array(buffer, length) };
            let arrives = !is_cut && self.keep((descriptor, (socket.number, name), Some(link)), data, due) >= 0;
            self.note_datagram_sent(link, data, arrives);
            if socket.remote.is_some() && !remote.receivers().into_iter().any(|it| is_bound(DATAGRAM, it)) {
                self.refuse_datagram(socket, descriptor, remote);
            }
            return length as isize;
        }
        // SAFETY: the caller's promise, and the name is valid for its length.
        let send = |own: &mut Simulation, name: &Name| unsafe {
            let route = (socket.number, Some(*name));
            let result = match own.sockets.backlogs.contains_key(&route) {
                true => EAGAIN,
                false => kernel::call(kernel::SENDTO, [descriptor, buffer, length, flags, input(name), name.len()]),
            };
            if result == EAGAIN { own.keep((descriptor, route, None), array(buffer, length), 0) } else { result }
        };
        match self.reach(remote, send) {
            ECONNREFUSED => {
                self.refuse_datagram(socket, descriptor, remote);
                length as isize
            }
            result => result,
        }
    }

    /// Follows a datagram that no socket takes. If its sender is connected, Linux fails the next call of that.
    fn refuse_datagram(&self, socket: &mut Socket, descriptor: usize, remote: Address) {
        if socket.remote != Some(remote.specified()) || self.cut_link_to(socket, remote).is_some() {
            return;
        }
        socket.is_refused = true;
        // A datagram from the socket itself wakes those that wait. A connected socket then drops it.
        let mut name = Name::default();
        // SAFETY: the name is valid for its length.
        unsafe {
            kernel::call(kernel::GETSOCKNAME, [descriptor, output(&mut name), output(&mut 26_u32)]);
            kernel::call(kernel::SENDTO, [descriptor, 0, 0, DONT_WAIT, input(&name), name.len()]);
        }
    }
}

impl Socket {
    /// Notes that the program gets the error that has ended its connection.
    fn fail(&mut self, error: isize) -> isize {
        self.has_reported_error = true;
        self.knows_of_close = true;
        error
    }
}

/// Returns and clears the pending error of the Unix socket, or 0.
fn take_kernel_error(descriptor: usize) -> isize {
    let mut error = 0_i32;
    // SAFETY: the buffer is valid for its length.
    unsafe {
        kernel::call(kernel::GETSOCKOPT, [descriptor, SOL_SOCKET, ERROR, output(&mut error), output(&mut 4_u32)])
    };
    -(error as isize)
}

/// # Safety
/// The arguments must be valid for `recvfrom`.
pub(super) unsafe fn receive_datagram(socket: &Socket, arguments: Arguments) -> isize {
    let [descriptor, buffer, length, flags, address, address_length] = arguments;
    loop {
        let (mut name, mut size): (Name, u32) = (Default::default(), 26);
        let arguments = [descriptor, buffer, length, flags, output(&mut name), output(&mut size)];
        // SAFETY: the caller's promise, and the name is valid for its length.
        unsafe {
            let (result, sender) = (kernel::call(kernel::RECVFROM, arguments), Address::of_name(&name).specified());
            if result < 0 {
                return result;
            } else if socket.remote.is_none_or(|remote| remote == sender) {
                sender.write(socket.family, address, address_length);
                return result;
            } else if flags & PEEK != 0 {
                // A connected socket drops what others send.
                kernel::call(kernel::RECVFROM, [descriptor]);
            }
        }
    }
}
