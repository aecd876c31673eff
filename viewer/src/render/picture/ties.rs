//! Chooses and positions the lines between tasks for spawns, joins, wakeups and handoffs in one frame. Those that
//! involve the selection are drawn, and the others only if there are few.

use std::collections::BTreeSet;

use peerscope_trace::model::{EventId, LineId};

use super::focus::MOST;
use super::{Emphasis, TieLine, View};
use crate::data::scene::Tie;

/// Up to this many lines are all shown, unless a finding is selected. With more, only those of the selection are.
const FEW: usize = 40;
/// The maximum number of lines that are shown for the selection.
const MOST_OWN: usize = 80;
/// Lines unrelated to the selection are omitted if they end within this many points of another line.
const NEAR: f32 = 8.0;
/// The maximum number of visible ties that are checked against the selection.
const MAX_EXAMINED: usize = 4_000;

/// Computes the lines for the ties with a visible end.
pub(super) fn place(view: &View<'_>, emphasis: Emphasis<'_>) -> Vec<TieLine> {
    let selected = emphasis.event.into_iter().chain(emphasis.witnesses.iter().copied());
    let selected: Vec<EventId> = selected.take(MOST).collect();
    // Match on both task and lane, because a task's events on a role lane are unrelated to its ties.
    let place = |event: EventId| Some((view.trace.event(event).line()?, view.scene.lane_of(view.trace, event)?));
    let places: BTreeSet<(LineId, usize)> = selected.iter().filter_map(|event| place(*event)).collect();
    // For the selected event, all ties of its task count. For witnesses, only the ties between them do.
    let own = emphasis.event.and_then(place);
    let is_own = |tie: &Tie| {
        let ends = [tie.from, tie.to].map(place);
        let is_of_event = own.is_some() && ends.contains(&own);
        is_of_event || ends.into_iter().all(|end| end.is_some_and(|end| places.contains(&end)))
    };
    let near = view.scene.ties.within(view.times, view.visible(), MAX_EXAMINED);
    let shown = match near {
        Some(near) if near.len() <= FEW && emphasis.witnesses.is_empty() => near,
        // Without a selection, there is no need to examine the ties.
        Some(_) if places.is_empty() => Vec::new(),
        Some(near) => near.into_iter().filter(is_own).take(MOST_OWN).collect(),
        None => selected.iter().flat_map(|event| view.scene.ties.of(*event)).take(MOST_OWN).collect(),
    };
    apart(shown.into_iter().filter_map(|tie| line(view, tie, is_own(&tie), emphasis.event)).collect())
}

/// Sorts `lines` from left to right, and removes the crowded ones that are unrelated to the selection.
fn apart(mut lines: Vec<TieLine>) -> Vec<TieLine> {
    lines.sort_by(|one, other| one.to.0.total_cmp(&other.to.0));
    let ends: Vec<f32> = lines.iter().map(|line| line.to.0).collect();
    let is_near = |one: usize, other: usize| ends.get(other).is_some_and(|end| (end - ends[one]).abs() < NEAR);
    let is_kept = |(place, line): &(usize, TieLine)| {
        line.is_own || !(is_near(*place, place + 1) || is_near(*place, place.wrapping_sub(1)))
    };
    lines.into_iter().enumerate().filter(is_kept).map(|(_, line)| line).collect()
}

/// The line for a tie between two shown lanes. A tie with one end outside the time range is drawn only if `selected` is
/// one of its ends.
fn line(view: &View<'_>, tie: Tie, is_own: bool, selected: Option<EventId>) -> Option<TieLine> {
    let ((top, bottom), (left, right)) = (view.strip(), view.viewport.scale.edges());
    let at = |event: EventId| {
        let x = view.viewport.scale.x(view.times.at(event));
        let lane = view.scene.lane_of(view.trace, event)?;
        // A collapsed group does not show which task is involved.
        (!view.layout.is_collapsed(lane)).then_some((x, view.middle_of(lane)?))
    };
    let (from, to) = (at(tie.from)?, at(tie.to)?);
    let is_selected = [tie.from, tie.to].into_iter().any(|end| Some(end) == selected);
    let is_in_time = |(x, _): (f32, f32)| (left..=right).contains(&x);
    let is_seen = if is_selected { is_in_time(from) || is_in_time(to) } else { is_in_time(from) && is_in_time(to) };
    let is_in_strip = from.1.max(to.1) >= top && from.1.min(to.1) <= bottom;
    // A line within one row would only cover that row's blocks.
    (is_seen && is_in_strip && from.1 != to.1).then_some(TieLine { tie, from, to, is_own })
}
