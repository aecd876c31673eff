//! TCP and UDP on loopback. Each socket is really a Unix socket with a name that is private to the process.
//!
//! The kernel's TCP has timers and random ports, so it would not replay. Unix sockets deliver at once, and `poll` and
//! `epoll` work on them. Where a program could tell the difference, it is refused rather than misled.

mod address;
mod arrows;
mod backlog;
mod dialing;
mod gaps;
mod links;
mod messages;
mod timeouts;
mod transfer;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use self::address::{Address, Name, UNIX, V4, V6};
use self::arrows::Arrows;
use self::backlog::{Backlog, Route};
use self::links::{End, Links};
use crate::descriptors::without_blocking;
use crate::files::{FileType, file_type};
use crate::kernel::{self, Arguments, SOL_SOCKET, array, input, output};
use crate::kernel::{EADDRINUSE, EAFNOSUPPORT, EAGAIN, ECONNREFUSED, EINPROGRESS, ENOPROTOOPT, ENOTCONN};
use crate::protocol::{Kind, Refusal, access};
use crate::simulation::Simulation;
use crate::stack::Site;

const STREAM: usize = 1;
const DATAGRAM: usize = 2;
const FIRST_PORT: u16 = 32_768;
/// Linux's limit. A client whose connection does not fit would retry, which needs timers.
const BACKLOG: usize = 4096;

const REUSE_ADDRESS: usize = 2;
const ERROR: usize = 4;
const SEND_BUFFER: usize = 7;
const LINGER: usize = 13;
const REUSE_PORT: usize = 15;
const V6_ONLY: (usize, usize) = (41, 26);
/// The options at the socket level that mean the same for a Unix socket: `SO_TYPE`, `SO_ERROR`, both timeouts, and
/// `SO_ACCEPTCONN`. All others are only stored.
const REAL_OPTIONS: [usize; 5] = [3, 4, 20, 21, 30];
/// `UDP_SEGMENT` and `UDP_GRO`. Programs probe for them, because older kernels have neither.
const OFFLOADS: [(usize, usize); 2] = [(17, 103), (17, 104)];
/// The levels and options that join a multicast group.
const MULTICAST: [(usize, usize); 3] = [(0, 35), (0, 39), (41, 20)];

#[derive(Clone, Default)]
struct Socket {
    /// Counts the sockets. Unlike that of inodes, their order is the same in each run.
    number: u64,
    family: u16,
    kind: usize,
    /// The node that has opened it, or its listener. Any thread may use it.
    node: Option<usize>,
    /// Where the server of a stream has begun to listen.
    server: Site,
    local: Option<Address>,
    remote: Option<Address>,
    /// The values of its options, by level and name.
    options: BTreeMap<(usize, usize), Vec<u8>>,
    /// Whether a write to a closed connection fails. In TCP, the first one succeeds.
    knows_of_close: bool,
    /// Whether it has written while its link was cut. If the other end is closed, the reply comes when the link heals.
    awaits_reply: bool,
    /// Linux reports the failure of a connection once, and then the end of the stream.
    has_reported_error: bool,
    /// That failure, if it has ended a call that could only return its count of bytes.
    postponed_error: Option<isize>,
    /// Whether its next call fails, because no socket has taken its latest datagram.
    is_refused: bool,
    /// Is set if it connects two nodes.
    end: Option<End>,
}

impl Socket {
    fn has(&self, option: (usize, usize)) -> bool {
        self.options.get(&option).is_some_and(|value| value.iter().any(|byte| *byte != 0))
    }

    /// Whether it would get what is sent to `other`, if it were bound to `own`.
    fn covers(&self, own: Address, other: Address) -> bool {
        let is_dual = own.family() == V6 && !self.has(V6_ONLY);
        own.port == other.port && own != own.specified() && (own.family() == other.family() || is_dual)
    }

    /// The address that keeps `other` from being bound to `wanted`, as long as this socket is open.
    fn conflict(&self, other: &Socket, wanted: Address) -> Option<Address> {
        let both = |name| self.has((SOL_SOCKET, name)) && other.has((SOL_SOCKET, name));
        let may_share = both(REUSE_PORT) || both(REUSE_ADDRESS) && (self.kind == DATAGRAM || self.remote.is_some());
        let overlaps = |own: &Address| self.covers(*own, wanted) || other.covers(wanted, *own);
        self.local.filter(|own| self.kind == other.kind && !may_share && *own != wanted && overlaps(own))
    }
}

#[derive(Default)]
pub(crate) struct Sockets {
    /// By inode, which duplicates of a descriptor share.
    all: BTreeMap<u64, Socket>,
    assigned_ports: u16,
    used_ports: BTreeSet<u16>,
    /// The names to which the program has bound Unix sockets of its own, and the nodes that have done that.
    unix_names: BTreeMap<Vec<u8>, BTreeSet<usize>>,
    /// The texts of the gaps that are recorded.
    gaps: BTreeSet<&'static str>,
    backlogs: BTreeMap<Route, Backlog>,
    /// The last site that has listened on each port, and the lines of those whose connections have had a write.
    servers: BTreeMap<u16, Site>,
    used_servers: BTreeSet<u64>,
    pub(crate) links: Links,
    arrows: Arrows,
    created: u64,
}

fn inode_of(descriptor: usize) -> Option<u64> {
    if let FileType::Socket(inode) = file_type(descriptor) { Some(inode) } else { None }
}

impl Simulation {
    /// Any call on a socket that transfers no data.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn socket_call(&mut self, number: usize, arguments: Arguments, watched: Option<u64>) -> isize {
        let [descriptor, pointer, length, ..] = arguments;
        if number == kernel::SOCKET {
            return self.create_socket(arguments);
        } else if number == kernel::SHUTDOWN {
            self.delay_close(descriptor);
        }
        let Some((inode, mut socket)) = inode_of(descriptor).and_then(|it| self.sockets.all.remove_entry(&it)) else {
            // SAFETY: the caller's promise.
            return unsafe {
                if matches!(number, kernel::BIND | kernel::CONNECT) {
                    self.check_unix_name(number, pointer, length);
                }
                kernel::call(number, arguments)
            };
        };
        // SAFETY: the caller's promise.
        let result = unsafe {
            match number {
                kernel::BIND | kernel::CONNECT => match self.local_address(pointer, length) {
                    Some(address) if number == kernel::BIND => self.bind(descriptor, &mut socket, address),
                    Some(address) => {
                        let result = self.connect(descriptor, &mut socket, address);
                        let failure = if socket.remote.is_some() { 0 } else { access::FAILED };
                        watched
                            .into_iter()
                            .for_each(|it| self.record_watched(it, address.port.into(), access::READS | failure));
                        result
                    }
                    None => EAFNOSUPPORT,
                },
                kernel::LISTEN => {
                    self.bind_if_unbound(descriptor, &mut socket, None);
                    socket.server = self.me().site;
                    self.sockets.servers.extend(socket.local.map(|local| (local.port, socket.server)));
                    if let Some((point, local)) = watched.zip(socket.local) {
                        self.record_watched(point, local.port.into(), 0);
                    }
                    kernel::call(number, [descriptor, BACKLOG])
                }
                kernel::GETSOCKNAME | kernel::GETPEERNAME => {
                    let local = Some(socket.local.unwrap_or(Address::any(socket.family, 0)));
                    let address = if number == kernel::GETSOCKNAME { local } else { socket.remote };
                    address.inspect(|it| it.write(socket.family, pointer, length)).map_or(ENOTCONN, |_| 0)
                }
                kernel::SHUTDOWN => {
                    socket.knows_of_close |= pointer as u32 != 0 || socket.remote.is_none();
                    if let Some(backlog) =
                        self.sockets.backlogs.get_mut(&(socket.number, None)).filter(|_| pointer as u32 != 0)
                    {
                        backlog.shutdown = Some(pointer);
                        if pointer as u32 == 2 { kernel::call(number, [descriptor, 0]) } else { 0 }
                    } else if socket.remote.is_some() || socket.local.is_some() {
                        kernel::call(number, arguments)
                    } else {
                        ENOTCONN
                    }
                }
                _ => self.option(&mut socket, number, arguments),
            }
        };
        self.sockets.all.insert(inode, socket);
        result
    }

    fn create_socket(&mut self, [family, flags, protocol, ..]: Arguments) -> isize {
        let (family, kind) = (family as u16, flags & 0xf);
        let is_internet = matches!(family, V4 | V6);
        if is_internet && !matches!((kind, protocol as u32), (STREAM, 0 | 6) | (DATAGRAM, 0 | 17)) {
            self.refuse(Refusal::SocketFeature, kernel::SOCKET);
        }
        let real = if is_internet { [UNIX.into(), flags, 0] } else { [family.into(), flags, protocol] };
        // SAFETY: no pointers.
        let descriptor = unsafe { kernel::call(kernel::SOCKET, real) };
        if is_internet {
            self.adopt(descriptor, Socket { family, kind, node: self.node(), ..Socket::default() });
        }
        descriptor
    }

    fn adopt(&mut self, descriptor: isize, socket: Socket) {
        // Twice the default, which any user may have.
        const BYTES: u32 = 212_992;
        let Some(inode) = usize::try_from(descriptor).ok().and_then(inode_of) else { return };
        // SAFETY: the buffer is valid for its length.
        unsafe { kernel::call(kernel::SETSOCKOPT, [descriptor as usize, SOL_SOCKET, SEND_BUFFER, input(&BYTES), 4]) };
        self.sockets.created += 1;
        self.sockets.all.insert(inode, Socket { number: self.sockets.created, ..socket });
    }

    /// # Safety
    /// `pointer` must be null or valid for `length` bytes.
    unsafe fn local_address(&mut self, pointer: usize, length: usize) -> Option<Address> {
        // SAFETY: the caller's promise.
        let address = unsafe { Address::read(pointer, length) }?;
        if address.is_local() { Some(address) } else { self.refuse(Refusal::ForeignAddress, 0) }
    }

    /// Refuses to reach a Unix socket of another process.
    ///
    /// # Safety
    /// `pointer` must be null or valid for `length` bytes.
    unsafe fn check_unix_name(&mut self, number: usize, pointer: usize, length: usize) {
        // SAFETY: the caller's promise.
        let bytes: &[u8] = unsafe { array(pointer, length as u32 as usize) };
        let Some(name @ [first, ..]) = bytes.strip_prefix(&UNIX.to_ne_bytes()) else { return };
        let path = name.iter().copied().take_while(|byte| *byte != 0 || *first == 0);
        let name = Vec::from_iter(path.chain([0]));
        self.note_use(&name);
        if number == kernel::BIND {
            self.note_bound(&name);
            let node = self.node();
            self.sockets.unix_names.entry(name).or_default().extend(node);
        } else if self.sockets.unix_names.contains_key(&name) {
            self.note_unix_use(&name);
        // SAFETY: the name ends with a zero.
        } else if *first == 0 || unsafe { exists(&name) } {
            self.refuse(Refusal::ForeignAddress, number);
        }
    }

    fn bind(&mut self, descriptor: usize, socket: &mut Socket, wanted: Address) -> isize {
        let mut result = EADDRINUSE;
        let others = self.sockets.all.values().filter(|_| wanted.port != 0);
        if others.filter_map(|other| other.conflict(socket, wanted)).any(|address| is_bound(socket.kind, address)) {
            return result;
        }
        for _ in 0..if wanted.port == 0 { FIRST_PORT } else { 1 } {
            let mut address = wanted;
            if wanted.port == 0 {
                address.port = FIRST_PORT | self.sockets.assigned_ports;
                self.sockets.assigned_ports = self.sockets.assigned_ports.wrapping_add(1);
            }
            // SAFETY: the name is valid for its length.
            result = unsafe { kernel::call(kernel::BIND, [descriptor, input(&address.name()), size_of::<Name>()]) };
            if result == 0 {
                socket.local = Some(address);
                self.sockets.used_ports.insert(address.port);
                self.sockets.links.hosts.extend(socket.node.map(|node| (address.name(), node)));
            }
            if result != EADDRINUSE {
                return result;
            }
        }
        if socket.options.contains_key(&(SOL_SOCKET, REUSE_PORT))
            || socket.kind == DATAGRAM && !socket.options.is_empty()
        {
            self.refuse(Refusal::SocketFeature, kernel::BIND);
        }
        result
    }

    /// Gives a socket a port, and an address from which it can reach `remote`.
    fn bind_if_unbound(&mut self, descriptor: usize, socket: &mut Socket, remote: Option<Address>) {
        if socket.local.is_none() {
            let any = Address::any(socket.family, 0);
            self.bind(descriptor, socket, remote.map_or(any, |it| Address::any(it.family(), 0).specified()));
        }
    }

    fn connect(&mut self, descriptor: usize, socket: &mut Socket, remote: Address) -> isize {
        self.bind_if_unbound(descriptor, socket, Some(remote));
        // SAFETY: the name is valid for its length.
        let connect = |_: &mut Simulation, name: &Name| unsafe {
            kernel::call(kernel::CONNECT, [descriptor, input(name), name.len()])
        };
        let is_new_stream = socket.kind == STREAM && socket.remote.is_none();
        let link = if is_new_stream { self.link_to(socket, remote).or(self.cut_link_to(socket, remote)) } else { None };
        let result = match socket.kind {
            _ if link.is_some_and(|link| !self.sockets.links.is_open(link)) => EINPROGRESS,
            STREAM => without_blocking(descriptor, || self.reach(remote, connect)).0,
            _ => 0,
        };
        if matches!(result, 0 | EINPROGRESS) {
            if let Some((link, local)) = link.zip(socket.local) {
                let end = *socket.end.insert(self.sockets.links.add(link, local.specified()));
                match result {
                    0 => _ = self.sockets.links.arriving.insert(local.name(), end.connection),
                    _ => self.dial(descriptor, end, remote),
                }
            }
            (socket.local, socket.remote) = (socket.local.map(Address::specified), Some(remote.specified()));
            socket.server = self.sockets.servers.get(&remote.port).copied().unwrap_or_default();
        }
        result
    }

    /// Calls `attempt` with each name that `remote` can have, until a socket has it.
    fn reach(&mut self, remote: Address, attempt: impl Fn(&mut Simulation, &Name) -> isize) -> isize {
        let mut results = remote.receivers().into_iter().map(|address| attempt(self, &address.name()));
        match results.find(|result| *result != ECONNREFUSED) {
            Some(EAGAIN) => self.refuse(Refusal::SocketBuffer, 0),
            Some(result) => return result,
            // A real server may have this port, unless it is that of a node that has not started yet.
            None if self.sockets.used_ports.insert(remote.port) && !self.machines.exist() => {
                self.record(Kind::Unanswered, [remote.port.into(), 0, 0]);
            }
            None => {}
        }
        ECONNREFUSED
    }

    /// Sets or gets an option. A real socket that is never bound checks the values, and has the defaults.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn option(&mut self, socket: &mut Socket, number: usize, arguments: Arguments) -> isize {
        let [descriptor, level, name, value, length, _] = arguments;
        let (option, is_set) = ((level as u32 as usize, name as u32 as usize), number == kernel::SETSOCKOPT);
        // SAFETY: the caller's promise. The stored values are valid for their lengths.
        unsafe {
            if !is_set && option == (SOL_SOCKET, ERROR) {
                if let Some(error) = self.sockets.links.error(socket, descriptor) {
                    kernel::store(value, -error as i32);
                    return 0;
                }
            }
            if option.0 == SOL_SOCKET && REAL_OPTIONS.contains(&option.1) {
                return kernel::call(number, arguments);
            } else if OFFLOADS.contains(&option) {
                return ENOPROTOOPT;
            }
            let new: &[u8] = if is_set { array(value, length as u32 as usize) } else { &[] };
            let resets_on_close = option == (SOL_SOCKET, LINGER) && new == [1, 0, 0, 0, 0, 0, 0, 0];
            if resets_on_close || is_set && MULTICAST.contains(&option) {
                self.refuse(Refusal::SocketFeature, number);
            }
            let model = kernel::call(kernel::SOCKET, [socket.family.into(), socket.kind]) as usize;
            for ((level, name), old) in &socket.options {
                kernel::call(kernel::SETSOCKOPT, [model, *level, *name, input(&old[..]), old.len()]);
            }
            let result = kernel::call(number, [model, level, name, value, length]);
            kernel::close(model as i32);
            if is_set && result == 0 {
                socket.options.insert(option, new.to_vec());
                self.note_ignored_option(socket, option, new);
                self.watch_expiry(socket);
            }
            result
        }
    }

    /// # Safety
    /// The arguments must be valid for the call.
    unsafe fn accept(&mut self, listener: &Socket, [descriptor, pointer, length, flags, ..]: Arguments) -> isize {
        let mut name: Name = Default::default();
        // SAFETY: the name is valid for its length.
        let result =
            unsafe { kernel::call(kernel::ACCEPT4, [descriptor, output(&mut name), output(&mut 26_u32), flags]) };
        if result >= 0 {
            let (end, client) = self.accept_node(result as usize, &name, flags).unzip();
            let remote = client.unwrap_or(Address::of_name(&name).specified());
            // SAFETY: the caller's promise.
            unsafe { remote.write(listener.family, pointer, length) };
            let local =
                listener.local.map(|it| if it == it.specified() { it } else { Address { ip: remote.ip, ..it } });
            self.adopt(result, Socket { local, remote: Some(remote), end, ..listener.clone() });
            if let Some((listener, accepted)) = inode_of(descriptor).zip(inode_of(result as usize)) {
                self.machines.inherit_socket(listener, accepted);
            }
        }
        result
    }
}

/// Whether a socket still has this address. We do not see when the last descriptor of one is closed.
fn is_bound(kind: usize, address: Address) -> bool {
    // SAFETY: the name is valid for its length.
    unsafe {
        let probe = kernel::call(kernel::SOCKET, [UNIX.into(), kind]) as usize;
        let result = kernel::call(kernel::BIND, [probe, input(&address.name()), size_of::<Name>()]);
        kernel::close(probe as i32);
        result == EADDRINUSE
    }
}

/// # Safety
/// `path` must end with a zero.
unsafe fn exists(path: &[u8]) -> bool {
    // SAFETY: the caller's promise.
    unsafe { kernel::call(kernel::ACCESS, [input(path), 0]) == 0 }
}
