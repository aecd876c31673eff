//! Records the caller's side of an RPC.
//!
//! Creating a [`Call`] records the request, and finishing or dropping it records the outcome. A call that is abandoned
//! therefore still ends in the trace.

use std::panic::Location;

use super::Id;
use crate::recording::context::peer::{Called, InScope, PeerId};
use crate::{rpc_return, rpc_send};

/// An RPC that has been sent and has not returned. Dropping it records the outcome `cancelled`, or `error` during a
/// panic.
#[derive(Debug)]
#[must_use = "a call that is dropped is recorded as cancelled"]
pub struct Call<P: InScope> {
    peer: P,
    id: Id,
    caller: &'static Location<'static>,
    open: bool,
}

/// Records a request. Call it before you send the request.
#[track_caller]
pub fn call<P: InScope>(peer: P, to: impl Into<PeerId>, method: &str) -> Call<P> {
    let to = to.into();
    call_with(peer, |peer, id| rpc_send!(peer, id, method, to.as_id()))
}

/// As [`call`], but `send` records the event.
#[track_caller]
pub(crate) fn call_with<P: InScope>(peer: P, send: impl FnOnce(&Called<&P>, Id)) -> Call<P> {
    // Prefer a source line that the transport has passed on from its own caller.
    let caller = peer.caller().unwrap_or(Location::caller());
    let call = Call { peer, id: Id::new(), caller, open: true };
    send(&Called::new(&call.peer, caller), call.id);
    call
}

impl<P: InScope> Call<P> {
    /// Returns the id to send in the message.
    pub fn id(&self) -> Id {
        self.id
    }

    /// Records that the caller received the reply.
    pub fn returned(self) {
        self.end("ok");
    }

    /// As [`Call::returned`], but `end` records the event.
    pub(crate) fn returned_with(mut self, end: impl FnOnce(&Called<&P>, Id)) {
        self.open = false;
        end(&Called::new(&self.peer, self.caller), self.id);
    }

    /// Records that the call timed out.
    pub fn timed_out(self) {
        self.end("timeout");
    }

    /// Records that the network reported the request or its reply as dropped.
    pub fn dropped(self) {
        self.end("dropped");
    }

    /// Records that the call failed at either end.
    pub fn failed(self) {
        self.end("error");
    }

    fn end(mut self, outcome: &str) {
        self.record_end(outcome);
    }

    fn record_end(&mut self, outcome: &str) {
        self.open = false;
        rpc_return!(Called::new(&self.peer, self.caller), self.id, outcome);
    }
}

impl<P: InScope> Drop for Call<P> {
    fn drop(&mut self) {
        if self.open {
            self.record_end(if std::thread::panicking() { "error" } else { "cancelled" });
        }
    }
}
