//! Sample: a Raft candidate that cannot win keeps the others from starting elections (Raft paper, section 5.2).
//!
//! The leader crashes, and only peer 1 has its last entry. Peer 2 starts an election first, and is refused because its
//! log is out of date. But the buggy peer 1 resets its election timer on every request, and the next request always
//! comes before the timer expires. No leader is elected, although no single step looks wrong. The fixed peer 1 does not
//! reset its timer when it refuses a vote, and starts the next election.

use crate::lab::mistake::Mistake;
use crate::lab::story::{command, elect, stand, tell};
use peerscope::{Current, phase};

/// The number of elections that peer 2 starts before the scenario gives up.
const ELECTIONS: usize = 5;

/// Runs the scenario with three peers that have this bug.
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
