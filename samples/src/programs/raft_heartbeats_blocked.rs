//! Heartbeats that arrive and that nobody handles (lecture 74:30).
//!
//! Peer 1 leads. Peer 0 was away, comes back and starts an election, while the network is slow. The buggy one holds its
//! lock until the votes are there, so that each message of the leader waits for that lock in its handler: the peer is
//! there and answers nobody. The repaired one asks without a lock, and answers the leader at once.

use crate::lab::cluster::Cluster;
use crate::lab::config::Config;
use crate::lab::message::{Leg, Message, Stage};
use crate::lab::mistake::Mistake;
use crate::lab::rpc::Method;
use peerscope::{Current, phase};

/// What the leader sends to peer 0 meanwhile.
const COMMANDS: [&str; 4] = ["x=1", "x=2", "x=3", "x=4"];

/// Runs the story with three peers that make this mistake.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    let mut cluster = Cluster::new(3, Config::manual(mistake), seed);
    let verdict = story(&mut cluster);
    cluster.shut_down();
    verdict
}

fn story(cluster: &mut Cluster) -> Result<(), String> {
    let network = cluster.network().clone();
    phase!(Current, "peer 1 becomes the leader while peer 0 is disconnected");
    cluster.disconnect(0);
    cluster.fire_timer(1);
    cluster.settle(1);
    cluster.wait_for_leader(&[1, 2])?;

    phase!(Current, "peer 0 rejoins and requests votes over a slow network");
    cluster.connect(0);
    let requests = network.hold(|message| message.caller == 0 && message.leg == Leg::Request);
    cluster.fire_timer(0);
    network.wait_until(Stage::Held, |message| message.caller == 0)?;

    phase!(Current, "the leader sends entries to peer 0");
    for command in COMMANDS {
        cluster.start(1, command);
    }
    let is_answered = network.happens(Stage::Answered, to_peer_0);
    requests.open();
    for peer in cluster.all() {
        cluster.settle(peer);
    }
    if is_answered { Ok(()) } else { Err("peer 0 replies to none of the leader's messages".into()) }
}

fn to_peer_0(message: &Message) -> bool {
    (message.method, message.caller, message.callee) == (Method::AppendEntries, 1, 0)
}
