//! Advice that several detectors give. Each function checks its premise, or chooses its words, by the trace.

use peerscope_trace::model::{EventId, LockId};

use crate::describe::Words;
use crate::facts::sync::waits::is_nil_channel;
use crate::facts::{Facts, Wait, WaitOn};

/// Whether a Go program recorded the event.
pub(crate) fn is_go(facts: &Facts<'_>, event: EventId) -> bool {
    let trace = facts.trace();
    trace.source(trace.event(event).source()).is_go()
}

/// The advice for a task that holds `lock` while it waits for the reply to the request `send`.
pub(crate) fn unlock_for_call(facts: &Facts<'_>, lock: LockId, send: EventId) -> String {
    let send = facts.trace().event(send);
    let lock = Words(facts.trace()).lock(facts, lock, send.peer());
    // A service above Raft makes calls of its own, which do not depend on the term.
    let is_of_raft = send.field::<u64>("msg_term").is_some();
    let state = if is_of_raft { "the term and role are" } else { "the state is" };
    format!("release {lock} before the call; after reacquiring it, check that {state} unchanged")
}

/// The advice for a wait on a nil channel. It is empty for any other wait.
pub(crate) fn for_nil_channel(facts: &Facts<'_>, wait: &Wait) -> &'static str {
    let WaitOn::Channel { channel, sends } = wait.on else { return "" };
    match (is_nil_channel(facts.trace().event(wait.begin), channel), sends) {
        (false, _) => "",
        (true, true) => "the channel is nil: make it before the send",
        // An empty `select` is recorded as such a receive.
        (true, false) => "unless this is an empty `select`, the channel is nil: make it before the receive",
    }
}
