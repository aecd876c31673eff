//! Chooses and positions the lines between tasks for spawns, joins, wakeups and handoffs in one frame. Those that
//! involve the selection are drawn, and the others only if there are few.

use std::collections::BTreeSet;

use peerscope_analyzer::model::{EventId, LineId};

use super::focus::MOST;
use super::{Emphasis, TieLine, View};
use crate::data::scene::Tie;

/// So many are shown, whomever they concern, unless a finding is selected; of more only those of what is selected.
const FEW: usize = 40;
/// So many of those at most.
const MOST_OWN: usize = 80;
/// Lines that end nearer to each other than this, in points, are not told apart: those that concern nothing selected are left out.
const NEAR: f32 = 8.0;
/// Of so many it is looked up whether they concern a task that a selected event is of.
const LOOKED_AT: usize = 4_000;

/// The ties of which an end is visible.
pub(super) fn place(view: &View<'_>, emphasis: Emphasis<'_>) -> Vec<TieLine> {
    if emphasis.hides_ties {
        return Vec::new();
    }
    let selected = emphasis.event.into_iter().chain(emphasis.witnesses.iter().copied());
    let selected: Vec<EventId> = selected.take(MOST).collect();
    // A task may do things that stand on the lane of a peer's role: with those its ties have nothing to do.
    let place = |event: EventId| Some((view.trace.event(event).line()?, view.scene.lane_of(view.trace, event)?));
    let places: BTreeSet<(LineId, usize)> = selected.iter().filter_map(|event| place(*event)).collect();
    // What a witness did besides has nothing to do with the finding; of a selected event one wants to know all.
    let own = emphasis.event.and_then(place);
    let is_own = |tie: &Tie| {
        let ends = [tie.from, tie.to].map(place);
        let is_of_event = own.is_some() && ends.contains(&own);
        is_of_event || ends.into_iter().all(|end| end.is_some_and(|end| places.contains(&end)))
    };
    let near = view.scene.ties.within(view.times, view.visible(), LOOKED_AT);
    let shown = match near {
        Some(near) if near.len() <= FEW && emphasis.witnesses.is_empty() => near,
        // Where nothing is selected, none of thousands need be looked at.
        Some(_) if places.is_empty() => Vec::new(),
        Some(near) => near.into_iter().filter(is_own).take(MOST_OWN).collect(),
        None => selected.iter().flat_map(|event| view.scene.ties.of(*event)).take(MOST_OWN).collect(),
    };
    apart(shown.into_iter().filter_map(|tie| line(view, tie, is_own(&tie), emphasis.event)).collect())
}

/// The `lines` from left to right, without those that would only be a clump.
fn apart(mut lines: Vec<TieLine>) -> Vec<TieLine> {
    lines.sort_by(|one, other| one.to.0.total_cmp(&other.to.0));
    let ends: Vec<f32> = lines.iter().map(|line| line.to.0).collect();
    let is_near = |one: usize, other: usize| ends.get(other).is_some_and(|end| (end - ends[one]).abs() < NEAR);
    let is_told = |(place, line): &(usize, TieLine)| {
        line.is_own || !(is_near(*place, place + 1) || is_near(*place, place.wrapping_sub(1)))
    };
    lines.into_iter().enumerate().filter(is_told).map(|(_, line)| line).collect()
}

/// The line of a tie between two lanes that are seen. One that leads out of the view would say little, unless `selected` is an end.
fn line(view: &View<'_>, tie: Tie, is_own: bool, selected: Option<EventId>) -> Option<TieLine> {
    let ((top, bottom), (left, right)) = (view.strip(), view.viewport.scale.edges());
    let at = |event: EventId| {
        let x = view.viewport.scale.x(view.times.at(event));
        let lane = view.scene.lane_of(view.trace, event)?;
        // Of a folded peer nobody sees which task it was.
        (!view.layout.is_collapsed(lane)).then_some((x, view.middle_of(lane)?))
    };
    let (from, to) = (at(tie.from)?, at(tie.to)?);
    let is_selected = [tie.from, tie.to].into_iter().any(|end| Some(end) == selected);
    let is_in_time = |(x, _): (f32, f32)| (left..=right).contains(&x);
    let is_seen = if is_selected { is_in_time(from) || is_in_time(to) } else { is_in_time(from) && is_in_time(to) };
    let is_in_strip = from.1.max(to.1) >= top && from.1.min(to.1) <= bottom;
    // On one row it would only cover what happens there.
    (is_seen && is_in_strip && from.1 != to.1).then_some(TieLine { tie, from, to, is_own })
}
