//! Ends a TCP connection whose link stays cut, by keep-alive or because its data is not acknowledged. The rules and
//! defaults are those of tcp(7). `analyzer/run/go/rt/nodes_timeouts.go` has the same for Go.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::links::{End, Link};
use super::{Socket, inode_of};
use crate::clock::SECOND;
use crate::kernel::{self, SOL_SOCKET};
use crate::machines::host;
use crate::queue::Timer;
use crate::simulation::Simulation;

const MILLISECOND: u64 = SECOND / 1000;
/// For how long Linux tries to connect, with the default of `tcp_syn_retries`.
pub(super) const DIAL_NS: u64 = 127 * SECOND;
/// For how long it retransmits, with the default of `tcp_retries2`.
const RETRANSMISSION_NS: u64 = 924_600 * MILLISECOND;

const KEEP_ALIVE: (usize, usize) = (SOL_SOCKET, 9);
const KEEP_IDLE: (usize, usize) = (6, 4);
const KEEP_INTERVAL: (usize, usize) = (6, 5);
const KEEP_COUNT: (usize, usize) = (6, 6);
const USER_TIMEOUT: (usize, usize) = (6, 18);

/// One end of a connection, while its link is cut in either direction.
#[derive(Default)]
pub(super) struct Side {
    /// When it has last heard from the other end.
    heard_at: u64,
    /// The time of its first write.
    unacknowledged_since: Option<u64>,
    pub(super) has_given_up: bool,
}

impl Socket {
    fn number_of(&self, option: (usize, usize)) -> Option<u64> {
        Some(u32::from_ne_bytes(*self.options.get(&option)?.first_chunk()?).into())
    }

    /// When it times out, if its link stays cut.
    fn gives_up_at(&self, side: &Side) -> Option<u64> {
        let user_timeout = self.number_of(USER_TIMEOUT).filter(|time| *time > 0).map(|time| time * MILLISECOND);
        // Linux sends no probes while it retransmits.
        if let Some(since) = side.unacknowledged_since {
            return Some(since + user_timeout.unwrap_or(RETRANSMISSION_NS));
        }
        if !self.has(KEEP_ALIVE) {
            return None;
        }
        let idle = self.number_of(KEEP_IDLE).unwrap_or(7200) * SECOND;
        let interval = self.number_of(KEEP_INTERVAL).unwrap_or(75) * SECOND;
        let patience = match user_timeout {
            // That replaces the number of probes, but one must stay unanswered.
            Some(time) => time.max(idle + interval),
            None => idle + self.number_of(KEEP_COUNT).unwrap_or(9) * interval,
        };
        Some(side.heard_at + patience)
    }
}

impl Simulation {
    /// Precedes the cut of a link that has worked in both directions.
    pub(super) fn begin_silence(&mut self, (one, other): Link) {
        for connection in &mut self.sockets.links.connections {
            if connection.link == (one, other) || connection.link == (other, one) {
                for side in &mut connection.sides {
                    side.heard_at = self.queue.now;
                    side.unacknowledged_since = None;
                }
            }
        }
    }

    /// Precedes a write on a link that is cut in at least one direction.
    pub(super) fn note_unacknowledged(&mut self, socket: &Socket) {
        let Some(end) = socket.end else { return };
        let links = &mut self.sockets.links;
        if !links.cut.contains(&end.link) {
            links.side_mut(end.other()).heard_at = self.queue.now;
        }
        links.side_mut(end).unacknowledged_since.get_or_insert(self.queue.now);
        self.watch_expiry(socket);
    }

    fn expiry_of(&self, socket: &Socket) -> Option<u64> {
        let end = socket.end?;
        let links = &self.sockets.links;
        let side = links.side(end);
        let has_failed = side.has_given_up || links.connections[end.connection].error.is_some();
        if has_failed || links.is_open(end.link) {
            return None;
        }
        socket.gives_up_at(side)
    }

    /// Follows a change that may make a socket give up sooner.
    pub(super) fn watch_expiry(&mut self, socket: &Socket) {
        if let Some(time) = self.expiry_of(socket) {
            self.expire_by(time.max(self.queue.now));
        }
    }

    /// Moves the timer forward, unless it fires by then.
    pub(super) fn expire_by(&mut self, time: u64) {
        if self.sockets.links.expiry.is_none_or(|planned| time < planned) {
            self.set_expiry(Some(time));
        }
    }

    /// Sets the timer for the next socket that gives up after this time. No timer is left while all links work.
    pub(super) fn plan_expiry(&mut self, after: u64) {
        let connections = self.sockets.all.values().filter_map(|socket| self.expiry_of(socket));
        let dials = self.sockets.links.dials.values().filter(|dial| dial.is_waiting()).map(|dial| dial.gives_up_at);
        let next = connections.chain(dials).filter(|time| *time > after).min();
        self.set_expiry(next);
    }

    fn set_expiry(&mut self, time: Option<u64>) {
        if let Some(old) = core::mem::replace(&mut self.sockets.links.expiry, time) {
            self.queue.timers.remove(&(old, Timer::Silence));
        }
        self.queue.timers.extend(time.map(|time| (time, Timer::Silence)));
    }

    /// Times out the sockets that are due.
    pub(crate) fn expire_connections(&mut self) {
        self.expire_dials();
        let mut due = Vec::new();
        let mut numbers = BTreeSet::new();
        for descriptor in host::descriptors() {
            let Some((number, end)) = self.end_of(descriptor) else { continue };
            let socket = inode_of(descriptor).and_then(|inode| self.sockets.all.get(&inode));
            let is_due = socket.and_then(|socket| self.expiry_of(socket)).is_some_and(|time| time <= self.queue.now);
            // If only a backlog has a socket, the program has closed it.
            if is_due && !self.has_copy(descriptor) && numbers.insert(number) {
                due.push((descriptor, number, end));
            }
        }
        for (descriptor, number, end) in due {
            self.give_up(descriptor, number, end);
        }
        // Any other socket that is due has been closed.
        self.plan_expiry(self.queue.now);
        self.deliver_late();
    }

    /// Gives up a connection at one end. The other end sees a reset once the link lets that through.
    pub(super) fn give_up(&mut self, descriptor: usize, number: u64, end: End) {
        const READING: usize = 0;
        const BOTH_DIRECTIONS: usize = 2;
        self.sockets.links.side_mut(end).has_given_up = true;
        // SAFETY: no pointers.
        unsafe { kernel::call(kernel::SHUTDOWN, [descriptor, READING]) };
        let route = (number, None);
        self.sockets.backlogs.remove(&route);
        self.keep((descriptor, route, Some(end.link)), &[], 0);
        if let Some(backlog) = self.sockets.backlogs.get_mut(&route) {
            backlog.shutdown = Some(BOTH_DIRECTIONS);
        }
    }
}
