//! A vote that a crash wipes out (Figure 2 of the paper: persistent state).
//!
//! Peer 2 votes for peer 0, which becomes the leader of term 1. Peer 2 crashes, and is there again. Now peer 1, which was
//! away, asks for votes of the same term. The buggy peer 2 has answered before its vote was on the disk: it knows that it
//! is in term 1, but not that its vote of this term is given, and gives it once more. Term 1 has two leaders. The repaired
//! one remembers, and refuses.

use crate::lab::mistake::Mistake;
use crate::lab::story::{elect, stand, tell};
use peerscope::{Current, phase};

/// Runs the story with three peers that make this mistake.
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
