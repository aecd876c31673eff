//! Records the handler's side of an RPC. Creating a [`Handling`] records that the request was received, and its method
//! records the reply.

use std::panic::Location;

use super::Id;
use crate::recording::context::peer::{Called, InScope, PeerId};
use crate::{rpc_recv, rpc_reply};

/// A request that is being handled. Dropping it records no reply.
#[derive(Debug)]
#[must_use = "no reply is recorded unless you call `reply`"]
pub struct Handling<P: InScope> {
    peer: P,
    id: Id,
    caller: &'static Location<'static>,
}

/// Records the start of a handler, with the id from the request. Call it before the handler acquires any lock.
#[track_caller]
pub fn handle<P: InScope>(peer: P, id: impl Into<Id>, from: impl Into<PeerId>, method: &str) -> Handling<P> {
    let (id, from, caller) = (id.into(), from.into(), Location::caller());
    rpc_recv!(Called::new(&peer, caller), id, method, from.as_id());
    Handling { peer, id, caller }
}

impl<P: InScope> Handling<P> {
    /// Records the reply. Call it before you send the reply.
    pub fn reply(self) {
        rpc_reply!(Called::new(&self.peer, self.caller), self.id);
    }
}
