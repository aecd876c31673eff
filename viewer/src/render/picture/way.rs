//! Computes the screen positions of the causal chain that led to the selected event. The chain goes backwards from task
//! to task, along messages, lock handoffs and wakeups.

use peerscope_trace::model::EventId;

use super::View;
use crate::analysis::past::Past;

/// A chain narrower than this many points is not drawn, because it would be illegible.
const NARROW: f32 = 16.0;

/// An event on the causal chain.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stop {
    /// The event.
    pub event: EventId,
    /// Its position, in points, clamped vertically to the strip.
    pub at: (f32, f32),
    /// Whether the step to the next, earlier stop leads to another task.
    pub is_told: bool,
}

/// The events of the causal chain, from the selected one back to the left edge of the view.
pub(super) fn way(view: &View<'_>, past: &Past) -> Vec<Stop> {
    let (left, right) = view.viewport.scale.edges();
    let mut stops: Vec<Stop> = Vec::new();
    for (event, is_told) in events(past) {
        if stops.last().is_some_and(|last| last.at.0 < left) {
            break;
        }
        match place(view, event) {
            Some(at) => stops.push(Stop { event, at, is_told }),
            // The event's lane is hidden, so the chain skips it.
            None => stops.last_mut().into_iter().for_each(|last| last.is_told = true),
        }
    }
    let places = || stops.iter().map(|stop| stop.at.0);
    let (first, last) = (places().fold(f32::MAX, f32::min), places().fold(f32::MIN, f32::max));
    let is_seen = last - first >= NARROW && first <= right && last >= left;
    if is_seen { stops } else { Vec::new() }
}

/// Lists each event of the chain once, with whether it depends on an event of another task.
fn events(past: &Past) -> Vec<(EventId, bool)> {
    let mut events = vec![(past.of(), false)];
    for step in past.way() {
        match events.last_mut() {
            Some((last, is_told)) if *last == step.taker => *is_told = true,
            _ => events.push((step.taker, true)),
        }
        events.push((step.giver, false));
    }
    events
}

fn place(view: &View<'_>, event: EventId) -> Option<(f32, f32)> {
    let (top, bottom) = view.strip();
    let y = view.middle_of(view.scene.lane_of(view.trace, event)?)?;
    Some((view.viewport.scale.x(view.times.at(event)), y.clamp(top, bottom)))
}
