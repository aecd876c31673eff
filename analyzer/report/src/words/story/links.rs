//! Finds the other events of the message or the client's operation that an event belongs to.

use peerscope_detect::facts::{Facts, Mode, WaitOn};
use peerscope_format::vocabulary::{Kind, MsgRecv, MsgSend};
use peerscope_trace::model::{Event, EventId, TaskId};

use crate::words::{names, operations};

/// How many events of a task are searched for the message that it is handling.
const MAX_HANDLER: usize = 60;
/// How many events are searched for the other end of a message or client operation.
const MAX_SEARCH: usize = 100_000;

/// The events of other tasks that `event` directly follows, such as the send of a receive.
pub(super) fn sources(facts: &Facts<'_>, event: Event<'_>) -> Vec<EventId> {
    match facts.transfers().at(event.id()) {
        Some(transfer) if transfer.receive == event.id() => return vec![transfer.send],
        // A send follows the receive that made space for it, but that is no message.
        Some(_) => return Vec::new(),
        None => {}
    }
    let edges = facts.trace().follows_from(event.id()).take_while(|(_, to)| *to == event.id());
    let edges: Vec<_> = edges.map(|(from, _)| from).collect();
    // A simulator runs both ends of a message in one task, and the trace has no edges within a task.
    let rpc = names::rpc_of(event).map(|rpc| facts.rpcs().get(rpc)).filter(|rpc| !rpc.ambiguous);
    match (event.kind(), rpc) {
        (Some(Kind::RpcRecv), Some(rpc)) => Vec::from_iter(rpc.send),
        (Some(Kind::RpcReturn), Some(rpc)) if rpc.outcome == Some("ok") && rpc.replies.len() == 1 => {
            rpc.replies.to_vec()
        }
        (Some(Kind::MsgRecv), _) if edges.is_empty() => Vec::from_iter(send_in_same_task(event)),
        _ => edges,
    }
}

/// Whether `event` sends a request, a reply or another message to a peer.
pub(super) fn is_send(facts: &Facts<'_>, event: Event<'_>) -> bool {
    match event.kind() {
        Some(Kind::MsgSend | Kind::RpcSend | Kind::RpcReply) => true,
        Some(Kind::ChanSent) => facts.transfers().at(event.id()).is_some(),
        _ => false,
    }
}

/// Whether `event` receives one.
pub(super) fn is_receive(facts: &Facts<'_>, event: Event<'_>) -> bool {
    match event.kind() {
        Some(Kind::MsgRecv | Kind::RpcRecv | Kind::RpcReturn) => true,
        Some(Kind::ChanReceived) => facts.transfers().at(event.id()).is_some(),
        _ => false,
    }
}

/// The send of a one-way message, unless several sends have its id.
fn send_in_same_task(receive: Event<'_>) -> Option<EventId> {
    let (trace, message) = (receive.trace(), receive.typed::<MsgRecv<'_>>()?.msg?);
    let earlier = trace.line_events(receive.line()?).before(receive.id()).iter().rev().take(MAX_SEARCH);
    let mut sends =
        earlier.filter(|id| trace.event(*id).typed::<MsgSend<'_>>().is_some_and(|send| send.msg == Some(message)));
    sends.next().filter(|_| sends.next().is_none())
}

/// Returns the events of the message that `event` is part of or handles: first those that lead to it, then the later ones.
pub(super) fn exchange(facts: &Facts<'_>, event: Event<'_>) -> (Vec<EventId>, Vec<EventId>) {
    if let Some(transfer) = facts.transfers().at(event.id()) {
        return (vec![transfer.send, transfer.receive], Vec::new());
    }
    let own = if names::rpc_of(event).is_some() { event } else { handled_message(facts, event).unwrap_or(event) };
    match names::rpc_of(own).map(|rpc| facts.rpcs().get(rpc)).filter(|rpc| !rpc.ambiguous) {
        Some(rpc) => {
            let all = [rpc.send, rpc.recvs.first().copied(), rpc.replies.first().copied(), rpc.return_];
            all.into_iter().flatten().partition(|id| *id <= event.id())
        }
        None if matches!(own.kind(), Some(Kind::MsgRecv | Kind::ChanReceived)) && is_receive(facts, own) => {
            let by_content =
                facts.trace().pairs().received_at(own.id()).filter(|pair| !pair.is_edge).map(|pair| pair.send);
            (sources(facts, own).into_iter().chain(by_content).chain([own.id()]).collect(), Vec::new())
        }
        None => Default::default(),
    }
}

/// Returns the tasks that hold up the wait which begins at `event`.
pub(super) fn blockers(facts: &Facts<'_>, event: Event<'_>) -> Vec<TaskId> {
    let Some(wait) = facts.waits().began_at(event.id()) else { return Vec::new() };
    if let WaitOn::Join(task) = wait.on {
        return vec![task];
    }
    let wanted = Mode::of(event.field("mode"));
    let holds = facts.holders(&wait).all.into_iter().map(|holder| holder.hold);
    let conflicting = holds.filter(|hold| !facts.holds().mode_at(hold, event.id()).goes_with(wanted));
    conflicting.filter_map(|hold| hold.task).collect()
}

/// Returns the event with which the task that `injection` holds up continues.
pub(super) fn resumption(injection: Event<'_>) -> Option<Event<'_>> {
    let trace = injection.trace();
    let later = std::iter::successors(trace.next_in_line(injection.id()), |id| trace.next_in_line(*id));
    let is_step = |it: &Event<'_>| !it.is_search_note() && !matches!(it.kind(), Some(Kind::TaskPend | Kind::TaskWake));
    later.take(MAX_HANDLER).map(|id| trace.event(id)).find(is_step)
}

/// The receive of the message whose handler recorded `event`.
fn handled_message<'t>(facts: &Facts<'_>, event: Event<'t>) -> Option<Event<'t>> {
    let trace = event.trace();
    let earlier = std::iter::successors(Some(event), |it| trace.previous_in_line(it.id()).map(|id| trace.event(id)));
    let is_boundary = |kind| matches!(kind, Kind::RpcReply | Kind::TimerFire | Kind::SleepEnd | Kind::PeerStart);
    earlier
        .take(MAX_HANDLER)
        .take_while(|it| it.peer() == event.peer() && !it.kind().is_some_and(is_boundary))
        .find(|it| is_receive(facts, *it))
}

/// As [`operations::other_end`], among the events nearby.
pub(super) fn other_end(event: Event<'_>) -> Option<EventId> {
    operations::other_end(event, MAX_SEARCH)
}

/// Returns the calls that explain what a client has read: the latest that writes this value, and the latest that succeeds.
pub(super) fn conflicting_writes(response: Event<'_>) -> Vec<Event<'_>> {
    const MAX_WRITES: usize = 100;
    let trace = response.trace();
    let value =
        |event: Event<'_>, field| event.record().field(field).map(|it| it.to_string()).filter(|it| it != "null");
    let Some((result, read)) = value(response, "result").and_then(|it| Some((it, other_end(response)?))) else {
        return Vec::new();
    };
    let key = value(trace.event(read), "key");
    let calls = trace.events_of(&[Kind::OpCall]).take_while(|call| call.id() < response.id());
    let own = calls.filter(|call| call.test() == response.test() && value(*call, "key") == key);
    let writes = Vec::from_iter(own.filter(|call| value(*call, "args").is_some()));
    let latest = || writes.iter().copied().rev().take(MAX_WRITES);
    let has_succeeded = |call: &Event<'_>| {
        other_end(*call).is_some_and(|end| matches!(trace.event(end).field("outcome"), None | Some("ok")))
    };
    let source = latest().find(|call| value(*call, "args").is_some_and(|written| written == result));
    source.into_iter().chain(latest().find(has_succeeded)).collect()
}
