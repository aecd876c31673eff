//! Chooses the messages that one frame of the timeline draws as arrows, and computes their screen positions.
//!
//! The messages of the selection always get one, and the others once few are in view. An arrow is one message, and each
//! of its ends lies at the time of its event. One that never arrived has only one time, and so is vertical.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use peerscope_trace::model::{EventId, PeerId};

use super::{Emphasis, View};
use crate::data::fold::Grain;
use crate::data::scene::{Leg, Route};

/// All messages in view get an arrow if there are at least this many points of width for each.
const ROOM: f32 = 18.0;
/// How many messages are examined for each that may get an arrow. The others are hidden or filtered out.
const EXAMINED: usize = 16;
/// The distance between the end of a message that never arrived and the row of the callee, in points.
const SHORT_OF: f32 = 9.0;
/// The length of a stub, in points.
const STUB: f32 = 16.0;

/// Why a message is drawn. The first reason that applies counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// A witness of the selected finding sent or received it.
    Witness,
    /// It belongs to the selected event.
    Selected,
    /// A witness of the finding's first effect sent or received it.
    Effect,
    /// Few messages are in view.
    InView,
}

/// A message, with its screen position.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Arrow {
    /// Its route in [`crate::data::scene::Scene::routes`], and its index among the route's legs.
    pub id: (usize, usize),
    /// The message.
    pub leg: Leg,
    /// Why it is drawn.
    pub reason: Reason,
    /// Where it was sent.
    pub from: (f32, f32),
    /// Where it arrived. If it never did, a point on the way to the recipient.
    pub to: (f32, f32),
    /// The end that is on a hidden lane, if any. Only a stub at the other end is then drawn.
    pub cut: Option<Cut>,
}

/// The end of a message that is on a hidden lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The event at the hidden end.
    pub event: EventId,
    /// Whether the hidden end is the sender's rather than the receiver's.
    pub is_sender: bool,
}

/// The messages of the last frame's selection. Finding them takes a search in every route.
#[derive(Clone, Debug, Default)]
pub(super) struct Chosen {
    events: Vec<(Reason, EventId)>,
    legs: BTreeMap<(usize, usize), Reason>,
}

impl Chosen {
    fn update(&mut self, view: &View<'_>, emphasis: Emphasis<'_>) {
        let lists = [
            (Reason::Witness, emphasis.witnesses),
            (Reason::Selected, emphasis.exchange),
            (Reason::Effect, emphasis.effects),
        ];
        let events = lists.into_iter().flat_map(|(reason, events)| events.iter().map(move |event| (reason, *event)));
        if events.clone().eq(self.events.iter().copied()) {
            return;
        }
        *self = Chosen { events: events.collect(), legs: BTreeMap::new() };
        for (reason, event) in &self.events {
            if !view.trace.event(*event).kind().is_some_and(|kind| matches!(kind.topic(), "rpc" | "msg" | "chan")) {
                continue;
            }
            for (number, route) in view.scene.routes.iter().enumerate() {
                for index in route.legs.sent_by(*event).chain(route.legs.received_by(*event)) {
                    self.legs.entry((number, index)).or_insert(*reason);
                }
            }
        }
    }
}

/// Computes the arrows that are at least partly visible, with those of the selection first.
pub(super) fn place(view: &View<'_>, emphasis: Emphasis<'_>, chosen: &mut Chosen) -> Vec<Arrow> {
    chosen.update(view, emphasis);
    let mut arrows = Vec::from_iter(chosen.legs.iter().filter_map(|(id, reason)| arrow(view, *id, *reason)));
    if !emphasis.is_election || arrows.iter().all(|arrow| arrow.reason != Reason::Selected) {
        let others = few_in_view(view).into_iter().flatten();
        arrows.extend(others.filter(|arrow| !chosen.legs.contains_key(&arrow.id)));
    }
    arrows
}

/// The arrows of the messages with an end in view, or `None` if they are too many.
fn few_in_view(view: &View<'_>) -> Option<Vec<Arrow>> {
    let most = (view.viewport.scale.width / ROOM) as usize;
    let mut arrows = Vec::new();
    let mut examined = 0;
    for (number, route) in view.scene.routes.iter().enumerate() {
        let times = |index| route.legs.times(view.times, index);
        let walk = route.fold.try_pieces(view.visible(), Grain::new(1), times, |piece| {
            for index in piece.first as usize..(piece.first + piece.count) as usize {
                let (sent, arrived) = times(index);
                let has_end_in_view = view.visible().contains(sent) || view.visible().contains(arrived);
                if has_end_in_view && route.legs.get(index).is_some_and(|leg| view.scene.keeps_leg(leg)) {
                    arrows.extend(arrow(view, (number, index), Reason::InView));
                }
                examined += 1;
                if arrows.len() > most || examined > EXAMINED * most {
                    return ControlFlow::Break(());
                }
            }
            ControlFlow::Continue(())
        });
        walk.continue_value()?;
    }
    Some(arrows)
}

fn arrow(view: &View<'_>, id: (usize, usize), reason: Reason) -> Option<Arrow> {
    let route = &view.scene.routes[id.0];
    let leg = route.legs.get(id.1)?;
    let (sent, arrived) = route.legs.times(view.times, id.1);
    if arrived < view.visible().begin || sent >= view.visible().end {
        return None;
    }
    let [sent, arrived] = [sent, arrived].map(|at| view.viewport.scale.x(at));
    let sender = view.scene.lane_of(view.trace, leg.from)?;
    let (from, to, cut) = match leg.to {
        None => {
            let (from, to) = undelivered(view, route, leg, sender)?;
            ((sent, from), (sent, to), None)
        }
        Some(receipt) => {
            let receiver = view.scene.lane_of(view.trace, receipt)?;
            let here = height_of(view, sender)?;
            let there = height_of(view, receiver)?;
            match (view.anchor_of(sender, there), view.anchor_of(receiver, here)) {
                (Some(from), Some(to)) => ((sent, from), (arrived, to), None),
                (Some(from), None) => {
                    ((sent, from), (sent, towards(from, there, STUB)), Some(Cut { event: receipt, is_sender: false }))
                }
                (None, Some(to)) => {
                    ((arrived, towards(to, here, STUB)), (arrived, to), Some(Cut { event: leg.from, is_sender: true }))
                }
                (None, None) => return None,
            }
        }
    };
    let ((top, bottom), (left, right)) = (view.strip(), view.viewport.scale.edges());
    let crosses_rows = from.1.max(to.1) >= top && from.1.min(to.1) <= bottom;
    let crosses_times = to.0 >= left && from.0 <= right;
    let [from, to] = [from, to].map(|(x, y)| (x, y.clamp(top, bottom)));
    (crosses_rows && crosses_times).then_some(Arrow { id, leg, reason, from, to, cut })
}

/// The y coordinates of the ends of a message that never arrived. It ends next to the callee, which tells the calls of
/// one caller apart.
fn undelivered(view: &View<'_>, route: &Route, leg: Leg, sender: usize) -> Option<(f32, f32)> {
    let here = view.middle_of(sender)?;
    let receiver = first_lane(view, route.to).filter(|_| route.to != route.from);
    let there = receiver.and_then(|lane| height_of(view, lane)).unwrap_or(here + STUB);
    let from = view.anchor_of(sender, there)?;
    let to = match receiver.and_then(|lane| view.anchor_of(lane, here)) {
        _ if leg.is_reply => towards(from, there, SHORT_OF),
        Some(edge) => towards(edge, here, SHORT_OF),
        None => towards(from, there, STUB),
    };
    Some((from, to))
}

fn first_lane(view: &View<'_>, peer: Option<PeerId>) -> Option<usize> {
    let of_group = || Some(view.scene.groups.iter().find(|group| group.peer == peer)?.lanes.start);
    view.scene.lane_of_role(peer?).or_else(of_group)
}

/// The y coordinate of a lane, or of the place where it would be.
fn height_of(view: &View<'_>, lane: usize) -> Option<f32> {
    view.middle_of(lane).or_else(|| view.gap_of(lane))
}

fn towards(start: f32, goal: f32, length: f32) -> f32 {
    if goal < start { start - length } else { start + length }
}
