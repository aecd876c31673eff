//! Makes one nonblocking attempt to send, receive or accept on a simulated socket. The caller waits and retries if
//! needed.

use super::address::{Address, Name};
use super::{STREAM, Socket};
use crate::kernel::{self, Arguments, array, input, output, store};
use crate::kernel::{EAGAIN, ECONNREFUSED, EDESTADDRREQ, EMSGSIZE, EPIPE};
use crate::protocol::{Header, Refusal};
use crate::simulation::Simulation;

const OUT_OF_BAND: usize = 1;
const PEEK: usize = 2;
const MAX_DATAGRAM: usize = 65_507;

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
        // SAFETY: the caller's promise.
        let result = unsafe {
            match number {
                _ if flags & OUT_OF_BAND != 0 => self.refuse(Refusal::SocketFeature, number),
                kernel::ACCEPT4 => self.accept(&socket, arguments),
                _ if socket.kind == STREAM => self.transfer_on_stream(&mut socket, number, arguments),
                kernel::SENDTO => self.send_datagram(&mut socket, arguments),
                kernel::WRITE => self.send_datagram(&mut socket, kernel::padded([descriptor, buffer, length])),
                kernel::RECVFROM => receive_datagram(&socket, arguments),
                kernel::READ => receive_datagram(&socket, kernel::padded([descriptor, buffer, length])),
                _ => self.refuse(Refusal::SocketFeature, number),
            }
        };
        self.sockets.all.insert(inode, socket);
        result
    }

    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn transfer_on_stream(&mut self, socket: &mut Socket, number: usize, arguments: Arguments) -> isize {
        let [descriptor, buffer, length, flags, _, address_length] = arguments;
        // SAFETY: the caller's promise. A stream has no address for each message.
        unsafe {
            if number == kernel::RECVFROM {
                store(address_length, 0_u32);
            }
            let result = kernel::call(number, [descriptor, buffer, length, flags]);
            let written = match number {
                kernel::WRITE | kernel::SENDTO => length,
                kernel::WRITEV => array::<[usize; 2]>(buffer, length).iter().map(|[_, length]| length).sum(),
                _ => return result,
            };
            if result == EAGAIN {
                self.log.set(Header::HasFilledBuffer, 1);
            }
            let is_unnoticed = result == EPIPE && !core::mem::replace(&mut socket.knows_of_close, true);
            if is_unnoticed { written as isize } else { result }
        }
    }

    /// # Safety
    /// The arguments must be valid for `sendto`.
    unsafe fn send_datagram(&mut self, socket: &mut Socket, arguments: Arguments) -> isize {
        let [descriptor, buffer, length, flags, address, address_length] = arguments;
        // SAFETY: the caller's promise.
        let Some(remote) = unsafe { self.local_address(address, address_length) }.or(socket.remote) else {
            return EDESTADDRREQ;
        };
        if length > MAX_DATAGRAM {
            return EMSGSIZE;
        }
        self.bind_if_unbound(descriptor, socket, None);
        // SAFETY: the caller's promise, and the name is valid for its length.
        let send = |name: &Name| unsafe {
            kernel::call(kernel::SENDTO, [descriptor, buffer, length, flags, input(name), name.len()])
        };
        match self.reach(remote, send) {
            // Linux would fail a later call, and wake those that wait.
            ECONNREFUSED if socket.remote.is_some() => self.refuse(Refusal::SocketFeature, kernel::SENDTO),
            ECONNREFUSED => length as isize,
            result => result,
        }
    }
}

/// # Safety
/// The arguments must be valid for `recvfrom`.
unsafe fn receive_datagram(socket: &Socket, arguments: Arguments) -> isize {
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
