//! Sample: a data race on a Raft candidate's vote count (MIT 6.824 lecture 5, 68:51).
//!
//! The votes of peers 1 and 2 reach peer 0 together, and a separate thread handles each. A thread reads the count,
//! takes the peer's lock, and writes the count plus one. The read is unprotected, so it races with the other thread's
//! write. The election is still won, as it nearly always is. The fixed peer takes the lock before it reads.

use crate::lab::cluster::Cluster;
use crate::lab::config::Config;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let cluster = Cluster::new(3, Config::manual(mistake), seed);
    let verdict = elect(&cluster);
    cluster.shut_down();
    verdict
}

fn elect(cluster: &Cluster) -> Result<(), String> {
    let is_vote = |message: &Message| message.method == Method::RequestVote && message.leg == Leg::Reply;
    let network = cluster.network().clone();
    let votes = network.hold(is_vote);
    phase!(Current, "peers 1 and 2 vote for peer 0");
    cluster.fire_timer(0);
    for voter in [1, 2] {
        network.wait_until(Stage::Held, |message| is_vote(message) && message.callee == voter)?;
    }
    phase!(Current, "both votes arrive");
    votes.open();
    cluster.settle(0);
    if cluster.state_of(0) == (1, true) { Ok(()) } else { Err("peer 0 has both votes but is not the leader".into()) }
}
