//! Computes the shaded areas that show when a peer was down or unreachable. Each covers the peer's heading and role row
//! in the timeline. Outages that are too short to draw are merged.

use peerscope_detect::facts::OutageKind;
use peerscope_trace::model::{Ending, EventId};

use super::kept::Folded;
use super::share::Source;
use super::{Picture, Row, View};
use crate::data::fold::{Grain, Piece};
use crate::data::lane::Subject;
use crate::data::scene::Scene;
use crate::render::layout::RowOf;

/// Outages narrower than this many points are merged.
const SMALLEST: f32 = 2.0;
/// The maximum number of shades in one frame.
const MOST: usize = 1_500;

/// An outage on the screen, or several that are too short to draw separately.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Shade {
    /// The kind of the longest outage.
    pub kind: OutageKind,
    /// The events that began and ended the longest outage.
    pub events: (EventId, Option<EventId>),
    /// The number of outages.
    pub count: u32,
    /// The share of the width that they cover, from 0 to 1.
    pub coverage: f32,
    /// Edges in points: left, top, right, bottom.
    pub rect: [f32; 4],
}

impl Shade {
    /// The end of the process that began the longest outage, if one did.
    pub(crate) fn ending(&self, scene: &Scene) -> Option<Ending> {
        let (begin, end) = self.events;
        scene.outages.values().find_map(|outages| {
            let later = &outages.all[outages.all.partition_point(|outage| outage.begin < begin)..];
            let mut begun_then = later.iter().take_while(|outage| outage.begin == begin);
            begun_then.find(|outage| outage.kind == self.kind && outage.end == end)?.ending
        })
    }
}

impl Picture {
    /// The shade at a position, in points.
    pub fn shade_at(&self, x: f32, y: f32) -> Option<&Shade> {
        self.shades.iter().find(|Shade { rect: [left, top, right, bottom], .. }| {
            (*top..*bottom).contains(&y) && (*left..=*right).contains(&x)
        })
    }
}

/// The shades of all visible peers.
pub(super) fn place(view: &View<'_>, rows: &[Row], kept: &mut Folded<Piece>) -> Vec<Shade> {
    let (scene, scale, times) = (view.scene, view.viewport.scale, view.times);
    let peer = |row: &Row| match row.of {
        RowOf::Group(group) => scene.groups.get(group)?.peer,
        RowOf::Lane(lane) => match scene.lanes.get(lane)?.subject {
            Subject::Role(peer) => Some(peer),
            _ => None,
        },
    };
    let bands = rows.chunk_by(|one, next| peer(one) == peer(next)).filter_map(|rows| {
        let (first, last) = (rows.first()?, rows.last()?);
        let peer = peer(first)?;
        Some((scene.outages.get(&peer)?, peer, first.top, last.top + last.height - 1.0))
    });
    let bands: Vec<_> = bands.collect();
    let sources = bands.iter().map(|&(outages, peer, ..)| Source {
        id: (peer.0, 0),
        fold: &outages.fold,
        times: Box::new(move |index| outages.times(times, index)),
    });
    let grain = Grain::steady(scale.ns(SMALLEST));
    let sources: Vec<_> = sources.collect();
    let pieces = kept.of(&sources, (view.visible(), grain, MOST), |_, piece| Some(piece));
    let (min, max) = scale.edges();
    let mut shades = Vec::new();
    for ((outages, _, top, bottom), pieces) in bands.into_iter().zip(pieces) {
        shades.extend(pieces.iter().filter(|piece| piece.touches(view.visible())).map(|piece| {
            let longest = outages.all[piece.longest as usize];
            let [left, right] = [piece.begin, piece.end].map(|at| scale.x(at).clamp(min, max));
            let length = piece.end.saturating_sub(piece.begin).max(scale.ns(1.0)).max(1);
            Shade {
                kind: longest.kind,
                events: (longest.begin, longest.end),
                count: piece.count,
                coverage: (piece.busy as f32 / length as f32).clamp(0.0, 1.0),
                rect: [left, top, right.max(left + 1.0), bottom],
            }
        }));
    }
    shades
}
