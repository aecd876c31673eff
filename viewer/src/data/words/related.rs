//! Finds the events that are related to a given event and that its answer does not name, such as the spawn of a task.

use peerscope_detect::facts::Facts;
use peerscope_trace::model::{Event, EventId};
use peerscope_trace::vocabulary::{Body, Kind};

use super::duration;
use super::event_text;
use super::names::{self, author};
use crate::data::scene::Tie;
use crate::time::axis::Times;

/// The maximum number of holds that are listed for one task.
const MAX_HOLDERS: usize = 4;
/// The maximum number of receives that are listed for one broadcast.
const MAX_ARRIVALS: usize = 8;

/// Returns the events related to `event`, each with a label for the relation, such as "its spawn". The list has no
/// duplicates and excludes `event` itself.
pub fn related(facts: &Facts<'_>, event: EventId) -> Vec<(String, EventId)> {
    let trace = facts.trace();
    let mut found: Vec<(String, EventId)> = Vec::new();
    found.extend(facts.transfers().received_at(event).map(|transfer| ("its send".to_owned(), transfer.send)));
    let arrivals = facts.transfers().sent_at(event).take(MAX_ARRIVALS);
    found.extend(arrivals.map(|transfer| ("its arrival".to_owned(), transfer.receive)));
    tasks(trace.event(event), &mut found);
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
