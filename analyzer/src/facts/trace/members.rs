//! Who belongs to a group of peers.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::{Body, Kind};

use crate::model::{ClusterId, PeerId, TestId, Trace};

/// Peers that work together: those of one cluster in one test.
pub(crate) type Group = (Option<TestId>, Option<ClusterId>);

/// By group: who votes in it, as far as it says so.
pub(crate) fn voters(trace: &Trace) -> BTreeMap<Group, BTreeSet<PeerId>> {
    let mut voters: BTreeMap<Group, BTreeSet<PeerId>> = BTreeMap::new();
    for event in trace.events_of(&[Kind::PeerStart, Kind::Config]) {
        let ids = match event.body() {
            Body::PeerStart(body) => body.members,
            Body::Config(body) => body.voters,
            _ => None,
        };
        if let Some(ids) = ids {
            let named = ids.iter().filter_map(|id| trace.peer_of(event, id));
            voters.entry((event.test(), event.cluster())).or_default().extend(named);
        }
    }
    voters
}

/// By group: its [`voters`]; else all who are known to belong to it, whether they write anything or not.
pub(crate) fn members(trace: &Trace) -> BTreeMap<Group, BTreeSet<PeerId>> {
    let mut known: BTreeMap<Group, BTreeSet<PeerId>> = BTreeMap::new();
    for peer in trace.peers().ids() {
        let scope = trace.peers().scope(peer);
        known.entry((scope.test, scope.cluster)).or_default().insert(peer);
    }
    known.extend(voters(trace));
    known
}
