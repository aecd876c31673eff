//! Describes the requests and responses of clients of the traced service as short phrases, such as "client 1 invokes
//! get x".

use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::{Body, Kind, OpCall};
use peerscope_trace::model::{Event, EventId};

use super::names::{self, client_of, name};

/// "put x=1", "append text+=word", "get x", "enqueue 4".
pub fn asked(call: &OpCall<'_>) -> String {
    let op = call.op.map_or_else(|| "operation".into(), name);
    let known = |value: Option<ValueRef<'_>>| match value {
        None | Some(ValueRef::Null) => None,
        Some(value) => Some(name(&value.to_string())),
    };
    let sign = if op == "append" { "+=" } else { "=" };
    match (known(call.key), known(call.args)) {
        (Some(key), Some(args)) => format!("{op} {key}{sign}{args}"),
        (Some(one), None) | (None, Some(one)) => format!("{op} {one}"),
        (None, None) => op,
    }
}

/// The result of an operation. An empty one is `""`.
pub fn result_text(result: ValueRef<'_>) -> String {
    let text = result.to_string();
    if text.is_empty() { "\"\"".into() } else { name(&text) }
}

/// The return of a client's call, or the call of a return, within `most` events. Operations that are nested in it are
/// skipped.
pub(super) fn other_end(event: Event<'_>, most: usize) -> Option<EventId> {
    let trace = event.trace();
    let client = client_of(event);
    let mut depth = 1;
    let closes = |id: &u32| {
        let other = trace.event(EventId(*id));
        if client_of(other) == client {
            depth += if other.kind() == event.kind() { 1 } else { -1 };
        }
        depth == 0
    };
    let found = match event.kind()? {
        Kind::OpCall => (event.id().0 + 1..trace.len() as u32).take(most).find(closes),
        _ => (0..event.id().0).rev().take(most).find(closes),
    };
    found.map(EventId)
}

/// The name of the client whose operation `event` begins or ends.
pub fn client(event: Event<'_>) -> String {
    let clients = &event.trace().tables().clients;
    client_of(event).map_or_else(|| "a client".into(), |client| names::thing("client", clients, client))
}

/// Returns a phrase such as "client 1 invokes get x", or `None` for other kinds of events.
pub(super) fn operation_text(event: Event<'_>) -> Option<String> {
    Some(match event.body() {
        Body::OpCall(call) => format!("{} invokes {}", client(event), asked(&call)),
        Body::OpReturn(answer) => {
            let response = match (answer.outcome, answer.result) {
                (None | Some("ok"), None | Some(ValueRef::Null)) => "gets a successful response".into(),
                (None | Some("ok"), Some(result)) => format!("gets the result {}", result_text(result)),
                (Some("unknown"), _) => "gets no response".into(),
                (Some(other), _) => format!("gets the outcome: {}", name(other)),
            };
            format!("{} {response}", client(event))
        }
        _ => return None,
    })
}
