//! Computes the shaded areas that show when a peer was down or unreachable. Each covers the peer's role
//! in the timeline. Outages that are too short to draw are merged.

use peerscope_detect::facts::OutageKind;
use peerscope_trace::model::{Ending, EventId};

use super::kept::Folded;
use super::share::Source;
use super::{Picture, Row, View};
use crate::data::fold::{Grain, Piece};
use crate::data::lane::Place;
use crate::data::scene::Scene;
use crate::render::layout::{RowOf, extent};

/// Outages narrower than this many points are merged.
const SMALLEST: f32 = 1.0;
/// The maximum number of shades in one frame.
const MOST: usize = 8_000;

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
        self.shades_between(x, x, y).first()
    }

    /// The shades that touch a horizontal line, from left to right.
    pub(crate) fn shades_between(&self, left: f32, right: f32, y: f32) -> &[Shade] {
        let row = &self.shades[self.shades.partition_point(|shade| shade.rect[3] <= y)..];
        let row = &row[..row.partition_point(|shade| shade.rect[1] <= y)];
        let later = &row[row.partition_point(|shade| shade.rect[2] < left)..];
        &later[..later.partition_point(|shade| shade.rect[0] <= right)]
    }
}

/// The shades of all visible peers.
pub(super) fn place(view: &View<'_>, rows: &[Row], kept: &mut Folded<Piece>) -> Vec<Shade> {
    let (scene, scale, times) = (view.scene, view.viewport.scale, view.times);
    let bands = rows.iter().filter_map(|row| {
        let RowOf::Group(group) = row.of else { return None };
        let peer = scene.groups.get(group)?.peer?;
        let band = view.layout.lane_on(row.of).map(|lane| &scene.lanes[lane]);
        let height = band.map_or(row.height, |band| extent(band, Place::Main, row.height).1);
        Some((scene.outages.get(&peer)?, peer, row.top, row.top + height))
    });
    let bands: Vec<_> = bands.collect();
    let sources = bands.iter().map(|&(outages, peer, ..)| Source {
        id: (peer.0, 0),
        fold: &outages.fold,
        times: Box::new(move |index| outages.times(times, index)),
        joins: true,
    });
    let grain = Grain::steady(scale.ns(SMALLEST));
    let sources: Vec<_> = sources.collect();
    let pieces = kept.of(&sources, (view.visible_of_trace(), grain, MOST), |_, piece| Some(piece));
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
