//! Tracks which RPC reply the running code is processing.
//!
//! If the Raft state changes meanwhile, the recorder infers a `reply.used` event, without an annotation in the program.
//! The analyzer uses those events to find code that acts on a stale reply.
//!
//! The current reply is set when a call returns or a message arrives, and travels with values sent through `futures` channels. It is cleared
//! when the task's poll ends. That of a call is also cleared when the Raft state is recorded, and a message by the next.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crate::recording::context::peer::PeerId;

/// How a reply has arrived, with the id by which its use names it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Source {
    Call(u64),
    Message(u64),
}

#[derive(Clone, Debug)]
pub(crate) struct Reply {
    pub(crate) source: Source,
    /// The number of the caller's scope.
    pub(crate) caller: u64,
    pub(crate) from: PeerId,
    /// For a one-way message its own term, which is never lower than that of its request.
    pub(crate) request_term: u64,
    pub(crate) is_vote: bool,
    /// Whether the state has been recorded since it arrived. It then yields to any later message.
    pub(crate) lingers: bool,
}

/// Whether a reply was ever set. Without it, programs that use no Raft transport would pay for `CURRENT`'s destructor.
static IN_USE: AtomicBool = AtomicBool::new(false);

thread_local! {
    static CURRENT: Cell<Option<Arc<Reply>>> = const { Cell::new(None) };
}

#[inline]
pub(crate) fn take() -> Option<Arc<Reply>> {
    if cfg!(feature = "record") && IN_USE.load(Relaxed) { CURRENT.try_with(Cell::take).ok()? } else { None }
}

/// Runs the poll of a task, which shares no reply with the code that polls it.
#[inline]
pub(super) fn isolated<R>(poll: impl FnOnce() -> R) -> R {
    let outer = take();
    let result = poll();
    take();
    if let Some(outer) = outer {
        set(outer);
    }
    result
}

pub(crate) fn peek() -> Option<Arc<Reply>> {
    take().inspect(|reply| set(reply.clone()))
}

pub(crate) fn forget_lingering() {
    if let Some(fresh) = take().filter(|reply| !reply.lingers) {
        let _ = CURRENT.try_with(|current| current.set(Some(fresh)));
    }
}

/// In a batch of replies the newest term wins, so that a stale reply is not blamed for the effect of a current one.
pub(crate) fn set(reply: Arc<Reply>) {
    forget_lingering();
    let newer = take().filter(|other| other.caller == reply.caller && other.request_term > reply.request_term);
    IN_USE.store(true, Relaxed);
    let _ = CURRENT.try_with(|current| current.set(newer.or(Some(reply))));
}
