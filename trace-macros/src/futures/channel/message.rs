//! The code that the tracked `mpsc` and `oneshot` channels of `futures` share to record sends and receives.
//!
//! Each value travels with the RPC reply that its sender was processing, if any. A Raft state change in the receiver
//! can then be attributed to that reply.

use std::sync::Arc;
use std::task::{Context, Poll};

use crate::tracking::channel::{Item, ReceivingEnd, SendingEnd};
use crate::tracking::seen::{Line, Seen};
use crate::tracking::task::reply::{self, Reply};
use crate::tracking::task::waits::{Target, Wait};

/// A value in a channel, with the RPC reply that its sender was processing.
pub(super) struct Message<T>(Item<T>, Option<Arc<Reply>>);

crate::forward::debug!(Message<T> => 0, for T: std::fmt::Debug);

impl<T> Message<T> {
    pub(super) fn into_value(self) -> T {
        self.0.into_value()
    }
}

/// Sends `value` with `send` and records the outcome.
pub(super) fn send<T, E>(
    end: &SendingEnd,
    seen: Option<Seen>,
    value: T,
    send: impl FnOnce(Message<T>) -> Result<(), E>,
    is_full: impl FnOnce(&E) -> bool,
) -> Result<(), E> {
    let item = end.item(seen, value);
    let id = SendingEnd::id_of(&item);
    let result = send(Message(item, reply::peek()));
    match (&result, seen) {
        (_, None) => {}
        (Ok(()), Some(seen)) => end.sent(seen, id),
        (Err(error), Some(seen)) => end.refused(seen, if is_full(error) { "full" } else { "closed" }),
    }
    result
}

/// The recording part of a receiver. Declare it before the original, so that a close is recorded before senders see it.
pub(super) struct Receiving {
    wait: Wait,
    pub(super) end: ReceivingEnd,
    pub(super) created_at: Line,
}

impl Receiving {
    #[track_caller]
    pub(super) fn new(end: ReceivingEnd) -> Self {
        Receiving { wait: Wait::default(), end, created_at: Line::here() }
    }

    pub(super) fn polled<T>(
        &mut self,
        seen: Option<Seen>,
        context: &Context<'_>,
        poll: Poll<Option<Message<T>>>,
    ) -> Poll<Option<T>> {
        if poll.is_pending() {
            self.wait.pending(seen, context.waker(), |seen| Target::Receive(self.end.id(seen)));
        }
        poll.map(|message| self.finish(seen, message.ok_or("closed")))
    }

    pub(super) fn finish<T>(&mut self, seen: Option<Seen>, result: Result<Message<T>, &str>) -> Option<T> {
        let seen = self.wait.take().or(seen);
        if let (Err(outcome), Some(seen)) = (&result, seen) {
            self.end.refused(seen, outcome);
        }
        let Message(item, reply) = result.ok()?;
        if let Some(reply) = reply {
            reply::set(reply);
        }
        Some(self.end.received(seen, item))
    }
}
