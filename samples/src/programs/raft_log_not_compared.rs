//! Sample: a Raft peer that lacks a committed entry is elected leader (Raft paper, section 5.4.1).
//!
//! Peers 0 and 1 commit an entry while peer 2 is disconnected. Then peer 0 is disconnected, and peer 2 starts an
//! election. The buggy peer 1 votes without comparing logs, so peer 2 becomes the leader with an empty log. Its first
//! command overwrites the entry that peer 0 has already applied. The fixed peer 1 compares the logs, refuses, and is
//! elected itself.

use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, stand, tell};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        phase!(Current, "peers 0 and 1 commit an entry that peer 2 lacks");
        elect(cluster, 0, 1)?;
        cluster.disconnect(2);
        command(cluster, 0, "x=1");

        phase!(Current, "peer 0 is disconnected; peer 2 starts an election");
        cluster.disconnect(0);
        cluster.connect(2);
        if !stand(cluster, 2) {
            stand(cluster, 1);
        }
        let leader = cluster.wait_for_leader(&[1, 2])?;
        command(cluster, leader, "x=2");
        cluster.applied().check()
    })
}
