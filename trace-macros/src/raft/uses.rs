//! Decides which reply a change of the declared state can result from, and records its use.

use std::sync::Arc;

use crate::event;
use crate::recording::context::peer::{Called, Peer};
use crate::tracking::task::reply::{self, Reply, Source};

/// What one peer has seen of replies.
#[derive(Debug, Default)]
pub(super) struct Uses {
    /// The highest term of a vote that has come as a one-way message.
    newest_vote: u64,
}

impl Uses {
    /// Returns the reply to `peer` that this task processes. `is_write` says that the state is read for a write to disk.
    pub(super) fn reply(&mut self, peer: &Peer, is_write: bool) -> Option<Arc<Reply>> {
        let reply = reply::peek()?;
        match reply.source {
            // A write may come before the change that the reply causes.
            Source::Call(_) if is_write => {}
            Source::Call(_) => drop(reply::take()),
            // A step may lock the state several times. Only changes that need a reply are put down to a message.
            Source::Message(_) => {
                reply::take();
                reply::set(Arc::new(Reply { lingers: true, ..Reply::clone(&reply) }));
            }
        }
        if reply.caller != peer.scope().number() {
            return None;
        }
        if reply.is_vote && matches!(reply.source, Source::Message(_)) {
            self.newest_vote = self.newest_vote.max(reply.request_term);
            // A loop may count its votes in a later step, in which it also happens to ignore an old one.
            return (reply.request_term == self.newest_vote).then_some(reply);
        }
        Some(reply)
    }
}

/// Records that the peer acts on `reply`.
pub(super) fn record(at: Called<&Peer>, reply: &Reply, purpose: &str) {
    match reply.source {
        Source::Call(rpc) => event!(at, ReplyUsed, rpc = rpc, purpose = purpose),
        Source::Message(msg) => event!(at, ReplyUsed, msg = msg, purpose = purpose),
    }
}
