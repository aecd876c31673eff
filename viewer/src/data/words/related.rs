//! Finds the events that are related to a given event, such as the release that matches a lock acquisition, or the
//! other steps of an RPC. The details panel lists them.

use peerscope_detect::facts::{Facts, Hold};
use peerscope_trace::model::{Event, EventId};
use peerscope_trace::vocabulary::{Body, Kind};

use super::duration;
use super::event_text;
use super::messages::{rpc_of_event, rpc_steps};
use super::names::{self, author};
use super::tooltips::{hold_ended_by, role_begun_by, wait_ended_by};
use crate::data::scene::Tie;
use crate::time::axis::Times;

/// The maximum number of holds that are listed for one lock or task.
const MAX_HOLDERS: usize = 4;
/// The maximum number of receives that are listed for one broadcast.
const MAX_ARRIVALS: usize = 8;
/// How many holds are searched for a lock's next holder, and how many roles for a peer's previous role.
const MAX_SEARCHED: usize = 2_000;

/// Returns the events related to `event`, each with a label for the relation, such as "its release". The list has no
/// duplicates and excludes `event` itself.
pub fn related(facts: &Facts<'_>, event: EventId) -> Vec<(String, EventId)> {
    let trace = facts.trace();
    let mut found: Vec<(String, EventId)> = Vec::new();
    locks(facts, event, &mut found);
    waits(facts, event, &mut found);
    if let Some(rpc) = rpc_of_event(facts, event) {
        found.extend(rpc_steps(facts, rpc).into_iter().map(|(what, step)| (format!("its RPC: {what}"), step)));
    }
    found.extend(facts.transfers().received_at(event).map(|transfer| ("its send".to_owned(), transfer.send)));
    let arrivals = facts.transfers().sent_at(event).take(MAX_ARRIVALS);
    found.extend(arrivals.map(|transfer| ("its arrival".to_owned(), transfer.receive)));
    tasks(trace.event(event), &mut found);
    roles(facts, event, &mut found);
    if let Some(task) = trace.event(event).task() {
        for hold in facts.holds().held_by_task_at(task, event).take(MAX_HOLDERS) {
            found.push((format!("{}, held here", names::lock(facts, hold.lock)), hold.acquire));
        }
    }
    let whose = if trace.event(event).task().is_some() { "task" } else { "peer" };
    found.extend(trace.previous_in_line(event).map(|before| (format!("previous, same {whose}"), before)));
    found.extend(trace.next_in_line(event).map(|next| (format!("next, same {whose}"), next)));
    let mut seen = vec![event];
    found.retain(|(_, other)| {
        let new = !seen.contains(other);
        seen.push(*other);
        new
    });
    found
}

/// The tooltip of a tie: its cause, its effect, and the delay between them.
pub fn tie_tooltip(facts: &Facts<'_>, times: Times<'_>, tie: Tie) -> Vec<String> {
    let describe = |event: EventId| format!("{} {}", author(facts.trace(), event), event_text(facts, event));
    let after = duration(times.at(tie.to).saturating_sub(times.at(tie.from)).max(0));
    vec![describe(tie.from), format!("{after} later, {}", describe(tie.to))]
}

fn locks(facts: &Facts<'_>, event: EventId, found: &mut Vec<(String, EventId)>) {
    let mut put = |what: &str, event: Option<EventId>| found.extend(event.map(|event| (what.to_owned(), event)));
    if let Some(hold) = facts.holds().began_at(event) {
        put("its wait", hold.wait);
        if hold.wait.is_some() {
            let before = facts.holds().of_lock_until(hold.lock, hold.acquire).nth(1);
            put("the previous holder", before.map(|hold| hold.acquire));
            put("the previous release", before.and_then(|hold| hold.release));
        }
        let is_grant = |end: EventId| facts.trace().event(end).kind() == Some(Kind::LockAcquire);
        let overtaken = hold.release.is_some_and(is_grant);
        put(if overtaken { "the next acquire, which implies its release" } else { "its release" }, hold.release);
    }
    if let Some(hold) = hold_ended_by(facts, event) {
        put("its acquire", Some(hold.acquire));
        put("the next holder", next_hold(facts, &hold, event));
    }
}

/// The acquire of the lock's next hold after `release`, if it is among the next [`MAX_SEARCHED`] holds.
fn next_hold(facts: &Facts<'_>, hold: &Hold, release: EventId) -> Option<EventId> {
    let next = facts.holds().after(release).take(MAX_SEARCHED).find(|other| other.lock == hold.lock);
    next.map(|next| next.acquire)
}

fn waits(facts: &Facts<'_>, event: EventId, found: &mut Vec<(String, EventId)>) {
    let mut put = |what: &str, event: Option<EventId>| found.extend(event.map(|event| (what.to_owned(), event)));
    if let Some(wait) = facts.waits().began_at(event) {
        for holder in facts.holders(&wait).all.iter().take(MAX_HOLDERS) {
            put("the hold that it waits for", Some(holder.hold.acquire));
            put("the end of that hold", holder.hold.release);
        }
        put("the end of the wait", wait.end);
    }
    if let Some(wait) = wait_ended_by(facts, event) {
        put("the wait that this ends", Some(wait.begin));
    }
}

fn tasks(event: Event<'_>, found: &mut Vec<(String, EventId)>) {
    let trace = event.trace();
    let mut put = |what: &str, event: Option<EventId>| found.extend(event.map(|event| (what.to_owned(), event)));
    let child = match event.body() {
        Body::TaskSpawn(body) => body.child,
        Body::TaskJoin(body) => body.child,
        Body::TaskJoined(body) => body.child,
        _ => None,
    };
    if let Some(child) = child.and_then(|child| trace.task_of(event, child)) {
        let child = trace.lifetime(child);
        put("the task's spawn", child.spawn);
        put("the task's start", child.begin);
        put("the task's end", child.end);
    }
    if let (Some(Kind::TaskBegin | Kind::TaskEnd), Some(task)) = (event.kind(), event.task()) {
        let task = trace.lifetime(task);
        put("its spawn", task.spawn);
        put("its start", task.begin);
        put("its end", task.end);
    }
}

fn roles(facts: &Facts<'_>, event: EventId, found: &mut Vec<(String, EventId)>) {
    if let Some((_, Some(end))) = role_begun_by(facts, event) {
        found.push(("the end of this role".into(), end));
    }
    let Some(peer) = facts.trace().event(event).peer() else { return };
    let roles = facts.roles().all();
    let before = roles.partition_point(|role| role.begin < event);
    let last = roles[..before].iter().rev().take(MAX_SEARCHED).find(|role| role.peer == peer);
    if let Some(role) = last.filter(|role| role.end == Some(event)) {
        found.push(("the role that this ends".into(), role.begin));
    }
}
