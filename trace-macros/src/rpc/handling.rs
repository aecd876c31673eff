//! Records the handler's side of an RPC. Creating a [`Handling`] records that the request was received, and its methods
//! record the reply.

use std::borrow::Cow;
use std::panic::Location;

use super::Id;
use crate::recording::context::peer::{Called, InScope, PeerId};
use crate::{__event, rpc_recv, rpc_reply};

/// A request that is being handled. Dropping it records no reply.
#[derive(Debug)]
#[must_use = "no reply is recorded unless you call `reply` or `reply_with`"]
pub struct Handling<P: InScope> {
    peer: P,
    id: Id,
    /// The sender and method of a request without an id, which its reply event must repeat.
    unmarked: Option<(PeerId, Cow<'static, str>)>,
    caller: &'static Location<'static>,
}

/// Records the start of a handler, with the id from the request. Call it before the handler acquires any lock.
#[track_caller]
pub fn handle<P: InScope>(peer: P, id: impl Into<Id>, from: impl Into<PeerId>, method: &str) -> Handling<P> {
    let (id, from, caller) = (id.into(), from.into(), Location::caller());
    rpc_recv!(Called::new(&peer, caller), id, method, from.as_id());
    Handling { peer, id, unmarked: None, caller }
}

/// As [`handle`], for a message that cannot carry an id.
#[track_caller]
pub fn handle_unmarked<P: InScope>(
    peer: P,
    from: impl Into<PeerId>,
    method: impl Into<Cow<'static, str>>,
) -> Handling<P> {
    let (from, method, caller) = (from.into(), method.into(), Location::caller());
    __event!((Called::new(&peer, caller)) RpcRecv "debug" DEBUG "method" (&*method) "from" (from.as_id()));
    Handling { peer, id: Id::from(0), unmarked: Some((from, method)), caller }
}

impl<P: InScope> Handling<P> {
    /// Records the reply. Call it before you send the reply.
    pub fn reply(self) {
        let peer = Called::new(&self.peer, self.caller);
        match &self.unmarked {
            None => rpc_reply!(peer, self.id),
            Some((from, method)) => {
                __event!((peer) RpcReply "debug" DEBUG "method" (&**method) "to" (from.as_id()));
            }
        }
    }

    /// As [`Handling::reply`], with extra fields. `reply` records the event, as in
    /// `|peer, id| rpc_reply!(peer, id, "granted": true)`.
    pub fn reply_with(self, reply: impl FnOnce(&Called<&P>, Id)) {
        reply(&Called::new(&self.peer, self.caller), self.id);
    }
}
