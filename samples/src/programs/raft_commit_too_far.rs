//! A follower that commits what the leader has never seen (Figure 2 of the paper: AppendEntries, step 5).
//!
//! Peer 0 was cut off as a leader, and has an entry 2 that nobody else has. The others have committed another entry 2
//! meanwhile. Peer 0 is back, and the new leader finds the place where their logs part: it sends entry 1, and says that 2
//! entries are committed. The buggy peer 0 has 2 entries, and commits both, its own one included. The repaired one commits no
//! more than the message has brought, and gets the right entry 2 with the next.

use crate::lab::config::Config;
use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, heartbeat, tell_with};
use peerscope::{Current, phase};

/// Runs the story with three peers that make this mistake.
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
