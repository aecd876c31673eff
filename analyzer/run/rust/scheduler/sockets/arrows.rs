//! Records each write between two nodes as a message, so that diagrams have arrows for any protocol.

#![forbid(unsafe_code)]

use alloc::collections::{BTreeMap, VecDeque};

use super::links::{End, Link};
use crate::protocol::{Kind, Transport, mix};
use crate::simulation::Simulation;

const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

#[derive(Clone, Copy)]
struct Message {
    id: u64,
    link: Link,
    transport: Transport,
}

/// One direction of a connection.
#[derive(Default)]
struct Stream {
    /// Each write that has not been read, and how many of its bytes are left.
    unread: VecDeque<(Option<Message>, usize)>,
    transport: Option<Transport>,
    /// In HTTP/2, the bytes until the next frame. `None` after a write that has ended within a header.
    rest_of_frame: Option<usize>,
}

impl Stream {
    /// Returns `None` for a write of HTTP/2 that begins no DATA frame. Those would clutter a diagram.
    fn classify(&mut self, data: &[u8]) -> Option<Transport> {
        const HEADER: usize = 9;
        const DATA: u8 = 0;
        const SETTINGS: u8 = 4;
        if self.transport.is_none() {
            // The server begins with its settings, perhaps before the client's preface.
            let is_server = matches!(data, [0, 0, length @ (6..), SETTINGS, 0, 0, 0, 0, 0, ..] if length % 6 == 0);
            self.rest_of_frame =
                data.starts_with(HTTP2_PREFACE).then_some(HTTP2_PREFACE.len()).or(is_server.then_some(0));
            self.transport = Some(self.rest_of_frame.map_or(Transport::Tcp, |_| Transport::Grpc));
        }
        let (Some(mut at), mut has_data) = (self.rest_of_frame, false) else { return self.transport };
        while let Some([a, b, c, kind, ..]) = data.get(at..at + HEADER) {
            has_data |= *kind == DATA;
            at += HEADER + u32::from_be_bytes([0, *a, *b, *c]) as usize;
        }
        self.rest_of_frame = at.checked_sub(data.len());
        self.transport.filter(|_| has_data || self.rest_of_frame.is_none())
    }
}

#[derive(Default)]
pub(super) struct Arrows {
    streams: BTreeMap<(usize, Link), Stream>,
    /// By receiver and a hash of the bytes.
    datagrams: BTreeMap<(usize, u64), VecDeque<Message>>,
    count: u64,
}

impl Simulation {
    pub(super) fn note_sent(&mut self, End { connection, link }: End, data: &[u8]) {
        let transport = self.stream(connection, link).classify(data);
        let message = transport.map(|transport| self.send_message(link, transport, data));
        self.stream(connection, link).unread.push_back((message, data.len()));
    }

    /// A message is received with its last byte.
    pub(super) fn note_received(&mut self, End { connection, link: (to, from) }: End, mut bytes: usize) {
        while let Some((message, left)) = self.stream(connection, (from, to)).unread.pop_front() {
            if left > bytes {
                return self.stream(connection, (from, to)).unread.push_front((message, left - bytes));
            }
            bytes -= left;
            message.into_iter().for_each(|it| self.record_message(Kind::Receive, it, 0));
        }
    }

    pub(super) fn note_datagram_sent(&mut self, link: Link, data: &[u8], arrives: bool) {
        let message = self.send_message(link, Transport::Udp, data);
        self.sockets.arrows.datagrams.entry((link.1, digest(data))).or_default().extend(arrives.then_some(message));
    }

    pub(super) fn note_datagram_received(&mut self, node: Option<usize>, data: &[u8]) {
        let message = node.and_then(|node| self.sockets.arrows.datagrams.get_mut(&(node, digest(data)))?.pop_front());
        message.into_iter().for_each(|it| self.record_message(Kind::Receive, it, 0));
    }

    /// Forgets the datagrams that were sent to a node before its start.
    pub(crate) fn forget_datagrams(&mut self, node: usize) {
        self.sockets.arrows.datagrams.retain(|(to, _), _| *to != node);
    }

    fn stream(&mut self, connection: usize, link: Link) -> &mut Stream {
        self.sockets.arrows.streams.entry((connection, link)).or_default()
    }

    fn send_message(&mut self, link: Link, transport: Transport, data: &[u8]) -> Message {
        self.sockets.arrows.count += 1;
        let message = Message { id: self.sockets.arrows.count, link, transport };
        self.record_message(Kind::Send, message, data.len());
        message
    }

    fn record_message(&mut self, kind: Kind, Message { id, link: (from, to), transport }: Message, bytes: usize) {
        if self.can_record_injections() {
            let origin = if self.is_in_users_task() { self.me().site.origin } else { Default::default() };
            let other = if kind == Kind::Send { to } else { from };
            self.record_for(self.running, origin, kind, [id, other as u64, (bytes as u64) << 8 | transport as u64]);
        }
    }
}

fn digest(data: &[u8]) -> u64 {
    data.iter().fold(0, |sum, byte| mix(sum, (*byte).into()))
}
