//! Functions that record the sending and arrival of one-way messages, and their loss.

use std::panic::Location;

use super::Id;
use crate::__event;
use crate::recording::context::peer::{Called, InScope, PeerId};

/// Records the sending of a one-way message, and returns the id to send with it.
#[track_caller]
pub fn send(peer: impl InScope, to: impl Into<PeerId>, method: &str) -> Id {
    let (id, to) = (Id::new(), to.into());
    let peer = Called::new(&peer, Location::caller());
    __event!((peer) MsgSend "debug" DEBUG "msg" (id) "method" (method) "to" (to.as_id()));
    id
}

/// Records the arrival of the message with this id.
#[track_caller]
pub fn arrived(peer: impl InScope, id: impl Into<Id>, from: impl Into<PeerId>, method: &str) {
    let (id, from) = (id.into(), from.into());
    let peer = Called::new(&peer, Location::caller());
    __event!((peer) MsgRecv "debug" DEBUG "msg" (id) "method" (method) "from" (from.as_id()));
}

/// Records that the network lost a one-way message. `why` is a short reason, such as `partition` or `full queue`.
#[track_caller]
pub fn lost(network: impl InScope, id: impl Into<Id>, from: impl Into<PeerId>, to: impl Into<PeerId>, why: &str) {
    let (id, from, to) = (id.into(), from.into(), to.into());
    let network = Called::new(&network, Location::caller());
    __event!((network) MsgDrop "debug" DEBUG "msg" (id) "from" (from.as_id()) "to" (to.as_id()) "why" (why));
}
