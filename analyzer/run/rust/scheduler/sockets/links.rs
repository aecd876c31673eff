//! The links between the nodes of a scenario. They are slow, cut or reset as TCP would show it: a connection loses and
//! reorders nothing, so its data and its end wait in the [backlog](super::backlog) until the link heals.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::address::{Address, Name};
use super::dialing::Dial;
use super::timeouts::Side;
use super::{Socket, inode_of};
use crate::descriptors::is_hung_up;
use crate::kernel::{self, ECONNRESET, ETIMEDOUT, SHUTDOWN};
use crate::machines::host;
use crate::protocol::mix;
use crate::queue::{Random, Timer};
use crate::simulation::Simulation;

const SHORTEST_NS: u64 = 50_000;
/// Beyond this many writes within twenty timeouts, the network is congested. A livelock would otherwise take minutes.
const UNCONGESTED_WRITES: u64 = 2500;
/// As in `Node::port` of the `peerscope` crate.
const FIRST_PORT: u16 = 21_000;
const PORTS_APART: u16 = 100;

/// The node that sends, and the one that receives.
pub(crate) type Link = (usize, usize);

/// One end of a connection between two nodes.
#[derive(Clone, Copy)]
pub(super) struct End {
    pub(super) connection: usize,
    pub(super) link: Link,
}

impl End {
    pub(super) fn other(self) -> End {
        End { link: (self.link.1, self.link.0), ..self }
    }
}

pub(super) struct Connection {
    /// From its client to its server.
    pub(super) link: Link,
    pub(super) client: Address,
    /// Why it has failed at both ends.
    pub(super) error: Option<isize>,
    /// That of the client, and that of the server.
    pub(super) sides: [Side; 2],
}

#[derive(Default)]
pub(crate) struct Links {
    pub(super) cut: BTreeSet<Link>,
    /// The system's election timeout, in ns.
    pub(crate) timeout: u64,
    /// For each node, the longest time that a write from it or to it takes, unless that is late.
    pub(crate) latencies: BTreeMap<usize, u64>,
    pub(crate) late_percent: u64,
    /// The node that has last bound each address.
    pub(super) hosts: BTreeMap<Name, usize>,
    pub(super) connections: Vec<Connection>,
    /// Those that have not been accepted, by the name that their server will see.
    pub(super) arriving: BTreeMap<Name, usize>,
    pub(super) dials: BTreeMap<usize, Dial>,
    /// When the timer fires that ends connections over cut links.
    pub(super) expiry: Option<u64>,
    /// Whether the nodes have sent anything over a link.
    pub(super) are_used: bool,
    /// A random stream for each sender.
    noise: BTreeMap<usize, Random>,
    /// The writes in the current period of twenty timeouts, and its number.
    writes: u64,
    period: u64,
}

impl Links {
    pub(super) fn is_open(&self, (from, to): Link) -> bool {
        !self.cut.contains(&(from, to)) && !self.cut.contains(&(to, from))
    }

    pub(super) fn host(&self, address: Address) -> Option<usize> {
        address.receivers().iter().find_map(|address| self.hosts.get(&address.name())).copied()
    }

    pub(super) fn add(&mut self, link: Link, client: Address) -> End {
        self.connections.push(Connection { link, client, error: None, sides: Default::default() });
        End { connection: self.connections.len() - 1, link }
    }

    pub(super) fn side(&self, end: End) -> &Side {
        let connection = &self.connections[end.connection];
        &connection.sides[usize::from(end.link != connection.link)]
    }

    pub(super) fn side_mut(&mut self, end: End) -> &mut Side {
        let connection = &mut self.connections[end.connection];
        &mut connection.sides[usize::from(end.link != connection.link)]
    }

    /// Why a connection between nodes has failed, as far as this end knows.
    pub(super) fn error(&self, socket: &Socket, descriptor: usize) -> Option<isize> {
        let end = socket.end?;
        if self.side(end).has_given_up {
            return Some(ETIMEDOUT);
        }
        let other = end.other();
        let is_reset = self.side(other).has_given_up && !self.cut.contains(&other.link);
        if is_reset && is_hung_up(descriptor as i32) {
            return Some(ECONNRESET);
        }
        self.connections[end.connection].error
    }
}

impl Simulation {
    pub(crate) fn cut_link(&mut self, link: Link, is_cut: bool) {
        if is_cut {
            self.note_cut_without_effect();
            if self.sockets.links.is_open(link) {
                self.begin_silence(link);
            }
            self.sockets.links.cut.insert(link);
        } else if self.sockets.links.cut.remove(&link) {
            // Each connection retransmits in its own time.
            let (salt, timeout) = (self.noise(link.0).next(), self.sockets.links.timeout);
            for ((number, _), backlog) in self.sockets.backlogs.iter_mut().filter(|(_, it)| it.link == Some(link)) {
                let mut random = Random(mix(salt, *number));
                let longest = timeout >> (4 * random.within(0..3));
                backlog.resumes_at = self.queue.now + random.within(1..longest + 2);
                self.queue.timers.insert((backlog.resumes_at, Timer::Socket));
            }
            self.complete_dials();
            self.deliver_late();
        }
        self.plan_expiry(0);
    }

    /// Fails both ends of each connection of a node to another, and drops the data on its way. Returns whether it had any.
    pub(crate) fn reset_connections(&mut self, node: usize) -> bool {
        const BOTH_DIRECTIONS: usize = 2;
        let mut has_any = false;
        for descriptor in host::descriptors() {
            let Some((number, End { connection, link })) = self.end_of(descriptor) else { continue };
            if link.0 == node || link.1 == node {
                has_any |= self.sockets.links.connections[connection].error.replace(ECONNRESET).is_none();
                // SAFETY: no pointers.
                unsafe { kernel::call(SHUTDOWN, [descriptor, BOTH_DIRECTIONS]) };
                self.sockets.backlogs.remove(&(number, None));
            }
        }
        self.deliver_late();
        has_any
    }

    /// Precedes the closing of a killed node's sockets. Its kernel still sends what it has, unless it has lost power.
    pub(crate) fn unplug(&mut self, node: usize, loses_power: bool) {
        let Links { dials, connections, .. } = &mut self.sockets.links;
        dials.retain(|connection, dial| dial.is_waiting() || connections[*connection].link.1 != node);
        for ((_, receiver), backlog) in &mut self.sockets.backlogs {
            // The backlog of datagrams would keep the node's address in use.
            if backlog.link.is_some_and(|(from, _)| from == node) && (loses_power || receiver.is_some()) {
                backlog.clear();
            }
        }
    }

    /// Precedes a `close` or `shutdown`, which the other node must not see sooner than it would see data.
    pub(crate) fn delay_close(&mut self, descriptor: usize) {
        if let Some((number, End { link, .. })) = self.machines.exist().then(|| self.end_of(descriptor)).flatten() {
            let due = self.queue.now + self.latency(link);
            self.keep((descriptor, (number, None), Some(link)), &[], due);
        } else if !self.sockets.links.cut.is_empty() {
            self.delay_resets_of_listener(descriptor);
        }
    }

    /// The number and the end of an established connection between nodes.
    pub(super) fn end_of(&self, descriptor: usize) -> Option<(u64, End)> {
        let socket = self.sockets.all.get(&inode_of(descriptor)?)?;
        let end =
            socket.end.filter(|end| !self.sockets.links.dials.get(&end.connection).is_some_and(Dial::is_waiting))?;
        Some((socket.number, end))
    }

    /// The link from a socket to `remote`, if they are on different nodes.
    pub(super) fn link_to(&self, socket: &Socket, remote: Address) -> Option<Link> {
        let from = socket.node?;
        let to = self.sockets.links.host(remote)?;
        (from != to).then_some((from, to))
    }

    /// The same if that link is cut in either direction. It also applies to a port that its node has never used, because
    /// a refusal must cross the link too.
    pub(super) fn cut_link_to(&self, socket: &Socket, remote: Address) -> Option<Link> {
        let to = match self.sockets.links.host(remote) {
            Some(node) => node,
            // The test itself has listened there.
            None if self.sockets.servers.contains_key(&remote.port) => return None,
            None => usize::from(remote.port.checked_sub(FIRST_PORT)? % PORTS_APART),
        };
        let link = (socket.node?, to);
        (!self.sockets.links.is_open(link)).then_some(link)
    }

    /// How long the next write on a link takes.
    pub(super) fn latency(&mut self, (from, to): Link) -> u64 {
        let (is_late, links) =
            (self.noise(from).within(0..100) < self.sockets.links.late_percent, &mut self.sockets.links);
        links.are_used = true;
        links.writes += 1;
        if core::mem::replace(&mut links.period, self.queue.now / (20 * links.timeout)) != links.period {
            links.writes = 0;
        }
        let congestion = if links.writes > UNCONGESTED_WRITES { links.timeout / 10 } else { 0 };
        let usual = [from, to].iter().filter_map(|node| links.latencies.get(node).copied()).fold(congestion, u64::max);
        let longest = if is_late { 3 * links.timeout } else { usual };
        SHORTEST_NS + self.noise(from).within(0..longest + 1)
    }

    fn noise(&mut self, node: usize) -> &mut Random {
        self.sockets.links.noise.entry(node).or_insert(Random(mix(!self.seed, node as u64)))
    }
}
