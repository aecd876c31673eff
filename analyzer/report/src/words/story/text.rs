//! The words of the steps and arrows of a story.
//!
//! A step is the event's own phrase after a subject. Messages and faults have shorter sentences, because the diagram
//! shows their fields beside them.

use peerscope_detect::describe::Words;
use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

use super::lanes::{Owner, task_name};
use crate::plumbing::is_injection;
use crate::report::FindingNote;
use crate::words::message::{all_fields, answer, entries, roughly};
use crate::words::names::{self, name, safe};
use crate::words::{event_text, with_own_fields};

/// The longest quote of a log line, a failure or the fields of a message.
pub(super) const MAX_QUOTE: usize = 200;
/// How many receivers of a broadcast, or holders of a lock, a step names.
const MAX_NAMED: usize = 4;

/// Returns what the `owner` of `event` does in it.
pub(super) fn sentence(facts: &Facts<'_>, event: Event<'_>, owner: Owner) -> String {
    let trace = event.trace();
    let who = match (owner, event.peer()) {
        (Owner::Task(task), Some(peer)) if event.task() == Some(task) => {
            format!("{} of {}", task_name(trace, task), names::peer(trace, peer))
        }
        (Owner::Task(task), _) => task_name(trace, task),
        (Owner::Peer(peer), _) => safe(&Words(trace).peer(peer), MAX_QUOTE),
        _ => owner.name(trace),
    };
    let method = method(facts, event);
    let other = |field: &str| match event.field(field) {
        Some(id) => format!(" {field} {}", names::named_peer(event, Some(id))),
        None => String::new(),
    };
    let plain = || safe(&event_text(facts, event.id()), MAX_QUOTE);
    match event.kind() {
        Some(Kind::RpcSend | Kind::MsgSend) => format!("{who} sends {method}{}", other("to")),
        Some(Kind::RpcRecv | Kind::MsgRecv) => format!("{who} receives {method}{}", other("from")),
        Some(Kind::ChanSent) if let Some(transfer) = facts.transfers().at(event.id()) => {
            let receivers = facts.transfers().sent_at(event.id()).map(|it| names::peer(trace, it.receiver));
            let receivers = names::enumerate(&Vec::from_iter(receivers), MAX_NAMED);
            let place = names::place_of_send(trace, transfer).map(|place| format!(" ({place})")).unwrap_or_default();
            format!("{who} sends a message to {receivers} on {}{place}", names::channel(trace, transfer.channel))
        }
        Some(Kind::ChanReceived) if let Some(transfer) = facts.transfers().at(event.id()) => {
            let sender = names::peer(trace, transfer.sender);
            let place = names::place_of_send(trace, transfer).map(|place| format!(" (sent at {place})"));
            let channel = names::channel(trace, transfer.channel);
            format!("{who} receives a message from {sender} on {channel}{}", place.unwrap_or_default())
        }
        Some(Kind::RpcReply) => format!("{who} replies{}", other("to")),
        Some(Kind::RpcReturn) if matches!(event.field("outcome"), None | Some("ok")) => {
            format!("{who} receives the reply to {method}{}", other("from"))
        }
        Some(Kind::RpcReturn) => format!("{who} gets no reply to {method}{}", other("from")),
        // For the task of a failed test, "ends: ok" would read as its verdict.
        Some(Kind::TaskEnd) if event.field("how") == Some("ok") && matches!(owner, Owner::Task(_)) => {
            format!("{who} returns")
        }
        Some(Kind::Log) => with_own_fields(format!("{who} logs \"{}\"", plain()), event),
        Some(Kind::Fault) if holds_task(event) => match (owner, event.task()) {
            (Owner::Peer(_), Some(task)) => format!("{} of {who} is {}", task_name(trace, task), hold(event)),
            _ => format!("{who} is {}", hold(event)),
        },
        Some(Kind::Fault) if let Owner::Peer(_) = owner => match event.field("what") {
            Some("crash") => format!("{who} crashes"),
            Some("restart") => format!("{who} restarts"),
            Some("connect") => format!("{who} is connected"),
            Some("disconnect" | "partition") => format!("{who} is cut off"),
            _ => plain(),
        },
        Some(Kind::Fault | Kind::OpCall | Kind::OpReturn | Kind::TestBegin | Kind::TestEnd) => plain(),
        None | Some(Kind::TimerFire | Kind::Invariant | Kind::TestPhase) => format!("{who}: {}", plain()),
        _ => format!("{who} {}", plain()),
    }
}

/// Whether `event` is an injection that holds up its task.
pub(super) fn holds_task(event: Event<'_>) -> bool {
    is_injection(event) && matches!(event.field("what"), Some("preempt" | "pause" | "delay" | "stall"))
}

/// Returns "paused for 3 ms", or "preempted".
pub(super) fn hold(injection: Event<'_>) -> String {
    injection.field("for").map_or("preempted".into(), |ns| format!("paused for {}", roughly(ns)))
}

/// Returns the message of a failed test, unless its `witness` has it already.
pub(super) fn message_of_failure(finding: &FindingNote, witness: &str) -> String {
    let message = finding.failure.as_ref().map_or("", |failure| &failure.message);
    if witness.contains(message) { String::new() } else { safe(message, MAX_QUOTE) }
}

fn method(facts: &Facts<'_>, event: Event<'_>) -> String {
    let of_call = || names::rpc_of(event).map(|rpc| names::method(facts, rpc));
    event.field("method").map(name).or_else(of_call).unwrap_or("a message".into())
}

/// Returns the fields of a message, as far as a row has room for them.
pub(super) fn fields(event: Event<'_>) -> String {
    safe(&all_fields(event, 24).join(", "), MAX_QUOTE / 2)
}

/// Returns "held by a for 3 ms and b for 1 ms" for a wait during which a lock changes hands. One holder has an arrow.
pub(super) fn holders(facts: &Facts<'_>, event: Event<'_>) -> Option<String> {
    if event.kind() != Some(Kind::LockWait) {
        return None;
    }
    let holders = facts.holders(&facts.waits().began_at(event.id())?);
    holders.are_several().then(|| format!("held by {}", names::holders(event.trace(), &holders, MAX_NAMED)))
}

/// Returns the label of the arrow that begins at `send`, such as "AppendEntries t2, entries 4-6".
pub(super) fn label(facts: &Facts<'_>, send: Event<'_>) -> String {
    let mut label = match (send.kind(), answer(send)) {
        (_, Some(answer)) => answer.into(),
        (Some(Kind::RpcReply), None) => "reply".into(),
        _ => method(facts, send),
    };
    label.extend(send.field::<u64>("msg_term").map(|term| format!(" t{term}")));
    label.extend(entries(send).map(|entries| format!(", {entries}")));
    label
}
