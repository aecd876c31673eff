//! Replaces message arrows with bundles where the traffic between two peers is too dense to draw. A bundle is one line
//! per time slice, with the number of messages and the number that failed.
//!
//! The slices are cells of a grid that is fixed in time, so bundles do not change while the user pans. In a slice with
//! few messages, each stays an arrow.

use std::collections::BTreeMap;

use peerscope_trace::model::PeerId;

use super::arrows::Whereabouts;
use super::kept::Folded;
use super::{Arrow, View, arrows};
use crate::data::fold::{Grain, Piece};
use crate::data::scene::Route;
use crate::time::timescale::Span;

/// The minimum width of a time slice, in points. A slice is less than twice as wide.
const WIDE: f32 = 90.0;
/// A slice with up to this many messages draws each as an arrow. In a busier slice, only pairs of peers with at most
/// [`FEW`] messages keep their arrows.
const CLEAR: u64 = 40;
const FEW: u64 = 4;
/// A slice is not drawn if its visible part is narrower than this many points.
const NARROWEST: f32 = 12.0;
/// The maximum number of pieces from which bundles are built.
const MOST: usize = 3_000;

/// The consecutive legs of one route that belong to a bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Strand {
    /// The route, as a number for [`crate::data::scene::Scene::route`].
    pub route: u32,
    /// Its first leg.
    pub first: u32,
    /// The number of legs.
    pub count: u32,
}

/// The messages between two peers in one time slice, in both directions.
#[derive(Clone, Debug, PartialEq)]
pub struct Bundle {
    /// The two peers, the one with the smaller id first.
    pub between: (PeerId, PeerId),
    /// The legs that the bundle contains.
    pub strands: Vec<Strand>,
    /// The number of messages.
    pub count: u64,
    /// The number of failed messages.
    pub wrong: u64,
    /// The time slice, on the axis.
    pub span: Span,
    /// The slice's duration in clock time, in ns.
    pub lasts: i64,
    /// The x coordinate of its line, in points.
    pub x: f32,
    /// The top and bottom of its line, which joins the two peers' rows and is clamped to the strip.
    pub y: (f32, f32),
}

/// Builds the bundles and removes their messages from `arrows`, except those that findings cite.
pub(super) fn place(view: &View<'_>, kept: &mut Folded<Piece>, arrows: &mut Vec<Arrow>) -> Vec<Bundle> {
    let is_between = |route: &Route| route.from.is_some() && route.to.is_some() && route.from != route.to;
    // A bundle needs a row at both ends. Messages of a hidden peer are drawn as stubs instead.
    let has_row = |peer: Option<PeerId>| peer.is_some_and(|peer| row_of(view, peer).is_some());
    let is_seen = |route: &Route| arrows::may_be_seen(view, route) && has_row(route.from) && has_row(route.to);
    let routes = view.routes.iter().copied();
    let routes: Vec<_> = routes.filter(|(_, route)| is_between(route) && is_seen(route)).collect();
    let grain = Grain { smallest: i64::MAX, ..Grain::new(view.viewport.scale.ns(WIDE)) };
    let sources = arrows::sources(view, &routes);
    let folded = kept.of(&sources, (view.visible(), grain, MOST), |_, piece| Some(piece));
    let mut cells: BTreeMap<i64, BTreeMap<(PeerId, PeerId), Vec<Strand>>> = BTreeMap::new();
    for ((number, route), pieces) in routes.iter().zip(folded) {
        let (Some(from), Some(to)) = (route.from, route.to) else { continue };
        for piece in pieces {
            let strand = Strand { route: *number as u32, first: piece.first, count: piece.count };
            let cell = cells.entry(piece.begin >> grain.cell.min(63)).or_default();
            cell.entry((from.min(to), from.max(to))).or_default().push(strand);
        }
    }
    let (mut bundles, mut bundled) = (Vec::new(), Vec::new());
    for (cell, mut pairs) in cells {
        let count = |strands: &Vec<Strand>| strands.iter().map(|strand| u64::from(strand.count)).sum::<u64>();
        if pairs.values().map(count).sum::<u64>() <= CLEAR {
            continue;
        }
        pairs.retain(|_, strands| count(strands) > FEW);
        bundled.extend(pairs.values().flatten().copied());
        let all = pairs.len();
        let span = cell_span(cell, grain);
        let dense = pairs.into_iter().enumerate();
        bundles
            .extend(dense.filter_map(|(slot, (between, strands))| bundle(view, span, (slot, all), between, strands)));
    }
    leave_out(&bundled, arrows);
    bundles
}

/// The time range of a grid cell.
fn cell_span(cell: i64, grain: Grain) -> Span {
    let edge = |cell: i128| {
        let at = cell << grain.cell.min(63);
        i64::try_from(at).unwrap_or(if at < 0 { i64::MIN } else { i64::MAX })
    };
    Span::new(edge(i128::from(cell)), edge(i128::from(cell) + 1))
}

/// Positions the bundle with the index `slot` among `all` bundles that are side by side in one slice. Returns `None` if
/// it is not visible.
fn bundle(
    view: &View<'_>,
    span: Span,
    (slot, all): (usize, usize),
    between: (PeerId, PeerId),
    strands: Vec<Strand>,
) -> Option<Bundle> {
    let scale = view.viewport.scale;
    let (from, until) = scale.edges();
    let (left, right) = (scale.x(span.begin).max(from), scale.x(span.end).min(until));
    let x = left + (right - left) * (slot as f32 + 0.5) / all as f32;
    let (top, bottom) = view.strip();
    let (one, other) = (row_of(view, between.0)?, row_of(view, between.1)?);
    let (upper, lower) = if one.0 < other.0 { (one.1, other.0) } else { (other.1, one.0) };
    let is_seen = right - left >= NARROWEST && lower >= top && upper <= bottom;
    let wrong = |strand: &Strand| {
        let route = view.scene.route(strand.route);
        let legs = strand.first as usize..strand.first as usize + strand.count as usize;
        route.map_or(0, |route| route.legs.wrong_within(legs) as u64)
    };
    is_seen.then(|| Bundle {
        between,
        count: strands.iter().map(|strand| u64::from(strand.count)).sum(),
        wrong: strands.iter().map(wrong).sum(),
        strands,
        span,
        lasts: view.scene.moment(view.trace, span.end).saturating_sub(view.scene.moment(view.trace, span.begin)).max(1),
        x,
        y: (upper.clamp(top, bottom), lower.clamp(top, bottom)),
    })
}

/// Upper and lower edge of a peer's first row on the screen: its role, or its heading.
fn row_of(view: &View<'_>, peer: PeerId) -> Option<(f32, f32)> {
    match arrows::whereabouts(view, Some(peer)) {
        Whereabouts::Rows(first, _) => Some(first),
        Whereabouts::Unknown | Whereabouts::Hidden(_) => None,
    }
}

/// Removes the bundled messages from `arrows`, except those that findings cite.
fn leave_out(strands: &[Strand], arrows: &mut Vec<Arrow>) {
    let mut bundled: BTreeMap<u32, Vec<(u32, u32)>> = BTreeMap::new();
    for strand in strands {
        bundled.entry(strand.route).or_default().push((strand.first, strand.first.saturating_add(strand.count)));
    }
    bundled.values_mut().for_each(|strands| strands.sort_unstable());
    arrows.retain(|arrow| {
        let is_in = |strands: &Vec<(u32, u32)>| {
            let next = strands.partition_point(|(first, _)| *first <= arrow.piece.first);
            next.checked_sub(1).is_some_and(|before| arrow.piece.first < strands[before].1)
        };
        arrow.piece.worst.is_some() || !bundled.get(&arrow.route).is_some_and(is_in)
    });
}
