//! Identifies which waits in a trace are for network sockets, and whether such a wait is just an idle server.
//!
//! Sockets have no event kinds of their own. A recorder declares each direction of a connection as an external channel
//! with the field `socket`, and records only the operations that block. A listener may be recorded as a peer, whose
//! `peer.start` has the field `listener`.

use peerscope_format::value::Id;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ChannelId, Event, PeerId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::facts::sync::wait_graph::flag;
use crate::facts::{Facts, Wait, WaitOn};

/// The kind of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Socket {
    /// A listener, which receives new connections.
    Listener,
    Datagram,
    /// One direction of a connection. `reverse` is the other one, if a task has waited for it.
    Stream {
        reverse: Option<ChannelId>,
    },
}

/// All sockets on which a task has waited, and the peers that are listeners.
#[derive(Debug, Default)]
pub struct Sockets {
    channels: FxHashMap<ChannelId, Socket>,
    listeners: FxHashSet<PeerId>,
}

impl Sockets {
    pub(crate) fn new(trace: &Trace) -> Sockets {
        let declared = |event: Event<'_>| {
            let Body::ChanNew(body) = event.body() else { return None };
            let channel = |id: Option<Id<'_>>| trace.tables().channels.get(event.source(), id?);
            let socket = match event.field::<&str>("socket")? {
                "listener" => Socket::Listener,
                "datagram" => Socket::Datagram,
                _ => Socket::Stream { reverse: channel(event.field("reverse")) },
            };
            Some((channel(body.chan)?, socket))
        };
        Sockets {
            channels: trace.events_with_field(&[Kind::ChanNew], "socket").filter_map(declared).collect(),
            listeners: trace.events_with_field(&[Kind::PeerStart], "listener").filter_map(Event::peer).collect(),
        }
    }

    /// The socket that a wait is for, if it is for one.
    pub fn of(&self, on: WaitOn) -> Option<Socket> {
        let WaitOn::Channel { channel, .. } = on else { return None };
        self.channels.get(&channel).copied()
    }

    /// What a task at the other end of the connection waits for if both read, or both write.
    pub fn opposite(&self, on: WaitOn) -> Option<WaitOn> {
        match (on, self.of(on)?) {
            (WaitOn::Channel { sends, .. }, Socket::Stream { reverse }) => {
                Some(WaitOn::Channel { channel: reverse?, sends })
            }
            _ => None,
        }
    }

    /// Whether `wait` is a server waiting for its next client or request. `is_awaited` returns whether another task
    /// waits for something. A server is not idle if it reads from a client that is reading too.
    pub(crate) fn is_idle(&self, trace: &Trace, wait: &Wait, is_awaited: impl Fn(WaitOn) -> bool) -> bool {
        let begin = trace.event(wait.begin);
        self.of(wait.on).is_some()
            && (flag(begin, "idle") || flag(begin, "serving") && !self.opposite(wait.on).is_some_and(is_awaited))
    }

    /// Whether all that is known of `peer` is that it listens on an address.
    pub(crate) fn is_listener(&self, peer: PeerId) -> bool {
        self.listeners.contains(&peer)
    }
}

/// Whether `event` is a step of a call over a general-purpose protocol, such as HTTP. Closing its connection ends such
/// a call.
pub(crate) fn is_over_connection(event: Event<'_>) -> bool {
    event.field::<&str>("protocol").is_some()
}

impl Facts<'_> {
    /// Whether `event` belongs to a node: a peer that the program starts and stops as a whole. A node needs all of its
    /// tasks, and may leave them behind when it is stopped. Neither is known of a listener.
    pub(crate) fn is_of_node(&self, event: Event<'_>) -> bool {
        event.peer().is_some_and(|peer| !self.sockets().is_listener(peer))
    }
}
