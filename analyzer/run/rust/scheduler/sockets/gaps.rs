//! Reports the uses of sockets and channels that the faults of links miss.

#![forbid(unsafe_code)]

use alloc::{format, vec};

use super::{LINGER, SEND_BUFFER, STREAM, Socket};
use crate::kernel::SOL_SOCKET;
use crate::protocol::{Operation, Origin};
use crate::queue::ThreadId;
use crate::simulation::Simulation;

const RECEIVE_BUFFER: usize = 8;
const SYN_COUNT: (usize, usize) = (6, 7);

const UNIX_SOCKETS: &str =
    "faults of Unix sockets between nodes, because links carry only TCP and UDP; connect the nodes with one of those";
const ONLY_UNIX_SOCKETS: &str = "partitions, because the nodes use only Unix sockets, which no link carries; connect \
    them with TCP or UDP, or add `.without(Fault::Partitions)`";
const CHANNELS: &str =
    "faults of channels between nodes, because links carry only TCP and UDP; connect the nodes with one of those";
const ONLY_CHANNELS: &str = "partitions, because the nodes use only channels, which no link carries; connect them with \
    TCP or UDP, or add `.without(Fault::Partitions)`";
const FOREIGN_SOCKET: &str = "faults of a socket that a node uses, because no node has opened it; open it in `start`";
const IGNORED_SYN_COUNT: &str = "the effect of `TCP_SYNCNT` during a partition, because the simulated TCP ignores that option; use a deadline instead";
const IGNORED_LINGER: &str = "the effect of `SO_LINGER` during a partition, because the simulated TCP ignores that option; use a deadline instead";
const IGNORED_BUFFERS: &str = "the effect of `SO_SNDBUF` and `SO_RCVBUF` during a partition, because a simulated \
    connection always takes 2 MiB; write more than that to test a write that blocks";

impl Simulation {
    /// Precedes a call that reaches a Unix socket of the program.
    pub(super) fn note_unix_use(&mut self, name: &[u8]) {
        let Some(node) = self.node() else { return };
        // A relative name can be that of one socket in each node.
        let owners = &self.sockets.unix_names[name];
        if !owners.is_empty() && !owners.contains(&node) {
            self.report_link_gap(UNIX_SOCKETS, None);
        }
    }

    /// Precedes the cut of a link.
    pub(super) fn note_cut_without_effect(&mut self) {
        if self.sockets.links.are_used {
            return;
        }
        if self.sockets.gaps.contains(UNIX_SOCKETS) {
            self.report_link_gap(ONLY_UNIX_SOCKETS, Some("partitions"));
        } else if self.sockets.gaps.contains(CHANNELS) {
            self.report_link_gap(ONLY_CHANNELS, Some("partitions"));
        }
    }

    /// Is called when the running thread wakes another one, or a task of that. A channel that the receiver only polls is
    /// missed. Its address would show more, but another node can get that address once the channel is gone.
    pub(crate) fn note_wake(&mut self, woken: ThreadId) {
        let (Some(sender), Some(receiver)) = (self.node(), self.node_of(woken)) else { return };
        let place = self.me().site.place;
        if sender != receiver && place.operation == Operation::Channel && !place.is_quiet {
            self.report_link_gap(CHANNELS, None);
        }
    }

    /// Precedes a call that reads, writes or accepts.
    pub(super) fn note_foreign_socket(&mut self, socket: &Socket) {
        if socket.node.is_none() && self.node().is_some() {
            self.report_link_gap(FOREIGN_SOCKET, None);
        }
    }

    /// Follows a `setsockopt`.
    pub(super) fn note_ignored_option(&mut self, socket: &Socket, option: (usize, usize), value: &[u8]) {
        if socket.node.is_none() || socket.kind != STREAM {
            return;
        }
        let is_enabled = value.iter().take(4).any(|byte| *byte != 0);
        match option {
            SYN_COUNT => self.report_link_gap(IGNORED_SYN_COUNT, None),
            (SOL_SOCKET, LINGER) if is_enabled => self.report_link_gap(IGNORED_LINGER, None),
            (SOL_SOCKET, SEND_BUFFER | RECEIVE_BUFFER) => self.report_link_gap(IGNORED_BUFFERS, None),
            _ => {}
        }
    }

    /// Records a gap once. `asked` names a whole kind of fault that is not checked.
    fn report_link_gap(&mut self, text: &'static str, asked: Option<&str>) {
        if !self.sockets.gaps.insert(text) {
            return;
        }
        let text = format!("t{text}");
        let asked = asked.map(|name| format!("t{name}"));
        let mut fields = vec![["msg", &text], ["level", "twarn"], ["topic", "tcoverage"]];
        fields.extend(asked.as_deref().map(|name| ["asked", name]));
        self.report(Origin::default(), 0, "log", &fields);
    }
}
