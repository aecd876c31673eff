//! Records Raft RPCs for the adapter of an in-process network, such as madsim or labrpc.
//!
//! In addition to what [`rpc`] records, it links calls to the [declared state](crate::raft_state): a reply counts as
//! used if the next recorded change makes the caller leader, or moves its indexes for the peer that replied.

use std::panic::Location;
use std::sync::Arc;

use super::activity::Activity;
pub use super::fields::Fields;
use super::fields::RequestKind;
use crate::recording::context::peer::{Called, Current, InScope, Peer, PeerId, ScopeRef};
use crate::recording::context::scope::{self, Scope};
use crate::tracking::task::reply::{self, Reply, Source};
use crate::{event, rpc, rpc_reply, rpc_return, rpc_send, term};

/// Calls an event macro, with the further fields of a message if it has any.
macro_rules! with_others {
    ($others:expr, $event:ident!($($standard:tt)*)) => {
        match $others {
            Some(others) => $event!($($standard)*; fields = others),
            None => $event!($($standard)*),
        }
    };
}

/// The scope that sent a request, whichever thread sees the reply.
#[derive(Debug)]
pub(super) struct Sender(pub(super) Option<Arc<Scope>>);

impl InScope for Sender {
    fn with_scope<R>(&self, run: impl FnOnce(ScopeRef<'_>) -> R) -> R {
        scope::with_or_nowhere(self.0.as_ref(), |scope| run(ScopeRef::of(scope)))
    }
}

/// The caller's end of an RPC. Dropping it records a cancellation.
#[derive(Debug)]
pub struct Call {
    inner: rpc::Call<Called<Sender>>,
    reply: Option<Reply>,
    kind: RequestKind,
}

/// The handler's end of an RPC, which travels with the request.
#[derive(Clone, Debug)]
pub struct Request {
    id: rpc::Id,
    method: String,
    from: Option<PeerId>,
    term: Option<u64>,
    kind: RequestKind,
    prev_index: Option<u64>,
    /// The number of entries that it carries.
    count: Option<u64>,
    /// The sender's change that was in progress.
    change: Option<(u64, Arc<Activity>)>,
}

/// Records a request from the entered peer, or from a client if there is none.
pub fn send(method: &str, to: PeerId, sent: Fields, caller: &'static Location<'static>) -> (Call, Request) {
    let (peer, method) = (Peer::entered(), if sent.is_pre_vote { "PreVote" } else { method });
    let activity = peer.as_ref().and_then(Activity::of);
    if let (Some(peer), Some(term), Some(_)) = (&peer, sent.term, &activity) {
        record_term_of_request(peer.called_from(caller), term, method);
    }
    let inner = rpc::call_with(Called::new(Sender(scope::current()), caller), |at, id| {
        with_others!(
            sent.others_of_request(),
            rpc_send!(
                at,
                id,
                method,
                to.as_id(),
                msg_term = sent.term,
                prev_index = sent.prev_index,
                prev_term = sent.prev_term,
                count = sent.count,
                leader_commit = sent.leader_commit,
                last_index = sent.last_index,
                last_term = sent.last_term
            )
        );
    });
    let (id, is_vote) = (inner.id(), method.contains("Vote"));
    let reply = peer.as_ref().zip(sent.term).map(|(peer, request_term)| Reply {
        source: Source::Call(id.into()),
        caller: peer.scope().number(),
        from: to,
        request_term,
        is_vote,
        lingers: false,
    });
    let change = activity.and_then(|activity| Some((activity.change()?, activity)));
    let kind = match sent.prev_index {
        _ if is_vote => RequestKind::Vote,
        Some(_) => RequestKind::Append,
        None => RequestKind::Other,
    };
    let Fields { term, prev_index, count, .. } = sent;
    let from = peer.map(|peer| peer.id());
    (Call { inner, reply, kind }, Request { id, method: method.into(), from, term, kind, prev_index, count, change })
}

/// Records the term of a request if it is the peer's next: a candidate may send before the unlock that records that.
pub(super) fn record_term_of_request(at: Called<&Peer>, term: u64, method: &str) {
    let is_next = at.with_scope(|scope| scope.scope().encoded_term()) == term;
    if is_next && !method.to_lowercase().contains("pre") {
        term!(at, term);
    }
}

impl Call {
    /// Records the reply. Call it in the task that receives it.
    pub fn returned(self, got: Fields) {
        let got = got.reply_to(self.kind);
        self.inner.returned_with(|at, id| {
            with_others!(
                got.others_of_reply(),
                rpc_return!(at, id, "ok", msg_term = got.term, granted = got.granted, success = got.success)
            );
        });
        if let Some(reply) = self.reply {
            reply::set(Arc::new(reply));
        }
    }

    /// Records that there is no reply: `dropped`, `timeout` or `error`.
    pub fn failed(self, outcome: &str) {
        self.inner.returned_with(|at, id| rpc_return!(at, id, outcome));
    }
}

impl Request {
    /// The id of the RPC.
    pub fn id(&self) -> rpc::Id {
        self.id
    }

    /// Whether the sender still holds the state lock that it held at the send. Delivering the request now would record
    /// its effects before their cause.
    pub fn is_early(&self) -> bool {
        self.change.as_ref().is_some_and(|(change, activity)| activity.change() == Some(*change))
    }

    /// Records that the entered peer starts its handler.
    pub fn received(&self, line: &'static Location<'static>) {
        let (at, from) = (Current.called_from(line), self.from.as_ref().map(PeerId::as_id));
        event!(at, RpcRecv, rpc = self.id, method = self.method.as_str(), from = from, msg_term = self.term);
        if let (Some(from), Some(term)) = (&self.from, self.term)
            && let Some(activity) = Peer::entered().as_ref().and_then(Activity::of)
        {
            activity.add_request(from.clone(), term);
            activity.begin_append(self.id.into(), self.prev_index, self.count);
        }
    }

    /// Records the handler's reply.
    pub fn replied(&self, sent: Fields, line: &'static Location<'static>) {
        let (at, sent) = (Current.called_from(line), sent.reply_to(self.kind));
        with_others!(
            sent.others_of_reply(),
            rpc_reply!(at, self.id, msg_term = sent.term, granted = sent.granted, success = sent.success)
        );
        self.finish();
    }

    /// Records that the handler returns an error to the caller.
    pub fn failed(&self, line: &'static Location<'static>) {
        rpc_reply!(Current.called_from(line), self.id, outcome = "error");
        self.finish();
    }

    fn finish(&self) {
        if let (Some(1..), Some(activity)) = (self.count, Peer::entered().as_ref().and_then(Activity::of)) {
            activity.end_append(self.id.into());
        }
    }
}
