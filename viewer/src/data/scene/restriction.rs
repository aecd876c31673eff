//! Restricts a scene to the events that match the user's filter. Roles, tests and the lifetimes of tasks stay, because
//! they give the matches their context.

use std::collections::BTreeSet;
use std::sync::Arc;

use peerscope_trace::model::{Dense, EventId, PeerId, Trace};

use super::{Leg, Scene, new_version};
use crate::data::fold::Piece;
use crate::data::lane::{Look, Place, Subject, Track};

/// With more matches than this, finding their lanes would delay a frame. Lanes without a match then keep their rows.
const MAX_PLACED: usize = 50_000;
/// How many of the blocks that are merged into one piece are tested.
const MAX_TESTED: usize = 64;

/// The events that match a filter.
pub(crate) struct Matches {
    /// In trace order.
    pub(crate) events: Vec<EventId>,
    bits: Vec<u64>,
    peers: BTreeSet<PeerId>,
}

impl Matches {
    /// `peers` are those of the `events`, which must be sorted.
    pub(crate) fn new(events: Vec<EventId>, peers: BTreeSet<PeerId>) -> Matches {
        let mut bits = vec![0; events.last().map_or(0, |last| last.index() / 64 + 1)];
        events.iter().for_each(|event| bits[event.index() / 64] |= 1 << (event.0 % 64));
        Matches { events, bits, peers }
    }

    pub(crate) fn has(&self, event: EventId) -> bool {
        self.bits.get(event.index() / 64).is_some_and(|bits| bits >> (event.0 % 64) & 1 == 1)
    }
}

pub(super) struct Restriction {
    matches: Arc<Matches>,
    lanes: Option<BTreeSet<usize>>,
}

impl std::fmt::Debug for Restriction {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "Restriction({})", self.matches.events.len())
    }
}

impl Scene {
    /// Draws only `matches` from now on, or everything. Returns whether that is a change.
    pub(crate) fn restrict(&mut self, trace: &Trace, matches: Option<&Arc<Matches>>) -> bool {
        if self.restriction.as_ref().map(|it| Arc::as_ptr(&it.matches)) == matches.map(Arc::as_ptr) {
            return false;
        }
        self.restriction = matches.map(|matches| {
            let lanes = matches.events.iter().flat_map(|event| self.lanes_of(trace, *event));
            Restriction {
                matches: Arc::clone(matches),
                lanes: (matches.events.len() <= MAX_PLACED).then(|| lanes.collect()),
            }
        });
        self.version = new_version();
        true
    }

    pub(crate) fn is_restricted(&self) -> bool {
        self.restriction.is_some()
    }

    /// Whether the filter keeps an end of `leg`.
    pub fn keeps_leg(&self, leg: Leg) -> bool {
        self.keeps(leg.from) || leg.to.is_some_and(|to| self.keeps(to))
    }

    pub(crate) fn keeps(&self, event: EventId) -> bool {
        self.restriction.as_ref().is_none_or(|it| it.matches.has(event))
    }

    /// The lanes of all groups except the peers without a match, or `None` if there is no filter.
    pub(crate) fn lanes_of_matching_peers(&self) -> Option<impl Iterator<Item = usize>> {
        let peers = &self.restriction.as_ref()?.matches.peers;
        let groups = self.groups.iter().filter(|group| group.peer.is_none_or(|peer| peers.contains(&peer)));
        Some(groups.flat_map(|group| group.lanes.clone()))
    }

    pub(crate) fn keeps_lane(&self, lane: usize) -> bool {
        let Some(lanes) = self.restriction.as_ref().and_then(|it| it.lanes.as_ref()) else { return true };
        self.is_context(lane) || lanes.contains(&lane) || lanes.range(self.members(lane)).next().is_some()
    }

    pub(crate) fn keeps_piece(&self, lane: usize, track: &Track, piece: Piece) -> bool {
        let is_context = self.is_context(lane) && matches!(track.place, Place::Main | Place::Strip(_));
        if self.restriction.is_none() || is_context {
            return true;
        }
        let (first, count) = (piece.first as usize, piece.count as usize);
        (first..first + count).step_by(1 + count / MAX_TESTED).map(|index| track.block(index)).any(|block| {
            let has_match = [block.begin].into_iter().chain(block.end).any(|end| self.keeps(end));
            has_match || matches!(block.look, Look::Alive | Look::Tasks)
        })
    }

    fn is_context(&self, lane: usize) -> bool {
        matches!(self.lanes[lane].subject, Subject::Role(_) | Subject::Test(_) | Subject::Leaders)
    }
}
