//! Sample: a Raft entry is stored on a majority and is still lost (Raft paper, Figure 8).
//!
//! Peer 0 leads term 1, and its entry reaches only peer 1. Peer 4 leads term 2, and its entry reaches no other peer.
//! Peer 0 leads term 3 and copies its old entry to peer 2, so three of five have it. The buggy leader commits it. But
//! the last entry of peer 4 has a later term, so peers 2 and 3 elect it, and it overwrites the committed entry. The
//! fixed leader commits only once a majority has an entry of its own term, which rules out peer 4.

use crate::lab::cluster::Cluster;
use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, heartbeat, tell};
use peerscope::{Current, phase};

/// Runs the scenario with five peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(5, mistake, seed, |cluster| {
        phase!(Current, "peer 0 leads term 1, and its entry reaches peer 1 only");
        elect(cluster, 0, 1)?;
        only(cluster, &[0, 1]);
        command(cluster, 0, "x=1");

        phase!(Current, "peer 4 leads term 2, and its entry reaches no other peer");
        only(cluster, &[0, 1, 2, 3, 4]);
        elect(cluster, 4, 2)?;
        only(cluster, &[4]);
        command(cluster, 4, "x=2");

        phase!(Current, "peer 0 leads term 3, and its old entry reaches peer 2");
        only(cluster, &[0, 1, 2]);
        elect(cluster, 0, 3)?;
        heartbeat(cluster, 0);

        phase!(Current, "peer 4 leads, and its old entry reaches all but peer 0");
        only(cluster, &[1, 2, 3, 4]);
        // Peer 4 believes that it is the leader of term 2, until it learns of term 3.
        heartbeat(cluster, 4);
        elect(cluster, 4, 4)?;
        command(cluster, 4, "x=3");
        cluster.applied().check()
    })
}

/// Connects these peers to each other, and disconnects all others.
fn only(cluster: &mut Cluster, some: &[usize]) {
    for peer in cluster.all() {
        match some.contains(&peer) {
            true => cluster.connect(peer),
            false => cluster.disconnect(peer),
        }
    }
}
