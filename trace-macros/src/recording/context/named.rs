//! Finds the scope of a peer that a line or a span names only by its id.

use std::sync::Arc;

use super::peer::{Peer, PeerId};
use super::scope::{self, Scope};
use crate::recording::globals::named_peers;

/// Returns the scope of the running peer with this id. A peer that nobody has started gets one lasting scope too, so
/// that the trace defines it only once.
pub(crate) fn scope_of(id: PeerId) -> Arc<Scope> {
    if let Some(peer) = Peer::running(id.clone()) {
        return peer.scope();
    }
    let around = scope::current();
    let (test, cluster) = around.map_or((None, None), |around| (around.test.clone(), around.cluster.clone()));
    let key = format!("{test:?} {cluster:?} {id:?}");
    let new = || Arc::new(Scope::new(test, cluster, Some(id.into()), 0));
    named_peers().entry(key).or_insert_with(new).clone()
}
