//! Generates the labels and tooltips for the timeline lanes of channels, shared variables and client operations.

use peerscope_analyzer::facts::{Facts, WaitOn};
use peerscope_analyzer::model::{ChannelId, Event, EventId};
use peerscope_analyzer::value::ValueRef;
use peerscope_analyzer::vocabulary::{Body, OpCall, OpReturn};
use peerscope_analyzer::words::operations::{asked, client};

use super::event_text;
use super::labels::over;
use super::names::{self, author, channel_of, count, enumerate, name, named_peer, variable_of};
use super::stories::{MAX_NAMED, lasted};
use crate::data::lane::{Block, Look};
use crate::time::axis::Times;

/// So many waits are looked at to find those that wait on a channel: they begin soon before each other.
const MAX_LOOK_BACK: usize = 20_000;

/// "3 values".
pub(super) fn values(depth: u8) -> String {
    if depth == u8::MAX { format!("{depth}{} values", over(depth)) } else { count(depth.into(), "value") }
}

/// "1 task waits to send", "3 tasks wait to receive".
pub(super) fn waits(block: Block) -> String {
    let who =
        if block.depth == 1 { "1 task waits" } else { &format!("{}{} tasks wait", block.depth, over(block.depth)) };
    format!("{who} to {}", if block.look == Look::WaitToSend { "send" } else { "receive" })
}

/// How many values are in a channel, or who waits at one of its ends.
pub(super) fn channel_story(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
    let trace = facts.trace();
    let channel = channel_of(trace.event(block.begin));
    let name = channel.map_or_else(|| "the channel".into(), |id| names::thing("channel", &trace.tables().channels, id));
    let one = block.depth == 1;
    let title = match block.look {
        Look::Stored => format!("{} {} in {name}", values(block.depth), if one { "is" } else { "are" }),
        Look::WaitToSend => format!("{} on {name}", waits(block)),
        _ => format!("{} from {name}", waits(block)),
    };
    let mut lines = vec![title, lasted(facts, times, block.begin, block.end)];
    if let Some(channel) = channel.filter(|_| block.look != Look::Stored) {
        lines.extend(who_waits(facts, channel, block.look == Look::WaitToSend, block.begin));
    }
    let told = |what: &str, event: EventId| format!("{what}: {} {}", author(trace, event), event_text(facts, event));
    lines.push(told("began", block.begin));
    lines.extend(block.end.filter(|end| *end != block.begin).map(|end| told("ended", end)));
    lines
}

/// "by producer (3) and producer (4)": who waits at that end of the channel right after `event`.
fn who_waits(facts: &Facts<'_>, channel: ChannelId, sends: bool, event: EventId) -> Option<String> {
    let looked_at = facts.waits().begun_by(event).rev().take(MAX_LOOK_BACK);
    let own = looked_at.filter(|wait| wait.on == WaitOn::Channel { channel, sends } && wait.covers(event));
    let mut tasks: Vec<_> = own.take(64).map(|wait| wait.task).collect();
    tasks.reverse();
    let tasks: Vec<String> = tasks.into_iter().map(|task| names::task(facts.trace(), task)).collect();
    (!tasks.is_empty()).then(|| enumerate(&tasks, MAX_NAMED))
}

/// What a variable holds from a write on: "3".
pub(super) fn value(write: Event<'_>) -> String {
    match write.body() {
        Body::VarWrite(body) => body.value.map_or_else(String::new, |value| name(&value.to_string())),
        _ => String::new(),
    }
}

/// What a variable holds, since when, and who wrote it.
pub(super) fn value_story(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
    let write = facts.trace().event(block.begin);
    let variables = &facts.trace().tables().variables;
    let variable = variable_of(write).map_or_else(|| "a variable".into(), |id| names::thing("variable", variables, id));
    let mut lines = vec![format!("{variable} is {}", value(write)), lasted(facts, times, block.begin, block.end)];
    lines.push(format!("written by {}", author(facts.trace(), block.begin)));
    lines.extend(write.src().map(names::name));
    lines
}

/// An operation in one line, longest first: "get x → 1", "get x", "get".
pub(super) fn operation(facts: &Facts<'_>, block: Block) -> Vec<String> {
    let trace = facts.trace();
    let call = trace.event(block.begin).typed::<OpCall<'_>>();
    let answer = block.end.and_then(|end| trace.event(end).typed::<OpReturn<'_>>());
    // To these there is always an answer, be it that there is nothing.
    let asks = call.is_some_and(|call| matches!(call.op, Some("get" | "read" | "dequeue")));
    let answered = match answer {
        Some(answer) => answered(&answer, asks),
        None if block.end.is_some() => " · no response".into(),
        None => String::new(),
    };
    let Some(call) = call else { return vec![format!("?{answered}"), "?".into()] };
    vec![format!("{}{answered}", asked(&call)), asked(&call), call.op.map_or_else(String::new, name)]
}

/// " → 1"; nothing if all is well and there was nothing to tell, unless the client `asks` for something.
fn answered(answer: &OpReturn<'_>, asks: bool) -> String {
    match (answer.outcome, answer.result) {
        (None | Some("ok"), None | Some(ValueRef::Null)) => if asks { " → nothing" } else { "" }.into(),
        (None | Some("ok"), Some(result)) => format!(" → {}", name(&result.to_string())),
        (Some("unknown"), _) => " · outcome unknown".into(),
        (Some(other), _) => format!(" · {}", name(other)),
    }
}

/// What a client asked, what it was told, by whom, and after which time.
pub(super) fn operation_story(facts: &Facts<'_>, times: Times<'_>, block: Block) -> Vec<String> {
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
