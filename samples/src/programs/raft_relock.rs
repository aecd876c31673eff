//! Sample: a Raft peer deadlocks by acquiring its own lock twice (MIT 6.824 lecture 5, 59:34).
//!
//! The election timer of peer 0 fires. The election code takes the peer's lock and calls a function that makes the
//! peer a candidate, which takes the lock again. The mutex is not reentrant, so the thread blocks forever before it
//! has sent any request. In the fixed peer, the function expects its caller to hold the lock, and peer 0 becomes the
//! leader.

use crate::lab::cluster::Cluster;
use crate::lab::config::Config;
use crate::lab::message::Stage;
use crate::lab::mistake::Mistake;
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug. After an error "hung: ...", the deadlocked thread is still
/// blocked.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let mut cluster = Cluster::new(3, Config::manual(mistake), seed);
    phase!(Current, "the election timer of peer 0 fires");
    cluster.fire_timer(0);
    let asks_for_votes = cluster.network().happens(Stage::Sent, |message| message.caller == 0);
    if !asks_for_votes {
        return Err("hung: peer 0 never requests a vote in its own election".to_owned());
    }
    cluster.settle(0);
    let verdict = cluster.wait_for_leader(&[0, 1, 2]).map(|_| ());
    cluster.shut_down();
    verdict
}
