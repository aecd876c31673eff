//! Sample: a Raft peer is slow because it holds its lock during RPCs (MIT 6.824 lecture 5, 52:58).
//!
//! Nothing hangs here, but each message takes 50 ms. Peer 0 starts an election, and the buggy peer holds its lock until
//! each reply arrives. Meanwhile a client submits a command. It has to wait for the lock, like the peer's other
//! threads, while the election's calls run one after another. The fixed peer sends requests without the lock, and tells
//! the client at once that it is not the leader yet.

use crate::lab::message::Stage;
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use crate::lab::story::{expect_leader, is, tell};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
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
