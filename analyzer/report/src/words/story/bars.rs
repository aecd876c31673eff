//! Computes the bars of a story, from the state of each lane before and after each step.

use std::ops::Range;

use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::{Kind, OpCall};
use peerscope_trace::model::{Event, EventId, LockId, PeerId, TaskId};

use super::lanes::{Lanes, Owner};
use super::{Bar, BarKind, Step, StepKind, Stories, links, text};
use crate::words::{names, operations};

/// How many of a task's locks fit beside its line.
const MAX_HOLDS: usize = 3;
const ROLES: [&str; 5] = ["leader", "candidate", "precandidate", "follower", "learner"];
const NEVER: EventId = EventId(u32::MAX);

type State = (BarKind, String);

pub(super) fn of(stories: &Stories<'_, '_>, lanes: &Lanes, steps: &[Step]) -> Vec<Bar> {
    let trace = stories.facts.trace();
    // For each half of a row, the latest event that has happened.
    let moments = Vec::from_iter(steps.iter().filter(|step| step.kind != StepKind::Passing).flat_map(|step| {
        let before = step.event.0.checked_sub(1).map(EventId);
        [before, if step.actor.is_none() { Some(step.event) } else { before }]
    }));
    let mut bars: Vec<Bar> = Vec::new();
    let mut locks = Vec::new();
    // Beside peers, a task is one of the test, whose locks and sleeps explain nothing.
    let has_peers = lanes.has_peers();
    for (lane, owner) in lanes.all.iter().enumerate() {
        let own = steps.iter().filter(|step| step.lane == lane && step.actor.is_none());
        let mut spans = Vec::from_iter(own.filter_map(|step| span(trace.event(step.event))));
        spans.dedup();
        for (half, at) in moments.iter().enumerate().filter_map(|(half, at)| Some((half, (*at)?))) {
            let step = &steps[half / 2];
            let mut states = match *owner {
                Owner::Peer(peer) => of_peer(stories, peer, at),
                Owner::Task(task) if !has_peers => of_task(stories.facts, task, at, &mut locks),
                Owner::Task(_) | Owner::Client(_) | Owner::Other => Vec::new(),
            };
            // An operation without an event also shows that the pause of its task is over.
            if step.actor.is_some() && step.lane == lane && half % 2 == 1 {
                let is_own = |span: &Range<EventId>| span.contains(&at) && trace.event(span.start).task() == step.actor;
                spans.retain(|(span, (kind, _))| *kind != BarKind::Pause || !is_own(span));
            }
            states.extend(spans.iter().filter(|(span, _)| span.contains(&at)).map(|(_, state)| state.clone()));
            for (kind, label) in states {
                let continues = |it: &&mut Bar| it.lane == lane && it.halves.end >= half && it.kind == kind;
                match bars.iter_mut().filter(continues).find(|bar| bar.label == label) {
                    Some(bar) => bar.halves.end = half + 1,
                    None => bars.push(Bar { lane, halves: half..half + 1, kind, label }),
                }
            }
        }
    }
    // Outages are the background of the other bars.
    bars.sort_by_key(|bar| !matches!(bar.kind, BarKind::CutOff | BarKind::Stopped));
    bars
}

/// Returns the pause or the client's operation that `event` begins or ends.
fn span(event: Event<'_>) -> Option<(Range<EventId>, State)> {
    if text::holds_task(event) {
        return Some((
            event.id()..links::resumption(event).map_or(NEVER, Event::id),
            (BarKind::Pause, text::hold(event)),
        ));
    }
    names::client_of(event)?;
    let other = links::other_end(event).map(|id| event.trace().event(id));
    let (call, end) = if event.kind() == Some(Kind::OpCall) { (event, other) } else { (other?, Some(event)) };
    let mut label = names::safe(&operations::asked(&call.typed::<OpCall<'_>>()?), 28);
    let result = end.and_then(|end| match end.field("outcome") {
        None | Some("ok") => end.record().field("result").map(|it| it.to_string()).filter(|it| it != "null"),
        Some(outcome) => Some(outcome.to_owned()),
    });
    label.extend(result.map(|result| format!(": {}", names::safe(&result, 20))));
    Some((call.id()..end.map_or(NEVER, Event::id), (BarKind::Operation, label)))
}

fn of_peer(stories: &Stories<'_, '_>, peer: PeerId, at: EventId) -> Vec<State> {
    let band = stories.bands.at(peer, at);
    let outage = |fault: &str| (if fault == "stopped" { BarKind::Stopped } else { BarKind::CutOff }, fault.into());
    let mut states = Vec::from_iter(band.fault.map(outage));
    let words = Vec::from_iter(band.role.map(names::name).into_iter().chain(band.term.map(|term| format!("t{term}"))));
    if !words.is_empty() {
        let role = ROLES.into_iter().find(|role| Some(*role) == band.role);
        states.push((BarKind::Role(role, band.term), words.join(" ")));
    }
    states
}

/// `locks` has those of the story so far.
fn of_task(facts: &Facts<'_>, task: TaskId, at: EventId, locks: &mut Vec<LockId>) -> Vec<State> {
    let mut states = Vec::new();
    let holds = Vec::from_iter(facts.holds().held_by_task_at(task, at).take(MAX_HOLDS));
    for (depth, hold) in holds.iter().rev().enumerate() {
        if !locks.contains(&hold.lock) {
            locks.push(hold.lock);
        }
        let lock = locks.iter().take_while(|lock| **lock != hold.lock).count();
        states.push((BarKind::Hold { lock, depth }, format!("holds {}", names::lock(facts, hold.lock))));
    }
    let last = facts.trace().task_events(task).before(EventId(at.0 + 1));
    // A wait on a condition variable is followed by the release of its lock.
    let mut waits = last.iter().rev().take(2).filter_map(|event| facts.waits().began_at(event));
    if let Some(wait) = waits.find(|wait| wait.covers(at) && facts.waits().is_certain(wait)) {
        let sleeps = facts.trace().event(wait.begin).kind() == Some(Kind::Sleep);
        states.push((BarKind::Wait, if sleeps { "sleeps" } else { "waits" }.into()));
    }
    states
}
