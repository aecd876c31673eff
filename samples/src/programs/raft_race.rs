//! A race on the votes of a candidate (lecture 68:51).
//!
//! Peers 1 and 2 vote for peer 0, and their answers arrive together; a thread of peer 0 deals with each. It reads how many votes there
//! are, takes the peer's lock, and writes one more. The write is protected and the read is not: one of the threads may
//! write while the other reads. The election is won all the same, as nearly always. The repaired peer takes the lock first.

use crate::lab::cluster::Cluster;
use crate::lab::config::Config;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use peerscope::{Current, phase};

/// Runs the story with three peers that make this mistake.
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
