//! Collects the periods in which each peer was down or unreachable, and indexes them so that the timeline can shade
//! them at any zoom level.

use std::collections::BTreeMap;

use peerscope_detect::facts::{Outage, outages};
use peerscope_trace::model::{PeerId, Trace};

use crate::data::fold::Fold;
use crate::time::axis::Times;

/// The periods in which one peer was down or unreachable.
#[derive(Debug, Default)]
pub struct Outages {
    /// The periods, in order.
    pub all: Vec<Outage>,
    /// Merges those that are too short to draw.
    pub fold: Fold,
}

impl Outages {
    pub(super) fn by_peer(trace: &Trace, times: Times<'_>) -> BTreeMap<PeerId, Outages> {
        let mut peers: BTreeMap<PeerId, Outages> = BTreeMap::new();
        outages(trace).into_iter().for_each(|outage| peers.entry(outage.peer).or_default().all.push(outage));
        for peer in peers.values_mut() {
            peer.fold = Fold::new(peer.all.len(), |index| peer.times(times, index));
        }
        peers
    }

    /// The start and end of the outage at `index`, in ns.
    pub fn times(&self, times: Times<'_>, index: usize) -> (i64, i64) {
        let outage = &self.all[index];
        let begin = outage.ending.map_or_else(|| times.at(outage.begin), |ending| times.of_ending(ending));
        (begin, times.end(outage.end).max(begin))
    }
}
