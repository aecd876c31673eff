//! A lock that is held for as long as the network takes (lecture 52:58).
//!
//! Nobody hangs here: each message takes 50 ms, and that is all. Peer 0 stands for election, and the buggy one keeps its lock
//! until an answer is there. A client brings a command meanwhile. It waits for the lock, as the peer's other threads do, and
//! everything on the peer takes as long as the calls of its election, one after the other. The repaired peer asks
//! without a lock, and answers the client at once: it does not lead yet.

use crate::lab::message::Stage;
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use crate::lab::story::{expect_leader, is, tell};
use peerscope::{Current, phase};

/// Runs the story with three peers that make this mistake.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        cluster.make_slow();
        phase!(Current, "peer 0 requests votes");
        cluster.fire_timer(0);
        cluster.network().wait_until(Stage::Delayed, |message| is(message, Method::RequestVote, 0, 1))?;
        phase!(Current, "a client submits a command to peer 0");
        cluster.start(0, "x=1");
        cluster.settle(0);
        expect_leader(cluster, 0, 1)
    })
}
