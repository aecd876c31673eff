//! Makes a `connect` between two nodes wait while their link is cut.
//!
//! A Unix socket connects at once or never. So the client is connected to a socket that we hold, and its buffer is
//! filled, which keeps it from being writable. When the link heals, we empty that buffer and connect a placeholder to
//! the server. The server's `accept` then returns our socket instead of the placeholder.

use alloc::vec;
use alloc::vec::Vec;

use super::address::{Address, Name, UNIX};
use super::links::End;
use super::timeouts::DIAL_NS;
use super::{STREAM, inode_of};
use crate::baton::Baton;
use crate::descriptors::{DONT_WAIT, WRITABLE, is_hung_up, is_writable, without_blocking};
use crate::kernel::{self, ECONNREFUSED, EINPROGRESS, ETIMEDOUT, input};
use crate::machines::host::{self, Handle};
use crate::queue::NEVER;
use crate::simulation::Simulation;

const NON_BLOCKING: usize = 0x800;

pub(super) struct Dial {
    server_end: Handle,
    remote: Address,
    /// The number of bytes that fill the client's buffer.
    filler: usize,
    pub(super) gives_up_at: u64,
}

impl Dial {
    pub(super) fn is_waiting(&self) -> bool {
        self.filler > 0
    }
}

impl Simulation {
    /// Begins to connect `descriptor` over a link that is cut.
    pub(super) fn dial(&mut self, descriptor: usize, end: End, remote: Address) {
        static FILLER: [u8; 1 << 14] = [0; 1 << 14];
        let ((listener, name), mut filler) = (placeholder(end.connection, false), 0);
        // SAFETY: the name and the filler are valid for their lengths.
        let accepted = unsafe {
            kernel::call(kernel::LISTEN, [listener.0, 1]);
            kernel::call(kernel::CONNECT, [descriptor, input(&name), name.len()]);
            let accepted = kernel::call(kernel::ACCEPT4, [listener.0]);
            while accepted >= 0 && is_writable(descriptor as i32) {
                filler += kernel::call(kernel::SENDTO, [descriptor, input(&FILLER), FILLER.len(), DONT_WAIT]) as usize;
            }
            accepted
        };
        let server_end =
            Handle(usize::try_from(accepted).unwrap_or_else(|_| kernel::give_up("it has no descriptor left")));
        let dials = &mut self.sockets.links.dials;
        dials.retain(|_, dial| !dial.is_waiting() || !is_hung_up(dial.server_end.0 as i32));
        let gives_up_at = self.queue.now + DIAL_NS;
        dials.insert(end.connection, Dial { server_end, remote, filler, gives_up_at });
        self.expire_by(gives_up_at);
    }

    /// Fails each `connect` that has waited for too long.
    pub(super) fn expire_dials(&mut self) {
        let links = &mut self.sockets.links;
        links.dials.retain(|id, dial| {
            let has_expired = dial.is_waiting() && dial.gives_up_at <= self.queue.now;
            if has_expired {
                links.connections[*id].error = Some(ETIMEDOUT);
            }
            !has_expired
        });
    }

    /// Follows the healing of a link.
    pub(super) fn complete_dials(&mut self) {
        let links = &self.sockets.links;
        let due =
            links.dials.iter().filter(|(id, dial)| dial.is_waiting() && links.is_open(links.connections[**id].link));
        for id in Vec::from_iter(due.map(|(id, _)| *id)) {
            // The client may have given up.
            let Some(dial) = self.sockets.links.dials.remove(&id).filter(|it| !is_hung_up(it.server_end.0 as i32))
            else {
                continue;
            };
            let (socket, own_name) = placeholder(id, true);
            // SAFETY: the name is valid for its length.
            let connect = |_: &mut Simulation, name: &Name| unsafe {
                kernel::call(kernel::CONNECT, [socket.0, input(name), name.len()])
            };
            if self.reach(dial.remote, connect) == 0 {
                kernel::read_fully(dial.server_end.0 as i32, &mut vec![0; dial.filler]);
                self.sockets.links.arriving.insert(own_name, id);
                self.sockets.links.dials.insert(id, Dial { filler: 0, ..dial });
            } else {
                self.sockets.links.connections[id].error = Some(ECONNREFUSED);
            }
        }
    }

    /// Precedes the closing of a socket. If that is a listener, the kernel would at once reset the connections that it has
    /// not accepted, even across a cut link.
    pub(super) fn delay_resets_of_listener(&mut self, descriptor: usize) {
        let Some(inode) = inode_of(descriptor) else { return };
        let Some(listener) = self.sockets.all.get(&inode).cloned() else { return };
        let links = &self.sockets.links;
        let mut waiting = links.arriving.values().map(|id| links.connections[*id].link);
        let has_cut_client =
            waiting.any(|(client, server)| listener.node == Some(server) && links.cut.contains(&(server, client)));
        if listener.kind != STREAM || listener.remote.is_some() || !has_cut_client {
            return;
        }
        let stays_open = host::descriptors().into_iter().any(|it| it != descriptor && inode_of(it) == Some(inode));
        if stays_open {
            return;
        }
        loop {
            // SAFETY: no pointers.
            let accept = || unsafe { self.accept(&listener, kernel::padded([descriptor])) };
            let Ok(accepted) = usize::try_from(without_blocking(descriptor, accept).0).map(Handle) else { return };
            if let Some((number, end)) = self.end_of(accepted.0) {
                self.give_up(accepted.0, number, end);
            }
        }
    }

    /// Follows an `accept` from the socket called `name`. Returns the new end and its client, if that is another node.
    pub(super) fn accept_node(&mut self, descriptor: usize, name: &Name, flags: usize) -> Option<(End, Address)> {
        const SET_FLAGS: usize = 4;
        let id = self.sockets.links.arriving.remove(name)?;
        if let Some(dial) = self.sockets.links.dials.remove(&id) {
            // SAFETY: no pointers.
            unsafe {
                kernel::call(kernel::DUP2, [dial.server_end.0, descriptor]);
                kernel::call(kernel::FCNTL, [descriptor, SET_FLAGS, flags & NON_BLOCKING]);
            }
        }
        let connection = &self.sockets.links.connections[id];
        Some((End { connection: id, link: (connection.link.1, connection.link.0) }, connection.client))
    }
}

impl Baton {
    /// Returns the result of a `connect` that is in progress. A blocking socket waits for it.
    pub(crate) fn finish_connect(&mut self, descriptor: usize) -> isize {
        let (_, is_blocking) = without_blocking(descriptor, || 0);
        if !is_blocking {
            return EINPROGRESS;
        }
        self.wait_for(descriptor, WRITABLE, NEVER);
        let socket = inode_of(descriptor).and_then(|inode| self.sockets.all.get(&inode));
        socket.and_then(|socket| self.sockets.links.error(socket, descriptor)).unwrap_or(0)
    }
}

/// A socket with a name that is unique to a connection. The program never has port 0.
fn placeholder(connection: usize, is_client: bool) -> (Handle, Name) {
    let name = Address { ip: (2 * connection as u128 + u128::from(is_client)).into(), port: 0 }.name();
    // SAFETY: the name is valid for its length.
    unsafe {
        let socket = Handle(kernel::call(kernel::SOCKET, [UNIX.into(), STREAM | NON_BLOCKING]) as usize);
        kernel::call(kernel::BIND, [socket.0, input(&name), name.len()]);
        (socket, name)
    }
}
