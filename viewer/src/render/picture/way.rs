//! Computes the screen positions of the causal chain that led to the selected event. The chain goes backwards from task
//! to task, along messages, lock handoffs and wakeups.

use peerscope_analyzer::model::EventId;

use super::View;
use crate::analysis::past::Past;

/// A way that is narrower than this, in points, would be a mere clot.
const NARROW: f32 = 16.0;

/// An event on the causal chain.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stop {
    /// Which.
    pub event: EventId,
    /// Where it stands, in points; what is above or below the strip, at its edge.
    pub at: (f32, f32),
    /// Whether it followed an event of another task: the next stop.
    pub is_told: bool,
}

/// The events on the way, from the selected one back, as far as it can be seen.
pub(super) fn way(view: &View<'_>, past: &Past) -> Vec<Stop> {
    let (left, right) = view.viewport.scale.edges();
    let mut stops: Vec<Stop> = Vec::new();
    for (event, is_told) in events(past) {
        if stops.last().is_some_and(|last| last.at.0 < left) {
            break;
        }
        match place(view, event) {
            Some(at) => stops.push(Stop { event, at, is_told }),
            // Its lane is hidden: the way leads through all the same.
            None => stops.last_mut().into_iter().for_each(|last| last.is_told = true),
        }
    }
    let places = || stops.iter().map(|stop| stop.at.0);
    let (first, last) = (places().fold(f32::MAX, f32::min), places().fold(f32::MIN, f32::max));
    let is_seen = last - first >= NARROW && first <= right && last >= left;
    if is_seen { stops } else { Vec::new() }
}

/// Each event of the way once, and whether it followed one of another task.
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
