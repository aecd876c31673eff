//! A candidate that cannot win, and keeps the others from trying (section 5.2 of the paper).
//!
//! The leader is gone, and only peer 1 has its last entry. Peer 2 stands for election first: it is refused, since its log is
//! behind. But the buggy peer 1 has set its own election timer anew before it looked at the request, and so it goes on: each
//! time it hears of peer 2 before its timer is due. There is no leader, and nobody does anything that looks wrong. The
//! repaired peer 1 leaves its timer alone when it refuses, and is the next to stand.

use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, stand, tell};
use peerscope::{Current, phase};

/// How often peer 2 tries before the story gives up.
const ELECTIONS: usize = 5;

/// Runs the story with three peers that make this mistake.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        phase!(Current, "peers 0 and 1 have an entry that peer 2 lacks");
        elect(cluster, 0, 1)?;
        cluster.disconnect(2);
        command(cluster, 0, "x=1");

        phase!(Current, "leader 0 crashes; peer 2 rejoins and starts an election");
        cluster.crash(0);
        cluster.connect(2);
        for _ in 0..ELECTIONS {
            let due = cluster.timer_of(1);
            stand(cluster, 2);
            if cluster.timer_of(1) == due {
                phase!(Current, "the timer of peer 1 was not reset: it starts an election too");
                return if stand(cluster, 1) { Ok(()) } else { Err("peer 1 could win, and does not".into()) };
            }
        }
        Err(format!("no leader after {ELECTIONS} elections; peer 1 could win but has never started an election"))
    })
}
