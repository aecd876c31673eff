//! Generates the labels and tooltips for the timeline lanes of channels, shared variables and client operations.

use peerscope_detect::facts::{Facts, WaitOn};
use peerscope_report::words::operations::{self, asked, client};
use peerscope_trace::model::{ChannelId, Event, EventId};
use peerscope_trace::value::ValueRef;
use peerscope_trace::vocabulary::{Body, OpCall, OpReturn};

use super::event_text;
use super::labels::{over, tasks_wait};
use super::names::{self, author, channel_of, count, enumerate, name, named_peer, variable_of};
use super::tooltips::{MAX_NAMED, lasted};
use crate::data::lane::{Block, Look};
use crate::time::axis::Times;

/// How many earlier waits are searched for a channel's current waiters, which usually began recently.
const MAX_LOOK_BACK: usize = 20_000;

/// Formats a count of values: "3 values".
pub(super) fn values(depth: u8) -> String {
    if depth == u8::MAX { format!("{depth}{} values", over(depth)) } else { count(depth.into(), "value") }
}

/// Formats a count of waiters: "1 task waits to send", "3 tasks wait to receive".
pub(super) fn waits(block: Block) -> String {
    let who = tasks_wait(block.depth);
    format!("{who} to {}", if block.look == Look::WaitToSend { "send" } else { "receive" })
}

/// The tooltip of a channel block: the number of buffered values, or the tasks that wait to send or receive.
pub(super) fn channel_tooltip(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
    let trace = facts.trace();
    let channel = channel_of(trace.event(block.begin));
    let name = channel.map_or_else(|| "the channel".into(), |id| names::channel(trace, id));
    let one = block.depth == 1;
    let title = match block.look {
        Look::Stored => format!("{} {} in {name}", values(block.depth), if one { "is" } else { "are" }),
        Look::WaitToSend => format!("{} on {name}", waits(block)),
        _ => format!("{} from {name}", waits(block)),
    };
    let mut lines = vec![title, lasted(facts, times, block.begin, block.end)];
    if let Some(channel) = channel.filter(|_| block.look != Look::Stored) {
        lines.extend(waiting_tasks(facts, channel, block.look == Look::WaitToSend, block.begin));
    }
    let describe =
        |what: &str, event: EventId| format!("{what}: {} {}", author(trace, event), event_text(facts, event));
    lines.push(describe("began", block.begin));
    lines.extend(block.end.filter(|end| *end != block.begin).map(|end| describe("ended", end)));
    lines
}

/// Lists the tasks that wait at one end of the channel right after `event`: "producer (3) and producer (4)".
fn waiting_tasks(facts: &Facts<'_>, channel: ChannelId, sends: bool, event: EventId) -> Option<String> {
    let recent = facts.waits().begun_by(event).rev().take(MAX_LOOK_BACK);
    let own = recent.filter(|wait| wait.on == WaitOn::Channel { channel, sends } && wait.covers(event));
    let mut tasks: Vec<_> = own.take(64).map(|wait| wait.task).collect();
    tasks.reverse();
    let tasks: Vec<String> = tasks.into_iter().map(|task| names::task_with_peer(facts, task)).collect();
    (!tasks.is_empty()).then(|| enumerate(&tasks, MAX_NAMED))
}

/// The value that `write` stored, such as "3".
pub(super) fn value(write: Event<'_>) -> String {
    match write.body() {
        Body::VarWrite(body) => body.value.map_or_else(String::new, |value| name(&value.to_string())),
        _ => String::new(),
    }
}

/// The tooltip of a variable's value: the value, how long it lasted, and the task that wrote it.
pub(super) fn value_tooltip(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
    let write = facts.trace().event(block.begin);
    let variables = &facts.trace().tables().variables;
    let variable = variable_of(write).map_or_else(|| "a variable".into(), |id| names::thing("variable", variables, id));
    let mut lines = vec![format!("{variable} is {}", value(write)), lasted(facts, times, block.begin, block.end)];
    lines.push(format!("written by {}", author(facts.trace(), block.begin)));
    lines.extend(write.src().map(names::name));
    lines
}

/// The labels of a client operation, longest first: "get x → 1", "get x", "get".
pub(super) fn operation(facts: &Facts<'_>, block: Block) -> Vec<String> {
    let trace = facts.trace();
    let call = trace.event(block.begin).typed::<OpCall<'_>>();
    let response = block.end.and_then(|end| trace.event(end).typed::<OpReturn<'_>>());
    // A read always has a result, even if that is "nothing".
    let is_read = call.is_some_and(|call| matches!(call.op, Some("get" | "read" | "dequeue")));
    let result_text = match response {
        Some(response) => result_text(&response, is_read),
        None if block.end.is_some() => " · no response".into(),
        None => String::new(),
    };
    let Some(call) = call else { return vec![format!("?{result_text}"), "?".into()] };
    vec![format!("{}{result_text}", asked(&call)), asked(&call), call.op.map_or_else(String::new, name)]
}

/// Formats a response, such as " → 1". A success without a result gives an empty string, unless `is_read`.
fn result_text(response: &OpReturn<'_>, is_read: bool) -> String {
    match (response.outcome, response.result) {
        (None | Some("ok"), None | Some(ValueRef::Null)) => if is_read { " → nothing" } else { "" }.into(),
        (None | Some("ok"), Some(result)) => format!(" → {}", operations::result_text(result)),
        (Some("unknown"), _) => " · outcome unknown".into(),
        (Some(other), _) => format!(" · {}", name(other)),
    }
}

/// The tooltip of a client operation: the call and its result, the duration, the server and the calling task.
pub(super) fn operation_tooltip(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
    let trace = facts.trace();
    let title = operation(facts, block).into_iter().next().unwrap_or_default();
    let mut lines = vec![format!("{}: {title}", client(trace.event(block.begin)))];
    lines.push(lasted(facts, times, block.begin, block.end));
    let end = block.end.map(|end| trace.event(end));
    let server = end.and_then(|end| Some((end, end.typed::<OpReturn<'_>>()?.server?)));
    lines.extend(server.map(|(end, server)| format!("served by {}", named_peer(end, Some(server)))));
    lines.push(format!("called by {}", author(trace, block.begin)));
    lines.extend(trace.event(block.begin).src().map(names::name));
    lines
}
