//! Computes the screen positions of the message arrows in one frame of the timeline. Messages that are too close
//! together are merged, and those that never arrived or end on a hidden lane become short stubs.

use peerscope_trace::model::{Dense, EventId, PeerId};

use super::kept::Folded;
use super::share::Source;
use super::{Arrow, Cut, MOST_ARROWS, View};
use crate::data::fold::{Grain, Piece};
use crate::data::scene::{Fate, Route};

/// Legs that are shorter than this many points, and start that close together, are merged.
const SMALLEST: f32 = 4.0;
/// The horizontal and vertical length of the stub for a message that never arrived, in points.
const STUB: (f32, f32) = (14.0, 20.0);
/// The horizontal and vertical length of the stub for a message with one end on a hidden lane.
const CUT: (f32, f32) = (9.0, 14.0);

/// A piece with the data of its arrow that does not depend on the view, and so can be cached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Resolved {
    piece: Piece,
    /// The send event and, if it arrived, the receive event, each with its index in
    /// [`crate::data::scene::Scene::lanes`].
    from: (EventId, usize),
    to: Option<(EventId, usize)>,
    fate: Fate,
    is_reply: bool,
}

/// Computes the arrows of the messages that are at least partly visible.
pub(super) fn place(view: &View<'_>, kept: &mut Folded<Resolved>) -> Vec<Arrow> {
    let routes: Vec<(usize, &Route)> =
        view.routes.iter().copied().filter(|(_, route)| may_be_seen(view, route)).collect();
    let grain = Grain::steady(view.viewport.scale.ns(SMALLEST));
    let resolve = |index: usize, piece| resolved(view, routes[index].1, piece);
    let sources = sources(view, &routes);
    let mut arrows = Vec::new();
    for (&(number, route), pieces) in
        routes.iter().zip(kept.of(&sources, (view.visible(), grain, MOST_ARROWS), resolve))
    {
        let seen = pieces.iter().filter(|resolved| resolved.piece.touches(view.visible()));
        arrows.extend(seen.filter_map(|resolved| arrow(view, number, route, *resolved)));
    }
    arrows
}

/// Wraps each route as a source for the level-of-detail cache.
pub(super) fn sources<'a>(view: &View<'a>, routes: &[(usize, &'a Route)]) -> Vec<Source<'a>> {
    let times = view.times;
    let source = |&(number, route): &(usize, &'a Route)| Source {
        id: (number as u32, 0),
        fold: &route.fold,
        times: Box::new(move |index| route.legs.times(times, index)),
    };
    routes.iter().map(source).collect()
}

/// The vertical position of a peer.
#[derive(Clone, Copy, Debug)]
pub(super) enum Whereabouts {
    /// The peer is unknown, or has no lanes.
    Unknown,
    /// All its lanes are hidden. It would be at this screen y coordinate.
    Hidden(f32),
    /// Upper and lower edge of its first row, and the lower edge of its last, on the screen.
    Rows((f32, f32), f32),
}

/// Computes each peer's position once per frame, because every pair of peers may have a route and a peer may have
/// thousands of lanes.
pub(super) fn peers(view: &View<'_>) -> Vec<Whereabouts> {
    let mut peers = vec![Whereabouts::Unknown; view.trace.peers().len()];
    for (place, group) in view.scene.groups.iter().enumerate().filter(|(_, group)| !group.lanes.is_empty()) {
        // Skip the groups without a peer. Their rows do not represent an unknown peer.
        let Some(peer) = group.peer.and_then(|peer| peers.get_mut(peer.index())) else { continue };
        *peer = match view.layout.rows_of_group(place, &group.lanes) {
            Some((first, last)) => {
                let (top, bottom) = (view.on_screen(first.top), last.top + f64::from(last.height));
                Whereabouts::Rows((top, top + first.height), view.on_screen(bottom))
            }
            None => view.gap_of(group.lanes.start).map_or(Whereabouts::Unknown, Whereabouts::Hidden),
        };
    }
    peers
}

pub(super) fn whereabouts(view: &View<'_>, peer: Option<PeerId>) -> Whereabouts {
    peer.and_then(|peer| view.peers.get(peer.index()).copied()).unwrap_or(Whereabouts::Unknown)
}

/// Whether an arrow or stub of the route can be in the strip. This is assumed if either peer is unknown.
pub(super) fn may_be_seen(view: &View<'_>, route: &Route) -> bool {
    use Whereabouts::{Hidden, Rows, Unknown};
    if route.from.or(route.to).is_some_and(|peer| view.layout.excludes(view.trace.peers().scope(peer).test)) {
        return false;
    }
    let (top, bottom) = view.strip();
    match (whereabouts(view, route.from), whereabouts(view, route.to)) {
        (Unknown, _) | (_, Unknown) => true,
        (Hidden(_), Hidden(_)) => false,
        (Hidden(_), Rows((first, _), last)) | (Rows((first, _), last), Hidden(_)) => last >= top && first <= bottom,
        (Rows((from, _), from_end), Rows((to, _), to_end)) => {
            !((from_end < top && to_end < top) || (from > bottom && to > bottom))
        }
    }
}

fn resolved(view: &View<'_>, route: &Route, piece: Piece) -> Option<Resolved> {
    let (first, longest) = (route.legs.get(piece.first as usize)?, route.legs.get(piece.longest as usize)?);
    // Merged legs are drawn as the first one, or as the longest if the first never arrived.
    let leg = if first.to.is_some() { first } else { longest };
    let end = |event: EventId| Some((event, view.scene.lane_of(view.trace, event)?));
    let to = match leg.to {
        Some(to) => Some(end(to)?),
        None => None,
    };
    let fate = [first.fate, longest.fate].into_iter().max().unwrap_or(first.fate).max(Fate::of_grade(piece.grade));
    Some(Resolved { piece, from: end(leg.from)?, to, fate, is_reply: longest.is_reply })
}

fn arrow(view: &View<'_>, number: usize, route: &Route, resolved: Resolved) -> Option<Arrow> {
    let Resolved { piece, fate, is_reply, .. } = resolved;
    let (top, bottom) = view.strip();
    let scale = view.viewport.scale;
    let is_out = |y: f32| if y < top { -1 } else { i32::from(y > bottom) };
    // The y coordinate of a lane, or of the place where it would be.
    let place = |lane: usize| view.middle_of(lane).or_else(|| view.gap_of(lane));
    let sender = place(resolved.from.1)?;
    let receiver = match resolved.to {
        Some((_, lane)) => place(lane)?,
        None => stub(view, route, (0.0, sender)).1,
    };
    let from = view.anchor_of(resolved.from.1, receiver);
    let to = resolved.to.map(|(_, lane)| view.anchor_of(lane, sender));
    let (begin, end, cut) = match (from, to) {
        (Some(from), Some(Some(to))) if is_out(from) == 0 || is_out(from) != is_out(to) => {
            ((scale.x(piece.begin), from.clamp(top, bottom)), (scale.x(piece.end), to.clamp(top, bottom)), None)
        }
        (Some(from), None) if is_out(from) == 0 => {
            let begin = (scale.x(piece.begin), from);
            (begin, stub(view, route, begin), None)
        }
        (Some(from), Some(None)) if is_out(from) == 0 => {
            let begin = (scale.x(piece.begin), from);
            let (event, lane) = resolved.to?;
            (begin, aside(view, (begin, resolved.from.1), lane, 1.0)?, Some(Cut { event, is_sender: false }))
        }
        (None, Some(Some(to))) if is_out(to) == 0 => {
            let end = (scale.x(piece.end), to);
            let (event, lane) = resolved.from;
            (aside(view, (end, resolved.to?.1), lane, -1.0)?, end, Some(Cut { event, is_sender: true }))
        }
        _ => return None,
    };
    let arrived = resolved.to.is_some();
    Some(Arrow { route: number as u32, piece, fate, is_reply, from: begin, to: end, arrived, others: 0, cut })
}

/// The end of the stub for a message that never arrived, which points towards the recipient.
fn stub(view: &View<'_>, route: &Route, (x, y): (f32, f32)) -> (f32, f32) {
    match whereabouts(view, route.to) {
        Whereabouts::Rows((there, _), _) | Whereabouts::Hidden(there) if route.to != route.from => {
            (x + STUB.0, if there < y { y - STUB.1 } else { y + STUB.1 })
        }
        _ => (x + STUB.0 + 10.0, y),
    }
}

/// The end of the stub from the visible end `seen`, on the lane `own`, towards the lane `hidden`. `later` is 1 to point right and -1 to
/// point left. Returns `None` if `seen` is outside the visible time range.
fn aside(view: &View<'_>, (seen, own): ((f32, f32), usize), hidden: usize, later: f32) -> Option<(f32, f32)> {
    let (left, right) = view.viewport.scale.edges();
    let there = view.gap_of(hidden).filter(|_| left <= seen.0 && seen.0 <= right)?;
    // It must leave a tall row, whose blocks would leave no room for its label.
    let length = CUT.1.max(view.layout.row_of_lane(own)?.height / 2.0 + CUT.0);
    Some((seen.0 + later * CUT.0, if there < seen.1 { seen.1 - length } else { seen.1 + length }))
}
