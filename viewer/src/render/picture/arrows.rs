//! Computes the screen positions of the message arrows in one frame of the timeline. Messages that are too close
//! together are merged, and those that never arrived or end on a hidden lane become short stubs.

use peerscope_analyzer::model::{Dense, EventId, PeerId};

use super::kept::Folded;
use super::share::Source;
use super::{Arrow, Cut, MOST_ARROWS, View};
use crate::data::fold::{Grain, Piece};
use crate::data::scene::{Fate, Route};

/// Legs that are shorter than this many points, and begin as near to each other, become one.
const SMALLEST: f32 = 4.0;
/// How far the arrow of a message goes that never arrived, in points: to the right, and up or down.
const STUB: (f32, f32) = (14.0, 20.0);
/// How far one goes whose other end is on a hidden lane: to the right or left, and up or down.
const CUT: (f32, f32) = (9.0, 14.0);

/// A piece with the data of its arrow that does not depend on the view, and so can be cached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dressed {
    piece: Piece,
    /// Where it was sent, and where it was received, if it arrived: events, and places in [`crate::data::scene::Scene::lanes`].
    from: (EventId, usize),
    to: Option<(EventId, usize)>,
    fate: Fate,
    is_reply: bool,
}

/// The messages of which a part is visible.
pub(super) fn place(view: &View<'_>, kept: &mut Folded<Dressed>) -> Vec<Arrow> {
    let routes: Vec<(usize, &Route)> =
        view.scene.shown_routes(view.hides_heartbeats).filter(|(_, route)| may_be_seen(view, route)).collect();
    let grain = Grain::steady(view.viewport.scale.ns(SMALLEST));
    let dress = |index: usize, piece| dressed(view, routes[index].1, piece);
    let sources = sources(view, &routes);
    let mut arrows = Vec::new();
    for (&(number, route), pieces) in routes.iter().zip(kept.of(&sources, (view.visible(), grain, MOST_ARROWS), dress))
    {
        let seen = pieces.iter().filter(|dressed| dressed.piece.touches(view.visible()));
        arrows.extend(seen.filter_map(|dressed| arrow(view, number, route, *dressed)));
    }
    arrows
}

/// The legs of each route, to be folded.
pub(super) fn sources<'a>(view: &View<'a>, routes: &[(usize, &'a Route)]) -> Vec<Source<'a>> {
    let times = view.times;
    let source = |&(number, route): &(usize, &'a Route)| Source {
        id: (number as u32, 0),
        fold: &route.fold,
        times: Box::new(move |index| route.legs.times(times, index)),
    };
    routes.iter().map(source).collect()
}

/// Where a peer is.
#[derive(Clone, Copy, Debug)]
pub(super) enum Whereabouts {
    /// It is not known, or has no lanes.
    Unknown,
    /// All its lanes are hidden; it would be at this height on the screen.
    Hidden(f32),
    /// Upper and lower edge of its first row, and the lower edge of its last, on the screen.
    Rows((f32, f32), f32),
}

/// By peer: where it is. There are routes between all pairs of peers, and a peer may have thousands of lanes: each is looked for
/// once.
pub(super) fn peers(view: &View<'_>) -> Vec<Whereabouts> {
    let mut peers = vec![Whereabouts::Unknown; view.trace.peers().len()];
    for (place, group) in view.scene.groups.iter().enumerate().filter(|(_, group)| !group.lanes.is_empty()) {
        // Nobody's rows, and those of tests, are not those of a peer that is not known.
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

/// Whether an arrow of the route can cross the strip, or a piece of it stand there. Where peers are not known, it can.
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

fn dressed(view: &View<'_>, route: &Route, piece: Piece) -> Option<Dressed> {
    let (first, longest) = (route.legs.get(piece.first as usize)?, route.legs.get(piece.longest as usize)?);
    // A bundle is drawn as its first leg, unless only another one arrived.
    let leg = if first.to.is_some() { first } else { longest };
    let end = |event: EventId| Some((event, view.scene.lane_of(view.trace, event)?));
    let to = match leg.to {
        Some(to) => Some(end(to)?),
        None => None,
    };
    let fate = [first.fate, longest.fate].into_iter().max().unwrap_or(first.fate).max(Fate::of_grade(piece.grade));
    Some(Dressed { piece, from: end(leg.from)?, to, fate, is_reply: longest.is_reply })
}

fn arrow(view: &View<'_>, number: usize, route: &Route, dressed: Dressed) -> Option<Arrow> {
    let Dressed { piece, fate, is_reply, .. } = dressed;
    let (top, bottom) = view.strip();
    let scale = view.viewport.scale;
    let is_out = |y: f32| if y < top { -1 } else { i32::from(y > bottom) };
    let (from, to) = (view.middle_of(dressed.from.1), dressed.to.map(|(_, lane)| view.middle_of(lane)));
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
            let (event, lane) = dressed.to?;
            (begin, aside(view, begin, lane, 1.0)?, Some(Cut { event, is_sender: false }))
        }
        (None, Some(Some(to))) if is_out(to) == 0 => {
            let end = (scale.x(piece.end), to);
            let (event, lane) = dressed.from;
            (aside(view, end, lane, -1.0)?, end, Some(Cut { event, is_sender: true }))
        }
        _ => return None,
    };
    let arrived = dressed.to.is_some();
    Some(Arrow { route: number as u32, piece, fate, is_reply, from: begin, to: end, arrived, others: 0, cut })
}

/// Where the arrow of a message ends that never came: a short way towards whom it was for.
fn stub(view: &View<'_>, route: &Route, (x, y): (f32, f32)) -> (f32, f32) {
    match whereabouts(view, route.to) {
        Whereabouts::Rows((there, _), _) | Whereabouts::Hidden(there) if route.to != route.from => {
            (x + STUB.0, if there < y { y - STUB.1 } else { y + STUB.1 })
        }
        _ => (x + STUB.0 + 10.0, y),
    }
}

/// Where a message is cut of which the end at `seen` is visible, and the other on `hidden`: a short way towards that, `later` or
/// earlier. None if it is not even the time of that end that is visible.
fn aside(view: &View<'_>, seen: (f32, f32), hidden: usize, later: f32) -> Option<(f32, f32)> {
    let (left, right) = view.viewport.scale.edges();
    let there = view.gap_of(hidden).filter(|_| left <= seen.0 && seen.0 <= right)?;
    Some((seen.0 + later * CUT.0, if there < seen.1 { seen.1 - CUT.1 } else { seen.1 + CUT.1 }))
}
