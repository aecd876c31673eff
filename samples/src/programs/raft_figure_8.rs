//! An entry that a majority has, and that is lost all the same (Figure 8 of the paper).
//!
//! Peer 0 leads term 1, and its entry reaches peer 1 only. Peer 4 leads term 2, and its entry reaches nobody. Peer 0 leads
//! again, in term 3, and brings its old entry to peer 2 as well: three of five have it. The buggy leader counts them and
//! commits it. But the last entry of peer 4 is of a later term: it is elected by peers 2 and 3, and overwrites what was
//! committed. The repaired leader waits until an entry of its own term is on a majority, which rules peer 4 out.

use crate::lab::cluster::Cluster;
use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, heartbeat, tell};
use peerscope::{Current, phase};

/// Runs the story with five peers that make this mistake.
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
        // It takes itself for the leader of term 2 until it hears of term 3.
        heartbeat(cluster, 4);
        elect(cluster, 4, 4)?;
        command(cluster, 4, "x=3");
        cluster.applied().check()
    })
}

/// These peers reach each other, and nobody else does.
fn only(cluster: &mut Cluster, some: &[usize]) {
    for peer in cluster.all() {
        match some.contains(&peer) {
            true => cluster.connect(peer),
            false => cluster.disconnect(peer),
        }
    }
}
