//! Sample: a Raft follower commits an entry that the leader never had (Raft paper, Figure 2: AppendEntries, step 5).
//!
//! Peer 0 was disconnected as leader, and is the only peer with its entry 2. The others have committed a different
//! entry 2. When peer 0 returns, the new leader sends it entry 1 with a commit index of 2. The buggy peer 0 commits
//! both of its entries, including its stale one. The fixed peer commits only up to the last entry in the message, and
//! receives the correct entry 2 with the next one.

use crate::lab::config::Config;
use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, heartbeat, tell_with};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let config = Config { most_entries: 1, ..Config::manual(mistake) };
    tell_with(3, config, seed, |cluster| {
        phase!(Current, "all have entry 1, and leader 0 has an entry 2 of its own");
        elect(cluster, 0, 1)?;
        command(cluster, 0, "x=1");
        cluster.disconnect(0);
        command(cluster, 0, "never committed");

        phase!(Current, "peers 1 and 2 commit another entry 2");
        elect(cluster, 1, 2)?;
        command(cluster, 1, "x=2");
        heartbeat(cluster, 1);

        phase!(Current, "peer 0 reconnects, and peer 2 leads");
        cluster.connect(0);
        elect(cluster, 2, 3)?;
        heartbeat(cluster, 2);
        heartbeat(cluster, 2);
        cluster.applied().check()
    })
}
