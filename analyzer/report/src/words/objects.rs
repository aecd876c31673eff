//! Describes synchronization events as short English phrases, such as "closes channel 3".
//!
//! It covers condition variables, channels, wait groups, semaphores, shared variables and one-time initialization, as
//! well as spans and the polling of async tasks.

use std::hash::Hash;

use peerscope_detect::describe::creates_channel;
use peerscope_format::value::{Id, ValueRef};
use peerscope_format::vocabulary::Body;
use peerscope_trace::model::{ChannelId, ConditionId, Dense, Event, GroupId, Labeled, SemaphoreId, SourceId, Table};

use super::names::{self, count, name, named_task};

/// Returns a phrase such as "notifies all 2 waiters on ended", or `None` for other kinds of events.
pub(super) fn object_text(event: Event<'_>) -> Option<String> {
    condition(event)
        .or_else(|| channel(event))
        .or_else(|| group(event))
        .or_else(|| semaphore(event))
        .or_else(|| variable(event))
        .or_else(|| scheduling(event))
}

/// The name of an object, or for example `channel 3` if it has none.
fn thing<I: Dense + Eq + Hash>(event: Event<'_>, sort: &str, table: &Table<I, SourceId>, id: Option<Id<'_>>) -> String {
    let Some(id) = id else { return format!("a {sort}") };
    match table.get(event.source(), id) {
        Some(known) => names::thing(sort, table, known),
        None => format!("{sort} {}", name(&id.to_string())),
    }
}

/// As [`thing`], for a primitive that can have a label.
fn object<I: Labeled + Eq + Hash>(event: Event<'_>, sort: &str, id: Option<Id<'_>>) -> String {
    let table = I::table(event.trace());
    let label = id.and_then(|id| event.trace().label_of(table.get(event.source(), id)?));
    label.map_or_else(|| thing(event, sort, table, id), name)
}

/// The outcome, unless it is `ok`.
fn trouble(outcome: Option<&str>) -> Option<String> {
    outcome.filter(|outcome| *outcome != "ok").map(name)
}

fn condition(event: Event<'_>) -> Option<String> {
    let named = |id| object::<ConditionId>(event, "condition", id);
    Some(match event.body() {
        Body::CondNew(body) => format!("creates {}", named(body.cond)),
        Body::CondWait(body) => format!("waits for a notification on {}", named(body.cond)),
        Body::CondWake(body) => match trouble(body.outcome) {
            None => format!("wakes from its wait for {}", named(body.cond)),
            Some(why) => format!("ends its wait for {}: {why}", named(body.cond)),
        },
        Body::CondNotify(body) => {
            let (cond, all) = (named(body.cond), body.all == Some(true));
            match body.waiters {
                Some(0) => format!("notifies {cond}, which has no waiters"),
                Some(1) => format!("notifies the only waiter on {cond}"),
                Some(waiters) if all => format!("notifies all {waiters} waiters on {cond}"),
                Some(waiters) => format!("notifies one of {waiters} waiters on {cond}"),
                None if all => format!("notifies all waiters on {cond}"),
                None => format!("notifies one waiter on {cond}"),
            }
        }
        _ => return None,
    })
}

fn channel(event: Event<'_>) -> Option<String> {
    let named = |id| object::<ChannelId>(event, "channel", id);
    Some(match event.body() {
        Body::ChanNew(body) if !creates_channel(event) => format!("first uses {}", named(body.chan)),
        Body::ChanNew(body) => {
            let buffering = match body.capacity {
                None => String::new(),
                Some(0) => " (unbuffered)".into(),
                Some(buffering) => format!(" with capacity {buffering}"),
            };
            format!("creates {}{buffering}", named(body.chan))
        }
        Body::ChanSend(body) => format!("begins to send on {}", named(body.chan)),
        Body::ChanSent(body) => match trouble(body.outcome) {
            None => format!("sends on {}", named(body.chan)),
            Some(why) => format!("fails to send on {}: {why}", named(body.chan)),
        },
        Body::ChanRecv(body) => format!("begins to receive from {}", named(body.chan)),
        Body::ChanReceived(body) => match trouble(body.outcome) {
            None => format!("receives from {}", named(body.chan)),
            Some(why) => format!("receives nothing from {}: {why}", named(body.chan)),
        },
        Body::ChanClose(body) => format!("closes {}", named(body.chan)),
        _ => return None,
    })
}

fn group(event: Event<'_>) -> Option<String> {
    let named = |id| object::<GroupId>(event, "group", id);
    let now = |now: Option<i64>| now.map_or_else(String::new, |now| format!(", now {now}"));
    Some(match event.body() {
        Body::GroupNew(body) => format!("creates {}", named(body.group)),
        Body::GroupAdd(body) => format!("adds {} to {}{}", body.n.unwrap_or(1), named(body.group), now(body.now)),
        Body::GroupDone(body) => {
            format!("subtracts {} from {}{}", body.n.unwrap_or(1), named(body.group), now(body.now))
        }
        Body::GroupWait(body) => format!("waits for {}{}", named(body.group), now(body.now)),
        Body::GroupPass(body) => match trouble(body.outcome) {
            None => format!("finishes waiting for {}", named(body.group)),
            Some(why) => format!("ends its wait for {}: {why}", named(body.group)),
        },
        _ => return None,
    })
}

fn semaphore(event: Event<'_>) -> Option<String> {
    let named = |id| object::<SemaphoreId>(event, "semaphore", id);
    let permits = |n: Option<i64>| count(usize::try_from(n.unwrap_or(1)).unwrap_or(0), "permit");
    Some(match event.body() {
        Body::SemNew(body) => format!("creates {}", named(body.sem)),
        Body::SemWait(body) => format!("waits for {} of {}", permits(body.n), named(body.sem)),
        Body::SemAcquire(body) => match trouble(body.outcome) {
            None => format!("acquires {} of {}", permits(body.n), named(body.sem)),
            Some(why) => format!("fails to acquire {} of {}: {why}", permits(body.n), named(body.sem)),
        },
        Body::SemRelease(body) => format!("releases {} to {}", permits(body.n), named(body.sem)),
        _ => return None,
    })
}

fn variable(event: Event<'_>) -> Option<String> {
    let named = |id| thing(event, "variable", &event.trace().tables().variables, id);
    let value = |value: Option<ValueRef<'_>>| value.map_or_else(String::new, |value| format!(": {value}"));
    let once = |id| thing(event, "initialization", &event.trace().tables().onces, id);
    Some(match event.body() {
        Body::VarRead(body) => format!("reads {}{}", named(body.var), value(body.value)),
        Body::VarWrite(body) => format!("writes {}{}", named(body.var), value(body.value)),
        Body::OnceBegin(body) => format!("begins {}", once(body.once)),
        Body::OnceEnd(body) => match trouble(body.outcome) {
            None => format!("ends {}", once(body.once)),
            Some(why) => format!("aborts {}: {why}", once(body.once)),
        },
        Body::OncePass(body) => format!("finds {} done", once(body.once)),
        _ => return None,
    })
}

fn scheduling(event: Event<'_>) -> Option<String> {
    Some(match event.body() {
        Body::TaskPoll(_) => "is polled".into(),
        Body::TaskPend(_) => "returns Pending".into(),
        Body::TaskWake(body) => match body.by {
            Some(_) => format!("is woken by {}", named_task(event, body.by)),
            None => "is woken".into(),
        },
        Body::SpanEnter(_)
            if is_of_tester(event)
                && let Some(call) = event.field("call") =>
        {
            format!("the test calls {}", name(call))
        }
        Body::SpanExit(body) if is_of_tester(event) => {
            let result = event.field::<i64>("result").map(|result| format!(" {result}"));
            format!("{}() returns{}", name(body.name?), result.unwrap_or_default())
        }
        Body::SpanEnter(body) => format!("enters span {}", name(body.name?)),
        Body::SpanExit(body) => format!("leaves span {}", name(body.name?)),
        _ => return None,
    })
}

/// Whether a span is a step of a lab's tester, such as `one`.
fn is_of_tester(span: Event<'_>) -> bool {
    span.topic() == Some("tester")
}
