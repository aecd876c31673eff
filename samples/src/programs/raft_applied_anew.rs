//! Sample: a Raft peer applies a command twice, or skips one (Raft paper, Figure 2: volatile state, all servers).
//!
//! Peer 1 has applied entry 1, and becomes the leader. Some indexes are reinitialized after an election, but the buggy
//! peer also resets `lastApplied`, so it applies entry 1 again together with entry 2. The fixed peer resets only
//! `nextIndex` and `matchIndex`.
//!
//! In the second scenario, peer 2 misses two entries and then learns at once that both are committed. The buggy peer
//! applies only the entry at its commit index, and skips the one before it.

use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, heartbeat, tell};
use peerscope::{Current, phase};

/// Runs the scenario in which a new leader is elected, with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        phase!(Current, "all apply entry 1");
        elect(cluster, 0, 1)?;
        command(cluster, 0, "x=x+1");
        heartbeat(cluster, 0);

        phase!(Current, "peer 1 leads, and commits entry 2");
        cluster.disconnect(0);
        elect(cluster, 1, 2)?;
        command(cluster, 1, "x=x+2");
        cluster.applied().check()
    })
}

/// Runs the scenario in which a peer commits two entries at once.
pub fn run_with_two_at_once(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        phase!(Current, "peers 0 and 1 apply two entries in turn while peer 2 is disconnected");
        elect(cluster, 0, 1)?;
        cluster.disconnect(2);
        command(cluster, 0, "x=1");
        command(cluster, 0, "y=x+1");

        phase!(Current, "peer 2 reconnects");
        cluster.connect(2);
        heartbeat(cluster, 0);
        cluster.applied().check()
    })
}
