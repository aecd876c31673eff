//! Display names for the peers, tasks, locks and other objects of a trace, and helpers that find the object an event
//! refers to.
//!
//! Names come from the traced program, so they are escaped and truncated before they are displayed.

use std::hash::Hash;

use peerscope_detect::facts::{Facts, Holder, Holders, Transfer};
use peerscope_format::value::Id;
use peerscope_format::vocabulary::{
    Body, ChanClose, ChanNew, ChanReceived, ChanRecv, ChanSend, ChanSent, Kind, VarRead, VarWrite,
};
use peerscope_trace::model::{
    ChannelId, ClientId, Dense, Event, EventId, Labeled, LockId, PeerId, RpcId, Table, TaskId, Trace, VariableId,
};

use crate::report::duration;
use crate::report::escape::{clip, escape};
use crate::report::log::primitive::{Primitive, primitive_of};

/// Longer names are truncated to this many characters.
const MAX_NAME: usize = 60;
/// The length limit for descriptions and for log lines of the program, in characters.
pub const MAX_TEXT: usize = 400;

/// Makes text from a trace safe to display: escaped, on one line, and at most `limit` characters long.
pub fn safe(text: &str, limit: usize) -> String {
    let is_plain = text.len() <= limit && text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    if is_plain {
        return text.to_owned();
    }
    // Truncate first to avoid escaping text that is not shown, and again afterwards because escaping adds characters.
    clip(&escape(&clip(text, limit)), limit).into_owned()
}

/// A name from the trace, escaped and clipped.
pub fn name(text: &str) -> String {
    safe(text, MAX_NAME)
}

/// `peer 0`.
pub fn peer(trace: &Trace, peer: PeerId) -> String {
    format!("peer {}", name(&trace.peers().name(peer)))
}

/// The peer that a field of `event` names; its bare id if the trace knows no such peer.
pub fn named_peer(event: Event<'_>, id: Option<Id<'_>>) -> String {
    match id {
        None => "an unknown peer".into(),
        Some(Id::Negative(_)) => "no peer".into(),
        Some(id) => match event.trace().peer_of(event, id) {
            Some(known) => peer(event.trace(), known),
            None => format!("peer {}", name(&id.to_string())),
        },
    }
}

/// The full name of a task, such as `ticker (3)`. An unnamed task is `task 3 (main.rs:12)`, after the line that spawned
/// it, or `task 3` if that is unknown.
pub fn task(trace: &Trace, task: TaskId) -> String {
    let id = name(&trace.tasks().id(task).to_string());
    match own_name(trace, task) {
        Some(own) if own == id => own,
        Some(own) => format!("{own} ({id})"),
        None => {
            let line = spawned_at(trace, task).map_or_else(String::new, |src| format!(" ({})", name(file_name(src))));
            format!("task {id}{line}")
        }
    }
}

/// `ticker (3) of peer 0`, or as [`task`] if the task does not belong to one peer.
pub fn task_with_peer(facts: &Facts<'_>, id: TaskId) -> String {
    let trace = facts.trace();
    match facts.peer_of_task(id) {
        Some(of) => format!("{} of {}", task(trace, id), peer(trace, of)),
        None => task(trace, id),
    }
}

/// `slow (2) for 49.979 ms and quick (1) for 0.006 ms`. Holders beyond the `most` longest are only counted.
pub(crate) fn holders(trace: &Trace, holders: &Holders, most: usize) -> String {
    holders.list(most, |it: &Holder| format!("{} for {}", author(trace, it.hold.acquire), duration::format(it.ns)))
}

/// The name of a channel, or `channel 3`.
pub fn channel(trace: &Trace, channel: ChannelId) -> String {
    object("channel", trace, channel)
}

/// `acceptor.rs:56`. A value in a channel is recorded without its contents, so the line of its send says what it is.
pub(crate) fn place_of_send(trace: &Trace, transfer: Transfer) -> Option<String> {
    trace.event(transfer.send).src().map(|src| name(file_name(src)))
}

/// The label of the arrow of a value in a channel.
pub fn transfer(trace: &Trace, transfer: Transfer) -> String {
    place_of_send(trace, transfer).unwrap_or_else(|| channel(trace, transfer.channel))
}

/// The short name of a task, for tight spaces: `ticker`, or `task 3`.
pub fn short_task(trace: &Trace, task: TaskId) -> String {
    own_name(trace, task).unwrap_or_else(|| format!("task {}", name(&trace.tasks().id(task).to_string())))
}

/// The name that the task was given; `None` if it is known only by a number.
pub(crate) fn own_name(trace: &Trace, task: TaskId) -> Option<String> {
    let own = trace.tasks().name(task);
    match trace.tasks().id(task) {
        Id::Text(_) => Some(name(&own)),
        number => (*own != number.to_string()).then(|| name(&own)),
    }
}

/// "file:line" of the call that spawned the task.
pub fn spawned_at(trace: &Trace, task: TaskId) -> Option<&str> {
    trace.event(trace.lifetime(task).spawn?).src()
}

/// Strips the directories from `path/file:line`.
pub fn file_name(src: &str) -> &str {
    crate::report::excerpt::file_name(src)
}

/// The task that a field of `event` names.
pub fn named_task(event: Event<'_>, id: Option<Id<'_>>) -> String {
    match id.map(|id| event.trace().task_of(event, id).ok_or(id)) {
        None => "a task".into(),
        Some(Ok(known)) => task(event.trace(), known),
        Some(Err(id)) => format!("task {}", name(&id.to_string())),
    }
}

/// `state`, or `state (1)` where another lock has that name as well; `lock 7` if it has no name.
pub fn lock(facts: &Facts<'_>, lock: LockId) -> String {
    let trace = facts.trace();
    if facts.holds().has_shown_namesake(lock) { full_lock(trace, lock) } else { object("lock", trace, lock) }
}

/// `state (1)`, `lock 7` if it has no name.
pub fn full_lock(trace: &Trace, lock: LockId) -> String {
    with_id(trace, lock, object("lock", trace, lock))
}

/// As [`lock`], with the name that was recorded, such as `Mutex<State>`.
fn recorded_lock(facts: &Facts<'_>, lock: LockId) -> String {
    let recorded = thing("lock", facts.trace().locks(), lock);
    if facts.holds().has_namesake(lock) { with_id(facts.trace(), lock, recorded) } else { recorded }
}

fn with_id(trace: &Trace, lock: LockId, own: String) -> String {
    let id = name(&trace.locks().id(lock).to_string());
    if own == id || own == format!("lock {id}") { own } else { format!("{own} ({id})") }
}

/// The label of a lock, a channel or another primitive. Without one, this is as [`thing`].
pub fn object<I: Labeled>(sort: &str, trace: &Trace, id: I) -> String {
    trace.label_of(id).map_or_else(|| thing(sort, I::table(trace), id), name)
}

/// Replaces the labels in the `text` of `event` by the recorded names, which do not depend on the source files. Returns
/// `None` if it has no label.
pub fn with_recorded_names(facts: &Facts<'_>, event: Event<'_>, text: &str) -> Option<String> {
    let mut replaced = None;
    // A wait on a condition variable names both that and a lock.
    if let Some(id) = lock_of(event)
        && facts.trace().label_of(id).is_some()
    {
        replaced = Some(replace_word(text, &lock(facts, id), &recorded_lock(facts, id)));
    }
    if event.kind()?.topic() != "lock"
        && let Some(Primitive { label: Some(label), recorded: Some(recorded) }) = primitive_of(event)
    {
        let text = replaced.as_deref().unwrap_or(text);
        replaced = Some(replace_word(text, &name(label), &name(recorded)));
    }
    replaced
}

/// Replaces `word` wherever it is not part of a longer one.
fn replace_word(text: &str, word: &str, replacement: &str) -> String {
    let is_letter = |character: char| character.is_alphanumeric() || character == '_';
    let mut replaced = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(word) {
        let end = start + word.len();
        if !text[..start].ends_with(is_letter) && !text[end..].starts_with(is_letter) {
            replaced.extend([&text[copied..start], replacement]);
            copied = end;
        }
    }
    replaced + &text[copied..]
}

/// The name of an object. If it has only a number, `sort` is put in front: `channel 3`.
pub fn thing<I: Dense, S: Copy + Eq + Hash>(sort: &str, table: &Table<I, S>, id: I) -> String {
    let text = table.name(id);
    match table.id(id) {
        Id::Number(number) if *text == number.to_string() => format!("{sort} {number}"),
        _ => name(&text),
    }
}

/// The lock that an event is about.
pub fn lock_of(event: Event<'_>) -> Option<LockId> {
    let id = match event.body() {
        Body::LockNew(body) => body.lock,
        Body::LockWait(body) => body.lock,
        Body::LockAcquire(body) => body.lock,
        Body::LockRelease(body) => body.lock,
        Body::LockUpgrade(body) => body.lock,
        Body::LockDowngrade(body) => body.lock,
        Body::CondWait(body) => body.lock,
        Body::CondWake(body) => body.lock,
        Body::Invariant(body) => body.lock,
        _ => None,
    };
    event.trace().lock_of(event, id?)
}

/// The channel that an event is about. This is called millions of times, so it uses [`Event::typed`], which is several
/// times faster than [`Event::body`].
pub fn channel_of(event: Event<'_>) -> Option<ChannelId> {
    let id = match event.kind()? {
        Kind::ChanNew => event.typed::<ChanNew<'_>>()?.chan,
        Kind::ChanSend => event.typed::<ChanSend<'_>>()?.chan,
        Kind::ChanSent => event.typed::<ChanSent<'_>>()?.chan,
        Kind::ChanRecv => event.typed::<ChanRecv<'_>>()?.chan,
        Kind::ChanReceived => event.typed::<ChanReceived<'_>>()?.chan,
        Kind::ChanClose => event.typed::<ChanClose<'_>>()?.chan,
        _ => None,
    };
    event.trace().tables().channels.get(event.source(), id?)
}

/// The shared variable that an event accesses. It is as fast as [`channel_of`].
pub fn variable_of(event: Event<'_>) -> Option<VariableId> {
    let id = match event.kind()? {
        Kind::VarRead => event.typed::<VarRead<'_>>()?.var,
        Kind::VarWrite => event.typed::<VarWrite<'_>>()?.var,
        _ => None,
    };
    event.trace().tables().variables.get(event.source(), id?)
}

/// The client whose operation an event begins or ends.
pub fn client_of(event: Event<'_>) -> Option<ClientId> {
    let id = match event.body() {
        Body::OpCall(body) => body.client,
        Body::OpReturn(body) => body.client,
        _ => None,
    };
    event.trace().tables().clients.get((), id?)
}

/// The RPC that an event is about.
pub fn rpc_of(event: Event<'_>) -> Option<RpcId> {
    let id = match event.body() {
        Body::RpcSend(body) => body.rpc,
        Body::RpcRecv(body) => body.rpc,
        Body::RpcReply(body) => body.rpc,
        Body::RpcReturn(body) => body.rpc,
        Body::ReplyUsed(body) => body.rpc,
        _ => None,
    };
    event.trace().tables().rpcs.get((), id?)
}

/// The task and peer that recorded `event`: `ticker (3) of peer 0`.
pub fn author(trace: &Trace, event: EventId) -> String {
    let event = trace.event(event);
    match (event.task(), event.peer()) {
        (Some(id), Some(of)) => format!("{} of {}", task(trace, id), peer(trace, of)),
        (Some(id), None) => task(trace, id),
        (None, Some(of)) => peer(trace, of),
        (None, None) => "an unknown task".into(),
    }
}

/// The method of an RPC, such as `RequestVote`, or `a call` if it was not recorded.
pub fn method(facts: &Facts<'_>, rpc: RpcId) -> String {
    facts.rpcs().get(rpc).method.map_or_else(|| "a call".into(), name)
}

/// Joins names as `a`, `a and b` or `a, b and c`. After the first `most` names, the rest are only counted.
pub fn enumerate(names: &[String], most: usize) -> String {
    let mut names = names.to_vec();
    let all = names.len();
    if all > most {
        names.truncate(most);
        names.push(format!("{} more", all - most));
    }
    peerscope_trace::text::enumerate(&names)
}

/// `1 event`, `2 000 events`.
pub fn count(number: usize, thing: &str) -> String {
    format!("{} {thing}{}", grouped(number), if number == 1 { "" } else { "s" })
}

/// `10 000 000`.
pub fn grouped(number: usize) -> String {
    let digits = number.to_string();
    let mut grouped = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            grouped.push(' ');
        }
        grouped.push(digit);
    }
    grouped
}
