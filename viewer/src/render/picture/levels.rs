//! Chooses the vertical scale for the lines that plot each Raft peer's log progress. All peers of a cluster share one
//! scale, fitted to the log indexes in the visible time range, so a lagging peer is easy to spot.

use peerscope_trace::model::PeerScope;

use super::View;
use crate::data::lane::{Place, Subject};

/// The maximum number of peers that contribute to the scales.
const MOST_PEERS: usize = 64;

/// For each cluster, the log indexes at the bottom and the top of its scale.
pub(super) struct Scales(Vec<(PeerScope, [u32; 2])>);

impl Scales {
    /// Fits the scales to the visible time range, including peers whose rows are scrolled out of view.
    pub(super) fn new(view: &View<'_>) -> Scales {
        let mut ranges: Vec<(PeerScope, [u32; 2])> = Vec::new();
        let times = view.times;
        for lane in view.scene.with_levels().iter().take(MOST_PEERS) {
            let Some(cluster) = cluster(view, *lane) else { continue };
            let levels = view.scene.lanes[*lane].tracks.iter().filter(|track| track.place == Place::Levels);
            let ranges_of_lane = levels.filter_map(|track| track.levels_in(times, view.visible()));
            for (low, high) in ranges_of_lane {
                match ranges.iter_mut().find(|(other, _)| *other == cluster) {
                    Some((_, range)) => *range = [range[0].min(low), range[1].max(high)],
                    None => ranges.push((cluster, [low, high])),
                }
            }
        }
        for (_, [low, high]) in &mut ranges {
            // Start at 0 if differences remain visible. Otherwise start a little below the lowest line.
            let rise = (*high - *low) / 4;
            *low = if *low < *high / 2 { 0 } else { low.saturating_sub(rise.max(1)) };
        }
        Scales(ranges)
    }

    /// The height of `index` on the scale of a peer's lane, from 0 to 1.
    pub(super) fn share(&self, view: &View<'_>, lane: usize, index: u32) -> f32 {
        let cluster = cluster(view, lane);
        let Some((_, [low, high])) = self.0.iter().find(|(other, _)| Some(*other) == cluster) else { return 0.0 };
        let (above, height) = (index.saturating_sub(*low), high.saturating_sub(*low).max(1));
        (above as f32 / height as f32).min(1.0)
    }
}

fn cluster(view: &View<'_>, lane: usize) -> Option<PeerScope> {
    match view.scene.lanes.get(lane)?.subject {
        Subject::Role(peer) => Some(view.trace.peers().scope(peer)),
        _ => None,
    }
}
