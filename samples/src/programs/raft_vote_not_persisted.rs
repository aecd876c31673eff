//! Sample: a Raft peer votes twice in one term, because a crash erased its first vote (Raft paper, Figure 2).
//!
//! Peer 2 votes for peer 0, which becomes the leader of term 1. Peer 2 then crashes and restarts. Peer 1, which was
//! disconnected, requests votes for the same term. The buggy peer 2 replied without persisting its vote, so it
//! remembers term 1 but not the vote, and votes again. Term 1 now has two leaders. The fixed peer remembers its vote,
//! and refuses.

use crate::lab::mistake::Mistake;
use crate::lab::story::{elect, stand, tell};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        phase!(Current, "peer 2 votes for peer 0 while peer 1 is disconnected");
        cluster.disconnect(1);
        elect(cluster, 0, 1)?;

        phase!(Current, "peer 2 crashes and restarts");
        cluster.crash(2);
        cluster.restart(2);

        phase!(Current, "peer 1 requests the vote of peer 2 in the same term");
        cluster.disconnect(0);
        cluster.connect(1);
        stand(cluster, 1);
        cluster.check_leaders(&[0, 1, 2]).map(|_| ())
    })
}
