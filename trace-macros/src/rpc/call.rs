//! Records the caller's side of an RPC.
//!
//! Creating a [`Call`] records the request, and finishing or dropping it records the outcome. A call that is abandoned
//! therefore still ends in the trace.

use std::borrow::Cow;
use std::panic::Location;

use super::Id;
use crate::recording::context::peer::{Called, InScope, PeerId};
use crate::{__event, rpc_return, rpc_send};

/// An RPC that has been sent and has not returned. Dropping it records the outcome `cancelled`, or `error` during a
/// panic.
#[derive(Debug)]
#[must_use = "a call that is dropped is recorded as cancelled"]
pub struct Call<P: InScope> {
    peer: P,
    id: Id,
    /// The target and method of a call without an id, which its return event must repeat.
    unmarked: Option<(PeerId, Cow<'static, str>)>,
    caller: &'static Location<'static>,
    open: bool,
}

/// Records a request. Call it before you send the request.
#[track_caller]
pub fn call<P: InScope>(peer: P, to: impl Into<PeerId>, method: &str) -> Call<P> {
    let to = to.into();
    let caller = Location::caller();
    begin(peer, caller, None, |peer, id| rpc_send!(peer, id, method, to.as_id()))
}

/// As [`call`], with extra fields. `send` records the event, as in `|peer, id| rpc_send!(peer, id, "AppendEntries", to,
/// "count": 3)`.
#[track_caller]
pub fn call_with<P: InScope>(peer: P, send: impl FnOnce(&Called<&P>, Id)) -> Call<P> {
    begin(peer, Location::caller(), None, send)
}

/// As [`call`], for a message that cannot carry an id. The analyzer pairs the two ends by link and content where it
/// can.
#[track_caller]
pub fn call_unmarked<P: InScope>(peer: P, to: impl Into<PeerId>, method: impl Into<Cow<'static, str>>) -> Call<P> {
    let (to, method) = (to.into(), method.into());
    let unmarked = Some((to.clone(), method.clone()));
    begin(peer, Location::caller(), unmarked, |peer, _| {
        __event!((*peer) RpcSend "debug" DEBUG "method" (&*method) "to" (to.as_id()));
    })
}

fn begin<P: InScope>(
    peer: P,
    caller: &'static Location<'static>,
    unmarked: Option<(PeerId, Cow<'static, str>)>,
    send: impl FnOnce(&Called<&P>, Id),
) -> Call<P> {
    // Prefer a source line that the transport has passed on from its own caller.
    let caller = peer.caller().unwrap_or(caller);
    let call = Call { peer, id: Id::new(), unmarked, caller, open: true };
    send(&Called::new(&call.peer, caller), call.id);
    call
}

impl<P: InScope> Call<P> {
    /// Returns the id to send in the message, unless the call is unmarked.
    pub fn id(&self) -> Id {
        self.id
    }

    /// Records that the caller received the reply.
    pub fn returned(self) {
        self.end("ok");
    }

    /// As [`Call::returned`], with extra fields. `end` records the event, as in `|peer, id| rpc_return!(peer, id, "ok",
    /// "granted": true)`.
    pub fn returned_with(mut self, end: impl FnOnce(&Called<&P>, Id)) {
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

    /// Runs the transport's call with this id, and records the outcome.
    ///
    /// # Errors
    /// Returns the transport's error.
    pub fn run<T, E>(self, transport: impl FnOnce(Id) -> Result<T, E>) -> Result<T, E> {
        let result = transport(self.id);
        self.end(if result.is_ok() { "ok" } else { "error" });
        result
    }

    /// Awaits the transport's future and records the outcome, which is `cancelled` if this future is dropped first.
    ///
    /// # Errors
    /// Returns the transport's error.
    pub async fn answered<T, E>(self, transport: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let result = transport.await;
        self.end(if result.is_ok() { "ok" } else { "error" });
        result
    }

    fn end(mut self, outcome: &str) {
        self.record_end(outcome);
    }

    fn record_end(&mut self, outcome: &str) {
        self.open = false;
        let peer = Called::new(&self.peer, self.caller);
        match &self.unmarked {
            None => rpc_return!(peer, self.id, outcome),
            Some((to, method)) => {
                __event!((peer) RpcReturn "debug" DEBUG "method" (&**method) "from" (to.as_id()) "outcome" (outcome));
            }
        }
    }
}

impl<P: InScope> Drop for Call<P> {
    fn drop(&mut self) {
        if self.open {
            self.record_end(if std::thread::panicking() { "error" } else { "cancelled" });
        }
    }
}
